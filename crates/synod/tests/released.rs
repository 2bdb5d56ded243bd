//! This version opens the complete folders of clusters written by a released version, and verifies their files.
//!
//! `released/<commit>/` has archives with the folders of all replicas and clients. `checks/releasing/archive.py` says
//! what was done to those since 0.3.0.
//!
//! `expected.json` in each archive is what `kv range --json` printed before the last write,
//! `expected-etcd.json` what `etcdctl -w json` showed, and `expected-clients.json` what `client list --json` printed.
//! `FILE.json` is the report of the command that has verified `FILE`.

use crate::gateway::Gateway;
use crate::support::{Ended, Running, command, text};
use serde_json::{Value, json};
use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::thread;
use std::time::SystemTime;
use tempfile::TempDir;

/// The addresses of an archived cluster are signed, so other tests must not get its ports as free ones.
fn assert_has_ports_of_its_own(replica: &Path) {
    let descriptor = fs::read_to_string(replica.join("descriptor.toml")).unwrap();
    let port = |rest: &str| rest.split('"').next().unwrap().parse::<u16>().unwrap();
    let lowest = descriptor.split("127.0.0.1:").skip(1).map(port).min().unwrap();
    assert!(lowest >= synod_folders::ports::PORTS.end, "{}: {lowest}", replica.display());
}

/// The folders of a released cluster.
pub(crate) struct Released {
    running: Vec<Running>,
    pub(crate) dir: PathBuf,
    _folder: TempDir,
}

impl Released {
    pub(crate) fn unpack(archive: &str) -> Self {
        let stem = Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/released").join(archive);
        let file = ["tar.gz", "tar.xz"].map(|it| stem.with_extension(it)).into_iter().find(|file| file.exists());
        let file = file.unwrap_or_else(|| panic!("there is no archive {archive}"));
        let folder = tempfile::tempdir().unwrap();
        let unpacked = Command::new("tar").args(["-xf", text(&file), "-C", text(folder.path())]).output();
        Ended::from(unpacked.expect("the tests of released clusters need tar, gzip and xz")).expect(0, &[]);
        Self { running: Vec::new(), dir: folder.path().join(Path::new(archive).file_name().unwrap()), _folder: folder }
    }

    /// Starts all replicas. Those of 0.2.0 with etcd's data model have to raise the level of their store.
    fn start(archive: &str) -> Self {
        let mut cluster = Self::unpack(archive);
        for replica in cluster.replicas().iter().rev() {
            assert_has_ports_of_its_own(replica);
            let raises = replica.ends_with("replica-0") && archive.starts_with("fd3ae41/etcd");
            cluster.running.push(Running::start_in(replica, if raises { "the store is at level 4" } else { "runs" }));
        }
        cluster
    }

    /// The folders of the replicas that have joined and have not left.
    pub(crate) fn replicas(&self) -> Vec<PathBuf> {
        let folders = fs::read_dir(&self.dir).unwrap().map(|entry| entry.unwrap().path());
        let is_member = |folder: &PathBuf| folder.join("data").exists() && !folder.join("left").exists();
        let mut replicas: Vec<_> = folders.flat_map(|it| [it.join("replica"), it]).filter(is_member).collect();
        replicas.sort();
        assert!(replicas.len() >= 3, "{replicas:?}");
        replicas
    }

    /// The folder of a client that may do everything.
    fn client(&self) -> &'static str {
        if self.dir.join("client").exists() { "client" } else { "alice/client" }
    }

    pub(crate) fn read(&self, name: &str) -> Value {
        serde_json::from_slice(&fs::read(self.dir.join(name)).unwrap()).unwrap()
    }

    /// Runs a command in the cluster's folder.
    pub(crate) fn run(&self, line: &str) -> Ended {
        command(&line.split(' ').collect::<Vec<_>>()).current_dir(&self.dir).output().unwrap().into()
    }

    pub(crate) fn kv(&self, client: &str, arguments: &[&str]) -> Ended {
        self.run(&format!("kv --dir {client} --timeout 1m {}", arguments.join(" ")))
    }

    /// Asserts that a command reports all that the release has reported into a file.
    #[track_caller]
    pub(crate) fn reports(&self, line: &str, file: &str) {
        let (report, released) = (self.run(line).expect(0, &[]).json(), self.read(file));
        assert!(includes(&report, &released), "{line}: {report:#} instead of {released:#}");
    }

    /// Asserts that a file proves what it proved to the release.
    #[track_caller]
    pub(crate) fn verifies(&self, kind: &str, file: &str) {
        self.reports(
            &format!("{kind} verify {file} --descriptor first-descriptor.toml --json"),
            &format!("{file}.json"),
        );
    }
}

