//! Takes reads that are not ordered from the connections of clients to the thread that runs the service.
//!
//! They bypass the protocol's thread, which only publishes two numbers:
//!
//! * what this replica has *prepared*, after each step and before any message leaves. So whoever sees a decision that
//!   this replica helped to make, and asks then, is answered from a state that has it.
//! * which states may be *shown*: see [`Driver::visible`](synod_driver::Driver::visible).
//!
//! A read leaves the budget for frames as soon as it is decoded, and is counted in the [`QueryBudget`] instead.

use super::executor_thread::Work;
use bytes::Bytes;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::sync::{Arc, Mutex, OnceLock, PoisonError, mpsc};
use std::time::{Duration, Instant};
use synod_kernel::frame::{Frame, Header};
use synod_kernel::plain;
use synod_kernel::{Address, ClientId, Domain, ReplicaId, Seq};
use synod_net::transport::{Origin, Refusal, Weight};
use synod_state::query::waiting::{Need, QueryBudget};
use synod_state::query::{NEWEST, Query, Seen, Told};
use tokio::sync::Notify;

/// Bytes that a read takes in memory besides its frame, about, and that each of its operations takes.
const READ_BYTES: usize = 512;
const OPERATION_BYTES: usize = 2 * size_of::<Bytes>();
/// The number that is published as long as no read may be answered.
const NOTHING: u64 = u64::MAX;

/// The path of reads from the connections to the service.
pub(super) struct Queries {
    header: Header,
    id: ReplicaId,
    frontier: AtomicU64,
    shown: AtomicU64,
    /// Whether questions wait for a state that may be shown.
    is_awaited: AtomicBool,
    /// Whether the protocol puts off a decision, and wants to know when a read waits for it.
    can_hurry: AtomicBool,
    hurry: Notify,
    /// When the last query came, in milliseconds since `begun`.
    asked_ms: AtomicU64,
    service: OnceLock<mpsc::Sender<Work>>,
    budget: Arc<Mutex<QueryBudget>>,
    /// The instant from which time is counted.
    begun: Instant,
}

/// A query of a client, and what it takes to answer it.
pub(super) struct PendingRead {
    /// The client that asks.
    pub(super) client: ClientId,
    /// The query.
    pub(super) query: Query,
    /// Which state answers it, and until when.
    pub(super) need: Need,
    /// Who answers.
    pub(super) id: ReplicaId,
    header: Header,
    origin: Arc<Origin>,
    _share: Share,
}

/// The share of the budget that a read takes, until this is dropped.
struct Share {
    budget: Arc<Mutex<QueryBudget>>,
    client: ClientId,
    bytes: usize,
}

impl Drop for Share {
    fn drop(&mut self) {
        self.budget.lock().unwrap_or_else(PoisonError::into_inner).give_back(self.client, self.bytes);
    }
}

impl Queries {
    /// Answers in the name of this replica, as soon as there is a service.
    pub(super) fn new(domain: Domain, protocol: u8, id: ReplicaId) -> Self {
        let header = Header { domain, protocol };
        Self {
            header,
            id,
            frontier: AtomicU64::new(NOTHING),
            shown: AtomicU64::new(0),
            is_awaited: AtomicBool::new(false),
            can_hurry: AtomicBool::new(false),
            hurry: Notify::new(),
            asked_ms: AtomicU64::new(0),
            service: OnceLock::new(),
            budget: Arc::default(),
            begun: Instant::now(),
        }
    }

    /// Queries go there from now on.
    pub(super) fn open(&self, service: mpsc::Sender<Work>) {
        // There is one service for each replica.
        let _ = self.service.set(service);
    }

    /// Everything up to here may have been decided with the help of this replica.
    pub(super) fn prepared(&self, frontier: Option<Seq>, can_hurry: bool) {
        self.can_hurry.store(can_hurry, Ordering::Relaxed);
        self.frontier.store(frontier.map_or(NOTHING, Seq::get), Ordering::SeqCst);
    }

    /// Waits until a read has come that the protocol can hurry for. Cancel-safe.
    pub(super) async fn awaited(&self) {
        self.hurry.notified().await;
    }

    /// The time since the last query.
    pub(super) fn idle_for(&self) -> Duration {
        self.now().saturating_sub(Duration::from_millis(self.asked_ms.load(Ordering::Relaxed)))
    }

    /// States up to this one may be shown.
    pub(super) fn show(&self, seq: Seq) {
        if self.shown.swap(seq.get(), Ordering::SeqCst) != seq.get()
            && self.is_awaited.load(Ordering::SeqCst)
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

    /// The time by which reads wait.
    pub(super) fn now(&self) -> Duration {
        self.begun.elapsed()
    }

    /// Passes a query on, or tells its client at once that this replica cannot answer. It cannot if the query has more
    /// than `operations_max` operations.
    pub(super) fn take(&self, origin: &Arc<Origin>, body: Bytes, operations_max: usize) -> Result<(), Refusal> {
        let Address::Client(client) = origin.peer else { return Err(Refusal("an answer that nobody asked for")) };
        let length = body.len();
        let query: Query = plain::decode(body).map_err(|_| Refusal("malformed content"))?;
        if query.operations.len() > operations_max {
            tell(origin, &self.header, &query, None);
            return Ok(());
        }
        let frontier = Some(self.frontier.load(Ordering::SeqCst)).filter(|frontier| *frontier != NOTHING);
        let now = self.now();
        self.asked_ms.store(u64::try_from(now.as_millis()).unwrap_or(u64::MAX), Ordering::Relaxed);
        let need = Need::new(query.at, frontier.map(Seq::new), now);
        let share = self.share(client, READ_BYTES + length + OPERATION_BYTES * query.operations.len());
        let (Some(service), Some(need), Some(share)) = (self.service.get(), need, share) else {
            tell(origin, &self.header, &query, None);
            return Ok(());
        };
        // A read that accepts stale data waits for no decision, so it is no reason to hurry one.
        if query.at != Some(NEWEST) && self.can_hurry.load(Ordering::Relaxed) {
            self.hurry.notify_one();
        }
        let read = PendingRead {
            client,
            query,
            need,
            id: self.id,
            header: self.header,
            origin: origin.clone(),
            _share: share,
        };
        // Fails only when the replica ends.
        let _ = service.send(Work::Answer(read));
        Ok(())
    }

    fn share(&self, client: ClientId, bytes: usize) -> Option<Share> {
        let has_capacity = self.budget.lock().unwrap_or_else(PoisonError::into_inner).take(client, bytes);
        has_capacity.then(|| Share { budget: self.budget.clone(), client, bytes })
    }
}

impl PendingRead {
    /// Tells the client what this replica sees; none if it cannot answer.
    pub(super) fn answer(self, seen: Option<Seen>) {
        tell(&self.origin, &self.header, &self.query, seen);
    }
}

/// Answers a query, with nothing if long results wait to be read already. An answer leaves as much space on the
/// connection as it takes, so that replies to requests still fit.
fn tell(origin: &Origin, header: &Header, query: &Query, seen: Option<Seen>) {
    let frame = |seen| Bytes::from(header.frame(Frame::Query, &Told { number: query.number, at: query.at, seen }));
    let answer = frame(seen);
    let frame = if origin.queue.has_capacity(2 * answer.len()) { answer } else { frame(None) };
    let dropped = origin.queue.push(frame, Weight::Expendable);
    origin.counters.frames_dropped.inc_by(dropped as u64);
}
