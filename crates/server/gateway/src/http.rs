//! Speaks HTTP on one connection, and tells calls, their translation to JSON, and pages apart.

mod authority;
mod gathering;
mod health;
mod inlet;
mod json;
mod pages;
mod websocket;

use crate::calls::Callers;
use crate::gateway::Gateway;
use crate::memory::{Account, Charge, PaidBody};
use crate::tls::Refusal;
use crate::{Answered, ListenUrl, calls};
use authority::{Authorities, PREFACE};
use futures_util::{FutureExt, TryFutureExt};
use gathering::Gathering;
use hyper::body::Incoming;
use hyper::header::CONTENT_TYPE;
use hyper::server::conn::{http1, http2};
use hyper::service::service_fn;
use hyper::{Request, Response, StatusCode, Version};
use hyper_util::rt::{TokioExecutor, TokioIo, TokioTimer};
use inlet::Inlets;
use rustls::pki_types::CertificateDer;
use std::convert::Infallible;
use std::future::{pending, ready};
use std::io;
use std::pin::Pin;
use std::sync::{Arc, Mutex, PoisonError};
use std::time::Duration;
use synod_etcd::Caller;
use synod_net::http::{Activity, Connection, Filtered, HEAD_TIMEOUT, Heads, web_pages};
use tokio::io::AsyncReadExt;
use tokio::sync::Notify;
use tokio::time::timeout;
use tonic::body::Body;

/// Calls of one connection at a time, at most. Each watch of some clients is one.
const STREAMS_MAX: u32 = 10_000;
/// The same for monitoring.
const MONITORING_STREAMS_MAX: u32 = 100;
/// Bytes of one connection that wait in the HTTP library, at most. It ends a connection on which more than 2,048 small
/// frames wait for each MiB of this. That is enough for the first frame of every stream, and for those of one turn.
const WINDOW_BYTES: u32 = 8 << 20;
/// How often a silent client is asked whether it still exists.
const PING_INTERVAL: Duration = Duration::from_secs(30);
/// The first byte of a handshake of TLS.
const TLS_HANDSHAKE: u8 = 22;

/// Whom an address is for.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Audience {
    /// etcd's clients: all calls and pages.
    Clients,
    /// Probes and Prometheus: health and metrics.
    Monitoring,
}

/// Where a connection has come in.
pub(crate) struct Entrance {
    pub(crate) gateway: Arc<Gateway>,
    pub(crate) activity: Arc<Activity>,
    pub(crate) account: Arc<Account>,
    pub(crate) audience: Audience,
    /// The gateway's end of the connection.
    pub(crate) url: ListenUrl,
    /// The client's end, for the log.
    pub(crate) peer: String,
}

/// A connection whose handshake is done.
struct Opened {
    stream: Box<dyn Connection>,
    /// The user that the client's certificate names.
    user: Option<Caller>,
    /// The certificates that the client has shown.
    certificates: Vec<CertificateDer<'static>>,
    /// The bytes that were read from the stream.
    first: Vec<u8>,
}

/// A connection that is ready for requests.
struct Conversation {
    entrance: Entrance,
    callers: Arc<Callers>,
    /// The call that takes the connection over from HTTP/1. It runs in the connection's task, and so counts as that.
    websocket: Mutex<Option<Answered<'static, ()>>>,
    inlets: Inlets,
}

/// Serves a connection until it ends, or until the gateway stops and its calls have finished.
pub(crate) async fn converse(socket: Box<dyn Connection>, entrance: Entrance) {
    let eviction = Arc::new(Notify::new());
    let peer = entrance.peer.clone();
    let long_answers = entrance.gateway.long_answers.for_connection(eviction.clone());
    let stream_answers = entrance.gateway.stream_answers.for_connection(eviction.clone());
    let is_for_stranger = entrance.gateway.options.demands_login_at(&entrance.url);
    let gateway = Arc::new(Gateway { long_answers, stream_answers, is_for_stranger, ..entrance.gateway.itself() });
    tokio::select! {
        () = answer_requests(socket, Entrance { gateway, ..entrance }) => {}
        () = eviction.notified() => {
            tracing::warn!("{peer} is cut off: it does not read an answer whose memory other clients need");
        }
    }
}

