//! The change that leads from the members of a cluster to those of its file.
#![allow(clippy::unwrap_used)]

use super::*;
use crate::change::tests::fixtures::{SHOP, assert_refused, cluster, served, writer};
use crate::change::tests::{card, seed};
use crate::goal::tests::{FOUNDERS, Repository};

const WITHOUT_BOB: [&str; 4] = ["alice", "carol", "dave", "erin"];

fn change_to(goal: &Goal, grants: &[Grant]) -> Result<Option<Proposed>, Failure> {
    change(goal, &cluster(), &Present { clients: Vec::new(), agenda: Vec::new() }, grants)
}

fn grant(name: &str, owner: u8) -> Grant {
    Grant { client: served(name, owner, writer("")).entry(), rights: writer("") }
}

#[test]
fn a_newcomer_takes_the_number_of_whoever_leaves_and_only_the_clients_of_the_file_stay() {
    let goal = Repository::new().read(&WITHOUT_BOB, "").unwrap();
    let grants = [grant("shop", SHOP)];
    let after = change_to(&goal, &grants).unwrap().unwrap().successor.draft.descriptor;
    let members = Members::of(&after);
    let operators: Vec<_> = members.replicas.iter().map(|member| &member.operator.name).collect();
    assert_eq!(operators, ["alice", "erin", "carol", "dave"]);
    assert_eq!(members.clients.iter().map(|client| &client.name).collect::<Vec<_>>(), WITHOUT_BOB);
    assert_eq!(after.grants(), grants);
}

#[test]
fn the_client_of_an_operator_who_leaves_does_not_stay() {
    let goal = Repository::new().read(&WITHOUT_BOB, "").unwrap();
    assert_refused(change_to(&goal, &[grant("bob", 1)]), "leaves with its operator");
}

#[test]
fn a_replica_does_not_pass_to_another_operator_by_its_fingerprint() {
    let of_bob = card(1).replica.unwrap().keys.fingerprint();
    let rest = format!("replicas = [{{ fingerprint = '{of_bob}' }}]");
    let goal = Repository::new().read(&WITHOUT_BOB, &rest).unwrap();
    assert_refused(change_to(&goal, &[]), "no member with this fingerprint in this place");
}

#[test]
fn the_file_gives_a_new_replica_no_other_address_than_its_card() {
    let rest = "replicas = [{ card = 'erin.card', address = 'elsewhere.example:7600' }]";
    let goal = Repository::new().read(&WITHOUT_BOB, rest).unwrap();
    assert_refused(change_to(&goal, &[]), "has the address 10.0.4.1:7600");
}

#[test]
fn a_card_rotates_only_the_key_that_its_operator_has_now() {
    let repository = Repository::new();
    let rotating = |owner| {
        let replaces = Some(Retired(card(owner).operator.unwrap().key));
        let next = Card { name: "dave".to_owned(), replaces, operator: card(5).operator, ..Card::default() };
        next.signed(&[seed(5, 0), seed(owner, 0)]).write(&repository.path("next.card")).unwrap();
        let dave = "[operators.dave]\ncard = 'next.card'\nreplicas = [{ card = 'dave.card' }]";
        change_to(&repository.read(&FOUNDERS[..3], dave).unwrap(), &[])
    };
    let after = rotating(3).unwrap().unwrap().successor.draft.descriptor;
    assert_eq!(after.operators[3].key, card(5).operator.unwrap().key);
    assert_refused(rotating(6), "rotates a key that the cluster does not have");
}
