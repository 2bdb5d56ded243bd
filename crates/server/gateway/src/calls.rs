//! The calls of etcd's protocol: which there are, and how each is answered.
//!
//! Calls arrive as gRPC. Those that came as JSON were translated before ([`crate::http`]).

mod admin;
pub(crate) mod alarm;
mod auth;
mod callers;
mod codec;
pub(crate) mod election;
pub(crate) mod framing;
mod keys;
mod lease;
pub(crate) mod limits;
mod maintenance;
mod method;
pub(crate) mod outlet;
pub(crate) mod queue;
mod snapshot;
mod stream;
mod vouched;

pub(crate) use callers::Callers;

use crate::gateway::Gateway;
use crate::memory::Charge;
use crate::{ListenUrl, watches};
use hyper::{Request, Response};
use method::{Call, Method};
use std::sync::Arc;
use std::time::Duration;
use tokio::time::timeout;
use tonic::Status;
use tonic::body::Body;

/// How long the message of a call may take to arrive.
pub(crate) const ARRIVAL_TIMEOUT: Duration = Duration::from_secs(10);

const RANGE: &str = "/etcdserverpb.KV/Range";
const WATCH: &str = "/etcdserverpb.Watch/Watch";
const KEEP_ALIVE: &str = "/etcdserverpb.Lease/LeaseKeepAlive";

/// Why the gateway does not have what some clients may ask for.
const FIXED: &str = "synod: the replicas of a cluster cannot be changed through the gateway";

/// Answers one call, which takes its memory from `charge`.
pub(crate) fn answer(
    callers: &Callers,
    charge: Arc<Charge>,
    request: Request<Body>,
) -> impl Future<Output = Response<Body>> + use<> {
    let gateway = callers.gateway_for(request.headers());
    let counted = gateway.metrics.calls.begin(request.uri().path());
    let method = method_of(&request, &callers.url).ok_or_else(|| refuse(request.uri().path()));
    // The headers are read first, so that a call which waits has nothing of them.
    let call = Call::new(gateway, charge, request);
    async move {
        let answers = match (method, call) {
            (Ok(method), Ok(call)) => call.answer(method).await,
            (Err(status), _) | (_, Err(status)) => Err(status),
        };
        framing::respond(answers, counted)
    }
}

/// The method of a request that has come in at `url`, if there is one.
fn method_of(request: &Request<Body>, url: &ListenUrl) -> Option<Method> {
    Some(match request.uri().path() {
        RANGE => Method::unary(keys::range),
        "/etcdserverpb.KV/RangeStream" => Method::streaming(stream::range_stream),
        "/etcdserverpb.KV/Put" => Method::unary(keys::put),
        "/etcdserverpb.KV/DeleteRange" => Method::unary(keys::delete_range),
        "/etcdserverpb.KV/Txn" => {
            let txn = async |gateway: Arc<Gateway>, request| {
                limits::check_txn(&gateway.options, &request)?;
                keys::txn(gateway, request).await
            };
            Method::unary(txn)
        }
        "/etcdserverpb.KV/Compact" => Method::unary(keys::compact),
        WATCH => Method::following(request.headers(), watches::watch),
        "/etcdserverpb.Lease/LeaseGrant" => Method::unary(lease::grant),
        "/etcdserverpb.Lease/LeaseRevoke" => Method::unary(lease::revoke),
        KEEP_ALIVE => Method::lasting(lease::keep_alive),
        "/etcdserverpb.Lease/LeaseTimeToLive" => Method::unary(lease::time_to_live),
        "/etcdserverpb.Lease/LeaseLeases" => Method::unary(lease::leases),
        "/etcdserverpb.Cluster/MemberList" => {
            let approach = admin::Approach::of(request, url);
            Method::unary(move |gateway, request| admin::member_list(gateway, request, approach))
        }
        "/etcdserverpb.Maintenance/Status" => Method::unary(admin::status),
        "/etcdserverpb.Maintenance/Alarm" => Method::unary(alarm::alarm),
        "/etcdserverpb.Maintenance/Defragment" => Method::unary(admin::defragment),
        "/etcdserverpb.Maintenance/Hash" => Method::unary(maintenance::hash),
        "/etcdserverpb.Maintenance/HashKV" => Method::unary(maintenance::hash_kv),
        "/etcdserverpb.Maintenance/Snapshot" => Method::lasting(snapshot::snapshot),
        "/etcdserverpb.Maintenance/MoveLeader" => Method::unary(admin::move_leader),
        "/v3lockpb.Lock/Lock" => Method::unary(queue::lock).blocking(),
        "/v3lockpb.Lock/Unlock" => Method::unary(queue::unlock),
        "/v3electionpb.Election/Campaign" => Method::unary(election::campaign).blocking(),
        "/v3electionpb.Election/Proclaim" => Method::unary(election::proclaim),
        "/v3electionpb.Election/Leader" => Method::unary(election::leader),
        "/v3electionpb.Election/Observe" => Method::following(request.headers(), election::observe),
        "/v3electionpb.Election/Resign" => Method::unary(election::resign),
        "/grpc.health.v1.Health/Check" => Method::unary(admin::check),
        "/grpc.health.v1.Health/Watch" => Method::lasting(admin::watch_health),
        path => auth::method(path.strip_prefix("/etcdserverpb.Auth/")?)?,
    })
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

/// Waits for the message of a call, but not for ever.
async fn arrival<T>(message: impl Future<Output = T>) -> Result<T, Status> {
    let late = |_| Status::deadline_exceeded("synod: the message took too long to arrive");
    timeout(ARRIVAL_TIMEOUT, message).await.map_err(late)
}
