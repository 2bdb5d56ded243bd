//! The open connections, and which of them is closed to admit a new one.
//!
//! Only a connection without a call in flight is closed: first those that never made one, then the one whose last call
//! is longest ago. Clients connect again when they need to.

use crate::memory::Account;
use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, PoisonError};
use std::time::{Duration, Instant};
use tokio::task::{AbortHandle, Id, JoinSet};

/// How long a new connection stays in any case, so that it can make its first call.
const GRACE: Duration = Duration::from_secs(1);

/// What is known of a connection.
#[derive(Debug)]
pub(crate) struct Activity {
    pub(crate) account: Arc<Account>,
    opened: Instant,
    /// When its last call began.
    called: Mutex<Option<Instant>>,
}

impl Activity {
    /// A call begins.
    pub(crate) fn note_call(&self) {
        *self.called.lock().unwrap_or_else(PoisonError::into_inner) = Some(Instant::now());
    }

    /// When the last call began.
    pub(crate) fn called(&self) -> Option<Instant> {
        *self.called.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// The least is closed first.
    fn rank(&self) -> (Option<Instant>, Instant) {
        (self.called(), self.opened)
    }
}

/// The tasks of connections. They end when this is dropped.
#[derive(Debug, Default)]
pub(crate) struct Connections {
    tasks: JoinSet<()>,
    open: BTreeMap<Id, (AbortHandle, Arc<Activity>)>,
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
        let activity = Arc::new(Activity { account, opened: Instant::now(), called: Mutex::default() });
        let task = self.tasks.spawn(serve(activity.clone()));
        self.open.insert(task.id(), (task, activity));
    }

    /// Closes the one that is needed least, unless it is new. False if none is closed.
    pub(crate) fn close_one(&mut self) -> bool {
        let idle = self.open.iter().filter(|(_, (_, activity))| activity.account.is_idle());
        let least = idle.min_by_key(|(_, (_, activity))| activity.rank());
        let Some((&id, _)) = least.filter(|(_, (_, activity))| activity.opened.elapsed() >= GRACE) else {
            return false;
        };
        self.open.remove(&id).inspect(|(task, _)| task.abort()).is_some()
    }
}
