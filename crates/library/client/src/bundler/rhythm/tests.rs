//! Who is alone does not wait, and nobody waits for long.

use super::*;

const fn ms(milliseconds: u64) -> Duration {
    Duration::from_millis(milliseconds)
}

#[test]
fn a_request_waits_for_those_who_were_just_answered() {
    let begun = Instant::now();
    let mut rhythm = Rhythm::new(begun);
    assert_eq!(rhythm.linger(false), Linger { wanted: 0, until: begun, gap: Duration::ZERO }, "nobody was answered");
    rhythm.leaves(begun);
    rhythm.ends(5, 0, begun, begun + ms(8));
    assert_eq!(rhythm.linger(false), Linger { wanted: 5, until: begun + ms(12), gap: ms(1) });
    rhythm.ends(2, 3, begun + ms(1), begun + ms(9));
    assert_eq!(rhythm.linger(false).wanted, 7, "three of the five have asked again");
    rhythm.ends(1, 20, begun + ms(1), begun + ms(9));
    assert_eq!(rhythm.linger(false).wanted, 21);
    rhythm.leaves(begun + ms(10));
    assert_eq!(rhythm.linger(false).wanted, 0, "they have asked again, or have had the time");
}

#[test]
fn after_an_outage_nobody_waits_for_long() {
    let begun = Instant::now();
    let mut rhythm = Rhythm::new(begun);
    rhythm.ends(100, 0, begun, begun + ms(20_000));
    let Linger { until, gap, .. } = rhythm.linger(false);
    assert_eq!((until, gap), (begun + ms(20_100), ms(25)));
    assert_eq!(rhythm.linger(true).gap, ms(100));
}

#[test]
fn further_requests_leave_at_a_pace_that_suits_the_distance() {
    let begun = Instant::now();
    let mut rhythm = Rhythm::new(begun);
    rhythm.leaves(begun);
    for (is_near, took, pause) in [(false, 4, 10), (false, 200, 100), (true, 4, 10), (true, 20, 40)] {
        rhythm.is_near = is_near;
        rhythm.ends(1, 0, begun, begun + ms(took));
        let Linger { wanted, until, gap } = rhythm.linger(true);
        assert_eq!((wanted, until, gap), (MAX_OPERATIONS, begun + ms(pause), ms(pause)));
    }
}
