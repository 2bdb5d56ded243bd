//! Memory for long answers: ranges in several pieces, and the events of a revision that changes very many keys.
//!
//! These may take gigabytes, so they have a pool of their own, and never take the [memory](crate::memory) of other
//! calls. A client that does not read its answer keeps its share only until another client needs it.
//!
//! The short answers of [streams](crate::calls::outlet) have a second pool of this kind.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;
use tokio::sync::Notify;
use tokio::time::{Instant, sleep};
use tonic::Status;

/// Bytes of one answer, at most: gRPC's clients take no longer message.
pub(crate) const ANSWER_BYTES_MAX: usize = i32::MAX as usize;
/// An answer with more bytes is a long one.
pub(crate) const SHORT_BYTES_MAX: usize = 4 << 20;
/// How long an answer waits for memory, if it can wait.
const MEMORY_TIMEOUT: Duration = Duration::from_secs(60);
/// The pause between attempts. A waiting answer reserves no memory, so that shorter answers can pass it.
pub(crate) const PAUSE: Duration = Duration::from_millis(50);
/// How long a client has to read an answer before its connection may be closed for the sake of others.
pub(crate) const READING_TIME: Duration = Duration::from_secs(30);
/// The same for a short answer of a stream.
pub(crate) const SHORT_READING_TIME: Duration = Duration::from_secs(5);

/// The memory that all long answers share, as one connection or the gateway itself draws on it.
#[derive(Clone, Debug)]
pub(crate) struct Pool {
    shares: Arc<Mutex<Shares>>,
    bytes: usize,
    reading_time: Duration,
    /// Tells the connection to close.
    eviction: Option<Arc<Notify>>,
}

#[derive(Debug, Default)]
struct Shares {
    used: usize,
    made: u64,
    /// The shares of connections by their numbers: when each has grown last, and how its connection is closed.
    evictable: BTreeMap<u64, (Instant, Arc<Notify>)>,
    /// When these were last searched for unread answers.
    searched_at: Option<Instant>,
}

/// A part of the pool, until this is dropped.
#[derive(Debug, Default)]
pub(crate) struct Share {
    /// The pool, and the number of this share there.
    taken: Option<(Arc<Mutex<Shares>>, u64)>,
    bytes: usize,
}

fn locked(shares: &Mutex<Shares>) -> MutexGuard<'_, Shares> {
    shares.lock().unwrap_or_else(PoisonError::into_inner)
}

impl Shares {
    /// Closes the connections that have left an answer unread for longer than this.
    fn evict(&mut self, reading_time: Duration) {
        // Thousands of streams may wait for the pool, and one search serves all of them.
        if self.searched_at.is_some_and(|at| at.elapsed() < PAUSE) {
            return;
        }
        self.searched_at = Some(Instant::now());
        for (_, eviction) in self.evictable.values().filter(|(grown, _)| grown.elapsed() > reading_time) {
            eviction.notify_one();
        }
    }
}

impl Drop for Share {
    fn drop(&mut self) {
        let Some((shares, number)) = &self.taken else { return };
        let mut shares = locked(shares);
        shares.used -= self.bytes;
        shares.evictable.remove(number);
    }
}

impl Pool {
    pub(crate) fn new(bytes: usize) -> Self {
        Self { shares: Arc::default(), bytes, reading_time: READING_TIME, eviction: None }
    }

    /// A pool for the short answers of streams. The longest of them always fits.
    pub(crate) fn for_streams(bytes: usize) -> Self {
        Self { reading_time: SHORT_READING_TIME, ..Self::new(bytes.max(2 * SHORT_BYTES_MAX)) }
    }

    /// The same pool for a connection, which has to close when `eviction` is notified.
    pub(crate) fn for_connection(&self, eviction: Arc<Notify>) -> Self {
        Self { eviction: Some(eviction), ..self.clone() }
    }

    /// Adds bytes to a share, or fails at once. Answers that grow must not wait, or they could all wait for each other.
    pub(crate) fn add(&self, share: &mut Share, bytes: usize) -> Result<(), Status> {
        let mut shares = locked(&self.shares);
        if shares.used + bytes > self.bytes {
            shares.evict(self.reading_time);
            return Err(self.is_full());
        }
        shares.used += bytes;
        shares.made += 1;
        share.bytes += bytes;
        let (_, number) = share.taken.get_or_insert_with(|| (self.shares.clone(), shares.made));
        if let Some(eviction) = &self.eviction {
            shares.evictable.insert(*number, (Instant::now(), eviction.clone()));
        }
        Ok(())
    }

    /// Waits for a share whose size is known.
    pub(crate) async fn wait_for(&self, bytes: usize) -> Result<Share, Status> {
        let mut share = Share::default();
        let begun = Instant::now();
        while self.could_hold(bytes) && begun.elapsed() < MEMORY_TIMEOUT {
            if self.add(&mut share, bytes).is_ok() {
                return Ok(share);
            }
            sleep(PAUSE).await;
        }
        Err(self.is_full())
    }

    /// Whether so many bytes fit once nobody else has a share.
    pub(crate) fn could_hold(&self, bytes: usize) -> bool {
        bytes <= self.bytes
    }

    pub(crate) fn is_full(&self) -> Status {
        let most = self.bytes >> 20;
        Status::resource_exhausted(format!(
            "etcdserver: too many requests: the long answers of a gateway take at most {most} MiB together; try again, \
             or ask for fewer keys"
        ))
    }
}

/// The refusal of an answer beyond [`ANSWER_BYTES_MAX`].
pub(crate) fn too_long() -> Status {
    Status::resource_exhausted(
        "synod: the answer is too large: a message of gRPC has at most 2 GiB; ask for fewer keys",
    )
}

#[cfg(test)]
mod tests;
