//! The trie as immutable records, for a map that is larger than memory.
//!
//! Such a map is a *base* of records under a *layer*, which is a trie in memory with the changes since then. Merging
//! the layer into the base appends the changed records and gives a new base. The records are only another layout of the
//! same trie, so no digest, proof or result depends on whether or when a map was merged.
//!
//! This crate does no I/O. It reads and appends records through a [`Store`].

mod builder;
pub(crate) mod difference;
mod merge;
mod part;
mod recent_merges;
pub(crate) mod record;
pub(crate) mod walker;

pub use crate::tree::in_store::{InStore, StoredBytes};
pub(crate) use part::{Content, Part, Path};
pub use recent_merges::RecentMerges;

use crate::nibbles;
use alloc::boxed::Box;
use alloc::sync::Arc;
use bytes::Bytes;
use core::fmt::Debug;
use record::BranchRecord;
use synod_kernel::Digest;

/// Where the records of maps are kept. Positions count the bytes that were ever appended, so older records have lower
/// positions.
pub trait Store: Debug + Send + Sync {
    /// The sizes that maps in this store keep to.
    fn layout(&self) -> Layout;

    /// The record as it was appended with the digest in this pointer. None if it is damaged or cannot be read.
    fn read(&self, pointer: &Pointer) -> Option<Bytes>;

    /// The value that `search` finds for a key in the base with the digest `top`. A base never changes, so a store may
    /// return the result of an earlier search instead.
    fn look_up(&self, top: &Digest, key: &[u8], search: &dyn Fn() -> Option<Bytes>) -> Option<Bytes> {
        let _ = (top, key);
        search()
    }

    /// How many reads have not found their record in a cache so far.
    fn cache_misses(&self) -> u64 {
        0
    }

    /// Ends the work that has needed a record which cannot be read. No result may be computed without that record.
    fn fail(&self, pointer: &Pointer) -> !;

    /// Ends the work in the same way if any read has failed, also on another thread.
    fn check(&self);

    /// The records before this position have *expired*: merges move them, however few of them are obsolete.
    fn expired_before(&self) -> u64 {
        0
    }

    /// Begins to append records. This may wait for another writer.
    fn writer(&self) -> Box<dyn Writer + '_>;

    /// Begins to append records for a merge that only frees memory. This writer fails where it would take the room that
    /// the next checkpoint needs. Execution waits for it, so it should not wait until another writer has finished.
    fn early_writer(&self) -> Box<dyn Writer + '_> {
        self.writer()
    }
}

/// Chooses one of the writers of a store.
pub(crate) type OpenWriter = for<'a> fn(&'a dyn Store) -> Box<dyn Writer + 'a>;

/// Appends the records of one base. They cannot be read before [`Writer::finish`], and are dropped without it.
pub trait Writer {
    /// The position of the next record, unless an early writer appends records first.
    fn position(&self) -> u64;

    /// The first position whose space stays in use as long as the record at `position` does.
    fn pinned_with(&self, position: u64) -> u64;

    /// Appends the record of a subtree with this digest. Returns its position and the bytes that it takes.
    fn append(&mut self, digest: &Digest, record: &[u8]) -> Result<(u64, u32), WriteError>;

    /// Makes the records readable, and keeps all that lie below `top` until the result is dropped.
    fn finish(self: Box<Self>, top: Option<&Pointer>) -> Result<FilePin, WriteError>;
}

/// Why a store has not taken a record. The map is unchanged then.
pub type WriteError = Box<dyn core::error::Error + Send + Sync>;

/// Keeps the records of a base in their store.
pub type FilePin = Arc<dyn Debug + Send + Sync>;

