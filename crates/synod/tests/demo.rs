//! `synod demo`, end to end: processes, TLS, disks, attacks.

mod terminal;

use crate::support::{Ended, command, free_ports, post, synod, text};
use serde_json::{Value, json};
use std::fs::File;
use std::io::{BufRead, BufReader, Write};
use std::net::{TcpListener, TcpStream};
use std::path::Path;
use std::process::{Child, Command, Stdio};
use std::sync::mpsc;
use std::thread;
use std::time::Duration;
use tempfile::TempDir;

fn demo(attack: &str, more: &[&str]) -> Value {
    let arguments = [&["demo", "--ops", "200", "--exit", "--json", "--attack", attack], more].concat();
    let report = synod(&arguments).expect(0, &[]).json();
    assert_eq!(report["acknowledged"], 200, "{report:#}");
    for zero in ["lost", "wrong", "unread", "unacknowledged"] {
        assert_eq!(report[zero], 0, "{report:#}");
    }
    assert!(report["ops_per_second"].as_f64().unwrap() > 0.0, "{report:#}");
    let (p50, p99) = (report["p50_us"].as_u64().unwrap(), report["p99_us"].as_u64().unwrap());
    assert!(p50 <= p99, "{report:#}");
    report
}

#[test]
fn an_honest_cluster_survives_a_kill() {
    let report = demo("none", &[]);
    assert_eq!(report["killed"], 3, "{report:#}");
    assert_eq!(report["recovered"], true, "{report:#}");
    assert_eq!(report["evidence"], 0, "{report:#}");
}

#[test]
fn a_silent_primary_is_replaced_and_not_accused() {
    let report = demo("silent", &[]);
    assert!(report["view_changes"].as_u64().unwrap() >= 1, "{report:#}");
    assert_eq!(report["evidence"], 0, "{report:#}");
    assert_eq!(report["killed"], Value::Null, "one liar and one dead are more than four replicas tolerate: {report:#}");
}

#[test]
fn an_equivocating_primary_is_replaced_and_proved_to_have_lied() {
    let report = demo("equivocate", &[]);
    assert!(report["view_changes"].as_u64().unwrap() >= 1, "{report:#}");
    assert!(report["evidence"].as_u64().unwrap() >= 1, "{report:#}");
    let accused = report["accused"].as_array().unwrap();
    assert_eq!(accused.len(), 1, "{report:#}");
    assert_eq!(accused[0]["replica"], 0, "{report:#}");
}

#[test]
fn three_replicas_with_paxos_survive_a_kill_or_a_silent_leader_and_are_not_asked_to_survive_lies() {
    let report = demo("none", &["--protocol", "paxos"]);
    assert_eq!((&report["killed"], &report["recovered"]), (&Value::from(2), &Value::from(true)), "{report:#}");
    let report = demo("silent", &["--protocol", "paxos"]);
    assert!(report["view_changes"].as_u64().unwrap() >= 1, "{report:#}");
    synod(&["demo", "--protocol", "paxos", "--attack", "equivocate"]).expect(64, &["not one that lies"]);
}

/// A demonstration that stays up, the port of its first replica, and its temporary folder.
fn stay_up() -> (Child, u16, TempDir) {
    let port = free_ports(8);
    let folder = tempfile::tempdir().unwrap();
    let mut child = command(&["demo", "--ops", "10", "--base-port", &port.to_string()])
        .env("TMPDIR", folder.path())
        .stdout(Stdio::piped())
        .stderr(Stdio::null())
        .spawn()
        .unwrap();
    let mut lines = BufReader::new(child.stdout.take().unwrap()).lines().map_while(Result::ok);
    assert!(lines.any(|line| line.contains("stays up until Ctrl-C")), "it ended with {:?}", child.wait());
    thread::spawn(move || lines.for_each(drop));
    (child, port, folder)
}

/// Waits until the logs of all replicas of the demonstration in this folder are unlocked, which is when their processes
/// have ended.
fn wait_until_replicas_are_gone(folder: &Path) {
    let temporary = folder.read_dir().unwrap().next().unwrap().unwrap().path();
    let locks: Vec<_> = (0..4).map(|id| temporary.join(format!("cluster/replica-{id}/data/log.lock"))).collect();
    let (sender, gone) = mpsc::channel();
    for lock in locks {
        let (file, sender) = (File::open(&lock).unwrap(), sender.clone());
        thread::spawn(move || sender.send(file.lock()));
    }
    for _ in 0..4 {
        gone.recv_timeout(Duration::from_secs(20)).expect("a replica outlives its demonstration").unwrap();
    }
}

#[test]
fn a_demonstration_that_is_killed_takes_its_replicas_with_it() {
    let (mut demo, _, folder) = stay_up();
    demo.kill().unwrap();
    demo.wait().unwrap();
    wait_until_replicas_are_gone(folder.path());
    assert_eq!(folder.path().read_dir().unwrap().count(), 1, "nobody was left to remove the folder");
    let mut next = command(&["demo", "--ops", "1", "--replicas", "1", "--exit"]);
    let next = next.env("TMPDIR", folder.path()).output().unwrap();
    assert!(next.status.success(), "{next:?}");
    assert_eq!(folder.path().read_dir().unwrap().count(), 0, "the next one removes it");
}

