//! Watchers wait only for as long as it takes to keep decisions rare.

use super::*;

#[test]
fn a_decision_is_due_at_once_after_a_pause_and_otherwise_10_ms_after_the_last() {
    let (start, mut schedule) = (Instant::now(), Schedule::default());
    let at = |milliseconds| start + Duration::from_millis(milliseconds);
    for (written, due) in [(0, 0), (1, 10), (19, 20), (35, 35), (35, 45)] {
        schedule.begin(at(written));
        assert_eq!(schedule.due, Some(at(due)));
        schedule.end(at(due));
    }
}
