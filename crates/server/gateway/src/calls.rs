//! The calls of etcd's protocol: which there are, and how each is answered.
//!
//! Calls arrive as gRPC. Those that came as JSON were translated before ([`crate::http`]).

mod admin;
pub(crate) mod alarm;
mod auth;
mod codec;
pub(crate) mod election;
pub(crate) mod framing;
mod keys;
mod lease;
pub(crate) mod limits;
mod maintenance;
pub(crate) mod outlet;
pub(crate) mod queue;
mod snapshot;
mod stream;
mod vouched;

use crate::gateway::Gateway;
use crate::responses::server_stopped;
use crate::watches;
use crate::{Answered, memory};
use bytes::Bytes;
use codec::Raw;
use framing::{Answers, Encoded};
use hyper::http;
use hyper::http::header::{AUTHORIZATION, HeaderValue};
use prost::Message;
use std::future::{Future, ready};
use std::pin::pin;
use std::sync::Arc;
use std::time::Duration;
use synod_etcd::Caller;
use tokio::time::timeout;
use tokio_stream::{Stream, StreamExt};
use tonic::body::Body;
use tonic::codec::{Codec, CompressionEncoding, Decoder};
use tonic::{Code, Status, Streaming};
use tonic_prost::ProstCodec;
use vouched::{Guarded, Needs};

/// Bytes of a message in a stream, at most. These messages have keys and no values.
const STREAM_MESSAGE_BYTES_MAX: usize = 16 << 10;

/// How long the message of a call may take to arrive.
pub(crate) const ARRIVAL_TIMEOUT: Duration = Duration::from_secs(10);

const RANGE: &str = "/etcdserverpb.KV/Range";
const WATCH: &str = "/etcdserverpb.Watch/Watch";
const KEEP_ALIVE: &str = "/etcdserverpb.Lease/LeaseKeepAlive";

/// Why the gateway does not have what some clients may ask for.
const FIXED: &str = "synod: the replicas of a cluster cannot be changed through the gateway";

/// Answers one call.
pub(crate) async fn answer(gateway: Arc<Gateway>, request: http::Request<Body>) -> http::Response<Body> {
    let (request, counted) = gateway.metrics.calls.begin(request);
    counted.follow(dispatch(&gateway, request).await)
}

/// Passes a request to the handler of its call. Each kind of call has a future of its own, so that a put does not need
/// the memory of a stream.
fn dispatch(gateway: &Gateway, request: http::Request<Body>) -> Answered<'static, http::Response<Body>> {
    // The caller is only named here. The replicas decide what it may do, in the state in which its operation runs.
    let gateway = gateway.on_behalf_of(caller(gateway, &request));
    let uri = request.uri().clone();
    let call = Call { gateway, request, is_blocking: false };
    if let Some(method) = uri.path().strip_prefix("/etcdserverpb.Auth/").map(str::to_owned) {
        let refusal = move || refuse(uri.path()).into_http();
        return Box::pin(async move { auth::answer(call, &method).await.unwrap_or_else(refusal) });
    }
    match uri.path() {
        RANGE => call.unary(keys::range),
        "/etcdserverpb.KV/RangeStream" => {
            let charge = memory::charge_of(&call.request);
            call.streaming(move |gateway, requests| stream::range_stream(gateway, requests, charge))
        }
        "/etcdserverpb.KV/Put" => call.unary(keys::put),
        "/etcdserverpb.KV/DeleteRange" => call.unary(keys::delete_range),
        "/etcdserverpb.KV/Txn" => {
            let txn = async |gateway: Arc<Gateway>, request| {
                limits::check_txn(&gateway.options, &request)?;
                keys::txn(gateway, request).await
            };
            call.unary(txn)
        }
        "/etcdserverpb.KV/Compact" => call.unary(keys::compact),
        WATCH => call.following(watches::watch),
        "/etcdserverpb.Lease/LeaseGrant" => call.unary(lease::grant),
        "/etcdserverpb.Lease/LeaseRevoke" => call.unary(lease::revoke),
        KEEP_ALIVE => call.lasting(lease::keep_alive),
        "/etcdserverpb.Lease/LeaseTimeToLive" => call.unary(lease::time_to_live),
        "/etcdserverpb.Lease/LeaseLeases" => call.unary(lease::leases),
        "/etcdserverpb.Cluster/MemberList" => {
            let approach = admin::Approach::of(&call.request);
            call.unary(move |gateway, request| admin::member_list(gateway, request, approach))
        }
        "/etcdserverpb.Maintenance/Status" => call.unary(admin::status),
        "/etcdserverpb.Maintenance/Alarm" => call.unary(alarm::alarm),
        "/etcdserverpb.Maintenance/Defragment" => call.unary(admin::defragment),
        "/etcdserverpb.Maintenance/Hash" => call.unary(maintenance::hash),
        "/etcdserverpb.Maintenance/HashKV" => call.unary(maintenance::hash_kv),
        "/etcdserverpb.Maintenance/Snapshot" => call.lasting(snapshot::snapshot),
        "/etcdserverpb.Maintenance/MoveLeader" => call.unary(admin::move_leader),
        "/v3lockpb.Lock/Lock" => call.blocking().unary(queue::lock),
        "/v3lockpb.Lock/Unlock" => call.unary(queue::unlock),
        "/v3electionpb.Election/Campaign" => call.blocking().unary(election::campaign),
        "/v3electionpb.Election/Proclaim" => call.unary(election::proclaim),
        "/v3electionpb.Election/Leader" => call.unary(election::leader),
        "/v3electionpb.Election/Observe" => call.following(election::observe),
        "/v3electionpb.Election/Resign" => call.unary(election::resign),
        "/grpc.health.v1.Health/Check" => call.unary(admin::check),
        "/grpc.health.v1.Health/Watch" => call.lasting(admin::watch_health),
        _ => Box::pin(ready(refuse(uri.path()).into_http())),
    }
}

