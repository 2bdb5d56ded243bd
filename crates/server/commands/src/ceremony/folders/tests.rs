//! A folder follows one chain of descriptors, and loses no key that the cluster still has.
#![allow(clippy::unwrap_used)]

use super::*;
use crate::change::tests::fixtures::{assert_refused, cluster, joined_folder, made, new_quota, rotation_of_alice};
use crate::change::tests::seed;

#[test]
fn a_longer_chain_that_forks_from_that_of_the_folder_is_refused() {
    let home = tempfile::tempdir().unwrap();
    let own = made(&new_quota(&cluster(), "4GiB"));
    let dir = joined_folder(home.path(), Role::Client, &own);
    let fork = made(&new_quota(&cluster(), "8GiB"));
    let longer_fork = made(&new_quota(&fork, "16GiB"));
    for other in [fork, longer_fork] {
        assert_refused(longer_chain(&dir, &other), "different descriptors for epoch 1");
    }
}

#[test]
fn a_folder_never_goes_back_to_an_earlier_epoch() {
    let home = tempfile::tempdir().unwrap();
    let dir = joined_folder(home.path(), Role::Client, &made(&new_quota(&cluster(), "4GiB")));
    assert_eq!(longer_chain(&dir, &cluster()).unwrap().epoch().get(), 1);
    store_chain(&dir, &cluster()).unwrap();
    assert_eq!(chain(&dir).unwrap().epoch().get(), 1);
}

#[test]
fn an_operators_old_key_is_deleted_only_when_the_cluster_has_its_next_one() {
    let home = tempfile::tempdir().unwrap();
    let first = cluster();
    let dir = joined_folder(home.path(), Role::Operator, &first);
    fs::create_dir(dir.join(NEXT_FOLDER)).unwrap();
    synod_folders::write_key(&dir.join(NEXT_FOLDER).join(OPERATOR_KEY), "key", &seed(5, 0)).unwrap();
    let to_a_strangers_key = made(&rotation_of_alice(&first, 6));
    let to_the_next_key = made(&rotation_of_alice(&first, 5));
    for (chain, owner) in [(first, 0), (to_a_strangers_key, 0), (to_the_next_key, 5)] {
        finish_rotation(&dir, &chain).unwrap();
        let expected = SecretKey::from_seed(&seed(owner, 0)).public().to_bytes();
        assert_eq!(public_key(&dir.join(OPERATOR_KEY)).unwrap(), expected);
    }
}
