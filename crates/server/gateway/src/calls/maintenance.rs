//! Calls that compare whole stores.

use crate::api::etcdserverpb as pb;
use crate::gateway::{Gateway, unexpected};
use std::sync::Arc;
use synod_etcd::{Answer, HashRequest, HashResponse, Operation, Revision};
use tonic::Status;

/// The checksum of the current revision. That of etcd is about its file, and differs from member to member.
pub(super) async fn hash(gateway: Arc<Gateway>, _: pb::HashRequest) -> Result<pb::HashResponse, Status> {
    let HashResponse { revision, hash, .. } = checksum(&gateway, Revision::default()).await?;
    Ok(pb::HashResponse { header: Some(gateway.header(revision)), hash })
}

pub(super) async fn hash_kv(gateway: Arc<Gateway>, request: pb::HashKvRequest) -> Result<pb::HashKvResponse, Status> {
    let response = checksum(&gateway, Revision::new(request.revision)).await?;
    Ok(pb::HashKvResponse {
        header: Some(gateway.header(response.revision)),
        hash: response.hash,
        compact_revision: response.compact_revision.get(),
        hash_revision: response.hash_revision.get(),
    })
}

/// Computes a checksum in as many operations as it takes. It begins anew if the store is compacted meanwhile.
async fn checksum(gateway: &Gateway, revision: Revision) -> Result<HashResponse, Status> {
    let first = HashRequest { revision, ..HashRequest::default() };
    let mut request = first;
    let mut compacted = None;
    loop {
        let Answer::Hash(response) = gateway.call(Operation::Hash(request)).await? else { return Err(unexpected()) };
        if *compacted.get_or_insert(response.compact_revision) != response.compact_revision {
            request = first;
            compacted = None;
            continue;
        }
        match request.rest(&response) {
            Some(rest) => request = rest,
            None => return Ok(response),
        }
    }
}
