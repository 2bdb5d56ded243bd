//! Translates the answers of the store into what clients expect.

use crate::api::{etcdserverpb as pb, mvccpb};
use crate::backend::BackendError;
use pb::response_op::Response;
use synod_etcd::{
    DeleteRangeResponse, Error, Event, EventKind, KeyValue, PutResponse, RangeResponse, ResponseOp, Revision,
    TxnResponse,
};
use tonic::{Code, Status};

/// The header of an answer inside a transaction, which has nothing but the revision.
fn inner(revision: Revision) -> pb::ResponseHeader {
    pb::ResponseHeader { revision: revision.get(), ..pb::ResponseHeader::default() }
}

/// A count that etcd gives as a signed number.
pub(crate) fn signed(count: u64) -> i64 {
    i64::try_from(count).unwrap_or(i64::MAX)
}

pub(crate) fn key_value(kv: KeyValue) -> mvccpb::KeyValue {
    mvccpb::KeyValue {
        key: kv.key,
        create_revision: kv.create_revision.get(),
        mod_revision: kv.mod_revision.get(),
        version: kv.version.get(),
        value: kv.value,
        lease: kv.lease.get(),
    }
}

pub(crate) fn range(response: RangeResponse, header: pb::ResponseHeader) -> pb::RangeResponse {
    pb::RangeResponse {
        header: Some(header),
        kvs: response.kvs.into_iter().map(key_value).collect(),
        more: response.more,
        count: signed(response.count),
    }
}

pub(crate) fn put(response: PutResponse, header: pb::ResponseHeader) -> pb::PutResponse {
    pb::PutResponse { header: Some(header), prev_kv: response.prev_kv.map(key_value) }
}

pub(crate) fn delete_range(response: DeleteRangeResponse, header: pb::ResponseHeader) -> pb::DeleteRangeResponse {
    pb::DeleteRangeResponse {
        header: Some(header),
        deleted: signed(response.deleted),
        prev_kvs: response.prev_kvs.into_iter().map(key_value).collect(),
    }
}

pub(crate) fn txn(response: TxnResponse, header: pb::ResponseHeader) -> pb::TxnResponse {
    let responses = response.responses.into_iter().map(|response| {
        let response = match response {
            ResponseOp::Range(it) => Response::ResponseRange(range_inside(it)),
            ResponseOp::Put(it) => {
                let header = inner(it.revision);
                Response::ResponsePut(put(it, header))
            }
            ResponseOp::DeleteRange(it) => {
                let header = inner(it.revision);
                Response::ResponseDeleteRange(delete_range(it, header))
            }
            ResponseOp::Txn(it) => {
                let header = inner(it.revision);
                Response::ResponseTxn(txn(it, header))
            }
        };
        pb::ResponseOp { response: Some(response) }
    });
    pb::TxnResponse { header: Some(header), succeeded: response.succeeded, responses: responses.collect() }
}

fn range_inside(response: RangeResponse) -> pb::RangeResponse {
    let header = inner(response.revision);
    range(response, header)
}

pub(crate) fn event(event: Event) -> mvccpb::Event {
    let kind = match event.kind {
        EventKind::Put => mvccpb::event::EventType::Put,
        EventKind::Delete => mvccpb::event::EventType::Delete,
    };
    mvccpb::Event { r#type: kind.into(), kv: Some(key_value(event.kv)), prev_kv: event.prev_kv.map(key_value) }
}

/// The store has refused an operation.
pub(crate) fn refused(error: Error) -> Status {
    Status::new(Code::from_i32(error.code()), error.text())
}

/// Whether a status stands for this refusal of the store.
pub(crate) fn is_refusal(status: &Status, error: Error) -> bool {
    status.message().starts_with(error.text())
}

/// There is no answer. The texts are etcd's, because its clients decide by them whether to try again.
pub(crate) fn unanswered(error: BackendError) -> Status {
    match error {
        BackendError::NoQuorum => no_leader(),
        BackendError::TooLarge => refused(Error::RequestTooLarge),
        BackendError::Unknown => timed_out(),
        BackendError::NotUnderstood
        | BackendError::Behind
        | BackendError::Unreadable
        | BackendError::UnreadableAfterWrite => Status::data_loss(format!("synod: {error}")),
        BackendError::NoSecret(_) | BackendError::NoSecretAfterSending(_) => {
            Status::permission_denied(format!("synod: {error}"))
        }
        BackendError::PlainValueChanged => Status::aborted(format!("synod: {error}")),
        BackendError::SortsEncrypted => Status::invalid_argument(format!("synod: {error}")),
        BackendError::ShutOut => Status::permission_denied(format!("{}: {error}", Error::PermissionDenied.text())),
    }
}

/// The status of a gateway that is stopping. Clients then try another endpoint.
pub(crate) fn server_stopped() -> Status {
    Status::unavailable("etcdserver: server stopped")
}

pub(crate) fn no_leader() -> Status {
    Status::unavailable("etcdserver: no leader")
}

/// Clients do not try again after this, so they do not resume a watch in another history either.
pub(crate) fn behind() -> Status {
    unanswered(BackendError::Behind)
}

pub(crate) fn shut_out() -> Status {
    unanswered(BackendError::ShutOut)
}

pub(crate) fn timed_out() -> Status {
    Status::unavailable("etcdserver: request timed out")
}

/// The replicas went out of reach after a write was sent to them.
pub(crate) fn cut_off() -> Status {
    Status::unavailable("etcdserver: request timed out, possibly due to connection lost")
}
