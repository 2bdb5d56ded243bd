//! The handle of a client, and the outcomes of its calls.

use super::connections::{Current, Dials, Proofs};
use super::distance::Distance;
use super::local;
use super::options::ClientOptions;
use super::queries::Found;
use super::receipts;
use super::worker::{Command, Purpose, StoredRequest, Worker};
use bytes::Bytes;
use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;
use synod_client_logic::receipt::{ProofError, Proved, Weakness};
use synod_client_logic::{Destination, Outcome, SubmitError, Ticket, UnknownTicket};
use synod_folders::ClientFolder;
use synod_kernel::change::Chain;
use synod_kernel::descriptor::Cluster;
use synod_kernel::frame::Frame;
use synod_kernel::request::MAX_REQUEST_BYTES;
use synod_kernel::{ClientId, Epoch, Membership, ReplicaId, Request, Seq};
use synod_net::metrics::Metrics;
use synod_net::status::DiskReport;
use synod_net::status::Fetched;
use synod_net::status::{NodeStatus, Signatures};
use synod_state::local::{MAX_IMPLEMENTATION_CHARS, MAX_LOCAL_BYTES, WHICH_IMPLEMENTATION};
use tokio::sync::Semaphore;
use tokio::sync::{mpsc, oneshot, watch};
use tokio::task::JoinSet;
use tokio::time::{Instant, timeout, timeout_at};

/// Commands that wait for the worker, at most. Further callers wait.
const COMMANDS_MAX: usize = 256;
/// The maximum number of reads in flight that accept stale data. Further ones wait.
const STALE_READS_MAX: usize = 16;
/// How long such a read takes, at most.
const STALE_READ_TIMEOUT: Duration = Duration::from_secs(1);
/// Local questions in flight, at most. Further ones wait. Their frames fit into the queues of a connection.
const LOCAL_QUESTIONS_MAX: usize = 256;

/// A client of a cluster. Clones share its connections and its session, which are closed when the last clone is
/// dropped.
#[derive(Clone, Debug)]
pub struct Client {
    commands: mpsc::Sender<Command>,
    current: watch::Receiver<Current>,
    metrics: Arc<Metrics>,
    identity: ClientId,
    status_timeout: Duration,
    distance: Arc<Distance>,
    stale_reads: Arc<Semaphore>,
    local_questions: Arc<Semaphore>,
}

/// The end of a call.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct CompletedCall {
    /// Identifies the request, to ask again after [`Outcome::Unknown`].
    pub ticket: Ticket,
    /// The outcome of the request.
    pub outcome: Outcome,
}

/// Why a request was not sent.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum ClientError {
    /// It was not accepted, and nothing was sent.
    #[error("not submitted: {0}")]
    Submit(SubmitError),
    /// The ticket is not that of a request with an unknown outcome.
    #[error("{0}")]
    Unknown(UnknownTicket),
    /// The client's worker has ended, because its runtime has.
    #[error("the client has ended, together with the runtime it was made on")]
    Ended,
}

/// Why the status of a replica is unknown.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum StatusError {
    /// There is no such replica.
    #[error("replica {0} is not a member of this cluster")]
    NotAMember(ReplicaId),
    /// There is no connection to it.
    #[error("replica {0} is not connected")]
    NotConnected(ReplicaId),
    /// It did not answer in time.
    #[error("replica {replica} did not answer for {} ms", after.as_millis())]
    Silent {
        /// The replica.
        replica: ReplicaId,
        /// How long we waited.
        after: Duration,
    },
    /// The client's worker has ended, because its runtime has.
    #[error("the client has ended, together with the runtime it was made on")]
    Ended,
}

impl Client {
    /// Starts a client on the current tokio runtime, and waits until a strong quorum of replicas is connected, or until
    /// the time in the options has passed. Missing and broken connections are retried as long as the client lives.
    ///
    /// # Panics
    /// Outside a tokio runtime with I/O and time enabled.
    pub async fn connect(folder: &ClientFolder, options: ClientOptions) -> Self {
        Self::start(folder, options, Proofs::Checked).await
    }

