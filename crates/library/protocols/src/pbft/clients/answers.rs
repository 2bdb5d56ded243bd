//! What clients are answered: once for each request that is executed, and again, as far as their shares go.
//!
//! Where a result is large, the client named the replica that sends it, and the others vouch for its digest.
//! [PBFT-TOCS02 "digest replies"]

use crate::clients::{Asked, OrderedAgain, sign_answers};
use crate::pbft::replica::{Out, Replica};
use alloc::vec::Vec;
use synod_kernel::reply::AcceptedIn;
use synod_kernel::{AnswerKind, Batch, Digest, Executed, ExecutionOutcome, Reply, Request};

/// What has to be known about a request to send its signed answer.
struct Owed<'a> {
    /// None if the batch is no longer here.
    request: Option<&'a Request>,
    execution: ExecutionOutcome,
    asked: Asked,
}

impl Replica {
    /// Answers the requests of a batch that was executed, with one signature, and stops waiting for them. `history` is
    /// that of the batch's early answers, if it has had any.
    pub(crate) fn answer_batch(
        &mut self,
        batch: Option<&Batch>,
        outcomes: Vec<Executed>,
        history: Option<Digest>,
        out: &mut Out,
    ) {
        let own = self.config.id();
        let view = self.view();
        let requests = batch.map_or(&[][..], Batch::requests);
        // This is read first, because the backlog forgets a request when it learns of the outcome.
        let asked: Vec<Asked> = outcomes.iter().map(|outcome| self.requests.backlog.asked(&outcome.request)).collect();
        for outcome in &outcomes {
            self.note_outcome(outcome, out);
        }

        let mut to_sign = Vec::new();
        let mut owed = Vec::new();
        for (index, (outcome, asked)) in outcomes.into_iter().zip(asked).enumerate() {
            let request = requests.get(index);
            // A client that has had its early answer, and has not asked this replica again, needs no signature now. The
            // answer is kept, and is signed if the client does ask again.
            if let Some(history) = history
                && let Some(request) = request
                && request.asks_for() != AnswerKind::Signed
                && outcome.fate == ExecutionOutcome::Executed
                && asked == Asked::Elsewhere
            {
                let Executed { request: key, seq, result, .. } = outcome;
                let accepted = AcceptedIn { view, history };
                self.answers.keep(request, Reply::speculative(own, accepted, key, seq, result));
            } else {
                owed.push(Owed { request, execution: outcome.fate, asked });
                to_sign.push(outcome);
            }
        }

        let replies = sign_answers(to_sign, view, &self.config);
        for (reply, owed) in replies.into_iter().zip(owed) {
            self.send_signed_answer(reply, owed, out);
        }
    }

    fn send_signed_answer(&mut self, reply: Reply, Owed { request, execution, asked }: Owed<'_>, out: &mut Out) {
        let Some(request) = request else {
            out.reply(reply);
            return;
        };
        if execution != ExecutionOutcome::Executed {
            // A faulty primary can order an old request again and again, which must not have large results sent.
            let again = OrderedAgain { request, execution, asked };
            self.answers.answer_ordered_again(again, reply, &self.config, out);
            return;
        }
        // Every replica keeps the full result, because the client asks all of them if the replier does not send it.
        self.answers.keep(request, reply.clone());
        if request.replier().includes(self.config.id()) {
            out.reply(reply);
        } else {
            out.reply(reply.abridged());
        }
    }
}
