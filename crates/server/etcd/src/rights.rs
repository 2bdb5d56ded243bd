//! The keys that a client or a user may read and write.
//!
//! This module knows only keys. What the rights mean for leases and for the other operations depends on the state, and
//! is decided by the store.

use crate::range::{KeyRange, Ranges};
use bytes::Bytes;
use synod_governance::Rights;
use synod_kv::Operation;

/// The keys that somebody may read, and the keys that it may write.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct KeyRights {
    pub(crate) read: Ranges,
    pub(crate) write: Ranges,
}

impl KeyRights {
    /// Those of a restricted client.
    pub fn of(rights: &Rights) -> Self {
        Self { read: Ranges::with_prefixes(&rights.read), write: Ranges::with_prefixes(&rights.write) }
    }

    /// To read the keys with these prefixes, and to write none.
    pub fn to_read(prefixes: &[Bytes]) -> Self {
        Self { read: Ranges::with_prefixes(prefixes), write: Ranges::default() }
    }

    /// Whether every key of a range may be read.
    pub fn may_read(&self, range: &KeyRange) -> bool {
        self.read.contain(range)
    }

    /// Whether an operation of the key-value store is allowed. A compare-and-swap needs both rights, because its answer
    /// may have the value.
    pub fn allow_plain(&self, operation: &Operation) -> bool {
        let has = |ranges: &Ranges, key: &Bytes| ranges.end_at(key).is_some();
        match operation {
            Operation::Get { key } => has(&self.read, key),
            Operation::Range { from, to, .. } => self.read.span(from, to.as_deref()),
            Operation::Put { key, .. } | Operation::Delete { key } => has(&self.write, key),
            Operation::CompareAndSwap { key, .. } => has(&self.read, key) && has(&self.write, key),
        }
    }
}
