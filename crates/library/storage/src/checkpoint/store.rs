//! Saves, loads and prunes checkpoints.
//!
//! Invariant: the index in memory lists exactly the files on the disk, all of them durable under their names.

use super::draft::Draft;
use super::entries::{EntryWriter, next_entry};
use super::error::CheckpointError;
use super::format::{self, DRAFT, HEADER_BYTES, Header, PARENT_AT, Parent, TEMPORARY};
use super::frames::{FrameReader, FrameWriter, SHORTEST};
use super::{BASE_BYTES_PER_DELTA, DELTAS_CROWDED_MAX, DELTAS_MAX, parity};
use crate::tag::Tag;
use crate::{Disk, DiskFile, Failure, Identity, Inspector};
use std::collections::{BTreeMap, BTreeSet};

pub(super) const LOCK: &str = "checkpoint.lock";

/// A checkpoint as it was saved.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Loaded {
    /// Its sequence number.
    pub sequence: u64,
    /// The digest that was saved with it. The store does not compute it.
    pub digest: [u8; 32],
    /// All entries.
    pub entries: BTreeMap<Vec<u8>, Vec<u8>>,
}

/// A checkpoint as it is stored in one file.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Replayed {
    /// Its sequence number.
    pub sequence: u64,
    /// The digest that was saved with it. The store does not compute it.
    pub digest: [u8; 32],
    /// Whether `changes` are all entries, rather than the differences from the previous checkpoint.
    pub is_base: bool,
    /// Keys with their values; a key without a value was removed. They are in ascending order, but in a base keys may
    /// come again later, below the highest one before: then the last entry counts.
    pub changes: Vec<(Vec<u8>, Option<Vec<u8>>)>,
}

/// The checkpoints of a replica. At most one store can be open in a folder at a time.
#[derive(Debug)]
pub struct CheckpointStore<D: Disk> {
    disk: D,
    pub(super) identity: Identity,
    _lock: D::Lock,
    pub(super) files: BTreeMap<u64, Indexed>,
    poisoned: Option<CheckpointError>,
}

/// What the index knows about a file.
#[derive(Clone, Copy, Debug)]
pub(super) struct Indexed {
    pub(super) parent: Option<Parent>,
    pub(super) is_manifest: bool,
    /// The last tag in the file.
    pub(super) end: Tag,
    bytes: u64,
    /// Whether its parity was written or checked since the store was opened.
    is_protected: bool,
}

impl<D: Disk> CheckpointStore<D> {
    /// Opens the store of a folder, which may be empty, and removes unfinished files.
    ///
    /// # Errors
    /// [`CheckpointError::Damaged`], [`CheckpointError::ForeignIdentity`] and [`CheckpointError::UnsupportedVersion`]
    /// if the header of any checkpoint is not valid; nothing is changed then. [`CheckpointError::Disk`].
    pub fn open(disk: D, identity: Identity) -> Result<CheckpointStore<D>, CheckpointError> {
        let lock = disk.lock(LOCK)?;
        let names = disk.list()?;
        let mut files = BTreeMap::new();
        for sequence in names.iter().filter_map(|name| format::sequence_of(name)) {
            files.insert(sequence, index(&disk, identity, sequence)?);
        }
        for unfinished in names.iter().filter(|name| *name == TEMPORARY || *name == DRAFT) {
            disk.remove(unfinished)?;
        }
        for gone in names.iter().filter_map(|name| parity::owner_of(name)).filter(|owner| !files.contains_key(owner)) {
            parity::remove(&disk, gone)?;
        }
        // After a crash, a rename may be visible but not durable, and the caller will act on what it loads.
        disk.sync_dir()?;
        Ok(CheckpointStore { disk, identity, _lock: lock, files, poisoned: None })
    }

