//! The three phases in one view: pre-prepare, prepare, commit. [PBFT-OSDI99 §4.2]
//!
//! Two things are durable before a vote leaves, because they are recorded before it: the batch before PREPARE,
//! the prepared certificate before COMMIT. So after a power cut of all replicas, whatever a client was told is on
//! enough disks, batch and proof.

use super::slot::Slot;
use crate::pbft::evidence::Evidence;
use crate::pbft::message::{Fact, Hint, PrePrepare, Vow};
use crate::pbft::replica::{Out, Replica};
use crate::pbft::rule::Rule;
use crate::pbft::statement::{Commit, Prepare};
use synod_kernel::{ReplicaId, Seq, Signed, Target, View};

impl Replica {
    /// A vote of one of the three phases.
    pub(crate) fn on_vote(&mut self, vow: Vow, out: &mut Out) {
        let Some((view, seq)) = vow.view_and_seq() else { return };
        if view > self.view() || (view == self.view() && !self.is_active()) {
            return self.keep_early(vow, out);
        }
        if view < self.view() {
            return out.applied(Rule::IgnoreOtherView);
        }
        if !self.slots.keep(seq) || seq <= self.floor() {
            return out.applied(Rule::IgnoreOutsideWindow);
        }
        match vow {
            Vow::PrePrepare(message) => self.on_pre_prepare(&message, out),
            Vow::Prepare(vote) => self.on_prepare(vote, out),
            Vow::Commit(vote) => self.on_commit(vote, out),
            Vow::Checkpoint(_) | Vow::ViewChange(_) | Vow::NewView(_) => {}
        }
    }

    /// Keeps a vote until its view is entered, if there is space; the others come again when this replica tells how far
    /// it is. What its view could not accept is not kept, which bounds the bytes, too.
    fn keep_early(&mut self, vow: Vow, out: &mut Out) {
        let is_acceptable = |message: &PrePrepare| {
            message.vote().signer() == self.config.primary(message.vote().statement().view)
                && !self.config.is_oversized(message.batch())
        };
        let is_hopeless = matches!(&vow, Vow::PrePrepare(message) if !is_acceptable(message));
        let is_kept = !is_hopeless && self.early_votes.keep(vow, self.view.number());
        out.applied(if is_kept { Rule::KeepEarlyVote } else { Rule::IgnoreEarlyVote });
    }

    fn on_pre_prepare(&mut self, message: &PrePrepare, out: &mut Out) {
        let batch = message.batch();
        if batch.is_null() || self.config.is_oversized(batch) {
            return out.applied(Rule::IgnoreBadBatch);
        }
        if self.accept_proposal(message.vote(), out) {
            self.bring_batch(message.vote().statement().seq, batch.clone(), out);
        }
    }

    /// Notes what the primary proposes. False if it is not the primary's, or another one stands.
    fn accept_proposal(&mut self, vote: &Signed<Prepare>, out: &mut Out) -> bool {
        let Prepare { view, seq, digest } = *vote.statement();
        if vote.signer() != self.config.primary(view) {
            out.applied(Rule::IgnoreNotPrimary);
            return false;
        }
        if !self.count_prepare(vote.clone(), out) {
            return false;
        }
        let slot = self.slots.at(seq);
        if slot.proposal().is_some() {
            // The same one again: a retransmission, perhaps with the batch that was missing.
            return true;
        }
        out.applied(Rule::AcceptPrePrepare);
        out.remember(Fact::Proposal(vote.clone()));
        slot.accept(vote.clone());
        let own = self.config.id();
        slot.dissenters(digest).filter(|peer| *peer != own).for_each(|peer| show_proposal(vote, peer, out));
        true
    }

    /// Counts a PREPARE. False if its author said something else before: that is evidence.
    fn count_prepare(&mut self, vote: Signed<Prepare>, out: &mut Out) -> bool {
        match self.slots.at(vote.statement().seq).count_prepare(vote) {
            Ok(()) => true,
            Err(equivocation) => {
                out.applied(Rule::IgnoreConflict);
                self.evidence.accuse(Evidence::Prepare(equivocation), out);
                false
            }
        }
    }

    fn on_prepare(&mut self, vote: Signed<Prepare>, out: &mut Out) {
        let (from, seq, digest) = (vote.signer(), vote.statement().seq, vote.statement().digest);
        let is_new = self.slots.get(seq).is_none_or(|slot| slot.prepare_of(from).is_none());
        if !self.count_prepare(vote, out) {
            return;
        }
        let proposal = self.slots.get(seq).and_then(Slot::proposal);
        if let Some(proposal) = proposal.filter(|proposal| is_new && proposal.statement().digest != digest) {
            show_proposal(proposal, from, out);
        }
        self.advance(seq, out);
    }

    /// A peer shows what the primary signed: evidence if the primary told us something else, news if it told us
    /// nothing.
    pub(crate) fn on_shown_proposal(&mut self, from: ReplicaId, vote: Signed<Prepare>, out: &mut Out) {
        let Prepare { view, seq, digest } = *vote.statement();
        if view != self.view() || !self.is_active() {
            return out.applied(Rule::IgnoreOtherView);
        }
        if !self.slots.keep(seq) || seq <= self.floor() {
            return out.applied(Rule::IgnoreOutsideWindow);
        }
        if self.accept_proposal(&vote, out) {
            if !self.batches.contain(digest) {
                out.hint(Target::One(from), Hint::Fetch(digest));
            }
            self.advance(seq, out);
        }
    }

