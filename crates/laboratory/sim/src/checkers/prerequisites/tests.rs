//! What a log must contain when a vow is sent.
#![allow(clippy::unwrap_used)]

use super::*;
use crate::checkers::fixture::replica;
use synod_kernel::View;

fn proof(seq: u64, ballot: u64, value: u8) -> Prerequisite {
    Prerequisite::Proof(Acceptance { seq: Seq::new(seq), ballot: View::new(ballot), value: Digest([value; 32]) })
}

/// Whether a vow about this sequence number may be sent that depends on this.
fn may_leave(checker: &Prerequisites, seq: u64, prerequisite: Prerequisite) -> bool {
    checker.leaves(replica(0), &"a vow", &[(Seq::new(seq), prerequisite)]).is_ok()
}

#[test]
fn what_was_handed_to_the_log_counts_when_it_is_synced() {
    let mut checker = Prerequisites::new(1);
    checker.written(replica(0), vec![proof(1, 0, 7), Prerequisite::Batch(Digest([7; 32]))]);
    assert!(!may_leave(&checker, 1, proof(1, 0, 7)));
    assert!(!may_leave(&checker, 1, Prerequisite::Batch(Digest([7; 32]))));
    checker.synced(replica(0));
    assert!(may_leave(&checker, 1, proof(1, 0, 7)));
    assert!(may_leave(&checker, 1, Prerequisite::Batch(Digest([7; 32]))));
    assert!(!may_leave(&checker, 1, proof(1, 0, 8)), "another batch");
    assert!(!may_leave(&checker, 1, proof(1, 1, 7)), "of an older view");
    assert!(!may_leave(&checker, 1, Prerequisite::Batch(Digest([8; 32]))));
    assert!(may_leave(&checker, 1, Prerequisite::Batch(Batch::null().digest())), "everybody has the null request");
}

#[test]
fn what_a_vow_rests_on_comes_first_in_the_log() {
    let mut checker = Prerequisites::new(1);
    let may_write = |checker: &Prerequisites, seq: u64, prerequisite| {
        checker.vowed(replica(0), &"a vow", &[(Seq::new(seq), prerequisite)]).is_ok()
    };
    assert!(!may_write(&checker, 1, proof(1, 0, 7)));
    checker.written(replica(0), vec![proof(1, 0, 7), Prerequisite::Batch(Digest([7; 32]))]);
    assert!(may_write(&checker, 1, proof(1, 0, 7)));
    assert!(may_write(&checker, 1, Prerequisite::Batch(Digest([7; 32]))));
    assert!(!may_write(&checker, 1, proof(1, 0, 8)));
    assert!(!may_write(&checker, 1, Prerequisite::Batch(Digest([8; 32]))));
    checker.written(replica(0), vec![Prerequisite::Stable(Seq::new(1))]);
    assert!(may_write(&checker, 1, proof(1, 0, 8)), "a stable checkpoint covers it");
    checker.synced(replica(0));
    assert!(may_write(&checker, 1, proof(1, 0, 8)));
    assert!(!may_write(&checker, 2, proof(2, 0, 7)));
}

#[test]
fn a_later_proof_or_a_stable_checkpoint_is_as_good() {
    let mut checker = Prerequisites::new(1);
    checker.written(replica(0), vec![proof(1, 2, 8), Prerequisite::Stable(Seq::new(3))]);
    checker.synced(replica(0));
    assert!(may_leave(&checker, 1, proof(1, 0, 7)));
    assert!(may_leave(&checker, 3, proof(3, 0, 7)));
    assert!(!may_leave(&checker, 4, proof(4, 0, 7)));
}

#[test]
fn what_a_log_lost_meets_no_prerequisite() {
    let mut checker = Prerequisites::new(1);
    checker.written(replica(0), vec![proof(1, 0, 7), proof(2, 0, 7)]);
    checker.synced(replica(0));
    checker.written(replica(0), vec![proof(3, 0, 7)]);
    checker.replacing(replica(0), vec![proof(2, 0, 7)]);
    assert!(may_leave(&checker, 1, proof(1, 0, 7)), "it is not replaced yet");
    checker.replaced(replica(0));
    assert!(!may_leave(&checker, 1, proof(1, 0, 7)));
    assert!(may_leave(&checker, 2, proof(2, 0, 7)));
    checker.written(replica(0), vec![proof(3, 0, 7)]);
    checker.recovered(replica(0), vec![proof(2, 0, 7)]);
    checker.synced(replica(0));
    assert!(!may_leave(&checker, 3, proof(3, 0, 7)), "a crash came before the sync");
}

#[test]
fn a_decision_may_be_reported_once_it_is_synced_or_is_part_of_a_state() {
    let decision = |seq| Prerequisite::Decision(Seq::new(seq));
    let mut checker = Prerequisites::new(1);
    checker.written(replica(0), vec![decision(2)]);
    assert!(!may_leave(&checker, 2, decision(2)));
    checker.synced(replica(0));
    assert!(may_leave(&checker, 2, decision(2)));
    assert!(!may_leave(&checker, 3, decision(3)));
    checker.adopted(replica(0), Seq::new(8));
    assert!(may_leave(&checker, 8, decision(8)));
}
