//! When a checkpoint is stable, and what is forgotten then. [PBFT-OSDI99 §4.3]
//!
//! A checkpoint is stable when a strong quorum signed the same state. A replica moves its watermarks only when it
//! holds that state durably itself: then at least f+1 correct replicas hold it, and what came before may go. The stable
//! state itself is kept, through crashes too, until a later one is stable: it is the only one that can be proved to
//! replicas that lag, and without their votes the next checkpoint may never become stable.

use crate::pbft::evidence::Evidence;
use crate::pbft::message::Vow;
use crate::pbft::replica::{Out, Replica};
use crate::pbft::rule::Rule;
use crate::pbft::statement::Checkpoint;
use synod_kernel::{Certificate, Digest, Seq, Signed, Target, Task};

impl Replica {
    /// Our own state at a checkpoint is durable: say so. [PBFT-OSDI99 §4.3]
    pub(crate) fn on_checkpoint_taken(&mut self, seq: Seq, state: Digest, out: &mut Out) {
        self.checkpoints.note_durable(seq, state);
        if seq > self.slots.low() {
            self.vow_checkpoint(seq, state, out);
        }
        let proof = self.checkpoints.take_proof(seq);
        let target = self.checkpoints.take_target();
        for certificate in proof.into_iter().chain(target) {
            self.learn_stable(certificate, out);
        }
    }

    /// Announces our own state, unless another one was announced before.
    pub(crate) fn vow_checkpoint(&mut self, seq: Seq, state: Digest, out: &mut Out) {
        let vote = self.config.sign(Checkpoint { seq, state });
        match self.checkpoints.count(vote.clone()) {
            Ok(()) => {
                out.vow(Target::Others, Vow::Checkpoint(vote));
                self.note_stable(seq, out);
            }
            Err(_) => out.applied(Rule::KeepEarlierVow),
        }
    }

    /// Another replica's CHECKPOINT.
    pub(crate) fn on_checkpoint(&mut self, vote: Signed<Checkpoint>, out: &mut Out) {
        let seq = vote.statement().seq;
        if !self.slots.keep(seq) || !self.config.is_checkpoint(seq) {
            return out.applied(Rule::IgnoreOutsideWindow);
        }
        if let Err(equivocation) = self.checkpoints.count(vote) {
            return self.evidence.accuse(Evidence::Checkpoint(equivocation), out);
        }
        self.note_stable(seq, out);
    }

    fn note_stable(&mut self, seq: Seq, out: &mut Out) {
        if let Some(certificate) = self.checkpoints.certificate(seq, self.config.membership()) {
            self.learn_stable(certificate, out);
        }
    }

    /// A strong quorum vouches for a state. If it is ours too, the watermarks move; if we are not there yet, we know
    /// where to go; if ours is another, ours is wrong.
    pub(crate) fn learn_stable(&mut self, certificate: Certificate<Checkpoint>, out: &mut Out) {
        let Checkpoint { seq, state } = *certificate.statement();
        if seq <= self.slots.low() {
            return;
        }
        match self.checkpoints.durable(seq) {
            Some(own) if own == state => self.stabilize(certificate, out),
            Some(_) => {
                out.applied(Rule::Diverged);
                self.replace_wrong_state(certificate, out);
            }
            None => {
                if self.slots.keep(seq) {
                    self.checkpoints.keep_proof(certificate.clone());
                }
                self.checkpoints.aim_at(certificate);
            }
        }
    }

    /// The checkpoint is stable and its state is durable here: forget what came before. [PBFT-OSDI99 §4.3]
    fn stabilize(&mut self, certificate: Certificate<Checkpoint>, out: &mut Out) {
        let seq = certificate.statement().seq;
        out.applied(Rule::StableCheckpoint);
        for slot in self.slots.move_to(certificate.clone()) {
            let decision = slot.committed().cloned();
            let decision = decision.and_then(|proof| Some((self.batches.get(proof.batch())?, proof)));
            if let Some((batch, proof)) = decision {
                self.history.keep((proof, batch), self.config.history_bytes());
            }
        }
        self.checkpoints.forget_below(seq);
        self.forget_batches();
        self.history.keep_stable(certificate);
        self.adopt_proposals();
        self.compact(out);
        out.assign(Task::Discard { before: seq });
        // Numbers that were beyond the window are within it now.
        self.slots.seqs().into_iter().for_each(|seq| self.advance(seq, out));
        self.execute_ready(out);
    }
}
