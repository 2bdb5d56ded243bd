//! Locks: a queue of keys below a name. Whose key is the oldest has the lock.
//!
//! It is the queue that etcd's client libraries make by themselves, with the same keys, so that both can be mixed.
//!
//! All calls with one lease share one key, at whichever gateways they arrive. A call that is abandoned takes the key
//! out of the queue, but only if no other call can have been granted it. The store decides that in the transaction that
//! deletes the key, so it does not matter how late that transaction comes. `docs/auditing/locks.md` has the argument.

use crate::api::v3lockpb as pb;
use crate::gateway::{Gateway, unexpected};
use crate::responses::server_stopped;
use crate::watches::Follower;
use bytes::Bytes;
use std::sync::Arc;
use synod_etcd::{
    Answer, Compare, CompareResult, CompareTarget, DeleteRangeRequest, EventKind, KeyRange, LeaseId, Operation,
    PutRequest, RangeRequest, RangeResponse, RequestOp, ResponseOp, Revision, Seconds, SortOrder, SortTarget,
    TxnRequest, TxnResponse,
};
use tonic::Status;

/// How long an entry of a queue lasts if its client has named no lease.
const TTL: Seconds = Seconds::new(60);

/// One call's place in a queue. It is [withdrawn](Self::withdrawal) when this is dropped, unless it is kept.
pub(super) struct QueueEntry {
    gateway: Arc<Gateway>,
    name: Bytes,
    pub(super) key: Bytes,
    pub(super) created: Revision,
    /// The revision at which this call has written the key. It is `created` unless the key was there already.
    joined: Revision,
    pub(super) lease: LeaseId,
    is_kept: bool,
}

