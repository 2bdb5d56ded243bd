//! Which descriptors are believed.
#![allow(clippy::unwrap_used)]

use super::*;
use crate::change::tests::fixtures::{cluster, draft, joined_folder, made, new_quota};

fn with_replicas_at(hosts: [&str; 4]) -> Descriptor {
    let mut descriptor = draft().descriptor;
    for (replica, host) in descriptor.replicas.iter_mut().zip(hosts) {
        replica.address = format!("{host}:7600");
    }
    descriptor
}

#[test]
fn a_single_replica_on_another_machine_in_any_epoch_calls_for_the_name_of_the_cluster() {
    let local = with_replicas_at(["127.0.0.1", "127.0.0.2", "[::1]", "localhost"]);
    refuse_unless_local([&local], "--name").unwrap();
    for host in ["10.0.0.1", "localhost.example", "127.0.0.1.example", "notlocalhost"] {
        let other = with_replicas_at(["127.0.0.1", "127.0.0.2", "[::1]", host]);
        assert!(refuse_unless_local([&local, &other], "--name").is_err(), "{host}");
    }
}

#[test]
fn the_newest_descriptor_counts_whichever_folder_of_an_operator_has_it() {
    let first = cluster();
    let second = made(&new_quota(&first, "4GiB"));
    for newest in Role::ALL {
        let home = tempfile::tempdir().unwrap();
        for role in Role::ALL {
            joined_folder(home.path(), role, if role == newest { &second } else { &first });
        }
        let chain = Trust { descriptor: home.path().to_owned() }.chain().unwrap();
        assert_eq!(chain.epoch(), second.epoch(), "{newest:?}");
    }
}
