//! Answers when prepared, which need only a strong quorum of replicas. [PBFT-OSDI99 §5.1.2 "tentative execution"]
//!
//! A replica gives such an answer once it has sent COMMIT, in its present view, for the batch and for every batch
//! before it that is not committed. So the answer stands for these COMMIT messages, and a client that has the answers
//! of a strong quorum with one view and one history knows what a replica knows from a commit certificate.

use crate::pbft::normal::slot::Slot;
use crate::pbft::replica::{Out, Replica};
use crate::pbft::rule::Rule;
use synod_kernel::{Digest, Seq};

impl Replica {
    /// Gives the answers that were held back for the batches that are prepared by now, without gaps.
    pub(crate) fn answer_prepared(&mut self, out: &mut Out) {
        let view = self.view();
        let mut seq = self.execution.ordered();
        for speculated in &self.speculation.ahead {
            seq = seq.next();
            // The results of later batches depend on this batch, which a view change could still replace.
            if !self.has_sent_commit(seq, speculated.batch) {
                break;
            }
            let Some(reported) = self.speculation.reported.get_mut(&seq) else { continue };
            // The service may have reported this number for an earlier view, or for a batch that was replaced.
            if reported.view != view || reported.history != speculated.history {
                continue;
            }
            let Some(held) = &mut reported.held else { continue };
            for reply in core::mem::take(held) {
                out.applied(Rule::AnswerPrepared);
                out.reply(reply);
            }
        }
    }

    /// Whether this replica has sent COMMIT in its present view for this batch, alone or in a round.
    fn has_sent_commit(&self, seq: Seq, batch: Digest) -> bool {
        let Some(proof) = self.slots.get(seq).and_then(Slot::prepared) else { return false };
        if proof.view() != self.view() || proof.batch() != batch {
            return false;
        }
        // The COMMIT for a round stands at the round's last number, and names the round's digest.
        let votes = proof.certificate().statement();
        let commit = self.slots.get(votes.seq).and_then(|slot| slot.commit_of(self.config.id()));
        commit.is_some_and(|commit| commit.statement().digest == votes.digest)
    }
}
