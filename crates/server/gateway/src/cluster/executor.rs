//! Takes an operation to the replicas: without ordering if it only reads, and otherwise in a request with others.

use super::bundles::{Effect, Lane, Record};
use super::era::Era;
use super::precedence::Precedence;
use super::{Replicas, Verdict, not_sent};
use crate::backend::{Answered, BackendError};
use crate::cache::Source;
use std::slice;
use std::sync::{Arc, Mutex, PoisonError};
use synod_client::Bundler;
use synod_etcd::{Answer, Error, Operation, Request, with_padding};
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
    bundler: Bundler<Lane>,
    /// The bundler for renewals, which must not wait behind writes that replicas do not take.
    renewals: Bundler<Lane>,
    /// The bundler for compactions and deletions of ranges. They are the way out of a full disk, and may themselves
    /// fill it for a moment.
    removals: Bundler<Lane>,
    /// The turns of operations that need a request of their own.
    alone: Semaphore,
    /// The turns of operations that need padding.
    padded: Semaphore,
    precedence: Arc<Precedence>,
    era: Mutex<Era>,
}

impl Executor {
    pub(super) fn new(replicas: Arc<Replicas>) -> Self {
        let precedence = Arc::<Precedence>::default();
        let bundler =
            |precedence| Bundler::new(Lane { replicas: replicas.clone(), precedence }, Bundler::USUAL_REQUESTS);
        Self {
            bundler: bundler(Some(precedence.clone())),
            removals: bundler(Some(precedence.clone())),
            // A renewal is never large, and its lease could end while it waits for another operation.
            renewals: bundler(None),
            replicas,
            alone: Semaphore::new(ALONE_MAX),
            padded: Semaphore::new(PADDED_MAX),
            precedence,
            era: Mutex::default(),
        }
    }

    fn bundler_for(&self, operation: &Operation) -> &Bundler<Lane> {
        match operation {
            Operation::LeaseRenew { .. } => &self.renewals,
            Operation::Compact { .. } | Operation::Sweep => &self.removals,
            Operation::DeleteRange(deletion) if !deletion.range.is_one() => &self.removals,
            _ => &self.bundler,
        }
    }

    // In the following, what few operations need is boxed, or the future of every call would have room for it.

    async fn read(&self, record: Record) -> Verdict {
        self.replicas.check_admission()?;
        if let Some(found) = self.replicas.query(record.operation.clone()).await
            && let (answer, _) = found?
            && answer != POSTPONED
        {
            return Ok(answer);
        }
        // The replicas could not agree on it without ordering, or it is too much work for that.
        Box::pin(self.order(&self.bundler, record)).await
    }

    /// A put with `ignore_value` writes the old value again, which the store allows only in proportion to the size of
    /// the operation. The gateway does not know that value's size, so it tries more and more padding.
    async fn order_with_padding(&self, record: Record) -> Verdict {
        let mut answer = self.order(&self.bundler, record.clone()).await?;
        if answer == TOO_LARGE && self.replicas.client.cluster().contents().edition().is_some() {
            let _turn = self.padded.acquire().await;
            let mut paddings = with_padding(&record.operation);
            while answer == TOO_LARGE
                && let Some(operation) = paddings.next()
            {
                answer = self.order(&self.bundler, Record { operation, ..record }).await?;
            }
        }
        Ok(answer)
    }

    /// Submits an operation again and again until it is executed. Each attempt is in a later batch, and the caller
    /// bounds their number by its timeout.
    async fn order(&self, bundler: &Bundler<Lane>, record: Record) -> Verdict {
        let attempt = || self.attempt(bundler, &record);
        match attempt().await? {
            answer if answer != POSTPONED => Ok(answer),
            _ => Box::pin(self.precedence.until_executed(attempt, || self.order_ahead(&record))).await,
        }
    }

    /// Has an operation ordered while no other is under way. A read whose result is lost is sent once more.
    async fn order_ahead(&self, record: &Record) -> Verdict {
        match self.order_alone(record).await {
            Err(BackendError::Unknown) if record.effect == Effect::Reads => self.order_alone(record).await,
            verdict => verdict,
        }
    }

    /// Has an operation ordered with others, and then by itself if its answer was lost among theirs. To send it again
    /// is safe: it is a read, or the store has refused it and has kept none of its writes.
    async fn attempt(&self, bundler: &Bundler<Lane>, record: &Record) -> Verdict {
        match bundler.call(record.clone()).await.map_err(not_sent)? {
            // The answers of a request share one limit on their size.
            Ok(Answer::Refused(Error::AnswerTooLarge)) => {}
            // Replicas keep no long results for a request that is repeated, and drop a whole request on full disks.
            Err(BackendError::Unknown) if record.effect == Effect::Reads => {}
            verdict => return verdict,
        }
        Box::pin(async {
            let _turn = self.alone.acquire().await;
            let _shared = self.precedence.share().await;
            self.order_alone(record).await
        })
        .await
    }

    async fn order_alone(&self, record: &Record) -> Verdict {
        let mut verdicts = self.replicas.order_bundle(slice::from_ref(record)).await.map_err(not_sent)?;
        verdicts.pop().expect("each operation has a verdict")
    }
}

impl Source for Executor {
    fn ask(&self, request: Request) -> Answered<'_, Verdict> {
        let record = Record::of(&request);
        if record.effect == Effect::Reads {
            Box::pin(self.read(record))
        } else if request.operation.keeps_values() {
            Box::pin(self.order_with_padding(record))
        } else {
            Box::pin(self.order(self.bundler_for(&request.operation), record))
        }
    }

    fn era(&self) -> u64 {
        let mut era = self.era.lock().unwrap_or_else(PoisonError::into_inner);
        // The counts are read under the lock, so that older ones never follow newer ones.
        era.at(self.replicas.client.dials())
    }
}
