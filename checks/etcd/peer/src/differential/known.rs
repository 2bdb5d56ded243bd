//! Intended differences between etcd and the gateway. Each text says what etcd does and what the gateway does, and the
//! table in docs/etcd/clients.md has to quote it verbatim.

use crate::answer::Answer;
use crate::api::etcdserverpb as pb;
use crate::api::mvccpb::{Event, event::EventType};
use crate::request::Request;
use pb::request_op::Request as Inner;
use pb::response_op::Response;

const SORTED: &str = "sorts only the first keys if there is a limit but no order | sorts all";
const HASH: &str =
    "counts forgotten changes in `HashKV` after a compaction, or tells an old checksum | counts what can be read";
const COMPACTED: &str = "cancels a watch from a compacted revision | sends the events that it still has";
const DELETIONS: &str = "leaves deletions at a compacted revision out of a watch from there | sends them";
const PREVIOUS: &str = "now and then leaves `prev_kv` out of the first events of a watch | includes it";
const MISTAKES: &str = "reports one of several errors in a request, depending on its version | \
                        reports the error that etcd 3.6 would report";
const LEASES: &str = "leaves the leases out of a range of keys only, since 3.7 | includes them";
const STREAMED: &str = "sorts each part of a `RangeStream` that has a target for sorting but no order | sends the keys \
                        in key order";

/// Whether a release of etcd is 3.7 or later.
pub(crate) fn is_since_3_7(release: &str) -> bool {
    !["3.4.", "3.5.", "3.6."].iter().any(|earlier| release.starts_with(earlier))
}

/// The intended difference, if any, that explains why this release of etcd and the gateway answer differently.
pub(crate) fn known(release: &str, request: &Request, etcd: &Answer, gateway: &Answer) -> Option<&'static str> {
    if let (Request::Txn(_), Answer::Refused(_, theirs), Answer::Refused(_, ours)) = (request, etcd, gateway) {
        // Of a put in a transaction, 3.7 checks the lease first, and 3.6 the key.
        let is_lease_first = theirs.ends_with("requested lease not found") && ours.ends_with("key not found");
        let is_known = if is_since_3_7(release) { is_lease_first } else { !release.starts_with("3.6.") };
        return is_known.then_some(MISTAKES);
    }
    if let Request::Hash(it) = request {
        let is_compacted = match gateway {
            Answer::Hash(hash) => hash.compact_revision >= 0,
            _ => it.revision > 0,
        };
        return is_compacted.then_some(HASH);
    }
    if is_since_3_7(release) && without_leases(request, gateway) == *etcd {
        return Some(LEASES);
    }
    let is_sorted_in_part = match request {
        Request::RangeStream(range) => return (range.sort_order == 0 && range.sort_target != 0).then_some(STREAMED),
        Request::Range(range) => is_sorted_in_part(range),
        Request::Txn(txn) => has_range(txn, is_sorted_in_part),
        Request::Put(_) | Request::DeleteRange(_) | Request::Compact(_) | Request::Hash(_) => false,
        Request::Grant(_) | Request::Revoke(_) | Request::TimeToLive(_) | Request::Leases(_) => false,
    };
    is_sorted_in_part.then_some(SORTED)
}

/// Like [`known`], for a watch.
pub(crate) fn known_of_watch(
    request: &pb::WatchCreateRequest,
    etcd: &Answer,
    gateway: &Answer,
) -> Option<&'static str> {
    let (Answer::Watch(etcd), Answer::Watch(gateway)) = (etcd, gateway) else { return None };
    if etcd.compact_revision != 0 && gateway.compact_revision == 0 {
        return Some(COMPACTED);
    }
    // etcd starts a watch before it notes the option `prev_kv`, so its first response can come in between.
    let bare = etcd.events.iter().take_while(|event| event.prev_kv.is_none()).count();
    let mut raced = gateway.clone();
    let has_past = |event: &&mut Event| event.kv.as_ref().is_some_and(|kv| kv.version != 1);
    for event in raced.events.iter_mut().take(bare).filter(has_past) {
        event.prev_kv = None;
    }
    if request.prev_kv && raced == *etcd {
        return Some(PREVIOUS);
    }
    let is_deletion_at_begin = |event: &&Event| {
        let revision = event.kv.as_ref().map(|kv| kv.mod_revision);
        event.r#type() == EventType::Delete && revision == Some(request.start_revision)
    };
    let others = gateway.events.iter().filter(|event| !is_deletion_at_begin(event));
    (etcd.events.len() < gateway.events.len() && others.eq(&etcd.events)).then_some(DELETIONS)
}

/// An answer without the leases in those ranges that etcd 3.7 reads from its index alone.
fn without_leases(request: &Request, answer: &Answer) -> Answer {
    let mut answer = answer.clone();
    match (request, &mut answer) {
        (Request::Range(asked), Answer::Range(it)) | (Request::RangeStream(asked), Answer::RangeStream(it)) => {
            drop_leases_of_range(asked, it);
        }
        (Request::Txn(asked), Answer::Txn(it)) => drop_leases_of_txn(asked, it),
        _ => {}
    }
    answer
}

fn drop_leases_of_range(asked: &pb::RangeRequest, answer: &mut pb::RangeResponse) {
    if asked.keys_only && asked.sort_target() != pb::range_request::SortTarget::Value {
        for kv in &mut answer.kvs {
            kv.lease = 0;
        }
    }
}

fn drop_leases_of_txn(asked: &pb::TxnRequest, answer: &mut pb::TxnResponse) {
    let branch = if answer.succeeded { &asked.success } else { &asked.failure };
    for (asked, answer) in branch.iter().zip(&mut answer.responses) {
        match (&asked.request, &mut answer.response) {
            (Some(Inner::RequestRange(asked)), Some(Response::ResponseRange(it))) => drop_leases_of_range(asked, it),
            (Some(Inner::RequestTxn(asked)), Some(Response::ResponseTxn(it))) => drop_leases_of_txn(asked, it),
            _ => {}
        }
    }
}

fn is_sorted_in_part(range: &pb::RangeRequest) -> bool {
    range.limit > 0 && range.sort_order == 0 && range.sort_target != 0
}

fn has_range(txn: &pb::TxnRequest, is_wanted: fn(&pb::RangeRequest) -> bool) -> bool {
    txn.success.iter().chain(&txn.failure).any(|operation| match &operation.request {
        Some(Inner::RequestRange(range)) => is_wanted(range),
        Some(Inner::RequestTxn(txn)) => has_range(txn, is_wanted),
        Some(Inner::RequestPut(_) | Inner::RequestDeleteRange(_)) | None => false,
    })
}
