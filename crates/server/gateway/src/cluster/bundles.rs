//! Has the operations of many calls ordered in one request.
//!
//! A call is only a [`Record`] in a queue. All that its fate depends on is looked at once for the bundle in which it
//! leaves: the history's mark, the standing of the gateway's key, and the disks.

use super::precedence::Precedence;
use super::{Replicas, Verdict};
use crate::backend::BackendError;
use bytes::Bytes;
use std::sync::Arc;
use synod_client::{Carrier, ClientError};
use synod_etcd::{Answer, Error, Operation, Request};
use synod_kernel::Encode;
use tokio::sync::OwnedRwLockReadGuard;

/// An encoded request, and what the gateway has to know of it.
#[derive(Clone)]
pub(super) struct Record {
    pub(super) operation: Bytes,
    pub(super) effect: Effect,
}

/// What an operation may do to the state.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Effect {
    Reads,
    /// It writes, but adds nothing.
    Changes,
    Grows,
}

/// Takes bundles to the replicas.
#[derive(Clone)]
pub(super) struct Lane {
    pub(super) replicas: Arc<Replicas>,
    /// None if these bundles need not give way to postponed operations.
    pub(super) precedence: Option<Arc<Precedence>>,
}

/// What keeps some operations from being sent.
#[derive(Clone, Copy)]
struct Hindrances {
    are_disks_full: bool,
    is_suspended: bool,
}

impl Record {
    pub(super) fn of(request: &Request) -> Self {
        let effect = if request.operation.is_read_only() {
            Effect::Reads
        } else if request.operation.may_grow() {
            Effect::Grows
        } else {
            Effect::Changes
        };
        Self { operation: request.to_bytes().into(), effect }
    }
}

impl AsRef<[u8]> for Record {
    fn as_ref(&self) -> &[u8] {
        &self.operation
    }
}

impl Carrier for Lane {
    type Operation = Record;
    type Outcome = Verdict;
    type Turn = Option<OwnedRwLockReadGuard<()>>;

    async fn turn(&self) -> Self::Turn {
        Some(self.precedence.as_ref()?.share().await)
    }

    async fn carry(&self, records: &[Record]) -> Result<Vec<Verdict>, ClientError> {
        self.replicas.order_bundle(records).await
    }

    fn is_near(&self) -> bool {
        self.replicas.client.is_near()
    }
}

impl Hindrances {
    /// What the gateway answers in the store's place, if the operation must not be sent.
    fn refusal(self, record: &Record) -> Option<Error> {
        match record.effect {
            // The replicas would drop the request, with all other operations in it.
            Effect::Grows if self.are_disks_full => Some(Error::NoSpace),
            // The replicas would refuse a small write, too. But a thief with this key may use up what they take.
            Effect::Grows | Effect::Changes if self.is_suspended => Some(Error::PermissionDenied),
            Effect::Grows | Effect::Changes | Effect::Reads => None,
        }
    }
}

impl Replicas {
    /// Sends those of the operations that may be sent, and returns the verdicts on all.
    pub(super) async fn order_bundle(&self, records: &[Record]) -> Result<Vec<Verdict>, ClientError> {
        // The mark is taken before the request is sent. A later mark could include newer answers that overtake this
        // one.
        let before = match self.history.begin().and_then(|before| self.check_admission().map(|()| before)) {
            Ok(before) => before,
            Err(error) => return Ok(vec![Err(error); records.len()]),
        };
        let hindrances =
            Hindrances { are_disks_full: self.presence.are_disks_full(), is_suspended: self.client.is_suspended() };
        let sent = || records.iter().filter(|record| hindrances.refusal(record).is_none());
        let may_grow = sent().any(|record| record.effect == Effect::Grows);
        let mut operations = Vec::with_capacity(records.len());
        operations.extend(sent().map(|record| record.operation.clone()));
        let count = operations.len();
        // As beyond the quota, a refused write helps to free space: with each operation that may write, the store
        // removes some of what is compacted. These operations are shorter than those that they stand for.
        let for_space = records.iter().filter(|record| hindrances.refusal(record) == Some(Error::NoSpace));
        operations.extend(for_space.map(|_| Record::of(&Operation::LeaseRenew { ids: Vec::new() }.into()).operation));

        let mut verdicts = Vec::new();
        if !operations.is_empty() {
            verdicts = tokio::select! {
                // The replicas drop this request from now on. It may have been executed already, so none of its
                // operations can be reported as refused.
                () = self.presence.disks_fill(), if may_grow => vec![Err(BackendError::Unknown); count],
                outcome = self.client.call(operations) => self.accept(before, &outcome?, count).await,
            };
        }
        if count == records.len() {
            return Ok(verdicts);
        }
        let mut verdicts = verdicts.into_iter();
        let verdict_on = |record| match hindrances.refusal(record) {
            Some(error) => Ok(Answer::Refused(error)),
            None => verdicts.next().expect("each operation that was sent has a verdict"),
        };
        Ok(records.iter().map(verdict_on).collect())
    }
}
