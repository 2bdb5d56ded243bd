//! Real replicas with sockets and disks: they serve clients, keep their state, refuse to start without their log, and
//! cut off faulty peers.
#![allow(clippy::unwrap_used)]

mod evidence;
mod full_disks;
mod handover;
mod peers;
mod queries;
mod records;
mod stuck_reads;

use super::*;
use crate::fixture::{Running, Site, soon};
use bytes::Bytes;
use std::collections::BTreeSet;
use std::fs;
use std::os::unix::fs::FileExt;
use std::path::PathBuf;
use std::time::Duration;
use synod_client::{Client, ClientOptions};
use synod_client_logic::Outcome;
use synod_folders::{ClientFolder, ReplicaFolder};
use synod_kernel::ReplicaId;
use synod_net::status::NodeStatus;
use synod_protocols::pbft;
use synod_state::Refusal;
use tokio::task::JoinSet;

fn start_all(site: &Site) -> Vec<Running> {
    (0..4).map(|position| site.start(position)).collect()
}

fn end_all(running: Vec<Running>) {
    running.into_iter().for_each(|replica| replica.end().unwrap());
}

async fn connect(site: &Site) -> Client {
    let folder = ClientFolder::open(&site.made.client).unwrap();
    soon(Client::connect(&folder, ClientOptions::default())).await
}

/// Executes one operation, and returns the count in its answer.
async fn count(client: &Client) -> u64 {
    let outcome = soon(client.call(vec![Bytes::from_static(b"count")])).await.unwrap();
    let Outcome::Committed { results, certificate, .. } = outcome else { panic!("{outcome:?}") };
    assert!(certificate.signers().len() >= 2);
    let [result] = &results[..] else { panic!("one result for one operation") };
    u64::from_le_bytes(result[..].try_into().unwrap())
}

#[tokio::test]
async fn a_request_from_before_the_connections_is_sent_when_they_come_up() {
    let (site, never) = (Site::new(), Duration::from_secs(3600));
    let running = start_all(&site);
    assert_eq!(count(&connect(&site).await).await, 1);
    let mut options = ClientOptions::default();
    // No timer repeats the request, and it is submitted before the handshakes are over.
    (options.patience.widen, options.patience.widest, options.patience.deadline) = (never, never, never);
    options.connect_timeout = Duration::ZERO;
    let client = Client::connect(&ClientFolder::open(&site.made.client).unwrap(), options).await;
    assert_eq!(count(&client).await, 2);
    end_all(running);
}

#[tokio::test]
async fn a_cluster_serves_and_remembers() {
    let site = Site::new();
    let mut running = start_all(&site);
    let client = connect(&site).await;
    let mut calls = JoinSet::new();
    for _ in 0..30 {
        let client = client.clone();
        calls.spawn(async move { count(&client).await });
    }
    let counts: BTreeSet<u64> = calls.join_all().await.into_iter().collect();
    assert_eq!(counts, (1..=30).collect(), "every operation happened once");

    // The service panics on every replica. That ends no replica, neither now nor when it replays its log.
    let panicked = soon(client.call(vec![Bytes::from_static(b"panic")])).await.unwrap();
    assert!(matches!(panicked, Outcome::Rejected(Refusal::ResultForgotten { .. })), "{panicked:?}");

    // One of four replicas may fail.
    running.remove(3).end().unwrap();
    assert_eq!(count(&client).await, 31);
    running.push(site.start(3));
    end_all(running);

    // All replicas were stopped, and nothing is lost.
    let running = start_all(&site);
    let again = connect(&site).await;
    assert_eq!(count(&again).await, 32);
    for position in 0..3 {
        // The client accepted the answers of any two replicas; the log of this one may be synced last.
        let synced = async {
            loop {
                let status = again.status(ReplicaId::new(position)).await.unwrap();
                if status.usage.syncs.log > 0 {
                    return status;
                }
            }
        };
        let NodeStatus { protocol, usage } = soon(synced).await;
        assert_eq!((protocol.state.as_str(), protocol.accused), ("normal", Vec::new()));
        assert!(usage.cpu_microseconds.is_some_and(|spent| spent > 0) && usage.uptime_microseconds > 0);
        assert!(usage.syncs.log_upkeep > 0 && usage.syncs.checkpoints > 0, "{usage:?}");
        assert_eq!(usage.peers.len(), 3);
        assert!(usage.client_connections >= 1, "this one");
    }
    let unknown = again.status(ReplicaId::new(4)).await.unwrap_err();
    assert_eq!(unknown, synod_client::StatusError::NotAMember(ReplicaId::new(4)));
    end_all(running);
}

