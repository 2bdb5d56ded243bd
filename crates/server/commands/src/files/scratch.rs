//! Lets a command work on a state that is larger than its memory.

use crate::failure::{Cause, Failure};
use synod_state::map::MerkleMap;
use synod_storage::{ReadGuard, RealDisk, StateOptions, scratch_map};

/// Runs `work` with an empty map, whose clones move into a temporary folder when they outgrow an eighth of the memory.
/// Where there is no such folder, they stay in memory.
pub(crate) fn with_empty_map(work: impl FnOnce(&MerkleMap) -> Result<(), Failure>) -> Result<(), Failure> {
    // A command has up to three states at once.
    let options = StateOptions::within(synod_node::default_memory_budget() / 2, 0);
    let folder = tempfile::Builder::new().prefix("synod-state-").tempdir();
    let scratch =
        folder.as_ref().ok().and_then(|it| RealDisk::open(it.path()).and_then(|it| scratch_map(it, options)).ok());
    let (empty, guard) = scratch.unwrap_or_default();
    guarded(&guard, || work(&empty))
}

/// Runs work that reads a state on disk.
pub(crate) fn guarded(guard: &ReadGuard, work: impl FnOnce() -> Result<(), Failure>) -> Result<(), Failure> {
    guard.run(work).map_err(|error| Failure::new(Cause::Disk, error))?
}
