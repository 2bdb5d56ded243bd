//! Accepts connections, and tells calls, their translation to JSON, and pages apart.

mod json;
mod pages;

use crate::backend::Backend;
use crate::calls;
use crate::connections::{Activity, Connections};
use crate::gateway::Gateway;
use crate::listener::{Accepted, Connection, Listener};
use crate::memory::{Account, SHARED_BYTES, Shared};
use crate::{Answered, Options};
use http_body_util::BodyExt;
use hyper::body::Incoming;
use hyper::header::{CONTENT_TYPE, ORIGIN};
use hyper::service::service_fn;
use hyper::{Request, Response, StatusCode};
use hyper_util::rt::{TokioExecutor, TokioIo, TokioTimer};
use hyper_util::server::conn::auto;
use std::convert::Infallible;
use std::fmt::Display;
use std::future::ready;
use std::io;
use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;
use synod_etcd::Caller;
use tokio::task::{JoinSet, yield_now};
use tokio::time::{Instant, sleep};
use tonic::body::Body;

/// Connections that are served at once. A further one takes the place of an idle one, or waits until there is one.
const CONNECTIONS_MAX: usize = 4096;
/// Calls of one connection at a time, at most. Each watch of some clients is one.
const STREAMS_MAX: u32 = 10_000;
/// Bytes of one connection that wait to be read, at most. The HTTP library cuts off whoever sends more than some two
/// thousand small messages for each MiB of it without a pause, and clients renew thousands of leases at once.
const WINDOW_BYTES: u32 = 4 << 20;
/// How long the head of a request may take to arrive.
const HEAD_TIMEOUT: Duration = Duration::from_secs(10);
/// How often a silent client is asked whether it still exists.
const PING_INTERVAL: Duration = Duration::from_secs(30);
/// How long to wait when there is no room for another connection.
const ACCEPT_PAUSE: Duration = Duration::from_millis(100);
/// How often the log says so, at most.
const WARNING_INTERVAL: Duration = Duration::from_secs(60);

/// Why a gateway does not start.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum ServeError {
    /// Others could use it, and would have to trust it.
    #[error(
        "{0} can be reached from other machines, whose users would have to trust this gateway; \
         listen on 127.0.0.1, or say that it is shared"
    )]
    NotLoopback(SocketAddr),
    /// The listener does not work.
    #[error("cannot listen: {0}")]
    Listener(#[from] io::Error),
}

/// Serves etcd's clients until the returned future is dropped.
///
/// # Errors
/// [`ServeError`], before it has answered anybody.
pub fn serve(
    listener: impl Into<Listener>,
    backend: Arc<dyn Backend>,
    options: Options,
) -> Answered<'static, Result<(), ServeError>> {
    serve_within(listener.into(), backend, options, Room { connections: CONNECTIONS_MAX, bytes: SHARED_BYTES })
}

/// What all clients together may take.
#[derive(Clone, Copy)]
pub(crate) struct Room {
    pub(crate) connections: usize,
    pub(crate) bytes: usize,
}

/// Neither generic nor `async`, so that the gateway is compiled here, and not again in each crate that starts one.
#[inline(never)]
pub(crate) fn serve_within(
    listener: Listener,
    backend: Arc<dyn Backend>,
    options: Options,
    room: Room,
) -> Answered<'static, Result<(), ServeError>> {
    Box::pin(accept_all(listener, backend, options, room))
}

async fn accept_all(
    listener: Listener,
    backend: Arc<dyn Backend>,
    options: Options,
    room: Room,
) -> Result<(), ServeError> {
    let address = listener.address()?;
    if let Some(public) = address.public().filter(|_| !options.is_shared) {
        return Err(ServeError::NotLoopback(public));
    }
    let gateway = Arc::new(Gateway::new(backend, address, options));
    // Everything ends when this future is dropped, because these sets are.
    let (mut tasks, mut connections, shared) = (JoinSet::new(), Connections::default(), Shared::new(room.bytes));
    let (feed, leases) = (gateway.feed.clone(), gateway.clone());
    tasks.spawn(async move { feed.run().await });
    tasks.spawn(async move { leases.leases.run().await });
    let rights = gateway.clone();
    tasks.spawn(async move { rights.follow_rights().await });
    tasks.spawn(crate::compaction::run(gateway.itself()));
    let mut warned = None;
    let mut warn = |why: &dyn Display| {
        if warned.is_none_or(|at: Instant| at.elapsed() >= WARNING_INTERVAL) {
            tracing::warn!("no room for more connections: {why}; idle ones are closed, and otherwise new ones wait");
            warned = Some(Instant::now());
        }
    };
    loop {
        match listener.accept().await {
            Ok(socket) => {
                while connections.count() >= room.connections {
                    warn(&format_args!("{} are open", room.connections));
                    make_room(&mut connections).await;
                }
                connections.add(Account::new(shared.clone()), |activity| converse(socket, activity, gateway.clone()));
            }
            // Whoever gives up before it is accepted takes nobody's place.
            Err(error) if error.kind() == io::ErrorKind::ConnectionAborted => {}
            // Mostly the process may open no more files.
            Err(error) => {
                warn(&error);
                make_room(&mut connections).await;
            }
        }
    }
}

