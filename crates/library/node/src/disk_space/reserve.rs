//! A file that only takes up space, so that there is some to give back when the disk is full.

use rustix::fs::{FallocateFlags, fallocate};
use rustix::io::Errno;
use std::fs::{self, File, OpenOptions};
use std::io::{self, Write};
use std::os::unix::fs::OpenOptionsExt;
use std::path::{Path, PathBuf};
use std::time::{Duration, Instant};

/// The name of the file in the data folder.
pub(super) const NAME: &str = synod_storage::RESERVE_FILE;
/// Where the system cannot allocate blocks, they are written, this many bytes at once.
const PIECE_BYTES: usize = 64 << 10;

/// How long to wait after a failure: a quota may be smaller than the disk.
const RETRY: Duration = Duration::from_secs(10);

/// The reserve of one data folder.
#[derive(Debug)]
pub(super) struct Reserve {
    path: PathBuf,
    is_made: bool,
    /// When creating it last failed for lack of space.
    failed: Option<Instant>,
}

impl Reserve {
    /// Finds the reserve that an earlier process has left in `folder`, if any.
    pub(super) fn find(folder: &Path) -> Self {
        let path = folder.join(NAME);
        let is_made = fs::metadata(&path).is_ok_and(|metadata| metadata.len() > 0);
        Self { path, is_made, failed: None }
    }

    /// Whether it is there.
    pub(super) fn is_made(&self) -> bool {
        self.is_made
    }

    /// Takes up `bytes`. Returns whether that succeeded; if not, it takes up nothing.
    pub(super) fn make(&mut self, bytes: u64) -> bool {
        if self.failed.is_some_and(|failed| failed.elapsed() < RETRY) {
            return false;
        }
        let made = allocate(&self.path, bytes);
        if let Err(error) = &made {
            tracing::debug!("{}: no space for the reserve: {error}", self.path.display());
            let _ = fs::remove_file(&self.path);
            self.failed = Some(Instant::now());
        }
        self.is_made = made.is_ok();
        self.is_made
    }

    /// Gives the space back. Returns whether there was any to give.
    pub(super) fn give_back(&mut self) -> bool {
        std::mem::take(&mut self.is_made) && fs::remove_file(&self.path).is_ok()
    }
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
