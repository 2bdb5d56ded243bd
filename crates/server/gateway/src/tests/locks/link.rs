//! The way from a gateway to the store. A request waits here until the model has it executed, and so does its answer.

use crate::tests::fake::Fake;
use crate::{Answered, BackendError};
use std::sync::{Arc, Mutex};
use synod_etcd::{Answer, Request};
use tokio::sync::{Notify, oneshot};

/// A request that is under way.
pub(super) struct Message {
    pub(super) gateway: usize,
    pub(super) request: Request,
    /// `None` until the request is executed.
    pub(super) answer: Option<Answer>,
    /// `None` once the gateway was told of a timeout.
    pub(super) caller: Option<oneshot::Sender<Result<Answer, BackendError>>>,
}

/// The store as one gateway sees it.
pub(super) struct Link {
    pub(super) gateway: usize,
    /// What all gateways have sent since the model last looked.
    pub(super) sent: Arc<Mutex<Vec<Message>>>,
    /// Tells the gateway that there may be events.
    pub(super) news: Notify,
}

impl Fake for Link {
    fn call(&self, request: Request) -> Answered<'_, Result<Answer, BackendError>> {
        Box::pin(async move {
            let (caller, answer) = oneshot::channel();
            let message = Message { gateway: self.gateway, request, answer: None, caller: Some(caller) };
            self.sent.lock().unwrap().push(message);
            answer.await.unwrap_or(Err(BackendError::Unknown))
        })
    }

    fn news(&self) -> Option<Answered<'_, ()>> {
        Some(Box::pin(self.news.notified()))
    }
}
