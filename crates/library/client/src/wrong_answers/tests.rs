//! A liar is remembered across restarts, and only under the descriptor under which it has lied.
#![allow(clippy::unwrap_used)]

use super::*;
use synod_folders::genesis::{DevOptions, Ungoverned};
use tempfile::TempDir;

fn new_cluster() -> Arc<Cluster> {
    let place = TempDir::new().unwrap();
    let options = DevOptions::local(4, 1, 7000, 7100).unwrap();
    let made = Ungoverned::default().create(&place.path().join("cluster"), &options).unwrap();
    synod_folders::ClientFolder::open(&made.client).unwrap().cluster().clone()
}

#[test]
fn a_restart_remembers_every_liar_of_this_cluster_and_none_of_another() {
    let folder = TempDir::new().unwrap();
    let start = |cluster| WrongAnswers::new(cluster, Some(folder.path()));
    let cluster = new_cluster();
    let running = start(cluster.clone());
    running.add(&[ReplicaId::new(1)]);
    running.add(&[ReplicaId::new(1), ReplicaId::new(3)]);
    assert_eq!(running.counts(), [0, 2, 0, 1]);
    assert_eq!(start(cluster).counts(), [0, 1, 0, 1]);
    assert_eq!(start(new_cluster()).counts(), [0; 4]);
}
