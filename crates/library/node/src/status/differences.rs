//! Counts at how many of the last checkpoints the state of this replica differed from that of the others.
//!
//! A different state is replaced with that of the others, so the difference is gone afterwards. A single one may be a
//! bit that flipped in memory. If it happens again and again, the service computes something else here; the replica
//! then counts as one of the f faulty ones, although it votes correctly.

use std::collections::BTreeMap;
use synod_kernel::process::ReplicaState;
use synod_kernel::{Digest, Seq, Task};
use synod_net::metrics::Metrics;

/// How many checkpoints are remembered.
const REMEMBERED: u8 = 8;
/// From so many differences among them on, the replica reports that it diverges.
const DIVERGES_FROM: u8 = 2;

/// The results of the last checkpoints.
#[derive(Debug, Default)]
pub(crate) struct Differences {
    /// Whether our own state differed from the one that the protocol found to be right: at most [`REMEMBERED`] entries.
    checkpoints: BTreeMap<Seq, bool>,
}

impl Differences {
    /// Learns the result of a checkpoint from a task for the service. `own` returns the digests of our own checkpoints.
    pub(crate) fn note(&mut self, task: &Task, own: impl Fn(Seq) -> Option<Digest>, metrics: &Metrics) {
        let (seq, differs) = match task {
            // A state is fetched that we have already computed ourselves, but with another digest.
            Task::BeginTransfer { seq, root } => (*seq, own(*seq).is_some_and(|own| own != *root)),
            // Our own state is the right one, or has been replaced with it.
            Task::Discard { before } => (*before, false),
            Task::Execute { .. }
            | Task::Seal { .. }
            | Task::Checkpoint { .. }
            | Task::Recall { .. }
            | Task::ReadChunk { .. }
            | Task::Release { .. }
            | Task::StoreChunk { .. }
            | Task::EndTransfer
            | Task::Install { .. }
            | Task::Speculate { .. }
            | Task::Rollback { .. } => return,
        };
        if own(seq).is_none() {
            return;
        }
        let differed = self.checkpoints.entry(seq).or_default();
        let is_news = differs && !*differed;
        *differed |= differs;
        while self.checkpoints.len() > usize::from(REMEMBERED) {
            self.checkpoints.pop_first();
        }
        let count = self.checkpoints.values().filter(|differed| **differed).count();
        metrics.recent_state_differences.set(i64::try_from(count).unwrap_or(i64::MAX));
        if is_news {
            metrics.state_differences.inc();
            let checkpoints = self.checkpoints.len();
            tracing::warn!(
                "the state at checkpoint {seq} differs from the others', as at {count} of the last {checkpoints} \
                 checkpoints, and is replaced with theirs{}",
                if count < usize::from(DIVERGES_FROM) {
                    ""
                } else {
                    ": the service computes something else here, because it is another version, is not deterministic, \
                     or runs on a broken machine"
                }
            );
        }
    }
}

/// The state that a participating replica reports after so many differences.
pub(super) fn taking_part(differing: u64) -> ReplicaState {
    match u8::try_from(differing).unwrap_or(REMEMBERED) {
        differing if differing < DIVERGES_FROM => ReplicaState::Normal,
        differing => ReplicaState::Diverging { differing, checkpoints: REMEMBERED },
    }
}

#[cfg(test)]
mod tests;