async fn answer_requests(socket: Box<dyn Connection>, entrance: Entrance) {
    let opened = tokio::select! {
        opened = open(socket, &entrance) => opened,
        () = entrance.gateway.stopping.begins() => return,
    };
    let Opened { stream, user, certificates, first } = match opened {
        Ok(opened) => opened,
        Err(Some(refusal)) => return entrance.gateway.refusals.tell(&entrance.peer, &refusal),
        Err(None) => return,
    };
    let callers = Arc::new(Callers::new(&entrance.gateway, user, entrance.url.clone()));
    let conversation =
        Arc::new(Conversation { entrance, callers, websocket: Mutex::default(), inlets: Inlets::default() });
    let Entrance { gateway, peer, .. } = &conversation.entrance;
    let revoked = async {
        let Some(tls) = &gateway.options.tls else { return pending().await };
        tls.revokes(&certificates).await
    };
    tokio::select! {
        () = conversation.speak(stream, first) => {}
        refusal = revoked => tracing::warn!("{peer} is cut off: {refusal}"),
    }
}

/// Does the TLS handshake, and reads enough bytes to tell the version of HTTP. The error is `None` if the client has
/// just gone.
async fn open(socket: Box<dyn Connection>, entrance: &Entrance) -> Result<Opened, Option<Refusal>> {
    let mut certificates = Vec::new();
    let (mut stream, user) = if entrance.url.has_tls
        && let Some(tls) = &entrance.gateway.options.tls
    {
        let (stream, user) = tls.accept(socket).await?;
        certificates.extend_from_slice(stream.get_ref().1.peer_certificates().unwrap_or_default());
        (Box::new(stream) as Box<dyn Connection>, user)
    } else {
        (socket, None)
    };
    let mut first = vec![stream.read_u8().await.map_err(|_| None)?];
    if first == [TLS_HANDSHAKE] && !entrance.url.has_tls {
        return Err(Some(Refusal::UnexpectedTls));
    }
    let rest = async {
        while first.len() < PREFACE.len() && PREFACE.starts_with(&first) {
            let missing = (PREFACE.len() - first.len()) as u64;
            if (&mut stream).take(missing).read_buf(&mut first).await? == 0 {
                return Err(io::Error::from(io::ErrorKind::UnexpectedEof));
            }
        }
        Ok(())
    };
    timeout(HEAD_TIMEOUT, rest).await.map_err(|_| None)?.map_err(|_| None)?;
    Ok(Opened { stream, user, certificates, first })
}

impl Conversation {
    async fn speak(self: &Arc<Self>, stream: Box<dyn Connection>, first: Vec<u8>) {
        let spoken = if first == PREFACE { self.speak_http2(stream) } else { self.speak_http1(stream, first) };
        if let Err(error) = spoken.await {
            tracing::debug!("a connection broke: {error}");
        }
        let websocket = self.websocket.lock().unwrap_or_else(PoisonError::into_inner).take();
        if let Some(websocket) = websocket {
            websocket.await;
        }
    }

