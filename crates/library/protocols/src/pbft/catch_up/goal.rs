//! Notices that a replica stays behind, although it orders a batch now and then.
//!
//! A faulty peer can hand decisions over one at a time. If only a standstill made a replica ask the others, that peer
//! would set the pace at which it catches up. So the replica sets itself a goal, and no lesser progress counts.

use core::time::Duration;
use synod_kernel::Seq;

/// The batch that a replica has to reach, and for how long it has failed to.
#[derive(Clone, Copy, Debug, Default, Hash)]
pub(crate) struct Goal {
    seq: Seq,
    missed_for: Duration,
}

impl Goal {
    /// A status interval has passed. The replica has `ordered` so much, and knows that the batches up to `due` exist.
    /// Returns for how long it has missed its goal, which is zero if it has reached it.
    pub(super) fn review(&mut self, interval: Duration, ordered: Seq, due: Seq) -> Duration {
        // A later view can drop batches with which an earlier view has begun, so less can be due than before.
        if ordered >= self.seq.min(due) {
            *self = Self { seq: due, missed_for: Duration::ZERO };
        } else {
            self.missed_for = self.missed_for.saturating_add(interval);
        }
        self.missed_for
    }
}
