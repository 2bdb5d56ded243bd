//! Chooses the session of new requests: when to leave one, and what must be known about the next one before using it.

use super::inquiry::{Finding, Inquiry};
use super::pending::Phase;
use super::{Client, ClientEffect, ClientTimer, Outcome, SubmitError, Ticket, disarm};
use alloc::vec::Vec;
use bytes::Bytes;
use core::time::Duration;
use synod_kernel::request::Replier;
use synod_kernel::{ReplicaId, Reply, Request, RequestId, SessionId};
use synod_state::Refusal;
use synod_state::sessions::WINDOW;

/// If no request was executed for this long, other programs may have opened enough sessions to evict this one.
pub const SESSION_IDLE: Duration = Duration::from_millis(100);
/// The ticket of the client's own inquiries, which no submission has.
pub(super) const INQUIRY: Ticket = Ticket::NONE;
/// The step to the next session is at most this fraction of the remaining session numbers.
const STRIDE_DIVISOR: u64 = 1 << 10;

/// What is known about the session of new requests.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(super) enum Standing {
    /// It is usable.
    Trusted,
    /// It may be over.
    Doubted,
    /// The replicas were asked, and the answers are not complete.
    Asked(Inquiry),
}

impl Client {
    /// Ensures that the next id neither pushes another request out of the window nor is refused as too far ahead.
    pub(super) fn ensure_capacity(&mut self) -> Result<(), SubmitError> {
        let busy = SubmitError::Busy { outstanding: self.pending.len() };
        let unresolved = self.pending.values().filter(|pending| pending.is_unresolved_in(self.session));
        let lowest = unresolved.map(|pending| pending.request.key().id).min();
        let next = self.issued.next();
        let is_full = self.pending.len() as u64 >= WINDOW;
        let would_push_out_lowest = lowest.is_some_and(|lowest| next >= lowest.plus(WINDOW));
        if is_full || would_push_out_lowest {
            return Err(busy);
        }
        let may_be_too_far_ahead = next > self.executed.plus(WINDOW);
        if may_be_too_far_ahead {
            // An unresolved request may still move the window.
            if lowest.is_some() {
                return Err(busy);
            }
            // All ids in the window were given up, so only a new session has ids that are certain to fit.
            self.leave_session(self.session);
        }
        Ok(())
    }

    /// Uses a new session, above the current one and above `highest`, for new requests. Returns false if there is none.
    pub(super) fn leave_session(&mut self, highest: SessionId) -> bool {
        let above = self.session.max(highest);
        let numbers_left = u64::MAX - above.get();
        if numbers_left == 0 {
            return false;
        }
        // If a client used up the session numbers, its key would become useless, so steps get smaller near the end.
        let step_max = (numbers_left / STRIDE_DIVISOR).max(1);
        let step = 1 + (self.stride - 1) % step_max;
        self.session = above.plus(step);
        self.issued = RequestId::default();
        self.executed = RequestId::default();
        // Another program with this key may have opened a still later session, and then this one cannot be opened.
        self.doubt_session();
        true
    }

    /// Leaves for a session above the newest one that the replicas have just reported. The new session is then known to
    /// be usable, and needs no inquiry. Returns false if there is none.
    pub(super) fn leave_for_session_above(&mut self, newest: SessionId) -> bool {
        let is_left = self.leave_session(newest);
        if is_left {
            self.standing = Standing::Trusted;
        }
        is_left
    }

    fn held(&self) -> Vec<Ticket> {
        let held = self.pending.iter().filter(|(_, pending)| pending.phase == Phase::Held);
        held.map(|(ticket, _)| *ticket).collect()
    }

    /// Sends the requests that are held back, or first asks whether their session is usable.
    pub(super) fn release(&mut self, out: &mut Vec<ClientEffect>) {
        let held = self.held();
        if held.is_empty() {
            return;
        }
        match self.standing {
            Standing::Trusted => {
                for ticket in held {
                    self.send_held(ticket, out);
                }
            }
            Standing::Doubted => self.inquire(out),
            Standing::Asked(_) => {}
        }
    }

    /// Sends a request that was held back.
    pub(super) fn send_held(&mut self, ticket: Ticket, out: &mut Vec<ClientEffect>) {
        // The client may have left the request's session meanwhile. The request was never sent under its key, so it can
        // move to the current session, unless it is stored.
        if self.pending[&ticket].request.key().session != self.session {
            if self.pending[&ticket].is_stored {
                self.reject(ticket, Refusal::SessionNeverOpened { highest: self.session }, out);
                return;
            }
            self.sign_anew(ticket);
        }
        let targets = self.targets(self.pending[&ticket].destination);
        let pending = self.pending.get_mut(&ticket).expect("it was there just now");
        pending.phase = Phase::Active;
        pending.sent_at = self.now;
        pending.send(ticket, &targets, &self.timeouts, out);
    }

