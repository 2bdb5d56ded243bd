//! A slow primary's tenure ends: a view in which clients are answered all the time is left for a trial of the next
//! primary, however the answers come about.
//!
//! This checker knows only when clients are answered. It does not ask what replicas count as work.

use super::{Rule, Violation};
use crate::scenario::Timing;
use synod_kernel::View;

/// Busy status intervals until the first trial, and how often the views before a view may have doubled that.
const TRIAL_AFTER: u64 = 80;
const DOUBLINGS_MAX: u64 = 5;
/// Status intervals until replicas take a load for steady, and further ones for the view to warm up and to be left.
const ONSET: u64 = 8;
const SLACK: u64 = 30;

/// For how long one view has been busy. Times are microseconds.
#[derive(Clone, Debug, Default)]
pub struct Tenure {
    /// When the present series of answers began, and its last answer.
    series: Option<(u64, u64)>,
    busy: u64,
}

impl Tenure {
    /// The replicas cannot compare primaries now, because one of them lags or the next primary is faulty.
    pub fn interrupt(&mut self) {
        self.series = None;
    }

    /// A client is answered at `now`.
    ///
    /// # Errors
    /// If the view has been busy for too long.
    pub fn answered(&mut self, timing: &Timing, view: View, now: u64) -> Result<(), Violation> {
        let interval = timing.status_interval;
        // Clocks differ a little, and each interval of each replica has to have an answer.
        let series = self.series.filter(|(_, last)| 10 * (now - last) <= 9 * interval);
        let (first, last) = series.unwrap_or((now, now));
        self.series = Some((first, now));
        self.busy += now.saturating_sub(last.max(first + ONSET * interval));
        let trial = TRIAL_AFTER << view.get().min(DOUBLINGS_MAX);
        let most = (trial + trial / 8 + SLACK) * interval;
        if self.busy <= most {
            return Ok(());
        }
        let (busy, most) = (self.busy / 1000, most / 1000);
        let sentence =
            format!("view {view} has been busy for {busy} ms without a trial; at most {most} ms are allowed");
        Err(Violation::of(Rule::BoundedWaiting, sentence))
    }
}

#[cfg(test)]
mod tests;
