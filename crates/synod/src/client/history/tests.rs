//! The library's clients keep the promises in `checks/promises`.
#![allow(clippy::unwrap_used)]

use super::*;
use crate::cluster::ClientOptions;
use crate::testing::Cluster;
use crate::{ClusterBuilder, Context, Service, Space};
use serde_json::Value;
use std::fs::{self, Permissions};
use std::os::unix::fs::{MetadataExt, PermissionsExt};
use tempfile::TempDir;

struct Echo;

impl Service for Echo {
    const NAME: &'static str = "echo/1";
    type Operation = u8;
    type Answer = u8;

    fn apply(&self, _: &mut Space<'_>, _: &Context, number: u8) -> u8 {
        number
    }
}

fn cases(part: &str) -> Vec<Value> {
    let table = fs::read(concat!(env!("CARGO_MANIFEST_DIR"), "/../../checks/promises/cases.json")).unwrap();
    serde_json::from_slice::<Value>(&table).unwrap()[part].as_array().unwrap().clone()
}

fn folder() -> (TempDir, ClientFolder) {
    let place = tempfile::tempdir().unwrap();
    let made = ClusterBuilder::edition_2028().create::<Echo>(place.path().join("try")).unwrap();
    (place, ClientFolder::open(&made.client).unwrap())
}

#[tokio::test]
async fn each_loss_is_noticed_and_nothing_else() {
    for case in cases("losses") {
        let (_place, folder) = folder();
        let mut history = History::open(&folder);
        let beginning = history.begin();
        for step in case["steps"].as_array().unwrap() {
            let before = if step["sent_first"] == true { beginning.clone() } else { history.begin() };
            let seq = Seq::new(step["batch"].as_u64().unwrap_or_default());
            let taken = match step["do"].as_str().unwrap() {
                "order" => before.and_then(|before| history.executed(before, seq)),
                "read" => before.and_then(|before| history.read(before, seq)),
                restart => {
                    drop(history);
                    if restart == "restart without the file" {
                        fs::remove_file(NewestFile::of(&folder).path()).unwrap();
                    }
                    history = History::open(&folder);
                    continue;
                }
            };
            assert_eq!(if taken.is_ok() { "accepted" } else { "behind" }, step["verdict"], "{}: {step}", case["name"]);
        }
    }
}

#[test]
fn each_file_has_its_mark() {
    let (_place, folder) = folder();
    let file = NewestFile::of(&folder);
    let cluster = folder.cluster().scope().domain.cluster.to_string();
    for case in cases("newest_files") {
        fs::write(file.path(), case["text"].as_str().unwrap().replace("CLUSTER", &cluster)).unwrap();
        let proved = file.read();
        assert!(case["batch"] == proved.seq().get() && case["revision"] == proved.revision(), "{case}");
        assert_eq!(case["is_behind"], proved.is_behind(), "{case}");
    }
}

#[test]
fn a_key_is_taken_only_if_others_cannot_reach_it() {
    let (_place, folder) = folder();
    let key = folder.path().join("client.key");
    let verdict = if key.metadata().unwrap().uid() == 0 { "is_taken_from_root" } else { "is_taken_from_a_user" };
    for case in cases("key_modes") {
        for mode in case["modes"].as_array().unwrap() {
            let bits = u32::from_str_radix(mode.as_str().unwrap(), 8).unwrap();
            fs::set_permissions(&key, Permissions::from_mode(bits)).unwrap();
            assert_eq!(ClientFolder::open(folder.path()).is_ok(), case[verdict], "{mode}");
        }
    }
}

#[tokio::test]
async fn every_kind_of_call_refuses_a_cluster_that_is_behind_the_folder() {
    let cluster = Cluster::of(ClusterBuilder::edition_2028().replicas(1), || Echo);
    let folder = crate::cluster::ClientFolder::open(cluster.client_folder()).unwrap();
    let file = NewestFile::of(&folder.0);
    let batch = 1_000_000;
    for kind in ["call", "bundled", "receipt", "read", "machine"] {
        file.add(Proved::new(Seq::new(batch), 0));
        let client = cluster.client().await;
        let refusal = match kind {
            "call" => client.call(1).await.err(),
            "bundled" => client.bundled().call(1).await.err(),
            "receipt" => client.call_with_receipt(1).await.err(),
            "read" => client.read(1).await.err(),
            _ => crate::machine::Client::connect(&folder, ClientOptions::default()).await.call("x".into()).await.err(),
        };
        assert_eq!(refusal, Some(CallError::FallenBehind { batch }), "{kind}");
        assert!(file.read().is_behind(), "{kind}");
        assert_eq!(cluster.client().await.read_stale(1).await.err(), refusal, "{kind}");
        fs::remove_file(file.path()).unwrap();
    }
    assert_eq!(cluster.client().await.call(1).await, Ok(1));
}

#[cfg(feature = "gateway")]
#[tokio::test]
async fn the_calls_that_only_gateways_make_refuse_a_cluster_that_is_behind_the_folder() {
    use crate::client::stored::Fate;

    let cluster = Cluster::of(ClusterBuilder::edition_2028().replicas(1), || Echo);
    let file = NewestFile::of(&ClientFolder::open(cluster.client_folder()).unwrap());
    let proved = Proved::new(Seq::new(1_000_000), 0);
    let operation = bytes::Bytes::from_static(&[1]);
    let is_refused = |fate| matches!(fate, Fate::<u8>::Called(Err(CallError::FallenBehind { .. })));
    let with_receipt = false;

    file.add(proved);
    let client = cluster.client().await;
    assert!(matches!(client.receipt_of(operation.clone()).await, Err(CallError::FallenBehind { .. })));

    fs::remove_file(file.path()).unwrap();
    file.add(proved);
    let client = cluster.client().await;
    assert!(is_refused(client.call_stored(&operation, with_receipt, |_| async { Ok(()) }).await));
    assert!(is_refused(client.resume(Vec::new(), with_receipt).await));
}

#[tokio::test]
async fn an_answer_that_arrives_after_a_loss_was_found_is_refused() {
    let (_place, folder) = folder();
    let history = History::open(&folder);
    history.executed(Proved::default(), Seq::new(6)).unwrap();
    let before = history.begin().unwrap();
    history.executed(before, Seq::new(5)).unwrap_err();
    assert_eq!(history.executed(before, Seq::new(7)), Err(CallError::FallenBehind { batch: 6 }));
    assert_eq!(history.read(before, Seq::new(7)), Err(CallError::FallenBehind { batch: 6 }));
}

#[tokio::test]
async fn a_client_learns_of_the_loss_that_another_program_of_its_folder_has_found() {
    let (_place, folder) = folder();
    let history = History::open(&folder);
    NewestFile::of(&folder).add(Proved::new(Seq::new(9), 0).found_behind());
    history.executed(Proved::default(), Seq::new(5)).unwrap();
    history.0.save();
    assert_eq!(history.begin(), Err(CallError::FallenBehind { batch: 9 }));
}

#[tokio::test]
async fn a_client_that_has_found_a_loss_does_not_bring_back_the_file_that_the_operator_has_removed() {
    let (_place, folder) = folder();
    let file = NewestFile::of(&folder);
    let history = History::open(&folder);
    history.executed(Proved::default(), Seq::new(6)).unwrap();
    let before = history.begin().unwrap();
    history.executed(before, Seq::new(5)).unwrap_err();
    fs::remove_file(file.path()).unwrap();
    history.executed(before, Seq::new(7)).unwrap_err();
    drop(history);
    assert!(!file.path().exists());
}
