//! The operations of [`synod_kv`], with its answers.
//!
//! That store has shorter keys and values. One that is longer is refused where it would have to be shown. It also knows
//! no quota: a write beyond it gets [`Answer::Refused`](crate::Answer::Refused).

use super::restricted::Restricted;
use super::{Allowance, Store, refused};
use crate::answer::KeyValue;
use crate::error::Error;
use crate::operation::{DeleteRangeRequest, FIRST_TAG, PutRequest};
use crate::range::KeyRange;
use crate::tables::{self, KEYS};
use alloc::vec::Vec;
use bytes::Bytes;
use synod_kernel::{Encode, Rulebook};
use synod_kv::{
    Answer, Expected, Invalid, MAX_KEY_BYTES, MAX_RANGE_BYTES, MAX_RANGE_ENTRIES, MAX_VALUE_BYTES, Operation, Revision,
};
use synod_state::Space;

/// Bytes of an encoded range without entries.
const RANGE_BYTES: usize = 1 + 4 + 1 + 8;

/// Whether these bytes are meant for that store. Its operations begin with lower tags than those of etcd's data model.
pub(super) fn is_plain(operation: &[u8]) -> bool {
    operation.first().is_none_or(|tag| *tag < FIRST_TAG)
}

pub(super) fn apply(
    space: &mut Space<'_>,
    rules: Rulebook,
    capacity: usize,
    quota: u64,
    restricted: Option<&Restricted<'_>>,
    operation: &Bytes,
) -> Bytes {
    let operation = match Operation::parse(operation) {
        Ok(operation) => operation,
        Err(why) => return Bytes::from(Answer::Invalid(why).to_bytes()),
    };
    if restricted.is_some_and(|client| !client.keys.allow_plain(&operation)) {
        return refused(Error::PermissionDenied);
    }
    let is_read_only = matches!(operation, Operation::Get { .. } | Operation::Range { .. });
    let mut store = Store::open(space, rules, capacity, quota, Allowance::Small);
    let answer = match store.plain(operation) {
        Ok(answer) => answer.to_bytes(),
        Err(Failure::Invalid(why)) => Answer::Invalid(why).to_bytes(),
        Err(Failure::Refused(why)) => refused(why).to_vec(),
    };
    if !is_read_only {
        store.sweep();
    }
    store.close();
    if answer.len() <= capacity {
        return Bytes::from(answer);
    }
    // Only the answer to a read can be this long, so nothing was changed.
    Bytes::from(Answer::Invalid(Invalid::NoRoom { bytes: length(answer.len()) }).to_bytes())
}

enum Failure {
    Invalid(Invalid),
    Refused(Error),
}

impl From<Error> for Failure {
    fn from(why: Error) -> Self {
        Self::Refused(why)
    }
}

impl Store<'_, '_> {
    fn plain(&mut self, operation: Operation) -> Result<Answer, Failure> {
        if !matches!(operation, Operation::Get { .. } | Operation::Range { .. }) {
            self.check_sound()?;
            self.check_deletion()?;
        }
        if let Operation::Put { key, value } | Operation::CompareAndSwap { key, value, .. } = &operation {
            self.check_value(key, value)?;
        }
        Ok(match operation {
            Operation::Put { key, value } => Answer::Put { revision: self.plain_put(key, value)? },
            Operation::Get { key } => Answer::Value { entry: self.plain_get(&key)?, revision: self.plain_revision() },
            Operation::Delete { key } => {
                let request = DeleteRangeRequest { range: KeyRange::one(key), prev_kv: false };
                let existed = self.delete_range(&request)?.deleted > 0;
                Answer::Deleted { existed, revision: self.plain_revision() }
            }
            Operation::Range { from, to, limit } => self.plain_range(&from, to.as_deref(), limit)?,
            Operation::CompareAndSwap { key, expected, value } => {
                let current = self.current(&key).map(|current| current.change.kv.into_current());
                let is_met = match expected {
                    Expected::Absent => current.is_none(),
                    Expected::Value(value) => current.is_some_and(|current| current.value == value),
                    Expected::ModRevision(revision) => {
                        current.map_or(Revision::ABSENT, |current| plain(current.mod_revision)) == revision
                    }
                };
                if is_met {
                    Answer::Swapped { revision: self.plain_put(key, value)? }
                } else {
                    Answer::NotSwapped { current: self.plain_get(&key)?, revision: self.plain_revision() }
                }
            }
        })
    }

    fn plain_revision(&self) -> Revision {
        plain(self.revision())
    }

    fn plain_put(&mut self, key: Bytes, value: Bytes) -> Result<Revision, Error> {
        self.check_space()?;
        let response = self.put(&PutRequest { key, value, ..PutRequest::default() })?;
        Ok(plain(response.revision))
    }

    fn plain_get(&self, key: &[u8]) -> Result<Option<synod_kv::KeyValue>, Failure> {
        self.current(key).map(|current| shown(current.change.kv.into_current())).transpose()
    }

    /// Reads the entries of a range, as many as fit into one answer.
    fn plain_range(&self, from: &[u8], to: Option<&[u8]>, limit: u32) -> Result<Answer, Failure> {
        let limit = usize::try_from(limit).map_or(MAX_RANGE_ENTRIES, |limit| limit.min(MAX_RANGE_ENTRIES));
        let limit = if limit == 0 { MAX_RANGE_ENTRIES } else { limit };
        let mut entries = Vec::new();
        let mut more = false;
        let mut bytes = RANGE_BYTES;
        for (_, position) in self.list(KEYS, from, to) {
            let kv = self.change(tables::read(position)).kv.into_current();
            bytes += 4 + kv.key.len() + 4 + kv.value.len() + 3 * 8;
            if entries.len() == limit || (!entries.is_empty() && bytes > self.bytes_left.min(MAX_RANGE_BYTES)) {
                more = true;
                break;
            }
            match shown(kv) {
                Ok(entry) => entries.push(entry),
                Err(why) if entries.is_empty() => return Err(why),
                Err(_) => {
                    more = true;
                    break;
                }
            }
        }
        Ok(Answer::Range { entries, more, revision: self.plain_revision() })
    }
}

/// A revision of the store, which is positive.
fn plain(revision: crate::Revision) -> Revision {
    Revision::new(revision.get().unsigned_abs())
}

/// What the clients of that store can read.
fn shown(kv: KeyValue) -> Result<synod_kv::KeyValue, Failure> {
    let KeyValue { key, create_revision, mod_revision, version, value, .. } = kv;
    if key.len() > MAX_KEY_BYTES {
        return Err(Failure::Invalid(Invalid::KeyTooLong { bytes: length(key.len()) }));
    }
    if value.len() > MAX_VALUE_BYTES {
        return Err(Failure::Invalid(Invalid::ValueTooLong { bytes: length(value.len()) }));
    }
    let create_revision = plain(create_revision);
    let mod_revision = plain(mod_revision);
    Ok(synod_kv::KeyValue { key, value, create_revision, mod_revision, version: version.get().unsigned_abs() })
}

fn length(bytes: usize) -> u32 {
    u32::try_from(bytes).unwrap_or(u32::MAX)
}