/// The newest checkpoint of a replica, once there is one.
async fn checkpoint(site: &Site, position: usize) -> PathBuf {
    let newest = || {
        let names = fs::read_dir(site.data(position)).unwrap().map(|entry| entry.unwrap().path());
        names.filter(|path| path.to_str().unwrap().contains("checkpoint-0")).max()
    };
    soon(async {
        loop {
            match newest() {
                Some(path) => return path,
                None => tokio::task::yield_now().await,
            }
        }
    })
    .await
}

#[tokio::test]
async fn a_checkpoint_that_is_damaged_while_the_replica_runs_is_written_anew() {
    let site = Site::new();
    let running = start_all(&site);
    let client = connect(&site).await;
    for expected in 1..=8 {
        assert_eq!(count(&client).await, expected);
    }
    let path = checkpoint(&site, 0).await;
    let last = fs::metadata(&path).unwrap().len() - 1;
    let file = fs::File::options().read(true).write(true).open(&path).unwrap();
    let mut byte = [0];
    file.read_exact_at(&mut byte, last).unwrap();
    file.write_all_at(&[!byte[0]], last).unwrap();
    site.wait_until_counted(0, "synod_damaged_files_total").await;
    end_all(running);
    // A replica that finds a damaged checkpoint does not start.
    end_all(start_all(&site));
}

#[tokio::test]
async fn the_operator_sees_what_is_missing() {
    let site = Site::new();
    let first = site.start(0);
    let alone = site.wait_for(0, "/readyz", 503).await;
    let alone: serde_json::Value = serde_json::from_str(&alone).unwrap();
    assert_eq!(alone["missing"], serde_json::json!([1, 2, 3]));
    assert_eq!((&alone["ready"], &alone["needed"]), (&false.into(), &3.into()));
    let others: Vec<_> = [1, 2].map(|position| site.start(position)).into();
    let together = site.wait_for(0, "/readyz", 200).await;
    let together: serde_json::Value = serde_json::from_str(&together).unwrap();
    assert_eq!(together["connected"], serde_json::json!([0, 1, 2]));
    assert_eq!(site.get(0, "/healthz").await, (200, "alive\n".to_owned()));
    assert_eq!(site.get(0, "/admin").await.0, 404);
    let posted = site.ask(0, "POST /metrics HTTP/1.1\r\nHost: admin\r\nContent-Length: 0\r\n\r\n").await;
    assert!(posted.starts_with("HTTP/1.1 405"), "{posted}");

    let client = connect(&site).await;
    assert_eq!(count(&client).await, 1);
    // The client accepted the answers of any two replicas; this one may execute the request last.
    for metric in ["synod_executed", "synod_batches_executed_total"] {
        site.wait_until_counted(0, metric).await;
    }
    let (_, page) = site.get(0, "/metrics").await;
    for metric in ["requests_total", "log_records_total", "log_syncs_total", "rules_applied_total{rule="] {
        let metric = format!("synod_{metric}");
        let counted = page.lines().any(|line| line.starts_with(&metric) && !line.ends_with(" 0"));
        assert!(counted, "{metric} was not counted in\n{page}");
    }
    drop(client);
    others.into_iter().for_each(|replica| replica.end().unwrap());
    let again = site.wait_for(0, "/readyz", 503).await;
    assert!(again.contains("\"ready\": false"), "{again}");
    first.end().unwrap();
}

#[test]
fn an_identity_that_has_voted_never_starts_without_its_log() {
    let site = Site::new();
    let refused = || {
        let (_handle, shutdown) = shutdown();
        site.run(0, shutdown).unwrap_err()
    };
    site.start(0).end().unwrap();
    site.start(0).end().unwrap();
    let data = site.data(0);
    let kept = data.with_extension("kept");

    fs::rename(&data, &kept).unwrap();
    let error = refused();
    assert!(matches!(&error, RunError::VotesLost { path } if *path == data), "{error}");
    assert_eq!(error.exit_code(), 78);
    assert!(error.to_string().contains("voted before"), "{error}");
    assert!(!data.exists(), "nothing was made");

    fs::create_dir(&data).unwrap();
    assert!(matches!(refused(), RunError::VotesLost { .. }), "an empty folder is no log either");
    fs::remove_dir(&data).unwrap();
    fs::rename(&kept, &data).unwrap();
    site.start(0).end().unwrap();
}

/// Waits until a replica has made up for what it had forgotten, and shows that the others need it.
async fn recovers(mut running: Vec<Running>, client: &Client) {
    let is_back = async || client.status(ReplicaId::new(3)).await.is_ok_and(|status| status.protocol.state == "normal");
    soon(async {
        while !is_back().await {
            count(client).await;
        }
    })
    .await;
    let before = count(client).await;
    running.remove(0).end().unwrap();
    assert_eq!(count(client).await, before + 1, "one of four is missing, and it is not this one");
    end_all(running);
}