    fn speak_http1(self: &Arc<Self>, stream: Box<dyn Connection>, first: Vec<u8>) -> Answered<'static, io::Result<()>> {
        let stream = TokioIo::new(Filtered { stream, filter: Heads::new(first, self.entrance.activity.clone()) });
        let this = self.clone();
        let mut http = http1::Builder::new();
        // The library's own timeout for a head also runs while a connection is idle.
        let connection =
            http.header_read_timeout(None).serve_connection(stream, service_fn(move |request| this.answer(request)));
        self.finish(connection.with_upgrades(), |connection| connection.graceful_shutdown())
    }

    fn speak_http2(self: &Arc<Self>, stream: Box<dyn Connection>) -> Answered<'static, io::Result<()>> {
        let gathering = Gathering::new(stream);
        let stream = Filtered { stream: Box::new(gathering.clone()), filter: Authorities::default() };
        let streams = if self.entrance.audience == Audience::Clients { STREAMS_MAX } else { MONITORING_STREAMS_MAX };
        let mut http = http2::Builder::new(TokioExecutor::new());
        http.timer(TokioTimer::new()).keep_alive_interval(PING_INTERVAL).max_concurrent_streams(streams);
        http.initial_connection_window_size(WINDOW_BYTES);
        // A client may cancel all its calls at once, before the gateway has seen any of them.
        http.max_pending_accept_reset_streams(streams as usize);
        let this = self.clone();
        let connection = http.serve_connection(TokioIo::new(stream), service_fn(move |request| this.answer(request)));
        let conversation = self.finish(connection, |connection| connection.graceful_shutdown());
        let this = self.clone();
        Box::pin(async move { gathering.drive(this.inlets.drive(conversation)).await? })
    }

    /// Drives a connection to its end. Once the gateway stops, `close` makes it take no further requests.
    fn finish<C>(&self, connection: C, close: fn(Pin<&mut C>)) -> Answered<'static, io::Result<()>>
    where
        C: Future<Output = hyper::Result<()>> + Send + 'static,
    {
        let stopping = self.entrance.gateway.stopping.clone();
        Box::pin(stopping.finish(connection, close).map_err(io::Error::other))
    }

    /// Answers a request if there is memory for it, which it holds until the end of the answer.
    fn answer(
        &self,
        request: Request<Incoming>,
    ) -> impl Future<Output = Result<Response<PaidBody>, Infallible>> + use<> {
        let request = request.map(Body::new);
        self.entrance.activity.note_call();
        let charge = self.entrance.account.begin_call();
        let is_call = self.entrance.audience == Audience::Clients && is_grpc(&request) && !is_from_web_page(&request);
        let response = match &charge {
            Ok(charge) if is_call => {
                calls::answer(&self.callers, charge.clone(), self.read_ahead(request, charge)).left_future()
            }
            Ok(charge) => self.answer_otherwise(charge.clone(), request).right_future(),
            Err(status) if is_grpc(&request) => at_once(status.clone().into_http()).right_future(),
            Err(status) => at_once(json::refusal(status)).right_future(),
        };
        response.map(|response| Ok(response.map(|body| PaidBody { body, charge: charge.ok() })))
    }

    /// Has the requests of a stream read as they arrive.
    fn read_ahead(&self, request: Request<Body>, charge: &Arc<Charge>) -> Request<Body> {
        if request.version() == Version::HTTP_2 && calls::takes_many_requests(request.uri().path()) {
            request.map(|body| self.inlets.read_ahead(body, charge.clone()))
        } else {
            request
        }
    }

    /// Answers a request that is no call in gRPC. Boxed, because these futures are large.
    fn answer_otherwise(&self, charge: Arc<Charge>, request: Request<Body>) -> Answered<'static, Response<Body>> {
        let is_client = self.entrance.audience == Audience::Clients;
        if is_from_web_page(&request) {
            at_once(pages::text(StatusCode::FORBIDDEN, "the gateway does not answer web pages\n"))
        } else if is_client && websocket::is_asked_for(&request) {
            match websocket::accept(self.callers.clone(), charge, request) {
                Ok((response, call)) => {
                    *self.websocket.lock().unwrap_or_else(PoisonError::into_inner) = Some(call);
                    at_once(response)
                }
                Err(status) => at_once(json::refusal(&status)),
            }
        } else if is_client && json::call_path(request.uri()).is_some() {
            Box::pin(json::answer(self.callers.clone(), charge, request))
        } else {
            Box::pin(pages::answer(self.entrance.gateway.clone(), request))
        }
    }
}

fn at_once(response: Response<Body>) -> Answered<'static, Response<Body>> {
    Box::pin(ready(response))
}

fn is_grpc(request: &Request<Body>) -> bool {
    request.headers().get(CONTENT_TYPE).is_some_and(|kind| kind.as_bytes().starts_with(b"application/grpc"))
}

/// Browsers name the origin of a page. Any page that somebody visits on this machine could use the gateway otherwise.
fn is_from_web_page(request: &Request<Body>) -> bool {
    // Proxies pass that header on with gRPC. A browser sends gRPC's content type to the page's own origin only, and a
    // page can have the gateway's origin only by a forged name and so without TLS, where browsers speak HTTP/1.
    let is_proxied = is_grpc(request) && request.version() == Version::HTTP_2;
    let is_library = || websocket::is_asked_for(request) && websocket::has_own_origin(request);
    web_pages::names_origin(request) && !is_proxied && !is_library()
}
