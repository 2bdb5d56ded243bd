//! Lets calls take turns, because a session holds only so many requests.

use super::{CallError, not_executed, unanswered};
use std::sync::Arc;
use std::time::Duration;
use synod_client::ClientError;
use synod_client_logic::SubmitError;
use tokio::sync::Semaphore;
use tokio::time::{Instant, sleep, timeout};

/// Calls that have a request of their own in flight, at most: a session can hold no more.
const REQUESTS_MAX: usize = 64;
/// How often a call looks whether the oldest request has ended and freed a slot for it.
const LOOK: Duration = Duration::from_millis(2);

/// The turns of one session. Clones share them.
#[derive(Clone, Debug)]
pub(crate) struct Turns {
    free: Arc<Semaphore>,
    /// How long a call waits for its turn.
    pub(super) wait_max: Duration,
}

impl Turns {
    pub(crate) fn new(wait_max: Duration) -> Self {
        Self { free: Arc::new(Semaphore::new(REQUESTS_MAX)), wait_max }
    }

    /// Sends a request as soon as the session has capacity for it.
    pub(crate) async fn take<T, F>(&self, send: impl Fn() -> F) -> Result<T, CallError>
    where
        F: Future<Output = Result<T, ClientError>>,
    {
        let begun = Instant::now();
        let crowded = || not_executed("too many earlier calls wait for their answers");
        let _turn = timeout(self.wait_max, self.free.acquire()).await.map_err(|_| crowded())?;
        loop {
            // A turn is not enough while one old request holds the window of the session back.
            match send().await {
                Err(ClientError::Submit(SubmitError::Busy { .. })) => sleep(LOOK).await,
                outcome => return outcome.map_err(unanswered),
            }
            if begun.elapsed() >= self.wait_max {
                return Err(crowded());
            }
        }
    }
}

#[cfg(test)]
mod tests;