/// Whether a report is the released one, except for further keys.
fn includes(report: &Value, released: &Value) -> bool {
    match (report, released) {
        (Value::Object(new), Value::Object(old)) => {
            old.iter().all(|(key, old)| new.get(key).is_some_and(|new| includes(new, old)))
        }
        (Value::Array(new), Value::Array(old)) => {
            new.len() == old.len() && new.iter().zip(old).all(|(new, old)| includes(new, old))
        }
        _ => report == released,
    }
}

fn has_all_keys(cluster: &Released) {
    let mut read = cluster.kv(cluster.client(), &["--json", "range", ""]).expect(0, &[]).json();
    let last = read["entries"].as_array_mut().unwrap().remove(0);
    assert_eq!((&last["key"], &last["value"]), (&"after-a-kill".into(), &"yes".into()));
    assert!(includes(&read["entries"], &cluster.read("expected.json")["entries"]), "{read:#}");
    assert_eq!(read["revision"], last["mod_revision"]);
}

pub(crate) fn opens_whole(archive: &str) -> Released {
    let cluster = Released::start(archive);
    let client = cluster.client();
    has_all_keys(&cluster);
    if archive.contains("etcd") {
        if archive.ends_with("etcd-changed") {
            // The only clients that may read everything are administrators, whose keys no gateway takes.
            cluster
                .run("client init --name reader --descriptor alice/client/descriptor.toml --dir reader")
                .expect(0, &[]);
            cluster.run("client add reader/reader.card --write= --dir alice/client --timeout 1m").expect(0, &[]);
            shows_what_etcdctl_showed(&cluster, "reader");
            cluster.run("client revoke reader --dir alice/client --timeout 1m").expect(0, &[]);
        } else {
            // Before 2.0.0, the first client of a restored cluster was its administrator.
            shows_what_etcdctl_showed(&cluster, if archive.ends_with("etcd-restored") { "client-2" } else { client });
        }
        if cluster.dir.join("replica-1").exists() {
            cluster.kv("replica-1/client", &["put", "hello", "mallory"]).expect(1, &["replica's own client"]);
        }
    }
    cluster.kv(client, &["put", "hello", "again"]).expect(0, &[]);
    cluster
}

fn shows_what_etcdctl_showed(cluster: &Released, client: &str) {
    let gateway = Gateway::start(text(&cluster.dir.join(client)));
    for check in cluster.read("expected-etcd.json")["checks"].as_array().unwrap() {
        let words: Vec<&str> = check["args"].as_array().unwrap().iter().map(|word| word.as_str().unwrap()).collect();
        let (path, body) = call_of(&words);
        let answer = gateway.call(path, &body);
        assert!(shows(&answer, &check["shows"]), "{words:?}: {answer} instead of {}", check["shows"]);
    }
}

