//! Translates calls from JSON to gRPC and their answers back, as etcd does below `/v3/`.
//!
//! What a call does is the same either way, because it is the same code that answers it.

use crate::calls::{self, ARRIVAL_TIMEOUT, Callers, framing, limits};
use crate::descriptors::DESCRIPTORS;
use crate::long::Pool;
use crate::memory::{self, Charge, holding};
use crate::responses::refused;
use bytes::{BufMut, Bytes, BytesMut};
use http_body_util::{BodyExt, Full, Limited, StreamBody};
use hyper::body::Frame;
use hyper::header::{CONTENT_TYPE, HeaderMap, HeaderName, HeaderValue};
use hyper::http::request::Parts;
use hyper::{Method, Request, Response, StatusCode, Uri};
use prost::Message;
use prost_reflect::{DeserializeOptions, DynamicMessage, MessageDescriptor, MethodDescriptor, SerializeOptions};
use serde_json::json;
use std::convert::Infallible;
use std::pin::Pin;
use std::sync::Arc;
use synod_etcd::Error;
use synod_kernel::request::MAX_REQUEST_BYTES;
use tokio::sync::Semaphore;
use tokio::task::spawn_blocking;
use tokio::time::timeout;
use tokio_stream::{Stream, StreamExt};
use tonic::body::Body;
use tonic::{Code, Status};

/// Bytes of a request, at most: keys and values take a third more than in a message.
const BODY_BYTES_MAX: usize = 2 * (MAX_REQUEST_BYTES + limits::WRAPPING_BYTES);
/// Objects and elements in a request, at most: several times as many as the largest transaction has. Each takes a
/// hundred times the memory and the time of a byte in a key.
const PARTS_MAX: usize = 32 * synod_etcd::MAX_TXN_TOTAL;
/// Bytes of an answer that is translated while other clients wait, at most.
const TRANSLATED_AT_ONCE: usize = 256 << 10;
/// How many times its own bytes an answer is charged for its translation, besides itself.
const JSON_GROWTH: usize = 2;

/// The threads that translate long answers at a time. Each needs memory of its own, which no share counts.
static TRANSLATORS: Semaphore = Semaphore::const_new(4);

const SNAPSHOT: &str = "Snapshot";

/// The answers of a call, as messages.
type Answers = Pin<Box<dyn Stream<Item = Result<Bytes, Status>> + Send>>;

/// The paths below `/v3/`, and the services and methods behind them.
const PATHS: [(&str, &str, &str); 46] = [
    ("kv/range", "etcdserverpb.KV", "Range"),
    ("kv/put", "etcdserverpb.KV", "Put"),
    ("kv/deleterange", "etcdserverpb.KV", "DeleteRange"),
    ("kv/txn", "etcdserverpb.KV", "Txn"),
    ("kv/compaction", "etcdserverpb.KV", "Compact"),
    ("watch", "etcdserverpb.Watch", "Watch"),
    ("lease/grant", "etcdserverpb.Lease", "LeaseGrant"),
    ("lease/revoke", "etcdserverpb.Lease", "LeaseRevoke"),
    ("kv/lease/revoke", "etcdserverpb.Lease", "LeaseRevoke"),
    ("lease/keepalive", "etcdserverpb.Lease", "LeaseKeepAlive"),
    ("lease/timetolive", "etcdserverpb.Lease", "LeaseTimeToLive"),
    ("kv/lease/timetolive", "etcdserverpb.Lease", "LeaseTimeToLive"),
    ("lease/leases", "etcdserverpb.Lease", "LeaseLeases"),
    ("kv/lease/leases", "etcdserverpb.Lease", "LeaseLeases"),
    ("cluster/member/list", "etcdserverpb.Cluster", "MemberList"),
    ("maintenance/status", "etcdserverpb.Maintenance", "Status"),
    ("maintenance/alarm", "etcdserverpb.Maintenance", "Alarm"),
    ("maintenance/defragment", "etcdserverpb.Maintenance", "Defragment"),
    ("maintenance/hash", "etcdserverpb.Maintenance", "Hash"),
    ("maintenance/hashkv", "etcdserverpb.Maintenance", "HashKV"),
    ("maintenance/snapshot", "etcdserverpb.Maintenance", SNAPSHOT),
    ("maintenance/transfer-leadership", "etcdserverpb.Maintenance", "MoveLeader"),
    ("auth/status", "etcdserverpb.Auth", "AuthStatus"),
    ("auth/authenticate", "etcdserverpb.Auth", "Authenticate"),
    ("auth/enable", "etcdserverpb.Auth", "AuthEnable"),
    ("auth/disable", "etcdserverpb.Auth", "AuthDisable"),
    ("auth/user/add", "etcdserverpb.Auth", "UserAdd"),
    ("auth/user/get", "etcdserverpb.Auth", "UserGet"),
    ("auth/user/list", "etcdserverpb.Auth", "UserList"),
    ("auth/user/delete", "etcdserverpb.Auth", "UserDelete"),
    ("auth/user/changepw", "etcdserverpb.Auth", "UserChangePassword"),
    ("auth/user/grant", "etcdserverpb.Auth", "UserGrantRole"),
    ("auth/user/revoke", "etcdserverpb.Auth", "UserRevokeRole"),
    ("auth/role/add", "etcdserverpb.Auth", "RoleAdd"),
    ("auth/role/get", "etcdserverpb.Auth", "RoleGet"),
    ("auth/role/list", "etcdserverpb.Auth", "RoleList"),
    ("auth/role/delete", "etcdserverpb.Auth", "RoleDelete"),
    ("auth/role/grant", "etcdserverpb.Auth", "RoleGrantPermission"),
    ("auth/role/revoke", "etcdserverpb.Auth", "RoleRevokePermission"),
    ("lock/lock", "v3lockpb.Lock", "Lock"),
    ("lock/unlock", "v3lockpb.Lock", "Unlock"),
    ("election/campaign", "v3electionpb.Election", "Campaign"),
    ("election/proclaim", "v3electionpb.Election", "Proclaim"),
    ("election/leader", "v3electionpb.Election", "Leader"),
    ("election/observe", "v3electionpb.Election", "Observe"),
    ("election/resign", "v3electionpb.Election", "Resign"),
];

