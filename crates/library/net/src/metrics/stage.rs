//! Measures where the time of a request goes: how long each stage of a replica works, and how long work waits for it.
//!
//! The clock is read once per frame, group of records or batch, never per operation. Where that would still cost too
//! much, only a sample is timed.

use super::Metrics;
use prometheus_client::encoding::EncodeLabelSet;
use prometheus_client::metrics::counter::Counter;
use prometheus_client::metrics::family::Family;
use prometheus_client::metrics::histogram::{Histogram, exponential_buckets};
use std::sync::atomic::AtomicU64;
use std::time::Instant;

/// A stage that requests pass through in a replica.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Stage {
    /// Decoding frames and verifying signatures, on the verification threads.
    Verify,
    /// The protocol, signing included, on the main thread.
    Order,
    /// Appending to the log and syncing it, on the log thread.
    Log,
    /// Tasks of the service, on the executor thread.
    Execute,
    /// Hashing states and making them durable, on the checkpoint thread.
    Save,
    /// Encoding and queueing messages to other replicas, on the main thread.
    Send,
    /// Encoding and queueing replies to clients, on the main thread.
    Reply,
}

impl Stage {
    fn name(self) -> &'static str {
        match self {
            Self::Verify => "verify",
            Self::Order => "order",
            Self::Log => "log",
            Self::Execute => "execute",
            Self::Save => "save",
            Self::Send => "send",
            Self::Reply => "reply",
        }
    }
}

/// The label for a stage.
#[derive(Clone, Debug, PartialEq, Eq, Hash, EncodeLabelSet)]
pub struct StageLabel {
    stage: &'static str,
}

/// Seconds that each stage worked.
pub(crate) type Busy = Family<StageLabel, Counter<f64, AtomicU64>>;
/// Seconds that work waited for each stage.
pub(crate) type Waits = Family<StageLabel, Histogram>;

/// A histogram of durations from 20 microseconds to 2.6 seconds; longer ones are in the last bucket.
pub(super) fn durations() -> Histogram {
    Histogram::new(exponential_buckets(20e-6, 2.0, 18))
}

/// A histogram of counts from 1 to 4096; larger ones are in the last bucket.
pub(super) fn counts() -> Histogram {
    Histogram::new(exponential_buckets(1.0, 2.0, 13))
}

/// Converts a count for a histogram. Counts beyond 32 bits are in the last bucket anyway.
pub fn count(count: u64) -> f64 {
    f64::from(u32::try_from(count).unwrap_or(u32::MAX))
}

/// An empty histogram of durations for each stage.
pub(super) fn waits() -> Waits {
    Family::new_with_constructor(durations)
}

/// Both metrics of one stage, looked up once.
#[derive(Clone, Debug)]
pub struct Meter {
    busy: Counter<f64, AtomicU64>,
    wait: Histogram,
}

impl Meter {
    /// Does some work of the stage, and adds its duration.
    pub fn time<T>(&self, work: impl FnOnce() -> T) -> T {
        let begun = Instant::now();
        let done = work();
        self.worked(begun);
        done
    }

    /// Adds the time from `begun` until now, and returns the current time so that the caller need not read the clock
    /// again, which may take a tenth of a microsecond.
    pub fn worked(&self, begun: Instant) -> Instant {
        let now = Instant::now();
        self.busy.inc_by(now.duration_since(begun).as_secs_f64());
        now
    }

    /// Adds the time from `since` to `now` that work waited for the stage, and returns `now`.
    pub fn waited(&self, since: Instant, now: Instant) -> Instant {
        self.wait.observe(now.saturating_duration_since(since).as_secs_f64());
        now
    }
}

impl Metrics {
    /// The metrics of a stage.
    pub fn stage(&self, stage: Stage) -> Meter {
        let label = StageLabel { stage: stage.name() };
        Meter {
            busy: self.stage_seconds.get_or_create_owned(&label),
            wait: self.stage_wait_seconds.get_or_create_owned(&label),
        }
    }
}
