//! Counts outcomes and latencies, for the current second and for the whole measured interval.

use crate::latencies;
use hdrhistogram::Histogram;
use std::sync::{Mutex, MutexGuard, PoisonError};
use std::time::Duration;

/// The outcome of one operation.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Ended {
    /// f+1 replicas gave its result.
    Acknowledged {
        /// Whether it was the first operation of its request; requests are counted by these.
        first: bool,
    },
    /// The cluster or the store refused it.
    Refused,
    /// It was never sent, so it was not executed.
    NotSent,
    /// It may or may not have been executed.
    Unknown,
    /// f+1 replicas gave an answer that cannot belong to this operation.
    Nonsense,
}

/// How many operations had each outcome.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct Counts {
    pub(super) acknowledged: u64,
    /// Requests that contained the acknowledged operations.
    pub(super) requests: u64,
    pub(super) refused: u64,
    pub(super) not_sent: u64,
    pub(super) unknown: u64,
    pub(super) nonsense: u64,
}

impl Counts {
    /// Operations that were refused, never sent, or answered with nonsense.
    pub(crate) fn failed(self) -> u64 {
        self.refused + self.not_sent + self.unknown + self.nonsense
    }
}

/// Outcomes in some interval, with the latencies of the acknowledged operations in microseconds.
#[derive(Clone, Debug)]
pub(super) struct Tally {
    pub(super) latencies: Histogram<u64>,
    pub(super) counts: Counts,
}

impl Default for Tally {
    fn default() -> Self {
        Self { latencies: latencies::histogram(), counts: Counts::default() }
    }
}

impl Tally {
    fn record(&mut self, latency: Duration, ended: Ended) {
        let counts = &mut self.counts;
        match ended {
            Ended::Acknowledged { first } => {
                counts.acknowledged += 1;
                counts.requests += u64::from(first);
                latencies::record(&mut self.latencies, latency, 1);
            }
            Ended::Refused => counts.refused += 1,
            Ended::NotSent => counts.not_sent += 1,
            Ended::Unknown => counts.unknown += 1,
            Ended::Nonsense => counts.nonsense += 1,
        }
    }

    fn add(&mut self, other: &Self) {
        self.latencies.add(&other.latencies).expect("both have the same bounds");
        let Counts { acknowledged, requests, refused, not_sent, unknown, nonsense } = other.counts;
        self.counts.acknowledged += acknowledged;
        self.counts.requests += requests;
        self.counts.refused += refused;
        self.counts.not_sent += not_sent;
        self.counts.unknown += unknown;
        self.counts.nonsense += nonsense;
    }

    fn clear(&mut self) {
        self.latencies.reset();
        self.counts = Counts::default();
    }

    /// The latency that this share of the acknowledged operations did not exceed; `None` if there were no such
    /// operations.
    pub(super) fn quantile(&self, share: f64) -> Option<u64> {
        latencies::quantile(&self.latencies, share)
    }
}

/// Collects the outcomes from all tasks.
#[derive(Debug, Default)]
pub(super) struct Recorder(Mutex<Sections>);

#[derive(Debug, Default)]
struct Sections {
    /// Outcomes that are not added to `total` yet.
    present: Tally,
    /// Outcomes since the last restart.
    total: Tally,
}

impl Recorder {
    fn lock(&self) -> MutexGuard<'_, Sections> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Records the end of one operation.
    pub(super) fn record(&self, latency: Duration, ended: Ended) {
        self.lock().present.record(latency, ended);
    }

    /// Forgets everything, because the measured interval begins now.
    pub(super) fn restart(&self) {
        let mut sections = self.lock();
        sections.present.clear();
        sections.total.clear();
    }

    /// The outcomes since the last call.
    pub(super) fn cut(&self) -> Tally {
        let mut sections = self.lock();
        let Sections { present, total } = &mut *sections;
        let cut = present.clone();
        total.add(present);
        present.clear();
        cut
    }

    /// All outcomes since the last restart.
    pub(super) fn finish(&self) -> Tally {
        self.cut();
        self.lock().total.clone()
    }
}

#[cfg(test)]
mod tests;
