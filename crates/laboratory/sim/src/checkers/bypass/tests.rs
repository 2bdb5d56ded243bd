//! How much time a collector may cost.

use super::*;
use crate::checkers::fixture::TIMING;

/// Whether it is wrong that answers come after these gaps again and again, in halves of a status interval.
fn is_slow(gaps: &[u64], is_idle: impl Fn(u64) -> bool) -> bool {
    let (mut checker, mut now) = (Bypass::default(), 0);
    gaps.iter().cycle().take(1000).any(|gap| {
        now += gap * TIMING.status_interval / 2;
        if is_idle(*gap) {
            checker.resumed(&TIMING, now);
        }
        checker.answered(&TIMING, now).is_err()
    })
}

#[test]
fn clients_may_wait_for_a_quarter_of_the_time() {
    assert!(!is_slow(&[4, 2, 2, 2, 2, 2, 2], |_| false));
    assert!(is_slow(&[4, 2, 2, 2, 2], |_| false));
}

#[test]
fn the_pauses_of_clients_are_no_loss() {
    assert!(!is_slow(&[4, 1], |gap| gap == 4));
}
