//! The client's side of the protocol: from operations to an outcome that f+1 replicas give.
//!
//! A [`Client`] is a deterministic state machine; each call appends effects to a list. It reads no clock, has no
//! sockets, and verifies no signatures. The driver sends the requests, runs the timers, and passes replies to the
//! client, each with the replica at the other end of its connection. It checks their signatures if an outcome has to
//! convince others.
//!
//! The rules:
//!
//! * An outcome is accepted when f+1 distinct replicas give the same answer, so that at least one of them is
//!   correct. [PBFT-OSDI99 §4.1]
//! * A request that asks for it also has its outcome when *all* replicas give the same speculative answer, or a strong
//!   quorum the same answer when prepared, in one view and after one history. Different kinds of answers are never
//!   counted together. [ZYZZYVA-07] [PBFT-OSDI99 §5.1.2]
//! * The id of a request is never used for other operations. A request with an unknown outcome is sent again under the
//!   same key, and the sessions on the replicas ensure that it is executed at most once. A request is signed again for
//!   a later session only if it was certified that it can never be executed under its key: the session was never
//!   opened, or another program has used the id.
//! * Requests in flight are never so far apart that one pushes another out of the session's window: their ids are
//!   within [`WINDOW`] of the lowest unresolved id, and of the highest one known to be executed.
//! * A request is sent to the presumed primary and later to all replicas, so a primary cannot ignore a client for long.
//!   f faulty replicas cannot choose the presumed primary: it is that of the (f+1)-th largest view reported.
//! * A large result is sent by one replica only, which the request names; the replicas take turns. The others sign its
//!   digest. If f+1 replicas have signed a digest and the result does not arrive soon, the client asks all replicas,
//!   which then answer in full. A replica loses turns for the time that the client waits for its result, so a faulty
//!   one causes little delay. [PBFT-TOCS02 "digest replies"]
//! * A request that f+1 replicas have postponed, because of the client's other large results, is sent again at once.
//!
//! At most [`WINDOW`] requests are held at once, with one answer from each replica, and with large results of at most
//! f+1 different answers. So whatever faulty replicas send, the memory of a client is bounded by about
//! `WINDOW * (MAX_REQUEST_BYTES + (f + 1) * MAX_RESULT_BYTES)` bytes.
//!
//! [`WINDOW`]: synod_state::sessions::WINDOW
#![cfg_attr(not(test), no_std)]

extern crate alloc;

use alloc::collections::BTreeMap;
use alloc::sync::Arc;
use alloc::vec::Vec;
use bytes::Bytes;
use core::fmt;
use core::hash::{Hash, Hasher};
use core::time::Duration;
pub use paths::{Path, Paths, Route};
use pending::{Heard, Pending, Phase};
pub use repliers::{Repliers, ResultWait};
pub use session::SESSION_IDLE;
use session::{INQUIRY, Standing};
use synod_kernel::request::{Replier, RequestError};
use synod_kernel::signature::{Author, Signer};
use synod_kernel::{
    AnswerKind, ClientId, ReplicaId, Reply, Request, RequestId, Scope, SessionId, Threshold, View, Weak,
};

mod complete;
mod early;
#[cfg(test)]
#[path = "../../state/src/fixture.rs"]
#[allow(dead_code, reason = "other crates use the rest")]
mod fixture;
mod inquiry;
mod paths;
mod pending;
pub mod receipt;
mod repliers;
mod session;
mod stored;
mod vocabulary;
mod wrong_answers;

pub use vocabulary::{
    ClientEffect, ClientInput, ClientTimer, Destination, Outcome, SubmitError, Ticket, Timeouts, UnknownTicket,
};
pub use wrong_answers::AnswerComparison;

/// One incarnation of a client: the client in one run of a program. Several may use the same key, one after the other
/// or at the same time.
#[derive(Clone)]
pub struct Client {
    scope: Scope,
    signer: Arc<dyn Signer>,
    identity: ClientId,
    timeouts: Timeouts,
    /// The session of new requests.
    session: SessionId,
    /// How much higher the number of the next session is when this one is left.
    stride: u64,
    /// Whether to ask the replicas if a session is still usable before sending requests in it.
    asks_first: bool,
    standing: Standing,
    /// How many such inquiries were sent.
    inquiries: u64,
    /// The last id that was used in this session.
    issued: RequestId,
    /// The highest id in this session that is known to be executed.
    executed: RequestId,
    last_ticket: Ticket,
    /// The latest view that each replica reported.
    views: BTreeMap<ReplicaId, View>,
    repliers: Repliers,
    /// The time that the driver has told last.
    now: Duration,
    /// At most as many as the session's window has ids.
    pending: BTreeMap<Ticket, Pending>,
}