    fn on_commit(&mut self, vote: Signed<Commit>, out: &mut Out) {
        let seq = vote.statement().seq;
        if let Err(equivocation) = self.slots.at(seq).count_commit(vote) {
            out.applied(Rule::IgnoreConflict);
            return self.evidence.accuse(Evidence::Commit(equivocation), out);
        }
        self.advance(seq, out);
    }

    /// Applies every rule whose condition holds at `seq`, until none does.
    pub(crate) fn advance(&mut self, seq: Seq, out: &mut Out) {
        if self.is_active() && self.floor() < seq && seq <= self.slots.high() {
            self.prepare(seq, out);
            self.note_prepared(seq, out);
            self.commit(seq, out);
        }
        let slot = self.slots.at(seq);
        if let Some(certificate) = slot.newly_committed(self.config.membership()) {
            out.applied(Rule::Committed);
            slot.note_committed(certificate);
            self.fetch_committed(seq, out);
        }
        self.execute_ready(out);
    }

    /// The PREPARE of a backup that has the proposal and its batch. [PBFT-OSDI99 §4.2]
    fn prepare(&mut self, seq: Seq, out: &mut Out) {
        let view = self.view();
        let Some(digest) = self.slots.get(seq).and_then(Slot::proposed) else { return };
        if !self.batches.contain(digest) || self.config.is_primary(view) {
            return;
        }
        let slot = self.slots.at(seq);
        if slot.is_decided_otherwise(digest) {
            return out.applied(Rule::KeepDecision);
        }
        if let Some(own) = slot.prepare_of(self.config.id()) {
            if own.statement().digest != digest {
                out.applied(Rule::KeepEarlierVow);
            }
            return;
        }
        let vote = self.config.sign(Prepare { view, seq, digest });
        if self.count_prepare(vote.clone(), out) {
            out.vow(Target::Others, Vow::Prepare(vote));
        }
    }

    /// prepared(m, v, n, i), durably. [PBFT-OSDI99 §4.2]
    fn note_prepared(&mut self, seq: Seq, out: &mut Out) {
        let view = self.view();
        let Some(slot) = self.slots.get(seq) else { return };
        let has_batch = slot.proposed().is_some_and(|digest| self.batches.contain(digest));
        let certificate = slot.newly_prepared(view, self.config.membership());
        let Some(certificate) = certificate.filter(|_| has_batch) else { return };
        out.applied(Rule::Prepared);
        out.remember(Fact::Prepared(certificate.clone()));
        self.slots.at(seq).note_prepared(certificate);
    }

    /// The COMMIT of a replica that holds the prepared certificate of this view: by now, or since before a crash
    /// that came between the two. [PBFT-OSDI99 §4.2]
    fn commit(&mut self, seq: Seq, out: &mut Out) {
        let view = self.view();
        let slot = self.slots.at(seq);
        let prepared = slot.prepared().map(|certificate| *certificate.statement());
        let Some(Prepare { digest, .. }) = prepared.filter(|prepared| prepared.view == view) else { return };
        if slot.commit_of(self.config.id()).is_some() {
            return;
        }
        if slot.is_decided_otherwise(digest) {
            return out.applied(Rule::KeepDecision);
        }
        let vote = self.config.sign(Commit { view, seq, digest });
        slot.count_commit(vote.clone()).expect("the first commit of our own in this view");
        out.vow(Target::Others, Vow::Commit(vote));
    }

    /// Everything this replica said about `seq` in its view, again: for a peer that lacks it.
    pub(crate) fn repeat_votes(&self, seq: Seq, to: Target, out: &mut Out) {
        let own = self.config.id();
        let Some(slot) = self.slots.get(seq).filter(|_| self.is_active()) else { return };
        if let Some(vote) = slot.prepare_of(own) {
            let is_proposal = slot.proposal() == Some(vote);
            match self.batches.stored(vote.statement().digest).filter(|_| is_proposal) {
                Some(batch) => out.vow(to, Vow::PrePrepare(PrePrepare::new(vote.clone(), batch.clone()))),
                // What a new view proposed again is in the new-view message, and may be the null request.
                None if is_proposal => out.hint(to, Hint::Proposal(vote.clone())),
                None => out.vow(to, Vow::Prepare(vote.clone())),
            }
        }
        if let Some(vote) = slot.commit_of(own) {
            out.vow(to, Vow::Commit(vote.clone()));
        }
    }

    /// Takes in the votes that were kept for this view, and forgets those of views left behind.
    pub(crate) fn take_early(&mut self, view: View, out: &mut Out) {
        self.early_votes.take(view).into_iter().for_each(|vote| self.on_vote(vote, out));
    }
}

/// A peer voted for something else, so one of us was lied to. Shows it what was signed to us: if the primary signed
/// both, that is proof.
fn show_proposal(proposal: &Signed<Prepare>, peer: ReplicaId, out: &mut Out) {
    out.applied(Rule::ShowProposal);
    out.hint(Target::One(peer), Hint::Proposal(proposal.clone()));
}