/// Whether a client may send any number of messages in the call with this path.
pub(crate) fn takes_many_requests(path: &str) -> bool {
    [WATCH, KEEP_ALIVE].contains(&path)
}

/// Why there is no such call.
pub(crate) fn refuse(path: &str) -> Status {
    let (service, method) = path.trim_start_matches('/').split_once('/').unwrap_or((path, ""));
    match (service, method) {
        ("etcdserverpb.Cluster", _) | ("etcdserverpb.Maintenance", "Downgrade") => Status::failed_precondition(FIXED),
        _ => Status::unimplemented(format!("unknown method {method} for service {service}")),
    }
}

/// Who makes a call: whom its token names, or else its certificate.
fn caller(gateway: &Gateway, request: &http::Request<Body>) -> Caller {
    let headers = request.headers();
    if let Some(token) = headers.get("token").or_else(|| headers.get(AUTHORIZATION)) {
        let token = token.to_str().unwrap_or_default();
        let bearer = token.split_once(' ').filter(|(scheme, _)| scheme.eq_ignore_ascii_case("bearer"));
        return gateway.tokens.caller(bearer.map_or(token, |(_, token)| token.trim_start()));
    }
    request.extensions().get().cloned().unwrap_or(Caller::Anonymous)
}

type Unary = Box<dyn FnOnce(Arc<Gateway>, Bytes) -> Answered<'static, Result<Encoded, Status>> + Send>;

/// One call, of which the path was read.
struct Call {
    gateway: Arc<Gateway>,
    request: http::Request<Body>,
    /// Whether the call may block on other clients, as a lock does. It then does not count among the calls that wait
    /// for the store.
    is_blocking: bool,
}

impl Call {
    fn blocking(self) -> Self {
        Self { is_blocking: true, ..self }
    }

    /// Answers one message with one message.
    fn unary<Q, A, F, T>(self, method: F) -> Answered<'static, http::Response<Body>>
    where
        Q: Message + Default + 'static,
        A: Into<Encoded> + 'static,
        F: FnOnce(Arc<Gateway>, Q) -> T + Send + 'static,
        T: Future<Output = Result<A, Status>> + Send,
    {
        Box::pin(self.unary_in_bytes(Box::new(|gateway, request| {
            Box::pin(async move {
                let request = Q::decode(request).map_err(|error| Status::internal(error.to_string()))?;
                Ok(method(gateway, request).await?.into())
            })
        })))
    }

    async fn unary_in_bytes(self, method: Unary) -> http::Response<Body> {
        let Self { gateway, request, is_blocking } = self;
        let headers = request.headers();
        // Any other call may write, and its client must hear of that.
        let may_write = request.uri().path() != RANGE;
        let deadline = headers.get("grpc-timeout").and_then(|value| parse_timeout(value.to_str().ok()?));
        let admitted = Needs::of(headers).check(&gateway);
        let is_packed = headers.get("grpc-encoding").is_some_and(|encoding| encoding != "identity");
        let charge = memory::charge_of(&request);
        let bytes_max = limits::message_bytes_max(&gateway.options);
        serve(Raw, bytes_max, memory::charged(request), move |requests| {
            Box::pin(async move {
                let answer = pin!(async {
                    admitted?;
                    // In this order, or those who send nothing would take the turns of all others.
                    let request = only(requests, bytes_max).await?;
                    // So far the call was charged for what has arrived, which may be a thousandth of the message.
                    if is_packed && let Some(charge) = &charge {
                        charge.add(2 * request.len())?;
                    }
                    let permit = gateway.calls.acquire().await.expect("nobody closes it");
                    // A blocking call gives its turn back at once, or calls that wait would keep all others out.
                    let _permit = (!is_blocking).then_some(permit);
                    // The answer to a write cannot be refused, so the memory is checked before the write.
                    if may_write && let Some(charge) = &charge {
                        charge.may_overdraw()?;
                    }
                    let answer = method(gateway.clone(), request);
                    let answer: Answered<'_, _> =
                        if is_blocking { Box::pin(while_serving(&gateway, answer)) } else { answer };
                    let answer = answer.await?;
                    match charge {
                        Some(charge) if may_write => charge.overdraw(answer.uncounted_bytes())?,
                        Some(charge) => charge.add(answer.uncounted_bytes())?,
                        None => {}
                    }
                    Ok::<_, Status>(answer)
                });
                let late = |_| Status::deadline_exceeded("context deadline exceeded");
                let answer = match deadline {
                    Some(deadline) => timeout(deadline, answer).await.map_err(late)??,
                    None => answer.await?,
                };
                let answers: Answers = Box::pin(tokio_stream::once(Ok(answer)));
                Ok(answers)
            })
        })
        .await
    }

