//! Two queues for verified inputs that wait for the protocol.
//!
//! Messages of replicas and requests have separate queues, whoever sent them: when the service is slow, requests have
//! to wait for it, and votes must not wait behind them. An input here still uses its sender's budget, and counts as
//! taken from the lanes; both are bounded.
//!
//! In the other direction, the protocol reports which votes it no longer needs, so that the threads need not verify
//! them. If the report comes late, some votes are verified unnecessarily.

use super::pool::Held;
use synod_kernel::{Input, Message, Process, Unverified};
use tokio::sync::{mpsc, watch};

/// An input whose signatures are all good.
#[derive(Debug)]
pub struct Verified<P: Process> {
    /// The input for the protocol.
    pub input: Input<P>,
    /// Released when the protocol has processed the input.
    pub permits: Held,
}

/// The receiving end of the queues, for the protocol.
#[derive(Debug)]
pub struct Inputs<P: Process> {
    /// Messages from replicas.
    pub messages: mpsc::UnboundedReceiver<Verified<P>>,
    /// Requests of clients, received from them or forwarded by replicas.
    pub requests: mpsc::UnboundedReceiver<Verified<P>>,
    stale_filter: watch::Sender<P::Settled>,
}

impl<P: Process> Inputs<P> {
    /// How many inputs wait.
    pub fn waiting(&self) -> usize {
        self.messages.len() + self.requests.len()
    }

    /// Reports to the threads which votes are no longer needed.
    pub fn set_stale_filter(&self, stale_filter: P::Settled) {
        if *self.stale_filter.borrow() != stale_filter {
            self.stale_filter.send_replace(stale_filter);
        }
    }
}

/// The sending end of the queues, for the threads.
#[derive(Debug)]
pub struct Outputs<P: Process> {
    messages: mpsc::UnboundedSender<Verified<P>>,
    requests: mpsc::UnboundedSender<Verified<P>>,
    stale_filter: watch::Receiver<P::Settled>,
}

impl<P: Process> Clone for Outputs<P> {
    fn clone(&self) -> Self {
        let Self { messages, requests, stale_filter } = self;
        Self { messages: messages.clone(), requests: requests.clone(), stale_filter: stale_filter.clone() }
    }
}

impl<P: Process> Outputs<P> {
    pub(super) fn send(&self, verified: Verified<P>) {
        let queue = if matches!(verified.input, Input::Request { .. }) { &self.requests } else { &self.messages };
        // Sending fails only when the replica ends.
        drop(queue.send(verified));
    }

    /// Whether the protocol no longer needs this message, as far as the threads know.
    pub(super) fn is_needless(&self, message: &Unverified<Message<P>>) -> bool {
        message.is_needless(&*self.stale_filter.borrow(), P::is_needless)
    }
}

/// Creates two empty queues.
pub fn inputs<P: Process>() -> (Outputs<P>, Inputs<P>) {
    let (to_messages, messages) = mpsc::unbounded_channel();
    let (to_requests, requests) = mpsc::unbounded_channel();
    let (stale_filter, stale_filter_receiver) = watch::channel(P::Settled::default());
    (
        Outputs { messages: to_messages, requests: to_requests, stale_filter: stale_filter_receiver },
        Inputs { messages, requests, stale_filter },
    )
}
