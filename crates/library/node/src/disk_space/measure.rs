//! Asks the system how much space a disk has.

use super::reserve;
use rustix::fs::{StatVfs, statvfs};
use std::fs;
use std::io::{self, ErrorKind};
use std::path::Path;
use synod_storage::RECORDS_PREFIX;
use synod_storage::checkpoint::TEMPORARY;

/// Measures the disk of a data folder: the system does, or a test.
pub type Gauge = Box<dyn Fn(&Path) -> io::Result<Measured> + Send + Sync>;

/// What there is on a disk, in bytes.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Measured {
    /// The size of the disk, or of the quota of this folder if the file system has one.
    pub(crate) total: u64,
    /// What everybody may still write. The part that a file system keeps for root does not count, even if we are root.
    pub(crate) free: u64,
    /// What log and checkpoints take.
    pub(crate) data: u64,
    /// The part of `data` that belongs to the checkpoint that is being saved.
    pub(crate) unfinished: u64,
    /// The part of the data that the records of a state on disk take.
    pub(crate) records: u64,
}

impl Measured {
    /// Counts a file of the data folder.
    fn count(&mut self, name: &str, bytes: u64) {
        self.data += if name == reserve::NAME { 0 } else { bytes };
        self.unfinished += if name == TEMPORARY { bytes } else { 0 };
        self.records += if name.starts_with(RECORDS_PREFIX) { bytes } else { 0 };
    }
}

/// Measures the disk of a data folder.
pub fn measure(folder: &Path) -> io::Result<Measured> {
    let (total, free) = disk(folder)?;
    let mut measured = Measured { total, free, ..Measured::default() };
    for entry in fs::read_dir(folder)? {
        let entry = entry?;
        match entry.metadata() {
            Ok(metadata) => measured.count(&entry.file_name().to_string_lossy(), metadata.len()),
            // It was removed or renamed meanwhile.
            Err(error) if error.kind() == ErrorKind::NotFound => {}
            Err(error) => return Err(error),
        }
    }
    Ok(measured)
}

/// The size of the disk on which `folder` is, and how much of it is free.
pub(super) fn disk(folder: &Path) -> io::Result<(u64, u64)> {
    let StatVfs { f_frsize: unit, f_blocks: blocks, f_bavail: available, .. } = statvfs(folder)?;
    if blocks == 0 {
        return Err(io::Error::other("this file system does not say how large it is"));
    }
    Ok((blocks.saturating_mul(unit), available.saturating_mul(unit)))
}
