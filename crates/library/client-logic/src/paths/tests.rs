//! What early answers gain, and what they can lose.

use super::{Path, Paths};
use core::time::Duration;

const SIGNED: Duration = Duration::from_millis(10);
const PREPARED: Duration = Duration::from_millis(8);
const FAST: Duration = Duration::from_millis(6);
const REQUESTS: u32 = 10_000;

/// The time that all requests take, as a fraction of what they would with signed answers. `answer` gets the number of a
/// request and its path, and says how long it takes.
fn cost(are_all_connected: bool, mut answer: impl FnMut(u32, Path) -> Duration) -> f64 {
    let (mut paths, mut total) = (Paths::default(), Duration::ZERO);
    for number in 0..REQUESTS {
        let path = paths.choose(are_all_connected);
        let took = answer(number, path);
        paths.note(path.kind(), took);
        total += took;
    }
    total.div_duration_f64(SIGNED * REQUESTS)
}

/// The same if answers when prepared work, and `answer` says how long a speculative request with this patience takes.
fn cost_of_speculation(mut answer: impl FnMut(u32, Duration) -> Duration) -> f64 {
    cost(true, |number, path| match path {
        Path::Signed => SIGNED,
        Path::Prepared(_) => PREPARED,
        Path::Speculative(patience) => answer(number, patience),
    })
}

#[test]
fn nearly_all_requests_take_a_fast_path_that_works() {
    assert!(cost_of_speculation(|_, _| FAST) < 0.61);
}

#[test]
fn a_rare_failure_does_not_end_speculation() {
    assert!(cost_of_speculation(|number, patience| if number % 100 == 0 { patience + SIGNED } else { FAST }) < 0.64);
}

#[test]
fn without_one_replica_requests_are_answered_when_prepared() {
    assert!(cost_of_speculation(|_, patience| patience + SIGNED) < 0.85);
    let down = cost(false, |_, path| match path {
        Path::Signed => SIGNED,
        Path::Prepared(_) => PREPARED,
        Path::Speculative(_) => panic!("a replica is missing"),
    });
    assert!(down < 0.81);
}

#[test]
fn no_replica_makes_early_answers_cost_more_than_a_sixteenth() {
    let spoiled = |answer: fn(u32, Duration) -> Duration| {
        cost(true, |number, path| path.patience().map_or(SIGNED, |patience| answer(number, patience)))
    };
    let silent = spoiled(|_, patience| patience + SIGNED);
    let just_in_time = spoiled(|_, patience| patience);
    let barely_slower = spoiled(|_, _| SIGNED + SIGNED / 10);
    let fickle = spoiled(|number, patience| if number % 50 < 25 { FAST } else { patience + SIGNED });
    for cost in [silent, just_in_time, barely_slower, fickle] {
        assert!(cost < 1.0 + 1.0 / 16.0, "{cost}");
    }
}

#[test]
fn slow_plain_requests_at_the_start_and_after_speculation_do_not_make_it_seem_to_pay() {
    let mut waits = true;
    let cost = cost(true, |_, path| {
        let is_speculative = matches!(path, Path::Speculative(_));
        match (is_speculative, core::mem::replace(&mut waits, is_speculative)) {
            (true, _) => SIGNED * 3 / 2,
            (false, true) => SIGNED * 2,
            (false, false) => SIGNED,
        }
    });
    assert!(cost < 1.07, "{cost}");
}

#[test]
fn speculation_begins_again_when_the_replica_is_back() {
    let cost = cost_of_speculation(|number, patience| if number < REQUESTS / 2 { patience + SIGNED } else { FAST });
    assert!(cost < 0.74, "{cost}");
}

#[test]
fn a_loss_under_heavy_load_does_not_keep_a_client_from_speculating_for_long_afterwards() {
    let mut speculative = 0;
    cost(true, |number, path| {
        let is_speculative = matches!(path, Path::Speculative(_));
        speculative += u32::from(is_speculative);
        match (number < 10, is_speculative) {
            (true, true) => 300 * SIGNED,
            (true, false) => 100 * SIGNED,
            (false, true) => FAST,
            (false, false) => SIGNED,
        }
    });
    assert!(speculative > REQUESTS * 9 / 10, "{speculative}");
}