impl Client {
    /// Creates a client that signs with `signer`. The number of its session must be larger than any that was used with
    /// this key before. The time from a clock with a fine resolution will do; if the clock was set back, the client
    /// finds out.
    ///
    /// # Panics
    /// If the key belongs to a replica, which is a bug in the caller.
    pub fn new(scope: Scope, signer: Arc<dyn Signer>, session: SessionId, timeouts: Timeouts) -> Self {
        let Author::Client(identity) = signer.author() else { panic!("clients sign with a client's key") };
        Self {
            scope,
            signer,
            identity,
            timeouts,
            session,
            stride: 1,
            asks_first: false,
            standing: Standing::Trusted,
            inquiries: 0,
            issued: RequestId::default(),
            executed: RequestId::default(),
            last_ticket: Ticket::default(),
            views: BTreeMap::new(),
            repliers: Repliers::new(session),
            now: Duration::ZERO,
            pending: BTreeMap::new(),
        }
    }

    /// Sets how much the session number grows when the client leaves a session; at least 1. Incarnations that use one
    /// key at the same time must draw different strides. Otherwise they may meet again in the next session, and if both
    /// send the same request, one of them gets the outcome of the other's.
    #[must_use]
    pub fn with_stride(mut self, stride: u64) -> Self {
        self.stride = stride.max(1);
        self
    }

    /// Makes the client ask the replicas whether its session is usable, before it sends the first request in it, and
    /// whenever the driver calls [`Client::doubt_session`]. Otherwise a client whose clock was set back, or whose
    /// session was evicted, learns this only when a request is refused, and may never learn whether that request was
    /// executed ([`Refusal::SessionEvicted`](synod_state::Refusal::SessionEvicted)).
    #[must_use]
    pub fn asking_first(mut self) -> Self {
        self.asks_first = true;
        self.standing = Standing::Doubted;
        self
    }

    /// Tells a client that [asks first](Self::asking_first) that its session may have been evicted by other programs
    /// with this key. The driver should call this when none of its requests was executed for [`SESSION_IDLE`].
    pub fn doubt_session(&mut self) {
        if self.asks_first {
            self.standing = Standing::Doubted;
        }
    }

    /// Tells the client the time of a monotonic clock, before a submission or an input. The time decides only which
    /// replicas are asked for large results.
    pub fn set_time(&mut self, now: Duration) {
        self.now = now;
    }

    /// Signs operations as one request and sends it. Later there will be one [`ClientEffect::Done`] with this ticket.
    pub fn submit(
        &mut self,
        operations: Vec<Bytes>,
        destination: Destination,
        out: &mut Vec<ClientEffect>,
    ) -> Result<Ticket, SubmitError> {
        self.submit_by(Path::Signed, operations, destination, out)
    }

    /// Submits operations as one request that asks for the answers of `path`. The certificate of an outcome from early
    /// answers has no signers. Replies must come from authenticated connections.
    pub fn submit_by(
        &mut self,
        path: Path,
        operations: Vec<Bytes>,
        destination: Destination,
        out: &mut Vec<ClientEffect>,
    ) -> Result<Ticket, SubmitError> {
        let ticket = self.hold(path, operations, destination)?;
        self.release(out);
        self.arm_deadline(ticket, out);
        Ok(ticket)
    }

    /// Submits operations like `submit_by`, but without an inquiry about the session, which takes a round trip.
    /// Only for operations that change nothing: if the session is over, nobody can tell whether the request was
    /// executed.
    pub fn submit_without_inquiry(
        &mut self,
        path: Path,
        operations: Vec<Bytes>,
        destination: Destination,
        out: &mut Vec<ClientEffect>,
    ) -> Result<Ticket, SubmitError> {
        let ticket = self.hold(path, operations, destination)?;
        self.send_held(ticket, out);
        self.arm_deadline(ticket, out);
        Ok(ticket)
    }

