//! Views that go by, one after the other.
#![allow(clippy::unwrap_used)]

use super::Views;
use crate::checkers::Rule;
use crate::checkers::fixture::replica;
use synod_kernel::View;

#[test]
fn too_many_in_a_row_are_violations_once_everything_is_healed() {
    let mut views = Views::new(3, 1);
    (1..=50).for_each(|view| views.seen(replica(0), View::new(view)).unwrap());
    views.heal();
    (51..=53).for_each(|view| views.seen(replica(0), View::new(view)).unwrap());
    let violation = views.seen(replica(2), View::new(54)).unwrap_err();
    assert_eq!(violation.rule, Rule::ViewsTerminate);
    assert!(violation.sentence.contains("replica 2 is in view 54, 4 views after"), "{violation}");
}

#[test]
fn what_is_executed_starts_the_count_again() {
    let mut views = Views::new(3, 1);
    views.heal();
    for view in 0..30 {
        views.seen(replica(0), View::new(view)).unwrap();
        if view % 3 == 0 {
            views.executed();
        }
    }
}

#[test]
fn nobody_is_led_to_a_view_that_no_honest_replica_has_come_near() {
    let mut views = Views::new(3, 2);
    views.seen(replica(0), View::new(2)).unwrap();
    views.seen(replica(1), View::new(1)).unwrap();
    views.seen(replica(1), View::new(4)).unwrap();
    let violation = views.seen(replica(0), View::new(7)).unwrap_err();
    assert_eq!(violation.rule, Rule::ViewsTerminate);
    assert!(violation.sentence.contains("replica 0 is in view 7, and no honest replica had come further than 4"));
}

#[test]
fn a_replica_that_has_forgotten_may_wait_one_view_further() {
    let mut views = Views::new(3, 1);
    views.seen_forgetful(replica(1), View::new(2)).unwrap();
    assert!(views.seen_forgetful(replica(1), View::new(5)).is_err());
}
