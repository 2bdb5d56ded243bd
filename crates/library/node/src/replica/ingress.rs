//! Passes frames from the connections of peers to the verification threads.
//!
//! This module looks only at the header of a frame and at its sender. A frame is read only when its sender's
//! budget allows; until then that connection is not read, and no other peer has to wait. A client that exceeds its
//! rate is not read for a while, either. Nothing is lost: TCP flow control slows the sender down.

use super::notifier::Notifier;
use super::queries::Queries;
use crate::clock::now_ms;
use crate::status::StatusReporter;
use bytes::Bytes;
use std::collections::BTreeMap;
use std::convert::Infallible;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::sync::{Arc, Mutex, PoisonError};
use std::time::{Duration, Instant as StdInstant};
use synod_driver::disk::DiskInput;
use synod_kernel::frame::{Empty, Foreign, Frame, HEADER_BYTES, Header};
use synod_kernel::plain;
use synod_kernel::request::MAX_OPERATIONS;
use synod_kernel::{Address, ClientId, Domain, Encode, ReplicaId, SessionId};
use synod_net::metrics::Metrics;
use synod_net::transport::{
    Bucket, CHUNK_BYTES, Limits, Origin, PeerDirectory, Permits, Refusal, Roster, Sink, Weight,
};
use synod_net::verify::{Content, Job, PoolHandle};
use synod_state::StateMachine;
use synod_state::local::{LocalAnswer, LocalQuestion, MAX_LOCAL_BYTES, WHAT_TIME, WHEN_EPOCH_BEGAN, WHO_WAITS};
use tokio::sync::{Notify, Semaphore};
use tokio::time::{Instant, sleep};

/// Bytes that a frame uses in addition to its body until the protocol has processed it, approximately. Without them,
/// tiny frames would use no budget, and there could be any number of them.
const FRAME_BYTES: usize = 512;

/// A suspended client and the client of a replica have this fraction of the rates, because even frames that are dropped
/// have to be verified.
const RESTRICTED_RATE_DIVISOR: u32 = 32;
/// The operations in one query of a replica's client, at most: one for its timers, and one for its reports.
const REPLICA_OPERATIONS_MAX: usize = 2;

/// The rates of one client.
struct Rate {
    requests: Bucket,
    bytes: Bucket,
}

/// Receives the frames of all peers.
#[derive(Clone)]
pub(super) struct Ingress {
    shared: Arc<Shared>,
    pool: PoolHandle,
    /// Is told of frames of a later epoch.
    later_epoch: Arc<Notify>,
}

struct Shared {
    header: Header,
    limits: Limits,
    /// The budgets that all clients share, one for large frames and one for small ones.
    clients: Arc<Semaphore>,
    clients_small: Arc<Semaphore>,
    /// The rates of each client: at most one entry for each registered client.
    rates: Mutex<BTreeMap<ClientId, Rate>>,
    reporter: StatusReporter,
    /// Answers local questions.
    machine: Arc<dyn StateMachine>,
    metrics: Arc<Metrics>,
    roster: Arc<Roster>,
    directory: Arc<PeerDirectory>,
    notifier: Arc<Notifier>,
    queries: Arc<Queries>,
}

/// A frame with our header, and its share of the budgets.
struct Received<'a> {
    origin: &'a Arc<Origin>,
    kind: Frame,
    body: Bytes,
    permits: Permits,
}

/// What the ingress shares with the other parts of its replica.
pub(super) struct SharedParts<'a> {
    pub(super) limits: &'a Limits,
    pub(super) reporter: &'a StatusReporter,
    pub(super) metrics: &'a Arc<Metrics>,
    pub(super) roster: &'a Arc<Roster>,
    pub(super) directory: &'a Arc<PeerDirectory>,
}

