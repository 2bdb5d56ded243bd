//! How fast a replica gives pieces of state to a peer: the busier the cluster, the slower.
//!
//! An idle cluster has nothing better to do, and tolerates one fault fewer until the peer is back. In a busy one the
//! pieces take processors, disks and links from clients. But the peer always gets twice as much as clients write, or it
//! might never catch up.

use alloc::collections::BTreeMap;
use synod_kernel::ReplicaId;

/// Bytes that a peer gets from all others together in one status interval, at most: 1 GiB a second by default.
pub(super) const IDLE_BYTES: usize = 256 << 20;
/// Bytes that a peer gets from all others together in one status interval, at least: 16 MiB a second by default.
const BUSY_BYTES: usize = 4 << 20;
/// So many bytes of requests keep a cluster about as busy as the votes for one batch.
const BATCH_BYTES: usize = 16 << 10;

/// What was ordered in one status interval.
#[derive(Clone, Copy, Debug, Default, Hash)]
struct Load {
    batches: usize,
    bytes: usize,
}

/// The load of the cluster, and what each peer was given.
#[derive(Clone, Debug, Default, Hash)]
pub(super) struct Throttle {
    /// The load of the last interval, which decides how much a peer gets in this one.
    last: Load,
    current: Load,
    /// The bytes that each peer was given in this interval.
    given: BTreeMap<ReplicaId, usize>,
}

impl Throttle {
    /// A batch of so many bytes was ordered.
    pub(super) fn note_batch(&mut self, bytes: usize) {
        self.current.batches += 1;
        self.current.bytes = self.current.bytes.saturating_add(bytes);
    }

    /// Whether a peer may have another piece from this replica, which is one of so many `others`.
    pub(super) fn allows(&self, peer: ReplicaId, others: usize) -> bool {
        let Load { batches, bytes } = self.last;
        let spare = IDLE_BYTES / (1 + batches + bytes / BATCH_BYTES);
        // The peer gets twice as much as clients write on top, or it might never catch up.
        let from_all = spare.max(BUSY_BYTES).saturating_add(bytes.saturating_mul(2));
        let share = from_all.min(IDLE_BYTES) / others;
        self.given.get(&peer).is_none_or(|given| *given < share)
    }

    /// A peer was given a piece. The last piece of an interval may exceed its share.
    pub(super) fn charge(&mut self, peer: ReplicaId, bytes: usize) {
        *self.given.entry(peer).or_default() += bytes;
    }

    /// The throttle for the next interval.
    pub(super) fn next(&self) -> Self {
        Self { last: self.current, ..Self::default() }
    }
}
