//! A file that only takes up space, so that there is some to give back when the disk is full.

use rustix::fs::{FallocateFlags, fallocate};
use rustix::io::Errno;
use std::fs::{self, File, OpenOptions};
use std::io::{self, Write};
use std::os::unix::fs::OpenOptionsExt;
use std::path::Path;

/// The name of the file in the data folder.
pub(super) const NAME: &str = synod_storage::RESERVE_FILE;
/// Where the system cannot allocate blocks, they are written, this many bytes at once.
const PIECE_BYTES: usize = 64 << 10;

/// Whether an earlier process has left a reserve in this data folder.
pub(super) fn exists(folder: &Path) -> bool {
    fs::metadata(folder.join(NAME)).is_ok_and(|metadata| metadata.len() > 0)
}

/// Takes up `bytes`. Returns whether that succeeded; if not, it takes up nothing.
pub(super) fn make(folder: &Path, bytes: u64) -> bool {
    let path = folder.join(NAME);
    let Err(error) = allocate(&path, bytes) else { return true };
    tracing::debug!("{}: no space for the reserve: {error}", path.display());
    remove(folder);
    false
}

/// Gives the space back. If that fails, the write that needs it fails again, and then waits.
pub(super) fn remove(folder: &Path) {
    let _ = fs::remove_file(folder.join(NAME));
}

/// Creates a file whose bytes have blocks on the disk, rather than only a length.
fn allocate(path: &Path, bytes: u64) -> io::Result<()> {
    let mut file = OpenOptions::new().write(true).create(true).truncate(true).mode(0o600).open(path)?;
    match fallocate(&file, FallocateFlags::empty(), 0, bytes) {
        Err(Errno::OPNOTSUPP | Errno::NOSYS) => fill(&mut file, bytes),
        allocated => Ok(allocated?),
    }
}

/// Writes something that no file system stores as a hole.
fn fill(file: &mut File, bytes: u64) -> io::Result<()> {
    let mut piece = [0; PIECE_BYTES];
    getrandom::fill(&mut piece).map_err(|error| io::Error::other(error.to_string()))?;
    let mut left = bytes;
    while left > 0 {
        let length = usize::try_from(left).map_or(PIECE_BYTES, |left| left.min(PIECE_BYTES));
        file.write_all(&piece[..length])?;
        left -= length as u64;
    }
    file.sync_data()
}
