//! The task that runs the client logic and performs its effects.

mod answers;
mod stored;

pub use stored::StoredRequest;

use super::connections::{Connections, Current, Proofs};
use super::handle::{ClientError, CompletedCall, StatusError};
use super::local::{self, LocalQuestions};
use super::options::ClientOptions;
use super::queries::{self, Queries};
use super::receipts::{self, Receipts};
use super::replies::Heard;
use super::stale::{self, StaleReads};
use bytes::Bytes;
use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::sync::Arc;
use std::time::{Duration, SystemTime, UNIX_EPOCH};
use synod_client_logic::{
    AnswerComparison, Client as Logic, ClientEffect, ClientInput, ClientTimer, Destination, Outcome, Path, Paths,
    Route, SESSION_IDLE, SubmitError, Ticket, Timeouts,
};
use synod_folders::ClientFolder;
use synod_governance::SUSPENDED_REQUEST_BYTES_MAX;
use synod_kernel::frame::{Empty, Frame};
use synod_kernel::{Encode, ReplicaId, Request, SessionId, reply};
use synod_net::metrics::Metrics;
use synod_net::status::DiskReport;
use synod_net::status::Fetched;
use synod_net::status::NodeStatus;
use synod_net::timers::Timers;
use synod_net::transport::Weight;
use synod_net::verify::CountedSigner;
use synod_state::query::Query;
use tokio::sync::{mpsc, oneshot, watch};
use tokio::time::{Instant, sleep_until};

/// Status queries of one replica in flight, at most; a further one replaces the oldest.
const QUERIES_MAX: usize = 64;

type Answer = oneshot::Sender<Result<CompletedCall, ClientError>>;

/// What the operations of a request do.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Purpose {
    /// They change nothing, so it does not matter if nobody can tell whether they were executed.
    Read,
    /// The operations change nothing, and the caller wants to know which sequence number the cluster assigns next.
    Probe,
    /// They may change something.
    Write,
}

/// The commands from the handles.
#[derive(Debug)]
pub(super) enum Command {
    Submit { operations: Vec<Bytes>, to: Destination, purpose: Purpose, answer: Answer },
    SubmitForReceipt { operations: Vec<Bytes>, to: Destination, answer: Answer, receipt: receipts::Caller },
    Prepare { operation: Bytes, for_receipt: bool, answer: oneshot::Sender<Result<(Ticket, Request), SubmitError>> },
    SendStored { request: StoredRequest, answer: Answer, receipt: Option<receipts::Caller> },
    Query { operation: Bytes, answer: queries::Caller },
    StaleQuery { operation: Bytes, answer: stale::Caller },
    AskEach { question: Bytes, answers: local::Caller },
    Retry { ticket: Ticket, answer: Answer },
    Forget { ticket: Ticket },
    Status { replica: ReplicaId, answer: oneshot::Sender<Result<NodeStatus, StatusError>> },
    Disk { replica: ReplicaId, answer: oneshot::Sender<DiskReport> },
    Flag { replica: ReplicaId, kind: Frame, answer: oneshot::Sender<bool> },
    Fetched { replica: ReplicaId, answer: oneshot::Sender<Fetched> },
    Follow,
    Overhear { listener: mpsc::Sender<(ReplicaId, reply::Answer)> },
}

