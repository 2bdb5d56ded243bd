//! The replicated store, asked by a client that believes no single replica.

use crate::backend::{Answered, Backend, CallError, pause};
use bytes::Bytes;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;
use synod_etcd::{Answer, Error, Operation, Request};
use synod_kernel::{Digest, Encode, Seq};
use synod_node::{Bundler, Client, ClientFolder, ClientOptions};
use synod_state::Refusal;
use synod_state::client::{Outcome, SubmitError};
use tokio::task::JoinSet;
use tokio::time::{sleep, timeout};

/// How long a request is repeated. Clients of the gateway stop waiting before.
const PATIENCE: Duration = Duration::from_secs(20);
/// How often to ask the replicas whether their disks are full, and how long to wait for their answers.
const DISKS: Duration = Duration::from_secs(1);
/// How often to ask for events although no replica tells of any: f+1 may be slow or cut off.
const ROUND: Duration = Duration::from_secs(1);

/// A cluster of replicas that runs the store of [`synod_etcd`]. It accepts an answer that f+1 of them give.
pub struct Cluster {
    client: Client,
    /// Combines the operations of all clients of the gateway into few signed requests.
    bundler: Bundler,
    id: u64,
    secret: [u8; 32],
    quorum: usize,
    round: Duration,
    /// Whether so many disks are full that the replicas take nothing that may grow the state.
    are_disks_full: Arc<AtomicBool>,
    /// Keeps that up to date until dropped.
    _asking: JoinSet<()>,
}

impl Cluster {
    /// Connects with the keys in the folder of a client, and waits until enough replicas are connected, or for 5 s.
    /// Missing and broken connections are retried as long as this lives.
    ///
    /// # Panics
    /// Outside a tokio runtime with I/O and time enabled.
    pub async fn connect(folder: &ClientFolder) -> Self {
        let mut options = ClientOptions::new(folder.cluster().descriptor().protocol.number());
        options.patience.deadline = PATIENCE;
        let scope = folder.cluster().scope();
        let (id, _) = scope.domain.cluster.as_bytes().split_first_chunk().expect("a digest is longer");
        let client = Client::connect_without_proofs(folder, options).await;
        let (are_disks_full, mut asking) = (Arc::new(AtomicBool::new(false)), JoinSet::new());
        asking.spawn(watch_disks(client.clone(), scope.membership.tolerated().into(), are_disks_full.clone()));
        Self {
            bundler: Bundler::new(client.clone(), Bundler::USUAL_REQUESTS),
            client,
            id: u64::from_le_bytes(*id),
            secret: Digest::of("synod gateway secret v1", &folder.transport()[..]).0,
            quorum: scope.membership.strong(),
            round: ROUND,
            are_disks_full,
            _asking: asking,
        }
    }

    /// The same, but it asks for events so often if no replica tells of any.
    #[cfg(test)]
    pub(crate) fn with_round(self, round: Duration) -> Self {
        Self { round, ..self }
    }

    async fn execute(&self, request: Request) -> Result<Answer, CallError> {
        if request.operation.may_grow() && self.are_disks_full.load(Ordering::Relaxed) {
            // The replicas would not answer, and reads would wait behind it. As beyond the quota, a refused write helps
            // to free space: with each operation that may write the store removes some of what is compacted.
            let nothing = Request::from(Operation::LeaseRenew { ids: Vec::new() });
            let _ = self.bundler.call(Bytes::from(nothing.to_bytes())).await;
            return Ok(Answer::Refused(Error::NoSpace));
        }
        let operation = Bytes::from(request.to_bytes());
        if request.operation.is_read_only()
            && let Some((answer, _)) = self.query(operation.clone()).await
        {
            return answer;
        }
        let outcome = self.bundler.call(operation.clone()).await.map_err(not_sent)?;
        let is_forgotten = matches!(outcome.request(), Outcome::Rejected(Refusal::ResultForgotten { .. }));
        match outcome.result().map(Answer::parse) {
            // Replicas keep no long results for a request that is repeated. A read can be made again.
            None if is_forgotten && request.operation.is_read_only() => {}
            None => return Err(lost(outcome.request())),
            // The answers of a request share the room in it. Alone, this one may fit.
            Some(Ok(Answer::Refused(Error::AnswerTooLarge))) => {}
            Some(answer) => return answer.map_err(|_| CallError::NotUnderstood),
        }
        alone(&self.client.call(vec![operation]).await.map_err(not_sent)?).map(|(answer, _)| answer)
    }

