//! A file that is written as `NAME.partial`, and gets its name only when it is whole and durable.
//!
//! Only its owner can read it, and git ignores it. Its writer locks it, so the next command can tell what a killed one
//! has left.
//!
//! This is no file of `tempfile`, because the next attempt has to find it by its name. That library removes whatever
//! has the name by then, which may be the snapshot that another command is writing.

use super::Sink;
use std::fs::{self, File, OpenOptions, TryLockError};
use std::io;
use std::os::unix::fs::{MetadataExt, OpenOptionsExt};
use std::path::{Path, PathBuf};

/// An unfinished file. It is removed when this is dropped, unless it is kept or has been renamed.
pub(crate) struct Partial {
    path: PathBuf,
    sink: Sink,
    is_kept: bool,
}

impl Partial {
    /// Begins the file that is to become `destination`, and removes what an earlier attempt has left.
    pub(crate) fn create(destination: &Path) -> io::Result<Self> {
        let path = Self::path_for(destination);
        if Self::is_being_written(destination) {
            return Err(io::Error::other("another program is writing it"));
        }
        synod_folders::git::ignore_file(destination)?;
        // If the file stays, its creation fails.
        let _ = fs::remove_file(&path);
        let file = OpenOptions::new().write(true).create_new(true).mode(0o600).open(&path)?;
        // Some network file systems have no locks. `finish` does not rely on them.
        let _ = file.try_lock();
        Ok(Self { path, sink: Sink::new(file), is_kept: false })
    }

    /// Where the unfinished file for `destination` is.
    pub(crate) fn path_for(destination: &Path) -> PathBuf {
        beside(destination, "partial")
    }

    /// Whether a command that still runs has an unfinished file for `destination`.
    pub(crate) fn is_being_written(destination: &Path) -> bool {
        let path = Self::path_for(destination);
        path.is_file() && File::open(path).is_ok_and(|file| matches!(file.try_lock(), Err(TryLockError::WouldBlock)))
    }

    pub(crate) fn path(&self) -> &Path {
        &self.path
    }

    pub(crate) fn file(&self) -> &File {
        self.sink.file()
    }

    pub(crate) fn write(&mut self, bytes: &[u8]) -> io::Result<()> {
        self.sink.write(bytes)
    }

    /// Makes the file durable. After that, the caller may rename what is at [`Partial::path`].
    pub(crate) fn finish(&mut self) -> io::Result<()> {
        self.sink.finish()?;
        // Another command's unfinished file must never take the place of a whole one.
        if self.is_at_its_path() { Ok(()) } else { Err(io::Error::other("another program is writing it")) }
    }

    /// Leaves the file where it is.
    pub(crate) fn keep(&mut self) {
        self.is_kept = true;
    }

    fn is_at_its_path(&self) -> bool {
        let (Ok(named), Ok(own)) = (fs::symlink_metadata(&self.path), self.file().metadata()) else { return false };
        (named.dev(), named.ino()) == (own.dev(), own.ino())
    }
}

impl Drop for Partial {
    fn drop(&mut self) {
        if !self.is_kept && self.is_at_its_path() {
            // The next attempt tries again.
            let _ = fs::remove_file(&self.path);
        }
    }
}

/// The path with a further ending.
pub(crate) fn beside(path: &Path, ending: &str) -> PathBuf {
    let mut name = path.as_os_str().to_owned();
    name.push(format!(".{ending}"));
    name.into()
}