/// The state of one client.
pub(super) struct Worker {
    logic: Logic,
    options: (ClientOptions, Proofs),
    metrics: Arc<Metrics>,
    connections: Connections,
    /// Shows the handles the current epoch.
    current: watch::Sender<Current>,
    commands: mpsc::Receiver<Command>,
    timers: Timers<ClientTimer>,
    /// Reads that are not ordered.
    reads: Queries,
    stale: StaleReads,
    local: LocalQuestions,
    receipts: Receipts,
    comparison: AnswerComparison,
    /// Chooses the route of each request, by the time since `began`.
    paths: Paths,
    began: Instant,
    /// The callers that wait, by the ticket of their request. The client logic bounds the number of requests.
    calls: BTreeMap<Ticket, (Purpose, Answer)>,
    /// When a request was last known to be executed.
    executed: Instant,
    queries: BTreeMap<ReplicaId, VecDeque<oneshot::Sender<Result<NodeStatus, StatusError>>>>,
    /// What each replica last said of its disk, which it does just before it answers a status query.
    disks: BTreeMap<ReplicaId, DiskReport>,
    /// Each replica's last answers to the yes-or-no questions about its disk, by the kind of the question's frame.
    flags: BTreeMap<(ReplicaId, Frame), bool>,
    /// What each replica last said of how far it has fetched a state.
    fetched: BTreeMap<ReplicaId, Fetched>,
    /// Gets the answer in every reply, whether it is believed or not.
    listener: Option<mpsc::Sender<(ReplicaId, reply::Answer)>>,
}

/// Session numbers for each microsecond: programs that use one key and start at the same time draw different ones.
const SESSIONS_PER_MICROSECOND: u64 = 1 << 12;
/// Session numbers taken from the clock are below this, which is half of all numbers. So a clock that is far ahead
/// cannot use them up. A correct clock reaches this limit in 2041.
const SESSIONS_OF_CLOCKS: u64 = 1 << 63;
/// If the clock gives no valid number, a random one up to this limit is used, which hardly ever exists already.
const FIRST_SESSIONS: u64 = 1 << 50;
/// When a client leaves a session, the next one is higher by a random stride, drawn from this many. The largest stride
/// corresponds to a few milliseconds, so session numbers taken from the clock soon exceed it.
const STRIDES: u64 = 1 << 24;

/// A session number above those of all earlier processes with this key, if all clocks are right. If not, the client
/// logic notices before it sends a request in the session.
fn session_by_clock(since_epoch: Duration, random: u64) -> SessionId {
    let microseconds = u64::try_from(since_epoch.as_micros()).unwrap_or(u64::MAX);
    let first = microseconds.saturating_mul(SESSIONS_PER_MICROSECOND);
    SessionId::new(match first {
        1..SESSIONS_OF_CLOCKS => first + random % SESSIONS_PER_MICROSECOND,
        _ => 1 + random % FIRST_SESSIONS,
    })
}

fn new_logic(folder: &ClientFolder, timeouts: Timeouts, metrics: &Metrics) -> Logic {
    // Without randomness two programs may choose the same session; replicas then refuse a different request with the
    // same id.
    let random = getrandom::u64().unwrap_or_else(|_| u64::from(std::process::id()));
    let session = session_by_clock(SystemTime::now().duration_since(UNIX_EPOCH).unwrap_or_default(), random);
    let stride = 1 + random / SESSIONS_PER_MICROSECOND % STRIDES;
    let signer = Arc::new(CountedSigner::new(folder.signer().clone(), metrics));
    Logic::new(*folder.cluster().scope(), signer, session, timeouts).with_stride(stride).asking_first()
}

fn new_paths(folder: &ClientFolder, proofs: Proofs, session: SessionId) -> Paths {
    Paths::new(folder.cluster().contents().protocol, proofs != Proofs::Unchecked, session.get())
}

/// Passes on what a replica has said. If it has said nothing, the caller learns that from the dropped sender.
fn tell_if_known<T: Copy>(caller: oneshot::Sender<T>, said: Option<&T>) {
    if let Some(said) = said {
        // The caller may have stopped waiting.
        let _ = caller.send(*said);
    }
}

/// The operations of one request, and how the request is sent.
struct Submission {
    operations: Vec<Bytes>,
    to: Destination,
    path: Path,
    purpose: Purpose,
}