    /// The same for a client that proves its outcomes to nobody else, which is cheaper. It believes the same outcomes:
    /// those that f+1 replicas give. But it knows them by the connections to them, and does not check what they sign:
    /// the certificate of an outcome may contain bad signatures of faulty replicas. Where the cluster speculates, it
    /// also believes what all replicas say before they vote, and the certificate has no signatures then.
    ///
    /// # Panics
    /// As [`Client::connect`].
    pub async fn connect_without_proofs(folder: &ClientFolder, options: ClientOptions) -> Self {
        Self::start(folder, options, Proofs::Unchecked).await
    }

    async fn start(folder: &ClientFolder, options: ClientOptions, proofs: Proofs) -> Self {
        let (commands, waiting) = mpsc::channel(COMMANDS_MAX);
        let metrics = Arc::new(Metrics::default());
        let ClientOptions { connect_timeout, connect_grace, status_timeout, .. } = options;
        let folder =
            &if folder.awaits_change() { folder.clone().catch_up(connect_timeout).await } else { folder.clone() };
        let worker = Worker::new(folder, options, proofs, metrics.clone(), waiting);
        let client = Self {
            stale_reads: Arc::new(Semaphore::new(STALE_READS_MAX)),
            local_questions: Arc::new(Semaphore::new(LOCAL_QUESTIONS_MAX)),
            commands,
            current: worker.current(),
            metrics,
            identity: folder.id(),
            status_timeout,
            distance: Arc::default(),
        };
        tokio::spawn(worker.run());
        if timeout(connect_timeout, client.connects_to(Membership::strong)).await.is_err() {
            tracing::warn!("only replicas {:?} are connected so far", client.connected());
        } else {
            // A missing replica may be the primary, so it gets some more time.
            let _ = timeout(connect_grace, client.connects_to(|members| members.size().into())).await;
            // The quorum above may have been one of the earlier epoch, whose connections are dropped by now.
            if client.cluster().epoch() > folder.cluster().epoch() {
                let _ = timeout(connect_timeout, client.connects_to(Membership::strong)).await;
            }
        }
        client
    }

    /// Waits until so many replicas of the current epoch are connected, or the replicas have shut this client out.
    async fn connects_to(&self, count: fn(&Membership) -> usize) {
        loop {
            let current = self.current();
            let needed = count(&current.cluster.scope().membership);
            let mut links = current.connectivity.subscribe();
            if current.connectivity.outbound_up().len() >= needed || current.is_shut_out() {
                return;
            }
            tokio::select! {
                _ = links.changed() => {}
                _ = self.next_epoch(current.cluster.epoch()) => {}
            }
        }
    }

    fn current(&self) -> Current {
        self.current.borrow().clone()
    }

    /// The cluster in the newest epoch that this client knows. It follows the chain of descriptors by itself.
    pub fn cluster(&self) -> Arc<Cluster> {
        self.current.borrow().cluster.clone()
    }

    /// The descriptors up to that of the newest epoch that this client knows.
    pub fn chain(&self) -> Arc<Chain> {
        self.current.borrow().chain.clone()
    }

    /// Waits until this client knows an epoch after this one, and returns the cluster in it. Cancel-safe.
    pub async fn next_epoch(&self, after: Epoch) -> Arc<Cluster> {
        let mut current = self.current.clone();
        let later = current.wait_for(|current| current.cluster.epoch() > after).await.map(|it| it.cluster.clone());
        match later {
            Ok(cluster) => cluster,
            Err(_) => std::future::pending().await,
        }
    }

    /// Whether a strong quorum of replicas refuses this client's transport key: it was revoked, or never registered.
    pub fn is_shut_out(&self) -> bool {
        self.current.borrow().is_shut_out()
    }

    /// Whether a strong quorum of replicas says that an operator has suspended this client. Its large requests are then
    /// not sent, and end as [`Outcome::Unavailable`].
    pub fn is_suspended(&self) -> bool {
        self.current.borrow().suspension.is_active()
    }