    /// Saves a checkpoint durably. Without a parent, `changes` are all entries; with one, they are the changes since
    /// then, and a key without a value was removed. Keys must be strictly ascending. A checkpoint with the newest
    /// sequence number is replaced; a crash leaves the old or the new one.
    ///
    /// # Errors
    /// [`CheckpointError::NotNewer`], [`CheckpointError::UnknownParent`], [`CheckpointError::Unordered`],
    /// [`CheckpointError::RemovalInBase`], [`CheckpointError::EntryTooLarge`], and a full disk change nothing. Any
    /// other [`CheckpointError::Disk`] is final: every later change returns the same error.
    pub fn save<K: AsRef<[u8]>, V: AsRef<[u8]>>(
        &mut self,
        sequence: u64,
        digest: [u8; 32],
        parent: Option<u64>,
        changes: impl IntoIterator<Item = (K, Option<V>)>,
    ) -> Result<(), CheckpointError> {
        self.guarded(|store| store.save_file(&store.header(sequence, digest, parent)?, changes))
    }

    pub(super) fn save_file<K: AsRef<[u8]>, V: AsRef<[u8]>>(
        &mut self,
        header: &Header,
        changes: impl IntoIterator<Item = (K, Option<V>)>,
    ) -> Result<(), CheckpointError> {
        match self.write(header, changes) {
            Ok(written) => self.publish(TEMPORARY, header, written),
            Err(error) => {
                // The unfinished file must not use up disk space, or be in the way of the next attempt.
                self.disk.remove(TEMPORARY)?;
                Err(error)
            }
        }
    }

    /// Writes the parity of all checkpoints that have none, as far as there is space.
    pub(crate) fn protect(&mut self) -> Result<(), CheckpointError> {
        self.guarded(|store| {
            for (&sequence, file) in store.files.iter_mut().filter(|(_, file)| !file.is_protected) {
                match parity::write(&store.disk, sequence, file.end, file.bytes) {
                    Err(error) if error.failure == Failure::Full => return Ok(parity::remove(&store.disk, sequence)?),
                    written => written?,
                }
                file.is_protected = true;
            }
            Ok(store.disk.sync_dir()?)
        })
    }

    /// Begins a full checkpoint that is written a little at a time. There is one draft at a time.
    ///
    /// # Errors
    /// [`CheckpointError::Disk`]. After any error of a draft it must be discarded, also if beginning it has failed.
    pub(crate) fn begin_draft(&mut self) -> Result<Draft<D::File>, CheckpointError> {
        self.guarded(|store| {
            // Any header will do, but stale blocks of another draft should not fit this one.
            let sequence = store.newest().unwrap_or_default();
            let header =
                Header { identity: store.identity, sequence, digest: [0; 32], parent: None, is_manifest: false };
            Draft::begin(store.disk.create(DRAFT)?, &header)
        })
    }

    /// Adds entries to a draft. They replace earlier ones with the same keys; one without a value removes them.
    ///
    /// # Errors
    /// [`CheckpointError::EntryTooLarge`], [`CheckpointError::Disk`].
    pub(crate) fn extend_draft<K: AsRef<[u8]>, V: AsRef<[u8]>>(
        &mut self,
        draft: &mut Draft<D::File>,
        entries: impl IntoIterator<Item = (K, Option<V>)>,
    ) -> Result<(), CheckpointError> {
        self.guarded(|_| {
            for (key, value) in entries {
                draft.put(key.as_ref(), value.as_ref().map(AsRef::as_ref))?;
            }
            Ok(())
        })
    }

    /// Saves a draft, which must have all entries of the newest checkpoint, in place of that one. A crash leaves the
    /// old or the new file.
    ///
    /// # Errors
    /// As [`CheckpointStore::save`]; also [`CheckpointError::Damaged`] if the draft is not what was written.
    pub(crate) fn finish_draft(&mut self, draft: Draft<D::File>, digest: [u8; 32]) -> Result<(), CheckpointError> {
        self.guarded(|store| {
            let header = store.header(store.newest().unwrap_or_default(), digest, None)?;
            let written = draft.seal(&header)?;
            store.publish(DRAFT, &header, written)
        })
    }