async fn make_room(connections: &mut Connections) {
    // The socket is closed when its task has had its turn.
    if connections.close_one() { yield_now().await } else { sleep(ACCEPT_PAUSE).await }
}

async fn converse(Accepted { socket, peer }: Accepted, activity: Arc<Activity>, gateway: Arc<Gateway>) {
    let Some(tls) = gateway.options.tls.clone() else { return speak(socket, None, activity, gateway).await };
    match tls.accept(socket).await {
        Ok((stream, user)) => speak(Box::new(stream), user, activity, gateway).await,
        Err(Some(refusal)) => gateway.refusals.tell(&peer, &refusal),
        Err(None) => {}
    }
}

/// Answers the requests of a connection, which are those of `user` if their headers name no other.
async fn speak(stream: Box<dyn Connection>, user: Option<Caller>, activity: Arc<Activity>, gateway: Arc<Gateway>) {
    let service = service_fn(move |request: Request<Incoming>| {
        let mut request = request.map(Body::new);
        if let Some(user) = &user {
            request.extensions_mut().insert(user.clone());
        }
        activity.note_call();
        let response = respond_within(&activity.account, gateway.clone(), request);
        async move { Ok::<_, Infallible>(response.await) }
    });
    let mut http = auto::Builder::new(TokioExecutor::new());
    http.http1().timer(TokioTimer::new()).header_read_timeout(HEAD_TIMEOUT);
    http.http2().timer(TokioTimer::new()).keep_alive_interval(PING_INTERVAL).max_concurrent_streams(STREAMS_MAX);
    http.http2().initial_connection_window_size(WINDOW_BYTES);
    if let Err(error) = http.serve_connection(TokioIo::new(stream), service).await {
        tracing::debug!("a connection broke: {error}");
    }
}

/// Answers a request if there is room for it, which it keeps until the end of the answer.
fn respond_within(
    account: &Arc<Account>,
    gateway: Arc<Gateway>,
    mut request: Request<Body>,
) -> Answered<'static, Response<Body>> {
    let charge = match account.begin_call() {
        Ok(charge) => charge,
        Err(status) if is_grpc(&request) => return Box::pin(ready(status.into_http())),
        Err(status) => return Box::pin(ready(json::refusal(&status))),
    };
    request.extensions_mut().insert(charge.clone());
    let response = respond(gateway, request);
    // This closure lives as long as the body.
    let keep = move |error| {
        let _kept = &charge;
        error
    };
    Box::pin(async move { response.await.map(|body| Body::new(body.map_err(keep))) })
}

fn is_grpc(request: &Request<Body>) -> bool {
    request.headers().get(CONTENT_TYPE).is_some_and(|kind| kind.as_bytes().starts_with(b"application/grpc"))
}

/// Boxed, because the parts are large and most connections wait.
fn respond(gateway: Arc<Gateway>, request: Request<Body>) -> Answered<'static, Response<Body>> {
    if is_grpc(&request) {
        Box::pin(calls::answer(gateway, request))
    } else if request.headers().contains_key(ORIGIN) {
        // Only browsers send this. Any web page that somebody visits on this machine could use the gateway otherwise.
        Box::pin(async { pages::text(StatusCode::FORBIDDEN, "the gateway does not answer web pages\n") })
    } else if json::call_path(request.uri()).is_some() {
        Box::pin(json::answer(gateway, request))
    } else {
        Box::pin(pages::answer(gateway, request))
    }
}
