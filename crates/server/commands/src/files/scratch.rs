//! Lets a command work on a state that is larger than its memory.

use crate::failure::{Cause, Failure};
use synod_state::map::MerkleMap;
use synod_storage::{RealDisk, StateOptions, scratch_map, try_read};

/// A state that takes more memory moves into the temporary folder, however much memory the machine has.
const STATE_BYTES_MAX: u64 = 256 << 20;

/// Runs `work` with an empty map, whose clones move into a temporary folder when they grow large. Where there is no
/// such folder, they stay in memory. A record that cannot be read ends the work with an error.
pub(crate) fn with_empty_map<T>(work: impl FnOnce(&MerkleMap) -> Result<T, Failure>) -> Result<T, Failure> {
    // A command has up to three states at once.
    let options = StateOptions::within(STATE_BYTES_MAX.min(synod_node::default_memory_budget() / 2), 0);
    let folder = tempfile::Builder::new().prefix("synod-state-").tempdir();
    let scratch =
        folder.as_ref().ok().and_then(|it| RealDisk::open(it.path()).and_then(|it| scratch_map(it, options)).ok());
    try_read(|| work(&scratch.unwrap_or_default())).map_err(|error| Failure::new(Cause::Disk, error))?
}
