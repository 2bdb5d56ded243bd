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
use synod_kernel::{Batch, Digest, ReplicaId, Seq, Signed, Target, View};

impl Replica {
    /// A vote of one of the three phases.
    pub(crate) fn on_vote(&mut self, vow: Vow, out: &mut Out) {
        let Some((view, seq)) = vow.view_and_seq() else { return };
        // A vote can overtake the NEW-VIEW message of its view.
        let is_early = view > self.view() || (view == self.view() && !self.is_active());
        if is_early {
            self.keep_early(vow, out);
            return;
        }
        // A slot counts the votes of one view only, and a replica must not vote again in a view that it has left.
        if view < self.view() {
            out.applied(Rule::IgnoreOtherView);
            return;
        }
        // Without the upper bound, a faulty replica could fill the memory with slots. Up to the floor everything is
        // decided, and a faulty primary must not get votes for another batch there.
        if !self.slots.keeps(seq) || seq <= self.floor() {
            out.applied(Rule::IgnoreOutsideWindow);
            return;
        }
        match vow {
            Vow::PrePrepare(message) => self.on_pre_prepare(&message, out),
            Vow::Prepare(vote) => self.on_prepare(vote, out),
            Vow::Commit(vote) => self.on_commit(vote, out),
            Vow::Checkpoint(_) | Vow::ViewChange(_) | Vow::NewView(_) => {}
        }
    }

    /// Keeps a vote until its view is entered, if there is space. A vote that is dropped comes again in answer to this
    /// replica's progress reports.
    fn keep_early(&mut self, vow: Vow, out: &mut Out) {
        // A PRE-PREPARE that its view would refuse is not kept, which also bounds the bytes.
        if let Vow::PrePrepare(message) = &vow {
            let primary = self.config.primary(message.vote().statement().view);
            if message.vote().signer() != primary || self.config.is_oversized(message.batch()) {
                out.applied(Rule::IgnoreEarlyVote);
                return;
            }
        }
        let is_kept = self.early_votes.keep(vow, self.view.number());
        out.applied(if is_kept { Rule::KeepEarlyVote } else { Rule::IgnoreEarlyVote });
    }

    fn on_pre_prepare(&mut self, message: &PrePrepare, out: &mut Out) {
        let batch = message.batch();
        // A correct primary proposes the null request in O or in a hint, and never in a PRE-PREPARE.
        if batch.is_null() || self.config.is_oversized(batch) {
            out.applied(Rule::IgnoreBadBatch);
            return;
        }
        if self.accept_proposal(message.vote(), out) {
            self.receive_batch(message.vote().statement().seq, batch.clone(), out);
        }
    }

    /// Notes what the primary proposes. Returns false if the vote is not the primary's, or if the primary has signed
    /// another one for this number.
    pub(crate) fn accept_proposal(&mut self, vote: &Signed<Prepare>, out: &mut Out) -> bool {
        let Prepare { view, seq, digest } = *vote.statement();
        if vote.signer() != self.config.primary(view) {
            out.applied(Rule::IgnoreNotPrimary);
            return false;
        }
        // The proposal is also the primary's PREPARE. Counting it refuses a second proposal, and keeps the evidence.
        if !self.count_prepare(vote.clone(), out) {
            return false;
        }
        let slot = self.slots.at(seq);
        if slot.proposal().is_some() {
            // This is the same proposal again: a retransmission, perhaps with the batch that was missing.
            return true;
        }
        out.applied(Rule::AcceptPrePrepare);
        // With this record, a second proposal is refused and becomes evidence even after a restart.
        out.remember(Fact::Proposal(vote.clone()));
        slot.set_proposal(vote.clone());
        // PREPAREs can overtake the proposal, so votes for another batch may be here already.
        for dissenter in slot.dissenters(digest) {
            if dissenter != self.config.id() {
                show_proposal(vote, dissenter, out);
            }
        }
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
        let from = vote.signer();
        let Prepare { seq, digest, .. } = *vote.statement();
        // Only a peer's first vote is answered with the proposal, so that repeating a vote causes no further messages.
        let is_new = self.slots.get(seq).is_none_or(|slot| slot.prepare_of(from).is_none());
        if !self.count_prepare(vote, out) {
            return;
        }
        if is_new
            && let Some(proposal) = self.slots.get(seq).and_then(Slot::proposal)
            && proposal.statement().digest != digest
        {
            show_proposal(proposal, from, out);
        }
        self.advance(seq, out);
        self.repair(seq, digest, out);
    }

