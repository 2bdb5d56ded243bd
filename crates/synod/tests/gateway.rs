//! etcd's interface in front of real replicas, as programs without a library use it.

use crate::support::{Cluster, Ended, Running, command, free_ports, post, synod, text};
use serde_json::{Value, json};
use std::fs;
use std::io::{BufRead, BufReader, Read, Write};
use std::net::TcpStream;
use std::process::{Child, Command, Stdio};
use std::thread::sleep;
use std::time::{Duration, Instant};

pub(crate) struct Gateway {
    child: Child,
    address: String,
}

impl Gateway {
    pub(crate) fn start(client: &str) -> Self {
        let mut command = command(&["gateway", "--dir", client, "--listen", "127.0.0.1:0"]);
        let mut child = command.stdout(Stdio::piped()).stderr(Stdio::null()).spawn().unwrap();
        let mut line = String::new();
        BufReader::new(child.stdout.take().unwrap()).read_line(&mut line).unwrap();
        let address = line.trim().rsplit_once("http://").unwrap().1.to_owned();
        Self { child, address }
    }

    /// The answer to one call.
    pub(crate) fn call(&self, path: &str, body: &Value) -> Value {
        post(&self.address, path, body)
    }

    fn has_leader(&self) -> bool {
        let (mut socket, mut page) = (TcpStream::connect(&self.address).unwrap(), String::new());
        write!(socket, "GET /metrics HTTP/1.0\r\nHost: x\r\n\r\n").unwrap();
        socket.read_to_string(&mut page).unwrap();
        page.contains("\netcd_server_has_leader 1")
    }

    fn seconds_left(&self, lease: &Value) -> i64 {
        let told = self.call("/v3/lease/timetolive", &json!({ "ID": lease }));
        assert!(told["header"].is_object(), "{told}");
        told["TTL"].as_str().map_or(0, |seconds| seconds.parse().unwrap())
    }
}

impl Drop for Gateway {
    fn drop(&mut self) {
        let _ = self.child.kill();
        let _ = self.child.wait();
    }
}

#[track_caller]
fn wait_until(mut is_so: impl FnMut() -> bool) {
    let begun = Instant::now();
    while !is_so() {
        assert!(begun.elapsed() < Duration::from_secs(30), "it did not happen");
        sleep(Duration::from_millis(50)); // sleep: other processes tell of it only when they are asked
    }
}

fn signal(name: &str, replicas: &[Running]) {
    let ids = replicas.iter().map(|replica| replica.0.id().to_string());
    assert!(Command::new("kill").arg(name).args(ids).status().unwrap().success());
}

/// "a", "b" and "lock" in base64.
const A: &str = "YQ==";
const B: &str = "Yg==";
const LOCK: &str = "bG9jaw==";

#[test]
fn programs_for_etcd_go_on_although_one_replica_lies_and_leases_end_by_themselves() {
    let folder = tempfile::tempdir().unwrap();
    let (dir, port) = (folder.path().join("cluster"), free_ports(8).to_string());
    let genesis = ["genesis", "dev", "--service", "etcd", "--dir", text(&dir), "--base-port", &port];
    synod(&genesis).expect(0, &[]);
    let client = dir.join("client");
    let mut liar = command(&["start", "--dir", text(&dir.join("replica-0")), "--lie", "equivocate"]);
    let _liar = Running(liar.stderr(Stdio::null()).spawn().unwrap());
    let _honest = [1, 2, 3].map(|id| Running::start_in(&dir.join(format!("replica-{id}")), "runs"));
    let gateway = Gateway::start(text(&client));

    assert_eq!(gateway.call("/v3/kv/put", &json!({ "key": A, "value": B }))["header"]["revision"], "2");
    let read = gateway.call("/v3/kv/range", &json!({ "key": A }));
    assert_eq!((&read["kvs"][0]["value"], &read["count"]), (&B.into(), &"1".into()));
    // The command of the key-value store sees the same keys.
    assert_eq!(synod(&["kv", "--dir", text(&client), "get", "a"]).expect(0, &[]).output.trim(), "b");

    let lease = gateway.call("/v3/lease/grant", &json!({ "TTL": 2 }))["ID"].clone();
    gateway.call("/v3/kv/put", &json!({ "key": LOCK, "value": A, "lease": lease }));
    assert_eq!(gateway.call("/v3/kv/range", &json!({ "key": LOCK }))["count"], "1");
    // Nobody renews the lease, so the replicas end it. A watch from the put on tells when.
    let revision =
        gateway.call("/v3/kv/range", &json!({ "key": LOCK }))["header"]["revision"].as_str().unwrap().to_owned();
    let from = revision.parse::<u64>().unwrap() + 1;
    let mut socket = TcpStream::connect(&gateway.address).unwrap();
    let body = json!({ "create_request": { "key": LOCK, "start_revision": from } }).to_string();
    let length = body.len();
    write!(socket, "POST /v3/watch HTTP/1.0\r\nHost: x\r\nContent-Length: {length}\r\n\r\n{body}").unwrap();
    let deleted = BufReader::new(socket).lines().map_while(Result::ok).find(|line| line.contains("DELETE"));
    assert!(deleted.is_some(), "the watch ended without the end of the lease");
    assert_eq!(gateway.call("/v3/kv/range", &json!({ "key": LOCK }))["count"], Value::Null);
}

