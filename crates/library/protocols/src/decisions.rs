//! Batches that were decided lately and are forgotten otherwise: for replicas that lag by less than a state transfer is
//! worth.
//!
//! They are kept in memory only and bounded in bytes; losing them costs time.

use alloc::collections::BTreeMap;
use synod_kernel::{Batch, Request, Seq};

/// Batches that are kept, at most, however small.
pub(crate) const DECISIONS_MAX: usize = 1 << 14;
/// What a batch takes besides its requests, about, its proof included: bytes.
const OVERHEAD_BYTES: usize = 1024;

/// What a decision counts towards a bound, in bytes.
pub(crate) fn weight(batch: &Batch) -> usize {
    batch.requests().iter().map(Request::size).sum::<usize>() + OVERHEAD_BYTES
}

/// Batches by sequence number, each with what shows that it was decided.
#[derive(Clone, Debug, Hash)]
pub(crate) struct Decisions<P> {
    by_seq: BTreeMap<Seq, (P, Batch)>,
    bytes: usize,
}

impl<P> Default for Decisions<P> {
    fn default() -> Self {
        Self { by_seq: BTreeMap::new(), bytes: 0 }
    }
}

impl<P: Clone> Decisions<P> {
    /// Keeps a decision, and forgets the oldest ones beyond so many bytes.
    pub(crate) fn keep(&mut self, seq: Seq, decision: (P, Batch), bytes_max: usize) {
        let (_, batch) = &decision;
        self.bytes += weight(batch);
        if let Some((_, replaced)) = self.by_seq.insert(seq, decision) {
            self.bytes -= weight(&replaced);
        }
        while self.bytes > bytes_max || self.by_seq.len() > DECISIONS_MAX {
            let Some((_, (_, oldest))) = self.by_seq.pop_first() else { return };
            self.bytes -= weight(&oldest);
        }
    }

    /// The decision at this sequence number.
    pub(crate) fn at(&self, seq: Seq) -> Option<(P, Batch)> {
        self.by_seq.get(&seq).cloned()
    }

    /// The first sequence number of which something is kept.
    pub(crate) fn oldest(&self) -> Option<Seq> {
        self.by_seq.keys().next().copied()
    }
}

#[cfg(test)]
mod tests;
