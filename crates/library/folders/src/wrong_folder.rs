//! Says why the folder of a replica or of a client is not what a command needs.
//!
//! The descriptor is the first file that is read, so it is the one that is missing whatever the mistake was.

use super::client_folder::CLIENT_KEY;
use super::cluster::ClusterFile;
use super::error::{FileError, FileProblem};
use super::folder::DESCRIPTOR_FILE;
use super::replica_keys::VOTING_KEY;
use std::fs;
use std::path::{Path, PathBuf};

/// Entries of a folder that are searched for the folder that was meant, at most.
const ENTRIES_MAX: usize = 1000;

/// Reads the descriptor of a folder. `key_file` is the file by which a folder of the wanted kind is known.
pub(super) fn read_descriptor(folder: &Path, key_file: &str) -> Result<ClusterFile, FileError> {
    ClusterFile::read(&folder.join(DESCRIPTOR_FILE)).map_err(|error| match error.problem {
        FileProblem::Missing { .. } => mistake(folder, key_file).unwrap_or(error),
        _ => error,
    })
}

/// Refuses the folder of a replica where that of a client is wanted. It has a descriptor too, but no client's key.
pub(super) fn check_is_no_replica(folder: &Path) -> Result<(), FileError> {
    if folder.join(VOTING_KEY).exists() && !folder.join(CLIENT_KEY).exists() {
        let place = "this is the folder of a replica".to_owned();
        return Err(FileError::new(folder, FileProblem::Value { place, why: "name that of a client instead" }));
    }
    Ok(())
}

fn mistake(folder: &Path, key_file: &str) -> Option<FileError> {
    let (place, why) = if !folder.exists() {
        ("this folder is missing".to_owned(), "check its name, or make a cluster with `synod genesis dev`")
    } else if folder.join(key_file).exists() {
        let why = "run `synod join` if this folder has not joined yet, or else copy the file from another folder";
        (format!("{DESCRIPTOR_FILE} is missing"), why)
    } else {
        let inner = inner_folder(folder, key_file)?;
        (format!("{key_file} is not here but in {}", inner.display()), "name that folder instead")
    };
    Some(FileError::new(folder, FileProblem::Value { place, why }))
}

/// The first folder directly in `folder` that has the key.
fn inner_folder(folder: &Path, key_file: &str) -> Option<PathBuf> {
    let entries = fs::read_dir(folder).ok()?.take(ENTRIES_MAX).flatten();
    entries.map(|entry| entry.path()).filter(|inner| inner.join(key_file).exists()).min()
}
