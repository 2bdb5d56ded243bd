//! What happens when f+1 replicas agree on an answer: the request gets its outcome, or moves to another session.

use super::pending::{Pending, Phase};
use super::{Client, ClientEffect, Outcome, Ticket, disarm};
use alloc::vec::Vec;
use synod_kernel::SessionId;
use synod_kernel::reply::{Answer, AnswerCertificate};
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
        let is_current = key.session == self.session;
        let outcome = match body {
            ReplyBody::Executed(results) => Outcome::Committed { seq, results, certificate },
            ReplyBody::Refused(refusal) if self.pending[&ticket].is_stored => Outcome::Rejected(refusal),
            ReplyBody::Refused(Refusal::SessionNeverOpened { highest }) if self.reopen(key.session, highest) => {
                return;
            }
            ReplyBody::Refused(Refusal::DifferentBody) if is_current && self.leave_session(key.session) => {
                return self.move_to_session(&[ticket]);
            }
            // The client has left that session already, because an earlier request was refused in the same way. The
            // next id of the new session is certain to fit its window only while few ids were issued there.
            ReplyBody::Refused(Refusal::DifferentBody) if !is_current && self.issued.next().get() < WINDOW => {
                return self.move_to_session(&[ticket]);
            }
            ReplyBody::Refused(refusal) => Outcome::Rejected(refusal),
        };
        match outcome {
            Outcome::Committed { .. } | Outcome::Rejected(Refusal::ResultForgotten { .. }) => {
                if is_current {
                    self.executed = self.executed.max(key.id);
                }
            }
            Outcome::Rejected(Refusal::SessionEvicted { highest } | Refusal::SessionNeverOpened { highest }) => {
                if is_current {
                    self.leave_for_session_above(highest);
                }
            }
            // This cannot happen in a session that only this incarnation uses, so a new session is needed.
            Outcome::Rejected(Refusal::Stale { .. } | Refusal::TooFarAhead | Refusal::DifferentBody) => {
                if is_current {
                    self.leave_session(key.session);
                }
            }
            Outcome::Unavailable | Outcome::Unknown => unreachable!("replicas have answered"),
        }
        self.finish(ticket, outcome, out);
    }

    /// Moves all requests of a session that was never opened, and never will be, to a later session. Returns false if
    /// there is none.
    fn reopen(&mut self, unopened: SessionId, highest: SessionId) -> bool {
        if !self.leave_for_session_above(highest) {
            return false;
        }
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
            if pending.phase == Phase::Active {
                pending.phase = Phase::Held;
            }
        }
    }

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
