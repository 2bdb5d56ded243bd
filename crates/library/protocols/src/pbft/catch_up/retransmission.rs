//! What a replica that lags is sent: the proof of the view, evidence, proofs of checkpoints, decisions and votes.
//! [PBFT-TOCS02]

use super::history::Decision;
use crate::decisions::weight;
use crate::pbft::message::{Hint, Progress, Vow};
use crate::pbft::normal::slot::Slot;
use crate::pbft::replica::{Out, Replica};
use crate::pbft::rule::Rule;
use crate::pbft::speculation::round::Certified;
use crate::pbft::statement::Commit;
use crate::pbft::view_change::view::Mode;
use alloc::boxed::Box;
use alloc::vec::Vec;
use synod_kernel::{Batch, Certificate, Encode, ReplicaId, Seq, Target};

/// Sequence numbers about which one progress report is answered, at most: so many that waiting for the next answer is a
/// small part of the time that these take.
const HELP_MAX: usize = 128;
/// Bytes of decided batches in the answer to one progress report, at most (one batch always goes): some of them can be
/// lost on the way where nobody else's are, and a replica that starts gets its first answer from every peer.
const HELP_BYTES_MAX: usize = 2 << 20;
/// Sequence numbers without a decision about which votes are repeated, at most: they are those in flight.
const VOTES_MAX: usize = 32;
/// What repeating the votes for one sequence number costs besides the batch, about, in bytes.
const VOTES_BYTES: usize = 512;
/// Proofs of checkpoints that were stable, in the answer to one progress report, at most.
const STABLE_MAX: usize = 4;

impl Replica {
    /// Gives a peer what it lacks by its own progress report, out of its share.
    pub(crate) fn help_peer(&mut self, from: ReplicaId, theirs: Progress, out: &mut Out) {
        if self.help.defer(from, theirs, out) {
            return;
        }
        if let Some(evidence) = self.evidence.news_for(from, theirs.accused) {
            self.help.send(from, Hint::Evidence(Box::new(evidence.clone())), out);
        }
        self.help_with_view(from, &theirs, out);
        if !theirs.stuck {
            return;
        }
        self.help_with_checkpoints(from, &theirs, out);
        // What is beyond that, the peer does not keep.
        let last = theirs.stable.plus(2 * self.config.window());
        let next = theirs.ordered.plus(1);
        if next > self.slots.low() || self.history.decision(next).is_some() {
            self.help_with_decisions(from, &theirs, last, out);
        }
    }

    /// The proof of our view, or our view-change message if we are between views.
    fn help_with_view(&mut self, from: ReplicaId, theirs: &Progress, out: &mut Out) {
        let is_behind = theirs.view < self.view() || (theirs.view == self.view() && !theirs.active);
        match (self.view.mode(), self.view.proof()) {
            (Mode::Normal, Some(message)) if is_behind => {
                self.help.send(from, Hint::NewView(message.clone()), out);
            }
            (Mode::ViewChange(_), _) if theirs.view <= self.view() => match self.own_view_change().cloned() {
                Some(justified) => {
                    self.help.charge(from, justified.to_bytes().len());
                    out.vow(Target::One(from), Vow::ViewChange(justified));
                }
                None => out.applied(Rule::IgnoreUnwanted),
            },
            (Mode::Normal | Mode::ViewChange(_), _) => {}
        }
    }

    /// Proofs of checkpoints: those that the peer will come to next, and the newest, which it may fetch.
    fn help_with_checkpoints(&mut self, from: ReplicaId, theirs: &Progress, out: &mut Out) {
        let soon = theirs.ordered.plus(HELP_MAX as u64);
        let mut proofs: Vec<&Certificate<_>> = self.history.stable(theirs.stable, soon).take(STABLE_MAX).collect();
        let newest = self.slots.stable().filter(|stable| stable.statement().seq > theirs.stable);
        proofs.extend(newest.filter(|newest| !proofs.contains(newest)));
        proofs.into_iter().for_each(|proof| self.help.send(from, Hint::Stable(proof.clone()), out));
        for vote in self.checkpoints.votes_of(self.config.id()) {
            self.help.charge(from, VOTES_BYTES);
            out.vow(Target::One(from), Vow::Checkpoint(vote.clone()));
        }
    }

    /// Decisions, and votes where nothing is decided, from the first sequence number that the peer lacks on.
    fn help_with_decisions(&mut self, from: ReplicaId, theirs: &Progress, last: Seq, out: &mut Out) {
        let seqs = self.lacking(theirs.ordered.plus(1), last);
        let (mut bytes, mut votes) = (0, 0);
        let end = seqs.last().copied();
        for seq in seqs {
            match self.decision(seq) {
                Some((proof, batch)) if bytes < HELP_BYTES_MAX && self.help.has_share(from) => {
                    bytes += weight(&batch);
                    self.help.charge(from, weight(&batch));
                    let more = bytes >= HELP_BYTES_MAX || Some(seq) == end || !self.help.has_share(from);
                    out.hint(Target::One(from), Hint::decided(proof, batch, more));
                }
                Some(_) => return,
                None if theirs.view == self.view()
                    && theirs.active
                    && votes < VOTES_MAX
                    && self.help.has_share(from) =>
                {
                    votes += 1;
                    self.help.charge(from, VOTES_BYTES + self.proposal_bytes(seq));
                    self.repeat_votes(seq, Target::One(from), out);
                }
                None => {}
            }
        }
    }

    /// A peer proves that a batch is committed: views do not matter any more. If it has more of them, it is the helper.
    pub(crate) fn on_decided(
        &mut self,
        proof: Certified<Commit>,
        batch: Batch,
        helper: Option<ReplicaId>,
        out: &mut Out,
    ) {
        let seq = proof.seq();
        if !self.slots.keep(seq) || seq <= self.execution.ordered() {
            return out.applied(Rule::IgnoreUnwanted);
        }
        out.applied(Rule::LearnDecision);
        self.slots.at(seq).note_committed(proof);
        if let Some(helper) = helper {
            self.peers.note_helper(helper, seq);
        }
        self.bring_batch(seq, batch, out);
    }

    /// The sequence numbers from `first` to `last` that something may be known about here, [`HELP_MAX`] at most.
    fn lacking(&self, first: Seq, last: Seq) -> Vec<Seq> {
        let mut seqs = Vec::new();
        let mut seq = first;
        while seq <= last.min(self.slots.low()) && seqs.len() < HELP_MAX {
            seqs.push(seq);
            seq = seq.next();
        }
        let kept = self.slots.range(first..).map(|(seq, _)| seq).take_while(|seq| *seq <= last);
        seqs.extend(kept.take(HELP_MAX - seqs.len()));
        seqs
    }

    /// What our own proposal takes, which goes with our votes, in bytes.
    fn proposal_bytes(&self, seq: Seq) -> usize {
        let own = self.slots.get(seq).filter(|_| self.config.is_primary(self.view()));
        own.and_then(Slot::proposed).and_then(|digest| self.batches.stored(digest)).map_or(0, weight)
    }

    fn decision(&self, seq: Seq) -> Option<Decision> {
        let Some(slot) = self.slots.get(seq) else { return self.history.decision(seq) };
        let proof = slot.committed()?.clone();
        let batch = self.batches.get(proof.batch())?;
        Some((proof, batch))
    }
}
