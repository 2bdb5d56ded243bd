//! Ends a stream when the gateway can no longer vouch that its silence means that nothing has changed.

use crate::Answered;
use crate::gateway::Gateway;
use hyper::header::{HeaderMap, HeaderName};
use std::pin::Pin;
use std::sync::Arc;
use std::task::{Context, Poll, ready};
use std::time::Duration;
use tokio::time::sleep;
use tokio_stream::Stream;
use tonic::Status;

/// How often it is checked whether there is a quorum, for a client that needs one.
const QUORUM_CHECK: Duration = Duration::from_secs(1);

static HAS_LEADER: HeaderName = HeaderName::from_static("hasleader");

/// What a client needs of the cluster.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Needs {
    /// It wants an error rather than an answer that has to wait for a quorum: it "requires a leader".
    Quorum,
    /// It waits, as long as the cluster has not fallen behind and accepts the gateway's key.
    History,
}

impl Needs {
    pub(super) fn of(headers: &HeaderMap) -> Self {
        if headers.get(&HAS_LEADER).is_some_and(|value| value == "true") { Self::Quorum } else { Self::History }
    }

    /// Refuses a call that needs a quorum while there is none.
    pub(super) fn check(self, gateway: &Gateway) -> Result<(), Status> {
        match self {
            Self::Quorum => gateway.check_quorum(),
            Self::History => Ok(()),
        }
    }

    /// Passes answers on, and ends with an error when this need is not met.
    pub(super) fn guard<A, S>(self, gateway: Arc<Gateway>, answers: S) -> Guarded<S>
    where
        S: Stream<Item = Result<A, Status>>,
    {
        let unmet = async move {
            loop {
                tokio::select! {
                    why = gateway.loses_store() => return why,
                    () = sleep(QUORUM_CHECK), if self == Self::Quorum => {}
                }
                if let Err(status) = self.check(&gateway) {
                    return status;
                }
            }
        };
        Guarded::new(answers, Box::pin(unmet))
    }
}

/// Answers, and why they will end. None once they have.
pub(super) struct Guarded<S>(Option<(Pin<Box<S>>, Answered<'static, Status>)>);

impl<S> Guarded<S> {
    /// Passes answers on until `end` gives an error.
    pub(super) fn new(answers: S, end: Answered<'static, Status>) -> Self {
        Self(Some((Box::pin(answers), end)))
    }
}

impl<A, S: Stream<Item = Result<A, Status>>> Stream for Guarded<S> {
    type Item = S::Item;

    fn poll_next(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<Option<S::Item>> {
        let Some((answers, unmet)) = &mut self.0 else { return Poll::Ready(None) };
        if let Poll::Ready(answer) = answers.as_mut().poll_next(context) {
            return Poll::Ready(answer);
        }
        let status = ready!(unmet.as_mut().poll(context));
        self.0 = None;
        Poll::Ready(Some(Err(status)))
    }
}
