//! Threads that decode frames and verify their signatures, in batches across several frames.
//!
//! Only a frame that decodes and verifies becomes an input. If a frame does not, its sender is at fault, because a
//! correct peer verifies what it forwards: the offence is counted, the connection is closed, and its other frames are
//! dropped unseen. The alleged author of a bad signature is not blamed. Frames of one peer may overtake each other
//! here, as on any network.
//!
//! Messages that the protocol no longer needs are dropped before their signatures are verified: for instance, the last
//! votes for a batch arrive when there are enough already. A forged vote goes unnoticed then, but it has no effect and
//! costs less than a good one.

use super::batch::{BatchVerifier, Verdict};
use super::counted::CountedVerifier;
use super::inputs::{Outputs, Verified};
use super::lanes::{LaneKind, Lanes, Ticket, Turn};
use super::remembering::Remembering;
use super::shortcut::Shortcut;
use crate::metrics::{Meter, Metrics, Stage};
use crate::transport::{Origin, Roster};
use bytes::Bytes;
use std::io;
use std::sync::Arc;
use std::thread::{self, JoinHandle};
use std::time::Instant;
use synod_kernel::signature::Check;
use synod_kernel::{
    Address, Decode, Input, Invalid, Malformed, Message, Process, Request, Scope, Unverified, Verifier,
};
use tokio::sync::OwnedSemaphorePermit;
use tokio::sync::mpsc;

/// Frames that one thread takes at once. With more, the first ones would wait longer, and little would be saved.
const FRAMES_AT_ONCE: usize = 32;

/// Signatures of a frame that is verified together with others, at most. A frame with more is verified alone, after
/// them.
const CHECKS_TOGETHER: usize = 256;

/// How many good signatures are remembered. They often arrive again within seconds: in a retransmitted request, in a
/// batch whose requests arrived alone before, or in a certificate.
pub const REMEMBERED: usize = 8192;

/// The kind of a frame, according to its header.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Content {
    /// A message of the protocol.
    Message,
    /// A client's request.
    Request,
}

/// A frame to be verified.
#[derive(Debug)]
pub struct Job {
    /// The connection on which it arrived.
    pub origin: Arc<Origin>,
    /// Its kind.
    pub content: Content,
    /// Its body.
    pub body: Bytes,
    /// Its share of the sender's budget, kept until the protocol has processed it.
    pub permits: Vec<OwnedSemaphorePermit>,
}

impl Job {
    fn ticket(&self) -> Ticket {
        let kind = match (self.content, self.origin.peer) {
            (Content::Message, _) => LaneKind::Messages,
            (Content::Request, Address::Replica(_)) => LaneKind::Relayed,
            (Content::Request, Address::Client(_)) => LaneKind::Clients,
        };
        // Frames of clients use two budgets, each with the size of the whole frame.
        let bytes = self.permits.first().map_or(self.body.len(), OwnedSemaphorePermit::num_permits);
        Ticket { kind, peer: self.origin.peer, bytes }
    }
}

/// What a frame uses until the protocol has processed it: its share of budgets, and its turn. Released when dropped.
#[derive(Debug)]
pub struct Held {
    _permits: Vec<OwnedSemaphorePermit>,
    turn: Turn<Queued>,
}

/// What is wrong with a frame.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Offence {
    /// It does not decode.
    Malformed(Malformed),
    /// A signature in it is bad.
    Invalid(Invalid),
}

impl Offence {
    fn reason(self) -> &'static str {
        match self {
            Self::Malformed(_) => "malformed content",
            Self::Invalid(Invalid::UnknownAuthor(_)) => "a signature of nobody known",
            Self::Invalid(Invalid::BadSignature(_)) => "a bad signature",
        }
    }
}

impl std::fmt::Display for Offence {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        match self {
            Self::Malformed(malformed) => malformed.fmt(f),
            Self::Invalid(invalid) => invalid.fmt(f),
        }
    }
}

/// A waiting frame, and when it arrived.
pub(super) type Queued = (Instant, Job);

/// The verification threads.
pub struct Pool {
    lanes: Arc<Lanes<Queued>>,
    shortcut: Arc<Shortcut>,
    threads: Vec<JoinHandle<()>>,
}

/// Submits frames to the threads.
#[derive(Clone)]
pub struct PoolHandle {
    lanes: Arc<Lanes<Queued>>,
    shortcut: Arc<Shortcut>,
}

/// Verifies frames on the protocol's own thread. Once this is dropped, the threads verify all of them.
pub struct InlineVerifier<P: Process> {
    worker: Worker<P>,
    waiting: mpsc::Receiver<Queued>,
}

