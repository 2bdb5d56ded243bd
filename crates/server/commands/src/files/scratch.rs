//! Lets a command work on a state that is larger than its memory.

use crate::failure::{Cause, Failure};
use synod_state::map::MerkleMap;
use synod_storage::{RealDisk, StateOptions, scratch_map, try_read};
use synod_terminal::cleanup::Cleanup;
use synod_terminal::temporary::TemporaryFolder;

/// A state that takes more memory moves into the temporary folder, however much memory the machine has.
const STATE_BYTES_MAX: u64 = 256 << 20;

/// Runs `work` with an empty map, whose clones move into a temporary folder when they grow large. Where there is no
/// such folder, they stay in memory. A record that cannot be read ends the work with an error.
pub(crate) fn with_empty_map<T>(work: impl FnOnce(&MerkleMap) -> Result<T, Failure>) -> Result<T, Failure> {
    // A command has up to three states at once.
    let options = StateOptions::within(STATE_BYTES_MAX.min(synod_node::default_memory_budget() / 2), 0);
    let folder = TemporaryFolder::new("synod-state-").ok();
    let cleanup = folder.as_ref().map(|folder| Cleanup::on_signal(folder.path())).transpose()?;
    let scratch = folder.as_ref().and_then(|it| RealDisk::open(it.path()).and_then(|it| scratch_map(it, options)).ok());
    let result = try_read(|| work(&scratch.unwrap_or_default()));
    // A signal may arrive while a large folder is being removed.
    drop(folder);
    drop(cleanup);
    result.map_err(|error| Failure::new(Cause::Disk, error))?
}