impl Drop for QueueEntry {
    fn drop(&mut self) {
        if !self.is_kept {
            let gateway = self.gateway.clone();
            let withdrawal = self.withdrawal();
            // If this fails, the key stays until its lease ends.
            tokio::spawn(async move { transact(&gateway, withdrawal).await });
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
    if_key_has(key, CompareTarget::Create(created), then)
}

fn if_key_has(key: &Bytes, target: CompareTarget, then: RequestOp) -> TxnRequest {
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

/// Writes a key whether it exists or not, and reads it back. Without a value, a key that exists keeps its own.
fn joining(key: &Bytes, lease: LeaseId, value: Option<Bytes>) -> TxnRequest {
    let put = PutRequest { key: key.clone(), lease, ..PutRequest::default() };
    let read = RangeRequest { range: KeyRange::one(key.clone()), keys_only: true, ..RangeRequest::default() };
    let steps = |put| vec![RequestOp::Put(put), RequestOp::Range(read.clone())];
    match value {
        Some(value) => TxnRequest { success: steps(PutRequest { value, ..put }), ..TxnRequest::default() },
        None => {
            let target = CompareTarget::Create(Revision::default());
            let is_absent = Compare { range: KeyRange::one(key.clone()), result: CompareResult::Equal, target };
            let keeping = PutRequest { ignore_value: true, ..put.clone() };
            TxnRequest { compare: vec![is_absent], success: steps(put), failure: steps(keeping) }
        }
    }
}

impl QueueEntry {
    /// Joins the queue. If this lease has a key there already, the call takes that key over, with its place.
    pub(super) async fn join(
        gateway: Arc<Gateway>,
        name: Bytes,
        lease: LeaseId,
        value: Option<Bytes>,
    ) -> Result<Self, Status> {
        let lease = if lease == LeaseId::NONE {
            let grant = Operation::LeaseGrant { id: LeaseId::NONE, ttl: TTL };
            let Answer::LeaseGrant { id, .. } = gateway.call(grant).await? else { return Err(unexpected()) };
            id
        } else {
            lease
        };
        // A blocking call has given its turn back, so the write takes one of its own.
        let turn = gateway.calls.clone().acquire_owned().await.expect("nobody closes it");
        // The task outlasts a call that is abandoned meanwhile, because only the answer says what to withdraw.
        let task = tokio::spawn(async move {
            let _turn = turn;
            Self::write(gateway, name, lease, value).await
        });
        task.await.map_err(|_| server_stopped())?
    }

    async fn write(gateway: Arc<Gateway>, name: Bytes, lease: LeaseId, value: Option<Bytes>) -> Result<Self, Status> {
        let key = Bytes::from([&name, format!("/{:x}", lease.get()).as_bytes()].concat());
        let response = transact(&gateway, joining(&key, lease, value)).await?;
        let Some(ResponseOp::Range(read)) = response.responses.last() else { return Err(unexpected()) };
        let kv = read.kvs.first().ok_or_else(unexpected)?;
        Ok(Self { gateway, name, key, created: kv.create_revision, joined: kv.mod_revision, lease, is_kept: false })
    }

    /// Deletes the key unless another call may have been granted it, or has taken it over.
    fn withdrawal(&self) -> TxnRequest {
        let deletion = if self.joined == self.created {
            remove(&self.key)
        } else {
            // An earlier call may have been granted the key, but only if no older key is left.
            let target = CompareTarget::Create(self.before());
            let is_oldest = Compare { range: members(&self.name), result: CompareResult::Greater, target };
            let failure = vec![remove(&self.key)];
            RequestOp::Txn(TxnRequest { compare: vec![is_oldest], success: Vec::new(), failure })
        };
        // Each later call has written the key again.
        if_key_has(&self.key, CompareTarget::Mod(self.joined), deletion)
    }

    /// The last revision at which an older key can have been created.
    fn before(&self) -> Revision {
        Revision::new(self.created.get() - 1)
    }

    /// Waits until this entry is the oldest, and returns a revision at which it was. None if it has left the queue
    /// meanwhile, mostly because its lease has ended.
    pub(super) async fn wait(&self) -> Result<Option<Revision>, Status> {
        // The own key is read afterwards, because its lease may end during the wait.
        self.wait_for_older().await?;
        let range = KeyRange::one(self.key.clone());
        let own = self.gateway.range(RangeRequest { range, keys_only: true, ..RangeRequest::default() }).await?;
        // A key of the same name that was created later is another entry, further back in the queue.
        Ok(own.kvs.iter().any(|kv| kv.create_revision == self.created).then_some(own.revision))
    }

    /// Waits until all older keys are deleted.
    async fn wait_for_older(&self) -> Result<(), Status> {
        let older = RangeRequest {
            range: members(&self.name),
            limit: 1,
            // The value of the other entry may be one that cannot be decrypted.
            keys_only: true,
            sort_order: SortOrder::Descend,
            sort_target: SortTarget::Create,
            max_create_revision: self.before(),
            ..RangeRequest::default()
        };
        loop {
            let RangeResponse { revision, mut kvs, .. } = self.gateway.range(older.clone()).await?;
            let Some(last) = kvs.pop() else { return Ok(()) };
            // The follower begins at the revision of the read, so a deletion between the two is not missed.
            let mut follower = Follower::new(&self.gateway, KeyRange::one(last.key), revision)?;
            while let Some(events) = follower.next().await? {
                // That entry may have left without ever being the oldest, so the queue has to be read again.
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

pub(crate) async fn lock(gateway: Arc<Gateway>, request: pb::LockRequest) -> Result<pb::LockResponse, Status> {
    let entry = QueueEntry::join(gateway.clone(), request.name, LeaseId::new(request.lease), None).await?;
    let revision = entry.wait().await?.ok_or_else(|| Status::unknown("mutex: session is expired"))?;
    let key = entry.key.clone();
    entry.keep();
    Ok(pb::LockResponse { header: Some(gateway.header(revision)), key })
}

pub(crate) async fn unlock(gateway: Arc<Gateway>, request: pb::UnlockRequest) -> Result<pb::UnlockResponse, Status> {
    let range = KeyRange::one(request.key);
    match gateway.change(Operation::DeleteRange(DeleteRangeRequest { range, prev_kv: false })).await? {
        Answer::DeleteRange(response) => Ok(pb::UnlockResponse { header: Some(gateway.header(response.revision)) }),
        _ => Err(unexpected()),
    }
}