    /// The answer to an operation that changes nothing, and the first batch that may not be in it. None if the
    /// operation has to be ordered.
    async fn query(&self, operation: Bytes) -> Option<(Result<Answer, CallError>, Seq)> {
        let found = self.client.query(operation).await?;
        Some((Answer::parse(&found.result).map_err(|_| CallError::NotUnderstood), found.seq.next()))
    }
}

/// Keeps asking the replicas whether more than `tolerated` of their disks are full. Never returns.
async fn watch_disks(client: Client, tolerated: usize, are_full: Arc<AtomicBool>) {
    loop {
        let full = client.full_disks(DISKS).await;
        if are_full.swap(full.len() > tolerated, Ordering::Relaxed) != (full.len() > tolerated) {
            match full.len() > tolerated {
                true => tracing::warn!("the disks of replicas {full:?} are full: writes are refused, reads go on"),
                false => tracing::info!("the disks of the replicas have room again: writes are taken"),
            }
        }
        sleep(DISKS).await;
    }
}

/// The answer to the only operation of a request, and the batch in which it was executed.
fn alone(outcome: &Outcome) -> Result<(Answer, Seq), CallError> {
    let Outcome::Committed { seq, results, .. } = outcome else { return Err(lost(outcome)) };
    let answer = results.first().and_then(|result| Answer::parse(result).ok());
    Ok((answer.ok_or(CallError::NotUnderstood)?, *seq))
}

impl Backend for Cluster {
    fn call(&self, request: Request) -> Answered<'_, Result<Answer, CallError>> {
        Box::pin(self.execute(request))
    }

    fn call_stale(&self, request: Request) -> Answered<'_, Option<Answer>> {
        Box::pin(async move { Answer::parse(&self.client.query_stale(request.to_bytes().into()).await?).ok() })
    }

    fn has_quorum(&self) -> bool {
        self.client.connected().len() >= self.quorum
    }

    fn id(&self) -> u64 {
        self.id
    }

    fn secret(&self) -> [u8; 32] {
        self.secret
    }

    fn read(&self, operation: Operation) -> Answered<'_, Result<(Answer, Seq), CallError>> {
        let operation = Bytes::from(Request::from(operation).to_bytes());
        Box::pin(async move {
            match self.query(operation.clone()).await {
                Some((answer, seq)) => Ok((answer?, seq)),
                None => alone(&self.client.read(vec![operation]).await.map_err(not_sent)?),
            }
        })
    }

    fn tells(&self) -> bool {
        self.client.hears_of_changes()
    }

    fn news(&self, since: Seq, quiet: u32) -> Answered<'_, ()> {
        let patience = if self.tells() { self.round } else { pause(quiet) };
        Box::pin(async move {
            // It is time to ask in either case.
            let _ = timeout(patience, self.client.changed(since)).await;
        })
    }
}

fn not_sent(error: synod_node::CallError) -> CallError {
    match error {
        synod_node::CallError::Submit(SubmitError::Request(_)) => CallError::TooLarge,
        synod_node::CallError::Submit(SubmitError::Busy { .. })
        | synod_node::CallError::Unknown(_)
        | synod_node::CallError::Ended => CallError::NoQuorum,
    }
}

/// Why a request has no results.
fn lost(outcome: &Outcome) -> CallError {
    match outcome {
        Outcome::Unavailable | Outcome::Rejected(Refusal::SessionNeverOpened { .. } | Refusal::DifferentBody) => {
            CallError::NoQuorum
        }
        Outcome::Rejected(Refusal::ResultForgotten { .. }) => CallError::NotUnderstood,
        Outcome::Committed { .. } => CallError::NotUnderstood,
        Outcome::Unknown
        | Outcome::Rejected(Refusal::SessionEvicted { .. } | Refusal::Stale { .. } | Refusal::TooFarAhead) => {
            CallError::Unknown
        }
    }
}
