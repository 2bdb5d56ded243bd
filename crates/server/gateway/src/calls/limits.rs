//! The limits that an operator sets below those of the cluster, as etcd counts them.

use crate::Options;
use crate::api::etcdserverpb as pb;
use crate::responses::refused;
use pb::request_op::Request;
use synod_etcd::{Error, MAX_TXN_OPERATIONS};
use tonic::Status;

/// What etcd allows for the wrapping of a request.
pub(crate) const WRAPPING_BYTES: usize = 512 << 10;

/// Bytes of a message from a client, at most. Only requests that write are held to the limit without the wrapping.
pub(crate) fn message_bytes_max(options: &Options) -> usize {
    options.request_bytes_max + WRAPPING_BYTES
}

/// Checks the length of a client's transaction. The gateway's own transactions, such as those of locks, are exempt.
pub(super) fn check_txn(options: &Options, request: &pb::TxnRequest) -> Result<(), Status> {
    // The cluster's own limit is checked with all other mistakes, in etcd's order.
    let is_within = options.txn_operations_max >= MAX_TXN_OPERATIONS || fits(request, options.txn_operations_max);
    if is_within { Ok(()) } else { Err(refused(Error::TooManyOperations)) }
}

/// A nested transaction has what the longest list around it leaves. The decoder has bounded the depth.
fn fits(request: &pb::TxnRequest, most: usize) -> bool {
    let pb::TxnRequest { compare, success, failure } = request;
    let Some(left) = most.checked_sub(compare.len().max(success.len()).max(failure.len())) else { return false };
    success.iter().chain(failure).all(|operation| match &operation.request {
        Some(Request::RequestTxn(nested)) => fits(nested, left),
        Some(Request::RequestRange(_) | Request::RequestPut(_) | Request::RequestDeleteRange(_)) | None => true,
    })
}
