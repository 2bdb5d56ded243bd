//! Takes an operation to the replicas: without ordering if it only reads, and otherwise in a request with others.

use super::era::Era;
use super::precedence::Precedence;
use super::{Replicas, not_sent};
use crate::backend::{Answered, BackendError};
use crate::cache::Source;
use bytes::Bytes;
use std::sync::{Arc, Mutex, PoisonError};
use synod_client::Bundler;
use synod_client_logic::Outcome;
use synod_etcd::{Answer, Error, Operation, Request, with_padding};
use synod_kernel::Encode;
use synod_state::Refusal;
use tokio::sync::Semaphore;

/// The maximum number of operations that are in flight in requests of their own. More would use up the requests that
/// the client may have outstanding, and their results would exceed what replicas keep for one client.
const ALONE_MAX: usize = 4;
/// The maximum number of operations that have padding at a time. The memory of calls does not count it.
const PADDED_MAX: usize = 32;

/// The answer to a large operation that was not carried out, but may be in another batch.
pub(super) const POSTPONED: Answer = Answer::Refused(Error::Postponed);
/// The answer to an operation beyond a limit, or with too little padding for the values that it keeps.
const TOO_LARGE: Answer = Answer::Refused(Error::RequestTooLarge);

/// The ways to the replicas.
pub(super) struct Executor {
    replicas: Arc<Replicas>,
    /// Combines the operations of all clients of the gateway into few signed requests.
    bundler: Bundler,
    /// The bundler for renewals, which must not wait behind writes that replicas do not take.
    renewals: Bundler,
    /// The bundler for compactions and deletions of ranges. They are the way out of a full disk, and may themselves
    /// fill it for a moment.
    removals: Bundler,
    /// The turns of operations that need a request of their own.
    alone: Semaphore,
    /// The turns of operations that need padding.
    padded: Semaphore,
    precedence: Precedence,
    era: Mutex<Era>,
}

impl Executor {
    pub(super) fn new(replicas: Arc<Replicas>) -> Self {
        let client = replicas.client.clone();
        Self {
            replicas,
            bundler: Bundler::new(client.clone(), Bundler::USUAL_REQUESTS),
            removals: Bundler::new(client.clone(), Bundler::USUAL_REQUESTS),
            renewals: Bundler::new(client, Bundler::USUAL_REQUESTS),
            alone: Semaphore::new(ALONE_MAX),
            padded: Semaphore::new(PADDED_MAX),
            precedence: Precedence::default(),
            era: Mutex::default(),
        }
    }

    async fn execute(&self, request: Request) -> Result<Answer, BackendError> {
        let Replicas { presence, history, .. } = &*self.replicas;
        history.begin()?;
        self.replicas.check_admission()?;
        if request.operation.may_grow() && presence.are_disks_full() {
            // The replicas would not answer, and reads would wait behind it. As beyond the quota, a refused write helps
            // to free space: with each operation that may write the store removes some of what is compacted.
            let nothing = Request::from(Operation::LeaseRenew { ids: Vec::new() });
            let _ = self.bundler.call(Bytes::from(nothing.to_bytes())).await;
            return Ok(Answer::Refused(Error::NoSpace));
        }
        let operation = Bytes::from(request.to_bytes());
        let is_read_only = request.operation.is_read_only();
        if is_read_only
            && let Some(found) = self.replicas.query(operation.clone()).await
            && let (answer, _) = found?
            && answer != POSTPONED
        {
            return Ok(answer);
        }
        // A read comes here if the replicas could not agree on it without ordering, or if it is too much work for that.
        let mut answer = self.order_until_executed(&request, &operation).await?;
        let has_edition = || self.replicas.client.cluster().contents().edition().is_some();
        // A put with `ignore_value` writes the old value again, which the store allows only in proportion to the size
        // of the operation. The gateway does not know that value's size, so it tries more and more padding.
        if answer == TOO_LARGE && request.operation.keeps_values() && has_edition() {
            let _turn = self.padded.acquire().await;
            let mut paddings = with_padding(&operation);
            while answer == TOO_LARGE
                && let Some(padded) = paddings.next()
            {
                answer = self.order_until_executed(&request, &padded).await?;
            }
        }
        Ok(answer)
    }

