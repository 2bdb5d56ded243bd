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
    /// The primary offers a batch. The message comes before the records, so it does not wait for them.
    pub(crate) fn offer(&mut self, seq: Seq, batch: Batch, out: &mut Out) {
        let view = self.view();
        out.applied(Rule::Offer);
        out.hint(Target::Others, Hint::Offer { view, seq, batch: batch.clone() });
        self.requests.release(&batch);
        self.slots.at(seq).offer(view, batch.digest());
        let somebody_waits = batch.speculative_requests() < batch.requests().len() || seq > self.speculation_limit();
        self.rounds.note_offer(somebody_waits);
        if !self.batches.contain(batch.digest()) {
            out.remember(Fact::Body(batch.clone()));
            self.batches.insert(batch);
        }
        self.accept(seq, out);
        self.speculate(out);
    }

    /// A backup is offered a batch.
    pub(crate) fn on_offer(&mut self, from: ReplicaId, view: View, seq: Seq, batch: Batch, out: &mut Out) {
        if let Err(rule) = self.check_offer(from, view, seq) {
            return out.applied(rule);
        }
        if self.config.refuses_offer_of(batch.digest()) || self.config.is_oversized(&batch) {
            return out.applied(Rule::IgnoreBadBatch);
        }
        match self.slots.at(seq).offer(view, batch.digest()) {
            true => self.bring_batch(seq, batch, out),
            false => out.applied(Rule::IgnoreConflict),
        }
    }

    /// Whether this replica may propose something without a signature at this number. If not, the rule that says so.
    pub(super) fn check_offer(&self, from: ReplicaId, view: View, seq: Seq) -> Result<(), Rule> {
        if !self.config.speculates() {
            return Err(Rule::IgnoreUnwanted);
        }
        if view != self.view() || !self.is_active() {
            return Err(Rule::IgnoreOtherView);
        }
        if from != self.config.primary(view) {
            return Err(Rule::IgnoreNotPrimary);
        }
        // What the view began with is not the primary's to choose.
        let is_free = self.slots.keep(seq) && seq > self.floor().max(self.view.max_s());
        if is_free { Ok(()) } else { Err(Rule::IgnoreOutsideWindow) }
    }

    /// Accepts what is proposed at this number, once its batch is here, unless something was accepted in this view.
    pub(crate) fn accept(&mut self, seq: Seq, out: &mut Out) {
        let view = self.view();
        let Some(slot) = self.slots.get(seq).filter(|_| self.config.speculates() && self.may_vote(seq)) else { return };
        let Some(digest) = slot.proposed().filter(|digest| self.has_batch_for(seq, *digest)) else { return };
        if slot.accepted_in(view).is_some() || slot.is_decided_otherwise(digest) {
            return;
        }
        let acceptance = Acceptance { view, seq, digest };
        out.applied(Rule::Accept);
        out.remember(Fact::Accepted(acceptance));
        self.slots.at(seq).note_accepted(acceptance);
    }
}
