//! The saver's part for a state that is too large for memory.
//!
//! A checkpoint of such a state merges the changes into the records, syncs them, and then saves a manifest. Each
//! manifest on the disk has a map here, which keeps its records from being removed.
//!
//! A state that outgrows half of its budget is copied into records a little at a time, while its checkpoints are saved
//! as before. Replicas with equal budgets get there at the same batch, so they must not pause for it. A state that
//! exceeds its budget together with its [earlier checkpoints](super::earlier) moves at once.
//!
//! During a [purge](super::purge), expired records are moved between the checkpoints, too, a little at a time. The next
//! checkpoint builds on what was moved.

use super::ExecutorError;
use super::earlier::EarlierCheckpoints;
use crate::Disk;
use crate::checkpoint::{CheckpointError, CheckpointStore};
use crate::records::{ReadGuard, RecordStore, Uncached, write_error};
use std::sync::{Arc, Mutex, PoisonError};
use synod_kernel::Seq;
use synod_state::map::stored::{InStore, Manifest, RecentMerges, Store};
use synod_state::map::{MerkleMap, Snapshot};

/// A state is copied in at most this many parts.
const PARTS_MAX: usize = 32;
/// Between two checkpoints, about `1 / MOVED_SHARE` of the records are moved for a purge. Their old files stay until
/// the checkpoints that need them are gone, so a larger share would need more room on the disk.
const MOVED_SHARE: u64 = 8;

/// The newest checkpoint that is on disk, for the inspector.
pub(crate) type NewestOnDisk = Arc<Mutex<Option<(Seq, MerkleMap)>>>;

/// The records of a folder, and the checkpoints in them.
pub(super) struct OnDisk {
    pub(super) records: Arc<dyn RecordStore>,
    pub(super) recent_merges: RecentMerges,
    /// A map for each manifest that may be on the disk.
    held: Vec<(Seq, Snapshot)>,
    copying: Option<Copying>,
    /// The newest checkpoint with some of its expired records moved, if any were moved since it was saved.
    moved: Option<Snapshot>,
    pub(super) shown: NewestOnDisk,
    /// The earlier checkpoints in memory; `None` if they do not count towards the budget.
    pub(super) earlier: Option<EarlierCheckpoints>,
}

/// Whether a state in memory moves to the disk with this checkpoint.
#[derive(Clone, Copy)]
pub(super) enum Move {
    /// Not yet: saving it in memory costs only its changes.
    Later,
    IfLarge,
    Now,
}

/// A state in memory that is being copied into records.
struct Copying {
    source: Snapshot,
    /// The entries of the source before the key `reached`.
    copy: MerkleMap,
    reached: Vec<u8>,
}

impl OnDisk {
    pub(super) fn new(records: Arc<dyn RecordStore>) -> Self {
        Self {
            records,
            recent_merges: RecentMerges::default(),
            held: Vec::new(),
            copying: None,
            moved: None,
            shown: NewestOnDisk::default(),
            earlier: None,
        }
    }

    pub(super) fn store(&self) -> Arc<dyn Store> {
        self.records.clone()
    }

    pub(super) fn guard(&self) -> ReadGuard {
        ReadGuard::of(self.records.clone())
    }

    /// Whether a state is on disk, or should move there.
    pub(super) fn is_for(&self, map: &MerkleMap) -> bool {
        map.is_stored() || map.memory_bytes() > self.records.layout().memory_bytes / 2
    }

    /// Whether a state in memory that follows the checkpoint `before` exceeds the budget with all earlier checkpoints.
    pub(super) fn exceeds_budget(&mut self, before: &Snapshot, state: &Snapshot) -> bool {
        let budget = self.records.layout().memory_bytes;
        self.earlier.as_mut().is_some_and(|earlier| earlier.exceed(budget, before, state))
    }

    /// Whether a copy has begun. It is finished even if the state shrinks again.
    pub(super) fn is_copying(&self) -> bool {
        self.copying.is_some()
    }

    /// Whether every record of a state can be read from the disk.
    pub(super) fn is_readable(&self, state: &Snapshot) -> bool {
        state.map().read_through(Arc::new(Uncached(self.records.clone()))).is_readable()
    }

    /// The manifest of this state is on the disk, or is about to be.
    pub(super) fn hold(&mut self, seq: Seq, state: &Snapshot) {
        self.held.push((seq, state.clone()));
    }

    /// Has the inspector read this state.
    pub(super) fn show(&self, seq: Seq, state: &Snapshot) {
        let uncached = || (seq, state.map().read_through(Arc::new(Uncached(self.records.clone()))));
        *self.shown.lock().unwrap_or_else(PoisonError::into_inner) = state.map().is_stored().then(uncached);
    }

    /// The next state does not follow from those before it.
    pub(super) fn begin_anew(&mut self) {
        self.recent_merges = RecentMerges::default();
        self.copying = None;
        self.moved = None;
    }

    /// Has all records written anew, and none of them from a state that was saved before.
    pub(super) fn expire(&mut self) -> Result<(), CheckpointError> {
        self.copying = None;
        Ok(self.records.expire()?)
    }