/// Sizes in bytes. They affect only time and space, so each replica chooses its own.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Layout {
    /// A subtree with at most this many bytes is one record.
    pub bucket_bytes: usize,
    /// A map that takes more memory than this moves into the store.
    pub memory_bytes: usize,
    /// A layer that takes more memory than this is merged.
    pub layer_bytes: usize,
    /// Obsolete records that are tolerated, in percent of the live records.
    pub obsolete_percent: u64,
    /// Bytes of obsolete records that are tolerated in addition to `obsolete_percent`. A merge that cleans may also
    /// move at least this many bytes.
    pub slack_bytes: u64,
}

/// Names the record of a subtree.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Pointer {
    /// The digest of the subtree.
    pub digest: Digest,
    /// The position of the record.
    pub position: u64,
    /// The bytes that the record takes in its store.
    pub length: u32,
    /// The lowest position of any record of the subtree.
    pub oldest: u64,
    /// The number of entries in the subtree.
    pub entries: u64,
    /// Whether the record is a branch. Otherwise it is a *bucket*, which has all entries of the subtree.
    pub is_branch: bool,
}

/// All that is needed to find a map in its store again.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Manifest {
    /// The topmost record; none if the map is empty.
    pub top: Option<Pointer>,
    /// The bytes of all keys and values.
    pub bytes: u64,
    /// The bytes of all records.
    pub record_bytes: u64,
}

/// A content whose records are all in a store.
#[derive(Clone, Debug)]
pub(crate) struct Base {
    pub(crate) store: Arc<dyn Store>,
    pub(crate) manifest: Manifest,
    /// Bytes that the merge which made this base has written for changes.
    changed_bytes: u64,
    /// The bytes of the store that this base keeps in use, with the obsolete records between its own.
    pub(crate) span: u64,
    _pin: FilePin,
}

impl Base {
    /// The base that a manifest names.
    pub(crate) fn open(store: Arc<dyn Store>, manifest: Manifest, open: OpenWriter) -> Result<Self, WriteError> {
        Self::finish(&store, open(&*store), manifest, 0)
    }

    fn finish(
        store: &Arc<dyn Store>,
        writer: Box<dyn Writer + '_>,
        manifest: Manifest,
        changed_bytes: u64,
    ) -> Result<Self, WriteError> {
        let span = manifest.top.map_or(0, |top| top.position.saturating_sub(writer.pinned_with(top.oldest)));
        let pin = writer.finish(manifest.top.as_ref())?;
        Ok(Self { store: store.clone(), manifest, changed_bytes, span, _pin: pin })
    }

    /// The same base, read through another view of its store.
    pub(crate) fn through(&self, store: Arc<dyn Store>) -> Self {
        Self { store, ..self.clone() }
    }

    /// The value of a key.
    pub(crate) fn value(&self, key: &[u8]) -> Option<Bytes> {
        let top = self.manifest.top.as_ref()?;
        self.store.look_up(&top.digest, key, &|| self.search(*top, key))
    }

    fn search(&self, top: Pointer, key: &[u8]) -> Option<Bytes> {
        let mut pointer = top;
        let mut start = 0;
        while pointer.is_branch {
            let record = read(&*self.store, &pointer);
            let branch = BranchRecord::decode(&record, start).unwrap_or_else(|| self.store.fail(&pointer));
            let depth = branch.header.depth;
            // The bucket has whole keys, so the nibbles that branches skip need not be compared.
            pointer = if nibbles::count(key) > depth { branch.child(nibbles::at(key, depth)) } else { branch.entry() }?;
            start = depth + 1;
        }
        let record = read(&*self.store, &pointer);
        let mut entries = record::entries(&record).map(|entry| entry.unwrap_or_else(|| self.store.fail(&pointer)));
        entries.find(|(found, _)| *found == key).map(|(_, value)| record.slice_ref(value))
    }
}

/// A record without which the work cannot go on.
pub(crate) fn read(store: &dyn Store, pointer: &Pointer) -> Bytes {
    store.read(pointer).unwrap_or_else(|| store.fail(pointer))
}

#[cfg(test)]
mod tests;
