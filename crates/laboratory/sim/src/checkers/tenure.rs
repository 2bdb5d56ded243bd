//! The tenure of a primary that is slow or has stopped the service ends.
//!
//! This checker knows only when clients ask and are answered, and how long the machines and the network can take. It
//! does not ask what replicas measure.

use super::{Rule, Violation};
use crate::scenario::Timing;
use synod_kernel::View;

/// Syncs, tasks and message delays that a request may take, and the microseconds besides.
const STEPS: u64 = 12;
const GRACE: u64 = 20_000;
/// View timeouts that a primary may cost its clients, besides half of its time. A lone client shows the backups a
/// request only every few seconds, and they need several late requests.
const TIMEOUTS: u64 = 12;
/// A wait of so many view timeouts is a stop. The backups see a request later than its client has sent it, so this is
/// more than the one view timeout that they tolerate.
const STOP_TIMEOUTS: u64 = 2;

/// For how long requests were late in one view. Times are microseconds.
#[derive(Clone, Debug, Default)]
pub struct Tenure {
    /// When the last request was answered.
    last: u64,
    /// By how much the time in which a request was late exceeds the time in which none was.
    excess: u64,
    /// When the view has begun.
    since: u64,
    /// When the first stop in this view has ended, and how long it was.
    stop: Option<(u64, u64)>,
}

impl Tenure {
    /// The tenure of a primary whose view begins at this time.
    pub fn since(since: u64) -> Self {
        Self { since, ..Self::default() }
    }

    /// A request that was sent at `sent` is answered at `now`. A sync, a task and a message take `step` at most.
    ///
    /// # Errors
    /// If the primary has been slow for too long.
    pub fn answered(&mut self, timing: &Timing, view: View, step: u64, sent: u64, now: u64) -> Result<(), Violation> {
        let passed = now - std::mem::replace(&mut self.last, now).max(sent);
        let late = (now - sent).saturating_sub(STEPS * step + GRACE).min(passed);
        self.excess = (self.excess + late).saturating_sub(passed - late);
        if self.excess <= TIMEOUTS * timing.view_timeout {
            return Ok(());
        }
        let sentence =
            format!("clients have lost {} ms to the primary of view {view}, which stays", self.excess / 1000);
        Err(Violation::of(Rule::BoundedWaiting, sentence))
    }

    /// The same for the promise that a single stop ends a view.
    ///
    /// # Errors
    /// If the primary is still there long after a stop.
    pub fn resumed(&mut self, timing: &Timing, view: View, step: u64, sent: u64, now: u64) -> Result<(), Violation> {
        let waited = now - sent.max(self.since);
        if self.stop.is_none() && waited > STOP_TIMEOUTS * timing.view_timeout + STEPS * step + GRACE {
            self.stop = Some((now, waited));
        }
        match self.stop {
            Some((ended, length)) if now - ended > TIMEOUTS * timing.view_timeout => {
                let length_ms = length / 1000;
                let sentence =
                    format!("the primary of view {view} has stopped the service for {length_ms} ms, and stays");
                Err(Violation::of(Rule::BoundedWaiting, sentence))
            }
            Some(_) | None => Ok(()),
        }
    }
}

#[cfg(test)]
mod tests;
