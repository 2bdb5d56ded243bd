//! Sends and receives frames on one connection after its handshake, until either side closes it.
//!
//! Reading waits until the received frame is taken, and while a client has many answers left to read. That slows the
//! sender down. Writing combines many small frames into one write. A peer that is silent or reads too slowly for too
//! long, or sends what no correct peer sends, is cut off.

use super::frames::{CHUNK_BYTES, FrameError, FrameReader};
use super::limits::Limits;
use super::queue::{Closing, SendQueue};
use crate::metrics::PeerCounters;
use bytes::Bytes;
use std::convert::Infallible;
use std::future::Future;
use std::io;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;
use synod_kernel::Address;
use tokio::io::{AsyncRead, AsyncWrite, AsyncWriteExt};
use tokio::sync::{OwnedSemaphorePermit, Semaphore};
use tokio::time::{Instant, timeout};

/// Bytes that are combined into one write.
const WRITE_BYTES: usize = 128 << 10;

/// One connection of an authenticated peer.
#[derive(Debug)]
pub struct Origin {
    /// The peer, which has proved its identity.
    pub peer: Address,
    /// The frames to be sent on this connection.
    pub queue: Arc<SendQueue>,
    /// The budget for frames that were received but not yet processed by the protocol.
    pub budget: Arc<Semaphore>,
    /// The counters of the peer.
    pub counters: PeerCounters,
    /// Whether something arrived on it that no correct peer sends, or its peer was shut out.
    offended: AtomicBool,
}

impl Origin {
    /// A new connection.
    pub fn new(peer: Address, queue: Arc<SendQueue>, budget: Arc<Semaphore>, counters: PeerCounters) -> Self {
        Self { peer, queue, budget, counters, offended: AtomicBool::new(false) }
    }

    /// Records an offence of the peer, and returns whether it is the first one on this connection.
    pub(super) fn offend(&self) -> bool {
        !self.offended.swap(true, Ordering::Relaxed)
    }

    /// Whether the peer has offended. Further frames from this connection are then dropped unseen.
    pub(crate) fn has_offended(&self) -> bool {
        self.offended.load(Ordering::Relaxed)
    }
}

/// The reason for refusing a frame that no correct peer sends, as it is counted.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Refusal(pub &'static str);

/// Shares of budgets, returned when dropped.
pub type Permits = Vec<OwnedSemaphorePermit>;

/// Receives the frames of connections.
pub trait Sink: Clone + Send + Sync + 'static {
    /// Waits for budget for a frame of so many bytes, which has begun to arrive. Until this returns, nothing more is
    /// read from the connection.
    fn admit(&self, _origin: &Arc<Origin>, _bytes: usize) -> impl Future<Output = Permits> + Send {
        std::future::ready(Permits::new())
    }

    /// Sends a peer what it has to know without asking, for as long as its accepted connection lasts.
    fn keep_informed(&self, _origin: &Origin) -> impl Future<Output = Infallible> + Send {
        std::future::pending()
    }

    /// Takes one frame, without its length prefix, and its share of the budget. Until this returns, nothing more is
    /// read from the connection.
    fn take(
        &self,
        origin: &Arc<Origin>,
        frame: Bytes,
        permits: Permits,
    ) -> impl Future<Output = Result<(), Refusal>> + Send;
}