    /// Removes the file of a draft that will not be finished, if there is one.
    ///
    /// # Errors
    /// [`CheckpointError::Disk`], which is final.
    pub(crate) fn discard_draft(&mut self) -> Result<(), CheckpointError> {
        self.guarded(|store| match store.disk.remove(DRAFT) {
            // Its space is free only when its name is gone durably.
            Ok(()) => Ok(store.disk.sync_dir()?),
            Err(error) if error.failure == Failure::NotFound => Ok(()),
            Err(error) => Err(error.into()),
        })
    }

    /// Loads the checkpoint with the highest sequence number; `None` if there is no checkpoint. Verifies all files that
    /// it depends on.
    ///
    /// # Errors
    /// [`CheckpointError::Damaged`], [`CheckpointError::Missing`], [`CheckpointError::Disk`]. An older checkpoint is
    /// never returned instead.
    pub fn load_newest(&self) -> Result<Option<Loaded>, CheckpointError> {
        let Some(newest) = self.newest() else { return Ok(None) };
        let mut entries = BTreeMap::new();
        let mut digest = [0; 32];
        self.replay_chain(self.chain(newest)?.into_iter().rev(), |replayed| -> Result<(), CheckpointError> {
            digest = replayed.digest;
            for (key, value) in replayed.changes {
                match value {
                    Some(value) => entries.insert(key, value),
                    None => entries.remove(&key),
                };
            }
            Ok(())
        })?;
        Ok(Some(Loaded { sequence: newest, digest, entries }))
    }

    /// Calls `visit` for every checkpoint that can still be loaded completely, in ascending order: a base, then the
    /// changes from one checkpoint to the next, perhaps another base, and so on up to the newest. Everything is
    /// verified before `visit` sees it.
    ///
    /// # Errors
    /// As [`CheckpointStore::load_newest`], for any of the checkpoints. An error of `visit` ends the call and is
    /// returned.
    pub fn replay<E: From<CheckpointError>>(&self, visit: impl FnMut(Replayed) -> Result<(), E>) -> Result<(), E> {
        self.replay_chain(self.loadable()?.into_iter().map(|(sequence, _)| sequence), visit)
    }

    /// Reads a sequence of files, each of which is a base or a delta on the one before it.
    fn replay_chain<E: From<CheckpointError>>(
        &self,
        sequences: impl Iterator<Item = u64>,
        mut visit: impl FnMut(Replayed) -> Result<(), E>,
    ) -> Result<(), E> {
        let mut before = None;
        for sequence in sequences {
            let mut changes = Vec::new();
            let is_base = self.files.get(&sequence).is_some_and(|file| file.parent.is_none());
            let parent = if is_base { None } else { before };
            let digest = self.stream(sequence, parent, |key, value| changes.push((key, value)))?;
            before = Some(sequence);
            visit(Replayed { sequence, digest, is_base, changes })?;
        }
        Ok(())
    }

    /// Reads and verifies every file, and that each delta matches its parent, without keeping the entries.
    ///
    /// # Errors
    /// [`CheckpointError::Damaged`] for the first bad file, [`CheckpointError::Disk`].
    pub fn verify(&self) -> Result<(), CheckpointError> {
        let mut ends: BTreeMap<u64, Tag> = BTreeMap::new();
        for (&sequence, file) in &self.files {
            // The parent of an old checkpoint may have been pruned; then there is nothing to compare with.
            let before = file.parent.map(|parent| ends.get(&parent.sequence).copied().unwrap_or(parent.end));
            let (_, end) = self.read(sequence, before, |_, _| ())?;
            ends.insert(sequence, end);
        }
        Ok(())
    }

