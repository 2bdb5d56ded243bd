//! Combines the operations of many tasks into few signed requests.
//!
//! Whoever is alone does not wait: its operation is sent at once. Many callers share requests, which grow with the load
//! ([`rhythm`]). Operations are sent in the order in which they came, and each caller gets the outcome of its own.

mod packer;
mod rhythm;
mod worker;

use super::handle::{Client, ClientError};
use bytes::Bytes;
use packer::{Inlet, Packer};
use std::sync::Arc;
use synod_client_logic::{Outcome, SubmitError};
use synod_kernel::request::{MAX_REQUEST_BYTES, RequestError};
use worker::Worker;

/// Combines operations of many tasks into signed requests. Clones share the requests.
///
/// At most 4096 operations wait, with at most twice the bytes of the largest request; further callers wait until the
/// queue has space. Operations that were taken in are still sent after the last handle is dropped.
#[derive(Clone)]
pub struct Bundler<C: Carrier = Client> {
    inlet: Arc<Inlet<C>>,
}

/// Sends a bundle of operations as one request. This is the place for whatever can be done once for all of them.
pub trait Carrier: Clone + Send + Sync + 'static {
    /// The bytes of an operation, with whatever else the carrier has to know of it.
    type Operation: AsRef<[u8]> + Send + Sync;
    /// What the caller of one operation is told.
    type Outcome: Send;
    /// The permission to send a request, which is kept until that has its outcome.
    type Turn: Send;

    /// Waits until a request may be sent. Its operations stay in the queue so long, where their callers can cancel
    /// them. Has to be cancel-safe.
    fn turn(&self) -> impl Future<Output = Self::Turn> + Send;

    /// Returns an outcome for each operation, in their order. An error says that nothing was sent.
    fn carry(
        &self,
        operations: &[Self::Operation],
    ) -> impl Future<Output = Result<Vec<Self::Outcome>, ClientError>> + Send;

    /// Whether the replicas are known to be near.
    fn is_near(&self) -> bool;
}

impl Carrier for Client {
    type Operation = Bytes;
    type Outcome = OperationOutcome;
    type Turn = ();

    async fn turn(&self) {}

    async fn carry(&self, operations: &[Bytes]) -> Result<Vec<OperationOutcome>, ClientError> {
        let outcome = self.call(operations.to_vec()).await?;
        Ok(OperationOutcome::of_all(outcome, operations.len()))
    }

    fn is_near(&self) -> bool {
        Client::is_near(self)
    }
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
}

impl<C: Carrier> Bundler<C> {
    /// Starts to combine operations for `carrier` on the current tokio runtime, with at most `requests_max` requests in
    /// flight, and at least 1. More requests shorten the time that an operation waits, but make requests smaller, and
    /// each request costs a signature, its verification and its replies.
    ///
    /// # Panics
    /// Outside a tokio runtime.
    pub fn new(carrier: C, requests_max: usize) -> Self {
        let (bundler, packer) = Self::open();
        tokio::spawn(Worker::new(carrier, requests_max, packer).run());
        bundler
    }

    fn open() -> (Self, Packer<C>) {
        let (inlet, packer) = Packer::open();
        (Self { inlet: Arc::new(inlet) }, packer)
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
    pub async fn call(&self, operation: C::Operation) -> Result<C::Outcome, ClientError> {
        let bytes = operation.as_ref().len();
        if bytes > MAX_REQUEST_BYTES {
            return Err(ClientError::Submit(SubmitError::Request(RequestError::TooLarge(bytes))));
        }
        let answered = self.inlet.add(operation).await?;
        answered.await.unwrap_or(Err(ClientError::Ended))
    }
}

impl<C: Carrier> std::fmt::Debug for Bundler<C> {
    fn fmt(&self, formatter: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        formatter.debug_struct("Bundler").finish_non_exhaustive()
    }
}

impl OperationOutcome {
    /// The outcomes of the operations of a request that has so many.
    fn of_all(request: Outcome, count: usize) -> Vec<Self> {
        let request = Arc::new(request);
        (0..count).map(|index| Self { request: request.clone(), index }).collect()
    }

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
