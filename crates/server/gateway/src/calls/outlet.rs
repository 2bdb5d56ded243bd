//! The answers of a stream on their way to its client.
//!
//! An answer needs [`Room`] before it is encoded, and keeps that until its last byte is written to the connection. A
//! stream gets no room while its client is behind, so a client that stops reading holds little more than one answer.
//! All streams together draw on one [pool](crate::long), which cuts such clients off when others need the memory.

use super::framing::Encoded;
use crate::long::{PAUSE, Pool, SHORT_BYTES_MAX, Share};
use prost::Message;
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};
use tokio::sync::{Notify, mpsc};
use tokio::time::timeout;
use tokio_stream::Stream;
use tokio_stream::wrappers::UnboundedReceiverStream;
use tonic::Status;

/// A stream gets no room while so many bytes are unsent.
const UNSENT_BYTES_MAX: usize = 64 << 10;
/// So many unsent bytes need nothing of the pool, so that small answers go on while it is full.
const OWN_BYTES: usize = 16 << 10;
/// What an answer takes in the queues besides its bytes, roughly.
const ANSWER_BYTES: usize = 512;

/// Where one task puts the answers of a stream.
#[derive(Clone)]
pub(crate) struct Outlet {
    /// Each answer has its room, which bounds this queue.
    answers: mpsc::UnboundedSender<Result<Encoded, Status>>,
    unsent: Arc<Unsent>,
    pool: Pool,
}

#[derive(Default)]
struct Unsent {
    bytes: AtomicUsize,
    has_shrunk: Notify,
}

/// The memory for one answer, until this is dropped.
pub(crate) struct Room {
    unsent: Arc<Unsent>,
    bytes: usize,
    _share: Share,
}

impl Outlet {
    /// An outlet that draws on this pool, and the stream of its answers.
    pub(crate) fn open(pool: Pool) -> (Self, impl Stream<Item = Result<Encoded, Status>>) {
        let (answers, stream) = mpsc::unbounded_channel();
        (Self { answers, unsent: Arc::default(), pool }, UnboundedReceiverStream::new(stream))
    }

    /// Runs the future that makes the answers until the client is gone. Its error ends the stream.
    pub(crate) async fn serve(&self, answering: impl Future<Output = Result<(), Status>>) {
        let ended = tokio::select! {
            ended = answering => ended,
            () = self.answers.closed() => return,
        };
        if let Err(status) = ended {
            // The client may be gone by now.
            let _ = self.answers.send(Err(status));
        }
    }

    /// Room for a short answer of so many bytes, unless the client is behind or the pool is full.
    pub(crate) fn try_reserve(&self, bytes: usize) -> Option<Room> {
        if self.is_behind() {
            return None;
        }
        let bytes = bytes + ANSWER_BYTES;
        let mut share = Share::default();
        if self.unsent.bytes.load(Ordering::Relaxed) + bytes > OWN_BYTES {
            // No answer may wait for more than the pool can ever give.
            self.pool.add(&mut share, bytes.min(2 * SHORT_BYTES_MAX)).ok()?;
        }
        self.unsent.bytes.fetch_add(bytes, Ordering::Relaxed);
        Some(Room { unsent: self.unsent.clone(), bytes, _share: share })
    }

    /// Waits until the client has read enough for a further answer. That can take for ever, so the caller must hold no
    /// memory worth counting.
    pub(crate) async fn keeps_up(&self) {
        while self.is_behind() {
            self.unsent.has_shrunk.notified().await;
        }
    }

    /// Waits for room as [`Outlet::keeps_up`] does, and then until the pool has it.
    pub(crate) async fn reserve(&self, bytes: usize) -> Room {
        loop {
            self.keeps_up().await;
            if let Some(room) = self.try_reserve(bytes) {
                return room;
            }
            // It is time for another attempt in either case.
            let _ = timeout(PAUSE, self.unsent.has_shrunk.notified()).await;
        }
    }

    /// Sends an answer that has room. A long one has its memory from elsewhere, but also leaves the client behind.
    pub(crate) fn send_in(&self, mut room: Room, answer: Encoded) {
        let further = answer.bytes().saturating_sub(room.bytes);
        self.unsent.bytes.fetch_add(further, Ordering::Relaxed);
        room.bytes += further;
        // If the client is gone, `serve` is about to end.
        let _ = self.answers.send(Ok(answer.holding(room)));
    }

    /// Waits for room, and sends a short answer.
    pub(crate) async fn send(&self, answer: impl Message) {
        let room = self.reserve(answer.encoded_len()).await;
        self.send_in(room, answer.into());
    }

    fn is_behind(&self) -> bool {
        self.unsent.bytes.load(Ordering::Relaxed) >= UNSENT_BYTES_MAX
    }
}

impl Drop for Room {
    fn drop(&mut self) {
        self.unsent.bytes.fetch_sub(self.bytes, Ordering::Relaxed);
        self.unsent.has_shrunk.notify_one();
    }
}

#[cfg(test)]
mod tests;
