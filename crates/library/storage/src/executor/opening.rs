//! Opens an executor on a folder, and tells its driver what it has to know of a state on disk.

use super::loading::{self, States};
use super::on_disk::OnDisk;
use super::partial::Partial;
use super::{CHUNK_BYTES, Executor, ExecutorError, Opened, Purges, SERVED_BESIDES, Saver, Speculation};
use crate::checkpoint::{CheckpointError, CheckpointStore};
use crate::records::{ReadGuard, RecordFiles};
use crate::{Disk, Identity, StateOptions};
use std::collections::{BTreeMap, VecDeque};
use std::sync::Arc;
use synod_kernel::Seq;
use synod_state::map::stored::{InStore, StoredBytes};
use synod_state::map::{MerkleMap, Snapshot};
use synod_state::{Service, StateMachine};

/// After the last wasteful checkpoint, one checkpoint drops it, one lets other threads drop it, and one removes its
/// files.
const CHECKPOINTS_TO_FREE: u32 = 3;

/// The checkpoints of a folder, after they were loaded.
struct LoadedCheckpoints<D: Disk> {
    store: CheckpointStore<D>,
    durable: States,
    /// The files of records, if the state may move to the disk.
    on_disk: Option<OnDisk>,
}

impl<M: StateMachine, D: Disk> Executor<M, D> {
    /// Opens the checkpoints of a folder, which may be empty, and loads them. The newest one becomes the current state,
    /// and stays in memory however large it grows.
    ///
    /// # Errors
    /// Any error in a checkpoint; an older one is never used instead.
    pub fn open(disk: D, identity: Identity, machine: Arc<M>) -> Result<Opened<M, D>, ExecutorError> {
        Self::repairing(&disk, identity, || {
            let store = CheckpointStore::open(disk.clone(), identity)?;
            let states = loading::load_in_memory(&store)?;
            let loaded = LoadedCheckpoints { store, durable: states, on_disk: None };
            Self::with_states(&disk, identity, machine.clone(), loaded)
        })
    }

    /// Opens the checkpoints like `open`, but within a budget of memory: a larger state is kept on disk.
    ///
    /// If a record could not be read in the last process, all records are read. If the newest checkpoint is damaged,
    /// the executor starts without a state, and its next transfer fetches only what [is missing](Self::salvaged).
    ///
    /// # Errors
    /// As [`Executor::open`].
    pub fn open_within(
        disk: D,
        identity: Identity,
        machine: Arc<M>,
        options: StateOptions,
    ) -> Result<Opened<M, D>, ExecutorError>
    where
        D: 'static,
    {
        Self::repairing(&disk, identity, || {
            let mut store = CheckpointStore::open(disk.clone(), identity)?;
            let mut on_disk =
                OnDisk::new(Arc::new(RecordFiles::open(disk.clone(), options).map_err(CheckpointError::Disk)?));
            let partial = Partial::open(disk.clone(), &on_disk.records).map_err(CheckpointError::Disk)?;
            let mut states = on_disk.guard().run(|| loading::load(&mut store, &mut on_disk, options.window))??;
            let salvaged = on_disk.guard().run(|| salvage(&on_disk, &mut states))??;
            let loaded = LoadedCheckpoints { store, durable: states, on_disk: Some(on_disk) };
            let mut opened = Self::with_states(&disk, identity, machine.clone(), loaded)?;
            opened.saver.replaces_damaged = salvaged.is_some();
            opened.executor.salvaged = salvaged;
            opened.saver.partial = Some(partial);
            Ok(opened)
        })
    }

    /// Loads a second time if parity has repaired a checkpoint.
    fn repairing(
        disk: &D,
        identity: Identity,
        load: impl Fn() -> Result<Opened<M, D>, ExecutorError>,
    ) -> Result<Opened<M, D>, ExecutorError> {
        let error = match load() {
            Err(ExecutorError::Checkpoint(error)) if error.is_damage() => error,
            loaded => return loaded,
        };
        // If the repair fails, the damage is what the caller has to deal with.
        let repaired = crate::checkpoint::repair(disk, identity).unwrap_or_default();
        if repaired.is_empty() {
            return Err(error.into());
        }
        let mut opened = load()?;
        opened.saver.repaired = repaired;
        Ok(opened)
    }

