//! The open connections, and which of them is closed to admit a new one.
//!
//! Only a connection without a call in flight is closed: first those that never made one, then the one whose last call
//! is longest ago. Clients connect again when they need to.

use std::collections::BTreeMap;
use std::fmt::{Debug, Display};
use std::future::poll_fn;
use std::io;
use std::sync::{Arc, Mutex, PoisonError};
use std::task::{Context, Poll};
use std::time::{Duration, Instant};
use tokio::task::{AbortHandle, Id, JoinSet, yield_now};
use tokio::time::sleep;

/// How long a new connection stays in any case, so that it can make its first call.
const GRACE: Duration = Duration::from_secs(1);
/// How long to wait when there is no capacity for another connection.
const ACCEPT_PAUSE: Duration = Duration::from_millis(100);
/// How often the log says so, at most.
const WARNING_INTERVAL: Duration = Duration::from_secs(60);

/// The calls of one connection, as its gateway keeps track of them.
pub trait Calls: Debug + Send + Sync {
    /// Whether no call is in flight.
    fn is_idle(&self) -> bool;
}

/// What is known of a connection.
#[derive(Debug)]
pub struct Activity {
    pub(crate) calls: Arc<dyn Calls>,
    opened: Instant,
    /// When its last call began.
    called: Mutex<Option<Instant>>,
}

impl Activity {
    /// A call begins.
    pub fn note_call(&self) {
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
pub struct Connections {
    tasks: JoinSet<()>,
    open: BTreeMap<Id, (AbortHandle, Arc<Activity>)>,
    warned_at: Option<Instant>,
}

impl Connections {
    /// How many are open.
    fn count(&mut self) -> usize {
        while let Some(ended) = self.tasks.try_join_next_with_id() {
            self.open.remove(&ended.map_or_else(|error| error.id(), |(id, ())| id));
        }
        self.open.len()
    }

    /// Waits until `poll` has accepted a connection and fewer than `most` are open.
    pub async fn accept<T>(&mut self, most: usize, mut poll: impl FnMut(&mut Context<'_>) -> Poll<io::Result<T>>) -> T {
        loop {
            match poll_fn(&mut poll).await {
                Ok(accepted) => {
                    while self.count() >= most {
                        self.free_capacity(format!("{most} are open")).await;
                    }
                    return accepted;
                }
                // No connection is closed for a client that gives up before it is accepted.
                Err(error) if error.kind() == io::ErrorKind::ConnectionAborted => {}
                // Mostly the process may open no more files.
                Err(error) => self.free_capacity(error).await,
            }
        }
    }

    async fn free_capacity(&mut self, why: impl Display) {
        if self.warned_at.is_none_or(|at| at.elapsed() >= WARNING_INTERVAL) {
            tracing::warn!(
                "no capacity for more connections: {why}; idle ones are closed, and otherwise new ones wait"
            );
            self.warned_at = Some(Instant::now());
        }
        // The socket is closed when its task has had its turn.
        if self.close_one() { yield_now().await } else { sleep(ACCEPT_PAUSE).await }
    }

    /// Serves another connection.
    pub fn add<F>(&mut self, calls: Arc<dyn Calls>, serve: impl FnOnce(Arc<Activity>) -> F)
    where
        F: Future<Output = ()> + Send + 'static,
    {
        let activity = Arc::new(Activity { calls, opened: Instant::now(), called: Mutex::default() });
        let task = self.tasks.spawn(serve(activity.clone()));
        self.open.insert(task.id(), (task, activity));
    }

    /// Closes the one that is needed least, unless it is new. False if none is closed.
    fn close_one(&mut self) -> bool {
        let idle = self.open.iter().filter(|(_, (_, activity))| activity.calls.is_idle());
        let least = idle.min_by_key(|(_, (_, activity))| activity.rank());
        let Some((&id, _)) = least.filter(|(_, (_, activity))| activity.opened.elapsed() >= GRACE) else {
            return false;
        };
        self.open.remove(&id).inspect(|(task, _)| task.abort()).is_some()
    }
}

#[cfg(test)]
mod tests;
