//! The operation that writes one imported key, and what its result means.
//!
//! A put takes a key off its lease, which would make a lock last for ever. So a store with leases gets a transaction,
//! which writes only a key without a lease. The write does not keep the lease either, or it would vanish with it.

use crate::failure::{Cause, Failure};
use bytes::Bytes;
use synod_etcd::{Compare, CompareResult, CompareTarget, KeyRange, LeaseId, PutRequest, RequestOp, TxnRequest};
use synod_kernel::Encode;
use synod_kernel::request::MAX_REQUEST_BYTES;
use synod_kv::{Answer, Operation, Revision};
use synod_stores::name::Store;

/// What an import does with a key that had a lease when it was exported, or that has one in the store.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Leases {
    /// It does not write the key.
    Respected,
    /// It writes the key, which then has no lease.
    Dropped,
}

/// What the store has done with a write.
pub(super) enum Effect {
    /// It has written the key at this revision.
    Written(Revision),
    /// It has left the key as it is, because the key has a lease.
    Leased,
}

/// The encoded write of a key. etcd's data model has longer keys and values, which the key-value store's own operation
/// does not allow.
pub(super) fn encode(service: Store, leases: Leases, key: &[u8], value: Bytes) -> Result<Bytes, String> {
    let key = Bytes::copy_from_slice(key);
    match service {
        Store::KeyValue => {
            let operation = Operation::Put { key, value };
            operation.check().map_err(|why| why.to_string())?;
            Ok(operation.to_bytes().into())
        }
        Store::Etcd => {
            let put = PutRequest { key, value, ..PutRequest::default() };
            let unconditional = checked(&synod_etcd::Operation::Put(put.clone()))?;
            match leases {
                Leases::Dropped => Ok(unconditional),
                Leases::Respected => checked(&unless_leased(put))
                    .map_err(|why| format!("with the check for a lease, {why}; --without-leases omits that check")),
            }
        }
    }
}

/// Reads the result of a write, to either store.
pub(super) fn effect(result: &Bytes) -> Result<Effect, Failure> {
    let written = |revision: synod_etcd::Revision| Effect::Written(Revision::new(revision.get().unsigned_abs()));
    match (Answer::parse(result), synod_etcd::Answer::parse(result)) {
        (Ok(Answer::Put { revision }), _) => Ok(Effect::Written(revision)),
        (_, Ok(synod_etcd::Answer::Put(response))) => Ok(written(response.revision)),
        (_, Ok(synod_etcd::Answer::Txn(response))) if response.succeeded => Ok(written(response.revision)),
        (_, Ok(synod_etcd::Answer::Txn(_))) => Ok(Effect::Leased),
        (Ok(Answer::Invalid(why)), _) => Err(Failure::new(Cause::Failed, format_args!("the store refused: {why}"))),
        _ => Err(super::writer::nonsense()),
    }
}

/// The comparison also holds for a key that does not exist.
fn unless_leased(put: PutRequest) -> synod_etcd::Operation {
    let has_no_lease = Compare {
        range: KeyRange::one(put.key.clone()),
        result: CompareResult::Equal,
        target: CompareTarget::Lease(LeaseId::NONE),
    };
    let success = vec![RequestOp::Put(put)];
    synod_etcd::Operation::Txn(TxnRequest { compare: vec![has_no_lease], success, failure: Vec::new() })
}

fn checked(operation: &synod_etcd::Operation) -> Result<Bytes, String> {
    operation.check().map_err(|why| why.to_string())?;
    let encoded = operation.to_bytes();
    if encoded.len() > MAX_REQUEST_BYTES {
        return Err(format!("key and value have more than the {MAX_REQUEST_BYTES} bytes of a request"));
    }
    Ok(encoded.into())
}
