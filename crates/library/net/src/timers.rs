//! Named timers. Arming a timer again replaces it, and each fires once.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;
use tokio::time::Instant;

/// The longest wait. Longer ones make no difference, and an `Instant` might overflow.
const LONGEST: Duration = Duration::from_secs(365 * 24 * 3600);

/// Timers, ordered by name and by time.
#[derive(Debug)]
pub struct Timers<T> {
    due: BTreeMap<T, Instant>,
    order: BTreeSet<(Instant, T)>,
}

impl<T> Default for Timers<T> {
    fn default() -> Self {
        Self { due: BTreeMap::new(), order: BTreeSet::new() }
    }
}

impl<T: Copy + Ord> Timers<T> {
    /// Arms a timer, and replaces one with the same name.
    pub fn arm(&mut self, timer: T, now: Instant, after: Duration) {
        self.disarm(timer);
        let due = now + after.min(LONGEST);
        self.due.insert(timer, due);
        self.order.insert((due, timer));
    }

    /// Disarms the timer with this name, if there is one.
    pub fn disarm(&mut self, timer: T) {
        if let Some(due) = self.due.remove(&timer) {
            self.order.remove(&(due, timer));
        }
    }

    /// When the next timer fires.
    pub fn next(&self) -> Option<Instant> {
        self.order.first().map(|(due, _)| *due)
    }

    /// Removes and returns the earliest timer that is due.
    pub fn fire(&mut self, now: Instant) -> Option<T> {
        let (due, timer) = *self.order.first()?;
        if due > now {
            return None;
        }
        self.disarm(timer);
        Some(timer)
    }
}

#[cfg(test)]
mod tests;
