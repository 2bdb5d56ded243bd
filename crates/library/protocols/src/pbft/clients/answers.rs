//! What clients are answered: once for each request that is executed, and again, as far as their shares go.
//!
//! Where a result is large, the client named the replica that sends it, and the others vouch for its digest.
//! [PBFT-TOCS02 "digest replies"]

use crate::clients::{Asked, OrderedAgain, sign_answers};
use crate::pbft::replica::{Out, Replica};
use alloc::vec::Vec;
use synod_kernel::reply::AcceptedIn;
use synod_kernel::{AnswerKind, Batch, Digest, Executed, ExecutionOutcome, Reply, Request};

impl Replica {
    /// Answers the requests of a batch that was executed, with one signature, and stops waiting for them. If the batch
    /// was answered early after this `history`, a client that asked for that gets a signed answer when it asks again.
    pub(crate) fn answer_batch(
        &mut self,
        batch: Option<&Batch>,
        outcomes: Vec<Executed>,
        history: Option<Digest>,
        out: &mut Out,
    ) {
        let (own, view, requests) = (self.config.id(), self.view(), batch.map_or(&[][..], Batch::requests));
        let asked: Vec<Asked> = outcomes.iter().map(|outcome| self.requests.backlog.asked(&outcome.request)).collect();
        for outcome in &outcomes {
            self.note_outcome(outcome, out);
        }
        let (mut to_sign, mut owed) = (Vec::new(), Vec::new());
        for (index, (outcome, asked)) in outcomes.into_iter().zip(asked).enumerate() {
            let is_content = |request: &&Request| {
                request.asks_for() != AnswerKind::Signed
                    && (outcome.fate, asked) == (ExecutionOutcome::Executed, Asked::Elsewhere)
            };
            if let Some((request, history)) = requests.get(index).filter(is_content).zip(history) {
                let Executed { request: key, seq, result, .. } = outcome;
                let accepted = AcceptedIn { view, history };
                self.answers.keep(request, Reply::speculative(own, accepted, key, seq, result));
            } else {
                owed.push((requests.get(index), outcome.fate, asked));
                to_sign.push(outcome);
            }
        }
        for (reply, (request, execution, asked)) in sign_answers(to_sign, view, &self.config).into_iter().zip(owed) {
            match request {
                None => out.reply(reply),
                Some(request) if execution == ExecutionOutcome::Executed => {
                    self.answers.keep(request, reply.clone());
                    out.reply(if request.replier().includes(own) { reply } else { reply.abridged() });
                }
                Some(request) => {
                    let again = OrderedAgain { request, execution, asked };
                    self.answers.answer_ordered_again(again, reply, &self.config, out);
                }
            }
        }
    }
}