impl Ingress {
    /// Receives frames of one cluster and one protocol.
    pub(super) fn new(
        domain: Domain,
        protocol: u8,
        pool: PoolHandle,
        machine: Arc<dyn StateMachine>,
        SharedParts { limits, reporter, metrics, roster, directory }: SharedParts<'_>,
    ) -> Self {
        let header = Header { domain, protocol };
        let notifier = Arc::new(Notifier::new(header));
        let shared = Shared {
            header,
            limits: limits.clone(),
            clients: Arc::new(Semaphore::new(limits.clients_budget_bytes)),
            clients_small: Arc::new(Semaphore::new(limits.clients_small_budget_bytes)),
            rates: Mutex::default(),
            reporter: reporter.clone(),
            machine,
            metrics: metrics.clone(),
            roster: roster.clone(),
            directory: directory.clone(),
            notifier,
            queries: Arc::new(Queries::new(domain, protocol, reporter.id())),
        };
        Self { shared: Arc::new(shared), pool, later_epoch: Arc::default() }
    }

    /// The same, which tells of frames of a later epoch.
    pub(super) fn reporting_later_epochs_to(self, later_epoch: Arc<Notify>) -> Self {
        Self { later_epoch, ..self }
    }

    /// Drops a frame of another cluster, epoch or protocol. That is no offence: an honest peer sends such frames if it
    /// or this replica has missed a change. A client that has learns it from the header of an empty frame.
    fn drop_foreign(&self, origin: &Origin, foreign: Foreign) {
        match (foreign, origin.peer) {
            (Foreign::Epoch(epoch), _) if epoch > self.shared.header.domain.epoch => self.later_epoch.notify_one(),
            (Foreign::Epoch(_), Address::Client(_)) => self.answer(origin, Frame::Status, &Empty),
            _ => {}
        }
        self.shared.metrics.refuse(origin.peer, "foreign");
        tracing::debug!("a frame of {} was dropped: {foreign}", origin.peer);
    }

    /// Tells the clients that ask for it on these connections when the state has changed.
    pub(super) fn notifier(&self) -> Arc<Notifier> {
        self.shared.notifier.clone()
    }

    /// The path for reads that are not ordered.
    pub(super) fn queries(&self) -> Arc<Queries> {
        self.shared.queries.clone()
    }

    /// How long a client has to wait before it may send a frame of this size.
    fn wait(&self, client: ClientId, bytes: usize) -> Duration {
        let limits = &self.shared.limits;
        let now = Instant::now();
        let mut rates = self.shared.rates.lock().unwrap_or_else(PoisonError::into_inner);
        let rate = rates.entry(client).or_insert_with(|| Rate {
            requests: Bucket::new(limits.client_requests_per_second, now),
            bytes: Bucket::new(limits.client_bytes_per_second, now),
        });
        let directory = &self.shared.directory;
        let is_restricted = directory.is_suspended(client) || directory.belongs_to_replica(client);
        let weight = if is_restricted { RESTRICTED_RATE_DIVISOR } else { 1 };
        let weighted_bytes = u32::try_from(bytes).unwrap_or(u32::MAX).saturating_mul(weight);
        let wait_for_bytes = rate.bytes.take_many(weighted_bytes, now);
        rate.requests.take_many(weight, now).max(wait_for_bytes)
    }

    /// How many operations a query of this peer may have.
    fn operations_max(&self, peer: Address) -> usize {
        match peer {
            Address::Client(client) if self.shared.directory.belongs_to_replica(client) => REPLICA_OPERATIONS_MAX,
            Address::Client(_) | Address::Replica(_) => MAX_OPERATIONS,
        }
    }

    fn verify(&self, origin: &Arc<Origin>, content: Content, body: Bytes, permits: Permits) {
        if !self.pool.submit(Job { origin: origin.clone(), content, body, permits }) {
            self.shared.metrics.refuse(origin.peer, "a request beyond what may wait");
        }
    }

