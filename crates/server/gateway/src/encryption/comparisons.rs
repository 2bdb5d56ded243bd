//! Decides the comparisons of encrypted values, which the store cannot make.
//!
//! The gateway reads the compared keys, and replaces each such comparison by its result. It wraps the transaction in
//! another one, whose *guard* requires that none of those keys has changed since, and which otherwise reads them again.
//! The store makes all comparisons on the state before a transaction, including nested ones. So if the guard holds, the
//! transaction has the result that it would have had on plain values. If it fails, nothing was written.

use super::values::covers_any;
use crate::backend::BackendError;
use bytes::Bytes;
use std::collections::{BTreeMap, BTreeSet};
use synod_etcd::{
    Answer, Compare, CompareResult, CompareTarget, KeyRange, KeyValue, RangeRequest, RequestOp, ResponseOp, TxnRequest,
    TxnResponse, Version,
};
use synod_keyring::Keyring;

/// A transaction, and the keys below encrypted prefixes whose values it compares.
pub(super) struct Guarded {
    txn: TxnRequest,
    keys: Vec<Bytes>,
}

/// What each compared key has, decrypted. None if the key does not exist.
type Current<'a> = BTreeMap<&'a Bytes, Option<KeyValue>>;

/// The keys below encrypted prefixes whose values a transaction compares, at any depth.
pub(super) fn compared_keys(txn: &TxnRequest, keyring: &Keyring) -> Result<Vec<Bytes>, BackendError> {
    let mut keys = BTreeSet::new();
    let mut pending = vec![txn];
    while let Some(txn) = pending.pop() {
        for Compare { range, target, .. } in &txn.compare {
            // A range without keys is refused or trivial, but its operand must not reach the replicas either.
            let is_secret = covers_any(keyring, range) || keyring.covers(&range.key);
            if !matches!(target, CompareTarget::Value(_)) || !is_secret {
                continue;
            }
            if !range.is_one() {
                return Err(BackendError::ComparesEncryptedRange);
            }
            keys.insert(range.key.clone());
        }
        for step in txn.success.iter().chain(&txn.failure) {
            if let RequestOp::Txn(nested) = step {
                pending.push(nested);
            }
        }
    }
    Ok(keys.into_iter().collect())
}

impl Guarded {
    /// `keys` are those of [`compared_keys`], and there is at least one.
    pub(super) fn new(txn: TxnRequest, keys: Vec<Bytes>) -> Self {
        Self { txn, keys }
    }

    /// A transaction that only reads the keys. It fails like an attempt whose guard does not hold.
    pub(super) fn first_read(&self) -> TxnRequest {
        TxnRequest { compare: vec![never(&self.keys[0])], success: Vec::new(), failure: self.reads() }
    }

    /// The next attempt, after a failed one has read these values, which were decrypted.
    pub(super) fn attempt(&self, failed: TxnResponse) -> Result<TxnRequest, BackendError> {
        if failed.responses.len() != self.keys.len() {
            return Err(BackendError::NotUnderstood);
        }
        let mut current = Current::new();
        let mut guard = Vec::new();
        for (key, response) in self.keys.iter().zip(failed.responses) {
            let ResponseOp::Range(mut read) = response else { return Err(BackendError::NotUnderstood) };
            let kv = read.kvs.pop();
            // The store takes 0 for the revision of a key that does not exist.
            let target = CompareTarget::Mod(kv.as_ref().map(|kv| kv.mod_revision).unwrap_or_default());
            guard.push(Compare { range: KeyRange::one(key.clone()), result: CompareResult::Equal, target });
            current.insert(key, kv);
        }
        let mut decided = self.txn.clone();
        decide(&mut decided, &current);
        Ok(TxnRequest { compare: guard, success: vec![RequestOp::Txn(decided)], failure: self.reads() })
    }

    /// The answer to the client's transaction, from that to an attempt whose guard has held.
    pub(super) fn inner_answer(mut attempt: TxnResponse) -> Result<Answer, BackendError> {
        let Some(ResponseOp::Txn(inner)) = attempt.responses.pop() else { return Err(BackendError::NotUnderstood) };
        Ok(Answer::Txn(TxnResponse { revision: attempt.revision, ..inner }))
    }

    fn reads(&self) -> Vec<RequestOp> {
        let read = |key: &Bytes| RangeRequest { range: KeyRange::one(key.clone()), ..RangeRequest::default() };
        self.keys.iter().map(read).map(RequestOp::Range).collect()
    }
}

/// Replaces each comparison of an encrypted value by one that has the same result in every state.
fn decide(txn: &mut TxnRequest, current: &Current<'_>) {
    for compare in &mut txn.compare {
        let CompareTarget::Value(operand) = &compare.target else { continue };
        let key = &compare.range.key;
        let Some(kv) = current.get(key) else { continue };
        // As in etcd, no comparison of the value of a key holds if the key does not exist.
        let holds = kv.as_ref().is_some_and(|kv| match compare.result {
            CompareResult::Equal => kv.value == operand,
            CompareResult::NotEqual => kv.value != operand,
            CompareResult::Greater => kv.value > operand,
            CompareResult::Less => kv.value < operand,
        });
        *compare = if holds { always(key) } else { never(key) };
    }
    for step in txn.success.iter_mut().chain(&mut txn.failure) {
        if let RequestOp::Txn(nested) = step {
            decide(nested, current);
        }
    }
}

/// No key has a negative version.
fn never(key: &Bytes) -> Compare {
    let target = CompareTarget::Version(Version::new(0));
    Compare { range: KeyRange::one(key.clone()), result: CompareResult::Less, target }
}

fn always(key: &Bytes) -> Compare {
    let target = CompareTarget::Version(Version::new(-1));
    Compare { range: KeyRange::one(key.clone()), result: CompareResult::Greater, target }
}