/// The paths of calls that the gateway refuses, and the services that they belong to.
const REFUSED: [(&str, &str); 2] =
    [("cluster/", "etcdserverpb.Cluster/"), ("maintenance/downgrade", "etcdserverpb.Maintenance/Downgrade")];

/// What follows the version in the path of a call; `None` for other paths. etcd 3.3 named the version `v3beta`.
pub(super) fn call_path(uri: &Uri) -> Option<&str> {
    uri.path().strip_prefix("/v3/").or_else(|| uri.path().strip_prefix("/v3beta/"))
}

/// The call that a path stands for.
pub(super) fn method_of(uri: &Uri) -> Result<MethodDescriptor, Status> {
    let path = call_path(uri).unwrap_or_default();
    let Some((_, service, method)) = PATHS.into_iter().find(|(known, ..)| *known == path) else {
        let known = REFUSED.into_iter().find(|(start, _)| path.starts_with(start));
        return Err(known.map_or_else(|| Status::not_found("Not Found"), |(_, service)| calls::refuse(service)));
    };
    let service = DESCRIPTORS.get_service_by_name(service).expect("its descriptor is there");
    Ok(service.methods().find(|known| known.name() == method).expect("its descriptor is there"))
}

pub(super) async fn answer(callers: Arc<Callers>, charge: Arc<Charge>, request: Request<Body>) -> Response<Body> {
    let method = match method_of(request.uri()) {
        Ok(method) => method,
        Err(status) => return refusal(&status),
    };
    if request.method() != Method::POST {
        return failure(StatusCode::METHOD_NOT_ALLOWED, &Status::unimplemented("Method Not Allowed"));
    }
    let response = async {
        let (parts, body) = request.into_parts();
        let body = Body::new(memory::charged(body, charge.clone()));
        let messages = encode(&method, &collect(body).await?)?;
        let pool = callers.gateway().long_answers.clone();
        let mut answers = call(&callers, charge, &method, parts, Body::new(Full::new(messages))).await?;
        if method.name() == SNAPSHOT {
            return Ok(respond(StatusCode::OK, download(method, answers, pool).await?));
        }
        if method.is_server_streaming() {
            return Ok(stream(method, answers, pool).await);
        }
        let answer = answers.next().await.transpose()?.unwrap_or_default();
        // A call that is not read to its end counts as cancelled.
        answers.next().await.transpose()?;
        let text = translate(method.output(), answer, &pool, "", String::new()).await?;
        Ok(respond(StatusCode::OK, Body::new(Full::new(text))))
    };
    response.await.unwrap_or_else(|status| refusal(&status))
}

