//! What a replica that lags is sent: the proof of the view, evidence, proofs of checkpoints, decisions and votes.
//! [PBFT-TOCS02]

use super::history::Decision;
use crate::decisions::weight;
use crate::pbft::message::{Hint, Progress, Vow};
use crate::pbft::replica::{Out, Replica};
use crate::pbft::rule::Rule;
use crate::pbft::speculation::round::Certified;
use crate::pbft::statement::Commit;
use crate::pbft::view_change::view::Mode;
use alloc::boxed::Box;
use alloc::vec::Vec;
use synod_kernel::allowance::Rationed;
use synod_kernel::{Batch, Certificate, Encode, ReplicaId, Seq, Target};

/// Sequence numbers about which one progress report is answered, at most: so many that waiting for the next answer is a
/// small part of the time that these take.
const HELP_MAX: usize = 128;
/// Bytes of decided batches in the answer to one progress report, and of proposed ones, at most, although one batch
/// always goes. Batches can be lost on the way, and a replica that starts gets its first answer from every peer.
const HELP_BYTES_MAX: usize = 2 << 20;
/// Sequence numbers without a decision about which votes are repeated, at most: they are those in flight.
const VOTES_MAX: usize = 32;
/// What repeating the votes for one sequence number costs besides the batch, about, in bytes.
const VOTES_BYTES: usize = 512;
/// The bytes of one signature in a certificate, with the number of its signer.
const SIGNATURE_BYTES: usize = 66;
/// Proofs of checkpoints that were stable, in the answer to one progress report, at most.
const STABLE_MAX: usize = 4;

impl Replica {
    /// Gives a peer what it lacks by its own progress report, as far as its allowances go.
    pub(crate) fn help_peer(&mut self, from: ReplicaId, theirs: Progress, out: &mut Out) {
        if self.help.allows(from, Rationed::Proofs) {
            self.help_with_proofs(from, &theirs, out);
        } else {
            out.applied(Rule::DeferHelp);
        }
        // In a busy cluster every report is a little behind, although what its author lacks is on its way already.
        if !theirs.stuck {
            return;
        }
        // The peer keeps nothing beyond two windows above its stable checkpoint.
        let last = theirs.stable.plus(2 * self.config.window());
        // If the first decision that the peer lacks is no longer here, the peer has to fetch the state instead.
        let next = theirs.ordered.plus(1);
        if next > self.slots.low() || self.history.decision(next).is_some() {
            self.help_with_decisions(from, &theirs, last, out);
        }
    }

    /// The proofs that a peer lacks. They go together, so that none of them keeps the others from a peer in debt.
    fn help_with_proofs(&mut self, from: ReplicaId, theirs: &Progress, out: &mut Out) {
        if let Some(evidence) = self.evidence.news_for(from, theirs.accused) {
            self.help.send(from, Rationed::Proofs, Hint::Evidence(Box::new(evidence.clone())), out);
        }
        self.help_with_view(from, theirs, out);
        // Without these proofs the peer's window would not move, and it would have no room for further decisions.
        if theirs.stuck {
            self.help_with_checkpoints(from, theirs, out);
        }
    }

    /// The proof of our view, or our view-change message if we are between views.
    fn help_with_view(&mut self, from: ReplicaId, theirs: &Progress, out: &mut Out) {
        match self.view.mode() {
            Mode::Normal => {
                let is_behind = theirs.view < self.view() || (theirs.view == self.view() && !theirs.active);
                if is_behind && let Some(message) = self.view.proof() {
                    self.help.send(from, Rationed::Proofs, Hint::NewView(message.clone()), out);
                }
            }
            // A peer in an earlier view needs the suspicions to leave, and a peer that has left needs a strong quorum.
            Mode::ViewChange(_) if theirs.view <= self.view() => {
                // A replica that has forgotten votes is between views without a view-change message.
                let Some(justified) = self.own_view_change().cloned() else {
                    out.applied(Rule::IgnoreUnwanted);
                    return;
                };
                self.help.charge(from, Rationed::Proofs, justified.to_bytes().len());
                out.vow(Target::One(from), Vow::ViewChange(justified));
            }
            Mode::ViewChange(_) => {}
        }
    }

