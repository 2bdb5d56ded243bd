//! Sends the answers of many calls on one connection of HTTP/2 with one write.
//!
//! The library flushes after every message of more than 256 bytes, and the runtime gives the connection its turn as
//! soon as one call has an answer. Each answer would then cost a system call here, and another one in its client. So
//! the library writes into a buffer, and the connection lets the calls that are ready go first. No timer is involved.
//!
//! The connection also reads little in one turn, so that the calls take their requests out of the library in between.

use std::io;
use std::pin::{Pin, pin};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::task::{Context, Poll, ready};
use synod_net::http::Connection;
use tokio::io::{AsyncRead, AsyncWrite, ReadBuf};

/// Bytes that wait in the buffer, at most.
const GATHERED_BYTES_MAX: usize = 32 << 10;
/// No further read begins in a turn that has read so many bytes.
const TURN_BYTES: usize = 16 << 10;

/// A connection whose outgoing bytes leave when its buffer is full, or when [`Gathering::drive`] sends them.
#[derive(Clone)]
pub(super) struct Gathering(Arc<Mutex<Buffered>>);

struct Buffered {
    stream: Box<dyn Connection>,
    gathered: Vec<u8>,
    /// The bytes that were read in this turn.
    read_bytes: usize,
}

impl Gathering {
    pub(super) fn new(stream: Box<dyn Connection>) -> Self {
        Self(Arc::new(Mutex::new(Buffered { stream, gathered: Vec::new(), read_bytes: 0 })))
    }

    /// Drives the future that reads and writes this connection, and sends what it has written in each of its turns.
    pub(super) async fn drive<T>(self, conversation: impl Future<Output = T>) -> io::Result<T> {
        let mut conversation = pin!(conversation);
        let mut has_given_way = false;
        std::future::poll_fn(|context| {
            has_given_way = !has_given_way;
            if has_given_way {
                // This puts the task behind the others that are ready. `yield_now` would also ask the system for news.
                context.waker().wake_by_ref();
                return Poll::Pending;
            }
            self.buffered().read_bytes = 0;
            let outcome = conversation.as_mut().poll(context);
            if outcome.is_pending() {
                ready!(self.buffered().poll_send(context))?;
            }
            // A conversation that ends in order has shut the connection down, which has sent the rest.
            outcome.map(Ok)
        })
        .await
    }

    /// Nobody ever waits for this lock, because both users are in one task.
    fn buffered(&self) -> MutexGuard<'_, Buffered> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl Buffered {
    fn poll_send(&mut self, context: &mut Context<'_>) -> Poll<io::Result<()>> {
        while !self.gathered.is_empty() {
            let written = ready!(Pin::new(&mut self.stream).poll_write(context, &self.gathered))?;
            if written == 0 {
                return Poll::Ready(Err(io::ErrorKind::WriteZero.into()));
            }
            self.gathered.drain(..written);
        }
        // Most connections are idle, and need no buffer then.
        self.gathered = Vec::new();
        Pin::new(&mut self.stream).poll_flush(context)
    }
}

impl AsyncRead for Gathering {
    fn poll_read(self: Pin<&mut Self>, context: &mut Context<'_>, buffer: &mut ReadBuf<'_>) -> Poll<io::Result<()>> {
        let mut buffered = self.buffered();
        if buffered.read_bytes >= TURN_BYTES {
            context.waker().wake_by_ref();
            return Poll::Pending;
        }
        let before = buffer.filled().len();
        ready!(Pin::new(&mut buffered.stream).poll_read(context, buffer))?;
        buffered.read_bytes += buffer.filled().len() - before;
        Poll::Ready(Ok(()))
    }
}

impl AsyncWrite for Gathering {
    fn poll_write(self: Pin<&mut Self>, context: &mut Context<'_>, bytes: &[u8]) -> Poll<io::Result<usize>> {
        let mut buffered = self.buffered();
        if buffered.gathered.len() == GATHERED_BYTES_MAX {
            ready!(buffered.poll_send(context))?;
        }
        let room = GATHERED_BYTES_MAX - buffered.gathered.len();
        let taken = bytes.len().min(room);
        buffered.gathered.reserve_exact(room);
        buffered.gathered.extend_from_slice(&bytes[..taken]);
        Poll::Ready(Ok(taken))
    }

    /// The bytes leave at the end of the turn.
    fn poll_flush(self: Pin<&mut Self>, _: &mut Context<'_>) -> Poll<io::Result<()>> {
        Poll::Ready(Ok(()))
    }

    fn poll_shutdown(self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<io::Result<()>> {
        let mut buffered = self.buffered();
        ready!(buffered.poll_send(context))?;
        Pin::new(&mut buffered.stream).poll_shutdown(context)
    }
}

#[cfg(test)]
mod tests;
