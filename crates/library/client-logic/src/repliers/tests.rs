//! All replicas take turns, and none can make a client wait for much of its time.
#![allow(clippy::unwrap_used)]

use super::*;
use crate::fixture::scope;
use alloc::vec::Vec;

fn repliers() -> Repliers {
    Repliers::new(SessionId::new(0))
}

fn choose(repliers: &mut Repliers) -> u16 {
    repliers.choose(&scope().membership).get()
}

fn all_heard(repliers: &mut Repliers) {
    scope().membership.replicas().for_each(|id| repliers.hear(id));
}

#[test]
fn everyone_has_a_turn_and_incarnations_begin_elsewhere() {
    let mut repliers = repliers();
    assert_eq!((0..8).map(|_| choose(&mut repliers)).collect::<Vec<_>>(), [1, 2, 3, 0, 1, 2, 3, 0]);
    assert_eq!(choose(&mut Repliers::new(SessionId::new(u64::MAX))), 0);
}

/// The time of 50,000 calls, as a share of what it is without delays. So many calls are in flight at once, each takes
/// a millisecond until the digests agree, and `delay` says how many microseconds a replier adds to the call.
fn cost(in_flight: usize, delay: impl Fn(u16, usize) -> u64) -> f64 {
    let mut repliers = repliers();
    let agreed = Duration::from_millis(1);
    let mut total = Duration::ZERO;
    for group in 0..50_000 / in_flight {
        all_heard(&mut repliers);
        let chosen: Vec<u16> = (0..in_flight).map(|_| choose(&mut repliers)).collect();
        for id in chosen {
            let ended = agreed + Duration::from_micros(delay(id, group));
            repliers.charge(ReplicaId::new(id), ResultWait { asked: Duration::ZERO, agreed }, ended);
            total += ended;
        }
    }
    total.as_secs_f64() / 50.0
}

#[test]
fn no_delay_of_one_replica_costs_a_sixteenth() {
    for in_flight in [1, 8] {
        for microseconds in [50, 240, 1000, 49_000, 300_000] {
            let always = cost(in_flight, |id, _| if id == 2 { microseconds } else { 0 });
            let at_times = cost(in_flight, |id, group| if id == 2 && group % 3 == 0 { microseconds } else { 0 });
            assert!(always.max(at_times) < 1.0 + 1.0 / 16.0, "{always} and {at_times} at {microseconds} µs");
        }
    }
}

#[test]
fn a_liar_gains_nothing_where_every_result_takes_a_while() {
    let honest = cost(1, |_, _| 2000);
    let attacked = cost(1, |id, _| if id == 2 { 49_000 } else { 2000 });
    assert!(attacked < 1.25 * honest, "{attacked} beside {honest}");
}

#[test]
fn who_was_not_heard_lately_is_asked_only_if_nobody_else_is_left_and_saves_no_turns_up() {
    let mut repliers = repliers();
    (0..2).for_each(|position| repliers.hear(ReplicaId::new(position)));
    let asked: Vec<u16> = (0..100).map(|_| choose(&mut repliers)).collect();
    assert!(asked.iter().all(|&position| position < 2), "{asked:?}");
    repliers.requests += RECENT;
    let asked: Vec<u16> = (0..8).map(|_| choose(&mut repliers)).collect();
    assert!((0..4).all(|position| asked.contains(&position)), "{asked:?}: long ago is as good as never");
}

#[test]
fn even_the_longest_delay_is_forgotten_at_last() {
    let mut repliers = repliers();
    let wait = ResultWait { asked: Duration::ZERO, agreed: Duration::from_millis(1) };
    repliers.charge(ReplicaId::new(2), wait, Duration::from_secs(3600));
    let is_asked_again = (0..4 * LOST_MAX).any(|_| {
        all_heard(&mut repliers);
        choose(&mut repliers) == 2
    });
    assert!(is_asked_again);
}
