//! Ballots are unique, and everybody's turn comes.
#![allow(clippy::unwrap_used)]

use super::*;
use synod_kernel::Faults;

#[test]
fn the_next_ballot_is_above_and_of_its_owner() {
    for n in 1..=7 {
        let members = Membership::new(n, Faults::Crash((n - 1) / 2)).unwrap();
        for latest in [None].into_iter().chain((0..20).map(|number| Some(Ballot::new(number)))) {
            let next = members.replicas().map(|id| Ballot::next(latest, id, &members).unwrap());
            let next: std::vec::Vec<Ballot> = next.collect();
            for (id, &ballot) in members.replicas().zip(&next) {
                assert!(Some(ballot) > latest && ballot.owner(&members) == id, "{latest:?} {ballot}");
            }
            let mut turns: std::vec::Vec<u64> = next.iter().map(|ballot| ballot.get()).collect();
            turns.sort_unstable();
            let first = latest.map_or(0, |latest| latest.get() + 1);
            assert_eq!(turns, (first..first + u64::from(n)).collect::<std::vec::Vec<_>>());
        }
    }
}

#[test]
fn nothing_comes_after_the_last_ballot() {
    let members = Membership::new(3, Faults::Crash(1)).unwrap();
    for id in members.replicas() {
        assert_eq!(Ballot::next(Some(Ballot::new(u64::MAX)), id, &members), None);
    }
}
