//! Temporary folders that only their owner can enter, and that a later command removes if theirs was killed.
//!
//! Each command locks a file in its folder. The system releases the lock however the process ends, and the next command
//! that needs a folder of the same kind removes those that nobody has locked. A folder without that file is still being
//! created, or is meant to be kept, and is left alone.

use std::env;
use std::fs::{self, File, Permissions};
use std::io;
use std::os::unix::fs::{MetadataExt, PermissionsExt};
use std::path::{Path, PathBuf};

/// The file that is locked by the command to which the folder belongs.
const OWNER: &str = "owner";
/// The name of the owner's file until that file is locked.
const OWNER_TO_BE: &str = "owner.unlocked";

/// A folder in `TMPDIR`, which is removed when this is dropped.
#[derive(Debug)]
pub struct TemporaryFolder {
    path: PathBuf,
    /// Holds the lock. None if the folder is to be kept.
    owner: Option<File>,
}

impl TemporaryFolder {
    /// Creates a folder whose name begins with `prefix`, and removes those with that prefix whose command was killed.
    ///
    /// # Errors
    /// If the system refuses.
    pub fn new(prefix: &str) -> io::Result<Self> {
        Self::inside(&env::temp_dir(), prefix)
    }

    fn inside(parent: &Path, prefix: &str) -> io::Result<Self> {
        let private = Permissions::from_mode(0o700);
        let made = tempfile::Builder::new().prefix(prefix).permissions(private).tempdir_in(parent)?;
        synod_folders::git::ignore_folder(made.path())?;
        // The file gets its final name only once it is locked.
        let unlocked = made.path().join(OWNER_TO_BE);
        let owner = File::create_new(&unlocked)?;
        owner.try_lock()?;
        fs::rename(unlocked, made.path().join(OWNER))?;
        // Errors are ignored, because the next command tries again.
        let _ = sweep(parent, prefix, owner.metadata()?.uid());
        Ok(Self { path: made.keep(), owner: Some(owner) })
    }

    /// The path of the folder.
    pub fn path(&self) -> &Path {
        &self.path
    }

    /// Leaves the folder to the user, who has to be told where it is.
    pub fn keep(mut self) {
        // Without this file, no later command removes the folder.
        let _ = fs::remove_file(self.path.join(OWNER));
        self.owner = None;
    }
}

impl Drop for TemporaryFolder {
    fn drop(&mut self) {
        if self.owner.is_some() {
            // The next command tries again.
            let _ = remove(&self.path);
        }
    }
}

/// Removes a temporary folder. The owner's file goes last, so that a later command finds a folder that is half removed.
pub(crate) fn remove(folder: &Path) -> io::Result<()> {
    for entry in folder.read_dir()? {
        let entry = entry?;
        if entry.file_type()?.is_dir() {
            fs::remove_dir_all(entry.path())?;
        } else if entry.file_name() != OWNER {
            fs::remove_file(entry.path())?;
        }
    }
    fs::remove_dir_all(folder)
}

/// Removes the folders of `user` in `parent` that belonged to killed commands.
fn sweep(parent: &Path, prefix: &str, user: u32) -> io::Result<()> {
    for entry in parent.read_dir()?.flatten() {
        let is_ours = entry.file_name().to_str().is_some_and(|name| name.starts_with(prefix));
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
    remove(folder)
}

#[cfg(test)]
mod tests;
