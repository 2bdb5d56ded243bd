//! Locks: a queue of keys below a name. Whose key is the oldest has the lock.
//!
//! It is the queue that etcd's client libraries make by themselves, with the same keys, so that both can be mixed.

use crate::api::v3lockpb as pb;
use crate::gateway::{Gateway, unexpected};
use crate::watches::Follower;
use bytes::Bytes;
use std::sync::Arc;
use synod_etcd::{
    Answer, Compare, CompareResult, CompareTarget, DeleteRangeRequest, EventKind, KeyRange, KeyValue, LeaseId,
    Operation, PutRequest, RangeRequest, RangeResponse, RequestOp, ResponseOp, Revision, Seconds, SortOrder,
    SortTarget, TxnRequest, TxnResponse,
};
use tonic::Status;

/// How long an entry of a queue lasts if its client has named no lease.
const TTL: Seconds = Seconds::new(60);

/// A key in a queue. It is deleted when this is dropped, unless it is kept.
pub(super) struct QueueEntry {
    gateway: Arc<Gateway>,
    pub(super) key: Bytes,
    pub(super) created: Revision,
    pub(super) lease: LeaseId,
    is_kept: bool,
}

impl Drop for QueueEntry {
    fn drop(&mut self) {
        if !self.is_kept {
            // The client has gone while it waited. If this fails, the lease ends some time.
            let (gateway, request) = (self.gateway.clone(), if_created(&self.key, self.created, remove(&self.key)));
            tokio::spawn(async move { gateway.change(Operation::Txn(request)).await });
        }
    }
}

/// All keys of a queue.
pub(super) fn members(name: &Bytes) -> KeyRange {
    // The byte after the slash is "0".
    KeyRange { key: [name, &b"/"[..]].concat().into(), range_end: [name, &b"0"[..]].concat().into() }
}

/// What is done if a key is still the one that was created at this revision.
pub(super) fn if_created(key: &Bytes, created: Revision, then: RequestOp) -> TxnRequest {
    let target = CompareTarget::Create(created);
    let compare = Compare { range: KeyRange::one(key.clone()), result: CompareResult::Equal, target };
    TxnRequest { compare: vec![compare], success: vec![then], failure: Vec::new() }
}

pub(super) fn remove(key: &Bytes) -> RequestOp {
    RequestOp::DeleteRange(DeleteRangeRequest { range: KeyRange::one(key.clone()), prev_kv: false })
}

pub(super) async fn transact(gateway: &Gateway, request: TxnRequest) -> Result<TxnResponse, Status> {
    match gateway.change(Operation::Txn(request)).await? {
        Answer::Txn(response) => Ok(response),
        _ => Err(unexpected()),
    }
}

impl QueueEntry {
    /// Joins the queue. If this lease has an entry already, that entry is used, and its key and value are returned.
    pub(super) async fn join(
        gateway: Arc<Gateway>,
        name: &Bytes,
        lease: LeaseId,
        value: Bytes,
    ) -> Result<(Self, Option<KeyValue>), Status> {
        let lease = if lease == LeaseId::NONE {
            let grant = Operation::LeaseGrant { id: LeaseId::NONE, ttl: TTL };
            let Answer::LeaseGrant { id, .. } = gateway.call(grant).await? else { return Err(unexpected()) };
            id
        } else {
            lease
        };
        let key = Bytes::from([name, format!("/{:x}", lease.get()).as_bytes()].concat());
        let put = PutRequest { key: key.clone(), value, lease, ..PutRequest::default() };
        let read = RangeRequest { range: KeyRange::one(key.clone()), ..RangeRequest::default() };
        let mut request = if_created(&key, Revision::default(), RequestOp::Put(put));
        request.failure.push(RequestOp::Range(read));
        let mut response = transact(&gateway, request).await?;
        let before = match response.responses.pop() {
            Some(ResponseOp::Range(mut response)) => response.kvs.pop(),
            _ => None,
        };
        let created = before.as_ref().map_or(response.revision, |kv| kv.create_revision);
        Ok((Self { gateway, key, created, lease, is_kept: false }, before))
    }

    /// Waits until this entry is the oldest, and returns a revision at which it was. None if it has left the queue
    /// meanwhile, mostly because its lease has ended.
    pub(super) async fn wait(&self, name: &Bytes) -> Result<Option<Revision>, Status> {
        self.wait_for_older(name).await?;
        let range = KeyRange::one(self.key.clone());
        let own = self.gateway.range(RangeRequest { range, keys_only: true, ..RangeRequest::default() }).await?;
        // A key of the same name that was created later is another entry, further back in the queue.
        Ok(own.kvs.iter().any(|kv| kv.create_revision == self.created).then_some(own.revision))
    }

    /// Waits until all older keys are deleted.
    async fn wait_for_older(&self, name: &Bytes) -> Result<(), Status> {
        let older = RangeRequest {
            range: members(name),
            limit: 1,
            // The value of the other entry may be one that cannot be decrypted.
            keys_only: true,
            sort_order: SortOrder::Descend,
            sort_target: SortTarget::Create,
            max_create_revision: Revision::new(self.created.get() - 1),
            ..RangeRequest::default()
        };
        loop {
            let RangeResponse { revision, mut kvs, .. } = self.gateway.range(older.clone()).await?;
            let Some(last) = kvs.pop() else { return Ok(()) };
            let mut follower = Follower::new(&self.gateway, KeyRange::one(last.key), revision)?;
            while let Some(events) = follower.next().await? {
                if events.iter().any(|event| event.kind == EventKind::Delete) {
                    break;
                }
            }
        }
    }

    /// Leaves the key to the client.
    pub(super) fn keep(mut self) {
        self.is_kept = true;
    }
}

pub(super) async fn lock(gateway: Arc<Gateway>, request: pb::LockRequest) -> Result<pb::LockResponse, Status> {
    let (entry, _) =
        QueueEntry::join(gateway.clone(), &request.name, LeaseId::new(request.lease), Bytes::new()).await?;
    let revision = entry.wait(&request.name).await?.ok_or_else(|| Status::unknown("mutex: session is expired"))?;
    let key = entry.key.clone();
    entry.keep();
    Ok(pb::LockResponse { header: Some(gateway.header(revision)), key })
}

pub(super) async fn unlock(gateway: Arc<Gateway>, request: pb::UnlockRequest) -> Result<pb::UnlockResponse, Status> {
    let range = KeyRange::one(request.key);
    match gateway.change(Operation::DeleteRange(DeleteRangeRequest { range, prev_kv: false })).await? {
        Answer::DeleteRange(response) => Ok(pb::UnlockResponse { header: Some(gateway.header(response.revision)) }),
        _ => Err(unexpected()),
    }
}
