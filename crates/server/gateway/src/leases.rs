//! Renews leases.
//!
//! Renewals that are asked for at about the same time are one operation, however many clients ask, unless these are
//! users, of whom each may renew other leases. To renew twice does no harm, so one whose outcome is in doubt is
//! repeated.

use crate::backend::{Backend, CallError};
use crate::responses::{refused, unanswered};
use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;
use synod_etcd::{Answer, Caller, LeaseId, LeaseStatus, MAX_RENEWALS, Operation, Request, Revision, Seconds};
use tokio::sync::{Mutex as Turn, mpsc, oneshot};
use tokio::time::{Instant, sleep, sleep_until, timeout};
use tonic::Status;

/// From one operation that renews leases to the next. The first renewal after a pause does not wait.
const PACE: Duration = Duration::from_millis(100);
/// How long such an operation may take, with its repetitions.
const TIMEOUT: Duration = Duration::from_secs(7);

/// What became of a renewal: the revision of the store, and how long the lease lasts; 0 if there is none.
pub(crate) type Renewed = Result<(Revision, Seconds), Status>;

pub(crate) struct Leases {
    backend: Arc<dyn Backend>,
    asks: mpsc::Sender<Ask>,
    /// Taken by [`Leases::run`].
    asked: Turn<mpsc::Receiver<Ask>>,
}

struct Ask {
    id: LeaseId,
    answer: oneshot::Sender<Renewed>,
}

impl Leases {
    pub(crate) fn new(backend: Arc<dyn Backend>) -> Self {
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
            let leases = self.clone();
            tokio::spawn(async move { leases.answer(caller, vec![ask]).await });
        }
        answered
    }

    /// Renews leases of anonymous clients as long as the gateway lives.
    pub(crate) async fn run(&self) {
        let mut asked = self.asked.lock().await;
        loop {
            let mut asks = Vec::new();
            asked.recv_many(&mut asks, MAX_RENEWALS).await;
            let begun = Instant::now();
            asks.retain(|ask| !ask.answer.is_closed());
            if !asks.is_empty() {
                self.answer(Some(Caller::Anonymous), asks).await;
                sleep_until(begun + PACE).await;
            }
        }
    }

    /// Renews some leases in one operation.
    async fn answer(&self, caller: Option<Caller>, asks: Vec<Ask>) {
        let ids: BTreeSet<LeaseId> = asks.iter().map(|ask| ask.id).collect();
        let request = Request { caller, operation: Operation::LeaseRenew { ids: ids.into_iter().collect() } };
        let answer = timeout(TIMEOUT, self.insist(request)).await.unwrap_or(Err(CallError::Unknown));
        let renewed = match answer {
            Ok(Answer::LeaseRenew { revision, leases }) => Ok((revision, leases)),
            Ok(Answer::Refused(error)) => Err(refused(error)),
            Ok(_) => Err(unanswered(CallError::NotUnderstood)),
            Err(error) => Err(unanswered(error)),
        };
        for Ask { id, answer } in asks {
            let of_this = |leases: &[LeaseStatus]| leases.iter().find(|lease| lease.id == id).map(|it| it.ttl);
            let renewed = renewed.as_ref().map_err(Status::clone);
            // The client may have gone.
            let _ = answer.send(renewed.map(|(revision, leases)| (*revision, of_this(leases).unwrap_or_default())));
        }
    }

    /// Repeats a request as long as another attempt may succeed.
    async fn insist(&self, request: Request) -> Result<Answer, CallError> {
        loop {
            match self.backend.call(request.clone()).await {
                Err(CallError::Unknown) => {}
                Err(CallError::NoQuorum) if self.backend.has_quorum() => {}
                answer => return answer,
            }
            sleep(PACE).await;
        }
    }
}