impl Worker {
    pub(super) fn new(
        folder: &ClientFolder,
        options: ClientOptions,
        proofs: Proofs,
        metrics: Arc<Metrics>,
        commands: mpsc::Receiver<Command>,
    ) -> Self {
        let scope = *folder.cluster().scope();
        let timeouts = options.patience;
        let logic = new_logic(folder, timeouts, &metrics);
        let session = logic.session();
        let connections = Connections::open(folder, &options, proofs, session, &metrics);
        Self {
            logic,
            options: (options, proofs),
            metrics,
            current: watch::Sender::new(connections.current.clone()),
            connections,
            commands,
            timers: Timers::default(),
            reads: Queries::new(scope.membership, session, timeouts.widen),
            stale: StaleReads::new(scope.membership),
            local: LocalQuestions::default(),
            receipts: Receipts::new(folder.chain().clone()),
            comparison: AnswerComparison::new(scope.membership),
            paths: new_paths(folder, proofs, session),
            began: Instant::now(),
            calls: BTreeMap::new(),
            executed: Instant::now(),
            queries: BTreeMap::new(),
            disks: BTreeMap::new(),
            flags: BTreeMap::new(),
            fetched: BTreeMap::new(),
            listener: None,
        }
    }

    /// The epoch of the client, now and later.
    pub(super) fn current(&self) -> watch::Receiver<Current> {
        self.current.subscribe()
    }

    /// Goes on with the replicas of a later epoch. Reads in flight end without a result, so their callers have them
    /// ordered. Requests in flight are sent again.
    fn enter(&mut self, folder: &ClientFolder, out: &mut Vec<ClientEffect>) {
        let scope = *folder.cluster().scope();
        let session = self.logic.session();
        let (options, proofs) = &mut self.options;
        tracing::info!("the cluster is in epoch {} now, with {} replicas", scope.domain.epoch, scope.membership.size());
        let connections = Connections::open(folder, options, *proofs, session, &self.metrics);
        // No connection is named, because each asks by itself when it comes up.
        if self.connections.current.changes.is_wanted() {
            connections.current.changes.want([]);
        }
        self.reads = Queries::new(scope.membership, session, options.patience.widen);
        self.stale = StaleReads::new(scope.membership);
        self.local = LocalQuestions::default();
        for (replica, waiting) in std::mem::take(&mut self.queries) {
            for query in waiting {
                let _ = query.send(Err(StatusError::NotConnected(replica)));
            }
        }
        self.disks.clear();
        self.flags.clear();
        self.fetched.clear();
        self.current.send_replace(connections.current.clone());
        self.connections = connections;
        self.receipts.enter(folder.chain().clone());
        self.comparison = AnswerComparison::new(scope.membership);
        self.paths = new_paths(folder, self.options.1, session);
        self.logic.enter(scope, out);
    }

    /// Connections have come up or ended. `connected` are the replicas that were connected before.
    fn on_links(&mut self, connected: &mut Vec<ReplicaId>, out: &mut Vec<ClientEffect>) {
        let before = std::mem::replace(connected, self.connections.current.connectivity.outbound_up());
        for replica in connected.iter().filter(|replica| !before.contains(replica)) {
            self.logic.reconnected(*replica, out);
        }
        if self.connections.current.is_shut_out() {
            // No answer will come, so nobody has to wait for its deadline.
            for ticket in self.calls.keys() {
                self.logic.step(ClientInput::Timeout(ClientTimer::Deadline(*ticket)), out);
            }
        }
    }

