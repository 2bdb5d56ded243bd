//! Tells other parts of the process which requests of clients wait at the replica.

use crate::RunningClock;
use std::collections::BTreeSet;
use std::future::pending;
use std::sync::Arc;
use synod_kernel::RequestKey;
use tokio::sync::{mpsc, oneshot};

/// Questions that wait for the replica, at most. Whoever asks then waits.
const QUESTIONS_MAX: usize = 16;

/// Asks a replica of this process which requests wait there. Clones ask the same one.
#[derive(Clone, Debug)]
pub struct WaitingRequests(mpsc::Sender<oneshot::Sender<BTreeSet<RequestKey>>>);

/// Belongs to the replica that is asked: see [`ReplicaOptions::questions`](super::ReplicaOptions::questions).
#[derive(Debug)]
pub struct Questions {
    asked: mpsc::Receiver<oneshot::Sender<BTreeSet<RequestKey>>>,
    /// The clock for timers that asks these questions. It is kept here until its task has started.
    pub(crate) timers: Option<Arc<RunningClock>>,
}

/// Lets others in this process ask a replica which requests wait there.
pub fn waiting_requests() -> (WaitingRequests, Questions) {
    let (asks, asked) = mpsc::channel(QUESTIONS_MAX);
    (WaitingRequests(asks), Questions { asked, timers: None })
}

impl WaitingRequests {
    /// The requests that wait at the replica until they are executed or refused. `None` once it has ended.
    pub async fn keys(&self) -> Option<BTreeSet<RequestKey>> {
        let (answer, answered) = oneshot::channel();
        self.0.send(answer).await.ok()?;
        answered.await.ok()
    }
}

impl Default for Questions {
    /// Nobody asks.
    fn default() -> Self {
        waiting_requests().1
    }
}

impl Questions {
    /// Waits for the next question. Cancel-safe.
    pub(super) async fn next(&mut self) -> oneshot::Sender<BTreeSet<RequestKey>> {
        match self.asked.recv().await {
            Some(answer) => answer,
            None => pending().await,
        }
    }
}