/// The rights are those that the administrators have left, and what the operators have prepared can be finished.
fn changed_goes_on(commit: &str) -> Released {
    let cluster = opens_whole(&format!("{commit}/etcd-changed"));
    cluster.reports("client list --json --dir alice/client", "expected-clients.json");
    cluster.kv("bob/shop", &["put", "shop/order-3", "milk"]).expect(0, &[]);
    cluster.kv("bob/shop", &["put", "shop/forbidden", "yes"]).expect(1, &[]);
    cluster.run("start --dir dave/replica").expect(78, &["has left the cluster"]);

    let approvals = ["alice", "bob", "carol"].map(|name| format!("change-3/{name}.approval")).join(" ");
    cluster.run(&format!("change apply change-3/change.toml {approvals} --dir alice --timeout 2m")).expect(0, &[]);
    cluster.run("client add late/late.card --read key/ --dir alice/client --timeout 1m").expect(0, &[]);
    cluster.kv("late", &["get", "key/0"]).expect(0, &[]);
    let cards = "--add frank/frank.card --rotate alice/replica/replica-0-next.card";
    cluster.run(&format!("change propose {cards} --dir alice --out next.toml")).expect(0, &[]);
    cluster
}

pub(crate) fn changed_goes_on_and_its_files_verify(commit: &str) {
    let cluster = changed_goes_on(commit);
    cluster.verifies("snapshot", "backup.snapshot");
    cluster.verifies("proof", "shop.proof");
    cluster.run("snapshot restore backup.snapshot --descriptor first-descriptor.toml --out new.state").expect(0, &[]);
}

pub(crate) fn evidence_is_kept(commit: &str) {
    let cluster = opens_whole(&format!("{commit}/etcd-pbft"));
    let verify = "evidence verify liar.evidence --descriptor first-descriptor.toml --allow development --json";
    cluster.reports(verify, "liar.evidence.json");
    cluster.run("evidence export e0-r0 --dir client --timeout 1m --out again.evidence").expect(0, &[]);
}

pub(crate) fn restored_goes_on(commit: &str) {
    let cluster = opens_whole(&format!("{commit}/etcd-restored"));
    // Since 2.0.0 the operators of a development cluster vote, and only they see all clients.
    let operator = if cluster.dir.join("alice").exists() { "alice" } else { "client" };
    cluster.reports(&format!("client list --json --dir {operator}"), "expected-clients.json");
    cluster.run("genesis dev --from first.state --dir again").expect(0, &[]);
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
    let cluster = Released::start("fd3ae41/etcd-written-by-a-replica");
    for key in ["before", "after"] {
        assert_eq!(cluster.kv("client", &["get", "--raw", key]).expect(0, &[]).output, "mallory");
    }
    cluster.kv("replica-3/client", &["del", "after"]).expect(1, &["replica's own client"]);
    let status = cluster.run("status --dir client --json").expect(0, &[]).json();
    assert_eq!(status["level"], 4);
}

#[test]
fn etcd_with_pbft_of_90a8720() {
    opens_whole("90a8720/etcd-pbft");
}

#[test]
fn etcd_with_pbft_of_cf74f7f() {
    opens_whole("cf74f7f/etcd-pbft");
}

#[test]
fn changed_cluster_of_cf74f7f() {
    changed_goes_on("cf74f7f");
}

#[test]
fn etcd_with_a_liar_of_d86756f() {
    evidence_is_kept("d86756f");
}

#[test]
fn changed_cluster_of_d86756f() {
    changed_goes_on_and_its_files_verify("d86756f");
}

#[test]
fn restored_cluster_of_d86756f() {
    restored_goes_on("d86756f");
}

#[test]
fn etcd_with_a_liar_of_a659f0f0() {
    evidence_is_kept("a659f0f0");
}

#[test]
fn changed_cluster_of_a659f0f0() {
    changed_goes_on_and_its_files_verify("a659f0f0");
}

#[test]
fn restored_cluster_of_a659f0f0() {
    restored_goes_on("a659f0f0");
}

#[test]
fn speculative_pbft_of_a659f0f0() {
    opens_whole("a659f0f0/etcd-speculative");
}

#[test]
fn linear_pbft_of_a659f0f0() {
    opens_whole("a659f0f0/linear");
}

#[test]
fn etcd_with_a_liar_of_d674a682() {
    evidence_is_kept("d674a682");
}

#[test]
fn changed_cluster_of_d674a682() {
    changed_goes_on_and_its_files_verify("d674a682");
}

#[test]
fn restored_cluster_of_d674a682() {
    restored_goes_on("d674a682");
}

