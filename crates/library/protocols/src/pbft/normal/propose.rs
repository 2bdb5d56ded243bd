//! When the primary proposes, and what: the requests that wait, as one batch. [PBFT-OSDI99 §4.2]
//!
//! A request that arrives while everything in flight is prepared leaves at once, unless other clients are about to ask
//! ([`super::gathering`]). Until then, what arrives waits, so that batches grow with the load by themselves: under a
//! high one, many requests share their votes and syncs. Only batches that are large by then use the pipeline to its
//! depth. [PBFT-TOCS02 "batching"]

use super::slot::Slot;
use crate::pbft::message::{PrePrepare, Vow};
use crate::pbft::replica::{Out, Replica};
use crate::pbft::rule::Rule;
use crate::pbft::statement::Prepare;
use synod_kernel::{Seq, Target};

impl Replica {
    /// Whether another batch may leave after those in flight, of which the last is `last`: a large one as far as the
    /// pipeline allows, a small one only when everything before it is prepared here. More small ones would cost every
    /// replica the votes and the syncs of a large one each (decision 0006).
    fn may_propose(&self, last: Seq) -> bool {
        let is_prepared = |slot: &Slot| {
            let prepared = slot.prepared().is_some_and(|proof| proof.statement().view == self.view());
            prepared || slot.committed().is_some()
        };
        let ordered = self.execution.ordered();
        // Up to the floor nothing is voted on in this view, so nothing will be prepared there either.
        let first = ordered.max(self.floor()).next();
        let has_capacity = last.get() - ordered.get() < self.config.pipeline();
        let mut in_flight = self.slots.range(first..).take_while(|(seq, _)| *seq <= last);
        has_capacity
            && (self.requests.has_large_batch(self.config.batch_bytes())
                || in_flight.all(|(_, slot)| is_prepared(slot)))
    }

    /// The primary gives waiting requests a number, as far as pipeline and window allow. [PBFT-OSDI99 §4.2, TOCS02
    /// "batching"]
    pub(crate) fn propose(&mut self, out: &mut Out) {
        while self.is_active_primary() {
            let seq = self.next_free();
            if seq > self.slots.high() || !self.may_propose(seq.minus(1)) || self.waits_for_clients(out) {
                return;
            }
            let Some(batch) = self.requests.next_batch(self.config.batch_bytes()) else { return };
            let vote = self.config.sign(Prepare { view: self.view(), seq, digest: batch.digest() });
            self.slots.at(seq).accept(vote.clone());
            out.applied(Rule::Propose);
            self.batches.insert(batch.clone());
            self.gather_after(seq, &batch, out);
            out.vow(Target::Others, Vow::PrePrepare(PrePrepare::new(vote, batch)));
            self.advance(seq, out);
        }
    }

    /// The next sequence number that is free: the view did not begin with it, nothing is decided there, and this
    /// replica has not voted there in this view, before a crash perhaps.
    fn next_free(&self) -> Seq {
        let is_taken = |slot: &Slot| slot.committed().is_some() || slot.prepare_of(self.config.id()).is_some();
        let begun = self.view.proof().and_then(|message| message.statement().proposals().last());
        let begun = begun.map(|proposal| proposal.statement().seq).unwrap_or_default();
        let mut seq = begun.max(self.execution.ordered()).max(self.floor()).next();
        while self.slots.get(seq).is_some_and(is_taken) {
            seq = seq.next();
        }
        seq
    }
}
