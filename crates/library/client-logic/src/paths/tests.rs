//! What speculation gains, and what it can lose.

use super::Paths;
use core::time::Duration;

const PLAIN: Duration = Duration::from_millis(10);
const FAST: Duration = Duration::from_millis(6);
const REQUESTS: u32 = 10_000;

/// The time that all requests take, as a fraction of what plain ones would. `answer` gets the number of a speculative
/// request and its patience, and says how long it takes.
fn cost(mut answer: impl FnMut(u32, Duration) -> Duration) -> f64 {
    let (mut paths, mut total) = (Paths::default(), Duration::ZERO);
    for number in 0..REQUESTS {
        let patience = paths.choose();
        let took = patience.map_or(PLAIN, |patience| answer(number, patience));
        paths.note(patience.is_some(), took);
        total += took;
    }
    total.div_duration_f64(PLAIN * REQUESTS)
}

#[test]
fn nearly_all_requests_take_a_fast_path_that_works() {
    assert!(cost(|_, _| FAST) < 0.61);
}

#[test]
fn a_rare_failure_does_not_end_speculation() {
    assert!(cost(|number, patience| if number % 100 == 0 { patience + PLAIN } else { FAST }) < 0.64);
}

#[test]
fn no_replica_makes_speculation_cost_more_than_a_sixteenth() {
    let silent = cost(|_, patience| patience + PLAIN);
    let just_in_time = cost(|_, patience| patience);
    let barely_slower = cost(|_, _| PLAIN + PLAIN / 10);
    let fickle = cost(|number, patience| if number % 50 < 25 { FAST } else { patience + PLAIN });
    for cost in [silent, just_in_time, barely_slower, fickle] {
        assert!(cost < 1.07, "{cost}");
    }
}

#[test]
fn slow_plain_requests_at_the_start_and_after_speculation_do_not_make_it_seem_to_pay() {
    let (mut paths, mut total, mut waits) = (Paths::default(), Duration::ZERO, true);
    for _ in 0..REQUESTS {
        let is_speculative = paths.choose().is_some();
        let took = match (is_speculative, core::mem::replace(&mut waits, is_speculative)) {
            (true, _) => PLAIN * 3 / 2,
            (false, true) => PLAIN * 2,
            (false, false) => PLAIN,
        };
        paths.note(is_speculative, took);
        total += took;
    }
    assert!(total < PLAIN * REQUESTS * 107 / 100, "{total:?}");
}

#[test]
fn speculation_begins_again_when_the_replica_is_back() {
    assert!(cost(|number, patience| if number < REQUESTS / 2 { patience + PLAIN } else { FAST }) < 0.85);
}
