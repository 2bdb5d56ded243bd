//! The one task with which a replica tells the cluster the time: for the timers of its service, for ballots and for the
//! audit log. The replica's own client carries what it says.
//!
//! What it says and when is decided by [`Clock`] and by [`Reporter`].

use crate::{ReplicaOptions, RunError, WaitingRequests, waiting_requests};
use bytes::Bytes;
use std::future::pending;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::thread;
use std::time::{Duration, UNIX_EPOCH};
use synod_client::{Client, ClientError, ClientOptions};
use synod_client_logic::Outcome;
use synod_driver::{Reporter, Situation, Time};
use synod_folders::{ClientFolder, ReplicaFolder};
use synod_state::clock::{Clock, Encoding, Step};
use tokio::sync::{Notify, OnceCell, oneshot, watch};
use tokio::time::{Instant, sleep_until, timeout_at};

/// The clock for the timers of a service, as the task and the service share it.
#[derive(Debug)]
pub struct RunningClock {
    /// Its time 0.
    begun: Instant,
    clock: Mutex<Clock>,
    news: Notify,
    waiting: WaitingRequests,
}

/// The task of one epoch, which runs on a thread of its own until this is dropped.
pub(crate) struct Timekeeper {
    _stop: oneshot::Sender<()>,
}

/// The replica's own client, which connects when it is first needed.
struct OwnClient {
    folder: ClientFolder,
    client: OnceCell<Client>,
}

impl Timekeeper {
    /// Starts the task for the epoch in this folder, unless that epoch needs no time.
    pub(crate) fn start(
        replica: &ReplicaFolder,
        options: &mut ReplicaOptions,
        situations: watch::Receiver<Situation>,
    ) -> Result<Option<Self>, RunError> {
        let timers = options.questions.timers.take();
        let reporter = Reporter::new(replica.cluster());
        if timers.is_none() && !replica.cluster().contents().is_joint() {
            return Ok(None);
        }
        let own = match replica.own_client() {
            Ok(folder) => OwnClient { folder, client: OnceCell::new() },
            Err(error) if timers.is_none() => {
                tracing::warn!("this replica does not tell the time, by which votes and history expire: {error}");
                return Ok(None);
            }
            Err(error) => return Err(error.into()),
        };
        let refused = |source| RunError::System { action: "start the task that tells the time", source };
        let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build().map_err(refused)?;
        let (stop, stopped) = oneshot::channel();
        let keep_time = async move {
            let measure = async {
                match timers {
                    Some(timers) => timers.measure(&own).await,
                    None => pending().await,
                }
            };
            // A slow report must not look like an outage to the timers, so neither waits for the other.
            tokio::select! {
                () = measure => {}
                () = report(reporter, &own, situations) => {}
                _ = stopped => {}
            }
        };
        thread::Builder::new().name("clock".to_owned()).spawn(move || runtime.block_on(keep_time)).map_err(refused)?;
        Ok(Some(Self { _stop: stop }))
    }
}

/// Carries out the steps of a reporter, until the replica has ended.
async fn report(mut reporter: Reporter, own: &OwnClient, mut situations: watch::Receiver<Situation>) {
    let begun = Instant::now();
    let now = || Time { elapsed: begun.elapsed(), date_ms: now_ms() };
    while situations.has_changed().is_ok() {
        let due = situations.borrow_and_update().due;
        let results = match reporter.next(now(), due) {
            Step::Read(question) => own.read(question).await,
            Step::Vote(report) => own.call(report).await,
            Step::Wait(until) => {
                // Either way it is time to look again.
                let _ = timeout_at(begun + until, situations.changed()).await;
                continue;
            }
        };
        reporter.hear(&results, now());
    }
}

impl RunningClock {
    /// Starts a clock that measures time while the epoch with these options runs.
    pub fn start(encoding: &'static dyn Encoding, options: &mut ReplicaOptions) -> Arc<Self> {
        let (waiting, questions) = waiting_requests();
        options.questions = questions;
        let clock = Mutex::new(Clock::new(encoding));
        let started = Arc::new(Self { begun: Instant::now(), clock, news: Notify::new(), waiting });
        options.questions.timers = Some(started.clone());
        started
    }

    /// The replica has executed an operation that sets or renews a timer. Never waits.
    pub fn tell_of_news(&self) {
        self.news.notify_one();
    }

    /// Calls `look` with the clock and its time.
    pub fn show<T>(&self, look: impl FnOnce(&Clock, Duration) -> T) -> T {
        look(&self.clock(), self.begun.elapsed())
    }

    fn clock(&self) -> MutexGuard<'_, Clock> {
        self.clock.lock().unwrap_or_else(PoisonError::into_inner)
    }

    async fn measure(&self, own: &OwnClient) {
        loop {
            let now = self.begun.elapsed();
            // There is no answer once the replica has ended.
            let Some(waiting) = self.waiting.keys().await else { return };
            let step = self.clock().next(&waiting, now);
            let results = match step {
                Step::Read(operation) => own.read(operation).await,
                Step::Vote(votes) => own.call(votes).await,
                Step::Wait(until) => {
                    self.wait(self.begun + until).await;
                    continue;
                }
            };
            if self.clock().hear(&results, self.begun.elapsed()).is_none() {
                tracing::debug!("the clock for timers asks again, after the result {:?}", results.first());
            }
        }
    }

    /// Waits until then, or until news have made the clock want to read earlier.
    async fn wait(&self, mut until: Instant) {
        if timeout_at(until, self.news.notified()).await.is_ok() {
            // Further news change nothing before that read, so they do not wake this thread.
            until = until.min(self.begun + self.clock().hear_of_news());
            sleep_until(until).await;
        }
    }
}

impl OwnClient {
    async fn connected(&self) -> &Client {
        let options = ClientOptions::default();
        self.client.get_or_init(|| Client::connect_without_proofs(&self.folder, options)).await
    }

    /// Carries out a [`Step::Read`], without ordering it if the replicas can answer so. No results mean a failure.
    async fn read(&self, operation: Bytes) -> Vec<Bytes> {
        let client = self.connected().await;
        match client.query(operation.clone()).await {
            Some(found) => vec![found.result],
            None => results(client.read(vec![operation]).await),
        }
    }

    /// Carries out a [`Step::Vote`]. No results mean that it has failed.
    async fn call(&self, operations: Vec<Bytes>) -> Vec<Bytes> {
        results(self.connected().await.call(operations).await)
    }
}

/// Milliseconds since 1970.
pub(crate) fn now_ms() -> u64 {
    UNIX_EPOCH.elapsed().unwrap_or_default().as_millis().try_into().unwrap_or(u64::MAX)
}

/// The results of a request; none if it has failed.
fn results(outcome: Result<Outcome, ClientError>) -> Vec<Bytes> {
    match outcome {
        Ok(Outcome::Committed { results, .. }) => results,
        Ok(Outcome::Rejected(_) | Outcome::Unavailable | Outcome::Unknown) | Err(_) => Vec::new(),
    }
}
