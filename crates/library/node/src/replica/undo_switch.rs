//! Takes a replica that does not run back to its last checkpoint before a switch whose migration has differed.
//!
//! The replica has signed the closing of its epoch, and may sign another closing afterwards. That is safe only if its
//! first signature can be part of no link, which the caller has to establish from the digests of all closed states.

use super::aside::put_aside;
use super::data::{self, States, unreadable};
use super::error::RunError;
use super::replay;
use super::stored::StoredStates;
use std::{fs, io};
use synod_folders::{FileError, FileProblem, ReplicaFolder, note_undone_switch};
use synod_governance::SystemTables;
use synod_kernel::{Digest, Seq};
use synod_state::map::Snapshot;
use synod_storage::try_read;

/// The digest of the closed state in a folder, if the replica has executed a switch and has no proof of it.
///
/// # Errors
/// If the data is missing or damaged.
pub fn closed_state(folder: &ReplicaFolder) -> Result<Option<Digest>, RunError> {
    StoredStates::open(folder)?.newest_root_if(|state| is_closed(folder, state))
}

/// Drops the closed state. At its next start the replica replays its log, and so executes the switch again. It will
/// never sign the states that the replicas have `signed` so far.
///
/// # Errors
/// If the data is missing or damaged, or the disk fails.
pub fn undo_switch(folder: &ReplicaFolder, signed: &[Digest]) -> Result<(), RunError> {
    // The note comes first, so that no crash leaves a replica that has dropped the state and would sign it again.
    note_undone_switch(folder.path(), signed)?;
    let States { mut executor, mut saver, .. } = data::open_states(folder)?;
    let data = folder.data();
    // The switch may have another result the second time.
    let path = data.join(replay::FILE);
    if let Some(source) = fs::remove_file(&path).err().filter(|error| error.kind() != io::ErrorKind::NotFound) {
        return Err(FileError { path, problem: FileProblem::System { action: "remove it", source } }.into());
    }
    let mut open = executor.durable_states().into_iter().filter(|(_, state)| !is_closed(folder, state));
    match try_read(|| open.next_back()).map_err(unreadable(folder))?.filter(|(seq, _)| *seq > Seq::default()) {
        Some((seq, state)) => executor.adopt(&mut saver, seq, state).map_err(|error| RunError::executor(data, error)),
        None => Ok(put_aside(&data, "checkpoint-").map(drop)?),
    }
}

fn is_closed(folder: &ReplicaFolder, state: &Snapshot) -> bool {
    SystemTables::of(state.map()).epoch() > folder.cluster().epoch()
}
