//! What an approval stands for, and the checks that hold by whichever command it is given.

use super::fixtures::{addition, assert_refused, change_by, cluster, dated, joined_folder, made, new_quota};
use super::fixtures::{restored_at, rotation_of_alice};
use super::*;
use crate::ceremony::folders::Role;
use crate::ceremony::text::now_ms;
use crate::change::propose::VALID_BATCHES;
use synod_kernel::descriptor::Registry;

#[test]
fn the_content_of_a_change_is_all_of_it_but_its_dates() {
    let change = new_quota(&cluster(), "4GiB");
    let dates = *change.successor.draft.descriptor.succession().unwrap();
    let later = Succession { proposed_ms: 1, expires_ms: 2, last_seq: Seq::new(3), ..dates };
    assert_eq!(change.dated(later).content(), change.content());

    let other_predecessor = change.dated(Succession { predecessor: Digest([1; 32]), ..dates });
    for other in [other_predecessor, new_quota(&cluster(), "8GiB"), new_quota(&restored_at(1), "4GiB")] {
        assert_ne!(other.content(), change.content());
    }
}

#[test]
fn dates_that_nobody_reads_are_those_of_a_change_that_is_proposed_now() {
    let change = new_quota(&cluster(), "4GiB");
    let is_usual = |days, now_ms| dated(&change, PROPOSED_MS, days).has_usual_dates(now_ms);
    assert_eq!([13, 14, 15].map(|days| is_usual(days, PROPOSED_MS)), [false, true, false]);
    assert_eq!([PROPOSED_MS / 2, 3 * PROPOSED_MS].map(|now_ms| is_usual(14, now_ms)), [false, false]);

    let dates = *change.successor.draft.descriptor.succession().unwrap();
    let until = |last_seq| Succession { last_seq: Seq::new(last_seq), ..dates };
    let is_near = |last_seq| change.dated(until(last_seq)).lasts_about_as_long_as(&until(VALID_BATCHES));
    assert_eq!([1, VALID_BATCHES + 1000, 2 * VALID_BATCHES].map(is_near), [false, true, false]);
}

#[test]
fn no_approval_is_written_for_a_change_that_its_operator_must_not_approve() {
    let home = tempfile::tempdir().unwrap();
    let chain = cluster();
    let alice = joined_folder(home.path(), Role::Operator, &chain);
    let file = home.path().join("change.toml");
    let further_replica = Card { name: "bob".to_owned(), replica: card(5).replica, ..Card::default() };
    for (change, why) in [
        (new_quota(&chain, "4GiB"), "the change expired"),
        (dated(&rotation_of_alice(&chain, 5), now_ms(), 14), "not in your folder"),
        (dated(&addition(&chain, further_replica), now_ms(), 14), "bob has not signed"),
    ] {
        assert_refused(change.approve(&file, &alice, &[]), why);
    }
    assert!(!home.path().join("alice.approval").exists());
}

#[test]
fn an_operator_who_knows_a_later_epoch_approves_no_change_to_an_earlier_one() {
    let home = tempfile::tempdir().unwrap();
    let chain = cluster();
    let alice = joined_folder(home.path(), Role::Operator, &made(&new_quota(&chain, "4GiB")));
    let stale = dated(&new_quota(&chain, "8GiB"), now_ms(), 14);
    assert_refused(stale.approve(&home.path().join("change.toml"), &alice, &[]), "epoch 1 already");
}

#[test]
fn keys_that_have_left_cannot_come_back() {
    let exchange = |leaving, coming| Edits {
        replace: vec![(3, card(coming))],
        remove_operators: names(&[leaving]),
        ..Edits::default()
    };
    let without_dave = made(&change_by(&chain(4), &exchange("dave", 4)));
    propose(&without_dave, &exchange("erin", 5)).unwrap();
    let refusal = propose(&without_dave, &exchange("erin", 3)).unwrap_err();
    assert!(refusal.contains("cannot come back"), "{refusal}");
}

#[test]
fn a_new_version_of_a_service_does_not_come_with_other_replicas() {
    let running = |service| Terms { service: ServiceName::new(service).ok(), ..Terms::default() };
    let chain = chain_with(4, &running("locks/1"));
    let upgrade = || Edits { terms: running("locks/2"), ..Edits::default() };
    propose(&chain, &upgrade()).unwrap();
    let refusal = propose(&chain, &Edits { replace: vec![(3, card(4))], ..upgrade() }).unwrap_err();
    assert!(refusal.contains("a change of its own"), "{refusal}");
}

#[test]
fn a_change_that_only_revokes_clients_is_not_empty() {
    let mut change = change_by(&cluster(), &Edits::default());
    assert!(change.plan().unwrap().is_empty());
    let rules = change.successor.draft.descriptor.governance.as_mut().unwrap().rules.as_mut().unwrap();
    rules.registry = Some(Registry { grants: Vec::new() });
    assert!(!change.plan().unwrap().is_empty());
}