    /// How many wrong answers each replica has given this client in the current epoch, in the order of the replicas.
    ///
    /// An answer is wrong if f+1 replicas have given another one from the same state. So a replica with a count above 0
    /// is faulty, although this client cannot prove that to anybody.
    pub fn wrong_answers(&self) -> Vec<u64> {
        self.current.borrow().wrong_answers.counts()
    }

    /// The client's id.
    pub fn identity(&self) -> ClientId {
        self.identity
    }

    /// The replicas to which a connection is up. That does not mean that they will answer.
    pub fn connected(&self) -> Vec<u16> {
        self.current().connectivity.outbound_up().into_iter().map(ReplicaId::get).collect()
    }

    /// How many connections were made to each replica. A connection is counted before anything is read from it.
    pub fn dials(&self) -> Dials {
        let current = self.current.borrow();
        let counts = current.connectivity.links().iter().map(|link| link.dials).collect();
        Dials { epoch: current.cluster.epoch(), members: current.cluster.scope().membership, counts }
    }

    /// How many signatures this client has made and checked.
    pub fn signatures(&self) -> Signatures {
        self.metrics.signatures()
    }

    /// Sends operations as one request, and waits for its outcome. If that is [`Outcome::Unknown`], the request is
    /// given up: use [`Client::submit`] to be able to ask again.
    ///
    /// Many calls may be in flight at once.
    ///
    /// # Errors
    /// [`ClientError`], if nothing was sent.
    pub async fn call(&self, operations: Vec<Bytes>) -> Result<Outcome, ClientError> {
        self.call_to(operations, Purpose::Write).await
    }

    /// The same for operations that change nothing. It is faster after a pause: otherwise a client that was idle first
    /// finds out whether its session is still live, so that no write ends in doubt.
    ///
    /// # Errors
    /// [`ClientError`], if nothing was sent.
    pub async fn read(&self, operations: Vec<Bytes>) -> Result<Outcome, ClientError> {
        self.call_to(operations, Purpose::Read).await
    }

    /// Like [`Client::read`], but without an inquiry about the session, which the cluster might order first. So in an
    /// idle cluster the outcome names the next sequence number. That holds only if this client has just connected:
    /// once another program has opened a newer session with the same key, the request may be refused, and the refusal
    /// takes a sequence number, too.
    ///
    /// # Errors
    /// [`ClientError`], if nothing was sent.
    pub async fn probe(&self, operation: Bytes) -> Result<Outcome, ClientError> {
        self.call_to(vec![operation], Purpose::Probe).await
    }

    /// Has an operation executed that changes nothing, without having it ordered: in one round trip, and without a
    /// signature. The result is at least as new as everything that anybody was told before this call, and f+1 replicas
    /// have given it. They do not sign it, so it convinces nobody else.
    ///
    /// None if the replicas cannot answer so: they run another protocol than PBFT, or too few of them agree in time.
    /// Also if the operation changes something, which is then not done. In each of these cases have it ordered, with
    /// [`Client::read`] or [`Client::call`].
    pub async fn query(&self, operation: Bytes) -> Option<Found> {
        let (answer, answered) = oneshot::channel();
        self.commands.send(Command::Query { operation, answer }).await.ok()?;
        answered.await.ok()?
    }

    /// Like [`Client::query`], but f+1 replicas that agree are enough. So it works while the cluster can order nothing.
    /// The result was true once, and may lack any number of acknowledged writes, those of this client too.
    ///
    /// None if they do not agree within a second.
    pub async fn query_stale(&self, operation: Bytes) -> Option<Bytes> {
        let ask = async {
            let operation = Some(operation).filter(|operation| operation.len() <= MAX_REQUEST_BYTES)?;
            let _turn = self.stale_reads.acquire().await.ok()?;
            let (answer, answered) = oneshot::channel();
            self.commands.send(Command::StaleQuery { operation, answer }).await.ok()?;
            answered.await.ok()?
        };
        timeout(STALE_READ_TIMEOUT, ask).await.ok()?
    }

