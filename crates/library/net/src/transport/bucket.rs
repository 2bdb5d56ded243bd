//! Rate limits.

use std::time::Duration;
use tokio::time::Instant;

/// Allows a number of events per second, of which those of one second may come at once.
#[derive(Clone, Debug)]
pub struct Bucket {
    per_second: f64,
    /// When the next event would be due if all events came at regular intervals.
    due: Instant,
}

const BURST: Duration = Duration::from_secs(1);

impl Bucket {
    /// A full bucket for `rate` events per second, at least one.
    pub fn new(rate: u32, now: Instant) -> Self {
        Self { per_second: f64::from(rate.max(1)), due: now }
    }

    /// Takes one event, and returns how long it has to wait.
    pub fn take(&mut self, now: Instant) -> Duration {
        self.take_many(1, now)
    }

    /// Takes `count` events, and returns how long they have to wait.
    pub fn take_many(&mut self, count: u32, now: Instant) -> Duration {
        self.due = self.due.max(now) + Duration::from_secs_f64(f64::from(count) / self.per_second);
        (self.due - now).saturating_sub(BURST)
    }

    /// How long one more event would have to wait.
    pub(crate) fn wait(&self, now: Instant) -> Duration {
        self.clone().take(now)
    }

    /// Whether the bucket is full, and so is no different from a new one.
    pub(crate) fn is_full(&self, now: Instant) -> bool {
        self.due <= now
    }
}

#[cfg(test)]
mod tests;
