//! Loads the checkpoints of a folder, and moves them to the disk if they are too large for memory.
//!
//! A manifest is opened without reading any record. A checkpoint with entries is read as a stream, so it need not fit
//! into memory. Its file is replaced by a manifest only when the records have its root, are durable, and the newest
//! were read back. Newer files are replaced first, so after a crash every remaining file still has its parent. If the
//! disk has no room for the records, or does not give them back, the checkpoints are loaded into memory.

use super::ExecutorError;
use super::on_disk::OnDisk;
use crate::Disk;
use crate::checkpoint::{CheckpointError, CheckpointStore, Kind};
use crate::records::write_error;
use std::collections::BTreeMap;
use synod_kernel::{Digest, Seq};
use synod_state::map::stored::{InStore, Manifest};
use synod_state::map::{MerkleMap, Snapshot};

pub(super) type States = BTreeMap<Seq, Snapshot>;

/// Loads all checkpoints into memory.
pub(super) fn load_in_memory<D: Disk>(store: &CheckpointStore<D>) -> Result<States, ExecutorError> {
    replay(store, &store.loadable()?, None)
}

/// Loads the checkpoints within a budget of memory. Those on disk are kept for `window` batches before the newest.
pub(super) fn load<D: Disk>(
    store: &mut CheckpointStore<D>,
    on_disk: &mut OnDisk,
    window: u64,
) -> Result<States, ExecutorError> {
    let (manifests, files): (Vec<_>, Vec<_>) = store.loadable()?.into_iter().partition(|(_, it)| *it == Kind::Manifest);
    let mut states = States::new();
    for (sequence, _) in manifests {
        let seq = Seq::new(sequence);
        let (digest, bytes) = store.manifest(sequence)?;
        let manifest = Manifest::decode(&bytes).ok_or(ExecutorError::BadEntry { seq })?;
        let map =
            MerkleMap::open(on_disk.store(), manifest).map_err(|error| CheckpointError::Disk(write_error(error)))?;
        let state = verified(seq, map.seal(), digest)?;
        on_disk.hold(seq, &state);
        states.insert(seq, state);
    }
    // Files of records may be removed from here on, so every manifest had to be held first.
    on_disk.release(store)?;
    let first_kept = store.newest().unwrap_or_default().saturating_sub(window);
    if files.last().is_none_or(|(sequence, _)| *sequence < first_kept) {
        return Ok(states);
    }
    let mut replayed = match replay(store, &files, Some((on_disk, first_kept))) {
        Err(error) if error.is_for_want_of_room() => replay(store, &files, None)?,
        Ok(replayed) if !replayed.values().next_back().is_none_or(|newest| on_disk.is_readable(newest)) => {
            replay(store, &files, None)?
        }
        replayed => replayed?,
    };
    if replayed.values().next_back().is_some_and(|newest| newest.map().is_stored()) {
        replayed = replayed.split_off(&Seq::new(first_kept));
        match replace_files(store, on_disk, &replayed).map_err(ExecutorError::from) {
            // The files still serve, and the next checkpoint is a manifest.
            Err(error) if error.is_for_want_of_room() => {}
            replaced => replaced?,
        }
    }
    states.append(&mut replayed);
    on_disk.release(store)?;
    Ok(states)
}

fn replace_files<D: Disk>(
    store: &mut CheckpointStore<D>,
    on_disk: &mut OnDisk,
    states: &States,
) -> Result<(), CheckpointError> {
    for (&seq, state) in states.iter().rev().take_while(|(_, state)| state.map().is_stored()) {
        on_disk.publish(store, seq, state)?;
    }
    store.prune(states.keys().next().map_or(0, |seq| seq.get()))
}

/// Reads files with entries, each of which is a base or a delta on the file before it. If they may move to the disk,
/// only the states from a sequence number on are merged there.
fn replay<D: Disk>(
    store: &CheckpointStore<D>,
    files: &[(u64, Kind)],
    on_disk: Option<(&OnDisk, u64)>,
) -> Result<States, ExecutorError> {
    let mut map = MerkleMap::new();
    let mut states = States::new();
    let mut last = None;
    if let Some((on_disk, _)) = on_disk {
        map.overflow_into(&on_disk.store());
    }
    for &(sequence, kind) in files {
        let seq = Seq::new(sequence);
        let parent = if kind == Kind::Delta { last } else { None };
        let digest = apply(store, sequence, parent, &mut map)?;
        last = Some(sequence);
        match on_disk.filter(|(on_disk, _)| map.is_stored() || on_disk.is_for(&map)) {
            Some((_, first_kept)) if sequence < first_kept => continue,
            Some(_) => map.merge().map_err(|error| CheckpointError::Disk(write_error(error)))?,
            None => {}
        }
        states.insert(seq, verified(seq, map.seal(), digest)?);
    }
    Ok(states)
}

/// Turns the content of one checkpoint into that of the next, and returns the digest that it was saved with. Unchanged
/// entries are not touched, so both share them.
fn apply<D: Disk>(
    store: &CheckpointStore<D>,
    sequence: u64,
    parent: Option<u64>,
    map: &mut MerkleMap,
) -> Result<[u8; 32], ExecutorError> {
    // A base removes the keys that it passes over.
    let before = if parent.is_none() { map.clone() } else { MerkleMap::new() };
    let mut present = before.scan(&[], None).peekable();
    let mut is_valid = true;
    let digest = store.stream(sequence, parent, |key, value| {
        while let Some((gone, _)) = present.next_if(|(old, _)| **old < *key) {
            map.remove(&gone);
        }
        present.next_if(|(old, _)| **old == *key);
        match value {
            Some(value) if map.value(&key).is_some_and(|known| **known == value) => {}
            Some(value) => is_valid &= map.insert(&key, &value).is_ok(),
            None => drop(map.remove(&key)),
        }
    })?;
    for (gone, _) in present {
        map.remove(&gone);
    }
    if is_valid { Ok(digest) } else { Err(ExecutorError::BadEntry { seq: Seq::new(sequence) }) }
}

fn verified(seq: Seq, state: Snapshot, digest: [u8; 32]) -> Result<Snapshot, ExecutorError> {
    let expected = Digest(digest);
    let found = state.root();
    if found == expected { Ok(state) } else { Err(ExecutorError::WrongState { seq, expected, found }) }
}
