//! Weighs the work that a partition saves the replicas against the work that its rounds cause.
//!
//! The unit is the work of passing over one change. The weights decide only about speed, and never about an answer.

use std::time::Duration;
use synod_etcd::{Event, MAX_VISITED};

/// The work of any operation, such as the read of one key.
const OPERATION: i64 = 4;
/// The further work for a change that an answer shows.
const EVENT: i64 = 2;
/// So many bytes of an answer are one more unit.
const BYTES_PER_UNIT: usize = 1024;
/// The work of a round that was of no use: the most that one question for events can be.
const SETBACK: i64 = MAX_VISITED as i64;
/// With a greater debt the partition pauses.
const DEBT_MAX: i64 = 2 * SETBACK;
/// Savings beyond this are forgotten, or a long good time would excuse an equally long bad one.
const SAVINGS_MAX: i64 = 10 * SETBACK;
/// The first pause, and the longest one.
const PAUSE: (Duration, Duration) = (Duration::from_secs(1), Duration::from_secs(32));

pub(super) struct Balance {
    saved: i64,
    next_pause: Duration,
}

impl Default for Balance {
    fn default() -> Self {
        Self { saved: 0, next_pause: PAUSE.0 }
    }
}

impl Balance {
    /// The replicas were spared the read of so many keys, with so many bytes.
    pub(super) fn note_hit(&mut self, keys: u64, bytes: usize) {
        self.saved += OPERATION + units(keys) + units(bytes / BYTES_PER_UNIT);
    }

    /// The replicas have passed over so many revisions, and have shown these events.
    pub(super) fn note_round(&mut self, revisions: i64, events: &[Event]) {
        let bytes: usize = events.iter().map(|event| event.kv.value.len()).sum();
        self.saved -= OPERATION + revisions + EVENT * units(events.len()) + units(bytes / BYTES_PER_UNIT);
    }

    /// The replicas have read so many keys of a range for the cache.
    pub(super) fn note_fill(&mut self, keys: usize) {
        // A range that is read again repays this at once, so one fill alone must not cause a pause.
        self.saved -= units(keys).min(SETBACK) / OPERATION;
    }

    /// Work or time was wasted.
    pub(super) fn note_setback(&mut self) {
        self.saved -= SETBACK;
    }

    /// Ends a round. Returns for how long the partition should pause, if it should.
    pub(super) fn settle(&mut self) -> Option<Duration> {
        if self.saved >= SAVINGS_MAX {
            *self = Self { saved: SAVINGS_MAX, ..Self::default() };
        }
        if self.saved >= -DEBT_MAX {
            return None;
        }
        // Each attempt costs the debt again. So the attempts get rarer, or those of many callers would add up.
        let pause = self.next_pause;
        *self = Self { saved: 0, next_pause: (2 * pause).min(PAUSE.1) };
        Some(pause)
    }
}

fn units(count: impl TryInto<u32>) -> i64 {
    count.try_into().unwrap_or(u32::MAX).into()
}
