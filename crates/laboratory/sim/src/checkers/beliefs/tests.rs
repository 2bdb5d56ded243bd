//! Beliefs that rest on too little, and replicas that undo them.

use super::{Belief, Beliefs};
use crate::checkers::{Acceptance, Account, Rule, Violation};
use synod_kernel::{ClientId, Digest, ReplicaId, RequestId, RequestKey, Seq, SessionId, View};

const HONEST: [ReplicaId; 2] = [ReplicaId::new(0), ReplicaId::new(1)];

fn acceptance(seq: u64, view: u64, batch: u8) -> Acceptance {
    Acceptance { seq: Seq::new(seq), ballot: View::new(view), value: Digest([batch; 32]) }
}

/// The checker after these acceptances: replica, sequence number, view and batch.
fn after(accepted: &[(usize, u64, u64, u8)]) -> Beliefs {
    let mut beliefs = Beliefs::new(2);
    for &(at, seq, view, batch) in accepted {
        assert_eq!(beliefs.heard(HONEST[at], &Account::Accepts(acceptance(seq, view, batch))), Ok(()));
    }
    beliefs
}

fn believe(beliefs: &mut Beliefs, seq: u64, agreed: u64) -> Option<Rule> {
    let key = RequestKey { client: ClientId::new([1; 32]), session: SessionId::new(1), id: RequestId::new(1) };
    let belief = Belief { submission: (0, 1), key, seq: Seq::new(seq), results: Vec::new() };
    broken(beliefs.believe(belief, Seq::new(agreed), &HONEST))
}

fn broken(finding: Result<(), Violation>) -> Option<Rule> {
    finding.err().map(|violation| violation.rule)
}

#[test]
fn a_belief_needs_all_honest_replicas_in_one_view_at_every_open_number() {
    let undone = Some(Rule::AcknowledgedWrites);
    assert_eq!(believe(&mut after(&[(0, 1, 0, 7), (1, 1, 0, 7)]), 1, 0), None);
    assert_eq!(believe(&mut after(&[(0, 1, 0, 7)]), 1, 0), undone);
    assert_eq!(believe(&mut after(&[(0, 1, 0, 7), (1, 1, 2, 7)]), 1, 0), undone);
    let split_before = [(0, 1, 0, 7), (1, 1, 0, 8), (0, 2, 0, 9), (1, 2, 0, 9)];
    assert_eq!(believe(&mut after(&split_before), 2, 0), undone);
    assert_eq!(believe(&mut after(&split_before), 2, 1), None);
}

#[test]
fn no_other_batch_follows_a_belief() {
    let mut beliefs = after(&[(0, 1, 1, 7), (1, 1, 1, 7)]);
    assert_eq!(believe(&mut beliefs, 1, 0), None);
    assert_eq!(broken(beliefs.heard(HONEST[0], &Account::Accepts(acceptance(1, 2, 7)))), None);
    assert_eq!(
        broken(beliefs.heard(HONEST[1], &Account::Accepts(acceptance(1, 2, 8)))),
        Some(Rule::AcknowledgedWrites)
    );
    assert_eq!(
        broken(beliefs.keeps(HONEST[0], "executes", Seq::new(1), Digest([8; 32]))),
        Some(Rule::AcknowledgedWrites)
    );
    assert_eq!((beliefs.take_agreed(Seq::new(0)).len(), beliefs.take_agreed(Seq::new(1)).len()), (0, 1));
}

#[test]
fn acceptances_are_reported() {
    let reports = |accepted| Account::Reports { view: View::new(1), stable: Seq::default(), accepted };
    assert_eq!(broken(after(&[(0, 1, 0, 7)]).heard(HONEST[0], &reports(vec![acceptance(1, 0, 7)]))), None);
    assert_eq!(broken(after(&[(0, 1, 0, 7)]).heard(HONEST[0], &reports(Vec::new()))), Some(Rule::CompleteReports));
}

#[test]
fn a_vote_for_a_round_agrees_with_what_was_accepted_in_its_view() {
    let mut beliefs = after(&[(0, 1, 0, 7), (1, 1, 0, 8)]);
    let round = Account::Round(Digest([9; 32]), vec![(Seq::new(1), Digest([7; 32])), (Seq::new(2), Digest([6; 32]))]);
    assert_eq!(beliefs.heard(HONEST[0], &round), Ok(()));
    let mut vote = |at: usize, view| broken(beliefs.heard(HONEST[at], &Account::Votes(acceptance(2, view, 9))));
    assert_eq!([vote(0, 0), vote(1, 0), vote(1, 1)], [None, Some(Rule::NoContradiction), None]);
}

#[test]
fn a_replica_accepts_what_its_view_has_begun_with() {
    let mut beliefs = after(&[]);
    assert_eq!(beliefs.heard(HONEST[0], &Account::Begins(vec![acceptance(1, 1, 7)])), Ok(()));
    let mut accept = |view, batch| broken(beliefs.heard(HONEST[0], &Account::Accepts(acceptance(1, view, batch))));
    assert_eq!([accept(0, 8), accept(1, 7), accept(1, 8)], [None, None, Some(Rule::ViewsFollow)]);
}

#[test]
fn an_honest_primary_has_one_batch_accepted_at_each_number_of_its_view() {
    let beliefs = after(&[(0, 1, 0, 7)]);
    let accept = |seq, view, batch| broken(beliefs.check_sole_proposer(HONEST[1], &acceptance(seq, view, batch)));
    assert_eq!([accept(1, 0, 7), accept(2, 0, 8), accept(1, 1, 8)], [None; 3]);
    assert_eq!(accept(1, 0, 8), Some(Rule::SoleProposer));
}
