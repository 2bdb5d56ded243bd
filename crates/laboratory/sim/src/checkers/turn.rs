//! A correct primary gets its whole turn: once it serves clients, nobody can end its view before it is as old as the
//! limit of a wait. Where nobody lies, the first primary keeps its view for ever.
//!
//! Clients hardly notice a short turn, because the next view begins at once. But a faulty replica that can shorten the
//! turns of others leads most of the time.

use super::{Rule, Violation};
use crate::scenario::Timing;
use synod_kernel::View;

/// The view timeouts that a turn lasts, at least. The limit is five, on clocks that may be a little fast.
const TIMEOUTS: u64 = 4;
/// The syncs, tasks and message delays after which all correct replicas have followed the first one out of a view.
const STEPS: u64 = 2;

/// The view of a correct primary, which has begun in a timely network. Times are microseconds.
#[derive(Clone, Debug)]
pub struct Turn {
    view: View,
    began: u64,
    /// Whether the primary has served a client. Until then it may lack batches that a faulty primary has kept from it.
    has_served: bool,
}

impl Turn {
    /// The first correct replica asks for this view.
    pub fn begin(view: View, now: u64) -> Self {
        Self { view, began: now, has_served: false }
    }

    /// A request that was sent at `sent` is answered. A sync, a task and a message take `step` at most.
    pub fn answered(&mut self, step: u64, sent: u64) {
        if sent > self.began + STEPS * step {
            self.has_served = true;
        }
    }

    /// The first correct replica leaves the view.
    ///
    /// # Errors
    /// If that is too early.
    pub fn end(self, timing: &Timing, now: u64) -> Result<(), Violation> {
        let length = now - self.began;
        if !self.has_served || length >= TIMEOUTS * timing.view_timeout {
            return Ok(());
        }
        let view = self.view;
        let length_ms = length / 1000;
        let sentence = format!("view {view} ends after {length_ms} ms, although its primary is correct and serves");
        Err(Violation::of(Rule::ViewsTerminate, sentence))
    }

    /// The replicas have come to this view, in a run in which nothing has failed and nobody has lied.
    ///
    /// # Errors
    /// If that is not the first view.
    pub fn kept(view: View) -> Result<(), Violation> {
        if view == View::default() {
            return Ok(());
        }
        let sentence = format!("the replicas are in view {view}, although the first primary is correct");
        Err(Violation::of(Rule::ViewsTerminate, sentence))
    }
}

#[cfg(test)]
mod tests;