    /// Takes a frame of another replica.
    fn take_from_replica(&self, from: ReplicaId, received: Received<'_>) -> Result<(), Refusal> {
        let Received { origin, kind, body, permits } = received;
        let reporter = &self.shared.reporter;
        match kind {
            Frame::Message | Frame::RecoveryHint | Frame::DeltaHint | Frame::AcceptedHint | Frame::PingHint => {
                self.verify(origin, Content::Message, body, permits);
            }
            Frame::Request => self.verify(origin, Content::Request, body, permits),
            Frame::StatusQuery if !body.is_empty() => return Err(Refusal("a question with a body")),
            Frame::StatusQuery => self.answer(origin, Frame::Status, &reporter.report()),
            Frame::Disk => match body[..] {
                [0] => reporter.disk().step(DiskInput::PeerHasSpace(from)),
                [1] => reporter.disk().step(DiskInput::PeerIsFull(from)),
                _ => return Err(Refusal("malformed content")),
            },
            Frame::Fill if !body.is_empty() => return Err(Refusal("malformed content")),
            Frame::Fill => reporter.disk().fill_for_peer.notify_one(),
            Frame::Process => {
                let process = <[u8; 8]>::try_from(&body[..]).map_err(|_| Refusal("malformed content"))?;
                let runs_twice = reporter.twins().meet(from, u64::from_le_bytes(process), StdInstant::now());
                if runs_twice {
                    self.answer(origin, kind, &Empty);
                }
            }
            Frame::Session => return Err(Refusal("a client's session from a replica")),
            Frame::Reply
            | Frame::Query
            | Frame::Status
            | Frame::Follow
            | Frame::Changed
            | Frame::Fetched
            | Frame::Local
            | Frame::Remedy
            | Frame::Cleaning
            | Frame::Erasing
            | Frame::Suspended => return Err(Refusal("an answer that nobody asked for")),
        }
        Ok(())
    }

    /// Takes a frame of a client.
    fn take_from_client(&self, received: Received<'_>) -> Result<(), Refusal> {
        let Received { origin, kind, body, permits } = received;
        let reporter = &self.shared.reporter;
        match kind {
            Frame::Request => self.verify(origin, Content::Request, body, permits),
            Frame::Query => self.shared.queries.take(origin, body, self.operations_max(origin.peer))?,
            Frame::Local => self.answer_locally(origin, body)?,
            Frame::Session => {
                let session = <[u8; 8]>::try_from(&body[..]).map_err(|_| Refusal("a session that is no number"))?;
                self.shared.roster.route(origin, SessionId::new(u64::from_le_bytes(session)));
            }
            Frame::StatusQuery
            | Frame::Follow
            | Frame::Disk
            | Frame::Fetched
            | Frame::Remedy
            | Frame::Cleaning
            | Frame::Erasing
                if !body.is_empty() =>
            {
                return Err(Refusal("a question with a body"));
            }
            Frame::StatusQuery => self.answer(origin, Frame::Status, &reporter.report()),
            Frame::Follow => self.shared.notifier.follow(origin),
            Frame::Disk => self.answer(origin, kind, &reporter.disk().report()),
            Frame::Fetched => self.answer(origin, kind, &reporter.fetched()),
            Frame::Remedy => self.answer(origin, kind, &reporter.disk().policy().can_deletion_help()),
            Frame::Cleaning => self.answer(origin, kind, &reporter.disk().policy().is_cleaning()),
            Frame::Erasing => self.answer(origin, kind, &reporter.disk().erasure.is_pending()),
            Frame::Message | Frame::RecoveryHint | Frame::DeltaHint | Frame::AcceptedHint | Frame::PingHint => {
                return Err(Refusal("a replica's message from a client"));
            }
            Frame::Reply | Frame::Status | Frame::Changed | Frame::Process | Frame::Fill | Frame::Suspended => {
                return Err(Refusal("an answer that nobody asked for"));
            }
        }
        Ok(())
    }

    /// Answers a local question at once, so that none waits anywhere.
    fn answer_locally(&self, origin: &Origin, body: Bytes) -> Result<(), Refusal> {
        let LocalQuestion { number, question } = plain::decode(body).map_err(|_| Refusal("malformed content"))?;
        // A panic of the service must not end the connection, and a client takes a longer answer for an offence.
        let of_service = || catch_unwind(AssertUnwindSafe(|| self.shared.machine.answer_locally(&question))).ok()?;
        let said = match &question[..] {
            WHAT_TIME => Some(now_ms().to_bytes().into()),
            WHEN_EPOCH_BEGAN => {
                let seconds = self.shared.metrics.epoch_start_time_seconds.get().cast_unsigned();
                (seconds > 0).then(|| seconds.to_bytes().into())
            }
            WHO_WAITS => Some(self.shared.reporter.allowances().used_up(StdInstant::now()).to_bytes().into()),
            _ => of_service(),
        };
        let said = said.filter(|said| said.len() <= MAX_LOCAL_BYTES);
        self.answer(origin, Frame::Local, &LocalAnswer { number, answer: said });
        Ok(())
    }

