//! A clock whose service has new timers at every read. The tests with etcd's leases cover the rest.

use super::*;
use alloc::vec;

/// Timers in a page.
const PAGE: u64 = 100;
const SECOND: Duration = Duration::from_secs(1);

/// Lists a full page after any renewal: a client sets timers faster than the clock reads them.
#[derive(Debug)]
struct Flood;

impl Encoding for Flood {
    fn list(&self, after: Renewal) -> Bytes {
        after.0.to_le_bytes().to_vec().into()
    }

    fn page(&self, result: &Bytes) -> Option<Page> {
        let after = u64::from_le_bytes(result[..].try_into().ok()?);
        let listed = |number| Listed { id: TimerId(number), renewal: Renewal(number), lasts: SECOND };
        Some(Page { timers: (after + 1..=after + PAGE).map(listed).collect(), more: true })
    }

    fn vote(&self, _: TimerId, _: Renewal) -> Bytes {
        Bytes::new()
    }

    fn is_vote(&self, result: &Bytes) -> bool {
        result.is_empty()
    }
}

/// Runs a clock for ten seconds, in which each step takes 10 ms. Returns the steps with their times.
fn flooded() -> Vec<(Duration, Step)> {
    let mut clock = Clock::new(&Flood);
    let step = |now| {
        let step = clock.next(&BTreeSet::new(), now);
        let results = match step.clone() {
            Step::Read(operation) => vec![operation],
            Step::Vote(operations) => operations,
            Step::Wait(_) => panic!("there is more to read"),
        };
        assert!(clock.hear(&results, now).is_some());
        (now, step)
    };
    (0..1000).map(|steps| SECOND / 100 * steps).map(step).collect()
}

#[test]
fn a_flood_of_renewals_holds_no_vote_back_beyond_the_grace() {
    let (first, _) = flooded().into_iter().find(|(_, step)| matches!(step, Step::Vote(_))).expect("it votes");
    assert!((GRACE..GRACE + SECOND).contains(&first), "{first:?}");
}

#[test]
fn a_clock_that_has_votes_to_cast_all_the_time_still_sweeps() {
    let mut newest = 0;
    let mut is_sweep = |step: &Step| {
        let Step::Read(operation) = step else { return false };
        let after = u64::from_le_bytes(operation[..].try_into().expect("a renewal"));
        newest = newest.max(after);
        after < newest
    };
    let steps = flooded();
    assert!(steps.windows(2).any(|pair| is_sweep(&pair[1].1) && matches!(pair[0].1, Step::Vote(_))));
}
