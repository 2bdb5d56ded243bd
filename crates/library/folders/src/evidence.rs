//! Files with evidence, and the folder in which a replica keeps them: one file for each epoch and culprit.
//!
//! The folder lies outside the data folder, so it outlasts the log. Nothing here verifies what a file holds.

use super::durable::{self, create_folder};
use super::error::{FileError, FileProblem};
use bytes::Bytes;
use std::collections::BTreeSet;
use std::fs;
use std::io::{ErrorKind, Read, Seek, SeekFrom};
use std::path::{Path, PathBuf};
use synod_handover::evidence::{EvidenceId, MAX_FILE_BYTES, MAX_LISTED, PIECE_BYTES};

const FOLDER: &str = "evidence";
const ENDING: &str = ".evidence";
const WHAT: &str = "the file with evidence";

/// The folder with the evidence of one replica. It exists only once there is evidence.
#[derive(Clone, Debug)]
pub struct EvidenceFolder(PathBuf);

impl EvidenceFolder {
    /// That in the folder of a replica.
    pub fn of(replica: &Path) -> Self {
        Self(replica.join(FOLDER))
    }

    /// The path of a file.
    pub fn path(&self, id: EvidenceId) -> PathBuf {
        self.0.join(format!("{id}{ENDING}"))
    }

    /// The names of the files: those of the newest epochs, if there are more than [`MAX_LISTED`].
    ///
    /// # Errors
    /// If the folder exists and cannot be read.
    pub fn list(&self) -> Result<BTreeSet<EvidenceId>, FileError> {
        let fail = |source| FileError::system(&self.0, "the folder with evidence", "read it", source);
        let mut ids = BTreeSet::<EvidenceId>::new();
        let entries = match fs::read_dir(&self.0) {
            Err(error) if error.kind() == ErrorKind::NotFound => return Ok(ids),
            entries => entries.map_err(fail)?,
        };
        for entry in entries {
            let name = entry.map_err(fail)?.file_name();
            ids.extend(name.to_str().and_then(|name| name.strip_suffix(ENDING)?.parse::<EvidenceId>().ok()));
            if ids.len() > MAX_LISTED {
                ids.pop_first();
            }
        }
        Ok(ids)
    }

    /// A piece of a file.
    pub fn piece(&self, id: EvidenceId, number: u16) -> Result<Bytes, FileError> {
        read(&self.path(id), u64::from(number) * PIECE_BYTES as u64, PIECE_BYTES)
    }

    /// Writes a file durably, unless it is there already. One with other contents may be damaged, and is replaced.
    pub fn keep(&self, id: EvidenceId, file: &[u8]) -> Result<(), FileError> {
        let path = self.path(id);
        check_length(&path, file.len() as u64)?;
        if read_evidence(&path).is_ok_and(|kept| kept == file) {
            return Ok(());
        }
        match create_folder(&self.0) {
            Ok(()) | Err(FileError { problem: FileProblem::Occupied, .. }) => durable::write_anew(&path, 0o644, file),
            Err(error) => Err(error),
        }
    }
}

/// Reads a file with evidence.
///
/// # Errors
/// If it is missing, cannot be read, or is longer than [`MAX_FILE_BYTES`].
pub fn read_evidence(path: &Path) -> Result<Bytes, FileError> {
    check_length(path, fs::metadata(path).map_or(0, |metadata| metadata.len()))?;
    read(path, 0, MAX_FILE_BYTES)
}

fn check_length(path: &Path, bytes: u64) -> Result<(), FileError> {
    let maximum = MAX_FILE_BYTES as u64;
    if bytes > maximum { Err(FileError::new(path, FileProblem::TooLarge { bytes, maximum })) } else { Ok(()) }
}

fn read(path: &Path, offset: u64, bytes_max: usize) -> Result<Bytes, FileError> {
    let mut file = durable::open(path, WHAT)?;
    let mut content = Vec::new();
    let read = file.seek(SeekFrom::Start(offset)).and_then(|_| file.take(bytes_max as u64).read_to_end(&mut content));
    read.map(|_| content.into()).map_err(|source| FileError::system(path, WHAT, "read it", source))
}