/// A line for each answer. As in etcd, the response waits for the first one, so that its status can tell of a failure.
async fn stream(method: MethodDescriptor, mut answers: Answers, pool: Pool) -> Response<Body> {
    let first = answers.next().await;
    let code = match &first {
        Some(Err(status)) => http_code(status.code()),
        Some(Ok(_)) | None => StatusCode::OK,
    };
    let lines = tokio_stream::iter(first).chain(answers).then(move |answer| {
        let method = method.clone();
        let pool = pool.clone();
        async move { Ok::<_, Infallible>(Frame::data(line(&method, answer, &pool, "\n").await)) }
    });
    respond(code, Body::new(StreamBody::new(lines)))
}

/// The lines of a stream that is of use only if it is whole. A program like curl takes any body that ends in good order
/// for a success. So a failure before the first answer is the response's status, and a later one breaks the body off.
async fn download(
    method: MethodDescriptor,
    mut answers: impl Stream<Item = Result<Bytes, Status>> + Send + Unpin + 'static,
    pool: Pool,
) -> Result<Body, Status> {
    let first = answers.next().await.transpose()?;
    let lines = tokio_stream::iter(first.map(Ok)).chain(answers).then(move |answer| {
        let kind = method.output();
        let pool = pool.clone();
        async move {
            let line = async { translate(kind, answer?, &pool, "{\"result\":", "}\n".to_owned()).await }.await;
            line.map(Frame::data).inspect_err(|why| tracing::warn!("a snapshot is broken off: {}", why.message()))
        }
    });
    Ok(Body::new(StreamBody::new(lines)))
}

/// The whole body of a request.
async fn collect(body: Body) -> Result<Bytes, Status> {
    let body = timeout(ARRIVAL_TIMEOUT, Limited::new(body, BODY_BYTES_MAX).collect()).await;
    let body = body.map_err(|_| Status::deadline_exceeded("synod: the request took too long to arrive"))?;
    let too_large = |_| refused(Error::RequestTooLarge);
    Ok(body.map_err(|error| error.downcast().map_or_else(too_large, |status| *status))?.to_bytes())
}

/// Turns JSON objects into the messages of a call, in gRPC's framing. No object stands for an empty message.
pub(super) fn encode(method: &MethodDescriptor, text: &[u8]) -> Result<Bytes, Status> {
    if text.iter().filter(|byte| b"{,".contains(byte)).count() > PARTS_MAX {
        return Err(refused(Error::TooManyOperations));
    }
    let mut json = serde_json::Deserializer::from_slice(text);
    let options = DeserializeOptions::new().deny_unknown_fields(false);
    let mut messages = BytesMut::new();
    while json.end().is_err() {
        let message = DynamicMessage::deserialize_with_options(method.input(), &mut json, &options);
        let message = message.map_err(|error| Status::invalid_argument(error.to_string()))?;
        push(&mut messages, &message);
        if !method.is_client_streaming() {
            break;
        }
    }
    if messages.is_empty() {
        push(&mut messages, &DynamicMessage::new(method.input()));
    }
    Ok(messages.freeze())
}

/// Makes the call of a request whose messages are encoded. Returns its answers, or why it has none.
pub(super) async fn call(
    callers: &Callers,
    charge: Arc<Charge>,
    method: &MethodDescriptor,
    mut request: Parts,
    messages: Body,
) -> Result<Answers, Status> {
    let mut uri = request.uri.into_parts();
    let path = format!("/{}/{}", method.parent_service().full_name(), method.name());
    uri.path_and_query = Some(path.parse().expect("names are valid in paths"));
    request.uri = Uri::from_parts(uri).expect("only its path is new");
    request.headers = metadata(&request.headers);
    let response = calls::answer(callers, charge, Request::from_parts(request, messages)).await;
    match Status::from_header_map(response.headers()).filter(|status| status.code() != Code::Ok) {
        Some(status) => Err(status),
        None => Ok(Box::pin(framing::messages(response.into_body()).fuse())),
    }
}

/// One answer of a call, or its error, as JSON followed by `end`. Streams wrap both in an object.
pub(super) async fn line(method: &MethodDescriptor, answer: Result<Bytes, Status>, pool: &Pool, end: &str) -> Bytes {
    let is_stream = method.is_server_streaming();
    let (before, after) = if is_stream { ("{\"result\":", format!("}}{end}")) } else { ("", end.to_owned()) };
    let translated = async { translate(method.output(), answer?, pool, before, after).await };
    translated.await.unwrap_or_else(|status| {
        let error = if is_stream { json!({ "error": describe(&status) }) } else { describe(&status) };
        format!("{error}{end}").into()
    })
}

