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
use crate::pbft::speculation::round::Certified;
use crate::pbft::statement::{Commit, Prepare};
use alloc::vec::Vec;
use synod_kernel::descriptor::MAX_ROUND;
use synod_kernel::{Digest, ReplicaId, Seq, Signed, Target, View};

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
    pub(crate) fn accept_proposal(&mut self, vote: &Signed<Prepare>, out: &mut Out) -> bool {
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
    pub(crate) fn count_prepare(&mut self, vote: Signed<Prepare>, out: &mut Out) -> bool {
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
        self.repair(seq, digest, out);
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
        // The answer to a question shows the proposal again, which must not lead to the next question.
        let is_new = self.slots.at(seq).signed().is_none();
        if self.accept_proposal(&vote, out) {
            let slot = self.slots.at(seq);
            if is_new && !self.batches.contain(digest) && slot.round().is_none() && !slot.has_asked() {
                out.hint(Target::One(from), Hint::Fetch(digest));
            }
            self.advance(seq, out);
        }
    }

    fn on_commit(&mut self, vote: Signed<Commit>, out: &mut Out) {
        let (from, seq, digest) = (vote.signer(), vote.statement().seq, vote.statement().digest);
        let is_new = self.slots.at(seq).commit_of(from).is_none();
        if let Err(equivocation) = self.slots.at(seq).count_commit(vote) {
            out.applied(Rule::IgnoreConflict);
            return self.evidence.accuse(Evidence::Commit(equivocation), out);
        }
        self.advance(seq, out);
        self.repair(seq, digest, out);
        if let Some(certificate) = self.slots.at(seq).newly_committed(self.config.membership()) {
            // Something is committed of which this replica does not know whether it is a batch or a round.
            if self.slots.at(seq).note_unknown(certificate.statement().digest) {
                self.fetch_from_signers(&certificate, certificate.statement().digest, out);
            }
            if is_new {
                self.ask_for_help(Target::One(from), out);
            }
        }
    }

    /// Applies every rule whose condition holds at `seq`, until none does.
    pub(crate) fn advance(&mut self, seq: Seq, out: &mut Out) {
        self.postpone_if_beyond(seq);
        self.accept(seq, out);
        self.count_votes(seq, out);
        self.slots.rounds_over(seq).into_iter().for_each(|last| self.count_votes(last, out));
        self.execute_ready(out);
    }

    /// Whether this replica takes part in what its view decides at this number.
    pub(crate) fn may_vote(&self, seq: Seq) -> bool {
        self.is_active() && self.floor() < seq && seq <= self.slots.high()
    }

    pub(super) fn count_votes(&mut self, seq: Seq, out: &mut Out) {
        if self.may_vote(seq) {
            self.prepare(seq, out);
            self.note_prepared(seq, out);
            self.commit(seq, out);
        }
        self.note_committed(seq, out);
    }

    /// The batches that the proposal at `seq` names, with their numbers, if all of them are here.
    fn proposed_batches(&self, seq: Seq) -> Option<Vec<(Seq, Digest)>> {
        let slot = self.slots.get(seq)?;
        let batches = match slot.round() {
            Some(round) => round.batches().collect(),
            None => Vec::from([(seq, slot.signed()?)]),
        };
        batches.iter().all(|(seq, digest)| self.has_batch_for(*seq, *digest)).then_some(batches)
    }

    /// Whether another batch is committed at one of these numbers.
    fn is_decided_otherwise(&self, mut batches: impl Iterator<Item = (Seq, Digest)>) -> bool {
        batches.any(|(seq, digest)| self.slots.get(seq).is_some_and(|slot| slot.is_decided_otherwise(digest)))
    }

    /// Whether the view has begun with a batch that was decided so long ago that nobody needs new votes on it.
    ///
    /// Deviation: in [PBFT-OSDI99 §4.4] replicas vote again on all of O, which can be a whole window. Here they vote
    /// only on what others may not have committed yet. A replica that lags further gets the certificates by
    /// [retransmission](crate::pbft::catch_up::retransmission). Not to vote is always safe.
    fn is_long_decided(&self, seq: Seq) -> bool {
        // A correct replica that keeps up lags by the pipeline at most, and by the round that is being voted on.
        let round = if self.config.speculates() { self.config.checkpoint_interval().min(MAX_ROUND as u64) } else { 0 };
        seq.plus(self.config.pipeline() + round) <= self.execution.ordered() && seq <= self.view.max_s()
    }

    /// The PREPARE of a backup that has the proposal and its batches. [PBFT-OSDI99 §4.2]
    fn prepare(&mut self, seq: Seq, out: &mut Out) {
        let view = self.view();
        if self.config.is_primary(view) || self.is_long_decided(seq) {
            return;
        }
        let Some(batches) = self.proposed_batches(seq) else { return };
        if self.is_decided_otherwise(batches.iter().copied()) {
            return out.applied(Rule::KeepDecision);
        }
        let slot = self.slots.at(seq);
        let Some(digest) = slot.signed() else { return };
        if let Some(own) = slot.prepare_of(self.config.id()) {
            if own.statement().digest != digest {
                out.applied(Rule::KeepEarlierVow);
            }
            return;
        }
        let is_accepted =
            |&(seq, batch): &(Seq, Digest)| self.slots.get(seq).and_then(|slot| slot.accepted_in(view)) == Some(batch);
        if self.config.speculates() && !batches.iter().all(is_accepted) {
            return out.applied(Rule::KeepEarlierVow);
        }
        let vote = self.config.sign(Prepare { view, seq, digest });
        if self.count_prepare(vote.clone(), out) {
            self.note_own_prepare();
            self.cast(Vow::Prepare(vote), out);
        }
    }

    /// prepared(m, v, n, i), durably. [PBFT-OSDI99 §4.2]
    fn note_prepared(&mut self, seq: Seq, out: &mut Out) {
        let Some(slot) = self.slots.get(seq) else { return };
        let certificate = slot.newly_prepared(self.view(), self.config.membership());
        let Some(certificate) = certificate.filter(|_| self.proposed_batches(seq).is_some()) else { return };
        out.applied(Rule::Prepared);
        self.publish(|| Hint::Prepares(certificate.clone()), out);
        // The record for `seq` comes last, and COMMIT depends on that one: after a crash all are there, or no COMMIT.
        for proof in Certified::each(certificate, slot.round()) {
            if self.slots.at(proof.seq()).note_prepared(proof.clone()) {
                out.remember(proof.into());
            }
        }
    }

    /// The COMMIT of a replica that holds the prepared certificate of this view: by now, or since before a crash
    /// that came between the two. [PBFT-OSDI99 §4.2]
    fn commit(&mut self, seq: Seq, out: &mut Out) {
        let view = self.view();
        let Some(slot) = self.slots.get(seq).filter(|slot| slot.commit_of(self.config.id()).is_none()) else { return };
        let Some(prepared) = slot.prepared().filter(|prepared| prepared.view() == view) else { return };
        let Some(digest) = prepared.voted_here() else { return };
        let is_decided_otherwise = match prepared.round() {
            Some(round) => self.is_decided_otherwise(round.batches()),
            None => slot.is_decided_otherwise(digest),
        };
        if is_decided_otherwise {
            return out.applied(Rule::KeepDecision);
        }
        let vote = self.config.sign(Commit { view, seq, digest });
        self.slots.at(seq).count_commit(vote.clone()).expect("the first commit of our own in this view");
        self.cast(Vow::Commit(vote), out);
    }

    /// committed-local(m, v, n, i). [PBFT-OSDI99 §4.2]
    fn note_committed(&mut self, seq: Seq, out: &mut Out) {
        let slot = self.slots.at(seq);
        let Some(certificate) = slot.newly_committed(self.config.membership()) else { return };
        let digest = certificate.statement().digest;
        let round = slot.round().filter(|round| round.digest() == digest).cloned();
        // Where there are rounds, only the batch itself shows that the digest is that of a batch.
        if round.is_none() && self.config.speculates() && !self.batches.contain(digest) {
            return;
        }
        out.applied(Rule::Committed);
        self.publish(|| Hint::Commits(certificate.clone()), out);
        for proof in Certified::each(certificate, round.as_ref()) {
            let seq = proof.seq();
            if self.slots.at(seq).committed().is_none() {
                self.slots.at(seq).note_committed(proof);
                self.fetch_committed(seq, out);
            }
        }
    }

    /// Everything this replica said about `seq` in its view, again: for a peer that lacks it.
    pub(crate) fn repeat_votes(&self, seq: Seq, to: Target, out: &mut Out) {
        let own = self.config.id();
        let Some(slot) = self.slots.get(seq).filter(|_| self.is_active()) else { return };
        let offered = slot.offered().filter(|_| self.is_active_primary());
        if let Some(batch) = offered.and_then(|digest| self.batches.get(digest)) {
            out.hint(to, Hint::Offer { view: self.view(), seq, batch });
        }
        let has_proposed_round = self.is_active_primary() && slot.round().is_some();
        let is_passed_on = !self.is_active_primary() && to != Target::One(self.config.primary(self.view()));
        if let Some(proposal) = slot.shown_proposal().filter(|_| has_proposed_round || is_passed_on) {
            out.hint(to, proposal);
        }
        if let Some(vote) = slot.prepare_of(own).filter(|_| !has_proposed_round) {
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
