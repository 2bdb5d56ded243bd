//! Keys and values that etcd's data model takes, and that are too long for the operations of the key-value store.
//!
//! Such an operation is sent in etcd's form. All others keep their own form, of which a receipt proves more.

use super::range::entry;
use crate::failure::{Cause, Failure};
use bytes::Bytes;
use synod_etcd::{
    Compare, CompareResult, CompareTarget, DeleteRangeRequest, KeyRange, MAX_KEY_BYTES, PutRequest, RangeRequest,
    RangeResponse, RequestOp, ResponseOp, TxnRequest, TxnResponse,
};
use synod_kernel::Encode;
use synod_kernel::request::MAX_REQUEST_BYTES;
use synod_kv::{Answer, Expected, Invalid, KeyValue, Operation, Revision};
use synod_stores::name::Store;

/// Refuses an operation that this store would refuse.
pub(super) fn check(store: Store, operation: &Operation) -> Result<(), Failure> {
    let why = match (operation.check(), store) {
        (Ok(()), _) => return Ok(()),
        (Err(Invalid::KeyTooLong { .. } | Invalid::ValueTooLong { .. }), Store::Etcd) => match excess(operation) {
            Some(why) => why,
            None => return Ok(()),
        },
        (Err(why), _) => why.to_string(),
    };
    Err(Failure::new(Cause::Usage, why))
}

/// The limit of etcd's data model that an operation exceeds.
fn excess(operation: &Operation) -> Option<String> {
    let (key_bytes, allowed) = match operation {
        Operation::Put { key, .. }
        | Operation::Get { key }
        | Operation::Delete { key }
        | Operation::CompareAndSwap { key, .. } => (key.len(), MAX_KEY_BYTES),
        // The key after the longest one has one more byte.
        Operation::Range { from, to, .. } => (from.len().max(to.as_ref().map_or(0, Bytes::len)), MAX_KEY_BYTES + 1),
    };
    if key_bytes > allowed {
        return Some(format!("a key of {key_bytes} bytes: at most {MAX_KEY_BYTES}"));
    }
    let bytes = encode(operation)?.len();
    (bytes > MAX_REQUEST_BYTES).then(|| format!("a write of {bytes} bytes with its key: at most {MAX_REQUEST_BYTES}"))
}

/// Whether an answer says that the stored value is too long to be shown in it. Nothing was written then.
pub(super) fn hides_value(answer: &Answer) -> bool {
    matches!(answer, Answer::Invalid(Invalid::ValueTooLong { .. }))
}

/// The operation in etcd's form. None for a range, whose pages are read in that form anyway.
pub(super) fn encode(operation: &Operation) -> Option<Bytes> {
    let get = |key: &Bytes| RangeRequest { range: KeyRange::one(key.clone()), ..RangeRequest::default() };
    let put =
        |key: &Bytes, value: &Bytes| PutRequest { key: key.clone(), value: value.clone(), ..PutRequest::default() };
    let translated = match operation {
        Operation::Get { key } => synod_etcd::Operation::Range(get(key)),
        Operation::Put { key, value } => synod_etcd::Operation::Put(put(key, value)),
        Operation::Delete { key } => {
            synod_etcd::Operation::DeleteRange(DeleteRangeRequest { range: KeyRange::one(key.clone()), prev_kv: false })
        }
        Operation::CompareAndSwap { key, expected, value } => synod_etcd::Operation::Txn(TxnRequest {
            compare: vec![comparison(key, expected)],
            success: vec![RequestOp::Put(put(key, value))],
            failure: vec![RequestOp::Range(get(key))],
        }),
        Operation::Range { .. } => return None,
    };
    Some(translated.to_bytes().into())
}

fn comparison(key: &Bytes, expected: &Expected) -> Compare {
    let target = match expected {
        Expected::Absent => CompareTarget::Create(synod_etcd::Revision::new(0)),
        Expected::Value(value) => CompareTarget::Value(value.clone()),
        // A number that wraps around is negative, and no key has such a revision.
        Expected::ModRevision(revision) => CompareTarget::Mod(synod_etcd::Revision::new(revision.get().cast_signed())),
    };
    Compare { range: KeyRange::one(key.clone()), result: CompareResult::Equal, target }
}

/// The result of what [`encode`] has returned, as the key-value store would give it.
pub(super) fn parse(result: &Bytes) -> Option<Answer> {
    let plain = |revision: synod_etcd::Revision| Revision::new(revision.get().unsigned_abs());
    Some(match synod_etcd::Answer::parse(result).ok()? {
        synod_etcd::Answer::Range(read) => Answer::Value { revision: plain(read.revision), entry: only_entry(read)? },
        synod_etcd::Answer::Put(written) => Answer::Put { revision: plain(written.revision) },
        synod_etcd::Answer::DeleteRange(deleted) => {
            Answer::Deleted { existed: deleted.deleted > 0, revision: plain(deleted.revision) }
        }
        synod_etcd::Answer::Txn(TxnResponse { revision, succeeded: true, .. }) => {
            Answer::Swapped { revision: plain(revision) }
        }
        synod_etcd::Answer::Txn(TxnResponse { revision, mut responses, .. }) => {
            let ResponseOp::Range(read) = responses.pop()? else { return None };
            Answer::NotSwapped { current: only_entry(read)?, revision: plain(revision) }
        }
        _ => return None,
    })
}

/// The entry of a read of one key, if the key exists. None if the read is unfinished, which must not pass for absence.
#[expect(clippy::option_option, reason = "the inner option is that of the answer")]
fn only_entry(mut read: RangeResponse) -> Option<Option<KeyValue>> {
    let found = read.kvs.pop().map(entry);
    (found.is_some() || read.next.is_none()).then_some(found)
}

#[cfg(test)]
mod tests;