impl<P: Process> InlineVerifier<P> {
    /// Waits for frames, and does with them what a thread would. `None` when the pool has ended. Cancel-safe.
    pub async fn verify_next(&mut self) -> Option<()> {
        let mut jobs = vec![self.waiting.recv().await?];
        // A vote may make the next vote needless. Requests are all needed, and cost less if they are verified together.
        while jobs.last().is_some_and(|(_, job)| job.content == Content::Request)
            && let Ok(job) = self.waiting.try_recv()
        {
            jobs.push(job);
        }
        self.worker.work(jobs)
    }
}

impl PoolHandle {
    /// Submits a frame. Returns false if it is a forwarded request for which there is no capacity; its client will send
    /// it again.
    pub fn submit(&self, job: Job) -> bool {
        let ticket = job.ticket();
        let now = Instant::now();
        match self.shortcut.admit(&job, now.into()) {
            Some(permit) if self.lanes.pass(ticket) => {
                permit.send((now, job));
                true
            }
            Some(_) | None => self.lanes.push(ticket, (now, job)),
        }
    }
}

/// What all threads of a pool work with.
#[derive(Clone, Copy, Debug)]
pub struct PoolContext<'a> {
    /// The cluster and the epoch for which frames are decoded.
    pub scope: Scope,
    /// Checks the signatures.
    pub verifier: &'a BatchVerifier,
    /// Has the limits, and is told of offences.
    pub roster: &'a Arc<Roster>,
    /// Counts the work of the threads.
    pub metrics: &'a Arc<Metrics>,
}

impl Pool {
    /// Starts `count` threads. They send verified inputs to `out`, and report offences to the roster.
    ///
    /// # Errors
    /// If the system provides no thread.
    pub fn start<P: Process>(
        count: usize,
        context: PoolContext<'_>,
        out: &Outputs<P>,
    ) -> io::Result<(Self, InlineVerifier<P>)> {
        let PoolContext { scope, verifier, roster, metrics } = context;
        let verifier = CountedVerifier::new(verifier.clone(), metrics);
        let verifier = Arc::new(Remembering::new(verifier, REMEMBERED));
        let lanes = Arc::new(Lanes::new(roster.limits().replica_budget_bytes / 2));
        let (shortcut, waiting) = Shortcut::new();
        let mut pool = Self { lanes: lanes.clone(), shortcut: Arc::new(shortcut), threads: Vec::new() };
        let worker = || Worker {
            lanes: lanes.clone(),
            count,
            scope,
            verifier: verifier.clone(),
            meter: metrics.stage(Stage::Verify),
            roster: roster.clone(),
            metrics: metrics.clone(),
            out: out.clone(),
        };
        for number in 0..count {
            let worker = worker();
            let thread = thread::Builder::new().name(format!("verify-{number}"));
            pool.threads.push(thread.spawn(move || worker.run())?);
        }
        Ok((pool, InlineVerifier { worker: worker(), waiting }))
    }

    /// A handle to submit frames with.
    pub fn handle(&self) -> PoolHandle {
        PoolHandle { lanes: self.lanes.clone(), shortcut: self.shortcut.clone() }
    }
}

impl Drop for Pool {
    /// Ends the threads; frames that wait are dropped.
    fn drop(&mut self) {
        self.lanes.close();
        for thread in self.threads.drain(..) {
            if thread.join().is_err() {
                tracing::error!("a verification thread panicked");
            }
        }
    }
}

struct Worker<P: Process> {
    lanes: Arc<Lanes<Queued>>,
    meter: Meter,
    count: usize,
    scope: Scope,
    verifier: Arc<Remembering<CountedVerifier<BatchVerifier>>>,
    roster: Arc<Roster>,
    metrics: Arc<Metrics>,
    out: Outputs<P>,
}

/// A decoded frame, its origin, and its content.
struct Frame<P: Process> {
    origin: Arc<Origin>,
    parsed: Parsed<P>,
    held: Held,
}

/// The content of a decoded frame.
enum Parsed<P: Process> {
    Message(Unverified<Message<P>>),
    Request(Unverified<Request>),
}

impl<P: Process> Parsed<P> {
    fn decode(content: Content, body: Bytes, scope: &Scope) -> Result<Self, Malformed> {
        fn decode<T: Decode>(body: Bytes, scope: &Scope) -> Result<Unverified<T>, Malformed> {
            Unverified::decode(body, scope)
        }
        match content {
            Content::Message => decode(body, scope).map(Self::Message),
            Content::Request => decode(body, scope).map(Self::Request),
        }
    }

