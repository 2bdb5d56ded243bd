//! The highest ballot of a majority binds, and nothing else does.
#![allow(clippy::unwrap_used)]

use super::*;
use synod_kernel::Faults;

/// Accepts values at one sequence number of three replicas: replica, ballot, value. Returns the index of the wrong one.
fn wrong(accepted: &[(u16, u64, &str)]) -> Option<usize> {
    let mut checker = Proposals::new(&Membership::new(3, Faults::Crash(1)).unwrap());
    accepted.iter().position(|&(by, ballot, value)| {
        let value = Digest::of("test", value.as_bytes());
        let acceptance = Acceptance { seq: Seq::new(1), ballot: View::new(ballot), value };
        checker.accepted(ReplicaId::new(by), acceptance).is_err()
    })
}

#[test]
fn the_value_of_the_highest_ballot_is_proposed_again() {
    // a reached one replica only, so b was free to come, and stays.
    let history = [(0, 0, "a"), (1, 1, "b"), (2, 1, "b")];
    assert_eq!(wrong(&[&history[..], &[(0, 2, "b"), (1, 2, "b")]].concat()), None);
    assert_eq!(wrong(&[&history[..], &[(0, 3, "a")]].concat()), Some(3), "the lowest ballot's");
    assert_eq!(wrong(&[&history[..], &[(2, 3, "c")]].concat()), Some(3), "nobody's");
}

#[test]
fn whom_a_leader_did_not_ask_does_not_count() {
    assert_eq!(wrong(&[(0, 0, "a"), (1, 1, "b"), (0, 3, "a")]), None, "it asked 0 and 2");
    assert_eq!(wrong(&[(0, 0, "a"), (1, 1, "b"), (2, 2, "b")]), None, "it asked 1 and 2");
    assert_eq!(wrong(&[(0, 0, "a"), (1, 1, "b"), (2, 2, "c")]), Some(2), "whomever it asked");
    assert_eq!(wrong(&[(0, 0, "a"), (1, 1, "b")]), None, "it asked 1 and 2");
}

#[test]
fn a_replica_may_say_again_what_it_accepted() {
    assert_eq!(wrong(&[(0, 0, "a"), (1, 1, "b"), (2, 1, "b"), (0, 0, "a")]), None);
}
