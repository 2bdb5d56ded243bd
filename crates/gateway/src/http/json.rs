//! Translates calls from JSON to gRPC and their answers back, as etcd does below `/v3/`.
//!
//! What a call does is the same either way, because it is the same code that answers it.

use crate::api::DESCRIPTORS;
use crate::calls::codec::Raw;
use crate::calls::{self, ARRIVAL_TIMEOUT, MESSAGE_BYTES_MAX};
use crate::gateway::Gateway;
use crate::memory;
use crate::responses::refused;
use bytes::{BufMut, Bytes, BytesMut};
use http_body_util::{BodyExt, Full, Limited, StreamBody};
use hyper::body::Frame;
use hyper::header::{AUTHORIZATION, CONTENT_TYPE, HOST, HeaderName, HeaderValue};
use hyper::{Method, Request, Response, StatusCode};
use prost::Message;
use prost_reflect::{DescriptorPool, DeserializeOptions, DynamicMessage, MessageDescriptor, SerializeOptions};
use serde_json::json;
use std::convert::Infallible;
use std::sync::{Arc, LazyLock};
use synod_etcd::Error;
use tokio::time::timeout;
use tokio_stream::StreamExt;
use tonic::body::Body;
use tonic::{Code, Status, Streaming};

/// Bytes of a request, at most: keys and values take a third more than in a message.
const BODY_BYTES_MAX: usize = 2 * MESSAGE_BYTES_MAX;
/// Objects and elements in a request, at most: several times as many as the largest transaction has. Each takes a
/// hundred times the memory and the time of a byte in a key.
const PARTS_MAX: usize = 32 * synod_etcd::MAX_TXN_TOTAL;

static POOL: LazyLock<DescriptorPool> =
    LazyLock::new(|| DescriptorPool::decode(DESCRIPTORS).expect("it was generated with the messages"));

/// The paths, and the services and methods behind them.
const PATHS: [(&str, &str, &str); 45] = [
    ("/v3/kv/range", "etcdserverpb.KV", "Range"),
    ("/v3/kv/put", "etcdserverpb.KV", "Put"),
    ("/v3/kv/deleterange", "etcdserverpb.KV", "DeleteRange"),
    ("/v3/kv/txn", "etcdserverpb.KV", "Txn"),
    ("/v3/kv/compaction", "etcdserverpb.KV", "Compact"),
    ("/v3/watch", "etcdserverpb.Watch", "Watch"),
    ("/v3/lease/grant", "etcdserverpb.Lease", "LeaseGrant"),
    ("/v3/lease/revoke", "etcdserverpb.Lease", "LeaseRevoke"),
    ("/v3/kv/lease/revoke", "etcdserverpb.Lease", "LeaseRevoke"),
    ("/v3/lease/keepalive", "etcdserverpb.Lease", "LeaseKeepAlive"),
    ("/v3/lease/timetolive", "etcdserverpb.Lease", "LeaseTimeToLive"),
    ("/v3/kv/lease/timetolive", "etcdserverpb.Lease", "LeaseTimeToLive"),
    ("/v3/lease/leases", "etcdserverpb.Lease", "LeaseLeases"),
    ("/v3/kv/lease/leases", "etcdserverpb.Lease", "LeaseLeases"),
    ("/v3/cluster/member/list", "etcdserverpb.Cluster", "MemberList"),
    ("/v3/maintenance/status", "etcdserverpb.Maintenance", "Status"),
    ("/v3/maintenance/alarm", "etcdserverpb.Maintenance", "Alarm"),
    ("/v3/maintenance/defragment", "etcdserverpb.Maintenance", "Defragment"),
    ("/v3/maintenance/hash", "etcdserverpb.Maintenance", "Hash"),
    ("/v3/maintenance/hashkv", "etcdserverpb.Maintenance", "HashKV"),
    ("/v3/maintenance/transfer-leadership", "etcdserverpb.Maintenance", "MoveLeader"),
    ("/v3/auth/status", "etcdserverpb.Auth", "AuthStatus"),
    ("/v3/auth/authenticate", "etcdserverpb.Auth", "Authenticate"),
    ("/v3/auth/enable", "etcdserverpb.Auth", "AuthEnable"),
    ("/v3/auth/disable", "etcdserverpb.Auth", "AuthDisable"),
    ("/v3/auth/user/add", "etcdserverpb.Auth", "UserAdd"),
    ("/v3/auth/user/get", "etcdserverpb.Auth", "UserGet"),
    ("/v3/auth/user/list", "etcdserverpb.Auth", "UserList"),
    ("/v3/auth/user/delete", "etcdserverpb.Auth", "UserDelete"),
    ("/v3/auth/user/changepw", "etcdserverpb.Auth", "UserChangePassword"),
    ("/v3/auth/user/grant", "etcdserverpb.Auth", "UserGrantRole"),
    ("/v3/auth/user/revoke", "etcdserverpb.Auth", "UserRevokeRole"),
    ("/v3/auth/role/add", "etcdserverpb.Auth", "RoleAdd"),
    ("/v3/auth/role/get", "etcdserverpb.Auth", "RoleGet"),
    ("/v3/auth/role/list", "etcdserverpb.Auth", "RoleList"),
    ("/v3/auth/role/delete", "etcdserverpb.Auth", "RoleDelete"),
    ("/v3/auth/role/grant", "etcdserverpb.Auth", "RoleGrantPermission"),
    ("/v3/auth/role/revoke", "etcdserverpb.Auth", "RoleRevokePermission"),
    ("/v3/lock/lock", "v3lockpb.Lock", "Lock"),
    ("/v3/lock/unlock", "v3lockpb.Lock", "Unlock"),
    ("/v3/election/campaign", "v3electionpb.Election", "Campaign"),
    ("/v3/election/proclaim", "v3electionpb.Election", "Proclaim"),
    ("/v3/election/leader", "v3electionpb.Election", "Leader"),
    ("/v3/election/observe", "v3electionpb.Election", "Observe"),
    ("/v3/election/resign", "v3electionpb.Election", "Resign"),
];

