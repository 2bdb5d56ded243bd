//! The messages before and during a simulation.

use super::{Amount, lasting};
use std::time::Duration;

const MINUTE: Duration = Duration::from_secs(60);

#[test]
fn it_is_said_how_much_there_is_to_do() {
    let some = Amount { runs: Some(1000), time: None }.announced("seeds", 2);
    assert!(some.starts_with("1,000 seeds, 2 at once"), "{some}");
    let timed = Amount { runs: None, time: Some(10 * MINUTE) }.announced("seeds", 2);
    assert!(timed.starts_with("as many seeds as there is time for, for 10 min at most"), "{timed}");
}

#[test]
fn what_is_left_follows_from_the_rate_and_the_limit() {
    let amount = Amount { runs: Some(100), time: None };
    assert_eq!(amount.left(0, MINUTE), None, "nobody knows yet");
    assert_eq!(amount.left(25, MINUTE), Some(3 * MINUTE));
    assert_eq!(Amount { time: Some(2 * MINUTE), ..amount }.left(25, MINUTE), Some(MINUTE));
    assert_eq!(Amount { runs: None, time: None }.left(25, MINUTE), None);
}

#[test]
fn times_are_readable() {
    let times = [5, 99, 100, 660, 36_000].map(|seconds| lasting(Duration::from_secs(seconds)));
    assert_eq!(times, ["5 s", "99 s", "2 min", "11 min", "10 h"]);
}
