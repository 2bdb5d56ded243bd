//! The replicated store, asked by a client that believes no single replica.

mod backend;
mod bundles;
mod era;
mod executor;
mod history;
mod precedence;
mod presence;
mod standing;

pub use history::FallenBehind;

use crate::backend::{BackendError, Identity};
use crate::cache::{CACHE_BYTES, Cache};
use crate::limits::LARGE_TIMEOUT;
use bytes::Bytes;
use executor::Executor;
use history::History;
use presence::Presence;
use standing::Standing;
use std::sync::Arc;
use std::time::Duration;
use synod_client::{Client, ClientOptions};
use synod_client_logic::{Outcome, SubmitError};
use synod_etcd::{Answer, Error, Operation, Request};
use synod_folders::ClientFolder;
use synod_folders::{NewestFile, Proved};
use synod_kernel::{Digest, Encode, Seq};
use synod_state::Refusal;
use tokio::task::JoinSet;
use tokio::time::{Instant, sleep, timeout};

/// How long a request is repeated. Clients of the gateway stop waiting before.
const REQUEST_TIMEOUT: Duration = LARGE_TIMEOUT.saturating_add(Duration::from_secs(5));
/// The longest pause before a replica is dialled again. Renewals have to arrive soon after an outage.
const REDIAL_MAX: Duration = Duration::from_secs(1);
/// How long a start waits for a first answer of replicas that are connected.
const FIRST_ANSWER: Duration = Duration::from_secs(3);
/// How often to ask for events although no replica tells of any: f+1 may be slow or cut off.
const ROUND: Duration = Duration::from_secs(1);
/// From one read that finds out whether the cluster has fallen behind to the next, at least.
const PROBES_APART: Duration = Duration::from_secs(1);
/// How long the replicas have to refuse the connections of a key whose request they have refused.
const REFUSAL_MAX: Duration = REDIAL_MAX.saturating_mul(2);

/// What has become of one operation.
type Verdict = Result<Answer, BackendError>;

/// A cluster of replicas that runs the store of [`synod_etcd`]. It accepts an answer that f+1 of them give, unless it
/// is from before an earlier one. It follows the cluster from epoch to epoch.
pub struct Cluster {
    replicas: Arc<Replicas>,
    folder: ClientFolder,
    executor: Arc<Executor>,
    cache: Cache,
    identity: Identity,
    round: Duration,
    /// Keep what is known of the replicas up to date until dropped.
    _tasks: JoinSet<()>,
}

/// The client that connects to the replicas, and what is known of them.
struct Replicas {
    client: Client,
    presence: Arc<Presence>,
    history: Arc<History>,
    standing: Standing,
}

impl Cluster {
    /// Connects with the keys in the folder of a client, and waits for a first answer: for 5 s until enough replicas
    /// are connected, and then for 3 s. Missing and broken connections are retried as long as this lives.
    ///
    /// # Errors
    /// If the cluster is behind what was proved to the programs of this folder, or was found to be before.
    ///
    /// # Panics
    /// Outside a tokio runtime with I/O and time enabled.
    pub async fn connect(folder: &ClientFolder) -> Result<Self, FallenBehind> {
        let history = Arc::new(History::new(NewestFile::of(folder)));
        history.check()?;
        let mut options = ClientOptions { remembers_wrong_answers: true, ..ClientOptions::default() };
        options.patience.deadline = REQUEST_TIMEOUT;
        options.status_timeout = presence::SILENCE_MAX;
        options.limits.backoff_max = REDIAL_MAX;
        let domain = folder.cluster().scope().domain;
        let (id, _) = domain.cluster.as_bytes().split_first_chunk().expect("a digest is longer");
        let client = Client::connect_without_proofs(folder, options).await;
        let members = client.cluster().scope().membership;
        let presence = Arc::new(Presence::new(members));
        let standing = Standing::default();
        let replicas = Arc::new(Replicas { client, presence, history, standing });
        let mut tasks = JoinSet::new();
        tasks.spawn(replicas.clone().follow_epochs());
        tasks.spawn(replicas.clone().follow_standing());
        if replicas.client.connected().len() >= members.strong() {
            // If there is no answer, a later probe finds out.
            let _ = timeout(FIRST_ANSWER, replicas.probe()).await;
            replicas.history.check()?;
        }
        tasks.spawn(replicas.history.clone().keep());
        tasks.spawn(replicas.clone().probe_after_returns());
        let executor = Arc::new(Executor::new(replicas.clone()));
        Ok(Self {
            replicas,
            folder: folder.clone(),
            cache: Cache::new(executor.clone(), CACHE_BYTES),
            executor,
            identity: Identity {
                store: u64::from_le_bytes(*id),
                client: folder.id(),
                secret: Digest::of("synod gateway secret v1", &folder.transport()[..]).0,
            },
            round: ROUND,
            _tasks: tasks,
        })
    }