    /// The same as [`Call::lasting`] for a client that takes silence to mean that nothing has changed.
    fn following<Q, A, F, S>(self, method: F) -> Answered<'static, http::Response<Body>>
    where
        Q: Message + Default + 'static,
        A: Into<Encoded> + 'static,
        F: FnOnce(Arc<Gateway>, Streaming<Q>) -> S + Send + 'static,
        S: Stream<Item = Result<A, Status>> + Send + 'static,
    {
        let needs = Needs::of(self.request.headers());
        self.lasting(move |gateway, requests| needs.guard(gateway.clone(), method(gateway, requests)))
    }

    /// The same as [`Call::streaming`] for a stream without an end of its own. It ends when the gateway stops.
    fn lasting<Q, A, F, S>(self, method: F) -> Answered<'static, http::Response<Body>>
    where
        Q: Message + Default + 'static,
        A: Into<Encoded> + 'static,
        F: FnOnce(Arc<Gateway>, Streaming<Q>) -> S + Send + 'static,
        S: Stream<Item = Result<A, Status>> + Send + 'static,
    {
        let stopping = self.gateway.stopping.clone();
        let stopped = Box::pin(async move {
            stopping.begins().await;
            server_stopped()
        });
        self.streaming(move |gateway, requests| Guarded::new(method(gateway, requests), stopped))
    }

    /// Answers a stream of messages with another one.
    fn streaming<Q, A, F, S>(self, method: F) -> Answered<'static, http::Response<Body>>
    where
        Q: Message + Default + 'static,
        A: Into<Encoded> + 'static,
        F: FnOnce(Arc<Gateway>, Streaming<Q>) -> S + Send + 'static,
        S: Stream<Item = Result<A, Status>> + Send + 'static,
    {
        let Self { gateway, request, .. } = self;
        let admitted = Needs::of(request.headers()).check(&gateway);
        let may_stream = memory::charge_of(&request).map_or(Ok(()), |charge| charge.may_stream());
        let decoder = ProstCodec::<(), Q>::default().decoder();
        Box::pin(serve(decoder, STREAM_MESSAGE_BYTES_MAX, request, move |requests| {
            Box::pin(async move {
                may_stream?;
                admitted?;
                let answers: Answers = Box::pin(method(gateway, requests).map(|answer| answer.map(Into::into)));
                Ok(answers)
            })
        }))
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

async fn serve<Q: 'static>(
    decoder: impl Decoder<Item = Q, Error = Status> + Send + 'static,
    bytes_max: usize,
    request: http::Request<Body>,
    method: impl FnOnce(Streaming<Q>) -> Answered<'static, Result<Answers, Status>>,
) -> http::Response<Body> {
    // The limit also holds for what a message unpacks to. Answers are not packed: that would delay all other clients.
    let packing = match request.headers().get("grpc-encoding").map(HeaderValue::as_bytes) {
        None | Some(b"identity") => None,
        Some(b"gzip") => Some(CompressionEncoding::Gzip),
        Some(_) => {
            let mut response = Status::unimplemented("synod: messages can be packed with gzip only").into_http();
            response.headers_mut().insert("grpc-accept-encoding", HeaderValue::from_static("gzip,identity"));
            return response;
        }
    };
    let answers = method(Streaming::new_request(decoder, request.into_body(), packing, Some(bytes_max))).await;
    answers.map_or_else(Status::into_http, framing::respond)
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

/// Waits for the message of a call, but not for ever.
async fn arrival<T>(message: impl Future<Output = T>) -> Result<T, Status> {
    let late = |_| Status::deadline_exceeded("synod: the message took too long to arrive");
    timeout(ARRIVAL_TIMEOUT, message).await.map_err(late)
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
