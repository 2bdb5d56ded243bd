//! The latest decisions below the stable checkpoint, with their proofs. They serve replicas that lag by less than a
//! state transfer is worth, and replicas that finish a state transfer after the others have gone on.

use crate::decisions::{DECISIONS_MAX, Decisions};
use crate::pbft::speculation::round::Certified;
use crate::pbft::statement::{Checkpoint, Commit};
use alloc::collections::BTreeMap;
use synod_kernel::{Batch, Certificate, Seq};

/// A batch with the proof that it was decided.
pub(crate) type Decision = (Certified<Commit>, Batch);

/// Decisions at and below the last stable checkpoint, and what proved the checkpoints among them.
#[derive(Clone, Debug, Default, Hash)]
pub(crate) struct History {
    decisions: Decisions<Certified<Commit>>,
    /// Checkpoints that were stable, not older than the oldest decision; the last one, if there is none.
    stable: BTreeMap<Seq, Certificate<Checkpoint>>,
}

impl History {
    /// Keeps a decision, and forgets the oldest ones beyond so many bytes.
    pub(crate) fn keep(&mut self, (proof, batch): Decision, bytes_max: usize) {
        self.decisions.keep(proof.seq(), (proof, batch), bytes_max);
    }

    /// Keeps the proof of a checkpoint, after the decisions up to that checkpoint. Proofs from before the oldest
    /// decision are dropped, because a replica that is so far behind needs decisions that are no longer here.
    pub(crate) fn keep_stable(&mut self, certificate: Certificate<Checkpoint>) {
        let seq = certificate.statement().seq;
        self.stable.insert(seq, certificate);
        let oldest = self.decisions.oldest().unwrap_or(seq);
        let has_useless = |stable: &BTreeMap<Seq, _>| stable.first_key_value().is_some_and(|(seq, _)| *seq < oldest);
        while self.stable.len() > DECISIONS_MAX || has_useless(&self.stable) {
            self.stable.pop_first();
        }
    }

    /// The decision at this sequence number.
    pub(crate) fn decision(&self, seq: Seq) -> Option<Decision> {
        self.decisions.at(seq)
    }

    /// The proofs of checkpoints above one sequence number, up to another.
    pub(crate) fn stable(&self, above: Seq, up_to: Seq) -> impl Iterator<Item = &Certificate<Checkpoint>> {
        let is_wanted = move |seq: &Seq| above < *seq && *seq <= up_to;
        self.stable.iter().filter(move |(seq, _)| is_wanted(seq)).map(|(_, certificate)| certificate)
    }
}

#[cfg(test)]
mod tests;