    /// Saves a state as records and a manifest, and returns it as it is stored. None if it stays in memory.
    pub(super) fn save<D: Disk>(
        &mut self,
        store: &mut CheckpointStore<D>,
        seq: Seq,
        state: &Snapshot,
        moves: Move,
    ) -> Result<Option<Snapshot>, CheckpointError> {
        self.moved = None;
        let mut map = state.to_map();
        map.overflow_into(&self.store());
        self.recent_merges.forget_before(&map);
        self.recent_merges.follow(&mut map);
        let is_due = match moves {
            Move::Later => map.is_stored(),
            Move::IfLarge => self.is_for(&map),
            Move::Now => true,
        };
        if !is_due {
            return Ok(None);
        }
        self.copying = None;
        let before = map.seal();
        map.merge().map_err(write_error)?;
        let merged = map.seal();
        // Even if the manifest finds no space, the next attempt builds on these records.
        self.recent_merges.extend(&before, &merged);
        self.publish(store, seq, &merged)?;
        Ok(Some(merged))
    }

    /// The manifest of the state of which [`OnDisk::move_expired`] would move records. `None` if there is nothing more
    /// to move before the next checkpoint.
    pub(super) fn next_to_move(&self, newest: &Snapshot) -> Option<Manifest> {
        let moved = self.moved.as_ref().unwrap_or(newest).map();
        if !moved.has_expired_records() {
            return None;
        }
        let manifest = moved.manifest()?;
        let appended_bytes = manifest.top?.position.saturating_sub(newest.map().manifest()?.top?.position);
        (appended_bytes <= manifest.record_bytes / MOVED_SHARE).then_some(manifest)
    }

    /// Moves some expired records of the newest checkpoint, as many as a merge without changes does.
    pub(super) fn move_expired(&mut self, newest: &Snapshot) -> Result<(), CheckpointError> {
        let mut map = self.moved.as_ref().unwrap_or(newest).to_map();
        map.merge().map_err(write_error)?;
        let moved = map.seal();
        match self.moved {
            // Other maps are on the checkpoint's base, or will be moved there.
            None => self.recent_merges.extend(newest, &moved),
            Some(_) => self.recent_merges.replace_newest(&moved),
        }
        self.moved = Some(moved);
        Ok(())
    }

    /// Saves the manifest of a state that is merged, in place of any checkpoint with this number.
    pub(super) fn publish<D: Disk>(
        &mut self,
        store: &mut CheckpointStore<D>,
        seq: Seq,
        state: &Snapshot,
    ) -> Result<(), CheckpointError> {
        // A crash must not leave a manifest that names records which never reached the disk.
        self.records.sync()?;
        let manifest = state.map().manifest().expect("it is merged").encode();
        let saved = store.save_manifest(seq.get(), state.root().0, &manifest);
        match &saved {
            Ok(()) => self.held.retain(|(held, _)| *held != seq),
            Err(CheckpointError::Disk(error)) if error.is_for_want_of_room() => return saved,
            // The old or the new manifest may be there.
            Err(_) => {}
        }
        self.hold(seq, state);
        saved
    }

    /// Frees the records that only removed manifests have needed.
    pub(super) fn release<D: Disk>(&mut self, store: &CheckpointStore<D>) -> Result<(), CheckpointError> {
        self.held.retain(|(seq, _)| store.has_manifest(seq.get()));
        Ok(self.records.free()?)
    }

    /// Copies the next part of a state in memory, of at least `part_bytes`. The next checkpoint after the last part is
    /// on disk. After an error the copy begins anew.
    pub(super) fn copy_part(&mut self, seq: Seq, newest: &Snapshot, part_bytes: usize) -> Result<(), ExecutorError> {
        let begin = || Copying { source: newest.clone(), copy: MerkleMap::new(), reached: Vec::new() };
        let Copying { source, mut copy, reached } = self.copying.take().unwrap_or_else(begin);
        copy.overflow_into(&self.store());
        let mut entries = source.map().scan(&reached, None);
        let part_bytes = part_bytes.max(source.map().bytes() / PARTS_MAX);
        let end = copy.bytes() + part_bytes.max(1);
        while copy.bytes() < end
            && let Some((key, value)) = entries.next()
        {
            copy.insert(&key, &value).expect("a map has held this entry");
        }
        copy.merge().map_err(|error| CheckpointError::Disk(write_error(error)))?;
        match entries.next().map(|(key, _)| key.into_owned()) {
            Some(reached) => self.copying = Some(Copying { source, copy, reached }),
            None if copy.root() == source.root() => self.recent_merges.extend(&source, &copy.seal()),
            None => return Err(ExecutorError::WrongState { seq, expected: source.root(), found: copy.root() }),
        }
        Ok(())
    }
}

/// This comes before the maps are dropped, and before the folder is unlocked.
impl Drop for OnDisk {
    fn drop(&mut self) {
        self.records.close();
    }
}

#[cfg(test)]
mod tests;
