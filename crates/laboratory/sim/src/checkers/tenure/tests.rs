//! When a primary has been slow for too long.

use super::*;

const TIMING: Timing = Timing {
    wait_max: 1000,
    batches_first: 8,
    status_interval: 250_000,
    view_timeout: 1_000_000,
    only_withholds: false,
};

/// After how many seconds a view is found slow whose requests take these microseconds in turn, if within a minute.
fn found_after(times: &[u64]) -> Option<u64> {
    let (mut tenure, mut now) = (Tenure::default(), 0);
    for took in times.iter().cycle() {
        now += took;
        if tenure.answered(&TIMING, View::default(), 1_000, now - took, now).is_err() || now > 60_000_000 {
            break;
        }
    }
    Some(now / 1_000_000).filter(|seconds| *seconds < 60)
}

#[test]
fn a_primary_may_be_late_for_half_of_the_time_and_no_more() {
    assert_eq!(found_after(&[64_000]), None);
    assert_eq!(found_after(&[128_000]), Some(24));
    assert_eq!(found_after(&[[500_000].as_slice(), &[5_000; 100]].concat()), None);
    assert!(found_after(&[[500_000].as_slice(), &[5_000; 10]].concat()).is_some());
}

#[test]
fn a_primary_may_not_stay_after_one_stop_of_two_view_timeouts() {
    for (length, is_allowed) in [(2_000_000, true), (2_100_000, false)] {
        let mut tenure = Tenure::default();
        let mut answer = |sent, now| tenure.resumed(&TIMING, View::default(), 1_000, sent, now).is_ok();
        assert!(answer(0, length) && answer(14_000_000, 14_000_000));
        assert_eq!(answer(15_000_000, 15_000_000), is_allowed);
    }
}
