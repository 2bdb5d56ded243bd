//! Pauses grow, are randomized, and are bounded. So is the number of logged reasons.

use super::*;

#[test]
fn pauses_grow_to_the_longest_and_differ_between_dialers() {
    let limits = Limits::default();
    let draw = || pauses(&limits).take(20).collect::<Vec<_>>();
    let drawn = draw();
    assert!(drawn[0] <= limits.backoff_min && drawn[19] >= limits.backoff_max / 2, "{drawn:?}");
    assert!(drawn.iter().all(|pause| *pause <= limits.backoff_max), "{drawn:?}");
    assert_ne!(drawn, draw());
}

#[test]
fn each_reason_of_an_outage_is_told_once_and_only_so_many_are() {
    let mut complaints = Complaints::default();
    assert_eq!(
        ["refused", "refused", "another key", "refused"].map(|why| complaints.is_new(why)),
        [true, false, true, false]
    );
    let told = (0..10).filter(|number| complaints.is_new(&number.to_string())).count();
    assert_eq!(told, COMPLAINTS_MAX - 2);
}
