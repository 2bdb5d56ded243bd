//! Calls as JSON over WebSocket, as etcd has them: each message is a request or an answer of one call.
//!
//! Unlike a plain request, a WebSocket lets a client go on sending while it receives: further watches, or renewals.

use super::json;
use crate::Answered;
use crate::calls::Callers;
use crate::memory::Charge;
use bytes::Bytes;
use futures_util::{Sink, SinkExt, Stream, StreamExt};
use http_body_util::StreamBody;
use hyper::header::{AUTHORIZATION, HeaderValue, ORIGIN, SEC_WEBSOCKET_PROTOCOL, UPGRADE};
use hyper::http::request::Parts;
use hyper::upgrade::OnUpgrade;
use hyper::{Request, Response, Version};
use hyper_util::rt::TokioIo;
use prost_reflect::MethodDescriptor;
use std::sync::Arc;
use std::time::Duration;
use synod_net::http::web_pages::{host_of, ip_of};
use tokio::sync::mpsc;
use tokio::time::timeout;
use tokio_stream::wrappers::ReceiverStream;
use tokio_tungstenite::WebSocketStream;
use tokio_tungstenite::tungstenite::handshake::server::create_response_with_body;
use tokio_tungstenite::tungstenite::protocol::frame::coding::{CloseCode, Data, OpCode};
use tokio_tungstenite::tungstenite::protocol::frame::{CloseFrame, Frame};
use tokio_tungstenite::tungstenite::protocol::{Role, WebSocketConfig};
use tokio_tungstenite::tungstenite::{Error, Message};
use tonic::Status;
use tonic::body::Body;

/// Bytes of a message from a client, at most: the longest message of a stream, with its keys in base64.
const MESSAGE_BYTES_MAX: usize = 32 << 10;
/// Bytes of a frame to a client, at most. The library keeps a buffer as large as the largest frame so far.
const FRAME_BYTES_MAX: usize = 16 << 10;
/// How long a client has to take the last messages and to close its side.
const CLOSE_TIMEOUT: Duration = Duration::from_secs(2);

type Requests = mpsc::Sender<Result<hyper::body::Frame<Bytes>, Status>>;

/// Whether a request asks for a WebSocket to a call.
pub(super) fn is_asked_for(request: &Request<Body>) -> bool {
    let is_upgrade = request.headers().get(UPGRADE).is_some_and(|to| to.as_bytes().eq_ignore_ascii_case(b"websocket"));
    is_upgrade && request.version() == Version::HTTP_11 && json::call_path(request.uri()).is_some()
}

/// Whether a request names the gateway itself as its origin, as some libraries for WebSocket do. No page has that
/// origin, because the gateway serves none. A host name does not count: whoever owns it can make it lead here.
pub(super) fn has_own_origin(request: &Request<Body>) -> bool {
    let origin = request.headers().get(ORIGIN).and_then(|origin| origin.to_str().ok()?.split_once("://"));
    let host = host_of(request).filter(|host| ip_of(host.host()).is_some());
    origin.zip(host).is_some_and(|((_, origin), host)| origin == host.as_str())
}

/// The response that opens a WebSocket, and the call that takes the connection over once that response is sent.
pub(super) fn accept(
    callers: Arc<Callers>,
    charge: Arc<Charge>,
    mut request: Request<Body>,
) -> Result<(Response<Body>, Answered<'static, ()>), Status> {
    let method = json::method_of(request.uri())?;
    let response = create_response_with_body(&request, Body::empty);
    let mut response = response.map_err(|why| Status::invalid_argument(format!("synod: {why}")))?;
    if let Some(token) = bearer(&request) {
        request.headers_mut().insert(AUTHORIZATION, token);
        response.headers_mut().insert(SEC_WEBSOCKET_PROTOCOL, HeaderValue::from_static("Bearer"));
    }
    // One message that is being put together, and the frame that continues it.
    charge.add(2 * MESSAGE_BYTES_MAX)?;
    let upgrade = hyper::upgrade::on(&mut request);
    Ok((response, Box::pin(converse(callers, method, request.into_parts().0, upgrade, charge))))
}

