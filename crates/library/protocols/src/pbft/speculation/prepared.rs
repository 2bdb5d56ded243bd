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
        let (view, ordered) = (self.view(), self.execution.ordered());
        let ahead = (1..).map(|count| ordered.plus(count)).zip(&self.speculation.ahead);
        let prepared = ahead.take_while(|(seq, (batch, _))| self.has_sent_commit(*seq, *batch)).count();
        for (count, (_, history)) in (1..).zip(&self.speculation.ahead).take(prepared) {
            let reported = self.speculation.reported.get_mut(&ordered.plus(count));
            let held = reported.filter(|it| (it.view, it.history) == (view, *history)).and_then(|it| it.held.as_mut());
            for reply in held.map(core::mem::take).unwrap_or_default() {
                out.applied(Rule::AnswerPrepared);
                out.reply(reply);
            }
        }
    }

    /// Whether this replica has sent COMMIT in its present view for this batch, alone or in a round.
    fn has_sent_commit(&self, seq: Seq, batch: Digest) -> bool {
        let proof = self.slots.get(seq).and_then(Slot::prepared);
        let Some(proof) = proof.filter(|proof| (proof.view(), proof.batch()) == (self.view(), batch)) else {
            return false;
        };
        let votes = proof.certificate().statement();
        let commit = self.slots.get(votes.seq).and_then(|slot| slot.commit_of(self.config.id()));
        commit.is_some_and(|commit| commit.statement().digest == votes.digest)
    }
}
