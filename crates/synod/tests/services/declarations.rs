//! Contradictory declarations and extreme options give typed errors or work, and never a panic.

use super::*;
use synod::{Collection, Replica, Upgrade};

#[derive(Clone, Copy, PartialEq)]
enum Mistake {
    SharedName,
    OwnPredecessor,
}

impl Service for Mistake {
    const NAME: &'static str = "mistake/1";
    type Operation = ();
    type Answer = ();

    fn apply(&self, _: &mut Space<'_>, _: &Context, (): ()) {}

    fn collections(&self) -> Vec<Collection> {
        vec![NOTES.listed(); if *self == Self::SharedName { 2 } else { 1 }]
    }

    fn upgrade(&self) -> Option<Upgrade> {
        (*self == Self::OwnPredecessor).then(|| Upgrade::new(*self, |_| ()))
    }
}

async fn error_of(service: Mistake) -> synod::Error {
    let folder = tempfile::tempdir().unwrap();
    let made = ClusterBuilder::edition_2028().replicas(1).create::<Mistake>(folder.path().join("try")).unwrap();
    Replica::open(&made.replicas[0]).unwrap().serve(service, std::future::pending()).await.unwrap_err()
}

#[tokio::test]
async fn a_mistake_in_a_service_is_not_called_a_defect_of_synod() {
    let error = error_of(Mistake::SharedName).await;
    assert!(matches!(&error, synod::Error::SharedCollectionName { name, .. } if name == "notes"), "{error}");
    let error = error_of(Mistake::OwnPredecessor).await;
    assert!(matches!(&error, synod::Error::UpgradeOfItself(name) if name == "mistake/1"), "{error}");
}

#[test]
fn no_numbers_make_the_builder_panic() {
    let sizes = [0, 1, 2, 4, 255, 256, 21_846, 32_768, u16::MAX];
    let folder = tempfile::tempdir().unwrap();
    // The folder is occupied, so that sound numbers make no keys.
    std::fs::write(folder.path().join("file"), "").unwrap();
    for protocol in [Protocol::default(), Protocol::Paxos, Protocol::GuardedPaxos] {
        for (replicas, faults) in sizes.into_iter().flat_map(|replicas| sizes.map(|faults| (replicas, faults))) {
            for port in [0, 1, u16::MAX] {
                let builder = ClusterBuilder::edition_2028().protocol(protocol).replicas(replicas).first_port(port);
                assert!(builder.faults(faults).create::<Notes>(folder.path()).is_err());
            }
        }
    }
}

#[tokio::test]
async fn a_client_may_wait_without_a_limit() {
    let cluster = Cluster::of(ClusterBuilder::edition_2028().replicas(1), notes);
    let mut options = synod::cluster::ClientOptions::default();
    options.connect_timeout = Duration::MAX;
    options.patience.widen = Duration::MAX;
    options.patience.deadline = Duration::MAX;
    let folder = ClientFolder::open(cluster.client_folder()).unwrap();
    let client = Client::<Notes>::connect_with(&folder, options).await.unwrap();
    write(&client.bundled(), &["a"]).await;
    assert_eq!(client.read(Order::List).await, listed(&["a"]));
    assert_eq!(client.read_stale(Order::WhoAmI).await, client.call(Order::WhoAmI).await);
}
