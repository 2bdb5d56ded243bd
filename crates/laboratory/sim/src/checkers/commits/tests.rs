//! How long a believed batch may wait for its commit.

use super::*;
use crate::checkers::fixture::TIMING;

/// Whether it is wrong that only so many batches are committed at this time, if batch 9 was believed at time 0.
fn is_late(agreed: u64, now: u64) -> bool {
    let mut checker = Commits::default();
    checker.believed(Seq::new(9), 0);
    checker.seen(&TIMING, View::new(0), Seq::new(agreed), now).is_err()
}

#[test]
fn only_its_own_commit_ends_the_wait_of_a_believed_batch() {
    let most = 5 * TIMING.view_timeout + 3 * TIMING.status_interval;
    assert!(!is_late(0, most));
    assert!(is_late(8, most + 1));
    assert!(!is_late(9, most + 1));
}