    /// Runs until every handle is dropped.
    pub(super) async fn run(mut self) {
        let mut out = Vec::new();
        let mut links = self.connections.current.connectivity.subscribe();
        let mut connected = Vec::new();
        loop {
            let next = [self.timers.next(), self.reads.due()].into_iter().flatten().min();
            tokio::select! {
                command = self.commands.recv() => match command {
                    Some(command) => self.on_command(command, &mut out),
                    None => return,
                },
                Some(heard) = self.connections.heard.recv() => match heard {
                    Heard::Epoch(folder) => {
                        self.enter(&folder, &mut out);
                        links = self.connections.current.connectivity.subscribe();
                        connected = Vec::new();
                        // A new subscription would not report the connections that are up already.
                        links.mark_changed();
                    }
                    Heard::Reply { from, reply } => self.on_reply(from, reply, &mut out),
                    Heard::Told { from, told } => self.on_told(from, told),
                    Heard::Local { from, answer } => self.local.hear(from, answer),
                    Heard::Status { from, status } => self.on_status(from, &status),
                    Heard::Fetched { from, fetched } => drop(self.fetched.insert(from, fetched)),
                    Heard::Flag { from, kind, is_so } => drop(self.flags.insert((from, kind), is_so)),
                    Heard::Disk { from, disk } => drop(self.disks.insert(from, disk)),
                },
                Ok(()) = links.changed() => self.on_links(&mut connected, &mut out),
                () = sleep_until(next.unwrap_or_else(Instant::now)), if next.is_some() => {
                    if let Some(timer) = self.timers.fire(Instant::now()) {
                        self.logic.step(ClientInput::Timeout(timer), &mut out);
                    }
                    for query in self.reads.expire(Instant::now()) {
                        self.query(&query);
                    }
                }
            }
            if let Some(query) =
                self.reads.next(|| self.connections.current.connectivity.outbound_up().len(), Instant::now())
            {
                self.query(&query);
            }
            // This must be sent before any request, or replies to it may go to another program with the same key.
            if self.connections.announcement.change(self.logic.session()) {
                for origin in &self.connections.origins {
                    self.connections.announcement.say(&origin.queue);
                }
            }
            self.perform(&mut out);
        }
    }

    fn on_command(&mut self, command: Command, out: &mut Vec<ClientEffect>) {
        self.logic.set_time(self.began.elapsed());
        match command {
            Command::Submit { operations, to: Destination::Primary, purpose, answer } => {
                let route = self.choose_route(operations.iter().map(Bytes::len).sum());
                let submission = Submission { operations, to: route.destination, path: route.path, purpose };
                if let Some(ticket) = self.on_submit(submission, answer, out) {
                    self.paths.note_submitted(ticket, route);
                }
            }
            Command::Submit { operations, to, purpose, answer } => {
                self.on_submit(Submission { operations, to, path: Path::Signed, purpose }, answer, out);
            }
            Command::SubmitForReceipt { operations, to, answer, receipt } => {
                // A receipt consists of signatures, which the early answers of the other paths lack.
                let submission = Submission { operations, to, path: Path::Signed, purpose: Purpose::Write };
                if let Some(ticket) = self.on_submit(submission, answer, out) {
                    self.receipts.want(ticket, receipt);
                }
            }
            Command::Prepare { operation, for_receipt, answer } => {
                // If the caller is gone, nobody will send or forget the request, and it would block the session's
                // window.
                if let Err(Ok((ticket, _))) = answer.send(self.prepare(operation, for_receipt, out)) {
                    self.on_command(Command::Forget { ticket }, out);
                }
            }
            Command::SendStored { request, answer, receipt } => self.send_stored(request, answer, receipt, out),
            Command::Query { operation, answer } => {
                let is_writing = self.calls.values().any(|(purpose, _)| *purpose == Purpose::Write);
                let writes = is_writing || self.executed.elapsed() < SESSION_IDLE;
                self.reads.add(operation, answer, writes, Instant::now());
            }
            Command::StaleQuery { operation, answer } => {
                let query = self.stale.add(operation, answer);
                self.query(&query);
            }
            Command::AskEach { question, answers } => self.ask_each(question, answers),
            Command::Retry { ticket, answer } => match self.logic.retry(ticket, out) {
                Ok(()) => drop(self.calls.insert(ticket, (Purpose::Write, answer))),
                Err(error) => drop(answer.send(Err(ClientError::Unknown(error)))),
            },
            Command::Forget { ticket } => {
                self.calls.remove(&ticket);
                self.paths.forget(ticket);
                self.logic.forget(ticket, out);
            }
            Command::Status { replica, answer } => self.ask_status(replica, answer),
            Command::Disk { replica, answer } => tell_if_known(answer, self.disks.get(&replica)),
            Command::Flag { replica, kind, answer } => tell_if_known(answer, self.flags.get(&(replica, kind))),
            Command::Fetched { replica, answer } => tell_if_known(answer, self.fetched.get(&replica)),
            Command::Overhear { listener } => self.listener = Some(listener),
            Command::Follow => {
                self.connections.current.changes.want(self.connections.origins.iter().map(|origin| &*origin.queue))
            }
        }
    }