    fn checks(&self) -> &[Check] {
        match self {
            Self::Message(unverified) => unverified.checks(),
            Self::Request(unverified) => unverified.checks(),
        }
    }

    fn verify(self, from: Address, verifier: &dyn Verifier) -> Result<Input<P>, Invalid> {
        match (self, from) {
            (Self::Message(unverified), Address::Replica(from)) => {
                Ok(Input::Deliver { from, message: unverified.verify(verifier)? })
            }
            (Self::Request(unverified), from) => Ok(Input::Request { from, request: unverified.verify(verifier)? }),
            (Self::Message(_), Address::Client(_)) => unreachable!("messages of clients are refused on arrival"),
        }
    }
}

/// A verifier that accepts everything, for checks that were found good together.
struct FoundGood;

impl Verifier for FoundGood {
    fn verify(&self, _: &[Check]) -> Result<(), Invalid> {
        Ok(())
    }
}

impl<P: Process> Worker<P> {
    fn run(self) {
        while self.work(self.lanes.take(self.count, FRAMES_AT_ONCE)).is_some() {}
    }

    /// Verifies frames, and measures that. `None` if there are none.
    fn work(&self, jobs: Vec<Queued>) -> Option<()> {
        let (since, _) = jobs.first()?;
        let begun = self.meter.waited(*since, Instant::now());
        self.verify_all(jobs);
        self.meter.worked(begun);
        Some(())
    }

    fn verify_all(&self, jobs: Vec<Queued>) {
        let frames = self.decode_all(jobs);
        let (together, alone): (Vec<_>, Vec<_>) =
            frames.into_iter().partition(|frame| frame.parsed.checks().len() <= CHECKS_TOGETHER);
        self.verify_together(together);
        // Last, so that the other frames do not wait for their many signatures.
        for frame in alone {
            self.verify_one(frame);
        }
    }

    fn decode_all(&self, jobs: Vec<Queued>) -> Vec<Frame<P>> {
        // All jobs were taken, so each needs its turn before the first one is processed.
        let turns: Vec<_> = jobs.iter().map(|(_, job)| Turn::new(&self.lanes, job.ticket())).collect();
        let mut frames = Vec::with_capacity(jobs.len());
        for ((_, Job { origin, content, body, permits }), turn) in jobs.into_iter().zip(turns) {
            if origin.has_offended() {
                // One offence on a connection is enough, so its other frames are not verified.
                continue;
            }
            let held = Held { _permits: permits, turn };
            match Parsed::<P>::decode(content, body, &self.scope) {
                Ok(Parsed::Message(message)) if self.out.is_needless(&message) => {
                    self.metrics.frames_needless.inc();
                }
                Ok(parsed) => {
                    held.turn.charge(parsed.checks().len());
                    frames.push(Frame { origin, parsed, held });
                }
                Err(malformed) => self.accuse(&origin, Offence::Malformed(malformed)),
            }
        }
        frames
    }

    /// Verifies all frames together. If that fails, verifies them one by one.
    fn verify_together(&self, frames: Vec<Frame<P>>) {
        let checks: Vec<Check> = frames.iter().flat_map(|frame| frame.parsed.checks()).copied().collect();
        if frames.len() > 1 && self.verifier.are_all_good(&checks) {
            for frame in frames {
                self.pass_on(frame, &FoundGood);
            }
        } else {
            // A batch that fails does not tell whose signature is bad.
            for frame in frames {
                self.verify_one(frame);
            }
        }
    }

    fn verify_one(&self, frame: Frame<P>) {
        // Another frame of the same connection may just have been found bad.
        if !frame.origin.has_offended() {
            self.pass_on(frame, &*self.verifier);
        }
    }

    fn pass_on(&self, Frame { origin, parsed, held: permits }: Frame<P>, verifier: &dyn Verifier) {
        match parsed.verify(origin.peer, verifier) {
            Ok(input) => self.out.send(Verified { input, permits }),
            Err(invalid) => self.accuse(&origin, Offence::Invalid(invalid)),
        }
    }

    fn accuse(&self, origin: &Origin, offence: Offence) {
        tracing::warn!("{} sent a frame that does not verify: {offence}", origin.peer);
        self.metrics.refuse(origin.peer, offence.reason());
        self.metrics.frames_rejected.inc();
        self.roster.accuse(origin, offence.reason());
    }
}

#[cfg(test)]
mod tests;
