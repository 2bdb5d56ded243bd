//! Elections: a queue as for locks, in which the oldest key has the leader's value.

use super::framing::Encoded;
use super::outlet::Outlet;
use super::queue::{QueueEntry, if_created, members, remove, transact};
use crate::api::v3electionpb as pb;
use crate::backend::BackendError;
use crate::encryption::is_unreadable;
use crate::gateway::Gateway;
use crate::responses::{key_value, unanswered};
use crate::watches::Follower;
use bytes::Bytes;
use prost::Message;
use std::sync::Arc;
use synod_etcd::{
    EventKind, KeyRange, KeyValue, LeaseId, PutRequest, RangeRequest, RequestOp, Revision, SortOrder, SortTarget,
};
use tokio_stream::Stream;
use tonic::{Status, Streaming};

pub(crate) async fn campaign(
    gateway: Arc<Gateway>,
    request: pb::CampaignRequest,
) -> Result<pb::CampaignResponse, Status> {
    let pb::CampaignRequest { name, lease, value } = request;
    let entry = QueueEntry::join(gateway.clone(), name.clone(), LeaseId::new(lease), Some(value)).await?;
    let key = pb::LeaderKey { name, key: entry.key.clone(), rev: entry.created.get(), lease: entry.lease.get() };
    // etcd answers that the candidate leads even if its key is gone, which makes two leaders at once.
    let revision = entry.wait().await?.ok_or_else(|| Status::unknown("election: session is expired"))?;
    entry.keep();
    Ok(pb::CampaignResponse { header: Some(gateway.header(revision)), leader: Some(key) })
}

fn named(leader: Option<pb::LeaderKey>) -> Result<pb::LeaderKey, Status> {
    leader.ok_or_else(|| Status::invalid_argument("\"leader\" field must be provided"))
}

pub(super) async fn proclaim(
    gateway: Arc<Gateway>,
    request: pb::ProclaimRequest,
) -> Result<pb::ProclaimResponse, Status> {
    let leader = named(request.leader)?;
    let lease = LeaseId::new(leader.lease);
    let put = PutRequest { key: leader.key.clone(), value: request.value, lease, ..PutRequest::default() };
    let response = transact(&gateway, if_created(&leader.key, Revision::new(leader.rev), RequestOp::Put(put))).await?;
    if !response.succeeded {
        return Err(Status::unknown("election: not leader"));
    }
    Ok(pb::ProclaimResponse { header: Some(gateway.header(response.revision)) })
}

pub(crate) async fn resign(gateway: Arc<Gateway>, request: pb::ResignRequest) -> Result<pb::ResignResponse, Status> {
    let leader = named(request.leader)?;
    let request = if_created(&leader.key, Revision::new(leader.rev), remove(&leader.key));
    let response = transact(&gateway, request).await?;
    Ok(pb::ResignResponse { header: Some(gateway.header(response.revision)) })
}

/// The leader, if there is one, and the revision of the store.
async fn first(gateway: &Gateway, name: &Bytes) -> Result<(Option<KeyValue>, Revision), Status> {
    let request = RangeRequest {
        range: members(name),
        limit: 1,
        sort_order: SortOrder::Ascend,
        sort_target: SortTarget::Create,
        ..RangeRequest::default()
    };
    let mut response = gateway.range(request).await?;
    Ok((response.kvs.pop(), response.revision))
}

fn response(gateway: &Gateway, leader: KeyValue, revision: Revision) -> pb::LeaderResponse {
    pb::LeaderResponse { header: Some(gateway.header(revision)), kv: Some(key_value(leader)) }
}

pub(super) async fn leader(gateway: Arc<Gateway>, request: pb::LeaderRequest) -> Result<pb::LeaderResponse, Status> {
    let (leader, revision) = first(&gateway, &request.name).await?;
    let leader = leader.ok_or_else(|| Status::unknown("election: no leader"))?;
    Ok(response(&gateway, leader, revision))
}

/// Tells all that leaders say, until the client is gone.
pub(super) fn observe(
    gateway: Arc<Gateway>,
    mut requests: Streaming<pb::LeaderRequest>,
) -> impl Stream<Item = Result<Encoded, Status>> {
    let (answers, stream) = Outlet::open(gateway.stream_answers.clone());
    tokio::spawn(async move {
        let told = async {
            let request = requests.message().await?.unwrap_or_default();
            loop {
                tell(&gateway, &request.name, &answers).await?;
            }
        };
        answers.serve(told).await;
    });
    stream
}

/// Tells what one leader says, until it is not the leader any more.
async fn tell(gateway: &Gateway, name: &Bytes, answers: &Outlet) -> Result<(), Status> {
    answers.keeps_up().await;
    let (leader, revision) = first(gateway, name).await?;
    let Some(leader) = leader else {
        // Without this wait the caller would read an empty election again and again.
        Follower::new(gateway, members(name), revision)?.next().await?;
        return Ok(());
    };
    let mut follower = Follower::new(gateway, KeyRange::one(leader.key.clone()), revision)?;
    answers.send(response(gateway, leader, revision)).await;
    loop {
        // A client that does not read must not keep a batch of events in memory.
        answers.keeps_up().await;
        let Some(events) = follower.next().await? else { return Ok(()) };
        let end = events.iter().position(|event| event.kind == EventKind::Delete || is_unreadable(event));
        let (said, rest) = events.split_at(end.unwrap_or(events.len()));
        let said: Vec<_> = said.iter().map(|it| response(gateway, it.kv.clone(), it.kv.mod_revision)).collect();
        let room = answers.reserve(said.iter().map(Message::encoded_len).sum()).await;
        answers.send_in(room, Encoded::all(said.into_iter()));
        match rest.first().map(|event| event.kind) {
            Some(EventKind::Delete) => return Ok(()),
            Some(EventKind::Put) => return Err(unanswered(BackendError::Unreadable)),
            None => {}
        }
    }
}
