//! Writes the answers of a call in gRPC's framing.
//!
//! The gRPC library would copy each message into one buffer. A long answer would then take twice its memory, and all
//! other clients would wait for the copy. So a message is a list of chunks here, which are encoded one at a time.

use crate::long::{self, ANSWER_BYTES_MAX, Share};
use crate::memory::holding;
use crate::metrics::Counted;
use bytes::{Buf, BufMut, Bytes};
use futures_util::stream::try_unfold;
use http_body_util::BodyExt;
use hyper::body::Frame;
use hyper::header::{CONTENT_TYPE, HeaderMap, HeaderValue};
use hyper::http::Response;
use prost::Message;
use std::collections::VecDeque;
use std::pin::Pin;
use std::task::{Context, Poll, ready};
use tokio::task::yield_now;
use tonic::body::Body;
use tonic::{Code, Status};

/// Bytes before each message: that it is not packed, and its length.
const PREFIX_BYTES: usize = 5;
/// Bytes of a chunk, at most, unless it has a single item.
const CHUNK_BYTES: usize = 1 << 20;

/// The answers of a call.
pub(super) enum Answers {
    One(Encoded),
    Many(Stream),
}

/// Answers that come one after the other.
pub(super) type Stream = Pin<Box<dyn tokio_stream::Stream<Item = Result<Encoded, Status>> + Send>>;

/// Messages with their prefixes. Each message begins with a chunk of its own.
#[derive(Debug, Default)]
pub(crate) struct Encoded {
    chunks: VecDeque<Bytes>,
    /// Whether a [`Share`] accounts for the chunks.
    is_long: bool,
}

impl<M: Message> From<M> for Encoded {
    fn from(message: M) -> Self {
        Self { chunks: [head(&message, 0)].into(), is_long: false }
    }
}

/// The prefix and the beginning of a message that has so many further bytes.
fn head(message: &impl Message, further: usize) -> Bytes {
    let length = message.encoded_len();
    let mut bytes = Vec::with_capacity(PREFIX_BYTES + length);
    bytes.put_u8(0);
    bytes.put_u32(u32::try_from(length + further).expect("long answers are refused before"));
    message.encode(&mut bytes).expect("a vector grows");
    bytes.into()
}

impl Encoded {
    /// Several short messages.
    pub(crate) fn all(messages: impl Iterator<Item = impl Message>) -> Self {
        Self { chunks: messages.map(|message| head(&message, 0)).collect(), is_long: false }
    }

    /// A message whose repeated field with this number has very many items. They are encoded while other calls go on.
    pub(crate) async fn long<M: Message>(
        message: impl Message,
        field: u32,
        items: impl Iterator<Item = M>,
        share: Share,
    ) -> Result<Self, Status> {
        let mut chunks = VecDeque::<Bytes>::new();
        let mut chunk = Vec::new();
        for item in items {
            let bytes = item_bytes(field, &item);
            if !chunk.is_empty() && chunk.len() + bytes > CHUNK_BYTES {
                // A large next item can leave most of the reserved chunk unused, and the share does not count that
                // memory.
                chunk.shrink_to_fit();
                chunks.push_back(std::mem::take(&mut chunk).into());
                yield_now().await;
            }
            if chunk.is_empty() {
                chunk.reserve_exact(bytes.max(CHUNK_BYTES));
            }
            prost::encoding::message::encode(field, &item, &mut chunk);
        }
        if !chunk.is_empty() {
            chunks.push_back(Bytes::from(chunk));
        }
        let further = chunks.iter().map(Bytes::len).sum::<usize>();
        if message.encoded_len() + further > ANSWER_BYTES_MAX {
            return Err(long::too_long());
        }
        // The head is made last, because its prefix has the length of the whole message.
        chunks.push_front(head(&message, further));
        Ok(Self { chunks, is_long: true }.holding(share))
    }

    /// Keeps what pays for these messages until their last byte is written.
    pub(super) fn holding(mut self, payment: impl Send + 'static) -> Self {
        if let Some(last) = self.chunks.pop_back() {
            self.chunks.push_back(holding(last, payment));
        }
        self
    }