    fn choose_route(&mut self, bytes: usize) -> Route {
        let connected = self.connections.current.connectivity.outbound_up().len();
        self.paths.choose(bytes, connected == self.connections.origins.len(), self.began.elapsed())
    }

    /// Before the first write after a pause, makes the client ask the replicas whether the session is still live.
    fn doubt_idle_session(&mut self) {
        if self.calls.values().all(|(purpose, _)| *purpose != Purpose::Write) && self.executed.elapsed() >= SESSION_IDLE
        {
            self.logic.doubt_session();
        }
    }

    /// Submits a request for a caller. Returns its ticket, unless the caller was told why it has none.
    fn on_submit(&mut self, submission: Submission, answer: Answer, out: &mut Vec<ClientEffect>) -> Option<Ticket> {
        let purpose = submission.purpose;
        if purpose == Purpose::Write {
            self.doubt_idle_session();
        }
        let submitted = self.submit(submission, out);
        match submitted {
            Ok(ticket) => drop(self.calls.insert(ticket, (purpose, answer))),
            Err(error) => drop(answer.send(Err(ClientError::Submit(error)))),
        }
        submitted.ok()
    }

    /// Submits a request. If the session is full, the requests for which nobody waits any more are given up: one that
    /// replicas do not take, as on full disks, would block the session's window until its deadline.
    fn submit(&mut self, submission: Submission, out: &mut Vec<ClientEffect>) -> Result<Ticket, SubmitError> {
        let Submission { operations, to, path, purpose } = submission;
        let submit = if purpose == Purpose::Probe { Logic::submit_without_inquiry } else { Logic::submit_by };
        let submitted = submit(&mut self.logic, path, operations.clone(), to, out);
        let Err(SubmitError::Busy { .. }) = submitted else { return submitted };
        self.forget_abandoned(out);
        submit(&mut self.logic, path, operations, to, out)
    }

    fn forget_abandoned(&mut self, out: &mut Vec<ClientEffect>) {
        self.calls.retain(|ticket, (_, caller)| {
            let is_abandoned = caller.is_closed();
            if is_abandoned {
                self.paths.forget(*ticket);
                self.logic.forget(*ticket, out);
            }
            !is_abandoned
        });
    }

    /// Performs the effects of the client logic. Results that are known at once are passed back to it.
    fn perform(&mut self, out: &mut Vec<ClientEffect>) {
        let mut effects: VecDeque<ClientEffect> = out.drain(..).collect();
        let mut too_large = BTreeSet::new();
        while let Some(effect) = effects.pop_front() {
            match effect {
                ClientEffect::Send { ticket, request, .. } if self.would_be_dropped(&request) => {
                    too_large.insert(ticket);
                    self.logic.step(ClientInput::Unreachable { ticket }, out);
                }
                ClientEffect::Send { ticket, to, request } => {
                    self.comparison.expect_replies(request.key());
                    self.receipts.on_sent(ticket, &request);
                    self.paths.note_sent(ticket, self.began.elapsed());
                    if !self.send(to, &request) {
                        self.logic.step(ClientInput::Unreachable { ticket }, out);
                    }
                }
                ClientEffect::Arm { timer, after } => self.timers.arm(timer, Instant::now(), after),
                ClientEffect::Disarm(timer) => self.timers.disarm(timer),
                ClientEffect::Done { ticket, outcome } => self.complete(ticket, outcome),
            }
            // No answer will come for these. Only after the last effect does the logic know whether they ever left.
            if effects.is_empty() {
                while let Some(ticket) = too_large.pop_first() {
                    self.timers.disarm(ClientTimer::Deadline(ticket));
                    self.logic.step(ClientInput::Timeout(ClientTimer::Deadline(ticket)), out);
                }
            }
            effects.extend(out.drain(..));
        }
    }

