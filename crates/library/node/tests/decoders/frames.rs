//! Properties of splitting any stream into frames, in whatever pieces it arrives, and of decoding a status.

use crate::checker;
use crate::verdict::Verdict;
use bytes::Bytes;
use std::io;
use std::pin::{Pin, pin};
use std::task::{Context, Poll, Waker};
use synod_kernel::Encode;
use synod_kernel::codec::decode_own;
use synod_kernel::frame::{Frame, HEADER_BYTES, Header, MAX_CLIENT_FRAME};
use synod_net::status::NodeStatus;
use synod_net::transport::{FrameError, FrameReader};
use tokio::io::{AsyncRead, ReadBuf};

/// The number of the protocol in all frame headers.
pub(crate) const PROTOCOL: u8 = 1;

/// A stream that returns a piece at every second read, and is not ready at the others.
struct Pieces<'a> {
    rest: &'a [u8],
    piece: usize,
    is_ready: bool,
}

impl AsyncRead for Pieces<'_> {
    fn poll_read(mut self: Pin<&mut Self>, _: &mut Context<'_>, buffer: &mut ReadBuf<'_>) -> Poll<io::Result<()>> {
        self.is_ready = !self.is_ready;
        if !self.is_ready {
            return Poll::Pending;
        }
        let (piece, rest) = self.rest.split_at(self.piece.min(self.rest.len()).min(buffer.remaining()));
        buffer.put_slice(piece);
        self.rest = rest;
        Poll::Ready(Ok(()))
    }
}

/// How a stream ends.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum End {
    Between,
    Within,
    TooLong,
    TooShort,
}

/// Runs a future to its end, but cancels it and starts again whenever no data are available.
fn wait<T>(mut poll: impl FnMut(&mut Context<'_>) -> Poll<T>) -> T {
    loop {
        if let Poll::Ready(done) = poll(&mut Context::from_waker(Waker::noop())) {
            return done;
        }
    }
}

/// Reads the next frame: its beginning, then as many bytes as a piece has, then the rest.
fn next(reader: &mut FrameReader<Pieces<'_>>, piece: usize) -> Result<Option<Bytes>, FrameError> {
    let Some(length) = wait(|context| pin!(reader.begin()).poll(context))? else { return Ok(None) };
    wait(|context| pin!(reader.fill(piece)).poll(context))?;
    let frame = wait(|context| pin!(reader.finish()).poll(context))?;
    assert_eq!(frame.len(), length, "as it claimed");
    Ok(Some(frame))
}

/// The frames in a stream that arrives in pieces of this size.
fn read(stream: &[u8], piece: usize) -> (Vec<Bytes>, End) {
    let mut reader = FrameReader::new(Pieces { rest: stream, piece, is_ready: false }, MAX_CLIENT_FRAME);
    let mut frames = Vec::new();
    let end = loop {
        match next(&mut reader, piece) {
            Ok(Some(frame)) => frames.push(frame),
            Ok(None) => break End::Between,
            Err(FrameError::Truncated) => break End::Within,
            Err(FrameError::TooLong { .. }) => break End::TooLong,
            Err(FrameError::TooShort { .. }) => break End::TooShort,
            Err(FrameError::Io(error)) => unreachable!("a slice cannot fail: {error}"),
        }
    };
    (frames, end)
}

/// The same, computed directly from the definition of a frame.
fn expected(mut stream: &[u8]) -> (Vec<Bytes>, End) {
    let mut frames = Vec::new();
    let end = loop {
        let Some((length, rest)) = stream.split_first_chunk::<4>() else {
            break if stream.is_empty() { End::Between } else { End::Within };
        };
        let length = usize::try_from(u32::from_le_bytes(*length)).expect("at least 32 bits");
        if length > MAX_CLIENT_FRAME {
            break End::TooLong;
        }
        if length < HEADER_BYTES {
            break End::TooShort;
        }
        let Some((frame, rest)) = rest.split_at_checked(length) else { break End::Within };
        frames.push(Bytes::copy_from_slice(frame));
        stream = rest;
    };
    (frames, end)
}

/// Checks the answer to a status query. It is not signed, so every well-formed answer is valid.
pub(crate) fn status(input: &[u8]) -> Verdict {
    let Ok(status) = decode_own::<NodeStatus>(Bytes::copy_from_slice(input), &checker::scope()) else {
        return Verdict::Malformed;
    };
    assert_eq!(status.to_bytes(), input, "one status, one encoding");
    assert!(status.protocol.state.len() <= 32 && status.protocol.state.is_ascii(), "fit to be shown");
    assert!(status.usage.peers.len() <= usize::from(checker::scope().membership.size()), "each member once");
    Verdict::Valid
}

/// Whether a frame has our header, and a valid status if it claims to be one.
fn is_good(frame: &Bytes) -> bool {
    let header = Header { domain: checker::scope().domain, protocol: PROTOCOL };
    let Ok(kind) = header.kind_of(frame) else { return false };
    let body = frame.slice(HEADER_BYTES..);
    match kind {
        Frame::StatusQuery => body.is_empty(),
        Frame::Status => status(&body) == Verdict::Valid,
        Frame::Session => body.len() == 8,
        _ => true,
    }
}

/// Checks a stream. The first byte of the input determines the size of the pieces, which must not affect the result.
pub(crate) fn frames(input: &[u8]) -> Verdict {
    let Some((&piece, stream)) = input.split_first() else { return Verdict::Malformed };
    let (frames, end) = read(stream, usize::from(piece) + 1);
    assert_eq!((&frames, end), (&expected(stream).0, expected(stream).1), "in pieces of {piece} + 1");
    match end {
        End::TooLong | End::TooShort => Verdict::Malformed,
        End::Between | End::Within if !frames.iter().all(is_good) => Verdict::Forged,
        End::Between => Verdict::Valid,
        End::Within => Verdict::Torn,
    }
}