    /// A peer shows a proposal that the primary has signed. That is evidence if this replica has another proposal for
    /// the number, and otherwise counts as the proposal.
    pub(crate) fn on_shown_proposal(&mut self, from: ReplicaId, vote: Signed<Prepare>, out: &mut Out) {
        let Prepare { view, seq, digest } = *vote.statement();
        if view != self.view() || !self.is_active() {
            out.applied(Rule::IgnoreOtherView);
            return;
        }
        if !self.slots.keeps(seq) || seq <= self.floor() {
            out.applied(Rule::IgnoreOutsideWindow);
            return;
        }
        // The answer to a Fetch shows the proposal again, which must not lead to the next Fetch.
        let is_new = self.slots.at(seq).signed().is_none();
        if !self.accept_proposal(&vote, out) {
            return;
        }
        let slot = self.slots.at(seq);
        let has_contents = self.batches.contains(digest) || slot.round().is_some();
        if is_new && !has_contents && !slot.has_asked() {
            out.hint(Target::One(from), Hint::Fetch(digest));
        }
        self.advance(seq, out);
    }

    fn on_commit(&mut self, vote: Signed<Commit>, out: &mut Out) {
        let from = vote.signer();
        let Commit { seq, digest, .. } = *vote.statement();
        let is_new = self.slots.at(seq).commit_of(from).is_none();
        if let Err(equivocation) = self.slots.at(seq).count_commit(vote) {
            out.applied(Rule::IgnoreConflict);
            self.evidence.accuse(Evidence::Commit(equivocation), out);
            return;
        }
        self.advance(seq, out);
        self.repair(seq, digest, out);

        // If `advance` has left a strong quorum of commits unused, this replica does not know whether their digest is
        // that of a batch or of a round. It asks for both: for a batch with that digest, and for the peer's decisions.
        let Some(certificate) = self.slots.at(seq).newly_committed(self.config.membership()) else { return };
        let unknown = certificate.statement().digest;
        let is_first_notice = self.slots.at(seq).note_unknown(unknown);
        if is_first_notice {
            self.fetch_from_signers(&certificate, unknown, out);
        }
        // The answer can repeat this COMMIT, so asking on every repetition would make the two replicas talk without
        // end.
        if is_new {
            self.ask_for_help(Target::One(from), out);
        }
    }

    /// Applies every rule whose condition holds at `seq`, until none does.
    pub(crate) fn advance(&mut self, seq: Seq, out: &mut Out) {
        // A batch beyond the bounds gets no vote now, and this note has it tried again when it has come closer.
        self.postpone_if_beyond(seq);
        // A replica that speculates votes only for what it has accepted, so the acceptance comes first.
        self.accept(seq, out);
        self.count_votes(seq, out);
        // The votes for a round stand at its last number, and may have waited for the batch at this one.
        for last in self.slots.rounds_over(seq) {
            self.count_votes(last, out);
        }
        self.execute_ready(out);
    }

    /// Whether this replica takes part in what its view decides at this number.
    pub(crate) fn may_vote(&self, seq: Seq) -> bool {
        self.is_active() && self.floor() < seq && seq <= self.slots.high()
    }

    /// Takes the proposal at `seq` through the phases, as far as the votes allow.
    pub(super) fn count_votes(&mut self, seq: Seq, out: &mut Out) {
        if self.may_vote(seq) {
            self.prepare(seq, out);
            self.note_prepared(seq, out);
            self.commit(seq, out);
        }
        // A strong quorum of commits decides even where this replica may not vote, such as above its high watermark.
        self.note_committed(seq, out);
    }

