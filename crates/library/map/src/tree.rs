//! The map for reading and writing: a trie in memory, which is the whole content or a layer above a base in a store.

pub(crate) mod in_store;

use super::entries::{Entries, Entry};
use super::hash;
use super::node::{Leaf, Node};
use super::pins::Pins;
use super::stored::{Base, InStore, Store};
use super::trie::Trie;
use super::{MAX_KEY_BYTES, MAX_VALUE_BYTES, MapError, Range, Snapshot};
use alloc::borrow::Cow;
use alloc::sync::Arc;
use alloc::vec::Vec;
use bytes::Bytes;
use core::fmt;
use core::hash::{Hash, Hasher};
use synod_kernel::Digest;

/// A persistent, ordered, authenticated map from byte strings to byte strings.
///
/// `clone` costs O(1) and shares all nodes; writes to one clone do not affect the others. Equality and `Hash` use the
/// root, and so the content.
#[derive(Clone, Default)]
pub struct MerkleMap {
    layer: Trie,
    /// The part of the content that is in a store; `None` while the layer is the whole content. The layer has no
    /// removals then.
    base: Option<Arc<Base>>,
    /// The store to which the content moves, and the size of the layer in bytes beyond which it moves.
    overflow: Option<(Arc<dyn Store>, usize)>,
    len: usize,
    bytes: usize,
    pins: Pins,
}

impl MerkleMap {
    /// An empty map.
    pub fn new() -> Self {
        Self::default()
    }

    /// The number of entries.
    pub fn len(&self) -> usize {
        self.len
    }

    /// The bytes of all keys and values.
    pub fn bytes(&self) -> usize {
        self.bytes
    }

    /// Whether there are no entries.
    pub fn is_empty(&self) -> bool {
        self.len == 0
    }

    /// The value of `key`. A map on disk keeps that value in memory until it is written to or dropped.
    pub fn get(&self, key: &[u8]) -> Option<&Bytes> {
        Some(match self.value(key)? {
            Cow::Borrowed(value) => value,
            Cow::Owned(value) => self.pins.pin(&[], &value).value(),
        })
    }

