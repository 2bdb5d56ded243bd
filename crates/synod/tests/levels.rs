//! What the key in the folder of a real replica can do, when replicas raise the level, and what a replica does at a
//! level that it does not know.

use crate::support::{Cluster, Running, command, synod, text};
use std::process::Stdio;
use std::time::Duration;
use synod_client::{Client, ClientOptions};
use synod_etcd::{Level, LevelConsent, LevelRequest, Question};
use synod_folders::ClientFolder;
use synod_kernel::Encode;
use tokio::time::{sleep, timeout};

#[test]
fn a_replica_changes_nothing_in_a_store_as_a_client_or_as_the_primary() {
    let cluster = Cluster::at_level_2();
    let mut liar = command(&["start", "--dir", text(&cluster.path("replica-0")), "--attack", "own-keys"]);
    let _liar = Running(liar.stderr(Stdio::null()).spawn().unwrap());
    let _others = [1, 2, 3].map(|id| Running::start(&cluster, &format!("replica-{id}"), "runs"));
    let kv = |dir, arguments: &[&str]| synod(&[&["kv", "--dir", text(&cluster.path(dir))], arguments].concat());
    kv("replica-3/client", &["put", "owner", "mallory"]).expect(1, &["replica's own client"]);
    for number in 0..20 {
        kv("client", &["put", "owner", &number.to_string()]).expect(0, &[]);
    }
    let read = kv("client", &["--json", "range", ""]).expect(0, &[]).json();
    assert_eq!((read["entries"].as_array().unwrap().len(), &read["revision"]), (1, &21.into()), "{read}");
    assert!(read["seq"].as_u64().unwrap() > 21, "the primary has proposed requests of its own: {read}");
    let noted = std::fs::metadata(cluster.path("replica-1/data/results")).unwrap().len();
    assert!(noted > 0, "a store notes its results, to compare them with a replay");
}

#[tokio::test]
async fn replicas_end_when_their_store_reaches_a_level_of_a_later_release() {
    let cluster = Cluster::at_level_2();
    let mut running = cluster.run();
    let folders = [0, 1, 2].map(|id| ClientFolder::open(&cluster.path(&format!("replica-{id}/client"))).unwrap());
    let name = folders[0].cluster().scope().domain.cluster;
    let level = Level { number: Level::NEWEST.number + 1 };
    let consents = folders.iter().map(|folder| LevelConsent::sign(level, &name, &**folder.signer()).unwrap()).collect();
    let client = Client::connect(&folders[0], ClientOptions::default()).await;
    let operations = [LevelRequest::Raise { level, consents }, LevelRequest::Read];
    // A raise is ignored in a batch in which the clock of replica 0, which has the same key, comes first. So it is
    // repeated, as replicas repeat it.
    let raise = async {
        loop {
            client.call(operations.iter().map(|request| request.to_bytes().into()).collect()).await.unwrap();
        }
    };
    // Replicas that were slower than a quorum of the others may never learn of the batch.
    let ended = async {
        loop {
            if let Some(status) = running.iter_mut().find_map(|replica| replica.0.try_wait().unwrap()) {
                return status;
            }
            sleep(Duration::from_millis(20)).await; // sleep: std cannot wait for any one of several children
        }
    };
    tokio::select! {
        () = raise => {}
        ended = timeout(Duration::from_secs(60), ended) => assert_eq!(ended.unwrap().code(), Some(78)),
    }
}

/// The level that `synod status` shows.
fn level_of(cluster: &Cluster) -> Option<u64> {
    synod(&["status", "--json", "--dir", text(&cluster.path("client"))]).json()["level"].as_u64()
}

/// Asks for the status until the store has the newest level. Each question takes its time.
fn wait_for_newest_level(cluster: &Cluster) {
    let newest = Some(u64::from(Level::NEWEST.number));
    assert!((0..600).any(|_| level_of(cluster) == newest));
}

#[tokio::test]
async fn replicas_consent_to_the_newest_level_only_when_all_know_it() {
    let cluster = Cluster::at_level_2();
    let _three = [0, 1, 2].map(|id| Running::start(&cluster, &format!("replica-{id}"), "runs"));
    let folder = ClientFolder::open(&cluster.path("client")).unwrap();
    let client = Client::connect(&folder, ClientOptions::default()).await;
    // Each question waits for the fourth replica, as those of the replicas do. They have had several rounds by the end.
    for _ in 0..4 {
        let ask = |level| client.ask_each(Question::Consent { level }.to_bytes().into(), Duration::from_secs(1));
        let mut attempts = 0..60;
        while ask(Level::LARGE_OPERATIONS).await.len() < 3 {
            assert!(attempts.next().is_some(), "three replicas do not consent to the level that they have");
        }
        assert_eq!(ask(Level::NEWEST).await.len(), 0);
        // On a busy machine, the replicas may not tell the level in time.
        assert_eq!((0..60).find_map(|_| level_of(&cluster)), Some(2));
    }
    let _fourth = Running::start(&cluster, "replica-3", "runs");
    wait_for_newest_level(&cluster);
}

#[test]
fn operators_can_raise_the_level_without_a_replica() {
    let cluster = Cluster::at_level_2();
    let _three = [0, 1, 2].map(|id| {
        let settings = cluster.path(&format!("replica-{id}/replica.toml"));
        let text = std::fs::read_to_string(&settings).unwrap();
        std::fs::write(&settings, format!("{text}consent_to_level = {}\n", Level::NEWEST)).unwrap();
        Running::start(&cluster, &format!("replica-{id}"), "runs")
    });
    wait_for_newest_level(&cluster);
}
