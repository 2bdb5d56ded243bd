//! Takes the requests of a stream out of the HTTP/2 library as soon as they arrive.
//!
//! The library ends a whole connection when too many small frames wait in it, long before flow control would hold the
//! client back. etcd's clients send each renewal and each watch in a frame of its own, and thousands at once. So the
//! frames are joined into pieces here, which wait for their call and are charged to it.
//!
//! The connection's own task does this in each of its turns, and [reads little in one turn](super::gathering). So no
//! delay of another task lets frames pile up.

use crate::Answered;
use crate::memory::Charge;
use bytes::Bytes;
use futures_util::StreamExt;
use futures_util::stream::FuturesUnordered;
use http_body_util::BodyExt;
use hyper::body::Frame;
use std::collections::VecDeque;
use std::convert::Infallible;
use std::future::poll_fn;
use std::pin::{Pin, pin};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError, Weak};
use std::task::{Context, Poll, Waker};
use std::time::Duration;
use tokio::sync::oneshot;
use tokio::task::unconstrained;
use tokio::time::timeout;
use tonic::Status;
use tonic::body::Body;

/// Bytes of a piece, at most. No frame is longer.
const PIECE_BYTES: usize = 16 << 10;
/// Pieces that wait for one call, at most. They hold a million renewals.
const PIECES_MAX: usize = 1024;
/// After its call has ended, a stream is read until its client closes it or has been silent for so long.
const LINGERING: Duration = Duration::from_millis(500);

/// The streams of one connection that are read ahead. The limit on its streams bounds them.
#[derive(Default)]
pub(super) struct Inlets(Mutex<FuturesUnordered<Answered<'static, ()>>>);

impl Inlets {
    /// Returns a body with the same bytes, which are read ahead while [`Inlets::drive`] runs.
    pub(super) fn read_ahead(&self, body: Body, charge: Arc<Charge>) -> Body {
        let queue = Arc::new(Mutex::new(Queue { pieces: VecDeque::new(), end: None, reader: None, charge }));
        let (alive, call) = oneshot::channel();
        // The runtime must not put the draining off because the connection has been busy in this turn.
        locked(&self.0).push(Box::pin(unconstrained(drain(body, Arc::downgrade(&queue), call))));
        Body::new(ReadAhead { queue, _alive: alive })
    }

    /// Drives a connection, and drains its streams after each of its turns.
    pub(super) async fn drive<T>(&self, connection: impl Future<Output = T>) -> T {
        let mut connection = pin!(connection);
        poll_fn(|context| {
            let outcome = connection.as_mut().poll(context);
            while let Poll::Ready(Some(())) = locked(&self.0).poll_next_unpin(context) {}
            outcome
        })
        .await
    }
}

fn locked<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}

/// Moves the frames of a body into its queue, for as long as the call reads that.
async fn drain(mut body: Body, queue: Weak<Mutex<Queue>>, mut call: oneshot::Receiver<Infallible>) {
    loop {
        let frame = tokio::select! {
            frame = body.frame() => frame,
            _ = &mut call => break,
        };
        let Some(queue) = queue.upgrade() else { break };
        let mut queue = locked(&queue);
        match frame {
            Some(Ok(frame)) => queue.add(&frame.into_data().unwrap_or_default()),
            Some(Err(status)) => return queue.fail(status),
            None => return queue.finish(),
        }
    }
    // The rest of a burst may be on its way, and the library also counts the frames of a body that was dropped.
    while let Ok(Some(Ok(_))) = timeout(LINGERING, body.frame()).await {}
}

/// What has arrived for a call.
struct Queue {
    pieces: VecDeque<Piece>,
    /// What follows the pieces, once nothing more is added.
    end: Option<Result<(), Status>>,
    reader: Option<Waker>,
    charge: Arc<Charge>,
}

struct Piece {
    bytes: Vec<u8>,
    _charge: Option<Charge>,
}

impl Queue {
    fn add(&mut self, bytes: &[u8]) {
        if self.end.is_some() {
            return;
        }
        if let Some(last) = self.pieces.back_mut().filter(|last| last.bytes.len() + bytes.len() <= PIECE_BYTES) {
            last.bytes.extend_from_slice(bytes);
        } else if self.pieces.is_empty() {
            // The charge for the call itself covers one piece, so a call that keeps up never fails here.
            self.pieces.push_back(Piece { bytes: bytes.to_vec(), _charge: None });
        } else if self.pieces.len() < PIECES_MAX
            && let Ok(charge) = self.charge.part(PIECE_BYTES)
        {
            let mut piece = Vec::with_capacity(PIECE_BYTES);
            piece.extend_from_slice(bytes);
            self.pieces.push_back(Piece { bytes: piece, _charge: Some(charge) });
        } else {
            // After this code, etcd's clients open the stream again.
            self.fail(Status::unavailable("synod: too many requests of this stream wait for their answers"));
        }
        self.wake();
    }

    fn fail(&mut self, status: Status) {
        self.pieces.clear();
        self.end = Some(Err(status));
        self.wake();
    }

    fn finish(&mut self) {
        self.end.get_or_insert(Ok(()));
        self.wake();
    }

    fn wake(&mut self) {
        if let Some(reader) = self.reader.take() {
            reader.wake();
        }
    }
}

/// The call's end of a queue.
struct ReadAhead {
    queue: Arc<Mutex<Queue>>,
    _alive: oneshot::Sender<Infallible>,
}

impl hyper::body::Body for ReadAhead {
    type Data = Bytes;
    type Error = Status;

    fn poll_frame(self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<Option<Result<Frame<Bytes>, Status>>> {
        let mut queue = locked(&self.queue);
        if let Some(piece) = queue.pieces.pop_front() {
            return Poll::Ready(Some(Ok(Frame::data(piece.bytes.into()))));
        }
        if let Some(end) = &queue.end {
            return Poll::Ready(end.clone().err().map(Err));
        }
        queue.reader = Some(context.waker().clone());
        Poll::Pending
    }
}

#[cfg(test)]
mod tests;