    /// The value of `key`, which the map does not keep for its caller.
    pub fn value(&self, key: &[u8]) -> Option<Cow<'_, Bytes>> {
        match self.layer.leaf(key) {
            Some(leaf) => leaf.present().map(Cow::Borrowed),
            None => self.base.as_ref()?.value(key).map(Cow::Owned),
        }
    }

    /// Whether `key` is present.
    pub fn contains_key(&self, key: &[u8]) -> bool {
        self.value(key).is_some()
    }

    /// Sets the value of `key`, and returns the previous one. Both key and value are copied, so the map never keeps a
    /// larger buffer alive of which they are slices.
    ///
    /// Fails for a key longer than [`MAX_KEY_BYTES`] or a value longer than [`MAX_VALUE_BYTES`], and then changes
    /// nothing.
    pub fn insert(&mut self, key: &[u8], value: &[u8]) -> Result<Option<Bytes>, MapError> {
        check_key(key)?;
        if value.len() > MAX_VALUE_BYTES {
            return Err(MapError::ValueTooLong { bytes: value.len() });
        }
        Ok(self.insert_leaf(key, Arc::new(Leaf::new(key, value))))
    }

    /// Inserts a leaf, which has this key, and returns the previous value.
    pub(super) fn insert_leaf(&mut self, key: &[u8], leaf: Arc<Leaf>) -> Option<Bytes> {
        // The base is read first, so that a read that fails leaves the map as it was.
        let stored = match &self.base {
            Some(base) if self.layer.leaf(key).is_none() => base.value(key),
            _ => None,
        };
        let added = key.len() + leaf.value().len();
        let before = self.layer.insert_at(key, leaf).and_then(|leaf| leaf.present().cloned()).or(stored);
        self.bytes = (self.bytes + added).saturating_sub(before.as_ref().map_or(0, |value| key.len() + value.len()));
        self.len += usize::from(before.is_none());
        self.after_write();
        before
    }

    /// Removes `key`, and returns its value. Copies and changes nothing if the key is absent.
    pub fn remove(&mut self, key: &[u8]) -> Option<Bytes> {
        let value = match self.base.as_ref().and_then(|base| base.value(key)) {
            None => self.layer.remove(key)?.present()?.clone(),
            Some(stored) => {
                let value = self.layer.leaf(key).map_or(Some(stored), |leaf| leaf.present().cloned())?;
                // The base cannot be changed, so a leaf without a value hides its entry.
                self.layer.insert_at(key, Arc::new(Leaf::of(key, None)));
                value
            }
        };
        self.len = self.len.saturating_sub(1);
        self.bytes = self.bytes.saturating_sub(key.len() + value.len());
        self.after_write();
        Some(value)
    }

    /// Merges a layer that has grown too large. If the store has no room, that is tried again at twice the size.
    fn after_write(&mut self) {
        self.unpin();
        let size = self.layer.memory_bytes();
        let is_too_large = self.overflow.as_ref().is_some_and(|(_, limit)| size > *limit);
        if !is_too_large {
            return;
        }
        let merged = self.merge_early();
        if merged.is_err()
            && let Some((_, limit)) = &mut self.overflow
        {
            *limit = in_store::next_attempt(size);
        }
    }

    /// The entries with `from <= key`, and `key < to` if there is an end, in key order. Use `take` to limit their
    /// number. A map on disk keeps the entries that were taken in memory until it is written to or dropped.
    pub fn range(&self, from: &[u8], to: Option<&[u8]>) -> Range<'_> {
        Range { entries: self.scan(from, to), pins: &self.pins }
    }

    /// The entries of a key range, like `range`, but the map does not keep them in memory for its caller.
    pub fn scan(&self, from: &[u8], to: Option<&[u8]>) -> Entries<'_> {
        Entries::new(self.layer.leaves(from, to), self.base.as_ref().map(|base| base.walk(from, to)))
    }

    /// The last entry whose key comes before `to`.
    pub fn last_before(&self, to: &[u8]) -> Option<Entry<'_>> {
        let stored_before = |to: &[u8]| self.base.as_ref().and_then(|base| base.last_before(to));
        let mut leaf = self.layer.last_before(to);
        let mut stored = stored_before(to);
        while let Some(last) = leaf.filter(|leaf| stored.as_ref().is_none_or(|(key, _)| key <= leaf.key())) {
            if let Some(value) = last.present() {
                return Some((Cow::Borrowed(last.key()), Cow::Borrowed(value)));
            }
            // This key was removed, so the search goes on before it in the base, too.
            leaf = self.layer.last_before(last.key());
            stored = stored_before(last.key());
        }
        stored.map(|(key, value)| (Cow::Owned(key.to_vec()), Cow::Owned(value)))
    }

    /// The entries whose keys begin with `prefix`, in key order.
    pub fn prefix(&self, prefix: &[u8]) -> Range<'_> {
        self.range(prefix, prefix_end(prefix).as_deref())
    }

    /// The entries whose keys begin with `prefix`. The map does not keep them in memory for its caller.
    pub fn scan_prefix(&self, prefix: &[u8]) -> Entries<'_> {
        self.scan(prefix, prefix_end(prefix).as_deref())
    }

    /// All entries, in key order.
    pub fn iter(&self) -> Range<'_> {
        self.range(&[], None)
    }

    /// The digest of the content. Hashes only nodes that have no digest yet, in this map or in one that shares them.
    pub fn root(&self) -> Digest {
        let top = match &self.base {
            None => self.top().map(|top| top.as_ref().digest()),
            Some(base) => base.digest_with(self.layer.changes()),
        };
        hash::root_digest(self.entries(), top.as_ref())
    }

    /// The current content, in O(1): it shares all nodes, and is hashed only when somebody needs a digest. The map can
    /// still be written to.
    pub fn seal(&self) -> Snapshot {
        Snapshot::new(self.clone())
    }

    /// The topmost node in memory.
    pub(super) fn top(&self) -> Option<&Node> {
        self.layer.top()
    }

    /// The number of entries, with the type in which it is hashed and encoded.
    pub(super) fn entries(&self) -> u64 {
        self.len as u64
    }
}

/// Refuses a key that is too long.
pub(super) fn check_key(key: &[u8]) -> Result<(), MapError> {
    if key.len() > MAX_KEY_BYTES { Err(MapError::KeyTooLong { bytes: key.len() }) } else { Ok(()) }
}

/// The smallest key greater than all keys that begin with `prefix`; `None` if there is none.
fn prefix_end(prefix: &[u8]) -> Option<Vec<u8>> {
    let kept = prefix.iter().rposition(|byte| *byte != u8::MAX)?;
    let mut end = prefix[..=kept].to_vec();
    end[kept] += 1;
    Some(end)
}

impl PartialEq for MerkleMap {
    fn eq(&self, other: &Self) -> bool {
        self.root() == other.root()
    }
}

impl Eq for MerkleMap {}

impl Hash for MerkleMap {
    fn hash<H: Hasher>(&self, state: &mut H) {
        self.root().hash(state);
    }
}

impl fmt::Debug for MerkleMap {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "MerkleMap {{ {} entries, root {} }}", self.len, self.root())
    }
}

#[cfg(test)]
mod tests;
