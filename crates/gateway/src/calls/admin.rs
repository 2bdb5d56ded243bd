//! Calls about the server: its members and its status.

use crate::ETCD_VERSION;
use crate::api::{etcdserverpb as pb, health};
use crate::gateway::{Gateway, unexpected};
use crate::responses::{no_leader, signed};
use hyper::http::{Request, header, uri::Authority};
use std::sync::Arc;
use synod_etcd::{Answer, Operation, Revision};
use tonic::Status;

/// Where the gateway's clients reach it. Some replace the addresses they know by this one.
///
/// It is the address that the client has used, if that has our port, and else the one that the gateway listens on.
pub(super) fn client_url<B>(gateway: &Gateway, request: &Request<B>) -> String {
    let host = request.headers().get(header::HOST).and_then(|host| host.to_str().ok()?.parse::<Authority>().ok());
    let used = request.uri().authority().cloned().or(host);
    let scheme = if gateway.options.tls.is_some() { "https" } else { "http" };
    match used.filter(|used| matches!(gateway.address, crate::Address::Tcp(own) if used.port_u16() == Some(own.port())))
    {
        Some(used) => format!("{scheme}://{used}"),
        None => gateway.address.url(&gateway.options),
    }
}

pub(super) async fn member_list(
    gateway: Arc<Gateway>,
    request: pb::MemberListRequest,
    url: String,
) -> Result<pb::MemberListResponse, Status> {
    if request.linearizable && !gateway.backend.has_quorum() {
        return Err(no_leader());
    }
    let gateway_itself = pb::Member {
        id: gateway.member_id(),
        name: "synod-gateway".to_owned(),
        peer_ur_ls: vec![url.clone()],
        client_ur_ls: vec![url],
        is_learner: false,
    };
    let header = Some(gateway.header(Revision::default()));
    Ok(pb::MemberListResponse { header, members: vec![gateway_itself] })
}

/// Works without a quorum, too: it then says that there is none.
pub(super) async fn status(gateway: Arc<Gateway>, _: pb::StatusRequest) -> Result<pb::StatusResponse, Status> {
    let mut response = pb::StatusResponse {
        version: ETCD_VERSION.to_owned(),
        storage_version: "3.6.0".to_owned(),
        downgrade_info: Some(pb::DowngradeInfo::default()),
        ..pb::StatusResponse::default()
    };
    if gateway.options.is_shared && gateway.address.public().is_some() {
        response.errors.push("synod: this gateway is shared, and its clients have to trust it".to_owned());
    }
    if !gateway.backend.has_quorum() {
        response.header = Some(gateway.header(Revision::default()));
        response.errors.push(no_leader().message().to_owned());
        return Ok(response);
    }
    let Answer::Status { revision, bytes, quota, .. } = gateway.call(Operation::Status).await? else {
        return Err(unexpected());
    };
    if bytes >= quota {
        response.errors.push("alarm:NOSPACE".to_owned());
    }
    let index = u64::try_from(revision.get()).unwrap_or_default();
    Ok(pb::StatusResponse {
        header: Some(gateway.header(revision)),
        db_size: signed(bytes),
        db_size_in_use: signed(bytes),
        db_size_quota: signed(quota),
        leader: gateway.member_id(),
        raft_index: index,
        raft_applied_index: index,
        raft_term: 1,
        ..response
    })
}

/// The one alarm is that the store is full. It ends by itself as soon as there is room.
pub(super) async fn alarm(gateway: Arc<Gateway>, request: pb::AlarmRequest) -> Result<pb::AlarmResponse, Status> {
    use pb::alarm_request::AlarmAction;
    if request.action == i32::from(AlarmAction::Activate) {
        return Err(Status::unimplemented("synod: clients cannot raise alarms"));
    }
    let Answer::Status { revision, bytes, quota, .. } = gateway.call(Operation::Status).await? else {
        return Err(unexpected());
    };
    let full = pb::AlarmMember { member_id: gateway.member_id(), alarm: pb::AlarmType::Nospace.into() };
    let is_asked = request.action == i32::from(AlarmAction::Get)
        && [pb::AlarmType::None, pb::AlarmType::Nospace].map(i32::from).contains(&request.alarm);
    let alarms = if bytes >= quota && is_asked { vec![full] } else { Vec::new() };
    Ok(pb::AlarmResponse { header: Some(gateway.header(revision)), alarms })
}

/// There is nothing to do: replicas free space by themselves.
pub(super) async fn defragment(_: Arc<Gateway>, _: pb::DefragmentRequest) -> Result<pb::DefragmentResponse, Status> {
    Ok(pb::DefragmentResponse { header: None })
}

/// The gateway is the only member, so it stays the leader. Replicas choose their primary by themselves.
pub(super) async fn move_leader(
    gateway: Arc<Gateway>,
    request: pb::MoveLeaderRequest,
) -> Result<pb::MoveLeaderResponse, Status> {
    if request.target_id != gateway.member_id() {
        return Err(Status::failed_precondition("etcdserver: bad leader transferee"));
    }
    Ok(pb::MoveLeaderResponse { header: None })
}

pub(super) async fn check(
    gateway: Arc<Gateway>,
    request: health::HealthCheckRequest,
) -> Result<health::HealthCheckResponse, Status> {
    use health::health_check_response::ServingStatus;
    if !request.service.is_empty() {
        return Err(Status::not_found("unknown service"));
    }
    let status = if gateway.backend.has_quorum() { ServingStatus::Serving } else { ServingStatus::NotServing };
    Ok(health::HealthCheckResponse { status: status.into() })
}
