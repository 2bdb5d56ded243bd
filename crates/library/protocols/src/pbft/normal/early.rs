//! Votes for a view that this replica has not entered yet: they can overtake the new-view message.

use super::bytes::bytes_of;
use crate::pbft::message::Vow;
use alloc::collections::{BTreeMap, VecDeque};
use alloc::vec::Vec;
use synod_kernel::{ReplicaId, View};

/// Votes for later views kept per sender, at most.
pub(crate) const EARLY_MAX: usize = 64;
/// Once the batches in a sender's early votes have this many bytes, no further vote of that sender is kept.
pub(crate) const EARLY_BYTES_MAX: u64 = 8 << 20;

/// Votes for later views, in a bounded queue per sender.
#[derive(Clone, Debug, Default, Hash)]
pub(crate) struct EarlyVotes {
    queues: BTreeMap<ReplicaId, VecDeque<Vow>>,
}

impl EarlyVotes {
    /// Keeps a vote if the queue of its sender has space. Returns whether the vote was kept.
    pub(crate) fn keep(&mut self, vote: Vow, current: View) -> bool {
        let queue = self.queues.entry(vote.signer()).or_default();
        if is_full(queue) {
            // Votes for views that were left meanwhile make room.
            queue.retain(|kept| is_in_or_after(kept, current));
        }
        if is_full(queue) {
            return false;
        }
        queue.push_back(vote);
        true
    }

    /// Takes out all votes. Returns those for this view and later ones.
    pub(crate) fn take(&mut self, view: View) -> Vec<Vow> {
        let queues = core::mem::take(&mut self.queues);
        queues.into_values().flatten().filter(|vote| is_in_or_after(vote, view)).collect()
    }

    /// Forgets all votes.
    pub(crate) fn clear(&mut self) {
        self.queues.clear();
    }
}

fn is_full(queue: &VecDeque<Vow>) -> bool {
    let bytes = |vote: &Vow| if let Vow::PrePrepare(message) = vote { bytes_of(message.batch()) } else { 0 };
    queue.len() >= EARLY_MAX || queue.iter().map(bytes).sum::<u64>() >= EARLY_BYTES_MAX
}

/// Whether this is a vote in `view` or a later one.
fn is_in_or_after(vote: &Vow, view: View) -> bool {
    vote.view_and_seq().is_some_and(|(voted_in, _)| voted_in >= view)
}
