//! A collector that withholds its certificates costs a small part of the time.
//!
//! Without a bypass every request would still be executed, because replicas that are stuck are sent the votes again.
//! But each batch would take several status intervals. So this checker adds up the time in which clients wait so long.

use super::{Rule, Violation};
use crate::scenario::Timing;

/// Status intervals that clients may lose while bypasses are still short, and the part of the time besides.
const INTERVALS: u64 = 16;
const PARTS: u64 = 4;
/// Status intervals that one wait counts for, at most: a client may have waited for a timer of its own.
const WAIT_MAX: u64 = 4;

/// How much time clients have lost in one view, since they were last idle. Times are microseconds.
#[derive(Clone, Debug, Default)]
pub struct Bypass {
    /// The times of the first and the last answer since the clients last paused for over half a status interval.
    series: Option<(u64, u64)>,
    lost: u64,
}

impl Bypass {
    /// A client asks at `now`, and no request was open. After a pause the bypasses may have ended.
    pub fn resumed(&mut self, timing: &Timing, now: u64) {
        if self.series.is_some_and(|(_, last)| now - last > timing.status_interval / 2) {
            *self = Self::default();
        }
    }

    /// A client is answered at `now`.
    ///
    /// # Errors
    /// If clients have lost too much time.
    pub fn answered(&mut self, timing: &Timing, now: u64) -> Result<(), Violation> {
        let interval = timing.status_interval;
        let (first, last) = self.series.unwrap_or((now, now));
        self.series = Some((first, now));
        if now - last > interval {
            self.lost += (now - last).min(WAIT_MAX * interval);
        }
        if self.lost <= INTERVALS * interval + (now - first) / PARTS {
            return Ok(());
        }
        let lost = self.lost / 1000;
        let all = (now - first) / 1000;
        let sentence = format!("clients have waited for the collector in {lost} of {all} ms, so it is not bypassed");
        Err(Violation::of(Rule::BoundedWaiting, sentence))
    }
}

#[cfg(test)]
mod tests;
