//! What a view-change message has to report, and what it may leave out.
#![allow(clippy::unwrap_used)]

use super::*;
use crate::checkers::fixture::replica;
use synod_kernel::Digest;

fn accepted(seq: u64, ballot: u64, value: u8) -> Acceptance {
    Acceptance { seq: Seq::new(seq), ballot: View::new(ballot), value: Digest([value; 32]) }
}

fn owes(seq: u64, ballot: u64, value: u8) -> Account {
    Account::Owes(accepted(seq, ballot, value))
}

fn view_change(view: u64, stable: u64, accepted: &[Acceptance]) -> Account {
    Account::ViewChange { view: View::new(view), stable: Seq::new(stable), accepted: accepted.to_vec() }
}

/// The index of the first vow that violates the rule. All are of one replica.
fn wrong(accounts: &[Account]) -> Option<usize> {
    let mut checker = ViewChanges::new(1);
    let finding = |account: &Account| checker.heard(replica(0), account).map_err(|violation| violation.rule);
    accounts.iter().map(finding).position(|finding| finding == Err(Rule::CompleteReports))
}

#[test]
fn what_was_accepted_is_reported_to_every_later_view() {
    let told = [accepted(1, 0, 7)];
    assert_eq!(wrong(&[owes(1, 0, 7), view_change(1, 0, &told), view_change(2, 0, &told)]), None);
    assert_eq!(wrong(&[owes(1, 0, 7), view_change(1, 0, &[])]), Some(1));
    assert_eq!(
        wrong(&[owes(1, 0, 7), view_change(1, 0, &told), view_change(2, 0, &[])]),
        Some(2),
        "forgotten in between"
    );
    assert_eq!(wrong(&[owes(1, 0, 7), view_change(1, 0, &[accepted(1, 0, 8)])]), Some(1), "something else");
    assert_eq!(wrong(&[owes(1, 0, 7), view_change(1, 0, &[accepted(2, 0, 7)])]), Some(1), "somewhere else");
}

#[test]
fn only_the_last_acceptance_at_a_sequence_number_is_owed() {
    assert_eq!(wrong(&[owes(1, 0, 7), owes(1, 2, 8), view_change(3, 0, &[accepted(1, 2, 8)])]), None);
    assert_eq!(wrong(&[owes(1, 0, 7), owes(1, 2, 8), view_change(3, 0, &[accepted(1, 0, 7)])]), Some(2));
    assert_eq!(wrong(&[owes(1, 0, 7), view_change(2, 0, &[accepted(1, 1, 8)])]), None, "something later");
}

#[test]
fn what_a_stable_checkpoint_covers_needs_no_mention() {
    assert_eq!(wrong(&[owes(1, 0, 7), owes(2, 0, 7), view_change(1, 1, &[accepted(2, 0, 7)])]), None);
    assert_eq!(wrong(&[owes(1, 0, 7), owes(2, 0, 7), view_change(1, 1, &[])]), Some(2));
}

#[test]
fn a_view_change_message_that_is_heard_again_owes_nothing_that_came_after_it() {
    assert_eq!(wrong(&[view_change(1, 0, &[]), owes(1, 1, 7), view_change(1, 0, &[])]), None);
}

#[test]
fn after_a_lost_log_what_was_decided_and_what_the_view_proved_is_owed() {
    let is_right = |told: &[Acceptance]| {
        let mut checker = ViewChanges::new(1);
        for account in [owes(1, 2, 7), owes(2, 2, 7)] {
            checker.heard(replica(0), &account).unwrap();
        }
        checker.forgot(replica(0), |seq| (seq.get() == 1).then_some(Digest([7; 32])));
        checker.heard(replica(0), &Account::RecoveryFinished(vec![accepted(3, 1, 8)])).unwrap();
        checker.heard(replica(0), &view_change(5, 0, told)).is_ok()
    };
    assert!(is_right(&[accepted(1, 1, 7), accepted(3, 1, 8)]));
    assert!(!is_right(&[accepted(3, 1, 8)]), "what it helped to decide");
    assert!(!is_right(&[accepted(1, 1, 7)]), "what the view proved");
}
