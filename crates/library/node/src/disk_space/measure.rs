//! Asks the system how much space a disk has.

use super::reserve;
use rustix::fs::{StatVfs, statvfs};
use std::fs;
use std::io::{self, ErrorKind};
use std::path::Path;
use synod_driver::disk::Measured;
use synod_storage::RECORDS_PREFIX;
use synod_storage::checkpoint::TEMPORARY;

/// Measures the disk of a data folder: the system does, or a test.
pub type Gauge = Box<dyn Fn(&Path) -> io::Result<Measured> + Send + Sync>;

/// Counts a file of the data folder.
fn count(measured: &mut Measured, name: &str, bytes: u64) {
    measured.data += if name == reserve::NAME { 0 } else { bytes };
    measured.unfinished += if name == TEMPORARY { bytes } else { 0 };
    measured.records += if name.starts_with(RECORDS_PREFIX) { bytes } else { 0 };
}

/// Measures the disk of a data folder.
pub fn measure(folder: &Path) -> io::Result<Measured> {
    let (total, free) = disk(folder)?;
    let mut measured = Measured { total, free, ..Measured::default() };
    for entry in fs::read_dir(folder)? {
        let entry = entry?;
        match entry.metadata() {
            Ok(metadata) => count(&mut measured, &entry.file_name().to_string_lossy(), metadata.len()),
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
