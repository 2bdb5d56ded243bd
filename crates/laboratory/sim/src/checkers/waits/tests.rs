//! The checker of waits finds each wait beyond the bound, and no other.

use super::*;
use crate::checkers::fixture;

const TIMING: Timing = Timing { wait_max: 1000, batches_first: 8, ..fixture::TIMING };

#[test]
fn a_request_that_waits_beyond_the_bound_is_found_whether_it_is_answered_or_not() {
    let mut waits = Waits::default();
    waits.submitted((0, 1), 500);
    assert!(waits.check(&TIMING, 1500).is_ok());
    assert!(waits.check(&TIMING, 1501).is_err());
    waits.answered((0, 1), 1501);
    assert!(waits.check(&TIMING, 1501).is_err());
}

#[test]
fn a_believed_batch_waits_until_it_is_committed() {
    let mut waits = Waits::default();
    waits.believed(Seq::new(1), 0);
    waits.believed(Seq::new(2), 600);
    waits.committed(Seq::new(1), 900);
    assert_eq!(waits.longest(1000), 900);
    assert!(waits.check(&TIMING, 1600).is_ok());
    assert!(waits.check(&TIMING, 1601).is_err());
}

#[test]
fn only_the_stated_number_of_costly_batches_adds_to_the_bound() {
    let mut waits = Waits::default();
    waits.submitted((0, 1), 0);
    for batch in 0..20 {
        waits.note_work(50, 50 * batch);
    }
    assert!(waits.check(&TIMING, 1400).is_ok());
    assert!(waits.check(&TIMING, 1401).is_err());
}

#[test]
fn only_the_work_during_a_wait_adds_to_its_bound_and_each_moment_counts_once() {
    let mut waits = Waits::default();
    waits.note_work(500, 0);
    waits.submitted((0, 1), 400);
    waits.note_work(100, 450);
    assert!(waits.check(&TIMING, 1550).is_ok());
    assert!(waits.check(&TIMING, 1551).is_err());
}
