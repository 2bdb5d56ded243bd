//! What runs show, and whom the server answers. `page/tests` tests the page itself, in a browser.
#![allow(clippy::unwrap_used)]

use super::*;
use serde_json::{Value, json};
use std::collections::BTreeSet;
use synod_lab::Attack;
use synod_lab::picture::MARK;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::TcpStream;

fn run(script: &str) -> Value {
    json!(simulate(&script.replace("; ", "\n")).unwrap())
}

fn list<'a>(run: &'a Value, name: &str) -> &'a [Value] {
    run[name].as_array().unwrap()
}

/// The message of an arrow.
fn said<'a>(run: &'a Value, arrow: &Value) -> &'a Value {
    &run["messages"][usize::try_from(arrow["message"].as_u64().unwrap()).unwrap()]
}

#[test]
fn every_message_of_a_calm_run_arrives_after_it_was_sent_and_none_is_a_lie() {
    for protocol in synod_kernel::Protocol::ALL {
        let run = run(&format!("cluster {protocol}; c0 put x = 1; wait 500 ms; run; judge"));
        assert!(
            list(&run, "broken").is_empty()
                && list(&run, "arrows").iter().any(|arrow| said(&run, arrow)["kind"] == "Reply")
        );
        for arrow in list(&run, "arrows") {
            let [sent, ended] = ["sent", "ended"].map(|end| usize::try_from(arrow[end].as_u64().unwrap()).unwrap());
            assert!(sent < ended && arrow["truth"].is_null() && arrow["is_lost"] == false, "{protocol}: {arrow}");
            assert_eq!((&run["steps"][sent]["lane"], &run["steps"][ended]["lane"]), (&arrow["from"], &arrow["to"]));
        }
    }
}

#[test]
fn a_lie_is_marked_with_the_truth_also_if_the_replica_begins_to_lie_later() {
    for start in [", liars = r0", "; run; lie r0"] {
        let run = run(&format!("cluster pbft, attack = equivocate{start}; c0 put x = 1; run"));
        let proposals = list(&run, "arrows").iter().filter(|arrow| said(&run, arrow)["kind"] == "PrePrepare");
        let truths: Vec<&Value> = proposals.map(|arrow| &arrow["truth"][0]).collect();
        let truth = list(&run, "messages").iter().position(|it| it["text"] == "PRE-PREPARE A as number 1 in view 0");
        assert!(truths.contains(&&Value::Null) && truths.contains(&&json!(truth.unwrap())));
    }
}

#[test]
fn a_script_that_stops_at_the_cause_of_a_step_ends_with_that_step() {
    let whole = run("cluster pbft; c0 put x = 1; run");
    for (number, step) in list(&whole, "steps").iter().enumerate().filter(|(_, step)| step["cause"][0] == 3) {
        let part = run(&format!("cluster pbft; c0 put x = 1; run for {} events", step["cause"][1]));
        assert_eq!(list(&part, "steps"), &list(&whole, "steps")[..=number]);
    }
}

#[test]
fn dropped_messages_and_those_to_a_crashed_replica_are_lost() {
    let run = run("cluster pbft; run; crash r3; hold Commit r0>r1; c0 put x = 1; run; drop Commit r0>r1");
    let lost = |arrow: &Value| {
        arrow["to"] == 4 || (said(&run, arrow)["kind"] == "Commit" && arrow["from"] == 1 && arrow["to"] == 2)
    };
    let votes = list(&run, "arrows")
        .iter()
        .filter(|arrow| said(&run, arrow)["kind"] == "Commit" || said(&run, arrow)["kind"] == "Prepare");
    assert!(votes.inspect(|arrow| assert_eq!(arrow["is_lost"], lost(arrow), "{arrow}")).count() > 10);
}

#[test]
fn watching_a_trace_does_not_change_its_run() {
    let run = json!(simulate(include_str!("../../../lab/regressions/two-liars-fork.trace")).unwrap());
    assert!(run["remark"].is_null() && list(&run, "broken").iter().any(|broken| broken["rule"] == "Agreement"));
}

#[test]
fn what_is_wrong_or_too_large_is_named() {
    let cases = [
        ("cluster pbft\nrnu", "line 2"),
        ("synod-trace 1\nnonsense", "the trace is wrong"),
        ("cluster pbft, replicas = 40", "at most 13 replicas"),
        ("cluster pbft\ncut r1 r1", "cut r0 r1"),
        ("seed seven", "as in `seed 7"),
        ("seed 7, attack = equivocat", "did you mean"),
        ("seed 7\nrun", "stands alone"),
        ("cluster pbft\nwait 86400000 ms", "picture"),
    ];
    for (text, words) in cases {
        let why = simulate(text).unwrap_err();
        assert!(why.contains(words), "{why}");
    }
}

#[test]
fn no_text_of_a_run_ends_the_element_that_holds_it() {
    let page = export_run(&simulate("# </script><script>alert(1)</script><!--\ncluster pbft").unwrap());
    assert_eq!((page.matches("</script>").count(), page.matches("<!--").count()), (4, 0));
}