    /// Signs a request again with the next id of the current session. Only for a request that was never executed and
    /// never will be under its old key.
    pub(super) fn sign_anew(&mut self, ticket: Ticket) {
        let operations = self.pending[&ticket].request.operations().collect();
        self.issued = self.issued.next();
        let signed = self.sign(self.issued, operations, self.pending[&ticket].request.asks_for());
        let (request, replier) = signed.expect("the same operations were within the bounds before");
        self.pending.get_mut(&ticket).expect("it was there just now").replace(request, replier);
    }

    /// Asks all replicas about the session, so that f of them delay nothing by their silence.
    fn inquire(&mut self, out: &mut Vec<ClientEffect>) {
        // Replicas repeat their answer to a request that they know, so each inquiry must be different.
        self.inquiries += 1;
        let operations = Vec::from([Bytes::copy_from_slice(&self.inquiries.to_be_bytes())]);
        // Replicas refuse the id 0 in every session, and the refusal says whether the session is usable.
        let id = RequestId::default();
        let domain = &self.scope.domain;
        let request = Request::sign_for(Replier::Everyone, self.session, id, operations, domain, &*self.signer);
        let request = request.expect("one short operation is a request");
        self.standing = Standing::Asked(Inquiry::new(request));
        self.send_inquiry(self.timeouts.widen / 2, out);
    }

    fn send_inquiry(&self, again_after: Duration, out: &mut Vec<ClientEffect>) {
        let Standing::Asked(Inquiry { request, .. }) = &self.standing else { return };
        for to in self.scope.membership.replicas() {
            out.push(ClientEffect::Send { ticket: INQUIRY, to, request: request.clone() });
        }
        out.push(ClientEffect::Arm { timer: ClientTimer::Retransmit(INQUIRY), after: again_after });
    }

    /// Asks all replicas again, if a request still waits for the answer.
    pub(super) fn repeat_inquiry(&mut self, out: &mut Vec<ClientEffect>) {
        let is_awaited = !self.held().is_empty();
        let Standing::Asked(inquiry) = &mut self.standing else { return };
        // The answers so far may be outdated when the next request comes, so that request begins a new inquiry.
        if !is_awaited {
            self.standing = Standing::Doubted;
            return;
        }
        let pause = self.timeouts.pause(inquiry.repetitions);
        inquiry.repetitions = inquiry.repetitions.saturating_add(1);
        self.send_inquiry(pause, out);
    }

    /// Asks a replica that is connected again, and shortens a pause that has grown.
    pub(super) fn hurry_inquiry(&mut self, to: ReplicaId, out: &mut Vec<ClientEffect>) {
        let Standing::Asked(inquiry) = &mut self.standing else { return };
        out.push(ClientEffect::Send { ticket: INQUIRY, to, request: inquiry.request.clone() });
        if inquiry.repetitions > 1 {
            // The count stays above zero, because f+1 equal answers suffice only after a repetition.
            inquiry.repetitions = 1;
            out.push(ClientEffect::Arm { timer: ClientTimer::Retransmit(INQUIRY), after: self.timeouts.pause(0) });
        }
    }

    /// Processes an answer, if it belongs to the client's inquiry.
    pub(super) fn on_finding(&mut self, reply: &Reply, out: &mut Vec<ClientEffect>) {
        let Standing::Asked(inquiry) = &mut self.standing else { return };
        // Correct replicas sign every refusal, so an early answer to the inquiry does not count.
        if inquiry.request.key() != reply.answer().request || reply.history().is_some() {
            return;
        }
        let Some(finding) = inquiry.hear(reply, &self.scope.membership) else { return };
        out.push(ClientEffect::Disarm(ClientTimer::Retransmit(INQUIRY)));
        match finding {
            Finding::Usable => self.standing = Standing::Trusted,
            Finding::Over { newest } => {
                let has_session = self.leave_for_session_above(newest);
                if !has_session {
                    self.standing = Standing::Doubted;
                    self.reject_held(Refusal::SessionNeverOpened { highest: newest }, out);
                }
            }
        }
    }

    /// Rejects all requests that are held back, because there is no session left for them.
    fn reject_held(&mut self, refusal: Refusal, out: &mut Vec<ClientEffect>) {
        for ticket in self.held() {
            self.reject(ticket, refusal, out);
        }
    }

    /// Rejects a request that was never sent.
    fn reject(&mut self, ticket: Ticket, refusal: Refusal, out: &mut Vec<ClientEffect>) {
        self.pending.remove(&ticket);
        disarm(ticket, out);
        out.push(ClientEffect::Done { ticket, outcome: Outcome::Rejected(refusal) });
    }
}
