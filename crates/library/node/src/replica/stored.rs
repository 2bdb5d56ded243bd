//! The checkpoints of a replica that does not run, for commands that inspect its folder.
//!
//! Nothing in the folder is changed: what parity repairs is repaired only in memory. No state leaves this module before
//! all its records were read, because the digest in a manifest says nothing about them.

use super::data::{budget, damaged_records, unreadable};
use super::error::RunError;
use super::machine::Machine;
use std::collections::BTreeMap;
use std::sync::Arc;
use synod_folders::ReplicaFolder;
use synod_kernel::{Digest, Seq};
use synod_state::map::Snapshot;
use synod_state::map::stored::Layout;
use synod_storage::{Executor, RealDisk, StateOptions, Untouched, try_read};

/// The durable states in a folder. There is at least one.
pub struct StoredStates {
    folder: ReplicaFolder,
    states: BTreeMap<Seq, Snapshot>,
}

impl StoredStates {
    /// Opens the checkpoints of a folder.
    ///
    /// # Errors
    /// If the data is missing or damaged.
    pub fn open(folder: &ReplicaFolder) -> Result<Self, RunError> {
        let path = folder.data();
        let disk = RealDisk::open(&path).map_err(|error| RunError::log(path.clone(), error.into()))?;
        let options = StateOptions::within(budget(folder), u64::MAX);
        let options = StateOptions { layout: Layout { memory_bytes: usize::MAX, ..options.layout }, ..options };
        let opened = Executor::open_within(Untouched::new(disk), folder.identity(), Arc::new(Machine::idle()), options);
        let executor = opened.map_err(|error| RunError::executor(path, error))?.executor;
        if executor.salvaged().is_some() {
            return Err(damaged_records(folder));
        }
        Ok(Self { folder: folder.clone(), states: executor.durable_states() })
    }

    /// The sequence numbers of the states, in ascending order.
    pub fn seqs(&self) -> Vec<Seq> {
        self.states.keys().copied().collect()
    }

    /// The state with the sequence number `seq`, after all its records were read.
    ///
    /// # Errors
    /// If a record cannot be read.
    ///
    /// # Panics
    /// If there is no state with this number.
    pub fn read(&self, seq: Seq) -> Result<Snapshot, RunError> {
        let state = &self.states[&seq];
        let read_all = || for _entry in state.map().scan(&[], None) {};
        try_read(read_all).map_err(unreadable(&self.folder))?;
        Ok(state.clone())
    }

    /// The digest that the newest state was saved with, if that state meets a condition.
    pub(super) fn newest_root_if(&self, holds: impl FnOnce(&Snapshot) -> bool) -> Result<Option<Digest>, RunError> {
        let newest = self.states.values().next_back();
        try_read(|| newest.filter(|state| holds(state)).map(Snapshot::root)).map_err(unreadable(&self.folder))
    }
}
