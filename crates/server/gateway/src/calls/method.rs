//! The kinds of methods, and what every call of a kind goes through: its limits, its memory and its deadline.

use super::codec::Raw;
use super::framing::{Answers, Encoded, Stream as AnswerStream};
use super::vouched::{Guarded, Needs};
use super::{RANGE, arrival, limits};
use crate::Answered;
use crate::gateway::Gateway;
use crate::memory::{self, Charge};
use crate::responses::server_stopped;
use bytes::Bytes;
use hyper::Request;
use hyper::header::{HeaderMap, HeaderName, HeaderValue};
use prost::Message;
use std::pin::pin;
use std::sync::Arc;
use std::time::Duration;
use tokio::time::timeout;
use tokio_stream::{Stream, StreamExt};
use tonic::body::Body;
use tonic::codec::{Codec, CompressionEncoding};
use tonic::metadata::MetadataValue;
use tonic::{Code, Status, Streaming};
use tonic_prost::ProstCodec;

/// Bytes of a message in a stream, at most. These messages have keys and no values.
const STREAM_MESSAGE_BYTES_MAX: usize = 16 << 10;

static TIMEOUT: HeaderName = HeaderName::from_static("grpc-timeout");
static ENCODING: HeaderName = HeaderName::from_static("grpc-encoding");

/// What answers the calls with one path.
pub(super) enum Method {
    /// It answers one message with one message.
    Unary { handler: Unary, is_blocking: bool },
    /// It answers a stream of messages with another one.
    Streaming(Box<dyn FnOnce(Call) -> AnswerStream + Send>),
}

/// Each handler has a future of its own, so that a put does not need the memory of a lock.
type Unary = Box<dyn FnOnce(Arc<Gateway>, Bytes) -> Answered<'static, Result<Encoded, Status>> + Send>;

/// One call, of which the headers were read.
pub(super) struct Call {
    gateway: Arc<Gateway>,
    charge: Arc<Charge>,
    body: Body,
    /// How its messages are packed. Answers are not packed: that would delay all other clients.
    packing: Option<CompressionEncoding>,
    /// How long its client waits.
    patience: Option<Duration>,
    needs: Needs,
    /// Whether it may write, so that its client must hear of its answer.
    may_write: bool,
}

impl Method {
    pub(super) fn unary<Q, A, F, T>(handler: F) -> Self
    where
        Q: Message + Default + 'static,
        A: Into<Encoded> + 'static,
        F: FnOnce(Arc<Gateway>, Q) -> T + Send + 'static,
        T: Future<Output = Result<A, Status>> + Send,
    {
        let handler: Unary = Box::new(|gateway, request| {
            Box::pin(async move {
                let request = Q::decode(request).map_err(|error| Status::internal(error.to_string()))?;
                Ok(handler(gateway, request).await?.into())
            })
        });
        Self::Unary { handler, is_blocking: false }
    }

    /// The same method, if it may block on other clients, as a lock does. Its calls then do not count among those that
    /// wait for the store.
    pub(super) fn blocking(mut self) -> Self {
        if let Self::Unary { is_blocking, .. } = &mut self {
            *is_blocking = true;
        }
        self
    }

    pub(super) fn streaming<Q, A, F, S>(handler: F) -> Self
    where
        Q: Message + Default + 'static,
        A: Into<Encoded> + 'static,
        F: FnOnce(Arc<Gateway>, Streaming<Q>, Arc<Charge>) -> S + Send + 'static,
        S: Stream<Item = Result<A, Status>> + Send + 'static,
    {
        Self::Streaming(Box::new(|Call { gateway, charge, body, packing, .. }| {
            let decoder = ProstCodec::<(), Q>::default().decoder();
            let body = gateway.metrics.calls.count_received(body);
            let requests = Streaming::new_request(decoder, body, packing, Some(STREAM_MESSAGE_BYTES_MAX));
            Box::pin(handler(gateway, requests, charge).map(|answer| answer.map(Into::into)))
        }))
    }

    /// A method whose stream has no end of its own. It ends when the gateway stops.
    pub(super) fn lasting<Q, A, F, S>(handler: F) -> Self
    where
        Q: Message + Default + 'static,
        A: Into<Encoded> + 'static,
        F: FnOnce(Arc<Gateway>, Streaming<Q>) -> S + Send + 'static,
        S: Stream<Item = Result<A, Status>> + Send + 'static,
    {
        Self::streaming(move |gateway: Arc<Gateway>, requests, _| {
            let stopping = gateway.stopping.clone();
            let stopped = Box::pin(async move {
                stopping.begins().await;
                server_stopped()
            });
            Guarded::new(handler(gateway, requests), stopped)
        })
    }

    /// The same for a client that has sent these headers, and takes silence to mean that nothing has changed.
    pub(super) fn following<Q, A, F, S>(headers: &HeaderMap, handler: F) -> Self
    where
        Q: Message + Default + 'static,
        A: Into<Encoded> + 'static,
        F: FnOnce(Arc<Gateway>, Streaming<Q>) -> S + Send + 'static,
        S: Stream<Item = Result<A, Status>> + Send + 'static,
    {
        let needs = Needs::of(headers);
        Self::lasting(move |gateway: Arc<Gateway>, requests| needs.guard(gateway.clone(), handler(gateway, requests)))
    }
}

