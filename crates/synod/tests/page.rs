//! What the pages of `synod status --web` and of the demo are told, and what they may do.

use crate::support::{Cluster, Running, command, synod, text};
use serde_json::{Value, json};
use std::io::{BufRead, BufReader, Read, Write};
use std::net::TcpStream;
use std::process::Stdio;
use std::thread;
use std::time::{Duration, Instant};
use synod_kernel::Protocol;
use tempfile::TempDir;

/// A command that serves a page.
struct Served {
    host: String,
    secret: String,
    _running: Running,
    _temporary: TempDir,
}

impl Served {
    fn by(arguments: &[&str]) -> Self {
        let temporary = tempfile::tempdir().unwrap();
        let mut child = command(arguments).env("TMPDIR", temporary.path()).stdout(Stdio::piped()).spawn().unwrap();
        let mut lines = BufReader::new(child.stdout.take().unwrap()).lines().map_while(Result::ok);
        let running = Running(child);
        let url = lines.find_map(|line| Some(line.split_once("http://")?.1.to_owned())).unwrap();
        thread::spawn(move || lines.for_each(drop));
        let (host, rest) = url.split_once('/').unwrap();
        let secret = rest.trim_start_matches("#/?secret=").to_owned();
        Self { host: host.to_owned(), secret, _running: running, _temporary: temporary }
    }

    /// The body of the answer, or else its code.
    fn ask(&self, method: &str, body: &str) -> Result<Value, String> {
        let Self { host, secret, .. } = self;
        let headers = format!("Host: {host}\r\nSynod-Secret: {secret}\r\nContent-Length: {}", body.len());
        let (mut socket, mut answer) = (TcpStream::connect(host).unwrap(), String::new());
        write!(socket, "{method} /cluster HTTP/1.1\r\n{headers}\r\n\r\n{body}").unwrap();
        socket.read_to_string(&mut answer).unwrap();
        match &answer[9..12] {
            "200" => Ok(serde_json::from_str(answer.split_once("\r\n\r\n").unwrap().1).unwrap()),
            code => Err(code.to_owned()),
        }
    }

    fn press(&self, line: &str) -> String {
        self.ask("POST", &format!("{} {line}", self.secret)).unwrap().as_str().unwrap().to_owned()
    }

    fn report_when(&self, is_so: impl Fn(&Value) -> bool) -> Value {
        let begun = Instant::now();
        loop {
            let report = self.ask("GET", "").unwrap();
            if is_so(&report) {
                return report;
            }
            assert!(begun.elapsed() < Duration::from_secs(60), "{report:#}");
            thread::sleep(Duration::from_millis(50)); // sleep: a page learns of changes only by asking again
        }
    }
}

fn newest(report: &Value) -> &Value {
    report["history"].as_array().unwrap().last().unwrap_or(&Value::Null)
}

#[test]
fn the_status_page_follows_the_cluster_at_its_own_pace_and_changes_nothing() {
    let cluster = Cluster::plain(Protocol::Pbft);
    let ([_first, _second, _third, last], dir) = (cluster.run(), cluster.path("client"));
    synod(&["status", "--dir", text(&dir), "--port", "0"]).expect(64, &["--web"]);
    let page = Served::by(&["status", "--dir", text(&dir), "--web", "--port", "0", "--no-browser"]);
    let is_measured = |point: &Value| point["latency_ms"].is_f64() && point["rate"].is_f64();
    let report = page.report_when(|report| newest(report)["tolerates"] == 1 && is_measured(newest(report)));
    assert_eq!(report["overview"]["members"][0]["reaches"], json!([1, 2, 3]));
    assert_eq!(page.ask("POST", r"0 \kill 0"), Err("405".to_owned()));

    drop(last);
    let report = page.report_when(|report| report["overview"]["members"][3]["state"] == "unreachable");
    let overview = &report["overview"];
    assert_eq!((&overview["status"]["tolerates"], &overview["members"][0]["reaches"]), (&json!(0), &json!([1, 2])));
    assert_eq!((&overview["executed"], &overview["measured"]), (&json!(0), &json!("read")), "nothing was ordered");
    let samples = u32::try_from(report["history"].as_array().unwrap().len()).unwrap();
    assert!(f64::from(samples) <= report["now"].as_f64().unwrap() + 1.0, "{report:#}");
}

#[test]
fn the_status_page_follows_the_cluster_into_a_new_epoch() {
    let cluster = Cluster::new();
    let (_running, client) = (cluster.run(), cluster.path("client"));
    let page = Served::by(&["status", "--dir", text(&client), "--web", "--port", "0", "--no-browser"]);
    page.report_when(|report| newest(report)["tolerates"] == 1);
    cluster.run_line("change propose --quota 8GiB --dir client --out change.toml").expect(0, &[]);
    cluster.run_line(&cluster.approve("change.toml")).expect(0, &[]);
    let is_sound = |point: &Value| point["tolerates"] == 1 && point["latency_ms"].is_f64();
    page.report_when(|report| report["overview"]["status"]["epoch"] == 1 && is_sound(newest(report)));
}

#[test]
fn the_demos_page_does_what_the_prompt_does_for_whoever_knows_the_secret() {
    let page = Served::by(&["demo", "--ops", "10", "--page-port", "0"]);
    for body in [r"\kill 3", r" \kill 3", r"00000000000000000000000000000000 \kill 3"] {
        assert_eq!(page.ask("POST", body), Err("405".to_owned()));
    }
    assert!(page.press(r"\quit").starts_with("the page offers"));
    assert!(page.press("put hello --file=value").starts_with("written at revision"));
    assert!(page.press(r"\kill 3").starts_with("replica 3 is killed"));
    assert_eq!(page.press("get hello"), "--file=value\n");
    assert!(page.press(r"\partition 2").contains("more than the cluster tolerates"));
    let report = page.report_when(|report| report["overview"]["status"]["writes"] == "stopped");
    assert_eq!(report["demo"]["faults"]["replicas"][3]["runs"], false);
    assert!(page.press(r"\heal").contains("all replicas run"));
    page.report_when(|report| newest(report)["tolerates"] == 1);
}

#[test]
fn the_demos_page_forgets_a_healed_liar_and_says_which_replicas_to_start() {
    let page = Served::by(&["demo", "--ops", "10", "--page-port", "0"]);
    let verdict_when = |field: &str, beginning: &str| {
        let begins = |text: &Value| text.as_str().is_some_and(|text| text.starts_with(beginning));
        page.report_when(|report| begins(&report["overview"]["verdict"][field]))["overview"]["verdict"].take()
    };
    page.press(r"\lie 2 lying-replies");
    verdict_when("headline", "Replica 2 has answered wrongly");
    page.press(r"\heal");
    verdict_when("urgency", "none");

    page.press(r"\kill 1");
    page.press(r"\kill 3");
    let verdict = verdict_when("remedy", "Ask the operators of replicas 1 (bob) and 3 (dave) to start them");
    assert_eq!(verdict["headline"], "Writes have stopped");

    page.press(r"\kill 2");
    assert!(!page.press(r"\kill 0").contains("replaced"), "nobody is left to replace the primary");
    let started = page.press(r"\start 1");
    assert!(started.starts_with("replica 1 runs again\nThat is more than the cluster tolerates"), "{started}");
}