    fn arm_deadline(&self, ticket: Ticket, out: &mut Vec<ClientEffect>) {
        out.push(ClientEffect::Arm { timer: ClientTimer::Deadline(ticket), after: self.timeouts.deadline });
    }

    /// Signs operations as one request, and does not send it yet.
    fn hold(&mut self, path: Path, operations: Vec<Bytes>, destination: Destination) -> Result<Ticket, SubmitError> {
        self.ensure_capacity()?;
        let id = self.issued.next();
        let (request, replier) = self.sign(id, operations, path.kind())?;
        // The id is used up only after signing has succeeded, because unused ids would count against the window.
        self.issued = id;
        self.last_ticket = self.last_ticket.next();
        let ticket = self.last_ticket;
        self.pending.insert(ticket, Pending::new(request, replier, destination, path.patience()));
        Ok(ticket)
    }

    /// Sends a request with the outcome [`Outcome::Unknown`] again, with the same id and operations. There will be one
    /// more [`ClientEffect::Done`], immediately if enough answers have arrived meanwhile. Has no effect on a request in
    /// flight.
    pub fn retry(&mut self, ticket: Ticket, out: &mut Vec<ClientEffect>) -> Result<(), UnknownTicket> {
        let targets = self.targets(Destination::All);
        let pending = self.pending.get_mut(&ticket).ok_or(UnknownTicket(ticket))?;
        match &pending.phase {
            Phase::Held | Phase::Active => {}
            // The request was stored or has moved to another session, and that session may need an inquiry first.
            Phase::Unknown if !pending.is_sent => {
                pending.phase = Phase::Held;
                // A request that has moved has waited for a whole deadline, whereas a stored one has not been tried
                // yet.
                if !pending.is_stored {
                    pending.destination = Destination::All;
                }
                self.release(out);
                self.arm_deadline(ticket, out);
            }
            Phase::Unknown => {
                pending.phase = Phase::Active;
                pending.attempt = 0;
                pending.send(ticket, &targets, &self.timeouts, out);
                self.arm_deadline(ticket, out);
            }
            Phase::Completed(outcome) => {
                out.push(ClientEffect::Done { ticket, outcome: outcome.clone() });
                self.pending.remove(&ticket);
            }
        }
        Ok(())
    }

    /// Gives a request up. It may or may not be executed, and its outcome will not be reported. Frees capacity for
    /// another one.
    pub fn forget(&mut self, ticket: Ticket, out: &mut Vec<ClientEffect>) {
        if let Some(Pending { phase: Phase::Held | Phase::Active, .. }) = self.pending.remove(&ticket) {
            disarm(ticket, out);
        }
    }

    /// Tells the client that a connection to a replica has come up. That replica gets the requests in flight at once,
    /// and the pauses between repetitions begin again with the shortest: the cluster may be back after an outage.
    pub fn reconnected(&mut self, to: ReplicaId, out: &mut Vec<ClientEffect>) {
        for (&ticket, pending) in &mut self.pending {
            if pending.phase != Phase::Active {
                continue;
            }
            pending.in_doubt += 1;
            // The replica may have restarted from an old copy of its log since it gave a speculative answer.
            pending.early.expire();
            out.push(ClientEffect::Send { ticket, to, request: pending.request.clone() });
            // The first timer runs on, or a primary that reconnects often could keep the request from the others.
            if pending.attempt > 0 {
                pending.attempt = 0;
                out.push(ClientEffect::Arm { timer: ClientTimer::Retransmit(ticket), after: self.timeouts.pause(0) });
            }
        }
        self.hurry_inquiry(to, out);
    }

