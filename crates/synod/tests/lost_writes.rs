//! `synod status` reports lost writes if they are lost, and only then.

use crate::support::{Cluster, Ended, Running, synod, text};
use serde_json::Value;
use std::fs;
use std::ops::Range;
use std::path::PathBuf;
use std::process::Command;
use synod_kernel::Protocol;

/// So many reports are awaited, at most, until replicas have started.
const REPORTS_MAX: usize = 100;

fn put(cluster: &Cluster, count: usize) {
    for _ in 0..count {
        synod(&["kv", "--dir", text(&cluster.path("client")), "put", "key", "value"]).expect(0, &[]);
    }
}

fn status(cluster: &Cluster) -> Ended {
    synod(&["status", "--dir", text(&cluster.path("client")), "--json"])
}

fn start(cluster: &Cluster, id: u16) -> Running {
    Running::start(cluster, &format!("replica-{id}"), "runs")
}

/// Copies each folder to its name with the extension `old`.
fn keep_copies(folders: &[PathBuf]) {
    for folder in folders {
        assert!(Command::new("cp").arg("-a").arg(folder).arg(folder.with_extension("old")).status().unwrap().success());
    }
}

fn restore_copies(folders: &[PathBuf]) {
    for folder in folders {
        fs::remove_dir_all(folder).unwrap();
        fs::rename(folder.with_extension("old"), folder).unwrap();
    }
}

/// Loses the last write of a cluster with this protocol, and expects the alarm until the operator has acted.
fn lose_one_write(protocol: Protocol) {
    // The clock of a replica would take the one lost sequence number, after which only a witness notices the loss.
    let cluster = Cluster::plain(protocol);
    let folders = [0, 1, 2, 3].map(|id| cluster.path(&format!("replica-{id}")));
    let running = cluster.run();
    put(&cluster, 2);
    drop(running);
    keep_copies(&folders);
    let running = cluster.run();
    put(&cluster, 1);
    assert_eq!(status(&cluster).json()["fallen_behind"], false);
    drop(running);
    restore_copies(&folders);

    let _running = cluster.run();
    // A read that is ordered after the command has given up takes the lost number, and hides the loss.
    let patient = || synod(&["status", "--dir", text(&cluster.path("client")), "--timeout", "30s"]);
    assert!((0..REPORTS_MAX).any(|_| patient().code == 4), "{protocol}");
    assert_eq!(status(&cluster).expect(4, &[]).json()["fallen_behind"], true);
    fs::remove_file(cluster.path("client").join("newest")).unwrap();
    assert_eq!(status(&cluster).json()["fallen_behind"], false);
}

#[test]
fn one_lost_write_is_reported_with_speculation() {
    lose_one_write(Protocol::SpeculativePbft);
}

#[test]
fn one_lost_write_is_reported_where_all_reads_are_ordered() {
    lose_one_write(Protocol::Paxos);
}

/// A new client takes replica 0 for the leader. Another leader would order the client's inquiry about its session,
/// which would take the one lost sequence number.
#[test]
fn one_lost_write_is_reported_under_another_leader() {
    let cluster = Cluster::plain(Protocol::Paxos);
    let folders = ["replica-1", "replica-2", "replica-3", "client"].map(|name| cluster.path(name));
    keep_copies(&folders);
    let running = cluster.run();
    put(&cluster, 1);
    drop(running);
    restore_copies(&folders[..3]);

    let _running = [1, 2, 3].map(|id| start(&cluster, id));
    // The copy of the client remembers no write, so its status orders no read.
    let report = |client| synod(&["status", "--dir", text(&cluster.path(client)), "--timeout", "30s", "--json"]).json();
    assert!((0..REPORTS_MAX).any(|_| report("client.old")["writes"] == "ordered"));
    assert_eq!(report("client")["fallen_behind"], true);
}

/// Waits until these replicas all say what `is_so` expects. No report up to then may raise the alarm.
fn wait_without_alarm(cluster: &Cluster, replicas: Range<usize>, is_so: impl Fn(&Value) -> bool) {
    let has_come = |_| {
        let report = status(cluster).json();
        assert_eq!(report["fallen_behind"], false, "{report:#}");
        report["replicas"].as_array().unwrap()[replicas.clone()].iter().all(&is_so)
    };
    assert!((0..REPORTS_MAX).any(has_come));
}

/// Restarts the backups of a cluster that was changed to this protocol. They can commit their logs again only when the
/// backup that has missed the writes has asked the two others for them.
fn restart_without_the_primary(protocol: &str) {
    let cluster = Cluster::with(4, &["--protocol", "pbft", "--checkpoint-interval", "8"]);
    let client = cluster.path("client");
    let client = text(&client);
    let [voters @ .., absent] = cluster.run();
    put(&cluster, 2);
    let terms = format!("--protocol {protocol} --checkpoint-interval 16 --view-timeout 10m");
    cluster.run_line(&format!("change propose {terms} --dir client --out change.toml")).expect(0, &[]);
    cluster.run_line(&cluster.approve("change.toml")).expect(0, &[]);
    wait_without_alarm(&cluster, 0..4, |replica| replica["state"] == "normal");
    drop(absent);
    // Beyond a multiple of the interval, and before the first checkpoint of the epoch.
    let write = || synod(&["kv", "--dir", client, "--json", "put", "key", "value"]).expect(0, &[]).json();
    let written = (0..=16).map(|_| write()["seq"].as_u64()).find(|seq| *seq > Some(16)).unwrap();
    drop(voters);

    let _backups = [1, 2, 3].map(|id| start(&cluster, id));
    wait_without_alarm(&cluster, 1..4, |replica| replica["sequence"].as_u64() >= written);
    let _primary = start(&cluster, 0);
    wait_without_alarm(&cluster, 0..4, |replica| replica["sequence"].as_u64() >= written);
}

#[test]
fn writes_that_replicas_have_yet_to_commit_again_are_not_lost() {
    restart_without_the_primary("pbft");
}

#[test]
fn speculative_writes_are_not_lost_in_an_epoch_that_began_between_two_checkpoints() {
    restart_without_the_primary("speculative-pbft");
}
