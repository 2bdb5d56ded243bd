//! Which answers give an older copy away, and when a replica may begin without noticing.
#![allow(clippy::unwrap_used)]

use super::*;
use crate::checkers::fixture::replica;
use synod_kernel::Faults;

fn vote(seq: u64) -> Question {
    Question { statement: 1, view: Some(View::new(0)), seq: Some(Seq::new(seq)) }
}

/// Replica 0 has a copy from after vote 1. Replica 1 holds that vote, and replica 2 a later one.
fn with_old_copy() -> OldCopies {
    let mut checker = OldCopies::new(&Membership::new(4, Faults::Byzantine(1)).unwrap());
    checker.signed(replica(0), &vote(1));
    checker.copied(replica(0));
    checker.signed(replica(0), &vote(2));
    checker.received(replica(0), replica(1), 0, &vote(1));
    checker.received(replica(0), replica(2), 0, &vote(2));
    checker.put_back(replica(0));
    checker
}

#[test]
fn only_the_answer_of_a_peer_with_a_later_vote_has_to_be_noticed() {
    let mut checker = with_old_copy();
    checker.answered(replica(0), replica(1), 0);
    checker.answered(replica(0), replica(2), 1);
    assert_eq!(checker.unnoticed(replica(0)), Ok(()), "replica 2 has restarted since");
    checker.answered(replica(0), replica(2), 0);
    assert_eq!(checker.unnoticed(replica(0)).unwrap_err().rule, Rule::NoticedOldCopy);
    checker.told(replica(0));
    assert_eq!(checker.unnoticed(replica(0)), Ok(()));
}

#[test]
fn a_replica_begins_only_after_enough_answers_to_this_start() {
    let mut checker = with_old_copy();
    checker.answered(replica(0), replica(1), 0);
    assert!(checker.begun(replica(0)).is_err());
    checker.answered(replica(0), replica(3), 0);
    assert!(checker.begun(replica(0)).is_ok());
    checker.started(replica(0));
    assert!(checker.begun(replica(0)).is_err());
}
