//! The size and the alarms of the store, as Status, the health pages and the metrics all tell them.
//!
//! A member of etcd knows these without a quorum, from its own files. The gateway tells what it has last heard.

use crate::gateway::{GLANCE, Gateway, unexpected};
use std::sync::{Mutex, PoisonError};
use std::time::Duration;
use synod_etcd::{Alarm, AlarmKind, AlarmRequest, Answer, Operation, Revision};
use tokio::time::{sleep, timeout};
use tonic::Status;

/// How often the gateway asks although no client does.
const REFRESH: Duration = Duration::from_secs(60);

/// The store at one time.
#[derive(Clone, Debug, Default)]
pub(crate) struct Condition {
    pub(crate) revision: Revision,
    pub(crate) compact_revision: Revision,
    bytes: u64,
    pub(crate) quota: u64,
    /// The alarms that clients have raised, and that of a full store, which ends by itself.
    pub(crate) alarms: Vec<Alarm>,
}

/// The condition that the replicas have told last.
pub(crate) type LastCondition = Mutex<Option<Condition>>;

impl Condition {
    /// Bytes that the store takes. Never 0: etcd's file is never empty, so its tools divide by this number.
    pub(crate) fn bytes(&self) -> u64 {
        self.bytes.max(1)
    }
}

impl Gateway {
    /// Asks the replicas, with the rights of the caller. That is a linearizable read.
    pub(crate) async fn condition(&self) -> Result<Condition, Status> {
        let (status, raised) =
            tokio::join!(self.call(Operation::Status), self.call(Operation::Alarm(AlarmRequest::List)));
        let (Answer::Alarms { mut alarms, .. }, Answer::Status { revision, compact_revision, bytes, quota, .. }) =
            (raised?, status?)
        else {
            return Err(unexpected());
        };
        let full = Alarm { kind: AlarmKind::NoSpace, member: self.members.own.id };
        if (bytes >= quota || self.backend.are_disks_full()) && !alarms.contains(&full) {
            alarms.push(full);
        }
        let condition = Condition { revision, compact_revision, bytes, quota, alarms };
        *self.last_condition.lock().unwrap_or_else(PoisonError::into_inner) = Some(condition.clone());
        Ok(condition)
    }

    /// Asks with the gateway's own rights, and fails at once without a quorum. Returns what is known in any case.
    pub(crate) async fn examine(&self) -> (Option<Condition>, Result<(), Status>) {
        let asked = async {
            self.check_quorum()?;
            self.itself().condition().await
        };
        match asked.await {
            Ok(condition) => (Some(condition), self.check_suspension().await),
            Err(why) => (self.known_condition(), Err(why)),
        }
    }

    /// Fails if an operator has suspended the gateway's key.
    pub(crate) async fn check_suspension(&self) -> Result<(), Status> {
        match self.backend.is_suspended().await {
            true => Err(Status::permission_denied("synod: an operator has suspended this gateway's key")),
            false => Ok(()),
        }
    }

    /// The condition now if the replicas tell it soon, and otherwise the last one that they have told.
    pub(crate) async fn glance(&self) -> Option<Condition> {
        timeout(GLANCE, self.examine()).await.map_or_else(|_| self.known_condition(), |(condition, _)| condition)
    }

    /// Keeps the last condition recent. Never returns.
    pub(crate) async fn follow_condition(self) {
        loop {
            self.glance().await;
            sleep(REFRESH).await;
        }
    }

    fn known_condition(&self) -> Option<Condition> {
        self.last_condition.lock().unwrap_or_else(PoisonError::into_inner).clone()
    }
}
