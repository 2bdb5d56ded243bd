//! The marker that a replica may have forgotten what it signed, stored outside the data folder.
//!
//! Such a replica has to recover before it votes again, also if it ends meanwhile: its new log looks whole. The
//! existence of the file is what counts.

use super::durable;
use super::error::{FileError, FileProblem};
use std::fs;
use std::path::{Path, PathBuf};
use synod_kernel::process::Memory;

const FILE: &str = "recovering";
const WHAT: &str = "the marker of a replica that recovers";
const MODE: u32 = 0o600;
const TEXT: &str = "# This replica may have forgotten votes. It recovers by itself while it runs.\n\
                    # Remove this file only together with putting back data that has all its votes.\n";

/// The marker of one replica.
#[derive(Clone, Debug)]
pub struct RecoveringMarker {
    path: PathBuf,
}

impl RecoveringMarker {
    /// That of the replica with this folder.
    pub fn of(folder: &Path) -> Self {
        Self { path: folder.join(FILE) }
    }

    /// Whether it is there.
    ///
    /// # Errors
    /// If that cannot be told.
    pub fn read(&self) -> Result<Memory, FileError> {
        match durable::open(&self.path, WHAT) {
            Ok(_) => Ok(Memory::Lost),
            Err(FileError { problem: FileProblem::Missing { .. }, .. }) => Ok(Memory::Kept),
            Err(error) => Err(error),
        }
    }

    /// Writes it durably.
    ///
    /// # Errors
    /// If it cannot be written.
    pub fn write(&self) -> Result<(), FileError> {
        durable::write_anew(&self.path, MODE, TEXT)
    }

    /// Removes it. After a crash it may be there again, which costs another recovery and nothing else.
    ///
    /// # Errors
    /// If it cannot be removed.
    pub fn remove(&self) -> Result<(), FileError> {
        fs::remove_file(&self.path).map_err(|source| FileError::system(&self.path, WHAT, "remove it", source))
    }
}
