//! The clients of the load, and their tasks, each of which keeps one operation outstanding.

use super::arguments::Bench;
use super::recorder::{Ended, Recorder};
use super::workload::{Sort, Workload};
use crate::failure::{Cause, Failure};
use bytes::Bytes;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::{Duration, Instant};
use synod_client::OperationOutcome;
use synod_client::{Bundler, Client, ClientError, ClientOptions};
use synod_client_logic::Outcome;
use synod_folders::ClientFolder;
use synod_kernel::Membership;
use synod_kv::Answer;
use synod_net::status::Signatures;
use tokio::task::JoinSet;
use tokio::time::{sleep, timeout};

/// How long a task waits after an operation failed, so that it does not flood a cluster that refuses operations.
const PAUSE: Duration = Duration::from_millis(20);

/// The running clients and their tasks.
pub(super) struct Load {
    /// A client that sends no operations, so that its status queries do not queue behind them.
    observer: Client,
    clients: Vec<Client>,
    membership: Membership,
    is_over: Arc<AtomicBool>,
    tasks: JoinSet<()>,
}

impl Load {
    /// Connects all clients and starts their tasks.
    pub(super) async fn start(arguments: &Bench, recorder: &Arc<Recorder>) -> Result<Self, Failure> {
        let folder = ClientFolder::open(&arguments.dir)?;
        let membership = folder.cluster().scope().membership;
        let mut options = ClientOptions::default();
        options.connect_timeout = options.connect_timeout.min(arguments.timeout);
        options.patience.deadline = arguments.timeout;
        let observer = Client::connect(&folder, options.clone()).await;
        let connected = observer.connected().len();
        if connected < membership.strong() {
            let size = membership.size();
            let needed = membership.strong();
            let sentence = format!("{connected} of {size} replicas can be reached, {needed} are needed");
            return Err(Failure::new(Cause::Unreachable, sentence));
        }
        let mut connecting = JoinSet::new();
        let folder = Arc::new(folder);
        for _ in 0..arguments.clients {
            let folder = folder.clone();
            let options = options.clone();
            if arguments.signed_answers {
                connecting.spawn(async move { Client::connect(&folder, options).await });
            } else {
                connecting.spawn(async move { Client::connect_without_proofs(&folder, options).await });
            }
        }
        let is_over = Arc::new(AtomicBool::new(false));
        let mut tasks = JoinSet::new();
        let clients = connecting.join_all().await;
        for (position, client) in (0_u64..).zip(&clients) {
            let bundler = Bundler::new(client.clone(), arguments.bundles.into());
            for slot in 0..u64::from(arguments.outstanding) {
                let task = position * u64::from(arguments.outstanding) + slot;
                let workload = Workload::new(task, arguments.keys, arguments.read_percent, arguments.value_size);
                tasks.spawn(ask(
                    client.clone(),
                    bundler.clone(),
                    workload,
                    arguments.pause,
                    recorder.clone(),
                    is_over.clone(),
                ));
            }
        }
        Ok(Self { observer, clients, membership, is_over, tasks })
    }

    /// The client to query the status of the replicas with.
    pub(super) fn observer(&self) -> &Client {
        &self.observer
    }

    /// The members of the cluster.
    pub(super) fn membership(&self) -> &Membership {
        &self.membership
    }

    /// How many signatures all clients have made and checked.
    pub(super) fn signatures(&self) -> Signatures {
        self.clients.iter().map(Client::signatures).fold(Signatures::default(), |sum, each| Signatures {
            made: sum.made + each.made,
            checked: sum.checked + each.checked,
        })
    }

    /// Starts no more operations, and waits for those in flight, for `limit` at most.
    pub(super) async fn end(mut self, limit: Duration) {
        self.is_over.store(true, Ordering::Relaxed);
        // Operations without an outcome by then are abandoned; the cluster may still execute them.
        let _ = timeout(limit, async { while self.tasks.join_next().await.is_some() {} }).await;
    }
}

/// Runs one operation after the other until `is_over`.
async fn ask(
    client: Client,
    bundler: Bundler,
    mut workload: Workload,
    pause: Option<Duration>,
    recorder: Arc<Recorder>,
    is_over: Arc<AtomicBool>,
) {
    while !is_over.load(Ordering::Relaxed) {
        let (sort, operation) = workload.next();
        let begun = Instant::now();
        let found = if sort == Sort::Get { client.query(operation.clone()).await } else { None };
        let ended = match found {
            Some(found) => classify_result(sort, Some(&found.result), false),
            None => classify(sort, bundler.call(operation).await),
        };
        recorder.record(begun.elapsed(), ended);
        if !matches!(ended, Ended::Acknowledged { .. }) {
            sleep(PAUSE).await;
        }
        if let Some(pause) = pause {
            sleep(pause).await;
        }
    }
}

/// Classifies the outcome of an operation.
pub(super) fn classify(sort: Sort, outcome: Result<OperationOutcome, ClientError>) -> Ended {
    let Ok(outcome) = outcome else { return Ended::NotSent };
    match outcome.request() {
        Outcome::Committed { .. } => classify_result(sort, outcome.result(), outcome.index() == 0),
        Outcome::Rejected(_) => Ended::Refused,
        Outcome::Unavailable => Ended::NotSent,
        Outcome::Unknown => Ended::Unknown,
    }
}

/// Classifies the result of an operation that was executed. `first` says whether a request begins with it.
fn classify_result(sort: Sort, result: Option<&Bytes>, first: bool) -> Ended {
    match (sort, result.map(Answer::parse)) {
        (Sort::Put, Some(Ok(Answer::Put { .. }))) | (Sort::Get, Some(Ok(Answer::Value { .. }))) => {
            Ended::Acknowledged { first }
        }
        (Sort::Put | Sort::Get, Some(Ok(Answer::Invalid(_)))) => Ended::Refused,
        (Sort::Put | Sort::Get, _) if result.and_then(synod_server::store::refusal).is_some() => Ended::Refused,
        (Sort::Put | Sort::Get, _) => Ended::Nonsense,
    }
}
