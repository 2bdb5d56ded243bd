//! The queue from the thread that runs the service to the protocol, which is bounded in bytes.

use std::io;
use std::time::Instant;
use synod_kernel::{Completion, Seq};
use synod_state::MAX_BATCH_RESULTS;
use tokio::runtime::{Builder, Runtime};
use tokio::sync::mpsc;

/// The maximum number of completions that wait for the protocol. Beyond that, the service waits.
const WAITING_MAX: usize = 2;
/// After a batch with more bytes of results, the service waits until the protocol has taken them.
const LARGE_BYTES: usize = 4 << 20;
/// The maximum number of bytes of results in the queue and at its two ends.
pub(crate) const RESULT_BYTES_MAX: usize = 2 * MAX_BATCH_RESULTS + WAITING_MAX * LARGE_BYTES;

/// The end of a task.
#[derive(Debug)]
pub(super) struct Done {
    /// The completion of the task. Some tasks have none.
    pub(super) completion: Option<Completion>,
    /// The state after the task, if that state has closed the epoch.
    pub(super) closed: Option<Seq>,
    pub(super) at: Instant,
}

/// The service's end of the queue.
pub(super) struct Completions {
    sender: mpsc::Sender<Done>,
    /// Only lets the thread wait for the channel. `None` only while this is dropped.
    runtime: Option<Runtime>,
}

/// An empty queue.
pub(super) fn channel() -> io::Result<(Completions, mpsc::Receiver<Done>)> {
    let (sender, receiver) = mpsc::channel(WAITING_MAX);
    Ok((Completions { sender, runtime: Some(Builder::new_current_thread().build()?) }, receiver))
}

impl Completions {
    /// Appends a completion, and blocks until the service may go on or the queue is closed.
    pub(super) fn send(&self, done: Done) {
        let bytes: usize = match &done.completion {
            Some(Completion::Executed { outcomes, .. }) => outcomes.iter().map(|outcome| outcome.result.len()).sum(),
            _ => 0,
        };
        let sent = self.sender.blocking_send(done);
        if sent.is_ok()
            && bytes > LARGE_BYTES
            && let Some(runtime) = &self.runtime
        {
            // All slots of the queue are free only when the protocol has taken these results.
            drop(runtime.block_on(self.sender.reserve_many(WAITING_MAX)));
        }
    }
}

impl Drop for Completions {
    /// A runtime that is simply dropped panics inside another runtime.
    fn drop(&mut self) {
        if let Some(runtime) = self.runtime.take() {
            runtime.shutdown_background();
        }
    }
}

#[cfg(test)]
mod tests;