    /// Goes on with the replicas of a later epoch. They get the requests in flight under the same keys, so none is
    /// executed twice. Answers of the earlier replicas no longer count; the driver must pass on no further ones.
    pub fn enter(&mut self, scope: Scope, out: &mut Vec<ClientEffect>) {
        self.scope = scope;
        // Views and the numbers of replicas have a meaning only within an epoch.
        self.views.clear();
        self.repliers = Repliers::new(self.session);
        let targets = self.targets(Destination::All);
        for (&ticket, pending) in &mut self.pending {
            pending.forget_answers();
            if pending.phase == Phase::Active {
                pending.send(ticket, &targets, &self.timeouts, out);
            }
            if pending.is_sent {
                pending.early.expire();
            }
        }
        // An open inquiry holds answers of the earlier replicas, so it begins again.
        if matches!(self.standing, Standing::Asked(_)) {
            self.standing = Standing::Doubted;
        }
        self.release(out);
    }

    /// Processes an input.
    pub fn step(&mut self, input: ClientInput, out: &mut Vec<ClientEffect>) {
        match input {
            ClientInput::Reply { from, reply } => self.on_reply(from, reply, out),
            ClientInput::Unreachable { ticket } => {
                if let Some(pending) = self.pending.get_mut(&ticket) {
                    pending.in_doubt = pending.in_doubt.saturating_sub(1);
                }
            }
            ClientInput::Timeout(ClientTimer::Retransmit(INQUIRY)) => self.repeat_inquiry(out),
            ClientInput::Timeout(ClientTimer::Retransmit(ticket)) => self.on_retransmit(ticket, out),
            ClientInput::Timeout(ClientTimer::Deadline(ticket)) => self.on_deadline(ticket, out),
        }
        // The input may have ended an inquiry, or moved requests to another session.
        self.release(out);
    }

    /// The client's id.
    pub fn identity(&self) -> ClientId {
        self.identity
    }

    /// The session of new requests.
    pub fn session(&self) -> SessionId {
        self.session
    }

    /// How many requests are held: in flight, with an unknown outcome, or with an outcome that was not reported yet.
    pub fn outstanding(&self) -> usize {
        self.pending.len()
    }

    /// The presumed primary: that of the highest view which at least one correct replica has reached.
    pub fn presumed_primary(&self) -> ReplicaId {
        let mut views: Vec<View> = self.views.values().copied().collect();
        views.sort_unstable();
        // The f largest views may be lies.
        let vouched = views.iter().rev().nth(Weak::size(&self.scope.membership) - 1);
        self.scope.membership.primary(vouched.copied().unwrap_or_default())
    }

    /// Signs a request for the current session. Also returns the replica that it names to send the result.
    fn sign(
        &mut self,
        id: RequestId,
        operations: Vec<Bytes>,
        kind: AnswerKind,
    ) -> Result<(Request, ReplicaId), RequestError> {
        let replier = self.repliers.choose(&self.scope.membership);
        let wanted = Replier::asking_for(replier, kind);
        let request = Request::sign_for(wanted, self.session, id, operations, &self.scope.domain, &*self.signer)?;
        Ok((request, replier))
    }

    fn targets(&self, destination: Destination) -> Vec<ReplicaId> {
        match destination {
            Destination::Primary => Vec::from([self.presumed_primary()]),
            Destination::All => self.scope.membership.replicas().collect(),
        }
    }

    fn on_reply(&mut self, from: ReplicaId, reply: Reply, out: &mut Vec<ClientEffect>) {
        let members = self.scope.membership;
        // The client checks no signatures, so only the connection shows which replica has given an answer.
        if reply.signer() != from || !members.contains(from) {
            return;
        }
        self.repliers.hear(from);
        let view = self.views.entry(from).or_default();
        // Replies can overtake each other, and an old one must not send requests back to a former primary.
        *view = reply.view().max(*view);
        self.on_finding(&reply, out);
        let key = reply.answer().request;
        let Some((&ticket, pending)) = self.pending.iter_mut().find(|(_, pending)| pending.awaits(key)) else { return };
        let is_active = pending.phase == Phase::Active;
        let heard = pending.hear(reply, &members);
        pending.note_time(self.now);
        match heard {
            Heard::Nothing => {}
            Heard::Agreed(certificate, body) => {
                if let Some(wait) = pending.result_wait() {
                    self.repliers.charge(pending.replier, wait, self.now);
                }
                self.complete(ticket, certificate, body, out);
            }
            Heard::ResultMissing if is_active => {
                // The replier gets a short while to send the result, before all replicas are asked for it.
                let after = self.timeouts.result.min(self.timeouts.widen);
                out.push(ClientEffect::Arm { timer: ClientTimer::Retransmit(ticket), after });
            }
            Heard::ResultWithheld if is_active => self.ask_everyone(ticket, out),
            Heard::Postponed if is_active => self.repeat_postponed(ticket, out),
            // Nobody waits for the outcome now; a retry will ask all replicas.
            Heard::ResultMissing | Heard::ResultWithheld | Heard::Postponed => {}
        }
    }

