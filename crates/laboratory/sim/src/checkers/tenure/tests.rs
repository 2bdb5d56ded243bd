//! How long a busy view may last.

use super::*;
use crate::checkers::fixture::TIMING;

/// The first answer that is one too many, of 1000 answers with this gap.
fn first_late(view: u64, gap: u64) -> Option<u64> {
    let mut checker = Tenure::default();
    (0..1000).find(|answer| checker.answered(&TIMING, View::new(view), answer * gap).is_err())
}

#[test]
fn a_busy_view_ends_after_its_trial_which_earlier_views_may_have_put_off() {
    assert_eq!(first_late(0, TIMING.status_interval / 2), Some(2 * 128 + 1));
    assert_eq!(first_late(1, TIMING.status_interval / 2), Some(2 * 218 + 1));
}

#[test]
fn a_view_with_idle_intervals_may_last() {
    assert_eq!(first_late(0, TIMING.status_interval), None);
}