/// Why a connection ended.
#[derive(Debug, thiserror::Error)]
pub(crate) enum End {
    /// The peer closed it.
    #[error("the peer closed it")]
    Closed,
    /// The connection ended without the closing message of TLS, as it does if the peer's process was killed.
    #[error("the peer is gone")]
    Gone,
    /// We closed it.
    #[error("{0}")]
    Ours(Closing),
    /// No complete frame arrived for too long.
    #[error("no whole frame arrived for {} s", .0.as_secs())]
    Idle(Duration),
    /// A frame began to arrive, but was not complete in time.
    #[error("a frame of {length} bytes did not arrive within {} s", .within.as_secs())]
    Dawdling {
        /// The length that it claimed.
        length: usize,
        /// The time that it had.
        within: Duration,
    },
    /// A write was blocked for too long.
    #[error("it did not take what was sent to it for {} s", .0.as_secs())]
    Stuck(Duration),
    /// The stream could not be split into frames, or the connection broke.
    #[error("{0}")]
    Frames(#[from] FrameError),
    /// A frame arrived that no correct peer sends.
    #[error("it sent a frame with {0}")]
    Refused(&'static str),
}

impl End {
    /// The reason to count, if the peer is at fault and that was not counted before.
    pub(crate) fn fault(&self) -> Option<&'static str> {
        match self {
            Self::Refused(reason) => Some(reason),
            Self::Frames(FrameError::TooLong { .. } | FrameError::TooShort { .. }) => Some("a bad length"),
            Self::Ours(Closing::TooSlow) | Self::Stuck(_) => Some("answers left unread"),
            Self::Dawdling { .. } => Some("a frame that did not end"),
            Self::Ours(Closing::Finished | Closing::Replaced | Closing::Offence(_) | Closing::ShutOut) => None,
            Self::Closed | Self::Gone | Self::Idle(_) => None,
            Self::Frames(FrameError::Truncated | FrameError::Io(_)) => None,
        }
    }
}

impl End {
    /// The reason for a penalty, if the peer did something that no correct peer does, however slow it or this machine
    /// may be.
    pub(crate) fn offence(&self) -> Option<&'static str> {
        match self {
            Self::Refused(reason) | Self::Ours(Closing::Offence(reason)) => Some(reason),
            Self::Frames(FrameError::TooLong { .. } | FrameError::TooShort { .. }) => Some("a bad length"),
            Self::Ours(Closing::Finished | Closing::Replaced | Closing::TooSlow | Closing::ShutOut) => None,
            Self::Closed | Self::Gone | Self::Idle(_) | Self::Dawdling { .. } | Self::Stuck(_) => None,
            Self::Frames(FrameError::Truncated | FrameError::Io(_)) => None,
        }
    }
}

/// The limits of one connection.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Terms {
    /// Bytes of a frame from the peer, at most.
    pub(crate) frame_max: usize,
    /// How long the peer may be silent; `None` if it is not expected to send anything.
    pub(crate) idle: Option<Duration>,
    /// How long a frame may take to arrive, in addition to the time that its length allows.
    pub(crate) frame_grace: Duration,
    /// Bytes of a frame that have to arrive per second, at least.
    pub(crate) frame_bytes_per_second: u32,
    /// How long a write may be blocked.
    pub(crate) write_timeout: Duration,
}

impl Terms {
    /// The limits for this kind of peer; the others are taken from `limits`.
    pub(crate) fn new(frame_max: usize, idle: Option<Duration>, limits: &Limits) -> Self {
        let Limits { frame_grace, frame_bytes_per_second, write_timeout, .. } = *limits;
        Self { frame_max, idle, frame_grace, frame_bytes_per_second, write_timeout }
    }

    /// How long a frame of this length may take from its beginning to its end.
    fn deadline(&self, length: usize) -> Duration {
        let seconds = length / usize::try_from(self.frame_bytes_per_second.max(1)).unwrap_or(usize::MAX);
        self.frame_grace + Duration::from_secs(seconds.try_into().unwrap_or(u64::MAX))
    }
}

/// Sends and receives frames until the connection ends.
pub(crate) async fn carry<S, K>(stream: S, origin: &Arc<Origin>, sink: &K, terms: Terms) -> End
where
    S: AsyncRead + AsyncWrite + Send,
    K: Sink,
{
    let (reader, writer) = tokio::io::split(stream);
    tokio::select! {
        end = read(FrameReader::new(reader, terms.frame_max), origin, sink, &terms) => end,
        end = write(writer, &origin.queue, &origin.counters, terms.write_timeout) => end,
        // Does not wait for a write that is blocked by the peer.
        closing = origin.queue.cut() => End::Ours(closing),
    }
}

