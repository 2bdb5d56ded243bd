//! The state of a service, as its code sees it.

use bytes::Bytes;
use ref_cast::{RefCastCustom, ref_cast_custom};
use synod_state::map::{self, MAX_VALUE_BYTES};
use synod_state::{self as state, MAX_SPACE_KEY_BYTES};

/// The state of a service: an ordered map from byte strings to byte strings.
///
/// A [`Service`](crate::Service) usually reaches it through collections, such as a [`Map`](crate::Map). Keys have at
/// most 1,023 bytes, and values at most 2 MiB.
#[derive(Debug, RefCastCustom)]
#[repr(transparent)]
pub struct Space<'a>(pub(crate) state::Space<'a>);

/// A state in memory, for tests of code that takes a [`Space`].
#[derive(Clone, Debug, Default)]
pub struct MerkleMap(map::MerkleMap);

/// Why a write was refused.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum MapError {
    /// The key is too long.
    #[error("a key of {bytes} bytes is beyond the limit of {MAX_SPACE_KEY_BYTES}")]
    KeyTooLong {
        /// Its length.
        bytes: usize,
    },
    /// The value is too long.
    #[error("a value of {bytes} bytes is beyond the limit of {MAX_VALUE_BYTES}")]
    ValueTooLong {
        /// Its length.
        bytes: usize,
    },
}

/// Names what a space wraps without a lifetime, because `ref_cast_custom` needs a signature whose lifetimes are elided.
pub(crate) trait Wrapper {
    type Inner;
}

impl<'a> Wrapper for Space<'a> {
    type Inner = state::Space<'a>;
}

impl<'a> Space<'a> {
    /// The space of a test. A replica makes the space of each operation itself.
    pub fn new(map: &'a mut MerkleMap) -> Self {
        Self::in_map(&mut map.0)
    }

    /// The value of `key`. If the state is on disk, the value stays in memory until the next write or the end of the
    /// operation.
    pub fn get(&self, key: &[u8]) -> Option<&Bytes> {
        self.0.get(key)
    }

    /// Sets the value of `key`, and returns the previous one.
    ///
    /// # Errors
    /// If the key or the value is too long. Nothing has changed then.
    pub fn insert(&mut self, key: &[u8], value: &[u8]) -> Result<Option<Bytes>, MapError> {
        self.0.insert(key, value).map_err(MapError::of)
    }

    /// Sets the value of `key`. If the key or the value is too long, nothing is written, and [`Space::refused`] says
    /// why. The operation then fails, and everything that it wrote is undone.
    pub fn set(&mut self, key: &[u8], value: &[u8]) {
        self.0.set(key, value);
    }

    /// Why [`Space::set`] has refused a write of this operation, if it has.
    pub fn refused(&self) -> Option<MapError> {
        self.0.refused().copied().map(MapError::of)
    }

    /// Removes `key`, and returns the value it had.
    pub fn remove(&mut self, key: &[u8]) -> Option<Bytes> {
        self.0.remove(key)
    }

    /// The entries with `from <= key`, and `key < to` if there is an end, in the order of their keys. If the state is
    /// on disk, the entries that were taken stay in memory until the next write or the end of the operation. The
    /// iterators of a [`Map`](crate::Map) keep nothing.
    pub fn range<'s>(
        &'s self,
        from: &[u8],
        to: Option<&[u8]>,
    ) -> impl Iterator<Item = (&'s [u8], &'s Bytes)> + use<'s, 'a> {
        self.0.range(from, to)
    }

    /// Has the replica undo all writes of this operation, once it has returned. Its answer stands.
    ///
    /// In a space that was made with [`Space::new`], the writes stay.
    pub fn abort(&mut self) {
        self.0.abort();
    }

    /// Whether [`Space::abort`] was called.
    pub fn is_aborted(&self) -> bool {
        self.0.is_aborted()
    }

    pub(crate) fn in_map(map: &'a mut map::MerkleMap) -> Self {
        Self(state::Space::new(map))
    }

    #[ref_cast_custom]
    pub(crate) fn of(space: &<Self as Wrapper>::Inner) -> &Self;

    #[ref_cast_custom]
    pub(crate) fn of_mut(space: &mut <Self as Wrapper>::Inner) -> &mut Self;
}

impl MerkleMap {
    /// The empty state.
    pub fn new() -> Self {
        Self::default()
    }
}

impl MapError {
    fn of(error: map::MapError) -> Self {
        match error {
            map::MapError::KeyTooLong { bytes } => Self::KeyTooLong { bytes },
            map::MapError::ValueTooLong { bytes } => Self::ValueTooLong { bytes },
            map::MapError::EmptyRange => unreachable!("a write has no range"),
        }
    }
}