impl Call {
    pub(super) fn new(gateway: Arc<Gateway>, charge: Arc<Charge>, request: Request<Body>) -> Result<Self, Status> {
        let headers = request.headers();
        let packing = match headers.get(&ENCODING).map(HeaderValue::as_bytes) {
            None | Some(b"identity") => None,
            Some(b"gzip") => Some(CompressionEncoding::Gzip),
            Some(_) => {
                let mut status = Status::unimplemented("synod: messages can be packed with gzip only");
                status.metadata_mut().insert("grpc-accept-encoding", MetadataValue::from_static("gzip,identity"));
                return Err(status);
            }
        };
        Ok(Self {
            gateway,
            charge,
            packing,
            patience: headers.get(&TIMEOUT).and_then(|value| parse_timeout(value.to_str().ok()?)),
            needs: Needs::of(headers),
            may_write: request.uri().path() != RANGE,
            body: request.into_body(),
        })
    }

    pub(super) async fn answer(self, method: Method) -> Result<Answers, Status> {
        match method {
            Method::Unary { handler, is_blocking } => {
                self.needs.check(&self.gateway)?;
                let patience = self.patience;
                let answer = pin!(self.answer_once(handler, is_blocking));
                let late = |_| Status::deadline_exceeded("context deadline exceeded");
                match patience {
                    Some(patience) => timeout(patience, answer).await.map_err(late)?.map(Answers::One),
                    None => answer.await.map(Answers::One),
                }
            }
            Method::Streaming(handler) => {
                self.charge.may_stream()?;
                self.needs.check(&self.gateway)?;
                Ok(Answers::Many(handler(self)))
            }
        }
    }

    async fn answer_once(self, handler: Unary, is_blocking: bool) -> Result<Encoded, Status> {
        let Self { gateway, charge, body, packing, may_write, .. } = self;
        // The limit also holds for what a message unpacks to.
        let bytes_max = limits::message_bytes_max(&gateway.options);
        let body = memory::charged(gateway.metrics.calls.count_received(body), charge.clone());
        // The message comes before the turn, or those who send nothing would take the turns of all others.
        let request = only(Streaming::new_request(Raw, body, packing, Some(bytes_max)), bytes_max).await?;
        // So far the call was charged for what has arrived, which may be a thousandth of the message.
        if packing.is_some() {
            charge.add(2 * request.len())?;
        }
        let turn = gateway.calls.acquire().await.expect("nobody closes it");
        // The answer to a write cannot be refused, so the memory is checked before the write.
        if may_write {
            charge.may_overdraw()?;
        }

        let answer = handler(gateway.clone(), request);
        let answer = if is_blocking {
            // Otherwise calls that wait would keep all others out.
            drop(turn);
            // Boxed, or every call would need the memory for this future.
            Box::pin(while_serving(&gateway, answer)).await?
        } else {
            answer.await?
        };
        if may_write {
            charge.overdraw(answer.uncounted_bytes())?;
        } else {
            charge.add(answer.uncounted_bytes())?;
        }
        Ok(answer)
    }
}

/// Waits for the answer of a call that blocks, as long as the gateway runs and has its store.
async fn while_serving(gateway: &Gateway, answer: Answered<'_, Result<Encoded, Status>>) -> Result<Encoded, Status> {
    tokio::select! {
        answer = answer => answer,
        // What it waits for was part of a history that is lost, or may not be seen any more.
        why = gateway.loses_store() => Err(why),
        () = gateway.stopping.begins() => Err(server_stopped()),
    }
}

/// The only message of a stream.
async fn only(mut requests: Streaming<Bytes>, bytes_max: usize) -> Result<Bytes, Status> {
    match arrival(requests.message()).await? {
        Ok(Some(request)) => Ok(request),
        Ok(None) => Err(Status::internal("synod: the request has no message")),
        // The one error of this kind is that of a message beyond the limit. etcd has another code for it.
        Err(status) if status.code() == Code::OutOfRange => {
            Err(Status::resource_exhausted(format!("grpc: received message larger than max ({bytes_max})")))
        }
        Err(status) => Err(status),
    }
}

/// How long a client waits, in gRPC's notation: at most eight digits and a unit.
fn parse_timeout(value: &str) -> Option<Duration> {
    let (number, unit) = value.split_at_checked(value.len().checked_sub(1)?)?;
    if number.len() > 8 {
        return None;
    }
    let number = number.parse::<u32>().ok()?;
    Some(match unit {
        "H" => Duration::from_secs(3600) * number,
        "M" => Duration::from_secs(60) * number,
        "S" => Duration::from_secs(1) * number,
        "m" => Duration::from_millis(1) * number,
        "u" => Duration::from_micros(1) * number,
        "n" => Duration::from_nanos(1) * number,
        _ => return None,
    })
}
