//! When the view of a correct primary has ended too early.

use super::*;

const SECOND: u64 = 1_000_000;
const STEP: u64 = 1_000;
const TIMING: Timing =
    Timing { wait_max: 1000, batches_first: 8, status_interval: 250_000, view_timeout: SECOND, only_withholds: false };

/// A turn that begins after ten seconds, and answers a request that is sent this much later.
fn serving(sent_after: u64) -> Turn {
    let mut turn = Turn::begin(View::new(1), 10 * SECOND);
    turn.answered(STEP, 10 * SECOND + sent_after);
    turn
}

#[test]
fn a_primary_that_serves_has_four_view_timeouts() {
    assert!(serving(3 * STEP).end(&TIMING, 14 * SECOND - 1).is_err());
    assert!(serving(3 * STEP).end(&TIMING, 14 * SECOND).is_ok());
}

#[test]
fn an_answer_that_the_previous_view_may_have_given_does_not_count() {
    assert!(serving(2 * STEP).end(&TIMING, 11 * SECOND).is_ok());
}

#[test]
fn a_correct_primary_has_to_keep_its_view() {
    assert!(Turn::kept(View::new(0)).is_ok());
    assert!(Turn::kept(View::new(1)).is_err());
}
