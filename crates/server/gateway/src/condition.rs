//! The size and the alarms of the store, as Status, the health pages and the metrics all tell them.
//!
//! A member of etcd knows these without a quorum, from its own files. The gateway tells what it has last heard.

use crate::gateway::{GLANCE, Gateway, unexpected};
use crate::obstacles::{Obstacle, Obstacles};
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Mutex, MutexGuard, PoisonError};
use std::time::Duration;
use synod_etcd::{Alarm, AlarmRequest, Answer, Operation, Revision};
use tokio::sync::Notify;
use tokio::time::{sleep, timeout};
use tonic::Status;

/// How often the gateway asks although no client does.
const REFRESH: Duration = Duration::from_secs(60);
/// The minimum pause between two questions about the store's condition, however many writes are refused.
const PAUSE: Duration = Duration::from_secs(2);
/// How long the replicas have to tell the budgets.
const BUDGETS_TIMEOUT: Duration = Duration::from_secs(2);

/// The store at one time.
#[derive(Clone, Debug, Default)]
pub(crate) struct Condition {
    pub(crate) revision: Revision,
    pub(crate) compact_revision: Revision,
    /// The size and the quota of the whole store.
    pub(crate) store: Space,
    /// The alarms that clients have raised, and that of a full store or budget, which ends by itself.
    pub(crate) alarms: Vec<Alarm>,
    pub(crate) obstacles: Obstacles,
}

/// The condition that the replicas have told last.
#[derive(Default)]
pub(crate) struct LastCondition {
    known: Mutex<Option<Condition>>,
    was_suspended: AtomicBool,
    doubts: Notify,
}

impl LastCondition {
    /// A write was refused for want of space or for an alarm, so the condition may have changed.
    pub(crate) fn doubt(&self) {
        self.doubts.notify_one();
    }

    /// Whether the gateway's key was suspended when the gateway last asked.
    pub(crate) fn was_suspended(&self) -> bool {
        self.was_suspended.load(Ordering::Relaxed)
    }

    fn known(&self) -> MutexGuard<'_, Option<Condition>> {
        self.known.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

/// A size, and the limit at which writes are refused.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct Space {
    used_bytes: u64,
    pub(crate) quota_bytes: u64,
}

impl Space {
    /// Never 0: etcd's file is never empty, so its tools divide by this number.
    pub(crate) fn used_bytes(self) -> u64 {
        self.used_bytes.max(1)
    }

    fn left_bytes(self) -> u64 {
        self.quota_bytes.saturating_sub(self.used_bytes)
    }
}

impl Condition {
    /// What etcd's tools are told as the size and the quota. They know of one limit, so this is the one that the
    /// gateway's writes reach first: the store's quota, or the live budget of the gateway's key.
    pub(crate) fn space_in_force(&self) -> Space {
        let Some(usage) = self.obstacles.usage.as_ref().filter(|usage| usage.writes) else { return self.store };
        let budget = Space { used_bytes: usage.live.used_bytes, quota_bytes: usage.live.budget_bytes };
        if budget.left_bytes() < self.store.left_bytes() { budget } else { self.store }
    }
}

impl Gateway {
    /// Asks the replicas, with the rights of the caller. That is a linearizable read.
    pub(crate) async fn condition(&self) -> Result<Condition, Status> {
        let (status, raised, usage) = tokio::join!(
            self.call(Operation::Status),
            self.call(Operation::Alarm(AlarmRequest::List)),
            timeout(BUDGETS_TIMEOUT, self.backend.administration.usage())
        );
        let raised = raised?;
        let status = status?;
        let Answer::Alarms { mut alarms, .. } = raised else { return Err(unexpected()) };
        let Answer::Status { revision, compact_revision, bytes, quota, .. } = status else { return Err(unexpected()) };
        let full = [(bytes >= quota, Obstacle::Quota), (self.backend.health.are_disks_full(), Obstacle::Disks)];
        let full = full.into_iter().filter(|(is_full, _)| *is_full).map(|(_, obstacle)| obstacle);
        // Without an answer, the last one holds.
        let usage = usage.ok().flatten().or_else(|| self.known_condition()?.obstacles.usage);
        let obstacles = Obstacles::new(full, &alarms, usage);
        let implied = obstacles.implied_alarm().map(|kind| Alarm { kind, member: self.members.own.id });
        alarms.extend(implied.filter(|alarm| !alarms.contains(alarm)));
        let store = Space { used_bytes: bytes, quota_bytes: quota };
        let condition = Condition { revision, compact_revision, store, alarms, obstacles };
        let before = self.last_condition.known().replace(condition.clone());
        condition.obstacles.log_changes(&before.unwrap_or_default().obstacles);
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
        let is_suspended = self.backend.administration.is_suspended().await;
        self.last_condition.was_suspended.store(is_suspended, Ordering::Relaxed);
        match is_suspended {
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
            sleep(PAUSE).await;
            // It is time to ask in either case.
            let _ = timeout(REFRESH - PAUSE, self.last_condition.doubts.notified()).await;
        }
    }

    fn known_condition(&self) -> Option<Condition> {
        self.last_condition.known().clone()
    }
}
