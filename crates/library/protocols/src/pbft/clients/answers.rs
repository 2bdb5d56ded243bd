//! What clients are answered: once for each request that is executed, and again, as far as their shares go.
//!
//! Where a result is large, the client named the replica that sends it, and the others vouch for its digest.
//! [PBFT-TOCS02 "digest replies"]

use crate::clients::{Asked, sign_answers};
use crate::pbft::replica::{Out, Replica};
use alloc::vec::Vec;
use synod_kernel::{AnswerKind, Batch, Executed, ExecutionOutcome};

impl Replica {
    /// Answers the requests of a batch that was executed, with one signature, and stops waiting for them. If the
    /// batch `was_answered` early, a client that asked for that gets the signed answer only when it asks again.
    pub(crate) fn answer_batch(
        &mut self,
        batch: Option<&Batch>,
        outcomes: Vec<Executed>,
        was_answered: bool,
        out: &mut Out,
    ) {
        let of_outcome = |outcome: &Executed| (outcome.fate, self.requests.backlog.asked(&outcome.request));
        let executions: Vec<(ExecutionOutcome, Asked)> = outcomes.iter().map(of_outcome).collect();
        outcomes.iter().for_each(|outcome| self.stop_waiting_for(outcome, out));
        let view = self.view();
        let replies = sign_answers(outcomes, view, &self.config);
        for (index, (reply, (execution, asked))) in replies.into_iter().zip(executions).enumerate() {
            let Some(request) = batch.and_then(|batch| batch.requests().get(index)) else {
                out.reply(reply);
                continue;
            };
            if execution == ExecutionOutcome::Executed {
                self.answers.keep(request, reply.clone());
                if was_answered && request.asks_for() != AnswerKind::Signed && asked == Asked::Elsewhere {
                    continue;
                }
                let is_in_full = request.replier().includes(self.config.id());
                out.reply(if is_in_full { reply } else { reply.abridged() });
            } else {
                self.answers.answer_ordered_again(request, execution, asked, reply, view, out);
            }
        }
    }
}
