//! The evidence against a real replica that lies, from its discovery to a stranger who verifies it.

use crate::support::{Cluster, Ended, Running, command, free_ports, text};
use serde_json::{Value, json};
use std::fs;
use std::path::Path;
use std::process::Stdio;

/// Runs a command in a folder.
fn run_in(dir: &Path, line: &str) -> Ended {
    command(&line.split_whitespace().collect::<Vec<_>>()).current_dir(dir).output().unwrap().into()
}

/// Runs a command in the folder of the cluster, and expects it to succeed.
#[track_caller]
fn run(cluster: &Cluster, line: &str) -> Ended {
    run_in(&cluster.path(""), line).expect(0, &[])
}

fn start(cluster: &Cluster, position: u16) -> Running {
    Running::start(cluster, &format!("replica-{position}"), "runs")
}

/// Lists the evidence until these replicas hold that against the liar, and returns the list.
#[track_caller]
fn wait_for_holders(cluster: &Cluster, holders: &Value) -> Value {
    let mut list = Value::Null;
    let is_held = (0..300).any(|_| {
        list = run_in(&cluster.path(""), "evidence list --dir client --json").json();
        list["evidence"][0]["held_by"] == *holders
    });
    assert!(is_held, "{list:#}");
    list
}

/// The arguments of the command that `status` prints, which begin with these words.
fn advice(cluster: &Cluster, words: &str) -> String {
    let status =
        run_in(&cluster.path(""), "status --dir client --timeout 20s").expect(1, &[]).output.replace("\\\n", "");
    let begins = status.find(words).unwrap_or_else(|| panic!("{status}"));
    status[begins..].lines().next().unwrap().to_owned()
}

fn apply(cluster: &Cluster, change: &str) {
    run(cluster, &format!("{} --timeout 2m", cluster.approve(change).replace("--dir client", "--dir alice")));
}

/// Verifies a file in a folder that has nothing else but a descriptor.
fn verify_as_stranger(file: &[u8], descriptor: &[u8]) -> Ended {
    let folder = tempfile::tempdir().unwrap();
    fs::write(folder.path().join("file"), file).unwrap();
    fs::write(folder.path().join("first.toml"), descriptor).unwrap();
    run_in(folder.path(), "evidence verify file --descriptor first.toml --allow development")
}

/// Has the primary lie until all others hold evidence, and ends it.
fn catch_the_liar(cluster: &Cluster) -> [Running; 3] {
    let mut liar = command(&["start", "--dir", "replica-0", "--attack", "equivocate"]);
    let _liar = Running(liar.current_dir(cluster.path("")).stderr(Stdio::null()).spawn().unwrap());
    let honest = [1, 2, 3].map(|position| start(cluster, position));
    let is_held = (0..100).any(|_| {
        run(cluster, "kv --dir client put color blue --timeout 1m");
        let holds = |position| cluster.path(&format!("replica-{position}/evidence/e0-r0.evidence")).exists();
        [1, 2, 3].into_iter().all(holds)
    });
    assert!(is_held);
    honest
}

