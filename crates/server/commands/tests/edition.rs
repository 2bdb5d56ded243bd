//! Clusters of the edition, as real processes: every refusal of writes has a sign and a remedy.

use super::earlier::found_without_edition;
use super::governance::{Gateway, http, json};
use super::history::{decide, flowed};
use super::operators::{NAMES, Site};
use serde_json::json;
use std::fs;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::{Duration, Instant};
use synod_folders::genesis::DevOptions;
use synod_kernel::Protocol;

/// Starts a development cluster of the edition in the folder of a site. Returns the admin address of replica 0, too.
fn develop(options: &str) -> (Site, String) {
    develop_with(options, |_| ())
}

/// The same, where `prepare` is called before the replicas start.
pub(crate) fn develop_with(options: &str, prepare: impl Fn(&Site)) -> (Site, String) {
    let ports = DevOptions::on_free_ports(Protocol::Pbft, 4, 1).unwrap().unwrap().endpoints.remove(0);
    let (mut site, port) = (Site::new(), ports.address.rsplit_once(':').unwrap().1);
    site.run(&format!("genesis dev --base-port {port} {options} --dir ."));
    prepare(&site);
    (0..4).for_each(|position| site.start_in(NAMES[position], &format!("replica-{position}")));
    site.run("kv --dir client put hat red --timeout 1m");
    (site, ports.admin)
}

/// Looks at a text until it has these words. Each look waits for a server or for the disk.
pub(crate) fn wait_for(words: &str, look: impl Fn() -> String) {
    let deadline = Instant::now() + Duration::from_secs(60);
    while let text = look()
        && !text.contains(words)
    {
        assert!(Instant::now() < deadline, "`{words}` is missing in:\n{text}");
    }
}

/// Puts a value that has nothing in common with the last one, so that no delta makes it cheaper.
fn put(gateway: &Gateway, bytes: usize) -> String {
    static PUTS: AtomicUsize = AtomicUsize::new(0);
    let value = format!("{:04}", PUTS.fetch_add(1, Ordering::Relaxed)).repeat(bytes / 3);
    http(&gateway.address, "POST /v3/kv/put", &json!({ "key": "aGF0", "value": value }).to_string())
}

