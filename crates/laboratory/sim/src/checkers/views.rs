//! View changes end: after everything healed, only so many views may pass without anything new being executed, as there
//! can be faulty primaries and as timeouts have to double to suit the machines. And views are left one after the other:
//! no honest replica enters a view far above those of all other honest replicas.

use super::{Rule, Violation};
use synod_kernel::{ReplicaId, View};

/// Counts views without progress.
#[derive(Clone, Debug)]
pub struct Views {
    max: u64,
    leap: u64,
    is_healed: bool,
    highest: View,
    /// The highest view when something was last executed, or when everything healed.
    since: View,
}

impl Views {
    /// At most `max` views in a row may pass without progress, and no replica may enter one more than `leap` above all
    /// others.
    pub fn new(max: u64, leap: u64) -> Self {
        Self { max, leap, is_healed: false, highest: View::default(), since: View::default() }
    }

    /// The highest view that an honest replica was in, or asked for.
    pub fn highest(&self) -> View {
        self.highest
    }

    /// All faults end.
    pub fn heal(&mut self) {
        self.is_healed = true;
        self.since = self.highest;
    }

    /// A new batch is executed.
    pub fn executed(&mut self) {
        self.since = self.highest;
    }

    /// The same as [`Views::seen`] for a replica that has forgotten its votes. In one step it may follow the others to
    /// a view and begin to wait for the next, in which it can vote again.
    ///
    /// # Errors
    /// As [`Views::seen`].
    pub fn seen_forgetful(&mut self, at: ReplicaId, view: View) -> Result<(), Violation> {
        self.seen(at, View::new(view.get().saturating_sub(1)))?;
        self.seen(at, view)
    }

    /// After a step, an honest replica is in this view, or asks for it.
    ///
    /// # Errors
    /// If this is too far above all honest replicas, or too many views have passed without progress.
    pub fn seen(&mut self, at: ReplicaId, view: View) -> Result<(), Violation> {
        let before = self.highest;
        self.highest = before.max(view);
        if view.get().saturating_sub(before.get()) > self.leap {
            let sentence =
                format!("replica {at} is in view {view}, and no honest replica had come further than {before}");
            return Err(Violation::of(Rule::ViewsTerminate, sentence));
        }
        let gone = self.highest.get() - self.since.get();
        if !self.is_healed || gone <= self.max {
            return Ok(());
        }
        let sentence = format!(
            "replica {at} is in view {view}, {gone} views after the last one in which anything was executed; at most \
             {} are allowed",
            self.max
        );
        Err(Violation::of(Rule::ViewsTerminate, sentence))
    }
}

#[cfg(test)]
mod tests;
