//! Calls about keys.

use super::framing::Encoded;
use crate::api::etcdserverpb as pb;
use crate::gateway::{Gateway, unexpected};
use crate::ranges::Consistency;
use crate::{requests, responses};
use std::sync::Arc;
use synod_etcd::{Answer, Operation, Revision};
use tonic::Status;

/// The number of the field `kvs` in a range's response.
const KVS: u32 = 2;

pub(super) async fn range(gateway: Arc<Gateway>, request: pb::RangeRequest) -> Result<Encoded, Status> {
    let (mut response, share) = gateway.range_with(Consistency::of(&request), requests::range(request)?).await?;
    let header = gateway.header(response.revision);
    let Some(share) = share else { return Ok(responses::range(response, header).into()) };
    // Only a long range has a share. Its keys are encoded apart from the rest, so that other calls go on meanwhile.
    let kvs = std::mem::take(&mut response.kvs).into_iter().map(responses::key_value);
    Encoded::long(responses::range(response, header), KVS, kvs, share).await
}

pub(super) async fn put(gateway: Arc<Gateway>, request: pb::PutRequest) -> Result<pb::PutResponse, Status> {
    match gateway.change(Operation::Put(requests::put(request))).await? {
        Answer::Put(response) => {
            let header = gateway.header(response.revision);
            Ok(responses::put(response, header))
        }
        _ => Err(unexpected()),
    }
}

pub(super) async fn delete_range(
    gateway: Arc<Gateway>,
    request: pb::DeleteRangeRequest,
) -> Result<pb::DeleteRangeResponse, Status> {
    match gateway.change(Operation::DeleteRange(requests::delete_range(request))).await? {
        Answer::DeleteRange(response) => {
            let header = gateway.header(response.revision);
            Ok(responses::delete_range(response, header))
        }
        _ => Err(unexpected()),
    }
}

pub(super) async fn txn(gateway: Arc<Gateway>, request: pb::TxnRequest) -> Result<pb::TxnResponse, Status> {
    match gateway.change(Operation::Txn(requests::txn(request)?)).await? {
        Answer::Txn(response) => {
            let header = gateway.header(response.revision);
            Ok(responses::txn(response, header))
        }
        _ => Err(unexpected()),
    }
}

pub(super) async fn compact(
    gateway: Arc<Gateway>,
    request: pb::CompactionRequest,
) -> Result<pb::CompactionResponse, Status> {
    let revision = gateway.compact(Revision::new(request.revision)).await?;
    if request.physical {
        gateway.sweep().await?;
    }
    Ok(pb::CompactionResponse { header: Some(gateway.header(revision)) })
}