    /// Sends a postponed request again. The client has read the results that the request had to make way for. Its timer
    /// runs on, or a primary that postpones it promptly again and again could keep it from the backups.
    fn repeat_postponed(&mut self, ticket: Ticket, out: &mut Vec<ClientEffect>) {
        let targets = self.targets(self.pending[&ticket].destination);
        let pending = self.pending.get_mut(&ticket).expect("it was there just now");
        pending.send_untimed(ticket, &targets, out);
    }

    /// Sends a request to all replicas again.
    fn ask_everyone(&mut self, ticket: Ticket, out: &mut Vec<ClientEffect>) {
        let targets = self.targets(Destination::All);
        let Some(pending) = self.pending.get_mut(&ticket) else { return };
        if pending.phase != Phase::Active {
            return;
        }
        // A backup forgets a postponed request that is not repeated to it, so from now on all repetitions go to all.
        pending.destination = Destination::All;
        pending.send(ticket, &targets, &self.timeouts, out);
    }

    fn on_retransmit(&mut self, ticket: Ticket, out: &mut Vec<ClientEffect>) {
        let Some(pending) = self.pending.get_mut(&ticket) else { return };
        if pending.lacks_result() {
            // Only the short wait for the replier has ended. That is no repetition, so the pause does not grow.
        } else if pending.patience.is_some() {
            // Only the wait for the path of the request has ended. That is no repetition either, and early answers
            // still count.
            pending.patience = None;
        } else {
            // The longer speculative answers count, the likelier a replica is restored from an old copy meanwhile.
            pending.attempt += 1;
            pending.early.expire();
        }
        self.ask_everyone(ticket, out);
    }

    fn on_deadline(&mut self, ticket: Ticket, out: &mut Vec<ClientEffect>) {
        let Some(pending) = self.pending.get_mut(&ticket) else { return };
        let is_awaited = matches!(pending.phase, Phase::Held | Phase::Active);
        if !is_awaited {
            return;
        }
        out.push(ClientEffect::Disarm(ClientTimer::Retransmit(ticket)));
        // Only a request that no replica can have received is certain never to be executed.
        if !pending.is_sent || pending.reached_nobody() {
            self.pending.remove(&ticket);
            out.push(ClientEffect::Done { ticket, outcome: Outcome::Unavailable });
            return;
        }
        pending.phase = Phase::Unknown;
        // A retry can come at any later time, when a replica may have been restored from an old copy of its log.
        pending.early.expire();
        out.push(ClientEffect::Done { ticket, outcome: Outcome::Unknown });
        // Later requests must not push the answer to a stored request out of its session's window.
        if pending.is_stored && pending.request.key().session == self.session {
            self.leave_session(self.session);
        }
    }
}

fn disarm(ticket: Ticket, out: &mut Vec<ClientEffect>) {
    out.push(ClientEffect::Disarm(ClientTimer::Retransmit(ticket)));
    out.push(ClientEffect::Disarm(ClientTimer::Deadline(ticket)));
}

impl fmt::Debug for Client {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Client")
            .field("identity", &self.identity)
            .field("session", &self.session)
            .field("standing", &self.standing)
            .field("issued", &self.issued)
            .field("executed", &self.executed)
            .field("views", &self.views)
            .field("repliers", &self.repliers)
            .field("pending", &self.pending)
            .finish_non_exhaustive()
    }
}

/// All mutable state. The key and the options never change.
impl Hash for Client {
    fn hash<H: Hasher>(&self, state: &mut H) {
        (self.identity, self.session, self.stride, self.issued, self.executed, self.last_ticket).hash(state);
        (self.asks_first, &self.standing, self.inquiries).hash(state);
        (&self.views, &self.repliers, self.now, &self.pending).hash(state);
    }
}

#[cfg(test)]
mod tests;
