//! Calls about the server: its members and its status.

use crate::api::{etcdserverpb as pb, health};
use crate::gateway::Gateway;
use crate::responses::signed;
use crate::{ETCD_VERSION, ListenUrl, Url};
use health::health_check_response::ServingStatus;
use hyper::http::Request;
use std::sync::Arc;
use std::time::Duration;
use synod_etcd::Revision;
use synod_net::http::web_pages::host_of;
use tokio::time::interval;
use tokio_stream::wrappers::IntervalStream;
use tokio_stream::{Stream, StreamExt};
use tonic::{Status, Streaming};

/// The format of etcd's file in the release that the gateway behaves like.
pub(super) const STORAGE_VERSION: &str = "3.6.0";
/// How often the health is looked at for a client that watches it.
const HEALTH_CHECK: Duration = Duration::from_secs(1);

/// How a client has reached the gateway.
pub(super) struct Approach {
    /// The address at which its connection has arrived.
    entrance: Url,
    /// The host and port that it has dialled, which may be mapped to that address.
    dialled: Option<Url>,
}

impl Approach {
    pub(super) fn of<B>(request: &Request<B>, at: &ListenUrl) -> Self {
        Self { entrance: at.into(), dialled: host_of(request).and_then(|host| Url::dialled(&host, at)) }
    }
}

/// Lists this gateway at its advertised URLs, or else where the client has reached it, and then the other gateways.
pub(super) async fn member_list(
    gateway: Arc<Gateway>,
    request: pb::MemberListRequest,
    Approach { entrance, dialled }: Approach,
) -> Result<pb::MemberListResponse, Status> {
    gateway.check_login_for_status().await?;
    if request.linearizable {
        gateway.check_quorum()?;
    }
    gateway.glance_at_members().await;
    let used = [dialled.unwrap_or_else(|| entrance.clone())];
    let advertised = &gateway.options.advertised_urls;
    let own = member(gateway.members.own.id, if advertised.is_empty() { &used } else { advertised });
    // A client is on this machine only if it has dialled loopback and has arrived there: a proxy may be between.
    let others = gateway.members.others_for(if entrance.is_local() { &used[0] } else { &entrance });
    let members = [own].into_iter().chain(others.iter().map(|other| member(other.id, &other.urls))).collect();
    Ok(pb::MemberListResponse { header: Some(gateway.header(Revision::default())), members })
}

fn member(id: u64, urls: &[Url]) -> pb::Member {
    let urls: Vec<String> = urls.iter().map(Url::to_string).collect();
    pb::Member { id, name: "synod-gateway".to_owned(), peer_ur_ls: urls.clone(), client_ur_ls: urls, is_learner: false }
}

/// Works without a quorum, too: it then says that there is none, beside what it has last heard.
pub(super) async fn status(gateway: Arc<Gateway>, _: pb::StatusRequest) -> Result<pb::StatusResponse, Status> {
    gateway.check_login_for_status().await?;
    let ((condition, reached), ()) = tokio::join!(gateway.examine(), gateway.glance_at_members());
    let condition = condition.unwrap_or_default();
    let space = condition.space_in_force();
    let error = reached.as_ref().err().map(|why| why.message().to_owned());
    let index = u64::try_from(condition.revision.get()).unwrap_or_default();
    Ok(pb::StatusResponse {
        header: Some(gateway.header(condition.revision)),
        version: ETCD_VERSION.to_owned(),
        storage_version: STORAGE_VERSION.to_owned(),
        downgrade_info: Some(pb::DowngradeInfo::default()),
        db_size: signed(space.used_bytes()),
        db_size_in_use: signed(space.used_bytes()),
        db_size_quota: signed(space.quota_bytes),
        leader: if reached.is_ok() { gateway.members.leader() } else { 0 },
        raft_index: index,
        raft_applied_index: index,
        raft_term: 1,
        errors: error.into_iter().chain(condition.alarms.iter().map(super::alarm::as_error)).collect(),
        is_learner: false,
    })
}

/// Waits until the replicas have freed space, which they do by themselves.
pub(super) async fn defragment(
    gateway: Arc<Gateway>,
    _: pb::DefragmentRequest,
) -> Result<pb::DefragmentResponse, Status> {
    gateway.must_be_root().await?;
    gateway.defragment().await?;
    Ok(pb::DefragmentResponse { header: None })
}

/// No gateway leads anything, so the leader cannot be moved. Replicas choose their primary by themselves.
pub(super) async fn move_leader(
    gateway: Arc<Gateway>,
    request: pb::MoveLeaderRequest,
) -> Result<pb::MoveLeaderResponse, Status> {
    gateway.must_be_root().await?;
    if request.target_id != gateway.members.leader() {
        return Err(Status::failed_precondition("etcdserver: bad leader transferee"));
    }
    Ok(pb::MoveLeaderResponse { header: None })
}

pub(super) async fn check(
    gateway: Arc<Gateway>,
    request: health::HealthCheckRequest,
) -> Result<health::HealthCheckResponse, Status> {
    match health_of(&gateway, &request.service) {
        ServingStatus::ServiceUnknown => Err(Status::not_found("unknown service")),
        status => Ok(health::HealthCheckResponse { status: status.into() }),
    }
}

/// Tells the health at once, and then whenever it has changed.
pub(super) fn watch_health(
    gateway: Arc<Gateway>,
    requests: Streaming<health::HealthCheckRequest>,
) -> impl Stream<Item = Result<health::HealthCheckResponse, Status>> {
    let ticks = IntervalStream::new(interval(HEALTH_CHECK)).map(|_| None);
    let mut service = None;
    let mut told = None;
    requests.take(1).map(Some).chain(ticks).filter_map(move |request| {
        match request {
            Some(Ok(request)) => service = Some(request.service),
            Some(Err(status)) => return Some(Err(status)),
            None => {}
        }
        let status = health_of(&gateway, service.as_deref().unwrap_or_default());
        (told.replace(status) != Some(status)).then_some(Ok(health::HealthCheckResponse { status: status.into() }))
    })
}

fn health_of(gateway: &Gateway, service: &str) -> ServingStatus {
    match service {
        "" if gateway.backend.health.has_quorum() => ServingStatus::Serving,
        "" => ServingStatus::NotServing,
        _ => ServingStatus::ServiceUnknown,
    }
}
