//! Finds the values in requests and answers.
//!
//! The matches that find values have no wildcard, so that a new kind of operation or answer cannot be overlooked.

use crate::backend::BackendError;
use std::mem;
use synod_etcd::{
    Answer, CompareTarget, KeyRange, KeyValue, Operation, PutRequest, RangeRequest, RequestOp, ResponseOp, SortTarget,
    TxnRequest, TxnResponse,
};
use synod_keyring::Keyring;

/// Whether an operation writes, compares or sorts values.
pub(super) fn depends_on_keyring(operation: &Operation) -> bool {
    match operation {
        Operation::Put(put) => !put.value.is_empty(),
        Operation::Range(range) | Operation::HeldRange(range) => range.sort_target == SortTarget::Value,
        Operation::Txn(txn) => txn_depends_on_keyring(txn),
        Operation::DeleteRange(_)
        | Operation::Compact { .. }
        | Operation::LeaseGrant { .. }
        | Operation::LeaseRevoke { .. }
        | Operation::LeaseRenew { .. }
        | Operation::LeaseTimeToLive { .. }
        | Operation::Leases { .. }
        | Operation::LeaseExpired { .. }
        | Operation::LeaseKeys { .. }
        | Operation::Events(_)
        | Operation::ReadableEvents(_)
        | Operation::RetainedEvents(_)
        | Operation::Status
        | Operation::Hash(_)
        | Operation::Auth(_)
        | Operation::Alarm(_)
        | Operation::Sweep
        | Operation::Gateways(_)
        | Operation::Encryption(_) => false,
    }
}

/// Whether an operation compares values, at any depth.
pub(super) fn compares_values(operation: &Operation) -> bool {
    matches!(operation, Operation::Txn(txn) if txn_compares_values(txn))
}

fn txn_compares_values(txn: &TxnRequest) -> bool {
    let mut steps = txn.success.iter().chain(&txn.failure);
    txn.compare.iter().any(|compare| matches!(compare.target, CompareTarget::Value(_)))
        || steps.any(|step| matches!(step, RequestOp::Txn(nested) if txn_compares_values(nested)))
}

fn txn_depends_on_keyring(txn: &TxnRequest) -> bool {
    let depends = |step: &RequestOp| match step {
        RequestOp::Put(put) => !put.value.is_empty(),
        RequestOp::Range(range) => range.sort_target == SortTarget::Value,
        RequestOp::Txn(txn) => txn_depends_on_keyring(txn),
        RequestOp::Empty | RequestOp::DeleteRange(_) => false,
    };
    let compares_values = txn.compare.iter().any(|compare| matches!(compare.target, CompareTarget::Value(_)));
    compares_values || txn.success.iter().chain(&txn.failure).any(depends)
}

/// Encrypts the values that an operation writes, and refuses to sort encrypted values.
pub(super) fn encrypt(operation: &mut Operation, keyring: &Keyring) -> Result<(), BackendError> {
    if let Operation::Put(put) = operation {
        encrypt_put(put, keyring)?;
    } else if let Operation::Range(range) | Operation::HeldRange(range) = operation {
        check_sorting(range, keyring)?;
    } else if let Operation::Txn(txn) = operation {
        encrypt_txn(txn, keyring)?;
    }
    Ok(())
}

fn encrypt_txn(txn: &mut TxnRequest, keyring: &Keyring) -> Result<(), BackendError> {
    // The replicas see both branches, whichever is carried out.
    for step in txn.success.iter_mut().chain(&mut txn.failure) {
        match step {
            RequestOp::Put(put) => encrypt_put(put, keyring)?,
            RequestOp::Range(range) => check_sorting(range, keyring)?,
            RequestOp::Txn(txn) => encrypt_txn(txn, keyring)?,
            RequestOp::Empty | RequestOp::DeleteRange(_) => {}
        }
    }
    Ok(())
}

fn encrypt_put(put: &mut PutRequest, keyring: &Keyring) -> Result<(), BackendError> {
    put.value = keyring.encrypt(&put.key, mem::take(&mut put.value)).map_err(BackendError::NoSecret)?;
    Ok(())
}

fn check_sorting(request: &RangeRequest, keyring: &Keyring) -> Result<(), BackendError> {
    let sorts_values = request.sort_target == SortTarget::Value && !request.range.is_one() && !request.count_only;
    if sorts_values && covers_any(keyring, &request.range) { Err(BackendError::SortsEncrypted) } else { Ok(()) }
}

/// Whether any key of a range lies below a prefix of the keyring.
pub(super) fn covers_any(keyring: &Keyring, range: &KeyRange) -> bool {
    match &range.range_end[..] {
        [] => keyring.covers(&range.key),
        [0] => keyring.covers_any(&range.key, None),
        end => keyring.covers_any(&range.key, Some(end)),
    }
}

/// Calls `visit` for each key with its value that an answer has, except in events.
pub(super) fn visit<E>(answer: &mut Answer, visit: &mut impl FnMut(&mut KeyValue) -> Result<(), E>) -> Result<(), E> {
    match answer {
        Answer::Range(response) => visit_all(&mut response.kvs, visit),
        Answer::Put(response) => visit_all(response.prev_kv.as_mut_slice(), visit),
        Answer::DeleteRange(response) => visit_all(&mut response.prev_kvs, visit),
        Answer::Txn(response) => visit_txn(response, visit),
        Answer::Events(_)
        | Answer::ReadableEvents { .. }
        | Answer::EventsCompacted { .. }
        | Answer::Refused(_)
        | Answer::Compact { .. }
        | Answer::LeaseGrant { .. }
        | Answer::LeaseRevoke { .. }
        | Answer::LeaseRenew { .. }
        | Answer::LeaseTimeToLive { .. }
        | Answer::Leases { .. }
        | Answer::LeaseExpired { .. }
        | Answer::LeaseKeys { .. }
        | Answer::Status { .. }
        | Answer::Hash(_)
        | Answer::Auth { .. }
        | Answer::Alarms { .. }
        | Answer::Level(_)
        | Answer::Sweep { .. }
        | Answer::Gateways { .. }
        | Answer::Encryption { .. } => Ok(()),
    }
}

/// The same for the answer to a transaction.
fn visit_txn<E>(txn: &mut TxnResponse, visit: &mut impl FnMut(&mut KeyValue) -> Result<(), E>) -> Result<(), E> {
    for step in &mut txn.responses {
        match step {
            ResponseOp::Range(response) => visit_all(&mut response.kvs, visit)?,
            ResponseOp::Put(response) => visit_all(response.prev_kv.as_mut_slice(), visit)?,
            ResponseOp::DeleteRange(response) => visit_all(&mut response.prev_kvs, visit)?,
            ResponseOp::Txn(response) => visit_txn(response, visit)?,
        }
    }
    Ok(())
}

fn visit_all<E>(kvs: &mut [KeyValue], visit: &mut impl FnMut(&mut KeyValue) -> Result<(), E>) -> Result<(), E> {
    for kv in kvs {
        visit(kv)?;
    }
    Ok(())
}
