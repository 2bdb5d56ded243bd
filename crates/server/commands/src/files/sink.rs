//! Writes to an open file or pipe. A write that nobody receives is a failure, because the result would be cut off.

use super::is_standard;
use crate::failure::{Cause, Failure};
use std::fs::{File, OpenOptions, TryLockError};
use std::io::{self, Write};
use std::os::unix::fs::OpenOptionsExt;
use std::path::Path;

/// Bytes between two syncs. One long sync at the end would hold up the logs of replicas on the same disk.
const SYNC_BYTES: usize = 8 << 20;

/// A file or a pipe that is being written.
pub(crate) struct Sink {
    file: File,
    /// Only a regular file can be synced.
    is_regular: bool,
    unsynced: usize,
    /// Whether the file is emptied when this is dropped.
    is_provisional: bool,
}

impl Sink {
    /// A sink whose file keeps what was written, even if the sink is never finished.
    pub(crate) fn new(file: File) -> Self {
        let is_regular = file.metadata().is_ok_and(|it| it.is_file());
        Self { file, is_regular, unsynced: 0, is_provisional: false }
    }

    /// A sink for an empty file, which is emptied again unless the sink is finished.
    pub(super) fn provisional(file: File) -> Self {
        Self { file, is_regular: true, unsynced: 0, is_provisional: true }
    }

    pub(crate) fn file(&self) -> &File {
        &self.file
    }

    pub(crate) fn write(&mut self, bytes: &[u8]) -> io::Result<()> {
        self.file.write_all(bytes)?;
        self.unsynced += bytes.len();
        if self.is_regular && self.unsynced >= SYNC_BYTES {
            self.unsynced = 0;
            self.file.sync_data()?;
        }
        Ok(())
    }

    /// Makes all that was written durable.
    pub(crate) fn finish(&mut self) -> io::Result<()> {
        if self.is_regular {
            self.file.sync_all()?;
        }
        self.is_provisional = false;
        Ok(())
    }
}

impl Drop for Sink {
    fn drop(&mut self) {
        if self.is_provisional {
            // The command reports the failure that has led here.
            let _ = self.file.set_len(0);
        }
    }
}

/// Opens what exists for writing, and leaves its content alone. A regular file is locked.
pub(super) fn open_existing(path: &Path) -> io::Result<File> {
    // Only if we offer to create it does Linux refuse what a stranger has put into a folder like /tmp: see
    // `protected_regular` and `protected_fifos` in proc_sys_fs(5).
    let file = OpenOptions::new().write(true).create(true).truncate(false).mode(0o600).open(path)?;
    // Some network file systems have no locks.
    if file.metadata()?.is_file() && matches!(file.try_lock(), Err(TryLockError::WouldBlock)) {
        return Err(io::Error::other("another program is writing it"));
    }
    Ok(file)
}

/// The failure for an output that the system refuses.
pub(crate) fn unwritable(path: &Path, error: &io::Error) -> Failure {
    let name = if is_standard(path) { Path::new("standard output") } else { path };
    Failure::new(Cause::Disk, format_args!("{}: cannot write it: {error}", name.display()))
}