#[test]
fn a_full_budget_shows_in_the_status_the_metrics_the_log_and_the_health_and_one_proposal_ends_it() {
    let (site, admin) = develop("--history-budget 1MiB");
    let gateway = Gateway::start(&site, "client");
    let (metrics, log) =
        (|| http(&admin, "GET /metrics", ""), || fs::read_to_string(site.path("gateway.log")).unwrap());
    (0..3).for_each(|_| assert!(put(&gateway, 450_000).contains(" 200 ")));
    wait_for("BUDGET NEARLY FULL: client has used 85% of its history", || flowed(&site.run("status --dir alice")));
    assert!(gateway.is_green("/health"));

    put(&gateway, 3);
    assert!(put(&gateway, 3).contains("database space exceeded"));
    wait_for("the client client is refused, because its budget is full", || site.run("status --dir client"));
    assert_eq!(json(&site, "status --json --dir bob")["budgets"][0]["history"]["full_in_seconds"], 0);
    wait_for("`synod client budget client --history-budget SIZE`", || gateway.is_green("/livez").then(log).unwrap());
    assert!(http(&gateway.address, "GET /health", "").contains("ALARM NOSPACE"));
    assert!(gateway.is_green("/health?exclude=NOSPACE") && gateway.is_green("/readyz"));
    let refused = r#"synod_gateway_writes_refused{cause="history-budget"} 1"#;
    assert!(http(&gateway.address, "GET /metrics", "").contains(refused));
    wait_for(r#"synod_budget_full_in_seconds{client="client",budget="history"} 0"#, metrics);

    let rights = || json(&site, "client list --json --dir client")[0].as_object().unwrap().clone();
    let before = rights();
    assert!(decide(&site, "client budget client --history-budget 64MiB").contains("From now on"));
    let changed: Vec<_> = rights().into_iter().filter(|(key, value)| before[key] != *value).map(|it| it.0).collect();
    assert_eq!(changed, ["granted_by", "history_budget", "live_budget"]);
    assert!(put(&gateway, 3).contains(" 200 ") && gateway.is_green("/health"));

    decide(&site, "alarm raise nospace");
    assert!(site.ends_with(3, "status --dir client").starts_with("no write is taken, because an alarm is raised"));
    assert!(http(&gateway.address, "GET /metrics", "").contains(r#"writes_refused{cause="alarm"} 1"#));
    site.run("client suspend client --dir dave");
    wait_for("synod_suspended_clients 1", metrics);
}

#[test]
fn a_gateway_pads_a_put_that_keeps_a_large_value_and_refuses_more_than_a_write_may_have() {
    let (site, _) = develop("");
    let gateway = Gateway::start(&site, "client");
    let call = |path: &str, body: serde_json::Value| http(&gateway.address, path, &body.to_string());
    let keep = |key: &str| json!({ "key": key, "ignore_value": true });
    for key in ["aGF0", "Y2Fw"] {
        assert!(call("POST /v3/kv/put", json!({ "key": key, "value": "eHh4".repeat(300_000) })).contains(" 200 "));
    }
    assert!(call("POST /v3/kv/put", keep("aGF0")).contains(" 200 "));
    assert_eq!(site.run("kv --dir client get hat").trim_end(), "x".repeat(900_000));
    let both = json!({ "success": [{ "request_put": keep("aGF0") }, { "request_put": keep("Y2Fw") }] });
    assert!(
        call("POST /v3/kv/txn", both).contains("too large: under the edition, a transaction keeps at most 1536 KiB")
    );
}

#[test]
fn a_gateway_that_may_not_check_logins_names_the_right_and_the_log_says_what_was_voted_for() {
    let (site, _) = develop("");
    decide(&site, "client grant client --replace --write=");
    site.run("auth enable --dir alice");
    site.ends_with(1, "auth enable --dir bob");
    site.run("auth reset-root --dir alice");
    site.agree("vote 3 --dir bob");
    decide(&site, "auth enable");
    let gateway = Gateway::start(&site, "client");
    let login = || http(&gateway.address, "POST /v3/auth/authenticate", r#"{"name":"root","password":"x"}"#);
    assert!(login().contains("lacks the right --logins"));
    wait_for("`synod client grant client --add --logins`", || {
        login() + &fs::read_to_string(site.path("gateway.log")).unwrap()
    });

    site.run("kv --dir client put hat green");
    decide(&site, "undo --to 2 --client client");
    let log = flowed(&site.run("audit log --dir carol"));
    for words in [
        "give root a password that its proposer knows",
        "needed: undo everything that the client client, ",
        "refuse-vote",
    ] {
        assert!(log.contains(words), "{log}");
    }
}

#[test]
fn the_same_undo_is_a_vote_whatever_is_written_meanwhile_and_looking_at_it_is_none() {
    let (site, _) = develop("");
    site.run("kv --dir client put hat green");
    site.run("undo --to 2 --prefix hat --dir alice");
    site.run("kv --dir client put coat blue");
    let shown = flowed(&site.run("vote 1 --dry-run --dir bob"));
    assert!(shown.contains("It has 1 of 2 votes") && shown.contains("`hat`"), "{shown}");
    assert_eq!(site.run("kv --dir client get hat"), "green\n");
    assert!(
        flowed(&site.run("undo --to 2 --prefix hat --dir bob")).contains("Proposal 1 has this undo up to revision 3")
    );
    assert_eq!(site.run("kv --dir client get hat"), "red\n");
    let status = json(&site, "status --json --dir carol");
    assert_eq!([&status["governance"]["proposals"], &status["wrong_clocks"]], [&json!([]); 2]);
}

#[test]
fn an_undo_is_no_vote_for_a_proposal_that_would_leave_something_else() {
    let (site, _) = develop("");
    site.run("kv --dir client put hat green");
    site.run("kv --dir client put coat blue");
    site.run("undo --to 2 --until 3 --dir dave");
    let said = flowed(&site.run("undo --to 2 --dir alice"));
    assert!(said.contains("NO VOTE") && said.contains("Proposal 2 by alice"), "{said}");
    assert_eq!(site.run("kv --dir client get hat"), "green\n");

    // The key is as it was at the end of both proposals, but it has become a conflict for them.
    site.run("kv --dir client put hat black");
    site.run("kv --dir client put hat green");
    assert_eq!(json(&site, "undo --to 2 --json --dir bob")["proposal"]["number"], 3);
    assert_eq!(json(&site, "undo --to 2 --json --dir carol")["outcome"], "done");
    site.ends_with(1, "kv --dir client get coat");
    assert_eq!(site.run("kv --dir client get hat"), "red\n");
}

#[test]
fn a_voter_is_told_what_stays() {
    let (site, _) = develop("");
    site.run("kv --dir client put hat green");
    site.run("kv --dir client put coat blue");
    site.run("undo --to 2 --until 3 --dir dave");
    assert!(flowed(&site.run("vote 1 --dry-run --dir bob")).contains("would STAY: `coat`"));
    site.agree("vote 1 --dir bob");
    assert_eq!(site.run("kv --dir client get hat"), "red\n");
}

#[test]
fn an_undo_that_meets_only_conflicts_counts_for_the_next_undo_and_an_undo_can_be_taken_back() {
    let (site, _) = develop("--clients 2");
    site.run("kv --dir client-2 put hat stolen");
    site.run("kv --dir client put hat wrong");
    assert!(site.run("undo --to 2 --client client-2 --dir alice").contains("would change no key"));
    site.agree("vote 1 --dir bob");
    let undone = flowed(&decide(&site, "undo --to 3 --client client"));
    assert_eq!(site.run("kv --dir client get hat"), "red\n");
    assert!(undone.contains("undo --to 4 --until 5 --client '(operators)'"), "{undone}");
    decide(&site, "undo --to 4 --until 5 --client (operators)");
    assert_eq!(site.run("kv --dir client get hat"), "wrong\n");
}

#[test]
fn a_cluster_with_a_retention_adopts_the_edition_with_its_history() {
    let site = found_without_edition("etcd/level-2", "shop/shop.card --retention 1day --history-budget 8GiB");
    site.run("kv --dir shop put shop/hat red --timeout 1m");
    site.run("kv --dir shop put shop/hat green");
    assert_eq!(json(&site, "status --json --dir shop")["budgets"][0]["history"]["bytes"], 8_u64 << 30);
    let plan = flowed(&site.run("change propose --edition 2028 --dir alice --out adopt"));
    for words in ["~ edition none 2028", "~ protocol pbft speculative-pbft", " retention 1day 1day", "8GiB 32GiB"] {
        assert!(plan.contains(words), "{plan}");
    }
    site.run(&site.approve("adopt"));
    decide(&site, "undo --to 2");
    assert_eq!(site.run("kv --dir shop get shop/hat"), "red\n");
    assert_eq!(json(&site, "status --json --dir shop")["edition"], 2028);
}
