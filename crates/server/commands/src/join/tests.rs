//! A folder joins only a cluster that somebody vouches for, and that has its card as it was made.
#![allow(clippy::unwrap_used)]

use super::*;
use crate::ceremony::card::Replica;
use crate::change::tests::card;
use crate::change::tests::fixtures::{addition, assert_refused, cluster, file_of, folder, joined_folder, restored_at};

/// Joins by a file, which is written into `home`.
fn join_by(file: &ClusterFile, home: &Path, name: Option<Digest>) -> Result<Value, Failure> {
    let path = home.join("offer.toml");
    file.write(&path).unwrap();
    let start = false;
    join(&Join::by_plan(&path, home, name, start))
}

fn move_to(chain: &Chain, home: &Path) -> Result<Value, Failure> {
    let path = home.join("offer.toml");
    file_of(chain).write(&path).unwrap();
    join(&Join::to_restored(&path, home, chain.current().digest()))
}

fn change_that_adds(card: Card) -> ClusterFile {
    let chain = cluster();
    addition(&chain, card).to_file(file_of(&chain))
}

#[test]
fn a_newcomer_does_not_believe_a_cluster_just_because_it_has_the_newcomers_card() {
    for role in Role::ALL {
        let home = tempfile::tempdir().unwrap();
        let dir = folder(home.path(), 4, role);
        assert_refused(join_by(&change_that_adds(card(4)), home.path(), None), "add --name DIGEST");
        assert!(!dir.join(DESCRIPTOR_FILE).exists());
    }
}

#[test]
fn a_newcomer_joins_only_by_a_change_that_has_its_card_unaltered() {
    let replica = Replica { address: "elsewhere.example:7600".to_owned(), ..card(4).replica.unwrap() };
    let joining = |offered| {
        let home = tempfile::tempdir().unwrap();
        folder(home.path(), 4, Role::Operator);
        join_by(&change_that_adds(offered), home.path(), Some(cluster().current().digest()))
    };
    joining(card(4)).unwrap();
    assert_refused(joining(card(5)), "none of the keys");
    assert_refused(joining(Card { replica: Some(replica), ..card(4) }), "your replica is missing or differs");
    assert_refused(joining(Card { client: card(5).client, ..card(4) }), "your administrator is missing or differs");
}

#[test]
fn no_folder_joins_if_another_one_of_its_owner_belongs_to_another_cluster() {
    let home = tempfile::tempdir().unwrap();
    let operator = folder(home.path(), 0, Role::Operator);
    joined_folder(home.path(), Role::Client, &restored_at(1));
    assert_refused(join_by(&file_of(&cluster()), home.path(), None), "belongs to another cluster");
    assert!(!operator.join(DESCRIPTOR_FILE).exists());
}

#[test]
fn a_client_that_moves_to_a_restored_cluster_keeps_the_old_descriptor() {
    let home = tempfile::tempdir().unwrap();
    let old = cluster();
    let dir = joined_folder(home.path(), Role::Client, &old);
    move_to(&restored_at(1), home.path()).unwrap();
    let name = old.current().digest();
    assert_eq!(ClusterFile::open(&folders::kept_descriptor(&dir, &name)).unwrap().digest(), name);
}

#[test]
fn only_a_client_moves_and_only_to_a_cluster_that_was_restored() {
    let home = tempfile::tempdir().unwrap();
    joined_folder(home.path(), Role::Client, &restored_at(1));
    assert_refused(move_to(&cluster(), home.path()), "was not restored");

    let home = tempfile::tempdir().unwrap();
    joined_folder(home.path(), Role::Client, &cluster());
    joined_folder(home.path(), Role::Operator, &cluster());
    assert_refused(move_to(&restored_at(1), home.path()), "only a client moves");
}
