//! The folder of a local cluster: a temporary one that is removed at the end, or one given by the user, which is kept.
//!
//! A command that is killed cannot remove its temporary folder. So each command locks a file in the folder; the system
//! releases the lock however the process ends, and the next command that needs a temporary folder removes those that
//! nobody has locked. A folder without that file is still being created, or is meant to be kept, and is left alone.

use crate::failure::{Cause, Failure};
use std::cell::RefCell;
use std::env;
use std::fs::{self, File};
use std::io;
use std::os::unix::fs::MetadataExt;
use std::path::{Path, PathBuf};
use tempfile::TempDir;

const PREFIX: &str = "synod-demo-";
/// The file that is locked by the command to which the folder belongs.
const OWNER: &str = "owner";
/// The name of the owner's file until that file is locked.
const OWNER_TO_BE: &str = "owner.unlocked";
/// The cluster's folder, beside that file.
const CLUSTER: &str = "cluster";

/// The folder of a local cluster.
pub(crate) struct ClusterFolder {
    path: PathBuf,
    /// Removes the folder when dropped.
    temporary: RefCell<Option<TempDir>>,
    /// Keeps the lock as long as this command runs.
    _owner: Option<File>,
}

impl ClusterFolder {
    /// Uses the given folder, or creates a temporary one. In the latter case it also removes the temporary folders of
    /// commands that were killed.
    pub(crate) fn new(dir: Option<&Path>) -> Result<Self, Failure> {
        if let Some(dir) = dir {
            return Ok(Self { path: dir.to_owned(), temporary: RefCell::new(None), _owner: None });
        }
        let (made, owner) = make(&env::temp_dir()).map_err(|error| {
            Failure::new(Cause::Disk, format_args!("cannot make a temporary folder: {error}; name one with --dir"))
        })?;
        // Only folders of the same user are removed. Errors are ignored, because the next command tries again.
        if let Ok(metadata) = made.path().metadata() {
            let _ = sweep(&env::temp_dir(), metadata.uid());
        }
        Ok(Self { path: made.path().join(CLUSTER), temporary: RefCell::new(Some(made)), _owner: Some(owner) })
    }

    /// The path of the cluster's folder.
    pub(crate) fn path(&self) -> &Path {
        &self.path
    }

    /// Whether the folder is removed at the end.
    pub(crate) fn is_temporary(&self) -> bool {
        self.temporary.borrow().is_some()
    }

    /// Keeps the folder from being removed, and returns its path.
    pub(crate) fn keep(&self) -> &Path {
        if let Some(temporary) = self.temporary.take() {
            // Without this file, no later command removes the folder.
            let _ = fs::remove_file(temporary.keep().join(OWNER));
        }
        &self.path
    }
}

/// Creates a folder in `parent`, with the locked file in it. The file gets its final name only once it is locked.
fn make(parent: &Path) -> io::Result<(TempDir, File)> {
    let made = tempfile::Builder::new().prefix(PREFIX).tempdir_in(parent)?;
    let unlocked = made.path().join(OWNER_TO_BE);
    let owner = File::create_new(&unlocked)?;
    owner.try_lock()?;
    fs::rename(unlocked, made.path().join(OWNER))?;
    Ok((made, owner))
}

/// Removes the folders of `user` in `parent` that belonged to killed commands.
fn sweep(parent: &Path, user: u32) -> io::Result<()> {
    for entry in parent.read_dir()?.flatten() {
        let is_ours = entry.file_name().to_str().is_some_and(|name| name.starts_with(PREFIX));
        // The metadata of the entry itself, so a symbolic link does not count as a folder.
        let is_folder = entry.metadata().is_ok_and(|metadata| metadata.is_dir() && metadata.uid() == user);
        if is_ours && is_folder {
            // An error must not keep the other folders from being removed.
            let _ = remove_if_stale(&entry.path());
        }
    }
    Ok(())
}

fn remove_if_stale(folder: &Path) -> io::Result<()> {
    let owner = File::open(folder.join(OWNER))?;
    owner.try_lock()?;
    // The lock file is removed last, so that a later command finds a folder that was removed only in part.
    match fs::remove_dir_all(folder.join(CLUSTER)) {
        Err(error) if error.kind() != io::ErrorKind::NotFound => return Err(error),
        _ => {}
    }
    fs::remove_dir_all(folder)
}

#[cfg(test)]
mod tests;
