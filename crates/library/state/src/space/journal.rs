//! Records the writes of one operation, so that they can be undone, and compared with those of a replay.

mod legacy;

use super::Key;
use crate::map::MerkleMap;
use alloc::boxed::Box;
use alloc::collections::BTreeMap;
use bytes::Bytes;
use core::any::Any;
use twox_hash::XxHash3_64;

/// Keys whose values a [`Journal`] records, at most.
const JOURNAL_ENTRIES: usize = 1024;
/// Bytes of values after which the journal holds no further value. A state on disk would otherwise be read into memory.
const JOURNAL_BYTES: usize = 4 << 20;

/// The value that a key had before an operation.
#[derive(Debug)]
enum Before {
    /// This value, or none.
    Held(Option<Bytes>),
    /// The value that the key has in the journal's copy of the map.
    InCopy,
}

/// The values that one operation has overwritten.
///
/// Restoring a clone of the map would work as well. But a write to a map that has a clone copies every branch on the
/// path, which costs several times as much as the write, for every operation, although hardly any is ever undone.
/// Only an operation that writes very much gets a clone, because each branch is then copied once for many writes.
#[derive(Debug, Default)]
pub(crate) struct Journal {
    /// The keys that the operation has written to, with the values that they had before.
    before: BTreeMap<Key, Before>,
    held_bytes: usize,
    /// The map as it was when the operation went on beyond [`JOURNAL_ENTRIES`] or [`JOURNAL_BYTES`], or when it first
    /// had records of the audit log written.
    pub(super) copy: Option<MerkleMap>,
    /// Whether a write is in progress.
    pub(super) is_writing: bool,
    /// The checksums of the entries that were written, less those of the entries that they have replaced. So it depends
    /// only on what has changed in the end. None unless the caller has set it to 0 before the operation.
    pub(crate) checksum: Option<u64>,
    /// What the service has [left](super::Space::leave_memo) since the last write.
    pub(crate) memo: Option<Box<dyn Any + Send + Sync>>,
}

/// One write to a key of the map.
pub(super) struct Write<'a> {
    pub(super) key: Key,
    pub(super) before: Option<&'a Bytes>,
    pub(super) after: Option<&'a [u8]>,
}

impl Journal {
    /// A write to this map begins.
    pub(super) fn begin_write(&mut self, map: &MerkleMap) {
        let is_full = self.before.len() == JOURNAL_ENTRIES || self.held_bytes >= JOURNAL_BYTES;
        if is_full && self.copy.is_none() {
            self.copy = Some(map.clone());
        }
        self.is_writing = true;
        self.memo = None;
    }

    /// Notes that a write is complete. `write` is `None` if the write was refused, or has found nothing to remove.
    pub(super) fn end_write(&mut self, write: Option<Write<'_>>) {
        self.is_writing = false;
        let Some(Write { key, before, after }) = write else { return };
        if let Some(sum) = &mut self.checksum {
            let replaced = checksum_of(&key, before.map(Bytes::as_ref));
            *sum = sum.wrapping_add(checksum_of(&key, after)).wrapping_sub(replaced);
        }
        if self.before.len() < JOURNAL_ENTRIES {
            // Only the first write of a key has replaced what the key had before the operation.
            self.before.entry(key).or_insert_with(|| {
                self.held_bytes += before.map_or(0, Bytes::len);
                if self.copy.is_some() { Before::InCopy } else { Before::Held(before.cloned()) }
            });
        }
    }

    /// Whether the operation has written anything.
    pub(super) fn has_written(&self) -> bool {
        !self.before.is_empty()
    }

    /// Drops the recorded values, so that the writes are permanent. Returns whether there were any.
    pub(crate) fn keep(&mut self) -> bool {
        let has_written = self.has_written();
        self.copy = None;
        self.held_bytes = 0;
        // Unlike `clear`, this keeps some memory for the next operation.
        while self.before.pop_last().is_some() {}
        has_written
    }

    /// Undoes the writes.
    ///
    /// # Panics
    /// If a write was not completed: see [`Space::is_whole`](super::Space::is_whole).
    pub(crate) fn roll_back(&mut self, map: &mut MerkleMap) {
        assert!(!self.is_writing, "the map is whole after every write");
        // The copy comes first. It still has the writes from before it was made, which the held values then take back.
        if let Some(copy) = self.copy.take() {
            *map = copy;
        }
        self.held_bytes = 0;
        self.memo = None;
        for (key, before) in core::mem::take(&mut self.before) {
            match before {
                Before::Held(Some(value)) => drop(map.insert(&key, &value).expect("the map has held this entry")),
                Before::Held(None) => drop(map.remove(&key)),
                Before::InCopy => {}
            }
        }
    }
}

/// The checksum of an entry, which is 0 for a key without a value.
fn checksum_of(key: &[u8], value: Option<&[u8]>) -> u64 {
    value.map_or(0, |value| XxHash3_64::oneshot_with_seed(XxHash3_64::oneshot(value), key))
}

#[cfg(test)]
mod tests;