    fn with_states(
        disk: &D,
        identity: Identity,
        machine: Arc<M>,
        loaded: LoadedCheckpoints<D>,
    ) -> Result<Opened<M, D>, ExecutorError> {
        let LoadedCheckpoints { store, durable, on_disk } = loaded;
        let newest = durable.last_key_value().map(|(&seq, state)| (seq, state.clone()));
        let (executed, map) = newest.as_ref().map(|(seq, state)| (*seq, state.to_map())).unwrap_or_default();
        let mut executor = Self {
            service: Service::new(machine),
            executed: Seq::default(),
            speculation: Speculation::default(),
            disk: disk.clone(),
            identity,
            sealed: BTreeMap::new(),
            saving: VecDeque::new(),
            durable,
            retired: Vec::new(),
            keep_from: Seq::default(),
            served: BTreeMap::new(),
            incoming: None,
            chunk_bytes: CHUNK_BYTES,
            panicked: None,
            store: on_disk.as_ref().map(|on_disk| on_disk.records.clone()),
            guard: on_disk.as_ref().map(OnDisk::guard).unwrap_or_default(),
            salvaged: None,
            checkpoints_wanted: 0,
            purges: Purges::open(disk, executed).map_err(CheckpointError::Disk)?,
        };
        executor.return_to(executed, map)?;
        let state = executor.read(Service::root)?;
        Ok(Opened { executor, saver: Saver::new(store, newest, on_disk), executed, state })
    }

    /// Reads the current state.
    ///
    /// # Errors
    /// If a record could not be read, by this work or by anybody before. That is final: the folder has to be opened
    /// again.
    pub fn read<T>(&self, work: impl FnOnce(&Service<M>) -> T) -> Result<T, CheckpointError> {
        self.guard.run(|| work(&self.service))
    }

    pub(super) fn guard(&self) -> ReadGuard {
        self.guard.clone()
    }

    /// An empty map that keeps to the budget of memory.
    pub fn empty_map(&self) -> MerkleMap {
        let mut map = MerkleMap::new();
        self.let_overflow(&mut map);
        map
    }

    pub(super) fn let_overflow(&self, map: &mut MerkleMap) {
        if let Some(store) = &self.store {
            map.overflow_into(&(store.clone() as _));
        }
    }

    /// Lets merges between checkpoints go on only while all records together take at most `bytes` bytes. Further writes
    /// then stay in memory, and the rest of the disk is left to the next checkpoint.
    pub fn limit_early_merges(&self, bytes: u64) {
        if let Some(store) = &self.store {
            store.limit_early_merges(bytes);
        }
    }

    /// What can still be read of the newest checkpoint, if that is damaged and no state has replaced it yet.
    pub fn salvaged(&self) -> Option<&Snapshot> {
        self.salvaged.as_ref()
    }

    /// Whether further checkpoints would free much of the disk: the last ones keep far more obsolete records than
    /// merges tolerate, or far more entries than the state has now.
    pub fn wants_checkpoints(&self) -> bool {
        self.checkpoints_wanted > 0 || self.has_wasteful_checkpoints()
    }

    /// A checkpoint is durable. The files of a wasteful checkpoint are removed only by a save after it was dropped.
    pub(super) fn count_checkpoint(&mut self) {
        let fewer = self.checkpoints_wanted.saturating_sub(1);
        self.checkpoints_wanted = if self.has_wasteful_checkpoints() { CHECKPOINTS_TO_FREE } else { fewer };
    }

    fn has_wasteful_checkpoints(&self) -> bool {
        let Some(layout) = self.store.as_ref().map(|store| store.layout()) else { return false };
        let bytes = self.service.seal().map().bytes() as u64;
        let is_wasteful = |map: &MerkleMap| {
            let StoredBytes { span, live } = map.stored_bytes();
            span > live / 100 * (150 + layout.obsolete_percent) + 2 * layout.slack_bytes
                || map.bytes() as u64 > bytes + bytes / 3 + layout.slack_bytes
        };
        self.durable.values().rev().take(1 + SERVED_BESIDES).any(|state| is_wasteful(state.map()))
    }

    /// The oldest checkpoint that the protocol needs.
    pub fn keep_from(&self) -> Seq {
        self.keep_from
    }

    /// Keeps no checkpoint on disk for peers any more, because its space is needed.
    pub fn release_records(&mut self) {
        let is_stored = |seq: &Seq| self.durable.get(seq).is_some_and(|state| state.map().is_stored());
        self.served.retain(|_, served| !served.iter().any(is_stored));
        let kept = self.durable.keys().next_back().map_or(self.keep_from, |newest| self.keep_from.min(*newest));
        self.durable.retain(|seq, state| *seq >= kept || !state.map().is_stored());
        self.trim();
    }
}

/// After a failed read, drops the states that are damaged. If the newest is, drops all and returns what is left of it.
fn salvage(on_disk: &OnDisk, states: &mut States) -> Result<Option<Snapshot>, CheckpointError> {
    if !on_disk.records.is_marked()? {
        return Ok(None);
    }
    if let Some(damaged) = states.values().next_back().filter(|state| !on_disk.is_readable(state)).cloned() {
        // An older checkpoint is no substitute, because the replica may have acted on the newest.
        states.clear();
        // On a full disk everything is fetched.
        let mut rest = damaged.map().salvaged().unwrap_or_default();
        rest.overflow_into(&on_disk.store());
        return Ok(Some(rest.seal()));
    }
    let newest = states.keys().next_back().copied();
    states.retain(|seq, state| Some(*seq) == newest || on_disk.is_readable(state));
    on_disk.records.unmark()?;
    Ok(None)
}
