//! Writes the answers of a call in gRPC's framing.
//!
//! The gRPC library would copy each message into one buffer. A long answer would then take twice its memory, and all
//! other clients would wait for the copy. So a message is a list of chunks here, which are encoded one at a time.

use crate::long::{self, ANSWER_BYTES_MAX, Share};
use bytes::{BufMut, Bytes};
use hyper::body::Frame;
use hyper::header::{CONTENT_TYPE, HeaderMap, HeaderValue};
use hyper::http::Response;
use prost::Message;
use std::collections::VecDeque;
use std::pin::Pin;
use std::task::{Context, Poll, ready};
use tokio::task::yield_now;
use tokio_stream::Stream;
use tonic::Status;
use tonic::body::Body;

/// Bytes before each message: that it is not packed, and its length.
const PREFIX_BYTES: usize = 5;
/// Bytes of a chunk, at most, unless it has a single item.
const CHUNK_BYTES: usize = 1 << 20;

/// The answers of a call.
pub(super) type Answers = Pin<Box<dyn Stream<Item = Result<Encoded, Status>> + Send>>;

/// A message with its prefix.
#[derive(Debug, Default)]
pub(crate) struct Encoded {
    chunks: VecDeque<Bytes>,
    /// The memory of a long message.
    share: Option<Share>,
}

impl<M: Message> From<M> for Encoded {
    fn from(message: M) -> Self {
        Self { chunks: [head(&message, 0)].into(), share: None }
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
        Ok(Self { chunks, share: Some(share) })
    }

    /// The bytes that no [`Share`] accounts for.
    pub(super) fn uncounted_bytes(&self) -> usize {
        if self.share.is_some() { 0 } else { self.chunks.iter().map(Bytes::len).sum() }
    }
}

/// The bytes that an item of a repeated field takes in a message.
pub(crate) fn item_bytes(field: u32, item: &impl Message) -> usize {
    prost::encoding::message::encoded_len(field, item)
}

/// The response with these answers, and then the call's status.
pub(super) fn respond(answers: Answers) -> Response<Body> {
    let mut response = Response::new(Body::new(Frames { answers: Some(answers), sending: Encoded::default() }));
    response.headers_mut().insert(CONTENT_TYPE, HeaderValue::from_static("application/grpc"));
    response
}

struct Frames {
    /// None once the status is sent.
    answers: Option<Answers>,
    sending: Encoded,
}

impl hyper::body::Body for Frames {
    type Data = Bytes;
    type Error = Status;

    fn poll_frame(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<Option<Result<Frame<Bytes>, Status>>> {
        let status = loop {
            if let Some(chunk) = self.sending.chunks.pop_front() {
                return Poll::Ready(Some(Ok(Frame::data(chunk))));
            }
            // The memory goes back to the pool now, because the next answer of a stream may be long in coming.
            self.sending.share = None;
            let Some(answers) = &mut self.answers else { return Poll::Ready(None) };
            match ready!(answers.as_mut().poll_next(context)) {
                Some(Ok(answer)) => self.sending = answer,
                Some(Err(status)) => break status,
                None => break Status::ok(""),
            }
        };
        self.answers = None;
        let mut trailers = HeaderMap::new();
        Poll::Ready(Some(status.add_header(&mut trailers).map(|()| Frame::trailers(trailers))))
    }

    fn is_end_stream(&self) -> bool {
        self.answers.is_none()
    }
}