/// The paths of calls that the gateway refuses, and the services that they belong to.
const REFUSED: [(&str, &str); 3] = [
    ("/v3/cluster/", "etcdserverpb.Cluster/"),
    ("/v3/maintenance/downgrade", "etcdserverpb.Maintenance/Downgrade"),
    ("/v3/maintenance/snapshot", "etcdserverpb.Maintenance/Snapshot"),
];

pub(super) async fn answer(gateway: Arc<Gateway>, request: Request<Body>) -> Response<Body> {
    let path = request.uri().path();
    let Some((_, service, method)) = PATHS.into_iter().find(|(known, ..)| *known == path) else {
        let known = REFUSED.into_iter().find(|(start, _)| path.starts_with(start));
        return refusal(&known.map_or_else(|| Status::not_found("Not Found"), |(_, service)| calls::refuse(service)));
    };
    if request.method() != Method::POST {
        return failure(StatusCode::METHOD_NOT_ALLOWED, &Status::unimplemented("Method Not Allowed"));
    }
    let service = POOL.get_service_by_name(service).expect("its descriptor is there");
    let method = service.methods().find(|known| known.name() == method).expect("its descriptor is there");
    let call = match translate(request, &method.input(), method.is_client_streaming()).await {
        Ok(call) => call,
        Err(status) => return refusal(&status),
    };
    let call = call.map(|body| Body::new(Full::new(body)));
    let (mut parts, body) = call.into_parts();
    parts.uri = format!("/{}/{}", service.full_name(), method.name()).parse().expect("names are valid in paths");
    let response = calls::answer(gateway, Request::from_parts(parts, body)).await;
    if let Some(status) = Status::from_header_map(response.headers()).filter(|status| status.code() != Code::Ok) {
        return refusal(&status);
    }
    let mut answers = Streaming::new_response(Raw, response.into_body(), StatusCode::OK, None, Some(usize::MAX));
    let output = method.output();
    if method.is_server_streaming() {
        let lines = answers.map(move |answer| {
            let line = match answer {
                Ok(answer) => format!("{{\"result\":{}}}\n", to_json(&output, answer)),
                Err(status) => format!("{}\n", json!({ "error": describe(&status) })),
            };
            Ok::<_, Infallible>(Frame::data(Bytes::from(line)))
        });
        return respond(StatusCode::OK, Body::new(StreamBody::new(lines)));
    }
    match answers.message().await {
        Ok(answer) => {
            let answer = to_json(&output, answer.unwrap_or_default());
            respond(StatusCode::OK, Body::new(Full::new(Bytes::from(answer))))
        }
        Err(status) => refusal(&status),
    }
}

/// Turns the JSON objects of a request into messages of a call.
async fn translate(
    request: Request<Body>,
    input: &MessageDescriptor,
    is_stream: bool,
) -> Result<Request<Bytes>, Status> {
    let (mut parts, body) = memory::charged(request).into_parts();
    let body = timeout(ARRIVAL_TIMEOUT, Limited::new(body, BODY_BYTES_MAX).collect()).await;
    let body = body.map_err(|_| Status::deadline_exceeded("synod: the request took too long to arrive"))?;
    let body =
        body.map_err(|error| error.downcast().map_or_else(|_| refused(Error::RequestTooLarge), |status| *status))?;
    let body = body.to_bytes();
    if body.iter().filter(|byte| b"{,".contains(byte)).count() > PARTS_MAX {
        return Err(refused(Error::TooManyOperations));
    }
    let mut json = serde_json::Deserializer::from_slice(&body);
    let options = DeserializeOptions::new().deny_unknown_fields(false);
    let mut messages = BytesMut::new();
    while json.end().is_err() {
        let message = DynamicMessage::deserialize_with_options(input.clone(), &mut json, &options);
        let message = message.map_err(|error| Status::invalid_argument(error.to_string()))?;
        push(&mut messages, &message);
        if !is_stream {
            break;
        }
    }
    if messages.is_empty() {
        push(&mut messages, &DynamicMessage::new(input.clone()));
    }
    // Of the headers only these matter to a call.
    let kept = [HOST, AUTHORIZATION, HeaderName::from_static("token"), HeaderName::from_static("hasleader")];
    let kept = kept.map(|name| (parts.headers.remove(&name), name));
    parts.headers = kept.into_iter().filter_map(|(value, name)| Some((name, value?))).collect();
    Ok(Request::from_parts(parts, messages.freeze()))
}

/// Appends a message in gRPC's framing: not compressed, its length, itself.
fn push(messages: &mut BytesMut, message: &DynamicMessage) {
    messages.put_u8(0);
    messages.put_u32(u32::try_from(message.encoded_len()).expect("a request is shorter"));
    message.encode(messages).expect("the buffer grows");
}

/// The message as etcd writes it: with the names of the definition, in its order, and without what is empty.
fn to_json(kind: &MessageDescriptor, message: Bytes) -> String {
    let message = DynamicMessage::decode(kind.clone(), message).expect("the gateway has just encoded it");
    let options = SerializeOptions::new().use_proto_field_name(true);
    let mut json = serde_json::Serializer::new(Vec::new());
    message.serialize_with_options(&mut json, &options).expect("all messages have a JSON form");
    String::from_utf8(json.into_inner()).expect("JSON is text")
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
    let (message, code) = (status.message(), i32::from(status.code()));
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