    /// The same with a cache of at most so many bytes instead of [`CACHE_BYTES`]. With 0 it has none.
    #[must_use]
    pub fn with_cache(mut self, bytes: usize) -> Self {
        self.cache = Cache::new(self.executor.clone(), bytes);
        self
    }

    /// The same, but it asks for events so often if no replica tells of any.
    #[cfg(test)]
    pub(crate) fn with_round(mut self, round: Duration) -> Self {
        self.round = round;
        self
    }

    /// Acts as if the replicas had said that their disks are full.
    #[cfg(test)]
    pub(crate) fn fill_disks(&self) {
        self.replicas.presence.fill_disks();
    }
}

impl Drop for Cluster {
    fn drop(&mut self) {
        self.replicas.history.save();
    }
}

impl Replicas {
    /// Whether the replicas can order a write, as far as can be seen now.
    fn sees_quorum(&self) -> bool {
        self.client.connected().len() >= self.presence.members().strong() && self.presence.has_quorum()
    }

    /// The same, but it does not take a switch to the next epoch for an outage.
    fn has_quorum(&self) -> bool {
        let now = Instant::now();
        if self.standing.had_quorum_just_before(now) {
            return true;
        }
        // A switch may come before the next look has seen this quorum.
        let sees_quorum = self.sees_quorum();
        if sees_quorum {
            self.standing.see_quorum(now);
        }
        sees_quorum
    }

    /// Keeps asking the replicas of the current epoch for their status. Never returns.
    async fn follow_epochs(self: Arc<Self>) {
        let mut cluster = self.client.cluster();
        loop {
            let members = cluster.scope().membership;
            self.presence.begin_epoch(members);
            let polls = members.replicas().map(|replica| self.presence.clone().poll(self.client.clone(), replica));
            let mut polls: JoinSet<()> = polls.collect();
            cluster = self.client.next_epoch(cluster.epoch()).await;
            self.standing.see_new_epoch(Instant::now());
            // A late status from the old epoch must not count for the replica that has the same position in the new
            // one.
            polls.shutdown().await;
            let epoch = cluster.epoch().get();
            let size = cluster.scope().membership.size();
            tracing::info!("the cluster has changed: epoch {epoch} has {size} replicas");
        }
    }

    /// Keeps the standing up to date, and logs when a quorum comes or goes. Never returns.
    async fn follow_standing(self: Arc<Self>) {
        let mut had_quorum = false;
        let mut looks_alone = 0;
        loop {
            let is_alone = self.client.connected().is_empty() && !self.client.is_shut_out();
            looks_alone = if is_alone { looks_alone + 1 } else { 0 };
            if looks_alone == standing::LOOKS_ALONE_MAX {
                tracing::warn!(
                    "no replica can be reached; if the cluster was restored from a backup, move this gateway with \
                     `synod join DESCRIPTOR --restored --name DIGEST --dir FOLDER`"
                );
            }
            self.standing.see_admission(&self.client);
            if self.sees_quorum() {
                self.standing.see_quorum(Instant::now());
            }
            if had_quorum != self.has_quorum() && !self.client.is_shut_out() {
                had_quorum = !had_quorum;
                let mut present = self.presence.present();
                let connected = self.client.connected();
                present.retain(|replica| connected.contains(replica));
                match had_quorum {
                    true => tracing::info!("replicas {present:?} take part: there is a quorum"),
                    false => {
                        tracing::warn!("there is no quorum: too few replicas take part in one view, namely {present:?}")
                    }
                }
            }
            sleep(standing::LOOK).await;
        }
    }

    fn check_admission(&self) -> Result<(), BackendError> {
        if self.client.is_shut_out() { Err(BackendError::ShutOut) } else { Ok(()) }
    }