    /// The batches that the proposal at `seq` names, with their numbers, if all of them are here.
    fn proposed_batches(&self, seq: Seq) -> Option<Vec<(Seq, Digest)>> {
        let slot = self.slots.get(seq)?;
        let batches = match slot.round() {
            Some(round) => round.batches().collect(),
            None => Vec::from([(seq, slot.signed()?)]),
        };
        let has_all = batches.iter().all(|(seq, digest)| self.has_batch_for(*seq, *digest));
        if has_all { Some(batches) } else { None }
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
        let lag_max = self.config.pipeline() + round;
        seq.plus(lag_max) <= self.execution.ordered() && seq <= self.view.max_s()
    }

    /// The PREPARE of a backup that has the proposal and its batches. [PBFT-OSDI99 §4.2]
    fn prepare(&mut self, seq: Seq, out: &mut Out) {
        let view = self.view();
        // The primary's proposal is its PREPARE already.
        if self.config.is_primary(view) || self.is_long_decided(seq) {
            return;
        }
        // The vote waits for the batches, or a digest could be decided whose batch no correct replica has.
        let Some(batches) = self.proposed_batches(seq) else { return };
        // A peer can prove a decision of a later view while this replica is still in an earlier one.
        if self.is_decided_otherwise(batches.iter().copied()) {
            out.applied(Rule::KeepDecision);
            return;
        }
        let slot = self.slots.at(seq);
        let Some(digest) = slot.signed() else { return };
        // A replica sends one PREPARE for a number in a view. After a restart, that vote comes from its log.
        if let Some(own) = slot.prepare_of(self.config.id()) {
            if own.statement().digest != digest {
                out.applied(Rule::KeepEarlierVow);
            }
            return;
        }
        // Without this check, one batch could get a certificate in the view in which all have accepted another batch.
        if self.config.speculates() && !self.has_accepted_all(&batches) {
            out.applied(Rule::KeepEarlierVow);
            return;
        }
        let vote = self.config.sign(Prepare { view, seq, digest });
        if self.count_prepare(vote.clone(), out) {
            self.note_own_prepare();
            self.send_vote(Vow::Prepare(vote), out);
        }
    }

    /// Whether this replica has accepted each of these batches at its number in the current view.
    fn has_accepted_all(&self, batches: &[(Seq, Digest)]) -> bool {
        let accepted_at = |seq: Seq| self.slots.get(seq)?.accepted_in(self.view());
        batches.iter().all(|&(seq, digest)| accepted_at(seq) == Some(digest))
    }

    /// prepared(m, v, n, i), durably. [PBFT-OSDI99 §4.2]
    fn note_prepared(&mut self, seq: Seq, out: &mut Out) {
        let Some(slot) = self.slots.get(seq) else { return };
        let Some(certificate) = slot.newly_prepared(self.view(), self.config.membership()) else { return };
        // Whoever shows a certificate in a view change has to hold its batches, because the new primary may need them.
        if self.proposed_batches(seq).is_none() {
            return;
        }
        out.applied(Rule::Prepared);
        self.send_if_collector(|| Hint::Prepares(certificate.clone()), out);
        // A round has a record for each batch. The record for `seq` comes last, and COMMIT depends on that one. So
        // after a crash either all records are there, or no COMMIT was sent.
        for proof in Certified::each(certificate, slot.round()) {
            let is_new = self.slots.at(proof.seq()).note_prepared(proof.clone());
            if is_new {
                out.remember(proof.into());
            }
        }
    }

    /// The COMMIT of a replica that holds the prepared certificate of this view. The certificate may be new, or come
    /// from the log after a crash between the certificate and the COMMIT. [PBFT-OSDI99 §4.2]
    fn commit(&mut self, seq: Seq, out: &mut Out) {
        let view = self.view();
        let Some(slot) = self.slots.get(seq) else { return };
        let Some(prepared) = slot.prepared() else { return };
        let has_voted = slot.commit_of(self.config.id()).is_some();
        // A certificate of an earlier view is kept for the next VIEW-CHANGE message, but allows no COMMIT in this view.
        if has_voted || prepared.view() != view {
            return;
        }
        // A round gets one COMMIT, at its last number.
        let Some(digest) = prepared.voted_here() else { return };
        let is_decided_otherwise = match prepared.round() {
            Some(round) => self.is_decided_otherwise(round.batches()),
            None => slot.is_decided_otherwise(digest),
        };
        if is_decided_otherwise {
            out.applied(Rule::KeepDecision);
            return;
        }
        let vote = self.config.sign(Commit { view, seq, digest });
        self.slots.at(seq).count_commit(vote.clone()).expect("the first commit of our own in this view");
        self.send_vote(Vow::Commit(vote), out);
    }