    /// Submits an operation again and again until it is executed. Each attempt is in a later batch, and the caller
    /// bounds their number by its timeout.
    async fn order_until_executed(&self, request: &Request, operation: &Bytes) -> Result<Answer, BackendError> {
        let attempt = || self.order(request, operation.clone());
        match request.operation {
            // A renewal is never large, and its lease could end while it waits for another operation.
            Operation::LeaseRenew { .. } => attempt().await,
            _ => self.precedence.until_executed(attempt).await,
        }
    }

    /// Has a request ordered, whose encoding is `operation`.
    pub(super) async fn order(&self, request: &Request, operation: Bytes) -> Result<Answer, BackendError> {
        let Replicas { presence, history, .. } = &*self.replicas;
        let is_read_only = request.operation.is_read_only();
        // The mark is taken before the request is sent. A later mark could include newer answers that overtake this
        // one.
        let before = history.begin()?;
        let may_grow = request.operation.may_grow();
        // The replicas would refuse a small write, too. But a thief with this key may use up what they take from it.
        if !is_read_only && self.replicas.client.is_suspended() {
            return Ok(Answer::Refused(Error::PermissionDenied));
        }
        // Disks can fill between two attempts. Replicas would then drop the other operations of the request, too.
        if may_grow && presence.are_disks_full() {
            return Ok(Answer::Refused(Error::NoSpace));
        }
        let outcome = match request.operation {
            Operation::LeaseRenew { .. } => self.renewals.call(operation.clone()).await,
            Operation::Compact { .. } | Operation::Sweep => self.removals.call(operation.clone()).await,
            Operation::DeleteRange(ref it) if !it.range.is_one() => self.removals.call(operation.clone()).await,
            _ => tokio::select! {
                biased;
                // Replicas drop a request with one operation that may grow the state, and all others in it. Once its
                // callers have left, its capacity is free for requests that the replicas accept.
                () = presence.disks_fill() => match is_read_only {
                    true => {
                        let _turn = self.alone.acquire().await;
                        return self.replicas.order(operation).await.map(|(answer, _)| answer);
                    }
                    // The write may have been sent and executed already, so it cannot be reported as refused.
                    false => return Err(BackendError::Unknown),
                },
                outcome = self.bundler.call(operation.clone()) => outcome,
            },
        };
        let outcome = outcome.map_err(not_sent)?;
        self.replicas.check_revocation(outcome.request()).await?;
        // Replicas keep no long results for a request that is repeated. A read can be made again.
        let is_forgotten = matches!(outcome.request(), Outcome::Rejected(Refusal::ResultForgotten { .. }));
        if !(is_forgotten && is_read_only) {
            match self.replicas.accept(before, outcome.request(), outcome.index())? {
                // The answers of a request share one limit on their size. Alone, this one may fit.
                (Answer::Refused(Error::AnswerTooLarge), _) => {}
                (answer, _) => return Ok(answer),
            }
        }
        // Replicas with full disks would not answer such an operation, and it would keep its turn from reads.
        if may_grow && presence.are_disks_full() {
            return Ok(Answer::Refused(Error::NoSpace));
        }
        // Sending it again is safe: it is a read, or the store has refused it and has kept none of its writes.
        let call_alone = async {
            let _turn = self.alone.acquire().await;
            self.replicas.client.call(vec![operation]).await
        };
        let outcome = tokio::select! {
            () = presence.disks_fill(), if may_grow => return Err(BackendError::Unknown),
            outcome = call_alone => outcome.map_err(not_sent)?,
        };
        self.replicas.check_revocation(&outcome).await?;
        self.replicas.accept(before, &outcome, 0).map(|(answer, _)| answer)
    }
}

impl Source for Executor {
    fn ask(&self, request: Request) -> Answered<'_, Result<Answer, BackendError>> {
        Box::pin(self.execute(request))
    }

    fn era(&self) -> u64 {
        let mut era = self.era.lock().unwrap_or_else(PoisonError::into_inner);
        // The counts are read under the lock, so that older ones never follow newer ones.
        era.at(self.replicas.client.dials())
    }
}
