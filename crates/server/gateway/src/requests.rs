//! Translates what clients ask into operations of the store.

use crate::api::etcdserverpb as pb;
use pb::compare::{CompareTarget as Target, TargetUnion};
use pb::request_op::Request;
use synod_etcd::{
    Compare, CompareResult, CompareTarget, DeleteRangeRequest, KeyRange, LeaseId, PutRequest, RangeRequest, RequestOp,
    Revision, SortOrder, SortTarget, TxnRequest, Version,
};
use tonic::Status;

/// A value that the protocol does not define.
fn undefined(what: &str, value: i32) -> Status {
    Status::invalid_argument(format!("synod: there is no {what} {value}"))
}

pub(crate) fn range(request: pb::RangeRequest) -> Result<RangeRequest, Status> {
    let invalid_sort = |_| Status::invalid_argument("etcdserver: invalid sort option");
    let sort_order = pb::range_request::SortOrder::try_from(request.sort_order).map_err(invalid_sort)?;
    let sort_target = pb::range_request::SortTarget::try_from(request.sort_target).map_err(invalid_sort)?;
    Ok(RangeRequest {
        range: KeyRange { key: request.key, range_end: request.range_end },
        // A negative limit is none, as in etcd.
        limit: u64::try_from(request.limit).unwrap_or(0),
        revision: Revision::new(request.revision),
        sort_order: match sort_order {
            pb::range_request::SortOrder::None => SortOrder::None,
            pb::range_request::SortOrder::Ascend => SortOrder::Ascend,
            pb::range_request::SortOrder::Descend => SortOrder::Descend,
        },
        sort_target: match sort_target {
            pb::range_request::SortTarget::Key => SortTarget::Key,
            pb::range_request::SortTarget::Version => SortTarget::Version,
            pb::range_request::SortTarget::Create => SortTarget::Create,
            pb::range_request::SortTarget::Mod => SortTarget::Mod,
            pb::range_request::SortTarget::Value => SortTarget::Value,
        },
        keys_only: request.keys_only,
        count_only: request.count_only,
        min_mod_revision: Revision::new(request.min_mod_revision),
        max_mod_revision: Revision::new(request.max_mod_revision),
        min_create_revision: Revision::new(request.min_create_revision),
        max_create_revision: Revision::new(request.max_create_revision),
    })
}

pub(crate) fn put(request: pb::PutRequest) -> PutRequest {
    PutRequest {
        key: request.key,
        value: request.value,
        lease: LeaseId::new(request.lease),
        prev_kv: request.prev_kv,
        ignore_value: request.ignore_value,
        ignore_lease: request.ignore_lease,
    }
}

pub(crate) fn delete_range(request: pb::DeleteRangeRequest) -> DeleteRangeRequest {
    let range = KeyRange { key: request.key, range_end: request.range_end };
    DeleteRangeRequest { range, prev_kv: request.prev_kv }
}

/// The depth of the transactions inside it is bounded, because their decoder is.
pub(crate) fn txn(request: pb::TxnRequest) -> Result<TxnRequest, Status> {
    let list = |operations: Vec<pb::RequestOp>| operations.into_iter().map(operation).collect::<Result<_, _>>();
    Ok(TxnRequest {
        compare: request.compare.into_iter().map(compare).collect::<Result<_, _>>()?,
        success: list(request.success)?,
        failure: list(request.failure)?,
    })
}

fn operation(operation: pb::RequestOp) -> Result<RequestOp, Status> {
    Ok(match operation.request {
        None => RequestOp::Empty,
        Some(Request::RequestRange(request)) => RequestOp::Range(range(request)?),
        Some(Request::RequestPut(request)) => RequestOp::Put(put(request)),
        Some(Request::RequestDeleteRange(request)) => RequestOp::DeleteRange(delete_range(request)),
        Some(Request::RequestTxn(request)) => RequestOp::Txn(txn(request)?),
    })
}

fn compare(compare: pb::Compare) -> Result<Compare, Status> {
    use pb::compare::CompareResult as Wanted;
    let result = match Wanted::try_from(compare.result).map_err(|_| undefined("comparison", compare.result))? {
        Wanted::Equal => CompareResult::Equal,
        Wanted::Greater => CompareResult::Greater,
        Wanted::Less => CompareResult::Less,
        Wanted::NotEqual => CompareResult::NotEqual,
    };
    // As in etcd, the target decides; a value of another kind counts as none.
    let target = Target::try_from(compare.target).map_err(|_| undefined("comparison target", compare.target))?;
    let target = match (target, compare.target_union) {
        (Target::Version, Some(TargetUnion::Version(version))) => CompareTarget::Version(Version::new(version)),
        (Target::Version, _) => CompareTarget::Version(Version::default()),
        (Target::Create, Some(TargetUnion::CreateRevision(it))) => CompareTarget::Create(Revision::new(it)),
        (Target::Create, _) => CompareTarget::Create(Revision::default()),
        (Target::Mod, Some(TargetUnion::ModRevision(revision))) => CompareTarget::Mod(Revision::new(revision)),
        (Target::Mod, _) => CompareTarget::Mod(Revision::default()),
        (Target::Value, Some(TargetUnion::Value(value))) => CompareTarget::Value(value),
        (Target::Value, _) => CompareTarget::Value(bytes::Bytes::new()),
        (Target::Lease, Some(TargetUnion::Lease(lease))) => CompareTarget::Lease(LeaseId::new(lease)),
        (Target::Lease, _) => CompareTarget::Lease(LeaseId::NONE),
    };
    Ok(Compare { range: KeyRange { key: compare.key, range_end: compare.range_end }, result, target })
}