    /// Whether the next checkpoint should be a full base: there is none yet, or loading the newest checkpoint reads
    /// more bytes of deltas than of the base, or at least [`DELTAS_MAX`] deltas on a base that is small beside them.
    #[must_use]
    pub fn should_rebase(&self) -> bool {
        self.has_deltas_for(1)
    }

    /// Whether to begin a draft: half of the deltas after which [`CheckpointStore::should_rebase`] asks for a base are
    /// there, and the others will come until it is finished.
    pub(crate) fn should_begin_draft(&self) -> bool {
        self.has_deltas_for(2)
    }

    /// Whether a new base of so many bytes would gain little: the files of the newest checkpoint are large, and at most
    /// a third of them is obsolete. So it is with a state that mostly grows.
    pub(crate) fn is_compact(&self, base: u64) -> bool {
        let Some(Ok(chain)) = self.newest().map(|newest| self.chain(newest)) else { return false };
        let are_few = chain.len() < DELTAS_CROWDED_MAX / 2 && 2 * chain.len() as u64 * BASE_BYTES_PER_DELTA < base;
        are_few && 2 * self.newest_bytes() <= 3 * base
    }

    /// Whether the deltas, taken so many times, are reason enough for a new base.
    fn has_deltas_for(&self, times: u64) -> bool {
        let Some(Ok(chain)) = self.newest().map(|newest| self.chain(newest)) else { return true };
        let bytes = |sequence: &u64| self.files.get(sequence).map_or(0, |file| file.bytes);
        let Some((base, deltas)) = chain.split_last() else { return true };
        let base = bytes(base);
        let count = times * deltas.len() as u64;
        let are_many = count >= DELTAS_MAX as u64 && count.saturating_mul(BASE_BYTES_PER_DELTA) >= base;
        are_many || times * deltas.iter().map(bytes).sum::<u64>() > base
    }

    /// Whether the base of the newest checkpoint has [`DELTAS_CROWDED_MAX`] deltas: the next one has to be a new base.
    #[must_use]
    pub fn must_rebase(&self) -> bool {
        let Some(Ok(chain)) = self.newest().map(|newest| self.chain(newest)) else { return true };
        chain.len() > DELTAS_CROWDED_MAX
    }

    /// The sequence number of the base from which the newest checkpoint is loaded.
    pub(crate) fn newest_base(&self) -> Option<u64> {
        self.chain(self.newest()?).ok()?.pop()
    }

    /// The bytes of the newest checkpoint's own file.
    pub(crate) fn last_bytes(&self) -> u64 {
        self.files.last_key_value().map_or(0, |(_, file)| file.bytes)
    }

    /// The bytes of all files from which the newest checkpoint is loaded.
    #[must_use]
    pub fn newest_bytes(&self) -> u64 {
        let chain = self.newest().and_then(|newest| self.chain(newest).ok()).unwrap_or_default();
        chain.iter().filter_map(|sequence| self.files.get(sequence)).map(|file| file.bytes).sum()
    }

    /// Removes every file that is not needed to load the checkpoints with sequence numbers of at least `keep_from`. The
    /// newest checkpoint is always kept.
    ///
    /// # Errors
    /// [`CheckpointError::Disk`], which is final.
    pub fn prune(&mut self, keep_from: u64) -> Result<(), CheckpointError> {
        self.guarded(|store| {
            let mut needed = BTreeSet::new();
            for &kept in store.files.range(keep_from..).map(|(kept, _)| kept).chain(store.newest().iter()) {
                let mut link = Some(kept);
                while let Some(sequence) = link.filter(|sequence| needed.insert(*sequence)) {
                    link = store.files.get(&sequence).and_then(|file| file.parent).map(|parent| parent.sequence);
                }
            }
            let unneeded: Vec<u64> =
                store.files.keys().copied().filter(|sequence| !needed.contains(sequence)).collect();
            if unneeded.is_empty() {
                return Ok(());
            }
            for sequence in unneeded {
                store.remove_files(sequence)?;
                store.files.remove(&sequence);
            }
            store.disk.sync_dir()?;
            Ok(())
        })
    }