    pub(super) fn bytes(&self) -> usize {
        self.chunks.iter().map(Bytes::len).sum()
    }

    /// The bytes that no [`Share`] accounts for.
    pub(super) fn uncounted_bytes(&self) -> usize {
        if self.is_long { 0 } else { self.bytes() }
    }
}

/// The bytes that an item of a repeated field takes in a message.
pub(crate) fn item_bytes(field: u32, item: &impl Message) -> usize {
    prost::encoding::message::encoded_len(field, item)
}

/// The response with these answers and then the call's status, or with only the status of a call that has failed.
pub(super) fn respond(answers: Result<Answers, Status>, mut counted: Counted) -> Response<Body> {
    let (sending, further) = match answers {
        Ok(Answers::One(answer)) => (answer, None),
        Ok(Answers::Many(answers)) => (Encoded::default(), Some(answers)),
        Err(status) => {
            counted.end(status.code());
            return status.into_http();
        }
    };
    let mut response = Response::new(Body::new(Frames { sending, further, has_ended: false, counted }));
    response.headers_mut().insert(CONTENT_TYPE, HeaderValue::from_static("application/grpc"));
    response
}

/// The messages in a body that [`respond`] has made, and then its error. Each keeps what pays for it. The gRPC library
/// would copy them into a buffer that nobody counts, and keep that buffer at its largest size.
pub(crate) fn messages(body: Body) -> impl tokio_stream::Stream<Item = Result<Bytes, Status>> {
    try_unfold(body, async |mut body| Ok(next_message(&mut body).await?.map(|message| (message, body))))
}

async fn next_message(body: &mut Body) -> Result<Option<Bytes>, Status> {
    let Some(mut last) = next_chunk(body).await? else { return Ok(None) };
    let length = last.split_to(PREFIX_BYTES).slice(1..).get_u32() as usize;
    if last.len() == length {
        return Ok(Some(last));
    }
    let mut message = Vec::with_capacity(length);
    message.extend_from_slice(&last);
    while message.len() < length {
        last = next_chunk(body).await?.ok_or_else(|| Status::internal("synod: an answer has broken off"))?;
        message.extend_from_slice(&last);
    }
    Ok(Some(holding(message.into(), last)))
}

async fn next_chunk(body: &mut Body) -> Result<Option<Bytes>, Status> {
    let Some(frame) = body.frame().await.transpose()? else { return Ok(None) };
    match frame.trailers_ref().and_then(Status::from_header_map) {
        Some(status) if status.code() != Code::Ok => Err(status),
        Some(_) | None => Ok(frame.into_data().ok()),
    }
}

struct Frames {
    sending: Encoded,
    further: Option<Stream>,
    /// Whether the status is sent.
    has_ended: bool,
    counted: Counted,
}

impl hyper::body::Body for Frames {
    type Data = Bytes;
    type Error = Status;

    fn poll_frame(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<Option<Result<Frame<Bytes>, Status>>> {
        if self.has_ended {
            return Poll::Ready(None);
        }
        let failure = loop {
            if let Some(chunk) = self.sending.chunks.pop_front() {
                self.counted.sends(chunk.len());
                return Poll::Ready(Some(Ok(Frame::data(chunk))));
            }
            let Some(further) = &mut self.further else { break None };
            match ready!(further.as_mut().poll_next(context)) {
                Some(Ok(answer)) => self.sending = answer,
                Some(Err(status)) => break Some(status),
                None => break None,
            }
        };
        self.further = None;
        self.has_ended = true;
        self.counted.end(failure.as_ref().map_or(Code::Ok, Status::code));
        let mut trailers = HeaderMap::new();
        match failure {
            Some(status) => status.add_header(&mut trailers)?,
            None => drop(trailers.insert(Status::GRPC_STATUS, HeaderValue::from_static("0"))),
        }
        Poll::Ready(Some(Ok(Frame::trailers(trailers))))
    }

    fn is_end_stream(&self) -> bool {
        self.has_ended
    }
}

#[cfg(test)]
mod tests;
