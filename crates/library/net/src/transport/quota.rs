//! The quota for frames that wait to be sent to clients, shared by all client connections.
//!
//! Replies for a client that does not read them are kept in memory, and there may be many such clients. When the shared
//! quota is used up, the connection that uses most of it is closed, until the new frame fits. A client that reads its
//! replies has much queued only for a moment, after it has asked for many large results at once.

use super::queue::{Closing, Overflow, SendQueue};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError, Weak};

/// The quota, and the queues that share it.
#[derive(Debug)]
pub(crate) struct SendQuota {
    bytes_max: usize,
    inner: Mutex<Inner>,
}

#[derive(Debug, Default)]
struct Inner {
    bytes: usize,
    /// One for each established connection, and some for connections that have ended.
    queues: Vec<Weak<SendQueue>>,
}

impl SendQuota {
    /// A quota of so many bytes.
    pub(crate) fn new(bytes_max: usize) -> Arc<Self> {
        Arc::new(Self { bytes_max, inner: Mutex::default() })
    }

    fn inner(&self) -> MutexGuard<'_, Inner> {
        self.inner.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Creates a queue that shares this quota and slows its peer down when it is full.
    pub(crate) fn queue(self: &Arc<Self>, bytes_max: usize, frames_max: usize) -> Arc<SendQueue> {
        let queue = Arc::new(SendQueue::new(bytes_max, frames_max, Overflow::SlowDown).within(self.clone()));
        let mut inner = self.inner();
        inner.queues.retain(|other| other.strong_count() > 0);
        inner.queues.push(Arc::downgrade(&queue));
        queue
    }

    /// Takes bytes from the quota, and closes the largest queues if necessary. A frame larger than the whole quota is
    /// admitted when nothing else is queued.
    pub(super) fn take(&self, bytes: usize) {
        while let Some(largest) = self.take_or_find(bytes) {
            largest.close(Closing::TooSlow);
        }
    }

    /// Takes bytes from the quota, or returns the queue that must be closed first. That has to happen after the lock is
    /// released.
    fn take_or_find(&self, bytes: usize) -> Option<Arc<SendQueue>> {
        // Declared before the lock is taken, and so dropped after its release: dropping the last reference to a queue
        // returns its bytes, which takes the lock.
        let mut queues = Vec::new();
        let mut inner = self.inner();
        if inner.bytes + bytes > self.bytes_max {
            queues.extend(inner.queues.iter().filter_map(Weak::upgrade));
            let largest = queues.iter().max_by_key(|queue| queue.held()).filter(|queue| queue.held() > 0);
            if let Some(largest) = largest {
                return Some(largest.clone());
            }
        }
        inner.bytes += bytes;
        None
    }

    /// Returns bytes to the quota.
    pub(super) fn give_back(&self, bytes: usize) {
        self.inner().bytes -= bytes;
    }

    /// Bytes in use.
    #[cfg(test)]
    pub(crate) fn bytes(&self) -> usize {
        self.inner().bytes
    }
}

#[cfg(test)]
mod tests;