#[tokio::test]
async fn the_server_answers_only_its_own_page() {
    let server = synod_server::page::Server::bind(0, site(None)).await.unwrap();
    let host = server.url().trim_start_matches("http://").trim_end_matches('/').to_owned();
    tokio::spawn(server.run());
    let cases = [
        (format!("GET / HTTP/1.1\r\nHost: {host}"), "200"),
        (format!("GET /run/lesson/all-answers HTTP/1.1\r\nHost: {host}\r\nOrigin: http://{host}"), "200"),
        (format!("GET /run/lesson/none HTTP/1.1\r\nHost: {host}"), "404"),
        (format!("POST /cluster HTTP/1.1\r\nHost: {host}"), "405"),
        ("GET / HTTP/1.1\r\nHost: rebound.example".to_owned(), "403"),
        (format!("POST /run HTTP/1.1\r\nHost: {host}\r\nOrigin: http://other.example"), "403"),
        (format!("GET / HTTP/1.1\r\nHost: {host}\r\nSec-Fetch-Site: cross-site\r\nSec-Fetch-Dest: image"), "403"),
    ];
    for (request, code) in cases {
        let (mut socket, mut answer) = (TcpStream::connect(&host).await.unwrap(), String::new());
        socket.write_all(format!("{request}\r\n\r\n").as_bytes()).await.unwrap();
        socket.read_to_string(&mut answer).await.unwrap();
        assert_eq!(&answer[9..12], code, "{request}");
    }
}

#[test]
fn a_cut_link_loses_every_message_in_both_directions_until_it_is_mended() {
    let run = run("cluster pbft; run; cut r2 r1; c0 put x = 1; run; mend r1 r2; c0 put x = 2; run; judge");
    let first = list(&run, "arrows").iter().filter(|arrow| said(&run, arrow)["value"] == "A");
    let is_cut = |arrow: &Value| [json!([2, 3]), json!([3, 2])].contains(&json!([arrow["from"], arrow["to"]]));
    assert!(first.inspect(|arrow| assert_eq!(arrow["is_lost"], is_cut(arrow), "{arrow}")).count() > 10);
    let second = list(&run, "arrows").iter().filter(|arrow| said(&run, arrow)["value"] == "B");
    assert!(second.inspect(|arrow| assert_eq!(arrow["is_lost"], false)).any(is_cut) && list(&run, "broken").is_empty());
}

#[test]
fn a_replica_executes_the_batch_that_its_votes_name() {
    let run = run("cluster pbft; c0 put x = 1; run; c0 put y = 2; run");
    let second = json!({ "kind": "executes", "seq": 2, "value": "B", "operations": "put y = 2" });
    assert_eq!(list(&run, "steps").iter().filter(|step| list(step, "acts").contains(&second)).count(), 4);
    assert!(list(&run, "messages").iter().any(|it| it["label"] == "COMMIT B" && it["entries"] == json!([[2, "B"]])));
}

#[test]
fn every_attack_is_offered_once() {
    for protocol in synod_kernel::Protocol::ALL {
        let groups = attacks::groups(protocol);
        let offered = groups.as_array().unwrap().iter().flat_map(|group| list(group, "attacks"));
        let mut offered: Vec<&str> = offered.map(|attack| attack["name"].as_str().unwrap()).collect();
        let all = Attack::against(protocol).into_iter().chain(Attack::beyond(protocol)).map(Attack::name);
        offered.sort_unstable();
        assert_eq!(offered, Vec::from_iter(all.collect::<BTreeSet<_>>()), "{protocol}");
    }
}

#[test]
fn a_lesson_names_the_terms_of_its_text_and_of_their_meanings() {
    let catalogue = catalogue::catalogue();
    let lesson = &catalogue["chapters"][0]["lessons"][0];
    let name = |term: &Value| catalogue["glossary"][usize::try_from(term.as_u64().unwrap()).unwrap()]["name"].clone();
    assert_eq!(
        list(lesson, "terms").iter().map(name).collect::<Vec<_>>(),
        ["replica", "faulty, correct", "n and f", "quorum"]
    );
}

#[test]
fn a_page_without_the_simulator_may_start_neither_webassembly_nor_a_worker() {
    let page = export_run(&simulate("cluster pbft").unwrap());
    let policy = page.lines().find(|line| line.contains("Content-Security-Policy")).unwrap();
    assert!(!policy.contains("wasm") && !policy.contains("blob:"), "{policy}");
}

#[test]
fn only_the_simulator_of_this_release_is_exported() {
    let module = |contents: &str| Simulator::new(contents.as_bytes().to_vec()).map(drop);
    assert!(module(&format!("\0asm…{MARK}…")).is_ok());
    assert!(module("\0asm…the simulator of synod 0.0.1;").unwrap_err().contains("this release"));
    assert!(module(MARK).unwrap_err().contains("not a module"));
}

#[test]
fn a_long_value_is_not_copied_into_every_message() {
    let run = run(&format!("cluster pbft; c0 put x = {}; run", "a".repeat(50_000)));
    assert!(["steps", "arrows", "messages"].map(|part| run[part].to_string().len()).iter().sum::<usize>() < 50_000);
}
