//! etcd's interface in front of real replicas, as programs without a library use it.

use crate::support::{Cluster, Ended, Running, command, free_ports, post, synod, text};
use serde_json::{Value, json};
use std::fs;
use std::io::{BufRead, BufReader, Read, Write};
use std::net::{TcpListener, TcpStream};
use std::os::unix::net::UnixStream;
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

    /// The lines of the answer to a call that does not end by itself, from the first result on.
    pub(crate) fn stream(&self, path: &str, body: &Value) -> impl Iterator<Item = String> + use<> {
        let (mut socket, body) = (TcpStream::connect(&self.address).unwrap(), body.to_string());
        socket.set_read_timeout(Some(Duration::from_secs(30))).unwrap();
        write!(socket, "POST {path} HTTP/1.0\r\nHost: x\r\nContent-Length: {}\r\n\r\n{body}", body.len()).unwrap();
        BufReader::new(socket).lines().map_while(Result::ok).filter(|line| line.starts_with('{'))
    }

    pub(crate) fn metrics(&self) -> String {
        metrics(&self.address)
    }

    fn has_leader(&self) -> bool {
        self.metrics().contains("\netcd_server_has_leader 1")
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

fn metrics(address: &str) -> String {
    let (mut socket, mut page) = (TcpStream::connect(address).unwrap(), String::new());
    write!(socket, "GET /metrics HTTP/1.0\r\nHost: x\r\n\r\n").unwrap();
    socket.read_to_string(&mut page).unwrap();
    page
}

#[track_caller]
pub(crate) fn wait_until(mut is_so: impl FnMut() -> bool) {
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
    let mut liar = command(&["start", "--dir", text(&dir.join("replica-0")), "--attack", "equivocate"]);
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
    let cluster = Cluster::new();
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
    let cluster = Cluster::new();
    let start = |folder: &str, environment: &[(&str, &str)]| -> Ended {
        let mut gateway = command(&["gateway", "--dir", text(&cluster.path(folder)), "--listen", "127.0.0.1:0"]);
        let mut child = gateway.envs(environment.iter().copied()).stderr(Stdio::piped()).spawn().unwrap();
        let begun = Instant::now();
        wait_until(|| child.try_wait().unwrap().is_some() || begun.elapsed() > Duration::from_secs(20));
        let _ = child.kill();
        child.wait_with_output().unwrap().into()
    };
    start("alice/client", &[]).expect(78, &["an administrator's key"]);
    start("replica-1/client", &[]).expect(78, &["a replica's own key"]);
    start("client", &[("ETCD_CLIENT_CRL_FILE", "list")]).expect(64, &["--trusted-ca-file"]);
    start("client", &[("ETCD_CERT_FILE", ""), ("ETCD_AUTO_TLS", "true")]).expect(78, &["ETCD_AUTO_TLS restricts"]);
    start("client", &[("ETCD_TRUSTED_CA_FILE", "")]).expect(78, &["ETCD_TRUSTED_CA_FILE is empty"]);
    start("client", &[("etcd_trusted_ca_file", "ca.pem")]).expect(78, &["etcd_trusted_ca_file seems meant"]);
    start("client", &[("ETCD_LISTEN_CLIENT_URLS", "unix://socket")]).expect(78, &["restricts access", "--listen"]);
    start("client", &[("ETCD_LISTEN_METRICS_URLS", "https://127.0.0.1:0")]).expect(78, &["needs a certificate"]);
    start("client", &[("ETCD_TLS_MIN_VERSION", "TLS1.3"), ("ETCD_TLS_MAX_VERSION", "TLS1.2")]).expect(78, &["above"]);
    start("client", &[("ETCD_AUTO_COMPACTION_RETENTION", "1d")]).expect(64, &["--auto-compaction-retention", "1h30m"]);
    let old = ("ETCD_EXPERIMENTAL_WATCH_PROGRESS_NOTIFY_INTERVAL", "1s");
    start("client", &[old, ("ETCD_WATCH_PROGRESS_NOTIFY_INTERVAL", "2s")]).expect(64, &["different values"]);

    let _replicas = cluster.run();
    synod(&["kv", "--dir", text(&cluster.path("client")), "put", "a", "b"]).expect(0, &[]);
    // As if an earlier gateway had seen more writes than this one.
    let newest = cluster.path("client").join("newest");
    fs::write(&newest, fs::read_to_string(&newest).unwrap().replace("revision=0", "revision=5")).unwrap();
    start("client", &[]).expect(4, &["fallen behind", "newest"]);
    synod(&["kv", "--dir", text(&cluster.path("client")), "get", "a"]).expect(4, &["fallen behind"]);
}

#[test]
fn each_variable_of_etcd_has_its_effect_or_a_warning_and_a_signal_ends_the_gateway_in_order() {
    let cluster = Cluster::new();
    let _replicas = cluster.run();
    let mut gateway = command(&["gateway", "--dir", text(&cluster.path("client")), "--max-txn-ops=1"]);
    gateway.envs([
        ("ETCD_LISTEN_CLIENT_URLS", &format!("http://localhost:0,unix://{}", text(&cluster.path("socket")))[..]),
        ("ETCD_LISTEN_METRICS_URLS", "http://127.0.0.1:0"),
        ("ETCD_ADVERTISE_CLIENT_URLS", "http://a.example:1,http://b.example:2"),
        ("ETCD_AUTO_COMPACTION_RETENTION", "200ms"),
        ("ETCD_AUTO_COMPACTION_MODE", ""),
        ("ETCD_EXPERIMENTAL_WATCH_PROGRESS_NOTIFY_INTERVAL", "100ms"),
        ("ETCD_MAX_REQUEST_BYTES", "999999999"),
        ("ETCD_MAX_TXN_OPS", "5"),
        ("ETCD_SNAPSHOT_COUNT", "5"),
    ]);
    let mut gateway = [Running(gateway.stdout(Stdio::piped()).stderr(Stdio::piped()).spawn().unwrap())];
    let lines = BufReader::new(gateway[0].0.stdout.take().unwrap()).lines().take(3);
    let served: Vec<String> = lines.map(|line| line.unwrap().split_once("://").unwrap().1.to_owned()).collect();
    let [port, socket, monitoring] = &served[..] else { panic!("{served:?}") };
    assert!(UnixStream::connect(socket).is_ok());
    let call = |path, body| post(port, path, &body);
    let urls = &call("/v3/cluster/member/list", json!({}))["members"][0]["clientURLs"];
    assert_eq!(*urls, json!(["http://a.example:1", "http://b.example:2"]));
    let refused = call("/v3/kv/txn", json!({ "compare": [{ "key": A }, { "key": B }] }));
    assert_eq!(refused["message"], "etcdserver: too many operations in txn request");
    wait_until(|| call("/v3/kv/put", json!({ "key": A }))["header"].is_object());
    wait_until(|| call("/v3/kv/range", json!({ "key": A, "revision": 1 }))["code"] == 11);
    assert!(metrics(monitoring).contains("\netcd_debugging_mvcc_compact_revision "));

    let body = json!({ "create_request": { "key": A, "progress_notify": true } }).to_string();
    let (mut socket, length) = (TcpStream::connect(port).unwrap(), body.len());
    socket.set_read_timeout(Some(Duration::from_secs(30))).unwrap();
    write!(socket, "POST /v3/watch HTTP/1.0\r\nHost: x\r\nContent-Length: {length}\r\n\r\n{body}").unwrap();
    let mut answers = BufReader::new(socket).lines().map(Result::unwrap).filter(|line| line.starts_with('{'));
    assert!(!answers.nth(1).unwrap().contains("created"), "the second answer reports progress");
    signal("-TERM", &gateway);
    assert!(answers.last().unwrap().contains("etcdserver: server stopped"));
    let mut log = String::new();
    gateway[0].0.stderr.take().unwrap().read_to_string(&mut log).unwrap();
    assert!(gateway[0].0.wait().unwrap().success());
    for warning in ["ETCD_SNAPSHOT_COUNT is ignored", "ETCD_MAX_TXN_OPS is ignored", "--max-request-bytes is 999999999"]
    {
        assert!(log.contains(warning), "{warning}: {log}");
    }
    assert_eq!(log.matches("is ignored").count(), 2, "{log}");
}

#[test]
fn the_wildcard_includes_ipv6_in_etcds_options_and_not_in_listen() {
    if let Err(error) = TcpListener::bind("[::1]:0") {
        return eprintln!("skipped, because this machine has no IPv6: {error}");
    }
    let cluster = Cluster::new();
    let _replicas = cluster.run();
    for (option, has_ipv6) in [("--listen-client-urls=http://0.0.0.0:0", true), ("--listen=0.0.0.0:0", false)] {
        let mut gateway = command(&["gateway", "--dir", text(&cluster.path("client")), "--shared", option]);
        gateway.args(["--allow-plaintext", "--listen-metrics-urls=http://0.0.0.0:0"]);
        let mut gateway = Running(gateway.stdout(Stdio::piped()).stderr(Stdio::null()).spawn().unwrap());
        let lines = BufReader::new(gateway.0.stdout.take().unwrap()).lines().take(2);
        let ports = lines.map(|line| line.unwrap().split_once("http://0.0.0.0:").unwrap().1.parse::<u16>().unwrap());
        // Only a port that the gateway has left free for IPv6 can be taken.
        let taken: Vec<bool> = ports.map(|port| TcpListener::bind(("::1", port)).is_err()).collect();
        assert_eq!(taken, [has_ipv6, true], "{option}");
    }
}