    /// Whether the replicas would drop this request, because the client is suspended.
    fn would_be_dropped(&self, request: &Request) -> bool {
        request.size() > SUSPENDED_REQUEST_BYTES_MAX && self.connections.current.suspension.is_active()
    }

    fn complete(&mut self, ticket: Ticket, outcome: Outcome) {
        let is_unknown = outcome == Outcome::Unknown;
        if let Outcome::Committed { certificate, .. } = &outcome {
            self.executed = Instant::now();
            self.paths.note_executed(ticket, certificate.signers().len() == 0, self.began.elapsed());
        }
        self.receipts.on_outcome(ticket, &outcome);
        self.paths.forget(ticket);
        let caller = self.calls.remove(&ticket);
        let told = caller.is_some_and(|(_, caller)| caller.send(Ok(CompletedCall { ticket, outcome })).is_ok());
        if is_unknown && !told {
            // The caller is gone and cannot retry the request, so it must not use up capacity.
            self.logic.forget(ticket, &mut Vec::new());
        }
    }

    /// Sends a request if the replica is connected, otherwise nothing at all.
    fn send(&self, to: ReplicaId, request: &Request) -> bool {
        if !self.connections.current.connectivity.is_outbound(to) {
            return false;
        }
        let session = request.key().session;
        // Replies go to the connections that have announced their session, and this request is of an earlier one.
        if session != self.logic.session()
            && let Some(origin) = self.connections.origins.get(to.index())
        {
            self.connections.announcement.say_also(session, &origin.queue);
        }
        self.push(to, Frame::Request, request, Weight::Essential)
    }

    fn push(&self, to: ReplicaId, kind: Frame, body: &impl Encode, weight: Weight) -> bool {
        let Some(origin) = self.connections.origins.get(to.index()) else { return false };
        origin.queue.push(Bytes::from(self.connections.header.frame(kind, body)), weight);
        true
    }

    /// Asks all replicas.
    fn query(&mut self, query: &Query) {
        self.comparison.expect_results(query.number, query.at);
        let frame = Bytes::from(self.connections.header.frame(Frame::Query, query));
        for replica in self.connections.current.connectivity.outbound_up() {
            self.connections.origins[replica.index()].queue.push(frame.clone(), Weight::Expendable);
        }
    }

    fn ask_each(&mut self, question: Bytes, answers: local::Caller) {
        let replicas = self.connections.current.connectivity.outbound_up();
        let frame =
            Bytes::from(self.connections.header.frame(Frame::Local, &self.local.add(question, &replicas, answers)));
        for replica in replicas {
            self.connections.origins[replica.index()].queue.push(frame.clone(), Weight::Expendable);
        }
    }

    fn ask_status(&mut self, replica: ReplicaId, answer: oneshot::Sender<Result<NodeStatus, StatusError>>) {
        if replica.index() >= self.connections.origins.len() {
            drop(answer.send(Err(StatusError::NotAMember(replica))));
        } else if !self.connections.current.connectivity.is_outbound(replica) {
            drop(answer.send(Err(StatusError::NotConnected(replica))));
        } else {
            // These are asked first, so that their answers are here when the status wakes the caller.
            for kind in [Frame::Disk, Frame::Remedy, Frame::Cleaning, Frame::Erasing, Frame::Fetched] {
                let question = Bytes::from(self.connections.header.frame(kind, &Empty));
                self.connections.origins[replica.index()].queue.push(question, Weight::Expendable);
            }
            self.push(replica, Frame::StatusQuery, &Empty, Weight::Expendable);
            let waiting = self.queries.entry(replica).or_default();
            waiting.retain(|query| !query.is_closed());
            if waiting.len() >= QUERIES_MAX {
                waiting.pop_front();
            }
            waiting.push_back(answer);
        }
    }

    /// Passes the status of a replica to everybody who waits for it.
    fn on_status(&mut self, from: ReplicaId, status: &NodeStatus) {
        for query in self.queries.remove(&from).into_iter().flatten() {
            // The caller may have stopped waiting.
            let _ = query.send(Ok(status.clone()));
        }
    }
}
