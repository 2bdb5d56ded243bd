//! How a check ends that is cut short.

use super::*;

#[test]
fn a_timeout_says_how_far_the_check_has_come_and_a_verdict_stays_as_it_is() {
    let amend = unfinished("3 of 7 records");
    let timeout = amend(Failure::new(Cause::Unreachable, "nothing was done"));
    assert_eq!(timeout.cause(), Cause::Unreachable);
    assert!(timeout.message().is_some_and(|it| it.contains("3 of 7 records") && !it.contains("nothing was done")));
    assert_eq!(amend(broken("a value differs")), broken("a value differs"));
}
