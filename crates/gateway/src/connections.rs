//! The open connections, and which of them makes room for a new one.
//!
//! Only a connection without a call under way is closed: first those that never made one, then the one whose last call
//! is longest ago. Clients connect again when they need to.

use crate::memory::Account;
use std::collections::BTreeMap;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use tokio::task::{AbortHandle, Id, JoinSet};

/// What is known of a connection.
#[derive(Debug)]
pub(crate) struct Activity {
    pub(crate) account: Arc<Account>,
    /// When its last call began, by `clock`; 0 before the first.
    called: AtomicU64,
    /// Counts calls and connections, those of all others too.
    clock: Arc<AtomicU64>,
    opened: u64,
}

impl Activity {
    /// A call begins.
    pub(crate) fn note_call(&self) {
        self.called.store(tick(&self.clock), Ordering::Relaxed);
    }
}

fn tick(clock: &AtomicU64) -> u64 {
    clock.fetch_add(1, Ordering::Relaxed) + 1
}

/// The tasks of connections. They end when this is dropped.
#[derive(Debug, Default)]
pub(crate) struct Connections {
    tasks: JoinSet<()>,
    open: BTreeMap<Id, (AbortHandle, Arc<Activity>)>,
    clock: Arc<AtomicU64>,
}

impl Connections {
    /// How many are open.
    pub(crate) fn count(&mut self) -> usize {
        while let Some(ended) = self.tasks.try_join_next_with_id() {
            self.open.remove(&ended.map_or_else(|error| error.id(), |(id, ())| id));
        }
        self.open.len()
    }

    /// Serves another one.
    pub(crate) fn add<F>(&mut self, account: Arc<Account>, serve: impl FnOnce(Arc<Activity>) -> F)
    where
        F: Future<Output = ()> + Send + 'static,
    {
        let (called, opened) = (AtomicU64::new(0), tick(&self.clock));
        let activity = Arc::new(Activity { account, called, clock: self.clock.clone(), opened });
        let task = self.tasks.spawn(serve(activity.clone()));
        self.open.insert(task.id(), (task, activity));
    }

    /// Closes the one that is needed least. False if all have calls under way.
    ///
    /// One that is newer than half of the others may not have had the time for its first call. It counts as if it had
    /// just made one.
    pub(crate) fn close_one(&mut self) -> bool {
        let recent = self.clock.load(Ordering::Relaxed).saturating_sub(self.open.len() as u64 / 2);
        let rank = |activity: &Activity| match activity.called.load(Ordering::Relaxed) {
            0 if activity.opened <= recent => (0, activity.opened),
            called => (1, called.max(activity.opened)),
        };
        let idle = self.open.iter().filter(|(_, (_, activity))| activity.account.is_idle());
        let Some(id) = idle.min_by_key(|(_, (_, activity))| rank(activity)).map(|(id, _)| *id) else { return false };
        self.open.remove(&id).inspect(|(task, _)| task.abort()).is_some()
    }
}
