//! Executes operations on the space that the store is given.
//!
//! One entry of the space has the store's revision; each key has an entry with its value and its revisions. There is no
//! other state. An operation that changes nothing leaves the space unchanged.

use crate::answer::{Answer, Invalid, KeyValue, RANGE_BYTES};
use crate::operation::{Expected, Operation};
use crate::revision::Revision;
use crate::{MAX_BOUND_BYTES, MAX_RANGE_BYTES, MAX_RANGE_ENTRIES, MAX_VALUE_BYTES};
use alloc::vec::Vec;
use bytes::Bytes;
use synod_kernel::plain;
use synod_kernel::{Encode, wire};
use synod_state::{Context, MAX_SPACE_KEY_BYTES, Space, StateMachine};

/// The key of the revision.
const REVISION: &[u8] = &[0];
/// The first byte of the keys of clients.
const KEYS: u8 = 1;
/// Bytes of an encoded record without its value.
const RECORD_BYTES: usize = 3 * 8 + 4;
const _: () = assert!(MAX_BOUND_BYTES < MAX_SPACE_KEY_BYTES);
const _: () = assert!(RECORD_BYTES + MAX_VALUE_BYTES <= synod_state::map::MAX_VALUE_BYTES);

/// The key-value store as a state machine: it decodes an [`Operation`], and returns an encoded [`Answer`].
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash)]
pub struct KeyValueStore;

impl KeyValueStore {
    /// The bytes of a key and its value, if the key exists.
    pub fn size_of(space: &Space<'_>, key: &[u8]) -> Option<usize> {
        space.value(&space_key(key)).map(|record| key.len() + record.len() - RECORD_BYTES)
    }
}

impl StateMachine for KeyValueStore {
    fn apply(&self, space: &mut Space<'_>, context: &Context, operation: &Bytes) -> Bytes {
        let answer = match Operation::parse(operation) {
            Ok(operation) => answer(space, operation, context.room),
            Err(why) => Answer::Invalid(why),
        };
        let bytes = answer.to_bytes();
        if bytes.len() <= context.room {
            return Bytes::from(bytes);
        }
        // Only the answer to a read can be this long, so nothing was changed.
        let why = Invalid::NoRoom { bytes: u32::try_from(bytes.len()).unwrap_or(u32::MAX) };
        Bytes::from(Answer::Invalid(why).to_bytes())
    }

    fn may_grow(&self, operation: &Bytes) -> bool {
        Operation::parse(operation).is_ok_and(|operation| operation.may_grow())
    }

    fn may_remove(&self, operation: &Bytes) -> bool {
        matches!(Operation::parse(operation), Ok(Operation::Delete { .. }))
    }

    fn read_ahead(&self, space: &mut Space<'_>, operation: &Bytes) {
        use Operation::{CompareAndSwap, Delete, Get, Put, Range};
        match Operation::parse(operation) {
            Ok(Put { key, .. } | Get { key } | Delete { key } | CompareAndSwap { key, .. }) => {
                space.value(&space_key(&key));
            }
            Ok(Range { .. }) | Err(_) => {}
        }
    }
}

/// The revision of the store in a space, and all its keys in order.
pub fn contents<'s>(space: &'s Space<'_>) -> (Revision, impl Iterator<Item = KeyValue> + use<'s>) {
    let found = space.scan(&[KEYS], Some(&[KEYS + 1])).without_prefix(1);
    (revision(space), found.map(|(key, value)| record(&value).entry(key.into_owned().into())))
}

/// What a key has in a space that need not be trusted. None also if its record is damaged.
pub fn inspect(space: &Space<'_>, key: &[u8]) -> Option<KeyValue> {
    let record: Record = plain::decode(space.get(&space_key(key))?.clone()).ok()?;
    Some(record.entry(Bytes::copy_from_slice(key)))
}

/// Gives the store in a backup a later revision. Returns false, and changes nothing, if the entries before `end` are
/// not those of this store.
pub fn restore(space: &mut Space<'_>, end: Option<&[u8]>, later: impl FnOnce(Revision) -> Revision) -> bool {
    let is_ours = space.scan(&[], end).all(|(key, value)| match &*key {
        REVISION => plain::decode::<Revision>(value.into_owned()).is_ok(),
        [KEYS, ..] => plain::decode::<Record>(value.into_owned()).is_ok(),
        _ => false,
    });
    if is_ours {
        space.set(REVISION, &later(revision(space)).to_bytes());
    }
    is_ours
}

