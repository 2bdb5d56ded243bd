//! The bounded queue of frames to be sent to one peer.
//!
//! What happens when the queue is full depends on the peer. Between replicas the oldest expendable frame is dropped,
//! because the protocol recovers from losses. A client's queue takes further frames within the quota of all clients,
//! and its connection is not read until the client has caught up. A single frame is always admitted to an empty queue,
//! however large it is.

use super::quota::SendQuota;
use bytes::Bytes;
use std::collections::VecDeque;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use tokio::sync::{Notify, watch};

/// The priority of a frame when not all frames fit into the queue.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Weight {
    /// A vow; dropped last.
    Essential,
    /// Will be sent again anyway; dropped first.
    Expendable,
}

/// What to do when the queue is full.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Overflow {
    /// Drop the oldest expendable frame, or if there is none, the oldest frame.
    DropOldest,
    /// Close the queue.
    Close,
    /// Take the frame, and have the peer wait with what it sends. Only too many frames close the queue.
    SlowDown,
}

/// Why a queue accepts no more frames.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum Closing {
    /// An orderly end: queued frames are still sent.
    #[error("this process ends")]
    Finished,
    /// The peer reads too slowly.
    #[error("it reads its answers too slowly")]
    TooSlow,
    /// A newer connection of the same peer has replaced this one.
    #[error("a newer connection of the same peer replaced it")]
    Replaced,
    /// The peer sent something that no correct peer sends.
    #[error("it sent a frame with {0}")]
    Offence(&'static str),
    /// The peer was shut out because of an offence on another connection.
    #[error("the peer is shut out")]
    ShutOut,
}

/// A bounded queue with one reader.
#[derive(Debug)]
pub struct SendQueue {
    inner: Mutex<Inner>,
    /// Wakes the reader.
    changed: Notify,
    /// Wakes whoever waits until frames have left.
    drained: Notify,
    closing: watch::Sender<Option<Closing>>,
    bytes_max: usize,
    frames_max: usize,
    overflow: Overflow,
    /// The quota that it shares with other queues, if any.
    quota: Option<Arc<SendQuota>>,
    /// Bytes that it uses of that quota: frames that wait, and frames that are being written.
    held: AtomicUsize,
}

#[derive(Debug, Default)]
struct Inner {
    /// Frames, each with its position in the order of arrival.
    essential: VecDeque<(u64, Bytes)>,
    expendable: VecDeque<(u64, Bytes)>,
    /// News, of which only the latest matters. It is small and uses no quota.
    news: Option<Bytes>,
    next: u64,
    bytes: usize,
    /// Bytes of the batch that was taken last and is still being written.
    leaving: usize,
}

impl Inner {
    fn frames(&self) -> usize {
        self.essential.len() + self.expendable.len()
    }

    fn pop(&mut self) -> Option<Bytes> {
        let is_essential = match (self.essential.front(), self.expendable.front()) {
            (Some((one, _)), Some((other, _))) => one < other,
            (one, _) => one.is_some(),
        };
        let lane = if is_essential { &mut self.essential } else { &mut self.expendable };
        let (_, frame) = lane.pop_front()?;
        self.bytes -= frame.len();
        Some(frame)
    }

    /// Drops a frame, and returns its length.
    fn drop_oldest(&mut self) -> usize {
        let frame = self.expendable.pop_front().or_else(|| self.essential.pop_front());
        let bytes = frame.map_or(0, |(_, frame)| frame.len());
        self.bytes -= bytes;
        bytes
    }
}

impl SendQueue {
    /// An empty queue with these limits.
    pub(crate) fn new(bytes_max: usize, frames_max: usize, overflow: Overflow) -> Self {
        Self {
            inner: Mutex::default(),
            changed: Notify::new(),
            drained: Notify::new(),
            closing: watch::Sender::new(None),
            bytes_max,
            frames_max,
            overflow,
            quota: None,
            held: AtomicUsize::new(0),
        }
    }

    /// Makes the queue share `quota`. Must be called by the quota, which keeps a list of its queues.
    pub(super) fn within(mut self, quota: Arc<SendQuota>) -> Self {
        self.quota = Some(quota);
        self
    }

    /// Bytes that it uses of its shared quota.
    pub(super) fn held(&self) -> usize {
        self.held.load(Ordering::Relaxed)
    }

    /// Returns bytes to the shared quota. The caller must hold the lock, so that no byte is returned twice.
    fn give_back(&self, bytes: usize) {
        if let Some(quota) = &self.quota {
            self.held.fetch_sub(bytes, Ordering::Relaxed);
            quota.give_back(bytes);
        }
    }

    /// A queue for another replica, which drops expendable frames when it is full.
    pub fn dropping(bytes_max: usize, frames_max: usize) -> Self {
        Self::new(bytes_max, frames_max, Overflow::DropOldest)
    }

    fn inner(&self) -> MutexGuard<'_, Inner> {
        self.inner.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Whether a frame of so many bytes can be appended and nothing is dropped or closed for that.
    pub fn has_capacity(&self, bytes: usize) -> bool {
        self.fits(&self.inner(), bytes)
    }

    fn fits(&self, inner: &Inner, bytes: usize) -> bool {
        inner.frames() == 0 || (inner.bytes + bytes <= self.bytes_max && inner.frames() < self.frames_max)
    }

