//! Measures the stages on the main thread, and waits that begin on one thread and end on another.
//!
//! Waits across threads are measured for a sample only: at most [`SAMPLES_MAX`] requests and as many batches at a time.

use std::collections::BTreeMap;
use std::time::{Duration, Instant};
use synod_kernel::{Batch, RequestKey, Seq};
use synod_net::metrics::{Meter, Metrics, Stage};

/// Requests in the sample, and batches in it, at most.
const SAMPLES_MAX: usize = 64;
/// A request that is not decided after this time is removed from the sample, so that refused requests do not fill it.
const REQUEST_AGE_MAX: Duration = Duration::from_secs(10);

/// The measurements on the main thread.
pub(super) struct Stages {
    /// Running the protocol.
    pub(super) order: Meter,
    /// Sending to replicas.
    pub(super) send: Meter,
    /// Replying to clients.
    pub(super) reply: Meter,
    /// When the sampled requests reached the protocol.
    entered: BTreeMap<RequestKey, Instant>,
    /// When old requests were last removed from the sample.
    swept: Instant,
    /// When the sampled batches were executed whose replies have not been sent yet.
    executed: BTreeMap<Seq, Instant>,
}

impl Stages {
    /// Starts with an empty sample.
    pub(super) fn new(metrics: &Metrics) -> Self {
        Self {
            order: metrics.stage(Stage::Order),
            send: metrics.stage(Stage::Send),
            reply: metrics.stage(Stage::Reply),
            entered: BTreeMap::new(),
            swept: Instant::now(),
            executed: BTreeMap::new(),
        }
    }

    /// A request is about to be passed to the protocol.
    pub(super) fn enters(&mut self, key: RequestKey) {
        if self.entered.len() >= SAMPLES_MAX {
            if self.swept.elapsed() < REQUEST_AGE_MAX {
                return;
            }
            self.swept = Instant::now();
            self.entered.retain(|_, since| since.elapsed() < REQUEST_AGE_MAX);
        } else {
            self.entered.entry(key).or_insert_with(Instant::now);
        }
    }

    /// The protocol has decided a batch.
    pub(super) fn decided(&mut self, batch: &Batch) {
        if self.entered.is_empty() {
            return;
        }
        for request in batch.requests() {
            if let Some(since) = self.entered.remove(&request.key()) {
                self.order.waited(since, Instant::now());
            }
        }
    }

    /// A batch was executed at this time.
    pub(super) fn executed(&mut self, seq: Seq, at: Instant) {
        if self.executed.len() >= SAMPLES_MAX {
            self.executed.pop_first();
        }
        self.executed.insert(seq, at);
    }

    /// A reply from this batch was passed to the network thread.
    pub(super) fn replied(&mut self, seq: Seq) {
        if let Some(since) = self.executed.remove(&seq) {
            self.reply.waited(since, Instant::now());
        }
    }
}

#[cfg(test)]
mod tests;
