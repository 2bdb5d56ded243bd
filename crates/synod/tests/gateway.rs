//! etcd's interface in front of real replicas, as programs without a library use it.

use crate::support::{Running, command, free_ports, post, synod, text};
use serde_json::{Value, json};
use std::io::{BufRead, BufReader, Write};
use std::net::TcpStream;
use std::process::{Child, Stdio};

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
}

impl Drop for Gateway {
    fn drop(&mut self) {
        let _ = self.child.kill();
        let _ = self.child.wait();
    }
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
