//! What the clocks of correct replicas and operators show. They run ten times as fast as virtual time, so that leases,
//! ballots and seals expire again and again in a run.

use std::time::Duration;
use synod_driver::Time;
use synod_sim::options::{MILLISECOND, SECOND};

/// How long a second of a replica's clock lasts in virtual time.
pub(crate) const CLOCK_SECOND: u64 = 100 * MILLISECOND;
const PACE: u64 = SECOND / CLOCK_SECOND;
/// The date at which a run begins, in milliseconds since 1970.
const BEGUN_MS: u64 = 1 << 40;

/// What the clocks show at a virtual time.
pub(crate) fn shown_at(now: u64) -> Time {
    Time { elapsed: Duration::from_micros(now * PACE), date_ms: BEGUN_MS + now * PACE / MILLISECOND }
}

/// The first virtual time at which the monotonic clock has reached `elapsed`.
pub(crate) fn when(elapsed: Duration) -> u64 {
    u64::try_from(elapsed.as_micros()).unwrap_or(u64::MAX).div_ceil(PACE)
}
