//! Runs the clock of a replica for the timers of its service: its time, and its client, which carries its votes.
//!
//! What it says and when is decided by [`Clock`].

use crate::{ReplicaOptions, RunError};
use crate::{WaitingRequests, waiting_requests};
use bytes::Bytes;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::thread;
use std::time::Duration;
use synod_client::{CallError, Client, ClientOptions};
use synod_client_logic::Outcome;
use synod_folders::ReplicaFolder;
use synod_state::clock::{Clock, Encoding, Step};
use tokio::sync::Notify;
use tokio::time::{Instant, sleep_until, timeout_at};

/// The longest pause before a request is sent again.
const REPEAT_MAX: Duration = Duration::from_secs(2);

/// The clock of a replica, as its thread and the service share it.
#[derive(Debug)]
pub struct RunningClock {
    /// Its time 0.
    begun: Instant,
    clock: Mutex<Clock>,
    news: Notify,
}

impl RunningClock {
    /// Starts to measure on a thread of its own, which ends with the epoch that is run with these options.
    ///
    /// # Errors
    /// If the replica lacks the keys of its client, or the system gives no thread.
    pub fn start(
        encoding: &'static dyn Encoding,
        replica: &ReplicaFolder,
        options: &mut ReplicaOptions,
    ) -> Result<Arc<Self>, RunError> {
        let folder = replica.own_client()?;
        let (waiting, questions) = waiting_requests();
        options.questions = questions;
        let started =
            Arc::new(Self { begun: Instant::now(), clock: Mutex::new(Clock::new(encoding)), news: Notify::new() });
        let refused = |source| RunError::System { action: "start the clock for timers", source };
        let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build().map_err(refused)?;
        let clock = started.clone();
        let run = move || {
            runtime.block_on(async {
                // The client connects to this replica, too, which answers once it listens.
                if waiting.keys().await.is_some() {
                    let mut options = ClientOptions::new(folder.cluster().contents().protocol.number());
                    options.patience.widest = REPEAT_MAX;
                    let measure = async {
                        clock.measure(&Client::connect_without_proofs(&folder, options).await, &waiting).await
                    };
                    tokio::select! {
                        () = measure => {}
                        () = waiting.ended() => {}
                    }
                }
            })
        };
        thread::Builder::new().name("clock".to_owned()).spawn(run).map_err(refused)?;
        Ok(started)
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

    async fn measure(&self, client: &Client, waiting: &WaitingRequests) {
        loop {
            let now = self.begun.elapsed();
            // There is no answer once the replica has ended.
            let Some(waiting) = waiting.keys().await else { return };
            let step = self.clock().next(&waiting, now);
            let results = match step {
                Step::Read(operation) => read(client, operation).await,
                Step::Vote(votes) => call(client, votes).await,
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

/// Carries out a [`Step::Read`], without ordering it if the replicas can answer so. No results mean that it has failed.
pub(crate) async fn read(client: &Client, operation: Bytes) -> Vec<Bytes> {
    match client.query(operation.clone()).await {
        Some(found) => vec![found.result],
        None => results(client.read(vec![operation]).await),
    }
}

/// Carries out a [`Step::Vote`]. No results mean that it has failed.
pub(crate) async fn call(client: &Client, operations: Vec<Bytes>) -> Vec<Bytes> {
    results(client.call(operations).await)
}

/// The results of a request; none if it has failed.
fn results(outcome: Result<Outcome, CallError>) -> Vec<Bytes> {
    match outcome {
        Ok(Outcome::Committed { results, .. }) => results,
        Ok(Outcome::Rejected(_) | Outcome::Unavailable | Outcome::Unknown) | Err(_) => Vec::new(),
    }
}
