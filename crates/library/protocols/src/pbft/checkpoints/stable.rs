//! When a checkpoint is stable, and what is forgotten then. [PBFT-OSDI99 §4.3]
//!
//! A checkpoint is stable when a strong quorum has signed the same state, so at least f+1 correct replicas hold that
//! state. A replica moves its watermarks and discards its log only when it holds that state durably itself. It keeps
//! the stable state, through crashes too, until a later one is stable. No other state can be proved to replicas that
//! lag, and without their votes the next checkpoint may never become stable.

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
        // The others may have made this checkpoint stable before this replica had its state.
        let proof = self.checkpoints.take_proof(seq);
        let target = self.checkpoints.take_target();
        if let Some(proof) = proof {
            self.learn_stable(proof, out);
        }
        // If the target is still ahead, this makes it the target again.
        if let Some(target) = target {
            self.learn_stable(target, out);
        }
    }

    /// Announces our own state, unless another one was announced before.
    pub(crate) fn vow_checkpoint(&mut self, seq: Seq, state: Digest, out: &mut Out) {
        let vote = self.config.sign(Checkpoint { seq, state });
        if self.checkpoints.count(vote.clone()).is_err() {
            // A replica never contradicts its CHECKPOINT message, even if that state has turned out to be wrong.
            out.applied(Rule::KeepEarlierVow);
            return;
        }
        out.vow(Target::Others, Vow::Checkpoint(vote));
        self.note_stable(seq, out);
    }

    /// Another replica's CHECKPOINT.
    pub(crate) fn on_checkpoint(&mut self, vote: Signed<Checkpoint>, out: &mut Out) {
        let seq = vote.statement().seq;
        // Otherwise a faulty replica could make this one keep a tally for every number that it names.
        if !self.slots.keeps(seq) || !self.config.is_checkpoint(seq) {
            out.applied(Rule::IgnoreOutsideWindow);
            return;
        }
        if let Err(equivocation) = self.checkpoints.count(vote) {
            self.evidence.accuse(Evidence::Checkpoint(equivocation), out);
            return;
        }
        self.note_stable(seq, out);
    }

    fn note_stable(&mut self, seq: Seq, out: &mut Out) {
        if let Some(certificate) = self.checkpoints.certificate(seq, self.config.membership()) {
            self.learn_stable(certificate, out);
        }
    }

    /// A strong quorum vouches for a state. If this replica has the same state, its watermarks move. If it has another
    /// state, its own is wrong. If it has not come so far, it keeps the certificate.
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
                // The watermarks wait for our own state, or a crash would leave us with neither the log nor the state.
                if self.slots.keeps(seq) {
                    self.checkpoints.keep_proof(certificate.clone());
                }
                self.checkpoints.raise_target(certificate);
            }
        }
    }

    /// The checkpoint is stable and its state is durable here: forget what came before. [PBFT-OSDI99 §4.3]
    fn stabilize(&mut self, certificate: Certificate<Checkpoint>, out: &mut Out) {
        let seq = certificate.statement().seq;
        out.applied(Rule::StableCheckpoint);
        // The slots below the new low watermark go, but their decisions stay for a while for replicas that lag.
        for slot in self.slots.move_to(certificate.clone()) {
            if let Some(proof) = slot.committed()
                && let Some(batch) = self.batches.get(proof.batch())
            {
                self.history.keep((proof.clone(), batch), self.config.history_bytes());
            }
        }
        self.checkpoints.forget_below(seq);
        // This comes after the history has taken its batches, and before the rewrite, which logs every batch that is
        // left.
        self.forget_batches();
        self.history.keep_stable(certificate);
        // O may reach beyond the numbers that were kept until now.
        self.adopt_proposals();
        self.compact(out);
        // This follows the rewrite, so the gate holds it until the new log is durable. A crash before that brings the
        // previous stable checkpoint back, whose state must still be there.
        out.assign(Task::Discard { before: seq });
        // Numbers that were beyond the window are within it now.
        for seq in self.slots.seqs() {
            self.advance(seq, out);
        }
        self.execute_ready(out);
    }
}