    /// Asks each connected replica a [local question](synod_state::local), and returns the answers: when all have
    /// answered, or after `time_limit`. Each is one replica's word, and proves nothing.
    ///
    /// Replicas are missing that are late, or whose service does not know the question. All are if it is longer than
    /// [`MAX_LOCAL_BYTES`].
    pub async fn ask_each(&self, question: Bytes, time_limit: Duration) -> BTreeMap<ReplicaId, Bytes> {
        self.ask_locally(question, time_limit, usize::MAX).await
    }

    /// The same, but it returns 100 ms after a strong quorum has answered, so that a silent replica delays nobody. A
    /// faulty replica's quick answer can then replace a distant replica's.
    pub async fn ask_quorum(&self, question: Bytes, time_limit: Duration) -> BTreeMap<ReplicaId, Bytes> {
        self.ask_locally(question, time_limit, self.cluster().scope().membership.strong()).await
    }

    /// The name of the implementation that each replica says it runs, which may be empty.
    pub async fn implementations(&self, time_limit: Duration) -> BTreeMap<ReplicaId, String> {
        let answers = self.ask_each(Bytes::from_static(WHICH_IMPLEMENTATION), time_limit).await;
        let name = |answer: &[u8]| String::from_utf8_lossy(answer).chars().take(MAX_IMPLEMENTATION_CHARS).collect();
        answers.into_iter().map(|(id, answer)| (id, name(&answer))).collect()
    }

    async fn ask_locally(&self, question: Bytes, time_limit: Duration, enough: usize) -> BTreeMap<ReplicaId, Bytes> {
        // No sum of an instant and this overflows.
        let deadline = Instant::now() + time_limit.min(Duration::from_secs(u32::MAX.into()));
        let (answers, heard) = mpsc::unbounded_channel();
        let ask = async {
            let question = Some(question).filter(|question| question.len() <= MAX_LOCAL_BYTES)?;
            let turn = self.local_questions.acquire().await.ok()?;
            self.commands.send(Command::AskEach { question, answers }).await.ok().map(|()| turn)
        };
        let Ok(Some(_turn)) = timeout_at(deadline, ask).await else { return BTreeMap::new() };
        local::gather(heard, enough, deadline).await
    }

    /// Like [`Client::call`], and also returns the verified receipt of an [`Outcome::Committed`]. Replies to this
    /// request count only with good signatures, even in a client without proofs.
    ///
    /// # Errors
    /// [`ClientError`], if nothing was sent.
    pub async fn call_with_receipt(
        &self,
        operations: Vec<Bytes>,
        to: Destination,
    ) -> Result<(Outcome, Result<Proved, ProofError>), ClientError> {
        self.ask_with_receipt(|answer, receipt| Command::SubmitForReceipt { operations, to, answer, receipt }).await
    }

    /// Signs an operation as a request for the caller to store. The caller then has to pass the ticket to
    /// [`Client::send_stored`] or to [`Client::forget`].
    ///
    /// # Errors
    /// [`ClientError`].
    pub async fn prepare(&self, operation: Bytes, for_receipt: bool) -> Result<(Ticket, Request), ClientError> {
        let (answer, answered) = oneshot::channel();
        self.commands
            .send(Command::Prepare { operation, for_receipt, answer })
            .await
            .map_err(|_| ClientError::Ended)?;
        answered.await.map_err(|_| ClientError::Ended)?.map_err(ClientError::Submit)
    }

    /// Sends a stored request as it is, and otherwise acts like [`Client::call_with_receipt`].
    ///
    /// # Errors
    /// [`ClientError`], if nothing was sent this time.
    pub async fn send_stored(
        &self,
        request: StoredRequest,
        with_receipt: bool,
    ) -> Result<(Outcome, Result<Proved, ProofError>), ClientError> {
        let command =
            |answer, receipt| Command::SendStored { request, answer, receipt: with_receipt.then_some(receipt) };
        self.ask_with_receipt(command).await
    }