#[test]
fn speculative_pbft_of_d674a682() {
    opens_whole("d674a682/etcd-speculative");
}

#[test]
fn linear_pbft_of_d674a682() {
    opens_whole("d674a682/linear");
}

fn joint_goes_on(archive: &str) -> Released {
    let cluster = opens_whole(archive);
    cluster.reports("client list --json --dir alice", "expected-clients.json");
    let (agenda, released) =
        (cluster.run("vote --json --dir bob").expect(0, &[]).json(), cluster.read("expected-agenda.json"));
    // The ballot on the open proposal expires a year after the release.
    let expires = released["proposals"][0]["votes"][0]["expires"].as_str().unwrap();
    let is_open = SystemTime::now() < humantime::parse_rfc3339(expires).unwrap();
    for key in ["suspended", "spent_suspensions"].into_iter().chain(is_open.then_some("proposals")) {
        assert!(includes(&agenda[key], &released[key]), "{agenda:#}");
    }
    cluster.kv("shop", &["get", "shop/order-1"]).expect(1, &[]);
    for operator in ["alice", "carol"] {
        cluster.run(&format!("client resume shop --dir {operator}")).expect(0, &[]);
    }
    assert_eq!(cluster.kv("shop", &["get", "--raw", "shop/order-1"]).expect(0, &[]).output, "tea");
    cluster.verifies("snapshot", "backup.snapshot");
    cluster.verifies("proof", "shop.proof");
    cluster
}

#[test]
fn jointly_governed_cluster_of_d674a682() {
    joint_goes_on("d674a682/etcd-joint");
}

#[test]
fn state_on_disk_of_d6f888e5() {
    let cluster = opens_whole("d6f888e5/etcd-on-disk");
    cluster.run("snapshot save --dir client --timeout 1m again.snapshot").expect(0, &[]);
}

#[test]
fn etcd_with_a_liar_of_bde20156() {
    evidence_is_kept("bde20156");
}

#[test]
fn changed_cluster_of_bde20156() {
    changed_goes_on_and_its_files_verify("bde20156");
}

#[test]
fn restored_cluster_of_bde20156() {
    restored_goes_on("bde20156");
}

#[test]
fn speculative_pbft_of_bde20156() {
    opens_whole("bde20156/etcd-speculative");
}

#[test]
fn linear_pbft_of_bde20156() {
    opens_whole("bde20156/linear");
}

#[test]
fn state_on_disk_of_bde20156() {
    opens_whole("bde20156/etcd-on-disk");
}

fn retention_goes_on(commit: &str) {
    let cluster = joint_goes_on(&format!("{commit}/etcd-joint"));
    let saved = "--snapshot backup.snapshot --descriptor first-descriptor.toml";
    let log = cluster.run(&format!("audit log --key shop/order-1 --values --json {saved}")).expect(0, &[]).json();
    assert_eq!((&log["changes"][0]["client"], &log["changes"][0]["value"]), (&json!("shop"), &json!("tea")));
    cluster.run(&format!("audit verify {saved}")).expect(0, &[]);
    cluster.reports("audit log --key password --values --json --dir client", "expected-audit.json");
    adopts_the_edition_under_load(&cluster, "password", "expected-audit.json");
}

#[test]
fn cluster_with_a_retention_of_bde20156() {
    retention_goes_on("bde20156");
}

/// Its state lies on disk, and its history has a theft and an undo.
#[test]
fn recommended_cluster_of_3232305a() {
    let cluster = Released::start("3232305a/etcd-recommended");
    has_all_keys(&cluster);
    cluster.reports("audit log --key balance --values --json --dir client", "expected-history.json");
    adopts_the_edition_under_load(&cluster, "balance", "expected-history.json");
    // This undo has the rules of the edition, and takes back what an undo has written with the earlier rules.
    for operator in ["alice", "bob"] {
        cluster.run(&format!("undo --to 14006 --prefix balance --dir {operator} --timeout 1m")).expect(0, &[]);
    }
    assert_eq!(cluster.kv("client", &["get", "--raw", "balance"]).expect(0, &[]).output, "0");
    witness_goes_on(&cluster);
}