#[test]
fn every_gateway_tells_the_time_left_and_frozen_replicas_are_no_quorum_and_end_no_lease() {
    let cluster = Cluster::of_etcd();
    let replicas = cluster.run();
    let [one, other] = [(); 2].map(|()| Gateway::start(text(&cluster.path("client"))));
    wait_until(|| one.has_leader() && other.has_leader());
    let long = one.call("/v3/lease/grant", &json!({ "TTL": 600 }))["ID"].clone();
    let granted = Instant::now();
    let short = one.call("/v3/lease/grant", &json!({ "TTL": 4 }))["ID"].clone();
    wait_until(|| one.seconds_left(&short) < 4);

    signal("-STOP", &replicas[2..]);
    wait_until(|| !one.has_leader());
    wait_until(|| granted.elapsed() > Duration::from_secs(6));
    signal("-CONT", &replicas[2..]);
    wait_until(|| one.has_leader() && other.has_leader());
    // Its time has passed during the outage. Now it runs again, or the lease would be gone before this is true.
    wait_until(|| (1..=3).contains(&one.seconds_left(&short)));

    let (before, left, after) = (granted.elapsed(), other.seconds_left(&long), granted.elapsed());
    let passed = u64::try_from(600 - left).unwrap();
    assert!(before.as_secs() - 2 <= passed && passed <= after.as_secs() + 2, "{left} s are left after {before:?}");
}

#[test]
fn a_gateway_does_not_start_with_less_than_was_asked_for() {
    let cluster = Cluster::of_etcd();
    let start = |folder: &str, environment: &[(&str, &str)]| -> Ended {
        let mut gateway = command(&["gateway", "--dir", text(&cluster.path(folder)), "--listen", "127.0.0.1:0"]);
        let mut child = gateway.envs(environment.iter().copied()).stderr(Stdio::piped()).spawn().unwrap();
        let begun = Instant::now();
        wait_until(|| child.try_wait().unwrap().is_some() || begun.elapsed() > Duration::from_secs(20));
        let _ = child.kill();
        child.wait_with_output().unwrap().into()
    };
    start("replica-1/client", &[]).expect(78, &["a replica's own key"]);
    start("client", &[("ETCD_CLIENT_CRL_FILE", "list")]).expect(64, &["--trusted-ca-file"]);
    start("client", &[("ETCD_CLIENT_CRL_FILE", ""), ("ETCD_AUTO_TLS", "true")]).expect(78, &["ETCD_AUTO_TLS=true"]);

    let _replicas = cluster.run();
    synod(&["kv", "--dir", text(&cluster.path("client")), "put", "a", "b"]).expect(0, &[]);
    // As if an earlier gateway had seen more writes than this one.
    let newest = cluster.path("client").join("newest");
    fs::write(&newest, fs::read_to_string(&newest).unwrap().replace("revision=0", "revision=5")).unwrap();
    start("client", &[]).expect(4, &["fallen behind", "newest"]);
    synod(&["kv", "--dir", text(&cluster.path("client")), "get", "a"]).expect(4, &["fallen behind"]);
}
