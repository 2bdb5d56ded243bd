//! What both servers are asked.

use tonic::Status;

use crate::answer::Answer;
use crate::api::etcdserverpb as pb;
use crate::store::Store;
use pb::compare::TargetUnion;
use pb::request_op::Request as Inner;

/// A request. Its revisions are those that [`Side`](crate::side::Side) translates.
#[derive(Clone, Debug)]
pub(crate) enum Request {
    Range(pb::RangeRequest),
    /// A range that etcd sends in parts, since 3.7.
    RangeStream(pb::RangeRequest),
    Put(pb::PutRequest),
    DeleteRange(pb::DeleteRangeRequest),
    Txn(pb::TxnRequest),
    Compact(pb::CompactionRequest),
    Grant(pb::LeaseGrantRequest),
    Revoke(pb::LeaseRevokeRequest),
    TimeToLive(pb::LeaseTimeToLiveRequest),
    Leases(pb::LeaseLeasesRequest),
    Hash(pb::HashKvRequest),
}

impl Request {
    /// Asks a server.
    pub(crate) async fn ask(self, store: &Store) -> Result<Answer, Status> {
        Ok(match self {
            Self::Range(it) => Answer::Range(store.call("/etcdserverpb.KV/Range", it).await?),
            Self::RangeStream(it) => Answer::RangeStream(store.range_stream(it).await?),
            Self::Put(it) => Answer::Put(store.call("/etcdserverpb.KV/Put", it).await?),
            Self::DeleteRange(it) => Answer::DeleteRange(store.call("/etcdserverpb.KV/DeleteRange", it).await?),
            Self::Txn(it) => Answer::Txn(store.call("/etcdserverpb.KV/Txn", it).await?),
            Self::Compact(it) => Answer::Compact(store.call("/etcdserverpb.KV/Compact", it).await?),
            Self::Grant(it) => Answer::Grant(store.call("/etcdserverpb.Lease/LeaseGrant", it).await?),
            Self::Revoke(it) => Answer::Revoke(store.call("/etcdserverpb.Lease/LeaseRevoke", it).await?),
            Self::TimeToLive(it) => Answer::TimeToLive(store.call("/etcdserverpb.Lease/LeaseTimeToLive", it).await?),
            Self::Leases(it) => Answer::Leases(store.call("/etcdserverpb.Lease/LeaseLeases", it).await?),
            Self::Hash(it) => Answer::Hash(store.call("/etcdserverpb.Maintenance/HashKV", it).await?),
        })
    }

    /// Changes each revision in it.
    pub(crate) fn change_revisions(&mut self, change: &dyn Fn(&mut i64)) {
        match self {
            Self::Range(it) | Self::RangeStream(it) => change_range(it, change),
            Self::Txn(it) => change_txn(it, change),
            Self::Compact(it) => change(&mut it.revision),
            Self::Hash(it) => change(&mut it.revision),
            Self::Put(_)
            | Self::DeleteRange(_)
            | Self::Grant(_)
            | Self::Revoke(_)
            | Self::TimeToLive(_)
            | Self::Leases(_) => {}
        }
    }
}

fn change_range(range: &mut pb::RangeRequest, change: &dyn Fn(&mut i64)) {
    change(&mut range.revision);
    change(&mut range.min_mod_revision);
    change(&mut range.max_mod_revision);
    change(&mut range.min_create_revision);
    change(&mut range.max_create_revision);
}

fn change_txn(txn: &mut pb::TxnRequest, change: &dyn Fn(&mut i64)) {
    for compare in &mut txn.compare {
        if let Some(TargetUnion::CreateRevision(revision) | TargetUnion::ModRevision(revision)) =
            &mut compare.target_union
        {
            change(revision);
        }
    }
    for operation in txn.success.iter_mut().chain(&mut txn.failure) {
        match &mut operation.request {
            Some(Inner::RequestRange(it)) => change_range(it, change),
            Some(Inner::RequestTxn(it)) => change_txn(it, change),
            Some(Inner::RequestPut(_) | Inner::RequestDeleteRange(_)) | None => {}
        }
    }
}
