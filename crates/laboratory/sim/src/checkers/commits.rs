//! What a client believes is committed soon, or the view is left. Reads and watches wait for that commit.

use super::{Rule, Violation};
use crate::scenario::Timing;
use std::collections::BTreeMap;
use synod_kernel::{Seq, View};

/// View timeouts until backups suspect the primary, and one more until the view is left.
const TIMEOUTS: u64 = 4;
/// Status intervals until a backup begins to wait, and until it looks again.
const INTERVALS: u64 = 3;
/// Batches that earn the primary a status interval if they commit first. A pipeline of them may earn a view timeout.
const ROUND: u64 = 16;
const GRANTS_MAX: u64 = 8;

/// Since when clients believe each batch that is not committed, in one view. Times are microseconds.
#[derive(Clone, Debug, Default)]
pub struct Commits {
    believed: BTreeMap<Seq, u64>,
}

impl Commits {
    /// A client believes speculative answers of this batch.
    pub fn believed(&mut self, seq: Seq, now: u64) {
        self.believed.entry(seq).or_insert(now);
    }

    /// At `now` the batches up to `agreed` are committed.
    ///
    /// # Errors
    /// If a later batch was believed too long ago.
    pub fn seen(&mut self, timing: &Timing, view: View, agreed: Seq, now: u64) -> Result<(), Violation> {
        self.believed.retain(|seq, _| *seq > agreed);
        let Some((seq, since)) = self.believed.first_key_value() else { return Ok(()) };
        // Every replica had committed the last checkpoint before it answered.
        let before = (seq.get() - 1) % timing.checkpoint_interval;
        // Each view before this one may have doubled the timeout.
        let timeout = timing.view_timeout.saturating_mul(1 << view.get().min(u32::BITS.into()));
        let timeouts = TIMEOUTS + before.div_ceil(timing.pipeline).min(GRANTS_MAX);
        let most =
            timeout.saturating_mul(timeouts).saturating_add((INTERVALS + before / ROUND) * timing.status_interval);
        if now - since <= most {
            return Ok(());
        }
        let (waited, most) = ((now - since) / 1000, most / 1000);
        let sentence = format!(
            "batch {seq} was believed {waited} ms ago, and is not committed in view {view}; at most {most} ms are \
             allowed"
        );
        Err(Violation::of(Rule::BoundedWaiting, sentence))
    }
}

#[cfg(test)]
mod tests;