    async fn ask_with_receipt(
        &self,
        command: impl FnOnce(oneshot::Sender<Result<CompletedCall, ClientError>>, receipts::Caller) -> Command,
    ) -> Result<(Outcome, Result<Proved, ProofError>), ClientError> {
        let (receipt, made) = oneshot::channel();
        let CompletedCall { ticket, outcome } = self.ask(|answer| command(answer, receipt)).await?;
        if outcome == Outcome::Unknown {
            self.forget(ticket).await;
        }
        // A client trusts its own cluster. Whoever is shown the receipt judges its weaknesses.
        let made = made.await.map_err(|_| ProofError::NoResults);
        Ok((outcome, made.and_then(|(proof, chain)| proof.verify(&chain, &Weakness::ALL))))
    }

    async fn call_to(&self, operations: Vec<Bytes>, purpose: Purpose) -> Result<Outcome, ClientError> {
        let to = Destination::default();
        let CompletedCall { ticket, outcome } =
            self.ask(|answer| Command::Submit { operations, to, purpose, answer }).await?;
        // The caller gets no ticket to retry with, so the request would only block the session's window.
        if outcome == Outcome::Unknown {
            self.forget(ticket).await;
        }
        Ok(outcome)
    }

    /// From now on, passes on what each replica answers to the requests of this client, also the answers that are
    /// dropped. They are for showing to people, and prove nothing. At most a thousand wait to be received.
    pub async fn overhear(&self) -> mpsc::Receiver<(ReplicaId, synod_kernel::reply::Answer)> {
        let (listener, heard) = mpsc::channel(1000);
        // If the worker has ended, the receiver says so.
        let _ = self.commands.send(Command::Overhear { listener }).await;
        heard
    }

    /// Waits until f+1 replicas say that the state of the service may have changed in the batch `since` or a later one.
    /// An [`Outcome::Committed`] names its batch.
    ///
    /// This proves nothing. It is a reason to ask now, by a request whose answer is certain. Silence proves nothing
    /// either, least of all before [`Client::hears_of_changes`], so ask now and then in any case. Cancel-safe.
    pub async fn changed(&self, since: Seq) {
        // If the worker has ended, the next call will say so.
        let Current { cluster, changes, .. } = self.current();
        if changes.is_wanted() || self.commands.send(Command::Follow).await.is_ok() {
            tokio::select! {
                () = changes.since(since) => {}
                _ = self.next_epoch(cluster.epoch()) => {}
            }
        }
    }

    /// Whether so many replicas tell of changes that f of them cannot keep one secret. After the first call of
    /// [`Client::changed`] that takes a moment.
    pub fn hears_of_changes(&self) -> bool {
        let current = self.current.borrow();
        current.changes.is_complete(&current.connectivity)
    }

    /// Like [`Client::call`], but a request with an unknown outcome is kept until [`Client::retry`] or
    /// [`Client::forget`] is called.
    ///
    /// # Errors
    /// [`ClientError`], if nothing was sent.
    pub async fn submit(&self, operations: Vec<Bytes>, to: Destination) -> Result<CompletedCall, ClientError> {
        self.ask(|answer| Command::Submit { operations, to, purpose: Purpose::Write, answer }).await
    }

    /// Sends a request with an unknown outcome again. That cannot execute it twice.
    ///
    /// # Errors
    /// [`ClientError::Unknown`], if the request has its outcome or was given up.
    pub async fn retry(&self, ticket: Ticket) -> Result<CompletedCall, ClientError> {
        self.ask(|answer| Command::Retry { ticket, answer }).await
    }

    /// Gives a request up. It may or may not be executed.
    pub async fn forget(&self, ticket: Ticket) {
        // If the worker has ended, nothing is left to forget.
        let _ = self.commands.send(Command::Forget { ticket }).await;
    }

    async fn ask(
        &self,
        command: impl FnOnce(oneshot::Sender<Result<CompletedCall, ClientError>>) -> Command,
    ) -> Result<CompletedCall, ClientError> {
        let (answer, answered) = oneshot::channel();
        self.commands.send(command(answer)).await.map_err(|_| ClientError::Ended)?;
        answered.await.unwrap_or(Err(ClientError::Ended))
    }

