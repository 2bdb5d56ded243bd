//! This version opens the complete folders of clusters written by a released version.
//!
//! `released/<commit>/` has archives with the folders of all replicas and clients. `expected.json` in each is what `kv
//! range --json` printed before the last write, and `expected-etcd.json` what `etcdctl -w json` showed.

use crate::gateway::Gateway;
use crate::support::{Running, synod, text};
use serde_json::{Value, json};
use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;
use tempfile::TempDir;

/// A released cluster that runs.
struct Released {
    _running: Vec<Running>,
    dir: PathBuf,
    _folder: TempDir,
}

impl Released {
    /// Starts all replicas. Those of etcd's data model have to raise the level of their store.
    fn start(archive: &str) -> Option<Self> {
        let archives = Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/released");
        let folder = tempfile::tempdir().unwrap();
        let unpacked = Command::new("tar")
            .args(["-xzf", text(&archives.join(archive).with_extension("tar.gz")), "-C", text(folder.path())])
            .status();
        let skipped = |error: &_| eprintln!("skipped: the archive cannot be unpacked without tar: {error}");
        assert!(unpacked.inspect_err(skipped).ok()?.success());
        let dir = folder.path().join(Path::new(archive).file_name().unwrap());
        let mut running = Vec::new();
        for id in (0..4).rev().filter(|id| dir.join(format!("replica-{id}")).exists()) {
            let word = if id == 0 && archive.contains("etcd") { "the store is at level 2" } else { "runs" };
            running.push(Running::start_in(&dir.join(format!("replica-{id}")), word));
        }
        Some(Self { _running: running, dir, _folder: folder })
    }

    fn read(&self, name: &str) -> Value {
        serde_json::from_slice(&fs::read(self.dir.join(name)).unwrap()).unwrap()
    }

    fn kv(&self, client: &str, arguments: &[&str]) -> crate::support::Ended {
        synod(&[&["kv", "--dir", text(&self.dir.join(client))], arguments].concat())
    }
}

fn opens_whole(archive: &str) {
    let Some(cluster) = Released::start(archive) else { return };
    let mut read = cluster.kv("client", &["--json", "range", ""]).expect(0, &[]).json();
    let last = read["entries"].as_array_mut().unwrap().remove(0);
    assert_eq!((&last["key"], &last["value"]), (&"after-a-kill".into(), &"yes".into()));
    assert_eq!(read["entries"], cluster.read("expected.json")["entries"]);
    assert_eq!(read["revision"], last["mod_revision"]);
    if archive.contains("etcd") {
        let gateway = Gateway::start(text(&cluster.dir.join("client")));
        for check in cluster.read("expected-etcd.json")["checks"].as_array().unwrap() {
            let words: Vec<&str> =
                check["args"].as_array().unwrap().iter().map(|word| word.as_str().unwrap()).collect();
            let (path, body) = call_of(&words);
            let answer = gateway.call(path, &body);
            assert!(shows(&answer, &check["shows"]), "{words:?}: {answer} instead of {}", check["shows"]);
        }
        cluster.kv("replica-1/client", &["put", "hello", "mallory"]).expect(1, &["replica's own client"]);
    }
    cluster.kv("client", &["put", "hello", "again"]).expect(0, &[]);
}

/// The call that a command of etcdctl makes.
fn call_of(words: &[&str]) -> (&'static str, Value) {
    match *words {
        ["get", "e/", "--prefix", ref revision @ ..] => {
            let revision = revision.first().map_or("0", |flag| flag.trim_start_matches("--rev="));
            ("/v3/kv/range", json!({ "key": "ZS8=", "range_end": "ZTA=", "revision": revision }))
        }
        ["lease", "list"] => ("/v3/lease/leases", json!({})),
        ["lease", "timetolive", id, ..] => {
            ("/v3/lease/timetolive", json!({ "ID": i64::from_str_radix(id, 16).unwrap().to_string(), "keys": true }))
        }
        ["user", "list"] => ("/v3/auth/user/list", json!({})),
        ["role", "list"] => ("/v3/auth/role/list", json!({})),
        ["auth", "status"] => ("/v3/auth/status", json!({})),
        ["user", "get", name] => ("/v3/auth/user/get", json!({ "name": name })),
        ["role", "get", role] => ("/v3/auth/role/get", json!({ "role": role })),
        _ => panic!("{words:?} is no command that this test knows"),
    }
}

/// Whether an answer of etcd's JSON interface has what etcdctl showed, which has other names and types for some fields.
fn shows(answer: &Value, shown: &Value) -> bool {
    match shown {
        Value::Object(fields) => fields.iter().all(|(name, shown)| match name.as_str() {
            "error" => shown.as_str().unwrap().strip_prefix("Error: ") == answer["message"].as_str(),
            "permType" => answer[name] == ["READ", "WRITE", "READWRITE"][shown.to_string().parse::<usize>().unwrap()],
            "id" => shows(&answer["ID"], shown),
            "granted-ttl" => shows(&answer["grantedTTL"], shown),
            _ => shows(&answer[name], shown),
        }),
        Value::Array(shown) => answer.as_array().is_some_and(|items| {
            items.len() == shown.len() && items.iter().zip(shown).all(|(item, shown)| shows(item, shown))
        }),
        Value::Number(number) => answer.as_str().unwrap_or("0") == number.to_string(),
        Value::Null | Value::Bool(_) | Value::String(_) => answer == shown,
    }
}

#[test]
fn pbft_of_e6af32c() {
    opens_whole("e6af32c/pbft");
}

#[test]
fn byzantine_paxos_of_e6af32c() {
    opens_whole("e6af32c/byzantine-paxos");
}

#[test]
fn paxos_of_e6af32c() {
    opens_whole("e6af32c/paxos");
}

#[test]
fn guarded_paxos_of_e6af32c() {
    opens_whole("e6af32c/guarded-paxos");
}

#[test]
fn pbft_of_fd3ae41() {
    opens_whole("fd3ae41/pbft");
}

#[test]
fn etcd_with_pbft_of_fd3ae41() {
    opens_whole("fd3ae41/etcd-pbft");
}

#[test]
fn etcd_with_paxos_of_fd3ae41() {
    opens_whole("fd3ae41/etcd-paxos");
}

/// The logs have no checkpoint. They end with a write by the client of replica 3, its attempt to raise the level with
/// its own consent alone, which was refused as no operation, and another such write.
#[test]
fn what_a_replica_wrote_at_level_0_stays_and_it_writes_no_more() {
    let Some(cluster) = Released::start("fd3ae41/etcd-written-by-a-replica") else { return };
    for key in ["before", "after"] {
        assert_eq!(cluster.kv("client", &["get", "--raw", key]).expect(0, &[]).output, "mallory");
    }
    cluster.kv("replica-3/client", &["del", "after"]).expect(1, &["replica's own client"]);
    let status = synod(&["status", "--dir", text(&cluster.dir.join("client")), "--json"]).expect(0, &[]).json();
    assert_eq!(status["level"], 2);
}