#[tokio::test]
async fn a_replica_whose_data_is_lost_comes_back() {
    let site = Site::new();
    let mut running = start_all(&site);
    let client = connect(&site).await;
    for _ in 0..20 {
        count(&client).await;
    }
    running.remove(3).end().unwrap();
    fs::remove_dir_all(site.data(3)).unwrap();
    let folder = ReplicaFolder::open(site.folder(3)).unwrap();
    folder.begin_recovery().unwrap();
    running.push(site.start(3));
    recovers(running, &client).await;
}

#[tokio::test]
async fn a_replica_with_a_damaged_log_and_a_damaged_state_comes_back_by_itself() {
    let site = Site::new();
    let mut running = start_all(&site);
    let client = connect(&site).await;
    for _ in 0..20 {
        count(&client).await;
    }
    running.remove(3).end().unwrap();
    let mut spoiled = Vec::new();
    for entry in fs::read_dir(site.data(3)).unwrap() {
        let path = entry.unwrap().path();
        let name = path.file_name().unwrap().to_str().unwrap().to_owned();
        if name.starts_with("log-0") || name.starts_with("checkpoint-") {
            let mut bytes = fs::read(&path).unwrap();
            // One block alone would be put right by parity, which stands at the end of a log.
            let middle = bytes.len().min(8192) / 2;
            bytes[middle..].fill(0xee);
            fs::write(&path, bytes).unwrap();
            spoiled.push(name);
        } else if name.starts_with("parity-") {
            fs::remove_file(path).unwrap();
        }
    }
    assert!(spoiled.len() >= 2, "{spoiled:?}");
    running.push(site.start(3));
    recovers(running, &client).await;
    let aside = site.data(3).join("damaged");
    assert!(spoiled.iter().all(|name| aside.join(name).exists()), "they are kept");
}

#[tokio::test]
async fn a_lost_block_in_the_log_of_every_replica_at_once_costs_nothing() {
    let site = Site::new();
    let running = start_all(&site);
    let client = connect(&site).await;
    for expected in 1..=10 {
        assert_eq!(count(&client).await, expected);
    }
    end_all(running);
    for position in 0..4 {
        let names = fs::read_dir(site.data(position)).unwrap().map(|entry| entry.unwrap().path());
        let newest = names.filter(|path| path.to_str().unwrap().contains("log-0")).max().unwrap();
        let mut bytes = fs::read(&newest).unwrap();
        let used = bytes.chunks(4096).take_while(|block| block[..16] != [0; 16]).count();
        assert!(used > 4, "{used}");
        bytes[used / 2 * 4096..][..4096].fill(0);
        fs::write(&newest, bytes).unwrap();
    }
    let running = start_all(&site);
    assert_eq!(count(&connect(&site).await).await, 11);
    end_all(running);
    assert!((0..4).all(|position| !site.data(position).join("damaged").exists()), "no log was put aside");
}

#[test]
fn another_replicas_data_is_refused() {
    let site = Site::new();
    site.start(0).end().unwrap();
    fs::rename(site.data(0), site.data(1)).unwrap();
    let (_handle, shutdown) = shutdown();
    let error = site.run(1, shutdown).unwrap_err();
    assert!(matches!(error, RunError::Log { .. } | RunError::Executor { .. }), "{error}");
    assert!(error.to_string().contains("each replica has its own folder"), "{error}");
    assert_eq!(error.exit_code(), 78);
}

#[tokio::test]
async fn a_replica_that_runs_twice_says_so() {
    let site = Site::new();
    let copy = site.start_copy(3);
    let running = start_all(&site);
    // Both processes answer at this address.
    soon(async { while !site.get(3, "/readyz").await.1.contains("\"runs-twice\"") {} }).await;
    assert!(!site.get(0, "/readyz").await.1.contains("runs-twice"));
    copy.end().unwrap();
    end_all(running);
}

#[tokio::test]
async fn two_processes_cannot_run_on_one_folder() {
    let site = Site::new();
    let first = site.start(0);
    site.wait_for(0, "/healthz", 200).await;
    let (_handle, shutdown) = shutdown();
    let error = site.run(0, shutdown).unwrap_err();
    assert!(matches!(error, RunError::Locked { .. }), "{error}");
    first.end().unwrap();
}

#[test]
fn an_address_that_is_taken_says_so() {
    let site = Site::new();
    let folder = synod_folders::ReplicaFolder::open(site.folder(0)).unwrap();
    let (_handle, shutdown) = shutdown();
    let build = |cluster: &synod_kernel::descriptor::Cluster, _, signer| {
        let parameters = cluster.contents().parameters;
        pbft::Replica::new(pbft::Config::of(*cluster.scope(), parameters, signer))
    };
    let options = ReplicaOptions::default();
    let machine = std::sync::Arc::new(crate::fixture::Counter);
    let error = run_measured(&folder, build, machine, options, shutdown, Box::new(crate::measure)).unwrap_err();
    assert!(matches!(&error, RunError::Listen { address, .. } if address == folder.listen_address()), "{error}");
}
