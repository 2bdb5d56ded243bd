//! Whose ballots are heard, and when.
#![allow(clippy::unwrap_used)]

use super::*;
use synod_kernel::Faults;

fn members() -> Membership {
    Membership::new(3, Faults::Crash(1)).unwrap()
}

fn id(position: u16) -> ReplicaId {
    ReplicaId::new(position)
}

fn pass(ballots: &mut Ballots, intervals: u32) {
    (0..intervals).for_each(|_| ballots.on_status_interval());
}

#[test]
fn the_largest_ballot_is_refused_and_changes_nothing() {
    let mut ballots = Ballots::default();
    assert_eq!(ballots.admit(id(1), Ballot::new(u64::MAX - 1), &members()), Err(Rule::RefuseDistantBallot));
    assert_eq!(ballots, Ballots::default());
    assert_eq!(ballots.admit(id(1), Ballot::new(1), &members()), Ok(()));
    pass(&mut ballots, 10_000);
    assert_eq!(ballots.admit(id(2), Ballot::new(u64::MAX - 1), &members()), Err(Rule::RefuseDistantBallot), "ever");
}

#[test]
fn a_distant_ballot_is_heard_when_nothing_has_happened_for_long_enough() {
    let (mut ballots, mut waited) = (Ballots::default(), 0);
    while ballots.admit(id(1), Ballot::new(1_000_000), &members()) == Err(Rule::RefuseDistantBallot) {
        ballots.on_status_interval();
        waited += 1;
    }
    assert!((10..20).contains(&waited), "{waited}");
    assert_eq!(ballots.admit(id(1), Ballot::new(1_000_000), &members()), Ok(()));
}

#[test]
fn whoever_climbs_waits_ever_longer_while_others_have_their_chance() {
    let mut ballots = Ballots::default();
    let (mut next, mut heard) = (0, Vec::new());
    for interval in 0..400 {
        // Replica 1 outbids everybody, always.
        next += 3;
        if ballots.admit(id(1), Ballot::new(next + 1), &members()).is_ok() {
            heard.push(interval);
        } else {
            next -= 3;
        }
        ballots.on_status_interval();
    }
    assert!((5..12).contains(&heard.len()), "{heard:?}");
    let waits: Vec<i32> = heard.windows(2).map(|pair| pair[1] - pair[0]).collect();
    assert!(waits.is_sorted(), "{waits:?}");
}

#[test]
fn a_ballot_that_decides_something_is_forgiven_what_came_before_and_left_alone() {
    let mut ballots = Ballots::default();
    for round in 0..3 {
        ballots.prove(id(0), Ballot::new(3 * round));
    }
    ballots.decide(id(0), Ballot::new(6));
    assert_eq!(ballots.admit(id(1), Ballot::new(7), &members()), Err(Rule::RefuseEarlyBallot), "it works");
    pass(&mut ballots, GRACE_INTERVALS);
    assert_eq!(ballots.admit(id(0), Ballot::new(9), &members()), Ok(()), "it need not wait");
}

#[test]
fn an_old_decision_excuses_no_new_ballot() {
    let mut ballots = Ballots::default();
    ballots.prove(id(1), Ballot::new(1));
    ballots.decide(id(1), Ballot::new(1));
    pass(&mut ballots, GRACE_INTERVALS);
    assert_eq!(ballots.admit(id(1), Ballot::new(4), &members()), Ok(()));
    ballots.decide(id(1), Ballot::new(1));
    assert_eq!(ballots.admit(id(1), Ballot::new(7), &members()), Err(Rule::RefuseEarlyBallot));
}

#[test]
fn who_tells_of_a_ballot_that_decides_something_has_wasted_none() {
    let mut ballots = Ballots::default();
    assert_eq!(ballots.admit(id(2), Ballot::new(1), &members()), Ok(()), "it has promised it");
    ballots.decide(id(1), Ballot::new(1));
    pass(&mut ballots, GRACE_INTERVALS);
    assert_eq!(ballots.admit(id(2), Ballot::new(2), &members()), Ok(()));
}

/// A liar climbs whenever it may, one honest replica tells another of each of its ballots first, and then stands.
#[test]
fn who_tells_of_what_a_liar_climbed_to_is_heard_when_it_stands() {
    let mut ballots = Ballots::default();
    for round in 0..10 {
        assert_eq!(ballots.admit(id(0), Ballot::new(3 * round + 2), &members()), Ok(()), "it has promised it");
        assert_eq!(ballots.admit(id(0), Ballot::new(3 * round + 3), &members()), Ok(()));
        assert_eq!(ballots.admit(id(0), Ballot::new(3 * round + 5), &members()), Err(Rule::RefuseEarlyBallot));
        pass(&mut ballots, 1 << DOUBLINGS_MAX);
    }
}