#[test]
fn evidence_outlasts_restarts_epochs_and_the_liar_and_convinces_a_stranger() {
    // The offers of a primary that speculates are no evidence.
    let cluster = Cluster::with(4, &["--protocol", "pbft"]);
    let first = fs::read(cluster.path("client/descriptor.toml")).unwrap();
    let honest = catch_the_liar(&cluster);
    let list = wait_for_holders(&cluster, &json!([1, 2, 3]));
    assert_eq!((&list["evidence"][0]["id"], &list["evidence"][0]["replica_now"]), (&"e0-r0".into(), &0.into()));
    assert_eq!((list["evidence"].as_array().unwrap().len(), &list["problems"][0]["replica"]), (1, &0.into()));
    run(&cluster, "evidence export e0-r0 --dir client --out early.evidence");
    run_in(&cluster.path(""), "evidence export e0-r0 --dir client --out early.evidence").expect(78, &["exists"]);
    let client = cluster.path("client");
    let mut export = command(&["evidence", "export", "e0-r0", "--dir", text(&client), "--out", "-"]);
    let mut export = export.stdout(Stdio::piped()).stderr(Stdio::null()).spawn().unwrap();
    let mut verify = command(&["evidence", "verify", "-", "--descriptor", text(&client), "--allow", "development"]);
    Ended::from(verify.stdin(export.stdout.take().unwrap()).output().unwrap()).expect(0, &[]);
    assert!(export.wait().unwrap().success());
    run_in(&cluster.path(""), "evidence show e0-r1 --dir client").expect(1, &["no evidence e0-r1"]);

    // Replica 3 has its evidence in the log alone, as release 0.4.0 leaves it.
    drop(honest);
    run_in(&cluster.path(""), "evidence list --dir client").expect(3, &[]);
    assert!(run(&cluster, "evidence list --dir replica-3").output.contains("e0-r0"));
    fs::remove_dir_all(cluster.path("replica-3/evidence")).unwrap();
    let _honest = [1, 2, 3].map(|position| start(&cluster, position));
    wait_for_holders(&cluster, &json!([1, 2, 3]));

    // The liar is still a member in the next epoch, in which no replica accuses it.
    run(&cluster, "change propose --pipeline 4 --dir client --out terms.toml");
    apply(&cluster, "terms.toml");
    let shown = run(&cluster, &advice(&cluster, "evidence show")).output;
    assert!(shown.contains("replica 0 (alice) is faulty") && shown.contains("replica 0 in epoch 1"), "{shown}");
    assert!(shown.lines().all(|line| line.len() <= 80) && shown.contains("* batch"), "{shown}");
    let port = free_ports(2);
    run(&cluster, &format!("init --name erin --address 127.0.0.1:{port} --admin 127.0.0.1:{} --dir erin", port + 1));
    fs::copy(cluster.path("erin/erin.card"), cluster.path("new-0.card")).unwrap();
    run(&cluster, &advice(&cluster, "change propose"));
    run(&cluster, "join change.toml --dir erin");
    let _newcomer = Running::start(&cluster, "erin/replica", "newcomer");
    apply(&cluster, "change.toml");

    let list = wait_for_holders(&cluster, &json!([1, 2, 3]));
    assert_eq!((&list["evidence"][0]["replica_now"], &list["evidence"][0]["newest_epoch"]), (&Value::Null, &2.into()));
    let status = run_in(&cluster.path(""), "status --dir client --timeout 20s --json").json();
    assert_eq!(status["proved_faulty"], json!([]), "the newcomer has the liar's position, and not its key");
    run(&cluster, "evidence export e0-r0 --dir client --out late.evidence");
    let mut file = fs::read(cluster.path("late.evidence")).unwrap();
    assert_eq!(file, fs::read(cluster.path("early.evidence")).unwrap());
    assert!(verify_as_stranger(&file, &first).expect(0, &[]).output.contains("replica 0 (alice) is faulty"));
    run_in(&cluster.path(""), "evidence verify late.evidence --descriptor client --allow development")
        .expect(4, &["its epoch has ended"]);
    let other = fs::read(Cluster::new().path("client/descriptor.toml")).unwrap();
    verify_as_stranger(&file, &other).expect(4, &["it is of cluster"]);
    *file.last_mut().unwrap() ^= 1;
    assert_eq!(verify_as_stranger(&file, &first).expect(4, &["proves nothing"]).output, "");
}

#[test]
fn a_replica_cannot_frame_another_with_garbage_or_with_real_evidence_of_something_else() {
    let (cluster, other) = (Cluster::new(), Cluster::with(4, &["--protocol", "pbft"]));
    drop(catch_the_liar(&other));
    let real = fs::read(other.path("replica-1/evidence/e0-r0.evidence")).unwrap();
    let _running = cluster.run();
    for (position, file) in [(1, &real[..]), (2, b"\x1b[2J replica 0 lies")] {
        fs::create_dir(cluster.path(&format!("replica-{position}/evidence"))).unwrap();
        for id in ["e0-r0", "e0-r9", "e7-r0"] {
            fs::write(cluster.path(&format!("replica-{position}/evidence/{id}.evidence")), file).unwrap();
        }
    }
    run(&cluster, "kv --dir client put color blue --timeout 1m");
    let list = run(&cluster, "evidence list --dir client --json --timeout 1m").json();
    assert_eq!(list["evidence"], json!([]));
    for (problem, why) in ["it is of cluster", "not a file with evidence"].into_iter().enumerate() {
        assert!(list["problems"][problem]["why"].as_str().unwrap().contains(why), "{list:#}");
    }
    let status = run_in(&cluster.path(""), "status --dir client --timeout 20s").output;
    assert!(status.contains("take part") && !status.contains("FAULTY") && !status.contains("propose"), "{status}");
    run_in(&cluster.path(""), "evidence export e0-r0 --dir client --out framed").expect(1, &["proves nothing"]);
    assert!(!cluster.path("framed").exists());

    fs::write(other.path("replica-1/evidence/e0-r2.evidence"), real).unwrap();
    run_in(&other.path(""), "evidence show e0-r2 --dir replica-1").expect(4, &["named e0-r2, but holds e0-r0"]);
}