    /// The status that one replica reports about itself. It proves nothing.
    ///
    /// # Errors
    /// [`StatusError`].
    pub async fn status(&self, replica: ReplicaId) -> Result<NodeStatus, StatusError> {
        let (answer, answered) = oneshot::channel();
        let command = Command::Status { replica, answer };
        self.commands.send(command).await.map_err(|_| StatusError::Ended)?;
        let asked = Instant::now();
        let after = self.status_timeout;
        let answer = timeout(after, answered).await.map_err(|_| StatusError::Silent { replica, after })?;
        answer.unwrap_or(Err(StatusError::Ended)).inspect(|_| self.distance.note(replica, asked.elapsed()))
    }

    /// Whether all replicas have told their [status](Client::status) as quickly as within one site.
    pub(crate) fn is_near(&self) -> bool {
        self.distance.are_near(&self.cluster().scope().membership)
    }

    /// How much space the disk of a replica had when it last answered [`Client::status`], as it reports itself. `None`
    /// if it has not answered.
    pub async fn disk(&self, replica: ReplicaId) -> Option<DiskReport> {
        let (answer, answered) = oneshot::channel();
        self.commands.send(Command::Disk { replica, answer }).await.ok()?;
        answered.await.ok()
    }

    /// Whether the replica said, with its last status, that deleting keys can relieve its disk.
    pub async fn can_deletion_help(&self, replica: ReplicaId) -> bool {
        self.flag(replica, Frame::Remedy).await
    }

    /// Whether the replica said, with its last status, that it is freeing the space of deleted data.
    pub async fn is_cleaning(&self, replica: ReplicaId) -> bool {
        self.flag(replica, Frame::Cleaning).await
    }

    /// Whether the replica said, with its last status, that its sessions or its files may still have a value that was
    /// erased.
    pub async fn is_erasing(&self, replica: ReplicaId) -> bool {
        self.flag(replica, Frame::Erasing).await
    }

    async fn flag(&self, replica: ReplicaId, kind: Frame) -> bool {
        let (answer, answered) = oneshot::channel();
        self.commands.send(Command::Flag { replica, kind, answer }).await.is_ok() && answered.await.unwrap_or(false)
    }

    /// How far the replica had fetched a state at its last status. `None` also if it fetches none, or has no piece of
    /// it yet.
    pub async fn fetched(&self, replica: ReplicaId) -> Option<Fetched> {
        let (answer, answered) = oneshot::channel();
        self.commands.send(Command::Fetched { replica, answer }).await.ok()?;
        answered.await.ok().filter(|fetched| fetched.total > 0)
    }

    /// The connected replicas that say within `time_limit` that their disks are full: these take no operations that may
    /// grow the state of the service. If there are more of them than replicas may be faulty, none does.
    pub async fn full_disks(&self, time_limit: Duration) -> Vec<ReplicaId> {
        let mut full = Vec::new();
        for replica in self.ask_statuses(time_limit).await {
            full.extend(self.disk(replica).await.filter(|disk| disk.is_full).map(|_| replica));
        }
        full
    }

    /// How many connected replicas say within `time_limit` that they are still freeing the space of deleted data.
    pub async fn cleaning_disks(&self, time_limit: Duration) -> usize {
        let mut count = 0;
        for replica in self.ask_statuses(time_limit).await {
            count += usize::from(self.flag(replica, Frame::Cleaning).await);
        }
        count
    }

    /// Asks all connected replicas for their status, and returns those that answer in time, in order.
    async fn ask_statuses(&self, time_limit: Duration) -> Vec<ReplicaId> {
        let mut asked = JoinSet::new();
        for replica in self.current().connectivity.outbound_up() {
            let client = self.clone();
            asked.spawn(async move { timeout(time_limit, client.status(replica)).await.ok()?.ok().map(|_| replica) });
        }
        let mut answered: Vec<ReplicaId> = asked.join_all().await.into_iter().flatten().collect();
        answered.sort_unstable();
        answered
    }
}