    /// Answers on the connection of the question. A peer that does not read loses the answer.
    fn answer(&self, origin: &Origin, kind: Frame, body: &impl Encode) {
        let dropped = origin.queue.push(self.shared.header.frame(kind, body).into(), Weight::Expendable);
        origin.counters.frames_dropped.inc_by(dropped as u64);
    }
}

/// Waits for `bytes` of a budget of `whole` bytes. A frame larger than the budget takes all of it.
async fn take_budget(budget: &Arc<Semaphore>, bytes: usize, whole: usize) -> Option<tokio::sync::OwnedSemaphorePermit> {
    let permits = u32::try_from(bytes.min(whole)).unwrap_or(u32::MAX);
    budget.clone().acquire_many_owned(permits).await.ok()
}

impl Sink for Ingress {
    async fn keep_informed(&self, origin: &Origin) -> Infallible {
        let Address::Client(client) = origin.peer else { std::future::pending::<Infallible>().await };
        // A client takes itself to be not suspended on a new connection, so only the changes from that are sent.
        let mut is_suspended = false;
        loop {
            is_suspended = !is_suspended;
            self.shared.directory.wait_for_suspension(client, is_suspended).await;
            let frame = self.shared.header.frame(Frame::Suspended, &is_suspended);
            origin.queue.push(frame.into(), Weight::Essential);
        }
    }

    async fn admit(&self, origin: &Arc<Origin>, bytes: usize) -> Permits {
        let Shared { limits, clients, clients_small, .. } = &*self.shared;
        let taken = bytes + FRAME_BYTES;
        let mut permits = Vec::with_capacity(2);
        match origin.peer {
            Address::Replica(_) => {
                permits.extend(take_budget(&origin.budget, taken, limits.replica_budget_bytes).await)
            }
            Address::Client(client) => {
                let wait = self.wait(client, bytes);
                if !wait.is_zero() {
                    sleep(wait).await;
                }
                // The client's own budget comes first, so that it holds nothing of the shared one while it waits for
                // its own.
                permits.extend(take_budget(&origin.budget, taken, limits.client_budget_bytes).await);
                permits.extend(match bytes <= CHUNK_BYTES {
                    true => take_budget(clients_small, taken, limits.clients_small_budget_bytes).await,
                    false => take_budget(clients, taken, limits.clients_budget_bytes).await,
                });
            }
        }
        permits
    }

    async fn take(&self, origin: &Arc<Origin>, frame: Bytes, permits: Permits) -> Result<(), Refusal> {
        let kind = match self.shared.header.kind_of(&frame) {
            Ok(kind) => kind,
            Err(foreign) => {
                self.drop_foreign(origin, foreign);
                return Ok(());
            }
        };
        let received = Received { origin, kind, body: frame.slice(HEADER_BYTES..), permits };
        match origin.peer {
            Address::Replica(from) => self.take_from_replica(from, received),
            Address::Client(_) => self.take_from_client(received),
        }
    }
}

/// Receives what other replicas send on the connections that this one has opened to them: only that this one runs
/// twice.
#[derive(Clone)]
pub(super) struct Returns {
    pub(super) header: Header,
    pub(super) reporter: StatusReporter,
}

impl Sink for Returns {
    async fn take(&self, origin: &Arc<Origin>, frame: Bytes, _: Permits) -> Result<(), Refusal> {
        match (self.header.kind_of(&frame), origin.peer) {
            (Ok(Frame::Process), Address::Replica(from)) if frame.len() == HEADER_BYTES => {
                self.reporter.twins().hear(from, StdInstant::now());
                Ok(())
            }
            _ => Err(Refusal("something on a connection that is for sending only")),
        }
    }
}

#[cfg(test)]
mod tests;
