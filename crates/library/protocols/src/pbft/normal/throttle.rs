//! While the service is slow, the primary proposes smaller batches, and fewer of them at a time.
//!
//! Clients take turns in the primary's queue, but not in front of the service. A pipeline of full batches with costly
//! requests would keep every other client waiting for as long as all of them take. Nobody knows the cost of a request
//! before it is executed, so the primary goes by the batches before. Backups measure too, and so a new primary begins
//! with what they have learned. This decides only what a primary proposes, so it cannot make anything wrong.

use core::time::Duration;
use synod_kernel::request::MAX_BATCH_REQUESTS;

/// A batch may always have this many requests, because its votes and syncs cost the same however small it is.
const REQUESTS_MIN: usize = 32;
/// A slow service stays busy if one batch is voted on while it executes another.
const SLOW_PIPELINE: u64 = 2;

/// How much the service is given at a time.
#[derive(Clone, Copy, Debug, Hash)]
pub(crate) struct Throttle {
    requests_max: usize,
    /// For how long the service has worked since it last reported a batch.
    busy: Duration,
}

impl Default for Throttle {
    fn default() -> Self {
        Self { requests_max: MAX_BATCH_REQUESTS, busy: Duration::ZERO }
    }
}

impl Throttle {
    /// How many requests the next batch may have.
    pub(crate) fn requests_max(&self) -> usize {
        self.requests_max
    }

    /// How many batches may be proposed and not executed, if the cluster's parameters allow `allowed`.
    pub(crate) fn pipeline(&self, allowed: u64) -> u64 {
        if self.requests_max < MAX_BATCH_REQUESTS { allowed.min(SLOW_PIPELINE) } else { allowed }
    }

    /// The service has worked for this time.
    pub(crate) fn note_busy(&mut self, time: Duration) {
        self.busy += time;
    }

    /// Notes that the service has executed a batch with this number of requests. A batch should take no longer than
    /// `target`. Returns how long this one has taken.
    pub(crate) fn note_executed(&mut self, requests: usize, target: Duration) -> Duration {
        let took = core::mem::take(&mut self.busy);
        if took > target {
            // So many requests would have fitted into the target.
            let fitting = requests as u128 * target.as_nanos() / took.as_nanos();
            let fitting = usize::try_from(fitting).unwrap_or(requests);
            self.requests_max = fitting.clamp(REQUESTS_MIN, self.requests_max);
        } else if took <= target / 2 && requests > 0 {
            // Twice as many requests would still have fitted. The null request says nothing about what requests cost.
            self.requests_max = MAX_BATCH_REQUESTS.min(2 * self.requests_max);
        }
        took
    }
}