/// A message as JSON between two texts. A long one takes its memory from the pool, and its time on another thread.
async fn translate(
    kind: MessageDescriptor,
    message: Bytes,
    pool: &Pool,
    before: &'static str,
    after: String,
) -> Result<Bytes, Status> {
    let bytes = message.len();
    let write = move |message| {
        // Most of a long message is values, which take a third more in Base64. A buffer that grows takes twice that.
        let mut text = Vec::with_capacity(bytes + bytes / 2 + 256);
        text.extend_from_slice(before.as_bytes());
        let mut text = to_json(&kind, message, text);
        text.extend_from_slice(after.as_bytes());
        Bytes::from(text)
    };
    if bytes <= TRANSLATED_AT_ONCE {
        // The text keeps the message, so that a stream sees how far its client is behind.
        return Ok(holding(write(message.clone()), message));
    }
    if !pool.could_hold(bytes + JSON_GROWTH * bytes) {
        return Err(pool.is_full());
    }
    let share = pool.wait_for(JSON_GROWTH * bytes).await?;
    let turn = TRANSLATORS.acquire().await.expect("nobody closes it");
    let long = spawn_blocking(move || {
        let _turn = turn;
        holding(write(message), share)
    });
    let long = long.await;
    long.map_err(|_| Status::internal("synod: the answer cannot be written as JSON"))
}

/// The headers that matter to a call. etcd takes gRPC's metadata from headers with the prefix `Grpc-Metadata-`.
fn metadata(headers: &HeaderMap) -> HeaderMap {
    let value = |name| headers.get(name).or_else(|| headers.get(format!("grpc-metadata-{name}"))).cloned();
    let names = ["host", "authorization", "token", "hasleader", "grpc-timeout"];
    names.into_iter().filter_map(|name| Some((HeaderName::from_static(name), value(name)?))).collect()
}

/// Appends a message in gRPC's framing: not compressed, its length, itself.
fn push(messages: &mut BytesMut, message: &DynamicMessage) {
    messages.put_u8(0);
    messages.put_u32(u32::try_from(message.encoded_len()).expect("a request is shorter"));
    message.encode(messages).expect("the buffer grows");
}

/// Appends the message as etcd writes it: with the names of the definition, in its order, and without what is empty.
fn to_json(kind: &MessageDescriptor, message: Bytes, text: Vec<u8>) -> Vec<u8> {
    let message = DynamicMessage::decode(kind.clone(), message).expect("the gateway has just encoded it");
    let options = SerializeOptions::new().use_proto_field_name(true);
    let mut json = serde_json::Serializer::new(text);
    message.serialize_with_options(&mut json, &options).expect("all messages have a JSON form");
    json.into_inner()
}

/// Has the fields of all releases of etcd.
fn describe(status: &Status) -> serde_json::Value {
    let code = i32::from(status.code());
    let http = http_code(status.code());
    json!({
        "error": status.message(),
        "message": status.message(),
        "code": code,
        "details": [],
        "grpc_code": code,
        "http_code": http.as_u16(),
        "http_status": http.canonical_reason(),
    })
}

pub(super) fn refusal(status: &Status) -> Response<Body> {
    failure(http_code(status.code()), status)
}

fn failure(http: StatusCode, status: &Status) -> Response<Body> {
    let message = status.message();
    let code = i32::from(status.code());
    let body = json!({ "error": message, "message": message, "code": code, "details": [] });
    respond(http, Body::new(Full::new(Bytes::from(body.to_string()))))
}

fn respond(code: StatusCode, body: Body) -> Response<Body> {
    let mut response = Response::new(body);
    *response.status_mut() = code;
    response.headers_mut().insert(CONTENT_TYPE, HeaderValue::from_static("application/json"));
    response
}

fn http_code(code: Code) -> StatusCode {
    match code {
        Code::Ok => StatusCode::OK,
        Code::InvalidArgument | Code::FailedPrecondition | Code::OutOfRange => StatusCode::BAD_REQUEST,
        Code::Unauthenticated => StatusCode::UNAUTHORIZED,
        Code::PermissionDenied => StatusCode::FORBIDDEN,
        Code::NotFound => StatusCode::NOT_FOUND,
        Code::AlreadyExists | Code::Aborted => StatusCode::CONFLICT,
        Code::ResourceExhausted => StatusCode::TOO_MANY_REQUESTS,
        Code::Unimplemented => StatusCode::NOT_IMPLEMENTED,
        Code::Unavailable => StatusCode::SERVICE_UNAVAILABLE,
        Code::DeadlineExceeded => StatusCode::GATEWAY_TIMEOUT,
        Code::Cancelled | Code::Unknown | Code::Internal | Code::DataLoss => StatusCode::INTERNAL_SERVER_ERROR,
    }
}

#[cfg(test)]
mod tests;