    /// The answer to an operation that changes nothing, and the first batch that may not be in it.
    async fn read(&self, operation: Operation) -> Result<(Answer, Seq), BackendError> {
        self.check_admission()?;
        let operation = Bytes::from(Request::from(operation).to_bytes());
        match self.query(operation.clone()).await {
            Some(found) => found,
            None => self.order(operation).await,
        }
    }

    /// The same without ordering it. None if it has to be ordered.
    async fn query(&self, operation: Bytes) -> Option<Result<(Answer, Seq), BackendError>> {
        let before = self.history.begin().ok()?;
        let found = self.client.query(operation).await?;
        let answer = Answer::parse(&found.result).map_err(|_| BackendError::NotUnderstood);
        Some(answer.and_then(|answer| {
            self.history.read(before, found.seq, [&answer])?;
            Ok((answer, found.seq.next()))
        }))
    }

    /// The same in a request of its own.
    async fn order(&self, operation: Bytes) -> Result<(Answer, Seq), BackendError> {
        let before = self.history.begin()?;
        let outcome = self.client.read(vec![operation]).await.map_err(not_sent)?;
        let answer = self.accept(before, &outcome, 1).await.pop().expect("each operation has a verdict")?;
        let seq = if let Outcome::Committed { seq, .. } = outcome { seq } else { Seq::default() };
        Ok((answer, seq))
    }

    /// The verdicts on the first `count` operations of a request.
    async fn accept(&self, before: Proved, outcome: &Outcome, count: usize) -> Vec<Verdict> {
        let Outcome::Committed { seq, results, .. } = outcome else {
            return vec![self.without_results(outcome).await; count];
        };
        self.presence.has_ordered();
        let answer = |index| Answer::parse(results.get(index)?).ok();
        let verdicts: Vec<Verdict> = (0..count).map(|index| answer(index).ok_or(BackendError::NotUnderstood)).collect();
        match self.history.executed(before, *seq, verdicts.iter().flatten()) {
            Ok(()) => verdicts,
            Err(error) => vec![Err(error); count],
        }
    }

    /// The verdict on all operations of a request that has no results.
    async fn without_results(&self, outcome: &Outcome) -> Verdict {
        // A revoked client has no sessions. Only refused connections tell that from a session that was evicted.
        if matches!(outcome, Outcome::Rejected(Refusal::SessionEvicted { .. })) {
            let _ = timeout(REFUSAL_MAX, self.standing.gets_shut_out()).await;
        }
        self.check_admission()?;
        if *outcome == Outcome::Unavailable && self.client.is_suspended() {
            // The request was not sent, so it is in no batch. This is what the store would have answered.
            return Ok(Answer::Refused(Error::PermissionDenied));
        }
        Err(lost(outcome))
    }

    /// Reads until it is known whether the cluster has fallen behind.
    async fn probe(&self) {
        loop {
            self.presence.quorum().await;
            match self.read(Operation::Status).await {
                Ok(_) | Err(BackendError::Behind) => return,
                Err(_) => sleep(PROBES_APART).await,
            }
        }
    }

    /// Probes whenever a replica is back, before other clients have written so much that nothing shows. Never returns.
    async fn probe_after_returns(self: Arc<Self>) {
        loop {
            self.presence.returned().await;
            self.probe().await;
            sleep(PROBES_APART).await;
        }
    }
}

fn not_sent(error: synod_client::ClientError) -> BackendError {
    match error {
        synod_client::ClientError::Submit(SubmitError::Request(_)) => BackendError::TooLarge,
        synod_client::ClientError::Submit(SubmitError::Busy { .. })
        | synod_client::ClientError::Unknown(_)
        | synod_client::ClientError::Ended => BackendError::NoQuorum,
    }
}

/// Why a request has no results.
fn lost(outcome: &Outcome) -> BackendError {
    match outcome {
        Outcome::Unavailable | Outcome::Rejected(Refusal::SessionNeverOpened { .. } | Refusal::DifferentBody) => {
            BackendError::NoQuorum
        }
        Outcome::Committed { .. } => BackendError::NotUnderstood,
        Outcome::Unknown
        | Outcome::Rejected(
            Refusal::SessionEvicted { .. }
            | Refusal::Stale { .. }
            | Refusal::TooFarAhead
            | Refusal::ResultForgotten { .. },
        ) => BackendError::Unknown,
    }
}