#[test]
fn etcd_with_a_liar_of_f65d0c40() {
    evidence_is_kept("f65d0c40");
}

#[test]
fn changed_cluster_of_f65d0c40() {
    changed_goes_on_and_its_files_verify("f65d0c40");
}

#[test]
fn restored_cluster_of_f65d0c40() {
    restored_goes_on("f65d0c40");
}

#[test]
fn speculative_pbft_of_f65d0c40() {
    opens_whole("f65d0c40/etcd-speculative");
}

#[test]
fn linear_pbft_of_f65d0c40() {
    opens_whole("f65d0c40/linear");
}

#[test]
fn state_on_disk_of_f65d0c40() {
    opens_whole("f65d0c40/etcd-on-disk");
}

#[test]
fn cluster_with_a_retention_of_f65d0c40() {
    retention_goes_on("f65d0c40");
}

pub(crate) fn edition_goes_on(commit: &str) {
    let cluster = joint_goes_on(&format!("{commit}/etcd-edition"));
    cluster.reports("audit log --key password --values --json --dir client", "expected-audit.json");
    cluster.reports("audit log --key shop/claimed --values --json --dir client", "expected-history.json");
    witness_goes_on(&cluster);
}

#[test]
fn cluster_of_the_edition_of_f65d0c40() {
    edition_goes_on("f65d0c40");
}

#[test]
fn etcd_with_a_liar_of_3dedb038() {
    evidence_is_kept("3dedb038");
}

#[test]
fn changed_cluster_of_3dedb038() {
    changed_goes_on_and_its_files_verify("3dedb038");
}

#[test]
fn restored_cluster_of_3dedb038() {
    restored_goes_on("3dedb038");
}

#[test]
fn speculative_pbft_of_3dedb038() {
    opens_whole("3dedb038/etcd-speculative");
}

#[test]
fn linear_pbft_of_3dedb038() {
    opens_whole("3dedb038/linear");
}

#[test]
fn state_on_disk_of_3dedb038() {
    opens_whole("3dedb038/etcd-on-disk");
}

#[test]
fn cluster_with_a_retention_of_3dedb038() {
    retention_goes_on("3dedb038");
}

#[test]
fn cluster_of_the_edition_of_3dedb038() {
    edition_goes_on("3dedb038");
}

fn witness_goes_on(cluster: &Released) {
    let verdict = cluster.run("audit witness cluster.witness --dir client --timeout 1m").expect(0, &[]).output;
    assert!(verdict.starts_with("The history extends"), "{verdict}");
}

/// The history of a key stays as the release has reported it into a file, and the release's witness goes on.
fn adopts_the_edition_under_load(cluster: &Released, key: &str, file: &str) {
    witness_goes_on(cluster);
    let digest = cluster.run("change propose --edition 2027 --dir alice --out adopt --json").digest();
    for operator in ["alice", "bob", "carol"] {
        cluster.run(&format!("change approve adopt --dir {operator} --digest {digest}")).expect(0, &[]);
    }
    let apply = "change apply adopt alice.approval bob.approval carol.approval --dir alice --timeout 2m";
    let puts = thread::scope(|scope| {
        let (change, mut puts) = (scope.spawn(|| cluster.run(apply).expect(0, &[])), 0);
        while puts == 0 || !change.is_finished() {
            puts += 1;
            cluster.kv("client", &["put", "load", &puts.to_string()]).expect(0, &[]);
        }
        puts
    });
    assert_eq!(cluster.run("status --json --dir client").expect(0, &[]).json()["edition"], 2027);
    cluster.kv("client", &["del", "load"]).expect(0, &[]);
    let load = cluster.run("audit log --key load --limit 10000 --json --dir client").expect(0, &[]).json();
    assert_eq!(load["changes"].as_array().unwrap().len(), puts + 1);
    cluster.reports(&format!("audit log --key {key} --values --json --dir client"), file);
    witness_goes_on(cluster);
}
