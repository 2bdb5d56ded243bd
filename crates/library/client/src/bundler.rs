//! Combines the operations of many tasks into few signed requests.
//!
//! Whoever is alone does not wait: its operation is sent at once. Many callers share requests, which grow with the load
//! ([`rhythm`]). Operations are sent in the order in which they came, and each caller gets the outcome of its own.

mod packer;
mod rhythm;
mod worker;

use super::handle::{Client, ClientError};
use bytes::Bytes;
use packer::{Packer, Waiting};
use std::sync::Arc;
use synod_client_logic::{Outcome, SubmitError};
use synod_kernel::request::{MAX_REQUEST_BYTES, RequestError};
use tokio::sync::{Semaphore, mpsc, oneshot};
use worker::Worker;

/// Operations that wait to be sent, at most. Further callers wait.
const QUEUE_OPERATIONS: usize = 4096;
/// Bytes of operations that wait to be sent, at most. Further callers wait.
const QUEUE_BYTES: usize = 2 * MAX_REQUEST_BYTES;

/// Combines operations of many tasks into signed requests. Clones share the requests.
///
/// At most 4096 operations wait, beside those of the next request, with at most twice the bytes of the largest request;
/// further callers wait until the queue has space. Operations that were taken in are still sent after the last handle
/// is dropped.
#[derive(Clone, Debug)]
pub struct Bundler {
    queue: mpsc::Sender<Waiting>,
    capacity: Arc<Semaphore>,
}

/// The outcome of one operation: the outcome of its request, and its position in it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct OperationOutcome {
    request: Arc<Outcome>,
    index: usize,
}

impl Bundler {
    /// A number of requests in flight that suits most loads: one is being ordered while the next one is on its way.
    pub const USUAL_REQUESTS: usize = 2;

    /// Starts to combine operations for `client` on the current tokio runtime, with at most `requests_max` requests in
    /// flight, and at least 1. More requests shorten the time that an operation waits, but make requests smaller, and
    /// each request costs a signature, its verification and its replies.
    ///
    /// # Panics
    /// Outside a tokio runtime.
    pub fn new(client: Client, requests_max: usize) -> Self {
        let (bundler, packer) = Self::open();
        tokio::spawn(Worker::new(client, requests_max, packer).run());
        bundler
    }

    fn open() -> (Self, Packer) {
        let (queue, waiting) = mpsc::channel(QUEUE_OPERATIONS);
        (Self { queue, capacity: Arc::new(Semaphore::new(QUEUE_BYTES)) }, Packer::new(waiting))
    }

    /// Has one operation ordered and executed, and waits for its outcome.
    ///
    /// Requests are sent as by [`Client::call`]: if the outcome is still [`Outcome::Unknown`] when the client's
    /// deadline passes, the request is given up, and each of its operations may or may not have been executed. Calling
    /// again with the same operation sends a new request, so the operation may be executed twice. If that must not
    /// happen, use [`Client::submit`] and [`Client::retry`], or make the operation itself conditional.
    ///
    /// If the caller stops waiting before the operation was sent, it is not sent. A request whose callers have all
    /// stopped waiting lets the next one leave after half a second, and may still be executed.
    ///
    /// # Errors
    /// [`ClientError`], if the operation cannot be part of any request, or if the client has no capacity and no request
    /// of this bundler is in flight that could free some. In these cases nothing was sent.
    pub async fn call(&self, operation: Bytes) -> Result<OperationOutcome, ClientError> {
        if operation.len() > MAX_REQUEST_BYTES {
            return Err(ClientError::Submit(SubmitError::Request(RequestError::TooLarge(operation.len()))));
        }
        let bytes = u32::try_from(operation.len()).expect("the bytes of a request fit 32 bits");
        let permit = self.capacity.clone().acquire_many_owned(bytes).await.expect("nobody closes it");
        let (answer, answered) = oneshot::channel();
        let waiting = Waiting { operation, answer, permit };
        self.queue.send(waiting).await.map_err(|_| ClientError::Ended)?;
        answered.await.unwrap_or(Err(ClientError::Ended))
    }
}

impl OperationOutcome {
    /// The outcome of the whole request. A certificate in it covers the results of all its operations.
    pub fn request(&self) -> &Outcome {
        &self.request
    }

    /// The operation's position in the request, from 0.
    pub fn index(&self) -> usize {
        self.index
    }

    /// The result of the operation, if it was executed.
    pub fn result(&self) -> Option<&Bytes> {
        match &*self.request {
            Outcome::Committed { results, .. } => results.get(self.index),
            Outcome::Rejected(_) | Outcome::Unavailable | Outcome::Unknown => None,
        }
    }
}

#[cfg(test)]
mod tests;