/// The token of a client that cannot set headers, and names the protocols `Bearer, TOKEN` instead.
fn bearer(request: &Request<Body>) -> Option<HeaderValue> {
    request.headers().get(SEC_WEBSOCKET_PROTOCOL)?.to_str().ok()?.strip_prefix("Bearer,")?.trim().parse().ok()
}

/// Carries one call. The charge lasts as long as the socket.
async fn converse(
    callers: Arc<Callers>,
    method: MethodDescriptor,
    request: Parts,
    upgrade: OnUpgrade,
    charge: Arc<Charge>,
) {
    let Ok(socket) = upgrade.await else { return };
    let config =
        WebSocketConfig::default().max_message_size(Some(MESSAGE_BYTES_MAX)).max_frame_size(Some(MESSAGE_BYTES_MAX));
    // The last limit also bounds the pongs for a client that pings and never reads.
    let config = config.read_buffer_size(1024).write_buffer_size(0).max_write_buffer_size(2 * FRAME_BYTES_MAX);
    let (mut sink, mut stream) =
        WebSocketStream::from_raw_socket(TokioIo::new(socket), Role::Server, Some(config)).await.split();
    let pool = callers.gateway().long_answers.clone();
    let (requests, messages) = mpsc::channel(1);
    let (refusals, mut refused) = mpsc::channel(1);
    let reads = async {
        if let Err(status) = read(&mut stream, &method, requests).await {
            // The other half sends it between two answers, and then ends.
            let _ = refusals.send(status).await;
            refusals.closed().await;
        }
    };
    let writes = async {
        let messages = Body::new(StreamBody::new(ReceiverStream::new(messages)));
        let mut answers = tokio::select! {
            biased;
            Some(status) = refused.recv() => return Err(status),
            answers = json::call(&callers, charge.clone(), &method, request, messages) => answers?,
        };
        loop {
            let answer = tokio::select! {
                biased;
                Some(status) = refused.recv() => return Err(status),
                answer = answers.next() => answer.transpose()?,
            };
            let Some(answer) = answer else { return Ok(()) };
            if send(&mut sink, json::line(&method, Ok(answer), &pool, "").await).await.is_err() {
                return Ok(());
            }
        }
    };
    let ended = tokio::select! {
        () = reads => Ok(()),
        ended = writes => ended,
    };
    let closes = async {
        if let Err(status) = ended {
            send(&mut sink, json::line(&method, Err(status), &pool, "").await).await?;
        }
        // This fails if the client has closed first, and the loop then sends the reply to that.
        let _ = sink.send(Message::Close(Some(CloseFrame { code: CloseCode::Normal, reason: "".into() }))).await;
        while stream.next().await.transpose()?.is_some() {}
        Ok::<_, Error>(())
    };
    // The connection ends in any case.
    let _ = timeout(CLOSE_TIMEOUT, closes).await;
}

/// Passes the client's messages on to the call, until the client has gone or has sent a message that is refused.
async fn read(
    stream: &mut (impl Stream<Item = Result<Message, Error>> + Unpin),
    method: &MethodDescriptor,
    requests: Requests,
) -> Result<(), Status> {
    loop {
        let text = match stream.next().await {
            Some(Ok(message @ (Message::Text(_) | Message::Binary(_)))) => message.into_data(),
            Some(Ok(Message::Ping(_) | Message::Pong(_) | Message::Frame(_))) => continue,
            Some(Err(Error::Capacity(_))) => {
                let sentence = format!("synod: a message over WebSocket has at most {MESSAGE_BYTES_MAX} bytes");
                return Err(Status::resource_exhausted(sentence));
            }
            Some(Ok(Message::Close(_)) | Err(_)) | None => return Ok(()),
        };
        // A call that takes one message no longer listens after it.
        let _ = requests.send(Ok(hyper::body::Frame::data(json::encode(method, &text)?))).await;
    }
}

/// Sends one message of text, in as many frames as it takes.
async fn send(sink: &mut (impl Sink<Message, Error = Error> + Unpin), text: Bytes) -> Result<(), Error> {
    let mut rest = text;
    let mut kind = Data::Text;
    while !rest.is_empty() {
        let part = rest.split_to(rest.len().min(FRAME_BYTES_MAX));
        sink.send(Message::Frame(Frame::message(part, OpCode::Data(kind), rest.is_empty()))).await?;
        kind = Data::Continue;
    }
    Ok(())
}
