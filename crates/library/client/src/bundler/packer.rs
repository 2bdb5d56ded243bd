//! Decides which of the waiting operations are sent together.
//!
//! A request takes the waiting operations in order, up to its bounds. Operations whose callers no longer wait are
//! dropped.

use super::OperationOutcome;
use super::rhythm::Linger;
use crate::handle::ClientError;
use bytes::Bytes;
use std::collections::VecDeque;
use std::sync::Arc;
use synod_client_logic::Outcome;
use synod_kernel::request::{MAX_OPERATIONS, MAX_REQUEST_BYTES};
use tokio::sync::{OwnedSemaphorePermit, mpsc, oneshot};
use tokio::time::{Instant, timeout_at};

/// An operation, and its caller.
#[derive(Debug)]
pub(super) struct Waiting {
    pub(super) operation: Bytes,
    pub(super) answer: oneshot::Sender<Result<OperationOutcome, ClientError>>,
    /// Its share of the bytes that may wait.
    pub(super) permit: OwnedSemaphorePermit,
}

/// Operations that are sent as one request, and their callers in the same order.
#[derive(Debug, Default)]
pub(super) struct Bundle {
    pub(super) operations: Vec<Bytes>,
    callers: Vec<oneshot::Sender<Result<OperationOutcome, ClientError>>>,
    bytes: usize,
}

impl Bundle {
    fn has_capacity_for(&self, waiting: &Waiting) -> bool {
        self.operations.len() < MAX_OPERATIONS && self.bytes + waiting.operation.len() <= MAX_REQUEST_BYTES
    }

    fn add(&mut self, waiting: Waiting) {
        self.bytes += waiting.operation.len();
        self.operations.push(waiting.operation);
        self.callers.push(waiting.answer);
        drop(waiting.permit);
    }

    /// Waits until all callers have stopped waiting.
    pub(super) async fn abandoned(&mut self) {
        for caller in &mut self.callers {
            caller.closed().await;
        }
    }

    /// Gives every caller the outcome of its operation.
    pub(super) fn complete(self, result: Result<Outcome, ClientError>) {
        let result = result.map(Arc::new);
        for (index, caller) in self.callers.into_iter().enumerate() {
            let own = result.clone().map(|request| OperationOutcome { request, index });
            // The caller may have stopped waiting.
            let _ = caller.send(own);
        }
    }
}

/// The queue, and what was taken out of it and has not left: operations of one request, and at most one more.
#[derive(Debug)]
pub(super) struct Packer {
    queue: mpsc::Receiver<Waiting>,
    gathered: VecDeque<Waiting>,
    /// Bytes of the operations in `gathered`.
    bytes: usize,
}

impl Packer {
    pub(super) fn new(queue: mpsc::Receiver<Waiting>) -> Self {
        Self { queue, gathered: VecDeque::new(), bytes: 0 }
    }

    /// Waits for an operation, and for others as long as `linger` says, and combines them as far as they fit. `None`
    /// when the queue is closed and empty. Cancel-safe.
    pub(super) async fn next(&mut self, linger: Linger) -> Option<Bundle> {
        loop {
            self.gather(linger).await;
            if self.gathered.is_empty() {
                return None;
            }
            let bundle = self.pack();
            // The bundle is empty if all its callers have stopped waiting.
            if !bundle.operations.is_empty() {
                return Some(bundle);
            }
        }
    }

    async fn gather(&mut self, Linger { wanted, until, gap }: Linger) {
        if self.gathered.is_empty() {
            let Some(first) = self.queue.recv().await else { return };
            self.keep(first);
        }
        while self.gathered.len() < MAX_OPERATIONS && self.bytes < MAX_REQUEST_BYTES {
            let next = match self.queue.try_recv() {
                Ok(next) => next,
                Err(_) if self.gathered.len() >= wanted => return,
                Err(_) => match timeout_at(until.min(Instant::now() + gap), self.queue.recv()).await {
                    Ok(Some(next)) => next,
                    Ok(None) | Err(_) => return,
                },
            };
            self.keep(next);
        }
    }

    /// How many operations wait.
    pub(super) fn waiting(&self) -> usize {
        self.gathered.len() + self.queue.len()
    }

    fn keep(&mut self, waiting: Waiting) {
        self.bytes += waiting.operation.len();
        self.gathered.push_back(waiting);
    }

    fn pack(&mut self) -> Bundle {
        let mut bundle = Bundle::default();
        while let Some(waiting) = self.gathered.pop_front() {
            if !waiting.answer.is_closed() && !bundle.has_capacity_for(&waiting) {
                self.gathered.push_front(waiting);
                break;
            }
            self.bytes -= waiting.operation.len();
            if !waiting.answer.is_closed() {
                bundle.add(waiting);
            }
        }
        bundle
    }
}
