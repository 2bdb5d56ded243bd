//! Tells clients that follow the service when its state has changed.
//!
//! What they get is the number of a batch. It only makes them ask, and nobody believes it. So it leaves as soon as that
//! batch is executed, before any reply is signed. Only the newest number counts: it replaces an earlier one
//! that has not left, so a client that does not read has one frame waiting. Then comes a pause that grows with the
//! number of clients. So the network thread spends little time on them, however many they are.

use bytes::Bytes;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError, Weak};
use std::time::Duration;
use synod_kernel::Seq;
use synod_kernel::frame::{Frame, Header};
use synod_net::transport::Origin;
use tokio::sync::watch;
use tokio::time::sleep;

/// How long to pause for each client that was told. The clock of the runtime makes at least a millisecond of any pause.
const PAUSE: Duration = Duration::from_micros(100);

/// The connections that follow, and what they are told.
pub(super) struct Notifier {
    header: Header,
    /// The last batch that may have changed the state.
    changed: watch::Sender<Seq>,
    /// One for each established connection at most, and some for connections that have ended.
    followers: Mutex<Vec<Weak<Origin>>>,
}

impl Notifier {
    /// Creates a notifier without followers. Its frames have this header, except for the kind.
    pub(super) fn new(header: Header) -> Self {
        Self { header, changed: watch::Sender::default(), followers: Mutex::default() }
    }

    fn followers(&self) -> MutexGuard<'_, Vec<Weak<Origin>>> {
        self.followers.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// The state may have changed in this batch. Wakes no task unless somebody follows.
    pub(super) fn changed(&self, seq: Seq) {
        // Held throughout, so that a client who begins to follow either is seen here or sees this number.
        let followers = self.followers();
        self.changed.send_if_modified(|latest| {
            let is_newer = seq > *latest;
            *latest = seq.max(*latest);
            is_newer && !followers.is_empty()
        });
    }

    /// Whether a client that is still connected follows the changes.
    pub(super) fn is_followed(&self) -> bool {
        self.followers().iter().any(|origin| origin.strong_count() > 0)
    }

    /// Tells a client on this connection what the last change was, and then of every later one. To ask twice changes
    /// nothing.
    pub(super) fn follow(&self, origin: &Arc<Origin>) {
        let mut followers = self.followers();
        if followers.iter().all(|other| other.as_ptr() != Arc::as_ptr(origin)) {
            followers.retain(|other| other.strong_count() > 0);
            followers.push(Arc::downgrade(origin));
            // While holding the lock: otherwise this frame may replace a newer one.
            origin.queue.replace(self.frame());
        }
    }

    /// Tells those who follow of all changes. Never returns.
    pub(super) async fn run(&self) {
        let mut changed = self.changed.subscribe();
        loop {
            let told = self.tell();
            sleep(PAUSE * told).await;
            // Fails only if the sender is gone, and `self` holds it.
            let _ = changed.changed().await;
        }
    }

    /// Returns how many were told.
    fn tell(&self) -> u32 {
        let followers = self.followers();
        if followers.is_empty() {
            return 0;
        }
        let frame = self.frame();
        for origin in followers.iter().filter_map(Weak::upgrade) {
            origin.queue.replace(frame.clone());
        }
        u32::try_from(followers.len()).unwrap_or(u32::MAX)
    }

    fn frame(&self) -> Bytes {
        Bytes::from(self.header.frame(Frame::Changed, &*self.changed.borrow()))
    }
}

#[cfg(test)]
mod tests;
