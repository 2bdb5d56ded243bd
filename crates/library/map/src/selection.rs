//! Which subtrees a proof shows: those that may have a key of a range, or those that have one of some listed keys.

use super::bounds::Bounds;
use super::nibbles;
use bytes::Bytes;

/// The relation of a path to the keys that are to be proved. It starts with the empty path.
pub(super) trait Selection: Copy {
    /// The same for the path extended by a nibble.
    fn push(self, nibble: u8) -> Self;

    /// Whether a key that begins with the path may be selected.
    fn overlaps(&self) -> bool;

    /// Whether the path itself, as a key, is selected.
    fn contains(&self) -> bool;

    /// Whether this key, which begins with the path, is selected.
    fn has_key(&self, key: &[u8]) -> bool;
}

impl Selection for Bounds<'_> {
    fn push(self, nibble: u8) -> Self {
        Bounds::push(self, nibble)
    }

    fn overlaps(&self) -> bool {
        Bounds::overlaps(self)
    }

    fn contains(&self) -> bool {
        Bounds::contains(self)
    }

    fn has_key(&self, key: &[u8]) -> bool {
        self.span().contains(key)
    }
}

/// Those of some listed keys that begin with a path.
#[derive(Clone, Copy)]
pub(super) struct ListedKeys<'a> {
    /// They ascend, so a key that is the path itself comes first.
    keys: &'a [Bytes],
    /// The nibbles of the path.
    length: usize,
}

impl<'a> ListedKeys<'a> {
    /// The empty path, for keys that ascend.
    pub(super) fn new(keys: &'a [Bytes]) -> Self {
        Self { keys, length: 0 }
    }
}

impl Selection for ListedKeys<'_> {
    fn push(self, nibble: u8) -> Self {
        let longer = &self.keys[usize::from(self.contains())..];
        let first = longer.partition_point(|key| nibbles::at(key, self.length) < nibble);
        let end = longer.partition_point(|key| nibbles::at(key, self.length) <= nibble);
        Self { keys: &longer[first..end], length: self.length + 1 }
    }

    fn overlaps(&self) -> bool {
        !self.keys.is_empty()
    }

    fn contains(&self) -> bool {
        self.keys.first().is_some_and(|key| nibbles::count(key) == self.length)
    }

    fn has_key(&self, key: &[u8]) -> bool {
        self.keys.binary_search_by(|listed| listed[..].cmp(key)).is_ok()
    }
}
