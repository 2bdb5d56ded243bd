//! What a server answers.

use tonic::Code;

use crate::api::{etcdserverpb as pb, mvccpb};
use pb::response_op::Response;

/// An answer.
#[derive(Clone, Debug, PartialEq)]
pub(crate) enum Answer {
    Refused(Code, String),
    Range(pb::RangeResponse),
    /// All parts of a streamed range as one.
    RangeStream(pb::RangeResponse),
    Put(pb::PutResponse),
    DeleteRange(pb::DeleteRangeResponse),
    Txn(pb::TxnResponse),
    Compact(pb::CompactionResponse),
    Grant(pb::LeaseGrantResponse),
    Revoke(pb::LeaseRevokeResponse),
    TimeToLive(pb::LeaseTimeToLiveResponse),
    Leases(pb::LeaseLeasesResponse),
    Hash(pb::HashKvResponse),
    /// All answers of a watch as one.
    Watch(pb::WatchResponse),
}

impl Answer {
    /// What kind of answer it is, or why there is none.
    pub(crate) fn name(&self) -> &str {
        match self {
            Self::Refused(_, text) => text,
            Self::Range(_) => "range",
            Self::RangeStream(_) => "streamed range",
            Self::Put(_) => "put",
            Self::DeleteRange(_) => "deletion",
            Self::Txn(it) if it.succeeded => "txn that succeeds",
            Self::Txn(_) => "txn that fails",
            Self::Compact(_) => "compaction",
            Self::Grant(_) => "grant",
            Self::Revoke(_) => "revocation",
            Self::TimeToLive(_) => "time to live",
            Self::Leases(_) => "leases",
            Self::Hash(_) => "hash",
            Self::Watch(it) if it.canceled => "watch that is canceled",
            Self::Watch(_) => "watch",
        }
    }

    /// Whether it has made a new revision. That of a revocation depends on the keys that the lease had.
    pub(crate) fn has_written(&self) -> bool {
        match self {
            Self::Put(_) => true,
            Self::DeleteRange(it) => it.deleted > 0,
            Self::Txn(it) => txn_has_written(it),
            Self::Refused(..) | Self::Range(_) | Self::RangeStream(_) | Self::Compact(_) | Self::Hash(_) => false,
            Self::Watch(_) | Self::Grant(_) | Self::Revoke(_) | Self::TimeToLive(_) | Self::Leases(_) => false,
        }
    }

    /// All headers, the outermost first.
    pub(crate) fn headers(&mut self) -> Vec<&mut pb::ResponseHeader> {
        let header = match self {
            Self::Refused(..) => return Vec::new(),
            Self::Txn(it) => return txn_headers(it),
            Self::Range(it) | Self::RangeStream(it) => &mut it.header,
            Self::Put(it) => &mut it.header,
            Self::DeleteRange(it) => &mut it.header,
            Self::Compact(it) => &mut it.header,
            Self::Grant(it) => &mut it.header,
            Self::Revoke(it) => &mut it.header,
            Self::TimeToLive(it) => &mut it.header,
            Self::Leases(it) => &mut it.header,
            Self::Hash(it) => &mut it.header,
            Self::Watch(it) => &mut it.header,
        };
        header.iter_mut().collect()
    }

    /// All keys with what they have or had.
    pub(crate) fn key_values(&mut self) -> Vec<&mut mvccpb::KeyValue> {
        match self {
            Self::Range(it) | Self::RangeStream(it) => it.kvs.iter_mut().collect(),
            Self::Put(it) => it.prev_kv.iter_mut().collect(),
            Self::DeleteRange(it) => it.prev_kvs.iter_mut().collect(),
            Self::Txn(it) => txn_key_values(it),
            Self::Watch(it) => {
                it.events.iter_mut().flat_map(|event| event.kv.iter_mut().chain(&mut event.prev_kv)).collect()
            }
            Self::Refused(..) | Self::Compact(_) | Self::Hash(_) => Vec::new(),
            Self::Grant(_) | Self::Revoke(_) | Self::TimeToLive(_) | Self::Leases(_) => Vec::new(),
        }
    }
}

fn txn_has_written(txn: &pb::TxnResponse) -> bool {
    txn.responses.iter().any(|response| match &response.response {
        Some(Response::ResponsePut(_)) => true,
        Some(Response::ResponseDeleteRange(it)) => it.deleted > 0,
        Some(Response::ResponseTxn(it)) => txn_has_written(it),
        Some(Response::ResponseRange(_)) | None => false,
    })
}

fn txn_headers(txn: &mut pb::TxnResponse) -> Vec<&mut pb::ResponseHeader> {
    let inner = txn.responses.iter_mut().filter_map(|response| response.response.as_mut());
    let inner = inner.flat_map(|response| match response {
        Response::ResponseRange(it) => it.header.iter_mut().collect(),
        Response::ResponsePut(it) => it.header.iter_mut().collect(),
        Response::ResponseDeleteRange(it) => it.header.iter_mut().collect(),
        Response::ResponseTxn(it) => txn_headers(it),
    });
    txn.header.iter_mut().chain(inner).collect()
}

fn txn_key_values(txn: &mut pb::TxnResponse) -> Vec<&mut mvccpb::KeyValue> {
    let inner = txn.responses.iter_mut().filter_map(|response| response.response.as_mut());
    let inner = inner.flat_map(|response| match response {
        Response::ResponseRange(it) => it.kvs.iter_mut().collect(),
        Response::ResponsePut(it) => it.prev_kv.iter_mut().collect(),
        Response::ResponseDeleteRange(it) => it.prev_kvs.iter_mut().collect(),
        Response::ResponseTxn(it) => txn_key_values(it),
    });
    inner.collect()
}