    /// committed-local(m, v, n, i). [PBFT-OSDI99 §4.2]
    fn note_committed(&mut self, seq: Seq, out: &mut Out) {
        let slot = self.slots.at(seq);
        let Some(certificate) = slot.newly_committed(self.config.membership()) else { return };
        let digest = certificate.statement().digest;
        let round = slot.round().filter(|round| round.digest() == digest).cloned();
        // Where there are rounds, only the batch itself shows that the digest is that of a batch.
        if round.is_none() && self.config.speculates() && !self.batches.contains(digest) {
            return;
        }
        out.applied(Rule::Committed);
        self.send_if_collector(|| Hint::Commits(certificate.clone()), out);
        for proof in Certified::each(certificate, round.as_ref()) {
            let seq = proof.seq();
            // Rounds can overlap, and a peer may have proved some of these batches already.
            if self.slots.at(seq).committed().is_none() {
                self.slots.at(seq).note_committed(proof);
                self.fetch_committed(seq, out);
            }
        }
    }

    /// Sends a peer again what this replica has sent about `seq` in its view, and the proposal if the peer may lack it.
    /// `batch` is the proposed batch, if that is to go along.
    pub(crate) fn repeat_votes(&self, seq: Seq, batch: Option<Batch>, to: Target, out: &mut Out) {
        if !self.is_active() {
            return;
        }
        let Some(slot) = self.slots.get(seq) else { return };
        let is_primary = self.is_active_primary();
        // An offer counts only on the primary's own connection, so no backup can repeat it.
        if is_primary
            && let Some(batch) = &batch
            && slot.offered() == Some(batch.digest())
        {
            out.hint(to, Hint::Offer { view: self.view(), seq, batch: batch.clone() });
        }

        // The primary's vote for a round travels together with that round.
        let has_proposed_round = is_primary && slot.round().is_some();
        // A backup passes the proposal on to other backups, because the primary may have kept it from them.
        let is_between_backups = !is_primary && to != Target::One(self.config.primary(self.view()));
        if (has_proposed_round || is_between_backups)
            && let Some(proposal) = slot.shown_proposal()
        {
            out.hint(to, proposal);
        }
        if !has_proposed_round {
            self.repeat_prepare(slot, batch, to, out);
        }

        if let Some(vote) = slot.commit_of(self.config.id()) {
            out.vow(to, Vow::Commit(vote.clone()));
        }
    }

    /// Sends this replica's PREPARE again, which is a PRE-PREPARE if it is the proposal.
    fn repeat_prepare(&self, slot: &Slot, batch: Option<Batch>, to: Target, out: &mut Out) {
        let Some(vote) = slot.prepare_of(self.config.id()) else { return };
        if slot.proposal() != Some(vote) {
            out.vow(to, Vow::Prepare(vote.clone()));
            return;
        }
        // The null request is not stored, and needs no copy.
        let is_signed = |batch: &Batch| batch.digest() == vote.statement().digest;
        match batch.filter(|batch| is_signed(batch) && self.batches.stored(batch.digest()).is_some()) {
            Some(batch) => out.vow(to, Vow::PrePrepare(PrePrepare::new(vote.clone(), batch))),
            None => out.hint(to, Hint::Proposal(vote.clone())),
        }
    }

    /// Takes in the votes that were kept for this view, and forgets those of views left behind.
    pub(crate) fn replay_early_votes(&mut self, view: View, out: &mut Out) {
        for vote in self.early_votes.take(view) {
            self.on_vote(vote, out);
        }
    }
}

/// Shows the primary's signed proposal to a peer that has voted for another batch. If the primary has signed that batch
/// as well, the peer then holds evidence against the primary.
fn show_proposal(proposal: &Signed<Prepare>, peer: ReplicaId, out: &mut Out) {
    out.applied(Rule::ShowProposal);
    out.hint(Target::One(peer), Hint::Proposal(proposal.clone()));
}
