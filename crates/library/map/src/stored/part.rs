//! The parts into which a walk opens a stored trie: single entries, and subtrees that it has not opened.

use super::record::{self, BranchRecord};
use super::{Pointer, Store};
use crate::nibbles;
use alloc::vec::Vec;
use bytes::Bytes;
use core::cmp::Ordering;
use synod_kernel::Digest;

/// A string of nibbles. If their number is odd, a zero fills the last byte.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct Path {
    pub(crate) bytes: Bytes,
    pub(crate) nibbles: usize,
}

impl Path {
    pub(crate) fn of_key(key: Bytes) -> Self {
        Self { nibbles: nibbles::count(&key), bytes: key }
    }

    fn extended(&self, more: impl IntoIterator<Item = u8>) -> Self {
        let mut bytes = Vec::with_capacity((self.nibbles + 2) / 2);
        let mut nibbles = self.nibbles;
        bytes.extend_from_slice(&self.bytes);
        for nibble in more {
            match bytes.last_mut() {
                Some(last) if !nibbles.is_multiple_of(2) => *last |= nibble,
                _ => bytes.push(nibble << 4),
            }
            nibbles += 1;
        }
        Self { bytes: bytes.into(), nibbles }
    }

    /// How many leading nibbles both have in common.
    pub(crate) fn shared(&self, other: &Self) -> usize {
        nibbles::common(&self.bytes, &other.bytes, 0).min(self.nibbles).min(other.nibbles)
    }

    /// Compares two paths. A proper prefix is smaller.
    pub(crate) fn compare(&self, other: &Self) -> Ordering {
        nibbles::compare((&self.bytes, self.nibbles), (&other.bytes, other.nibbles))
    }

    fn is_prefix_of(&self, key: &[u8]) -> bool {
        nibbles::common(&self.bytes, key, 0) >= self.nibbles
    }
}

/// An entry, or the subtree in a slot.
#[derive(Clone, Debug)]
pub(crate) struct Part {
    /// The key of the entry, or the path to the slot.
    pub(crate) path: Path,
    /// Whether the path is the part's only key. Otherwise the part has all keys that begin with the path.
    pub(crate) is_key: bool,
    pub(crate) content: Content,
}

/// What is known of a part.
#[derive(Clone, Debug)]
pub(crate) enum Content {
    /// The value of an entry.
    Value(Bytes),
    /// The digest of an entry's value, which a peer has sent.
    ValueDigest(Digest),
    /// The record of a subtree.
    Record(Pointer),
    /// A bucket that is to be written again, because its old place is being cleaned.
    Moving(Pointer),
    /// The digest of a subtree, which a peer has sent.
    Pruned(Digest),
}

impl Part {
    pub(crate) fn top(pointer: Pointer) -> Self {
        Self { path: Path::default(), is_key: false, content: Content::Record(pointer) }
    }

    pub(crate) fn entry(key: Bytes, value: Bytes) -> Self {
        Self { path: Path::of_key(key), is_key: true, content: Content::Value(value) }
    }

    /// The record, if the part can be opened.
    pub(crate) fn pointer(&self) -> Option<&Pointer> {
        match &self.content {
            Content::Record(pointer) | Content::Moving(pointer) => Some(pointer),
            Content::Value(_) | Content::ValueDigest(_) | Content::Pruned(_) => None,
        }
    }

    /// Whether all keys of the part are less than `key`, or greater. `Equal` if `key` belongs into the part.
    pub(crate) fn compare(&self, key: &[u8]) -> Ordering {
        match self.is_key {
            true => self.path.bytes[..].cmp(key),
            false if self.path.is_prefix_of(key) => Ordering::Equal,
            false => nibbles::compare((&self.path.bytes, self.path.nibbles), (key, nibbles::count(key))),
        }
    }

    /// Whether keys of the part may lie on both sides of a bound. A key that equals the bound lies behind it.
    pub(crate) fn straddles(&self, bound: &[u8]) -> bool {
        !self.is_key && self.path.is_prefix_of(bound)
    }

    /// Whether all keys of the part are less than all keys of `next`.
    pub(crate) fn precedes(&self, next: &Self) -> bool {
        self.path.compare(&next.path) == Ordering::Less
            && (self.is_key || self.path.shared(&next.path) < self.path.nibbles)
    }

    /// Appends the parts in this part's record, in key order.
    pub(crate) fn open(&self, store: &dyn Store, out: &mut Vec<Self>) {
        let Some(pointer) = self.pointer() else { return };
        self.try_open(store, out).unwrap_or_else(|| store.fail(pointer));
    }

    /// Appends the parts in this part's record, in key order. Returns `None` if the record cannot be read or does not
    /// belong here.
    pub(crate) fn try_open(&self, store: &dyn Store, out: &mut Vec<Self>) -> Option<()> {
        let pointer = self.pointer()?;
        let record = store.read(pointer)?;
        if pointer.is_branch {
            self.open_branch(&BranchRecord::decode(&record, self.path.nibbles)?, out);
            return Some(());
        }
        let mut last = None;
        for entry in record::entries(&record) {
            let (key, value) = entry.filter(|(key, _)| last < Some(*key) && self.compare(key) == Ordering::Equal)?;
            out.push(Self::entry(record.slice_ref(key), record.slice_ref(value)));
            last = Some(key);
        }
        last.map(drop)
    }

    fn open_branch(&self, branch: &BranchRecord<'_>, out: &mut Vec<Self>) {
        let header = branch.header;
        let path = self.path.extended(nibbles::segment_nibbles(header.segment, header.start, header.depth));
        let part = |path, is_key, pointer| Self { path, is_key, content: Content::Record(pointer) };
        out.extend(branch.entry().map(|pointer| part(path.clone(), true, pointer)));
        out.extend(
            (0..16).filter_map(|nibble| branch.child(nibble).map(|it| part(path.extended([nibble]), false, it))),
        );
    }
}
