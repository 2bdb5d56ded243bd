//! The content of the map at one moment: immutable, and cheap to pass to another thread.
//!
//! Taking a snapshot hashes nothing. The first thread that needs a digest computes it for everybody who shares the
//! nodes; two threads that need it at the same time both compute it, with the same result.

use super::{Diff, MerkleMap, Range};
use alloc::sync::{Arc, Weak};
use bytes::Bytes;
use synod_kernel::Digest;
use synod_kernel::process::KeyRange;

/// The sealed content of a map. Cloning costs O(1). It never changes, not even when the map from which it was taken is
/// written to.
#[derive(Clone, Debug)]
pub struct Snapshot {
    map: MerkleMap,
    /// Counts the clones.
    holders: Arc<()>,
}

impl Snapshot {
    pub(super) fn new(map: MerkleMap) -> Self {
        Self { map, holders: Arc::default() }
    }

    /// The digest of the content. The first call hashes the nodes that have no digest yet; further calls cost O(1).
    pub fn root(&self) -> Digest {
        self.map.root()
    }

    /// The number of entries.
    pub fn len(&self) -> usize {
        self.map.len()
    }

    /// Whether there are no entries.
    pub fn is_empty(&self) -> bool {
        self.map.is_empty()
    }

    /// The value of `key`.
    pub fn get(&self, key: &[u8]) -> Option<&Bytes> {
        self.map.get(key)
    }

    /// The entries with `from <= key`, and `key < to` if there is an end, in key order.
    pub fn range(&self, from: &[u8], to: Option<&[u8]>) -> Range<'_> {
        self.map.range(from, to)
    }

    /// The encoded chunk of about `max_bytes` with which a peer's question for a range is answered.
    pub fn chunk_for(&self, range: &KeyRange, max_bytes: usize) -> Bytes {
        // If the end of the range is not a valid boundary, the chunk simply ends where its size is reached.
        let chunk = self.prove_range(range.from(), range.to().map(AsRef::as_ref), max_bytes);
        let chunk = chunk.unwrap_or_else(|_| self.chunk(range.from(), max_bytes));
        chunk.encode_against(&self.root(), range.fingerprints())
    }

    /// Encodes a range as the difference from an earlier content, which the question has
    /// [named](crate::fetch::named_root). None unless both contents are stored.
    pub fn difference_for(&self, earlier: &Self, range: &KeyRange, max_bytes: usize) -> Option<Bytes> {
        let to = range.to().map(AsRef::as_ref);
        self.map.whole_base()?.difference(earlier.map.whole_base()?, range.from(), to, max_bytes)
    }

    /// Tells how many clones of this snapshot there are, without keeping its content in memory.
    pub fn holders(&self) -> Weak<()> {
        Arc::downgrade(&self.holders)
    }

    /// The memory that this snapshot takes besides what it shares with `other`, about. The cost is proportional to the
    /// entries that they do not share.
    pub fn bytes_not_in(&self, other: &Self) -> usize {
        self.map.layer().bytes_not_in(other.map.layer())
    }

    /// The content as a read-only map.
    pub fn map(&self) -> &MerkleMap {
        &self.map
    }

    /// A map that starts with this content, in O(1).
    pub fn to_map(&self) -> MerkleMap {
        self.map.clone()
    }

    /// The changes from this content to `newer`: each key that differs, in key order, with its new value, or `None` if
    /// it was removed. Subtrees with equal digests are skipped, so once both are hashed the cost is proportional to the
    /// difference.
    pub fn diff<'a>(&'a self, newer: &'a Self) -> Diff<'a> {
        Diff::new(&self.map, &newer.map)
    }
}

impl PartialEq for Snapshot {
    fn eq(&self, other: &Self) -> bool {
        self.root() == other.root()
    }
}

impl Eq for Snapshot {}
