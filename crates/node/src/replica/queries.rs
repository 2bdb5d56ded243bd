//! Takes reads that are not ordered from the connections of clients to the thread that runs the service.
//!
//! They pass the thread of the protocol by. It only tells two numbers:
//!
//! * what this replica has *prepared*, after each step and before any message leaves. So whoever sees a decision that
//!   this replica helped to make, and asks then, is answered from a state that has it.
//! * which states may be *shown*: those whose batches it executed because of votes that are durable. It counts its own
//!   votes before they are. If it showed a state then, and lost power, others could decide something else there.

use super::executor_thread::Work;
use crate::transport::{Origin, Permits, Refusal, Weight};
use bytes::Bytes;
use std::collections::VecDeque;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::sync::{Arc, OnceLock, mpsc};
use synod_kernel::frame::{FrameKind, Header, QUERY};
use synod_kernel::{Address, ClientId, Domain, ReplicaId, Seq};
use synod_state::plain;
use synod_state::query::NEWEST;
use synod_state::query::{Query, Seen, Told};

/// What is told as long as nothing may be answered.
const NOTHING: u64 = u64::MAX;

/// The way from the connections to the service.
pub(super) struct Queries {
    header: Header,
    id: ReplicaId,
    frontier: AtomicU64,
    shown: AtomicU64,
    /// Whether questions wait for a state that may be shown.
    is_awaited: AtomicBool,
    service: OnceLock<mpsc::Sender<Work>>,
}

/// What the thread of the protocol tells.
pub(super) struct Progress {
    queries: Arc<Queries>,
    /// The batches that were handed to the service, each with the log commands that must be durable before it counts.
    executing: VecDeque<(Seq, u64)>,
}

/// A query of a client, and what it takes to answer it.
pub(super) struct Question {
    /// Who asks.
    pub(super) client: ClientId,
    /// What.
    pub(super) query: Query,
    /// What the state must have at least.
    pub(super) frontier: Seq,
    /// Who answers.
    pub(super) id: ReplicaId,
    header: Header,
    origin: Arc<Origin>,
    _permits: Permits,
}

impl Queries {
    /// Answers in the name of this replica, as soon as there is a service.
    pub(super) fn new(domain: Domain, protocol: u8, id: ReplicaId) -> Self {
        let header = Header { domain, protocol, kind: FrameKind::Status };
        Self {
            header,
            id,
            frontier: AtomicU64::new(NOTHING),
            shown: AtomicU64::new(0),
            is_awaited: AtomicBool::new(false),
            service: OnceLock::new(),
        }
    }

    /// Queries go there from now on.
    pub(super) fn open(&self, service: mpsc::Sender<Work>) {
        // There is one service for each replica.
        let _ = self.service.set(service);
    }

    /// Everything up to here may have been decided with the help of this replica.
    pub(super) fn prepared(&self, frontier: Option<Seq>) {
        self.frontier.store(frontier.map_or(NOTHING, Seq::get), Ordering::SeqCst);
    }

    /// States up to this one may be shown.
    pub(super) fn show(&self, seq: Seq) {
        self.shown.store(seq.get(), Ordering::SeqCst);
        if self.is_awaited.load(Ordering::SeqCst)
            && let Some(service) = self.service.get()
        {
            // Fails only when the replica ends.
            let _ = service.send(Work::Show);
        }
    }

    /// The last state that may be shown. If questions wait for a later one, [`Work::Show`] follows when it may be.
    pub(super) fn shown(&self, is_awaited: bool) -> Seq {
        // In this order, so that either this sees the new number, or whoever stores it sees that it is awaited.
        self.is_awaited.store(is_awaited, Ordering::SeqCst);
        Seq::new(self.shown.load(Ordering::SeqCst))
    }

    /// Passes a query on, or tells its client at once that this replica cannot answer.
    pub(super) fn take(&self, origin: &Arc<Origin>, body: Bytes, permits: Permits) -> Result<(), Refusal> {
        let Address::Client(client) = origin.peer else { return Err(Refusal("an answer that nobody asked for")) };
        let query: Query = plain::decode(body).map_err(|_| Refusal("malformed content"))?;
        let frontier = self.frontier.load(Ordering::SeqCst);
        let (header, id, origin) = (self.header, self.id, origin.clone());
        let least = if query.at == Some(NEWEST) { 0 } else { frontier };
        let question = Question { client, query, frontier: Seq::new(least), id, header, origin, _permits: permits };
        match self.service.get().filter(|_| frontier != NOTHING) {
            // Fails only when the replica ends.
            Some(service) => drop(service.send(Work::Answer(question))),
            None => question.answer(None),
        }
        Ok(())
    }
}

impl Progress {
    pub(super) fn new(queries: Arc<Queries>) -> Self {
        Self { queries, executing: VecDeque::new() }
    }

    /// Everything up to here may have been decided with the help of this replica.
    pub(super) fn prepared(&self, frontier: Option<Seq>) {
        self.queries.prepared(frontier);
    }

    /// A batch is handed to the service, after so many log commands.
    pub(super) fn executes(&mut self, seq: Seq, position: u64, durable: u64) {
        self.executing.push_back((seq, position));
        self.durable(durable);
    }

    /// So many log commands are durable.
    pub(super) fn durable(&mut self, durable: u64) {
        let mut last = None;
        while let Some((seq, _)) = self.executing.front().filter(|(_, position)| *position <= durable) {
            last = Some(*seq);
            self.executing.pop_front();
        }
        last.into_iter().for_each(|seq| self.queries.show(seq));
    }

    /// Another state was installed. A certificate vouches for it.
    pub(super) fn installed(&mut self, seq: Seq) {
        self.executing.clear();
        self.queries.show(seq);
    }
}

impl Question {
    /// The one state that is asked for, if not any will do from `frontier` on.
    pub(super) fn exact(&self) -> Option<Seq> {
        self.query.at.filter(|at| *at != NEWEST)
    }

    /// Tells the client what this replica sees; none if it cannot answer, or if long results wait to be read already.
    /// An answer leaves as much room on the connection as it takes, so that replies to requests still fit.
    pub(super) fn answer(self, seen: Option<Seen>) {
        let frame = |seen| {
            let told = Told { number: self.query.number, at: self.query.at, seen };
            Bytes::from(self.header.frame_of(QUERY, &told))
        };
        let answer = frame(seen);
        let frame = if self.origin.queue.has_room(2 * answer.len()) { answer } else { frame(None) };
        let dropped = self.origin.queue.push(frame, Weight::Expendable);
        self.origin.counters.frames_dropped.inc_by(dropped as u64);
    }
}
