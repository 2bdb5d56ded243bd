//! Renews leases.
//!
//! Renewals that are asked for at about the same time are one operation, however many clients ask, unless these are
//! users, of whom each may renew other leases. To renew twice does no harm, so one whose outcome is in doubt is
//! repeated.

use crate::backend::{Backend, BackendError};
use crate::responses::{refused, unanswered};
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;
use synod_etcd::{Answer, Caller, Error, LeaseId, MAX_RENEWALS, Operation, Request, Revision, Seconds};
use tokio::sync::{Mutex as Turn, mpsc, oneshot};
use tokio::task::JoinSet;
use tokio::time::{Instant, sleep, sleep_until, timeout, timeout_at};
use tonic::Status;

/// From one operation that renews leases to the next, unless a lease is in both. The first one does not wait.
const PACE: Duration = Duration::from_millis(100);
/// How long such an operation may take, with its repetitions.
const TIMEOUT: Duration = Duration::from_secs(7);

/// What became of a renewal: the revision of the store, and how long the lease lasts; 0 if there is none.
pub(crate) type Renewed = Result<(Revision, Seconds), Status>;

pub(crate) struct Leases {
    backend: Backend,
    asks: mpsc::Sender<Ask>,
    /// Taken by [`Leases::run`].
    asked: Turn<mpsc::Receiver<Ask>>,
}

struct Ask {
    id: LeaseId,
    answer: oneshot::Sender<Renewed>,
}

impl Leases {
    pub(crate) fn new(backend: Backend) -> Self {
        let (asks, asked) = mpsc::channel(MAX_RENEWALS);
        Self { backend, asks, asked: Turn::new(asked) }
    }

    /// Has a lease renewed for somebody. The answer comes later, so that a client can have many renewed at once.
    pub(crate) async fn renew(self: &Arc<Self>, caller: Option<Caller>, id: LeaseId) -> oneshot::Receiver<Renewed> {
        let (answer, answered) = oneshot::channel();
        let ask = Ask { id, answer };
        if caller == Some(Caller::Anonymous) {
            // If nobody takes it, the gateway is about to end, and the client notices that the answer cannot come.
            let _ = self.asks.send(ask).await;
        } else {
            tokio::spawn(self.clone().answer_alone(caller, ask));
        }
        answered
    }

    /// Renews leases of anonymous clients as long as the gateway lives.
    pub(crate) async fn run(self: &Arc<Self>) {
        let mut asked = self.asked.lock().await;
        let mut asks = Vec::new();
        loop {
            if asks.is_empty() {
                asked.recv_many(&mut asks, MAX_RENEWALS).await;
            }
            let begun = Instant::now();
            asks.retain(|ask| !ask.answer.is_closed());
            if !asks.is_empty() {
                let renewed = asks.iter().map(|ask| ask.id).collect();
                self.answer_together(asks).await;
                asks = gather(&mut asked, &renewed, begun + PACE).await;
            }
        }
    }

    /// Renews the leases of anonymous clients in one operation. If the gateway's key may not renew one of them, each
    /// gets an operation of its own.
    async fn answer_together(self: &Arc<Self>, asks: Vec<Ask>) {
        let answer = self.ask(Some(Caller::Anonymous), &asks).await;
        if asks.len() == 1 || answer != Ok(Answer::Refused(Error::PermissionDenied)) {
            return tell(asks, answer);
        }
        let alone = asks.into_iter().map(|ask| self.clone().answer_alone(Some(Caller::Anonymous), ask));
        alone.collect::<JoinSet<()>>().join_all().await;
    }

    async fn answer_alone(self: Arc<Self>, caller: Option<Caller>, ask: Ask) {
        let asks = vec![ask];
        let answer = self.ask(caller, &asks).await;
        tell(asks, answer);
    }

    async fn ask(&self, caller: Option<Caller>, asks: &[Ask]) -> Result<Answer, BackendError> {
        let ids: BTreeSet<LeaseId> = asks.iter().map(|ask| ask.id).collect();
        let request = Request { caller, operation: Operation::LeaseRenew { ids: ids.into_iter().collect() } };
        timeout(TIMEOUT, self.insist(request)).await.unwrap_or(Err(BackendError::Unknown))
    }

    /// Repeats a request as long as another attempt may succeed.
    async fn insist(&self, request: Request) -> Result<Answer, BackendError> {
        loop {
            match self.backend.store.call(request.clone()).await {
                Err(BackendError::Unknown) => {}
                Err(BackendError::NoQuorum) if self.backend.health.has_quorum() => {}
                answer => return answer,
            }
            sleep(PACE).await;
        }
    }
}

/// Collects the renewals for the next operation, until it is due.
///
/// The pause lets many leases that are renewed now and then share an operation. It ends early for a lease that was in
/// the last operation, because its client may well wait for each answer before it renews again.
async fn gather(asked: &mut mpsc::Receiver<Ask>, last: &BTreeSet<LeaseId>, due: Instant) -> Vec<Ask> {
    let mut asks = Vec::new();
    loop {
        let known = asks.len();
        let more = timeout_at(due, asked.recv_many(&mut asks, MAX_RENEWALS - known)).await;
        let is_repeated = asks[known..].iter().any(|ask| last.contains(&ask.id));
        if more.is_err() || is_repeated {
            return asks;
        }
        if asks.len() == MAX_RENEWALS {
            sleep_until(due).await;
            return asks;
        }
    }
}

/// Tells each client what became of its renewal.
fn tell(asks: Vec<Ask>, answer: Result<Answer, BackendError>) {
    let renewed = match answer {
        Ok(Answer::LeaseRenew { revision, leases }) => {
            Ok((revision, leases.iter().map(|lease| (lease.id, lease.ttl)).collect::<BTreeMap<_, _>>()))
        }
        Ok(Answer::Refused(error)) => Err(refused(error)),
        Ok(_) => Err(unanswered(BackendError::NotUnderstood)),
        Err(error) => Err(unanswered(error)),
    };
    for Ask { id, answer } in asks {
        let renewed = renewed.as_ref().map_err(Status::clone);
        // The client may have gone.
        let _ = answer.send(renewed.map(|(revision, ttls)| (*revision, ttls.get(&id).copied().unwrap_or_default())));
    }
}

#[cfg(test)]
mod tests;