    /// Removes every checkpoint with a sequence number of at least `from`, because they turned out to be wrong and will
    /// be replaced. A crash during the call leaves older ones, or none.
    ///
    /// # Errors
    /// [`CheckpointError::Disk`], which is final.
    pub fn discard_from(&mut self, from: u64) -> Result<(), CheckpointError> {
        self.guarded(|store| {
            // Newest first, so that the remaining files always have everything they depend on.
            while let Some(newest) = store.newest().filter(|&newest| newest >= from) {
                store.remove_files(newest)?;
                store.disk.sync_dir()?;
                store.files.remove(&newest);
            }
            Ok(())
        })
    }

    /// Removes a checkpoint that is not the newest. Those that build on it cannot be loaded any more.
    ///
    /// # Errors
    /// [`CheckpointError::Disk`], which is final.
    pub fn remove_older(&mut self, sequence: u64) -> Result<(), CheckpointError> {
        self.guarded(|store| {
            if store.newest() != Some(sequence) && store.files.remove(&sequence).is_some() {
                store.remove_files(sequence)?;
                store.disk.sync_dir()?;
            }
            Ok(())
        })
    }

    fn remove_files(&self, sequence: u64) -> Result<(), CheckpointError> {
        self.disk.remove(&format::name_of(sequence))?;
        Ok(parity::remove(&self.disk, sequence)?)
    }

    /// Will read the files of this folder again.
    pub(crate) fn inspector(&self) -> Inspector<D> {
        Inspector::new(self.disk.clone(), self.identity)
    }

    /// The highest sequence number.
    #[must_use]
    pub fn newest(&self) -> Option<u64> {
        self.files.last_key_value().map(|(&sequence, _)| sequence)
    }

    /// The sequence numbers of all checkpoints, in ascending order. Older ones may have lost files by pruning; only the
    /// newest can certainly be loaded.
    pub fn sequences(&self) -> impl Iterator<Item = u64> {
        self.files.keys().copied()
    }

    /// The bytes of all files.
    #[must_use]
    pub fn disk_bytes(&self) -> u64 {
        self.files.values().map(|file| file.bytes).sum()
    }

    /// Runs `work` unless the store is poisoned. Poisons it if the disk fails for any reason but being full.
    pub(super) fn guarded<T>(
        &mut self,
        work: impl FnOnce(&mut Self) -> Result<T, CheckpointError>,
    ) -> Result<T, CheckpointError> {
        if let Some(error) = &self.poisoned {
            return Err(error.clone());
        }
        let result = work(self);
        if let Err(CheckpointError::Disk(error)) = &result
            && error.failure != Failure::Full
        {
            self.poisoned = Some(CheckpointError::Disk(error.clone()));
        }
        result
    }

    /// The header for a checkpoint that is to be saved.
    fn header(&self, sequence: u64, digest: [u8; 32], parent: Option<u64>) -> Result<Header, CheckpointError> {
        if let Some(newest) = self.newest().filter(|&newest| newest > sequence) {
            return Err(CheckpointError::NotNewer { sequence, newest });
        }
        let link = |parent: u64| match self.files.get(&parent) {
            Some(file) if parent < sequence => Ok(Parent { sequence: parent, end: file.end }),
            Some(_) | None => Err(CheckpointError::UnknownParent { parent }),
        };
        let parent = parent.map(link).transpose()?;
        Ok(Header { identity: self.identity, sequence, digest, parent, is_manifest: false })
    }

    /// Writes and syncs the temporary file. Returns its last tag and its length.
    fn write<K: AsRef<[u8]>, V: AsRef<[u8]>>(
        &self,
        header: &Header,
        changes: impl IntoIterator<Item = (K, Option<V>)>,
    ) -> Result<(Tag, u64), CheckpointError> {
        let mut file = self.disk.create(TEMPORARY)?;
        let (bytes, tag, key) = header.encode();
        file.write_at(0, &bytes)?;
        let mut entries = EntryWriter::new(FrameWriter::new(file, tag, key), header.parent);
        for (key, value) in changes {
            entries.put(key.as_ref(), value.as_ref().map(AsRef::as_ref))?;
        }
        let (_, end, length) = entries.into_frames().finish()?;
        Ok((end, length))
    }

