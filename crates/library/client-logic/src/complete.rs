//! What happens when f+1 replicas agree on an answer: the request gets its outcome, or moves to another session.

use super::pending::{Pending, Phase};
use super::{Client, ClientEffect, Outcome, Ticket, disarm};
use alloc::vec::Vec;
use synod_kernel::reply::{Answer, AnswerCertificate};
use synod_kernel::{RequestKey, SessionId};
use synod_state::sessions::WINDOW;
use synod_state::{Refusal, ReplyBody};

impl Client {
    /// f+1 replicas agree on the answer to a request.
    pub(super) fn complete(
        &mut self,
        ticket: Ticket,
        certificate: AnswerCertificate,
        body: ReplyBody,
        out: &mut Vec<ClientEffect>,
    ) {
        let Answer { request: key, seq, .. } = *certificate.answer();
        let outcome = match body {
            ReplyBody::Executed(results) => Outcome::Committed { seq, results, certificate },
            ReplyBody::Refused(refusal) => {
                let has_moved = self.move_refused(ticket, key.session, refusal);
                if has_moved {
                    return;
                }
                Outcome::Rejected(refusal)
            }
        };
        // Each session has ids of its own, so an outcome in an earlier session must not move the window of this one.
        if key.session == self.session {
            self.update_session(key, &outcome);
        }
        self.finish(ticket, outcome, out);
    }

    /// Moves a request that was refused in `session` to a later session, if the refusal proves that the request was
    /// never executed and never will be under its key. Returns whether the request has moved.
    fn move_refused(&mut self, ticket: Ticket, session: SessionId, refusal: Refusal) -> bool {
        // A stored request must keep its key, or its stored copy would seem not to have been executed.
        if self.pending[&ticket].is_stored {
            return false;
        }
        match refusal {
            Refusal::SessionNeverOpened { highest } => self.reopen(session, highest),
            Refusal::DifferentBody => {
                let can_move = if session == self.session {
                    // Another program with this key uses the same session.
                    self.leave_session(session)
                } else {
                    // The client has left that session already, because an earlier request was refused in the same way.
                    // The next id of the new session is certain to fit its window only while few ids were issued there.
                    self.issued.next().get() < WINDOW
                };
                if can_move {
                    self.move_to_session(&[ticket]);
                }
                can_move
            }
            // The request may have been executed, or may still be. Under a new key it could then be executed twice.
            Refusal::SessionEvicted { .. }
            | Refusal::Stale { .. }
            | Refusal::TooFarAhead
            | Refusal::ResultForgotten { .. } => false,
        }
    }

    /// Takes note of what the outcome of a request in the current session says about that session.
    fn update_session(&mut self, key: RequestKey, outcome: &Outcome) {
        match *outcome {
            Outcome::Committed { .. } | Outcome::Rejected(Refusal::ResultForgotten { .. }) => {
                self.executed = self.executed.max(key.id);
            }
            Outcome::Rejected(Refusal::SessionEvicted { highest } | Refusal::SessionNeverOpened { highest }) => {
                self.leave_for_session_above(highest);
            }
            // This cannot happen in a session that only this incarnation uses, so a new session is needed.
            Outcome::Rejected(Refusal::Stale { .. } | Refusal::TooFarAhead | Refusal::DifferentBody) => {
                self.leave_session(key.session);
            }
            Outcome::Unavailable | Outcome::Unknown => unreachable!("replicas have answered"),
        }
    }

    /// Moves all requests of a session that was never opened, and never will be, to a later session. Returns false if
    /// there is none.
    fn reopen(&mut self, unopened: SessionId, highest: SessionId) -> bool {
        if !self.leave_for_session_above(highest) {
            return false;
        }
        // The refusal holds for every request in that session, so the others need not wait for their own refusals.
        let is_unopened = |(_, pending): &(&Ticket, &Pending)| pending.is_unresolved_in(unopened) && !pending.is_stored;
        let tickets: Vec<Ticket> = self.pending.iter().filter(is_unopened).map(|(ticket, _)| *ticket).collect();
        self.move_to_session(&tickets);
        true
    }

    /// Signs requests again in the current session. Only for requests that were never executed and never will be under
    /// their old keys.
    fn move_to_session(&mut self, tickets: &[Ticket]) {
        for &ticket in tickets {
            self.sign_anew(ticket);
            let pending = self.pending.get_mut(&ticket).expect("nothing was removed since");
            // `release` sends a held request, once the new session is known to be usable.
            if pending.phase == Phase::Active {
                pending.phase = Phase::Held;
            }
        }
    }

    /// Reports an outcome, or keeps it for [`Client::retry`] if nobody waits for it now.
    fn finish(&mut self, ticket: Ticket, outcome: Outcome, out: &mut Vec<ClientEffect>) {
        let pending = self.pending.get_mut(&ticket).expect("only a pending request is completed");
        match pending.phase {
            Phase::Active => {
                self.pending.remove(&ticket);
                disarm(ticket, out);
                out.push(ClientEffect::Done { ticket, outcome });
            }
            Phase::Unknown => pending.phase = Phase::Completed(outcome),
            Phase::Held | Phase::Completed(_) => unreachable!("a request that is unsent or completed takes no replies"),
        }
    }
}