fn answer(space: &mut Space<'_>, operation: Operation, capacity: usize) -> Answer {
    match operation {
        Operation::Put { key, value } => Answer::Put { revision: put(space, &key, &value) },
        Operation::Get { key } => Answer::Value { entry: get(space, &key), revision: revision(space) },
        Operation::Delete { key } => {
            let existed = space.remove(&space_key(&key)).is_some();
            let revision = if existed { advance(space) } else { revision(space) };
            Answer::Deleted { existed, revision }
        }
        Operation::Range { from, to, limit } => range(space, &from, to.as_deref(), limit, capacity),
        Operation::CompareAndSwap { key, expected, value } => {
            let current = get(space, &key);
            if is_met(&expected, current.as_ref()) {
                Answer::Swapped { revision: put(space, &key, &value) }
            } else {
                Answer::NotSwapped { current, revision: revision(space) }
            }
        }
    }
}

fn is_met(expected: &Expected, current: Option<&KeyValue>) -> bool {
    match expected {
        Expected::Absent => current.is_none(),
        Expected::Value(value) => current.is_some_and(|current| current.value == value),
        Expected::ModRevision(revision) => {
            current.map_or(Revision::ABSENT, |current| current.mod_revision) == *revision
        }
    }
}

fn put(space: &mut Space<'_>, key: &Bytes, value: &Bytes) -> Revision {
    let now = advance(space);
    let life = match read(space, key) {
        Some(Record { life, .. }) => Life { modified: now, version: life.version + 1, ..life },
        None => Life { created: now, modified: now, version: 1 },
    };
    let record = Record { life, value: value.clone() };
    space.insert(&space_key(key), &record.to_bytes()).expect("parsed operations keep the limits of the space");
    now
}

fn get(space: &Space<'_>, key: &Bytes) -> Option<KeyValue> {
    read(space, key).map(|record| record.entry(key.clone()))
}

/// Reads the entries of a range, as many as fit into one answer.
fn range(space: &Space<'_>, from: &[u8], to: Option<&[u8]>, limit: u32, capacity: usize) -> Answer {
    let limit = usize::try_from(limit).map_or(MAX_RANGE_ENTRIES, |limit| limit.min(MAX_RANGE_ENTRIES));
    let limit = if limit == 0 { MAX_RANGE_ENTRIES } else { limit };
    let end = to.map_or_else(|| Vec::from([KEYS + 1]), space_key);
    let found = space.scan(&space_key(from), Some(&end));
    let mut entries = Vec::new();
    let mut more = false;
    let mut bytes = RANGE_BYTES;
    for (key, value) in found {
        let entry = record(&value).entry(Bytes::copy_from_slice(&key[1..]));
        bytes += entry.size();
        if entries.len() == limit || (!entries.is_empty() && bytes > capacity.min(MAX_RANGE_BYTES)) {
            more = true;
            break;
        }
        entries.push(entry);
    }
    Answer::Range { entries, more, revision: revision(space) }
}

/// The revision of the store.
fn revision(space: &Space<'_>) -> Revision {
    space
        .get(REVISION)
        .map_or(Revision::FIRST, |bytes| plain::decode(bytes.clone()).expect("the revision was written by this store"))
}

/// Increments the revision of the store, and returns it.
fn advance(space: &mut Space<'_>) -> Revision {
    let next = revision(space).next();
    space.insert(REVISION, &next.to_bytes()).expect("a revision is within the limits of the space");
    next
}

fn read(space: &Space<'_>, key: &[u8]) -> Option<Record> {
    space.value(&space_key(key)).as_deref().map(record)
}

fn record(bytes: &Bytes) -> Record {
    plain::decode(bytes.clone()).expect("records were written by this store")
}

/// The key in the space that belongs to a client's key.
fn space_key(key: &[u8]) -> Vec<u8> {
    let mut prefixed = Vec::with_capacity(key.len() + 1);
    prefixed.push(KEYS);
    prefixed.extend_from_slice(key);
    prefixed
}

/// The stored data of a key.
struct Record {
    life: Life,
    value: Bytes,
}

#[derive(Clone, Copy)]
struct Life {
    created: Revision,
    modified: Revision,
    version: u64,
}

impl Record {
    fn entry(self, key: Bytes) -> KeyValue {
        let Life { created, modified, version } = self.life;
        KeyValue { key, value: self.value, create_revision: created, mod_revision: modified, version }
    }
}

wire!(struct Life { created, modified, version });
wire!(struct Record { life, value: bytes("value", MAX_VALUE_BYTES) });

#[cfg(test)]
mod tests;