    /// Appends a frame, and returns how many frames were dropped for that, which may include the new one.
    pub fn push(&self, frame: Bytes, weight: Weight) -> usize {
        let bytes = frame.len();
        if let Some(quota) = &self.quota {
            // Before taking the lock: the queue that is closed to free bytes of the quota may be this one.
            quota.take(bytes);
        }
        let mut inner = self.inner();
        if self.quota.is_some() {
            self.held.fetch_add(bytes, Ordering::Relaxed);
        }
        if self.closing().is_some() {
            self.give_back(bytes);
            return 1;
        }
        let mut dropped = 0;
        let mut refused = false;
        while !refused && !self.fits(&inner, bytes) {
            match self.overflow {
                Overflow::DropOldest => {
                    self.give_back(inner.drop_oldest());
                    dropped += 1;
                }
                Overflow::SlowDown if inner.frames() < self.frames_max => break,
                Overflow::Close | Overflow::SlowDown => refused = true,
            }
        }
        if refused {
            self.give_back(bytes);
            // Closing takes the lock itself.
            drop(inner);
            self.close(Closing::TooSlow);
            return dropped + 1;
        }
        inner.bytes += bytes;
        let position = inner.next;
        inner.next += 1;
        match weight {
            Weight::Essential => inner.essential.push_back((position, frame)),
            Weight::Expendable => inner.expendable.push_back((position, frame)),
        }
        drop(inner);
        self.changed.notify_one();
        dropped
    }

    /// Sends a small frame before all others, in place of an earlier one of this kind that has not left yet.
    pub fn replace(&self, news: Bytes) {
        self.inner().news = Some(news);
        self.changed.notify_one();
    }

    /// Drops the oldest frames until at most `bytes` bytes are left, and returns how many were dropped.
    pub(crate) fn keep_newest(&self, bytes: usize) -> usize {
        let mut inner = self.inner();
        let before = inner.frames();
        while inner.bytes > bytes
            && let Some(frame) = inner.pop()
        {
            self.give_back(frame.len());
        }
        before - inner.frames()
    }

    /// Waits until there is a frame, and moves queued frames of about `bytes` bytes into `batch`, in order. The frames
    /// of the previous batch are released from the quota. If the queue has ended, returns the reason as an error.
    /// Cancel-safe: frames leave the queue only when this returns.
    pub async fn next_batch(&self, bytes: usize, batch: &mut Vec<Bytes>) -> Result<(), Closing> {
        loop {
            let changed = self.changed.notified();
            {
                let mut inner = self.inner();
                self.give_back(std::mem::take(&mut inner.leaving));
                if let Some(closing) = self.closing()
                    && (closing != Closing::Finished || inner.frames() == 0)
                {
                    return Err(closing);
                }
                batch.extend(inner.news.take());
                let mut taken = 0;
                while taken < bytes
                    && let Some(frame) = inner.pop()
                {
                    taken += frame.len();
                    batch.push(frame);
                }
                if !batch.is_empty() {
                    // These bytes stay in the quota until the next call, because a peer that does not read keeps them
                    // in memory.
                    inner.leaving = taken;
                    self.drained.notify_waiters();
                    return Ok(());
                }
            }
            changed.await;
        }
    }

    /// Waits while the peer has to read more before anything further is taken from it. Cancel-safe.
    pub(crate) async fn caught_up(&self) {
        loop {
            // This is made before the check, because `notify_waiters` wakes only those who are waiting already.
            let drained = self.drained.notified();
            if self.overflow != Overflow::SlowDown || self.inner().bytes <= self.bytes_max {
                return;
            }
            drained.await;
        }
    }

    /// Accepts no more frames. Any reason but [`Closing::Finished`] discards the queued frames, and the first such
    /// reason counts.
    pub fn close(&self, closing: Closing) {
        let mut inner = self.inner();
        self.closing.send_modify(|present| match present {
            None | Some(Closing::Finished) => *present = Some(closing),
            Some(Closing::TooSlow | Closing::Replaced | Closing::Offence(_) | Closing::ShutOut) => {}
        });
        if closing != Closing::Finished {
            inner.essential.clear();
            inner.expendable.clear();
            inner.news = None;
            inner.bytes = 0;
            inner.leaving = 0;
            self.give_back(self.held());
        }
        drop(inner);
        self.changed.notify_one();
    }

    /// Waits until the queue is closed. Cancel-safe.
    pub(crate) async fn closed(&self) {
        // Fails only if the sender is gone, and `self` holds it.
        let _ = self.closing.subscribe().wait_for(Option::is_some).await;
    }

    /// Waits until the queue is closed for a reason that discards the queued frames. Cancel-safe.
    pub(crate) async fn cut(&self) -> Closing {
        let mut closing = self.closing.subscribe();
        let is_cut = |closing: &Option<Closing>| closing.is_some_and(|closing| closing != Closing::Finished);
        match closing.wait_for(is_cut).await.map(|closing| *closing) {
            Ok(Some(closing)) => closing,
            Ok(None) | Err(_) => unreachable!("the sender is in self, and the value was just seen"),
        }
    }

    /// Why the queue was closed; `None` if it is open.
    pub(crate) fn closing(&self) -> Option<Closing> {
        *self.closing.borrow()
    }

    /// Whether no frame is queued.
    pub fn is_empty(&self) -> bool {
        self.inner().frames() == 0
    }

    /// Bytes of the queued frames.
    #[cfg(test)]
    pub(crate) fn bytes(&self) -> usize {
        self.inner().bytes
    }
}

impl Drop for SendQueue {
    fn drop(&mut self) {
        self.give_back(self.held());
    }
}

#[cfg(test)]
mod tests;