    /// Gives a durable file its final name, durably, and adds it to the index.
    fn publish(&mut self, file: &str, header: &Header, (end, bytes): (Tag, u64)) -> Result<(), CheckpointError> {
        // The parity under this number is that of the file which is being replaced.
        if self.files.contains_key(&header.sequence) {
            parity::remove(&self.disk, header.sequence)?;
        }
        self.disk.rename(file, &format::name_of(header.sequence))?;
        self.disk.sync_dir()?;
        let Header { sequence, parent, is_manifest, .. } = *header;
        self.files.insert(sequence, Indexed { parent, is_manifest, end, bytes, is_protected: false });
        Ok(())
    }

    /// Reads a file whose parent must end with the tag `before`. Returns its header and its own last tag.
    pub(super) fn read(
        &self,
        sequence: u64,
        before: Option<Tag>,
        mut visit: impl FnMut(Vec<u8>, Option<Vec<u8>>),
    ) -> Result<(Header, Tag), CheckpointError> {
        let name = format::name_of(sequence);
        let file = self.disk.open(&name)?;
        let (header, tag, key) = read_header(&file, self.identity, sequence)?;
        // A checkpoint can be replaced under its number, so only the tag shows that this delta was made for that file.
        if header.parent.map(|parent| parent.end) != before {
            return Err(CheckpointError::Damaged { file: name, offset: PARENT_AT as u64 });
        }
        let mut frames = FrameReader::new(name, file, tag, key)?;
        while let Some((key, value)) = next_entry(&mut frames)? {
            visit(key, value);
        }
        Ok((header, frames.tag()))
    }

    /// The checkpoints that must be read to load `newest`, from that one down to its base.
    pub(super) fn chain(&self, newest: u64) -> Result<Vec<u64>, CheckpointError> {
        let mut chain = vec![newest];
        let mut link = self.files.get(&newest).and_then(|file| file.parent);
        let mut needed_by = newest;
        while let Some(parent) = link {
            let Some(file) = self.files.get(&parent.sequence) else {
                let file = format::name_of(parent.sequence);
                let needed_by = format::name_of(needed_by);
                return Err(CheckpointError::Missing { file, needed_by });
            };
            chain.push(parent.sequence);
            link = file.parent;
            needed_by = parent.sequence;
        }
        Ok(chain)
    }
}

/// Reads the header of the file with this sequence number.
pub(super) fn read_header(
    file: &impl DiskFile,
    identity: Identity,
    sequence: u64,
) -> Result<(Header, Tag, crate::tag::TagKey), CheckpointError> {
    let name = format::name_of(sequence);
    let length = file.length()?;
    if length < SHORTEST {
        return Err(CheckpointError::Damaged { file: name, offset: length });
    }
    let mut bytes = [0; HEADER_BYTES];
    file.read_at(0, &mut bytes)?;
    Header::decode(&bytes, &name, sequence, identity)
}

/// Reads from a file what the index needs.
fn index<D: Disk>(disk: &D, identity: Identity, sequence: u64) -> Result<Indexed, CheckpointError> {
    let file = disk.open(&format::name_of(sequence))?;
    let (header, _, _) = read_header(&file, identity, sequence)?;
    let bytes = file.length()?;
    let mut end = [0; Tag::BYTES];
    file.read_at(bytes - Tag::BYTES as u64, &mut end)?;
    let Header { parent, is_manifest, .. } = header;
    Ok(Indexed { parent, is_manifest, end: Tag::from_bytes(end), bytes, is_protected: false })
}