async fn read<R, K>(mut reader: FrameReader<R>, origin: &Arc<Origin>, sink: &K, terms: &Terms) -> End
where
    R: AsyncRead + Unpin,
    K: Sink,
{
    loop {
        origin.queue.caught_up().await;
        let (frame, permits) = match read_frame(&mut reader, origin, sink, terms).await {
            Ok(read) => read,
            Err(End::Frames(FrameError::Io(error))) if is_peer_gone(&error) => return End::Gone,
            Err(end) => return end,
        };
        origin.counters.frames_received.inc();
        origin.counters.bytes_received.inc_by(frame.len() as u64);
        if let Err(Refusal(reason)) = sink.take(origin, frame, permits).await {
            return End::Refused(reason);
        }
    }
}

/// Reads one frame, and gets budget for it before reading more than its beginning.
async fn read_frame<R, K>(
    reader: &mut FrameReader<R>,
    origin: &Arc<Origin>,
    sink: &K,
    terms: &Terms,
) -> Result<(Bytes, Permits), End>
where
    R: AsyncRead + Unpin,
    K: Sink,
{
    let begun = match terms.idle {
        None => reader.begin().await,
        Some(idle) => timeout(idle, reader.begin()).await.map_err(|_| End::Idle(idle))?,
    };
    let length = begun?.ok_or(End::Closed)?;
    let within = terms.deadline(length);
    let dawdling = |_| End::Dawdling { length, within };
    let since = Instant::now();
    // A small frame is read completely before it takes up budget that others may be waiting for.
    timeout(within, reader.fill(CHUNK_BYTES)).await.map_err(dawdling)??;
    // The time that is left is taken before the wait for budget, which is not the peer's fault.
    let left = within.saturating_sub(since.elapsed());
    let permits = sink.admit(origin, length).await;
    let frame = timeout(left, reader.finish()).await.map_err(dawdling)??;
    Ok((frame, permits))
}

/// Whether the connection failed in the way that it does when the peer's process has ended.
fn is_peer_gone(error: &io::Error) -> bool {
    matches!(error.kind(), io::ErrorKind::UnexpectedEof | io::ErrorKind::ConnectionReset)
}

async fn write<W: AsyncWrite + Unpin>(
    mut writer: W,
    queue: &SendQueue,
    counters: &PeerCounters,
    write_timeout: Duration,
) -> End {
    let mut batch = Vec::new();
    let mut joined = Vec::new();
    loop {
        if queue.is_empty() {
            // An idle connection should not keep the memory of its buffer.
            joined = Vec::new();
        }
        if let Err(closing) = queue.next_batch(WRITE_BYTES, &mut batch).await {
            // Sends the closing message of TLS, so that the peer knows that nothing is missing. It may not be reading
            // any more.
            let _ = timeout(write_timeout, writer.shutdown()).await;
            return End::Ours(closing);
        }
        counters.frames_sent.inc_by(batch.len() as u64);
        match timeout(write_timeout, write_batch(&mut writer, &mut batch, &mut joined)).await {
            Ok(Ok(bytes)) => counters.bytes_sent.inc_by(bytes),
            Ok(Err(error)) => return End::Frames(FrameError::Io(error)),
            Err(_) => return End::Stuck(write_timeout),
        };
    }
}

/// Writes and flushes the frames; small ones are combined into one write.
async fn write_batch<W: AsyncWrite + Unpin>(
    writer: &mut W,
    batch: &mut Vec<Bytes>,
    joined: &mut Vec<u8>,
) -> io::Result<u64> {
    let mut bytes = 0;
    for frame in batch.drain(..) {
        bytes += frame.len() as u64;
        if frame.len() >= WRITE_BYTES {
            // A large frame is not copied, so the small ones before it have to leave first.
            writer.write_all(joined).await?;
            joined.clear();
            writer.write_all(&frame).await?;
        } else {
            joined.extend_from_slice(&frame);
        }
    }
    writer.write_all(joined).await?;
    joined.clear();
    writer.flush().await?;
    Ok(bytes)
}
