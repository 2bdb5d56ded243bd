//! Calls about keys.

use crate::api::etcdserverpb as pb;
use crate::gateway::{Consistency, Gateway, unexpected};
use crate::memory::Charge;
use crate::{requests, responses};
use std::sync::Arc;
use synod_etcd::{Answer, Operation, Revision};
use tonic::Status;

pub(super) async fn range(
    gateway: Arc<Gateway>,
    request: pb::RangeRequest,
    parts: Option<Charge>,
) -> Result<pb::RangeResponse, Status> {
    let consistency = if request.serializable { Consistency::Serializable } else { Consistency::Linearizable };
    let response = gateway.range_with(consistency, requests::range(request)?, parts).await?;
    let header = gateway.header(response.revision);
    Ok(responses::range(response, header))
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
    let revision = Revision::new(request.revision);
    match gateway.call(Operation::Compact { revision }).await? {
        Answer::Compact { revision } => Ok(pb::CompactionResponse { header: Some(gateway.header(revision)) }),
        _ => Err(unexpected()),
    }
}
