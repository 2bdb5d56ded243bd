//! synod's stores, as the server runs them, and what clients ask of them. A counter is a key with a number.

use crate::dice::Dice;
use bytes::Bytes;
use synod_etcd::{Answer, Error, LeaseId, Level, Operation, PutRequest, Seconds};
use synod_kernel::Encode;
use synod_kernel::descriptor::{Cluster, ServiceName};
use synod_kernel::plain;
use synod_kv as kv;
use synod_state::StateMachine;
use synod_stores::machine::{EtcdMachine, KeyValueMachine};
use synod_stores::name::{Store, StoreName};

/// The first version with etcd's data model.
pub(crate) const FIRST_ETCD: u64 = 2;
/// The first version at the newest level.
pub(crate) const NEWEST_ETCD: u64 = FIRST_ETCD + 1;
/// How many keys and changes a step of an undo may look at. Small steps make an undo last through faults.
const UNDO_STEPS: [usize; 4] = [1, 2, 5, 5000];
/// Ordinary writes have lower numbers than this.
const FIRST_UNIQUE: u64 = 1000;

/// The name of each version: the key-value store, that store with a quota, and then etcd's data model with a growing
/// quota. That begins at the level of new clusters, and its next version has the newest one.
pub(super) fn name(version: u64) -> Option<ServiceName> {
    let store = if version < FIRST_ETCD { Store::KeyValue } else { Store::Etcd };
    let level = if version < NEWEST_ETCD { Level::LARGE_OPERATIONS } else { Level::NEWEST };
    let name = StoreName::of(store).at_level(level);
    format!("{version}GiB").parse().map_or(name, |quota| name.with_quota(quota)).service()
}

pub(super) fn machine(cluster: &Cluster) -> Box<dyn StateMachine> {
    // All replicas of an epoch have to take the same steps, so the descriptor chooses their size.
    let undo_step = UNDO_STEPS[usize::from(cluster.digest().0[0]) % UNDO_STEPS.len()];
    match StoreName::parse(cluster.service()).expect("no replica switches to another service") {
        name if name.store == Store::Etcd => Box::new(EtcdMachine::of(cluster, name).with_undo_step(undo_step)),
        name => Box::new(KeyValueMachine(name)),
    }
}

pub(crate) fn key(counter: u8) -> Bytes {
    Bytes::copy_from_slice(&[b'k', counter])
}

/// The counter with this key.
pub(crate) fn parse_key(key: &[u8]) -> Option<usize> {
    let [b'k', counter] = key else { return None };
    Some(usize::from(*counter))
}

/// The counter with this key, and the number in this value.
pub(crate) fn parse_entry(key: &[u8], value: &[u8]) -> Option<(usize, u64)> {
    Some((parse_key(key)?, u64::from_be_bytes(*value.first_chunk()?)))
}

/// A value of this length that a search of the state finds only where it was written. No two have the same serial.
pub(crate) fn unique_value(serial: u64, bytes: usize) -> Bytes {
    (FIRST_UNIQUE + serial).to_be_bytes().into_iter().chain(std::iter::repeat(b'x')).take(bytes).collect()
}

/// Whether a value comes from [`unique_value`].
pub(crate) fn is_unique(value: &[u8]) -> bool {
    value.first_chunk().is_some_and(|number| u64::from_be_bytes(*number) >= FIRST_UNIQUE)
}

/// Values are so long that a transfer soon takes several chunks, and so short that operators can vote on two writes.
fn value(number: u64) -> Bytes {
    number.to_be_bytes().repeat(24).into()
}

/// A write that both stores understand.
pub(super) fn write(counter: u8, number: u64) -> Bytes {
    kv::Operation::Put { key: key(counter), value: value(number) }.to_bytes().into()
}

pub(super) fn read(counter: u8) -> Bytes {
    kv::Operation::Get { key: key(counter) }.to_bytes().into()
}

/// Whether a result refuses an operation for lack of rights.
pub(crate) fn is_denial(result: &Bytes) -> bool {
    Answer::parse(result) == Ok(Answer::Refused(Error::PermissionDenied))
}

/// Whether a result refuses an operation for lack of space.
pub(crate) fn is_full(result: &Bytes) -> bool {
    Answer::parse(result) == Ok(Answer::Refused(Error::NoSpace))
}

pub(super) fn shown(result: &Bytes) -> Option<u64> {
    let Ok(kv::Answer::Value { entry, .. }) = plain::decode(result.clone()) else { return None };
    entry.map_or(Some(0), |entry| Some(parse_entry(&entry.key, &entry.value)?.1))
}

pub(super) fn showing(counter: u8, number: u64) -> Bytes {
    let key = key(counter);
    let value = value(number);
    let revision = kv::Revision::new(1);
    let entry = kv::KeyValue { key, value, create_revision: revision, mod_revision: revision, version: 1 };
    kv::Answer::Value { entry: Some(entry), revision }.to_bytes().into()
}

pub(crate) fn grant(id: LeaseId, seconds: i64) -> Bytes {
    Operation::LeaseGrant { id, ttl: Seconds::new(seconds) }.to_bytes().into()
}

pub(crate) fn write_with_lease(counter: u8, number: u64, lease: LeaseId) -> Bytes {
    let put = PutRequest { key: key(counter), value: value(number), lease, ..PutRequest::default() };
    Operation::Put(put).to_bytes().into()
}

/// One of the few leases that all clients share.
pub(crate) fn draw_lease(dice: &mut Dice) -> LeaseId {
    LeaseId::new(dice.pick(&[1, 2, 3]))
}

/// Grants a lease, renews one, or attaches a counter to one.
pub(crate) fn draw_lease_operation(counter: u8, dice: &mut Dice) -> Bytes {
    let id = draw_lease(dice);
    match dice.below(5) {
        0 | 1 => grant(id, dice.pick(&[2, 4, 8])),
        2 => Operation::LeaseRenew { ids: vec![id] }.to_bytes().into(),
        _ => write_with_lease(counter, dice.between(1, 999), id),
    }
}
