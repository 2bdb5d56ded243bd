//! `synod status`, once and with --watch, for a cluster in which one replica does not run.

use crate::gateway::wait_until;
use crate::support::{Cluster, Running, command, synod, text};
use serde_json::Value;
use std::io::{BufRead, BufReader};
use std::process::Stdio;
use synod_folders::genesis::{DevOptions, Ungoverned};
use synod_kernel::Protocol;
use synod_kernel::descriptor::ServiceName;

#[test]
fn a_replica_that_is_gone_is_named_and_the_others_tell_what_they_do() {
    // The test counts operations, so it needs replicas that order none by themselves.
    let cluster = Cluster::plain(Protocol::Pbft);
    let _running = [0, 1, 2].map(|id| Running::start(&cluster, &format!("replica-{id}"), "runs"));
    let dir = cluster.path("client");
    synod(&["kv", "--dir", text(&dir), "put", "key", "value"]).expect(0, &[]);
    let status = synod(&["status", "--dir", text(&dir), "--timeout", "20s", "--json"]).expect(0, &[]).json();
    assert_eq!((&status["tolerates"], &status["answering"]), (&0.into(), &3.into()), "{status:#}");
    let replicas = status["replicas"].as_array().unwrap();
    assert!(replicas[3]["unreachable"].as_str().unwrap().contains("refused"), "{status:#}");
    assert_eq!((&replicas[0]["primary"], &replicas[1]["primary"]), (&true.into(), &false.into()), "{status:#}");
    for replica in &replicas[..3] {
        let usage = &replica["usage"];
        assert!(usage["uptime_seconds"].as_f64() > Some(0.0) && usage["cpu_seconds"].as_f64() > Some(0.0), "{usage:#}");
        assert!(usage["log_syncs"].as_u64() > Some(0), "{usage:#}");
        assert!(usage["operations_per_second"].as_f64() >= Some(0.0), "{usage:#}");
    }
    let executed = |replica: &Value| replica["usage"]["operations"].as_u64().unwrap();
    assert!(replicas[..3].iter().filter(|replica| executed(replica) == 1).count() >= 2, "{status:#}");

    let mut watching = command(&["status", "--dir", text(&dir), "--watch", "--interval", "200ms", "--json"]);
    let mut watching = watching.stdout(Stdio::piped()).stderr(Stdio::null()).spawn().unwrap();
    let lines = BufReader::new(watching.stdout.take().unwrap()).lines();
    let mut samples = lines.map(|line| serde_json::from_str::<Value>(&line.unwrap()).unwrap());
    // The first samples may come too early for an answer, and the first answer has no previous one for its rates.
    let has_rates = |sample: &Value| sample["replicas"][0]["usage"]["syncs_per_second"].is_f64();
    assert!(samples.by_ref().take(100).any(|sample| has_rates(&sample)), "no rates in a hundred samples");
    drop(samples);
    // It ends by itself, because its output is no longer read.
    assert!(watching.wait().unwrap().success());
}

#[test]
fn a_store_warns_of_its_quota_refuses_beyond_it_and_takes_writes_again_after_a_deletion() {
    let folder = tempfile::tempdir().unwrap();
    let (dir, port) = (folder.path().join("cluster"), crate::support::free_ports(8).to_string());
    let genesis =
        |more: &[&str]| synod(&[&["genesis", "dev", "--dir", text(&dir), "--base-port", &port], more].concat());
    genesis(&["--quota", "0MiB"]).expect(64, &["512MiB"]);
    genesis(&["--quota", "1MiB", "--service", "locks/1"]).expect(64, &["of your own"]);
    // A plain store keeps no old revisions, so a deletion makes room at once.
    let options = DevOptions::on_free_ports(Protocol::Pbft, 4, 1).unwrap().unwrap();
    let service = ServiceName::new("kv/quota-1MiB").unwrap();
    Ungoverned { service: Some(service), ..Default::default() }.create(&dir, &options).unwrap();
    let _running = [0, 1, 2, 3].map(|id| Running::start_in(&dir.join(format!("replica-{id}")), "runs"));
    let (client, value) = (dir.join("client"), folder.path().join("value"));
    std::fs::write(&value, vec![b'x'; 900_000]).unwrap();
    let kv = |words: &[&str]| synod(&[&["kv", "--dir", text(&client)], words].concat());
    let put = |key| kv(&["put", key, "--file", text(&value)]);
    // On a busy machine replicas may answer too late for one report.
    let warns = |line| (0..20).any(|_| synod(&["status", "--dir", text(&client)]).output.contains(line));

    put("a").expect(0, &[]);
    put("a").expect(0, &[]);
    assert!(warns("STORE NEARLY FULL: it has used 85%"));
    put("b").expect(0, &[]);
    put("c").expect(1, &["the store is full"]);
    assert!(warns("STORE FULL") && warns("no write is taken, because the store is full"));
    assert!((0..20).any(|_| synod(&["status", "--dir", text(&client)]).code == 3));
    assert_eq!(kv(&["range", ""]).expect(0, &[]).output.lines().count(), 2);
    kv(&["del", "a"]).expect(0, &[]);
    put("c").expect(0, &[]);
}

#[test]
fn an_alarm_fails_the_status_also_where_every_read_is_ordered() {
    let cluster = Cluster::with(4, &["--edition", "2027", "--protocol", "byzantine-paxos"]);
    let _running = [0, 1, 2, 3].map(|id| Running::start(&cluster, &format!("replica-{id}"), "runs"));
    for operator in ["alice", "bob"] {
        synod(&["alarm", "raise", "nospace", "--dir", text(&cluster.path(operator)), "--timeout", "60s"])
            .expect(0, &[]);
    }
    wait_until(|| {
        let ended = synod(&["status", "--dir", text(&cluster.path("client")), "--timeout", "20s"]);
        ended.code == 3 && ended.output.starts_with("no write is taken, because an alarm is raised")
    });
}

#[test]
fn recover_leaves_a_running_replica_alone() {
    let cluster = Cluster::new();
    let (running, dir) = (Running::start(&cluster, "replica-0", "runs"), cluster.path("replica-0"));
    synod(&["recover", "--dir", text(&dir)]).expect(78, &["is running"]);
    assert!(!dir.join("recovering").exists());
    drop(running);
    synod(&["recover", "--dir", text(&dir)]).expect(0, &[]);
    assert!(dir.join("recovering").exists());
}
