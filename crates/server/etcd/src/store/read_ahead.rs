//! Reads the entries that a write will need, before the write is executed.

use super::Store;
use crate::operation::{Operation, RequestOp};
use crate::padding;
use crate::request::Request;
use alloc::{vec, vec::Vec};
use bytes::Bytes;

/// The maximum number of keys of one transaction that are read ahead. The client's rights are not checked yet.
const KEYS_MAX: usize = 16;

impl Store<'_, '_> {
    /// Reads the latest change of each key that the operation writes, and the changes that lead to its next link.
    pub(super) fn read_ahead(&self, operation: &Bytes) {
        for key in written_keys(&padding::without_padding(operation)) {
            if let Some(latest) = self.latest_change(&key).and_then(|position| self.find(position)) {
                self.link_to(&latest);
            }
        }
    }
}

/// The keys that an operation writes if its conditions hold. Of a range, only the first key counts.
fn written_keys(operation: &Bytes) -> Vec<Bytes> {
    use synod_kv::Operation::{CompareAndSwap, Delete, Put};
    if super::plain::is_plain(operation) {
        return match synod_kv::Operation::parse(operation) {
            Ok(Put { key, .. } | Delete { key } | CompareAndSwap { key, .. }) => vec![key],
            Ok(_) | Err(_) => Vec::new(),
        };
    }
    let key_of = |step| match step {
        RequestOp::Put(put) => Some(put.key),
        RequestOp::DeleteRange(deletion) => Some(deletion.range.key),
        RequestOp::Empty | RequestOp::Range(_) | RequestOp::Txn(_) => None,
    };
    match Request::parse(operation).map(|request| request.operation) {
        Ok(Operation::Put(put)) => vec![put.key],
        Ok(Operation::DeleteRange(deletion)) => vec![deletion.range.key],
        Ok(Operation::Txn(txn)) => txn.success.into_iter().filter_map(key_of).take(KEYS_MAX).collect(),
        Ok(_) | Err(_) => Vec::new(),
    }
}
