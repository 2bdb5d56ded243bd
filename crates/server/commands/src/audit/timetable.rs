//! Says by a witness's own clock which times the seals can have, and which seals can have expired.
//!
//! Without an edition, seals have dates. Under an edition they have the times of the cluster's clock, which lags behind
//! the date by all the time for which the cluster has stood still. That lag can only grow, so each check hands the
//! greatest lag that the witness has seen on to the next check.

use super::standing::Standing;
use super::witness::Signed;
use synod_governance::audit::{MAX_TICK_MS, Sighting};

/// How far two correct clocks may differ, in milliseconds. That includes the tick which the cluster has not added yet.
const CLOCK_SKEW_MS: u64 = 2 * MAX_TICK_MS;
/// Two correct clocks drift apart by at most the elapsed time divided by this number.
const DRIFT_PARTS: u64 = 1000;

/// The limits of time in one check.
pub(super) struct Timetable {
    /// The least by which the cluster's clock lags behind this machine's, in milliseconds.
    lag_ms: i64,
    /// The seals that cover more than so many records are new, and none of them is earlier than this time.
    new_seals: Option<(u64, u64)>,
}

impl Timetable {
    /// The limits for a check that has got the answer `now` at `date_ms`.
    pub(super) fn new(earlier: Option<&Signed>, now: &Standing, date_ms: u64) -> Self {
        let Some(earlier) = earlier else { return Self { lag_ms: lag_of(now, date_ms), new_seals: None } };
        let before = &earlier.standing.status;
        let by_date = before.newest.map(|seal| (before.records, seal.time_ms.saturating_sub(CLOCK_SKEW_MS)));
        let by_clock = earlier.standing.clock_ms().map(|clock_ms| (before.sealed(), clock_ms));
        Self { lag_ms: greatest_lag(earlier, date_ms), new_seals: by_clock.or(by_date) }
    }

    /// What the question of a check at `date_ms` keeps for the next check.
    pub(super) fn sighting(earlier: Option<&Signed>, date_ms: u64) -> Sighting {
        Sighting { date_ms, lag_ms: earlier.map(|earlier| greatest_lag(earlier, date_ms)) }
    }

    /// The latest time that the cluster can have reached at `date_ms`.
    pub(super) fn latest_ms(&self, date_ms: u64) -> u64 {
        date_ms.saturating_add(CLOCK_SKEW_MS).saturating_sub_signed(self.lag_ms)
    }

    /// Whether a seal of so many records was made after the last check, and has a time before that check.
    pub(super) fn is_dated_back(&self, records: u64, time_ms: u64) -> bool {
        self.new_seals.is_some_and(|(known, earliest_ms)| records > known && time_ms < earliest_ms)
    }
}

/// How far the cluster's clock is behind a date. Seals with dates have no lag.
fn lag_of(standing: &Standing, date_ms: u64) -> i64 {
    standing.clock_ms().map_or(0, |clock_ms| date_ms.cast_signed().saturating_sub_unsigned(clock_ms))
}

/// The greatest lag up to an earlier check, less what the cluster's clock may have gained from then until `date_ms`.
fn greatest_lag(earlier: &Signed, date_ms: u64) -> i64 {
    let Some(Sighting { date_ms: then_ms, lag_ms }) = earlier.sighting else { return 0 };
    let seen = lag_of(&earlier.standing, then_ms);
    lag_ms.unwrap_or(seen).max(seen).saturating_sub_unsigned(date_ms.saturating_sub(then_ms) / DRIFT_PARTS)
}