    /// Proofs of checkpoints: those that the peer will come to next, and the newest, which it may fetch.
    fn help_with_checkpoints(&mut self, from: ReplicaId, theirs: &Progress, out: &mut Out) {
        let soon = theirs.ordered.plus(HELP_MAX as u64);
        let mut proofs: Vec<&Certificate<_>> = self.history.stable(theirs.stable, soon).take(STABLE_MAX).collect();
        if let Some(newest) = self.slots.stable()
            && newest.statement().seq > theirs.stable
            && !proofs.contains(&newest)
        {
            proofs.push(newest);
        }
        for proof in proofs {
            self.help.send(from, Rationed::Proofs, Hint::Stable(proof.clone()), out);
        }
        // Our own CHECKPOINT messages may have been lost, and their checkpoints may not become stable without them.
        for vote in self.checkpoints.votes_of(self.config.id()) {
            self.help.charge(from, Rationed::Proofs, VOTES_BYTES);
            out.vow(Target::One(from), Vow::Checkpoint(vote.clone()));
        }
    }

    /// Decisions, and votes where nothing is decided, from the first sequence number that the peer lacks on.
    fn help_with_decisions(&mut self, from: ReplicaId, theirs: &Progress, last: Seq, out: &mut Out) {
        let seqs = self.known_seqs(theirs.ordered.plus(1), last);
        let end = seqs.last().copied();
        // A decision holds in every view, but a vote helps only a peer that is in the same view.
        let can_use_votes = theirs.view == self.view() && theirs.active;
        let mut bytes = 0;
        let mut proposed_bytes = 0;
        let mut votes = 0;
        for seq in seqs {
            if bytes >= HELP_BYTES_MAX {
                return;
            }
            if let Some((proof, batch)) = self.decision(seq) {
                if !self.help.allows_decision(from, seq) {
                    out.applied(Rule::DeferHelp);
                    return;
                }
                bytes += weight(&batch);
                let signatures = proof.certificate().signers().count();
                self.help.note_decision(from, seq, weight(&batch) + signatures * SIGNATURE_BYTES);
                // The last decision of an answer is marked, so that the peer asks for more without waiting for a timer.
                let is_last = bytes >= HELP_BYTES_MAX || Some(seq) == end;
                out.hint(Target::One(from), Hint::decided(proof, batch, is_last));
            } else if can_use_votes && votes < VOTES_MAX && self.help.allows(from, Rationed::Votes) {
                votes += 1;
                self.help.charge(from, Rationed::Votes, VOTES_BYTES);
                // A peer that gets a proposal without its batch can still fetch that, from any replica.
                let may_send_batch = proposed_bytes < HELP_BYTES_MAX && self.help.allows(from, Rationed::Batches);
                let batch = if may_send_batch { self.proposed_batch(seq) } else { None };
                if let Some(batch) = &batch {
                    proposed_bytes += weight(batch);
                    self.help.charge(from, Rationed::Batches, weight(batch));
                }
                self.repeat_votes(seq, batch, Target::One(from), out);
            }
        }
    }

    /// A peer proves that a batch is committed, in whatever view. `helper` is that peer if it may have more decisions.
    pub(crate) fn on_decided(
        &mut self,
        proof: Certified<Commit>,
        batch: Batch,
        helper: Option<ReplicaId>,
        out: &mut Out,
    ) {
        let seq = proof.seq();
        if !self.slots.keeps(seq) || seq <= self.execution.ordered() {
            out.applied(Rule::IgnoreUnwanted);
            return;
        }
        out.applied(Rule::LearnDecision);
        self.slots.at(seq).note_committed(proof);
        if let Some(helper) = helper {
            self.peers.note_helper(helper, seq);
        }
        self.receive_batch(seq, batch, out);
    }

    /// The sequence numbers from `first` to `last` that something may be known about here, [`HELP_MAX`] at most.
    fn known_seqs(&self, first: Seq, last: Seq) -> Vec<Seq> {
        let mut seqs = Vec::new();
        // Up to h there are no slots, but the history may have a decision at any number.
        let mut seq = first;
        while seq <= last.min(self.slots.low()) && seqs.len() < HELP_MAX {
            seqs.push(seq);
            seq = seq.next();
        }
        let kept = self.slots.range(first..).map(|(seq, _)| seq).take_while(|seq| *seq <= last);
        seqs.extend(kept.take(HELP_MAX - seqs.len()));
        seqs
    }

    /// The batch that goes with this replica's votes, which it does only if this replica is the primary.
    fn proposed_batch(&self, seq: Seq) -> Option<Batch> {
        if !self.config.is_primary(self.view()) {
            return None;
        }
        self.batches.get(self.slots.get(seq)?.proposed()?)
    }

    fn decision(&self, seq: Seq) -> Option<Decision> {
        let Some(slot) = self.slots.get(seq) else { return self.history.decision(seq) };
        let proof = slot.committed()?.clone();
        let batch = self.batches.get(proof.batch())?;
        Some((proof, batch))
    }
}