#[test]
fn a_demonstration_ends_in_order_when_it_is_told_to() {
    let (mut demo, port, folder) = stay_up();
    let told = Command::new("kill").args(["-TERM", &demo.id().to_string()]).status().unwrap();
    assert!(told.success());
    assert!(demo.wait().unwrap().success());
    let listens = |port: &u16| TcpStream::connect(("127.0.0.1", *port)).is_ok();
    assert_eq!((port..port + 4).find(listens), None, "it waits for its replicas");
    assert_eq!(folder.path().read_dir().unwrap().count(), 0, "a temporary folder goes in the end");
}

#[test]
fn a_folder_that_was_asked_for_stays_with_its_logs() {
    let folder = tempfile::tempdir().unwrap();
    let dir = folder.path().join("kept");
    demo("none", &["--dir", text(&dir), "--replicas", "1"]);
    assert!(dir.join("replica-0.log").is_file() && dir.join("replica-0").join("data").is_dir());
    synod(&["demo", "--exit", "--dir", text(&dir)]).expect(78, &["already exists and is not empty"]);
}

/// What a newcomer types in the first minutes. Nobody is asked to wait for an answer that cannot come.
const FIRST_MINUTES: &str = r"
put hello 'my world'
\lie 2 lying-replies
get hello
\status
\heal
\kill 0
get hello
\kill alice
\heal
\partition 0 1
\status
\heal
range h i
\status
\quit
put never executed
";

#[test]
fn the_first_minutes_at_the_prompt_are_as_the_manual_says() {
    let folder = tempfile::tempdir().unwrap();
    let mut child = command(&["demo", "--ops", "10", "--prompt"]);
    let child = child.env("TMPDIR", folder.path()).stdin(Stdio::piped()).stdout(Stdio::piped()).stderr(Stdio::piped());
    let mut child = child.spawn().unwrap();
    child.stdin.take().unwrap().write_all(FIRST_MINUTES.as_bytes()).unwrap();
    let ended = Ended::from(child.wait_with_output().unwrap()).expect(0, &["there is no replica `alice`"]);
    let ended = ended.expect(0, &["has given the accepted answer"]);
    let mut rest = &ended.output[..];
    for expected in [
        "10 acknowledged, 0 lost, 0 wrong",
        "etcdctl ",
        "written at revision",
        "replica 2 lies from now on",
        "\nmy world\n",
        "tolerates ",
        "replica 2 has caught up",
        "all replicas run, are honest and reach each other",
        "replica 0 is killed. It was the primary",
        "\nmy world\n",
        "the others have replaced replica 0: view 1, led by replica 1",
        "replica 0 has caught up",
        "replicas 0 and 1 are cut off from replicas 2 and 3",
        "more than the cluster tolerates",
        "no write can be ordered now",
        "all replicas run, are honest and reach each other",
        "hello\tmy world\n",
        "tolerates 1 more fault: 4 of 4 replicas take part",
    ] {
        let Some((_, after)) = rest.split_once(expected) else { panic!("no {expected:?} in {rest}") };
        rest = after;
    }
    assert!(!rest.contains("written"), "{rest}");
    assert_eq!(folder.path().read_dir().unwrap().count(), 0, "a temporary folder goes in the end");
}

#[test]
fn a_demonstration_that_stays_up_serves_etcds_clients_at_the_chosen_port() {
    let folder = tempfile::tempdir().unwrap();
    let port = free_ports(1).to_string();
    let mut demo = command(&["demo", "--ops", "10", "--json", "--gateway-port", &port]);
    let demo = demo.env("TMPDIR", folder.path()).stdout(Stdio::piped()).stderr(Stdio::null());
    let mut demo = demo.spawn().unwrap();
    let lines = BufReader::new(demo.stdout.take().unwrap()).lines().map_while(Result::ok);
    let mut report = String::new();
    for line in lines {
        report += &line;
        if line == "}" {
            break;
        }
    }
    let report: Value = serde_json::from_str(&report).unwrap();
    assert_eq!(report["service"], "etcd");
    let address = report["gateway"].as_str().unwrap().strip_prefix("http://").unwrap();
    assert_eq!(address, format!("127.0.0.1:{port}"));
    // "a" and "b" in base64.
    post(address, "/v3/kv/put", &json!({ "key": "YQ==", "value": "Yg==" }));
    assert_eq!(post(address, "/v3/kv/range", &json!({ "key": "YQ==" }))["kvs"][0]["value"], "Yg==");
    let told = Command::new("kill").args(["-TERM", &demo.id().to_string()]).status().unwrap();
    assert!(told.success() && demo.wait().unwrap().success());
}

#[test]
fn a_port_that_is_taken_is_refused_before_anything_is_made() {
    let folder = tempfile::tempdir().unwrap();
    let dir = folder.path().join("cluster");
    let first = free_ports(8);
    let taken = TcpListener::bind(("127.0.0.1", first)).unwrap();
    let sentence = format!("{} is taken", taken.local_addr().unwrap());
    for flag in ["--base-port", "--gateway-port"] {
        synod(&["demo", "--dir", text(&dir), flag, &first.to_string()]).expect(1, &[&sentence, flag]);
    }
    let both =
        ["demo", "--dir", text(&dir), "--base-port", &first.to_string(), "--gateway-port", &(first + 7).to_string()];
    synod(&both).expect(64, &["the replicas need the 8 ports", "--gateway-port"]);
    assert!(!dir.exists());
}
