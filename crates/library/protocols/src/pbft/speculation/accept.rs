//! Offers, which are proposals without a signature, and when a replica accepts a batch.
//!
//! An offer comes on the primary's own connection, and is never shown to anybody. A primary that offers different
//! batches leaves no evidence, but no round of them can prepare everywhere, and backups that wait for one suspect it.

use crate::pbft::message::{Fact, Hint};
use crate::pbft::replica::{Out, Replica};
use crate::pbft::rule::Rule;
use crate::pbft::statement::Acceptance;
use synod_kernel::{Batch, ReplicaId, Seq, Target, View};

impl Replica {
    /// The primary offers a batch.
    pub(crate) fn offer(&mut self, seq: Seq, batch: Batch, out: &mut Out) {
        let view = self.view();
        out.applied(Rule::Offer);
        // The offer comes before the records, so that it does not wait for the primary's sync. That is safe, because a
        // primary that offers another batch after a crash only looks like one that equivocates.
        out.hint(Target::Others, Hint::Offer { view, seq, batch: batch.clone() });
        // These clients may have their answers before the commit, and their next requests have to find room.
        self.requests.release(&batch);
        self.slots.at(seq).offer(view, batch.digest());
        // A client that gets no speculative answer waits for the votes, so their round must not be put off.
        let has_other_requests = batch.speculative_requests() < batch.requests().len();
        let somebody_waits = has_other_requests || seq > self.speculation_limit();
        self.rounds.note_offer(somebody_waits);
        // Unlike a PRE-PREPARE, an offer is not logged, so the batch needs a record of its own.
        if !self.batches.contains(batch.digest()) {
            out.remember(Fact::Body(batch.clone()));
            self.batches.insert(batch);
        }
        self.accept(seq, out);
        self.speculate(out);
    }

    /// A backup is offered a batch.
    pub(crate) fn on_offer(&mut self, from: ReplicaId, view: View, seq: Seq, batch: Batch, out: &mut Out) {
        if let Err(rule) = self.check_offer(from, view, seq) {
            out.applied(rule);
            return;
        }
        if self.config.refuses_offer_of(batch.digest()) || self.config.is_oversized(&batch) {
            out.applied(Rule::IgnoreBadBatch);
            return;
        }
        let stands = self.slots.at(seq).offer(view, batch.digest());
        if stands {
            self.receive_batch(seq, batch, out);
        } else {
            out.applied(Rule::IgnoreConflict);
        }
    }

    /// Checks that replica `from` may offer a batch at this number. Fails with the rule by which the offer is ignored.
    pub(super) fn check_offer(&self, from: ReplicaId, view: View, seq: Seq) -> Result<(), Rule> {
        if !self.config.speculates() {
            return Err(Rule::IgnoreUnwanted);
        }
        if view != self.view() || !self.is_active() {
            return Err(Rule::IgnoreOtherView);
        }
        // A faulty backup could otherwise split the replicas under every correct primary.
        if from != self.config.primary(view) {
            return Err(Rule::IgnoreNotPrimary);
        }
        // The primary must not replace a batch that the view change has kept, so an offer lies above max-s.
        let is_free = self.slots.keeps(seq) && seq > self.floor().max(self.view.max_s());
        if !is_free {
            return Err(Rule::IgnoreOutsideWindow);
        }
        Ok(())
    }

    /// Accepts what is proposed at this number, once its batch is here, unless something was accepted in this view.
    pub(crate) fn accept(&mut self, seq: Seq, out: &mut Out) {
        if !self.config.speculates() || !self.may_vote(seq) {
            return;
        }
        let view = self.view();
        let Some(slot) = self.slots.get(seq) else { return };
        let Some(digest) = slot.proposed() else { return };
        // A replica has to hold every batch that it reports as accepted, because the next primary may ask it for that
        // batch.
        if !self.has_batch_for(seq, digest) {
            return;
        }
        // A client may have believed the batch that was accepted first, so no other may replace it in this view.
        if slot.accepted_in(view).is_some() || slot.is_decided_otherwise(digest) {
            return;
        }
        let acceptance = Acceptance { view, seq, digest };
        out.applied(Rule::Accept);
        out.remember(Fact::Accepted(acceptance));
        self.slots.at(seq).note_accepted(acceptance);
    }
}
