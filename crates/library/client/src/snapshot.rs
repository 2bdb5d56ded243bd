//! Snapshots: the file of a backup or of a first state, and how a backup is fetched from a running cluster.
//!
//! A file holds a state as a series of [chunks](synod_state::map::Chunk), each of which proves its entries against the
//! root in the header. So it is written and verified in constant memory. `docs/auditing/backups.md` has the format.
//!
//! * `header` says which state a file holds, and verifies that a cluster had that state.
//! * `format` encodes and reads the file, and `packing` recognizes one that is compressed.
//! * `certify` finds a recent state that f+1 replicas sign, and `download` fetches it from them.
//! * `earlier` reads what an interrupted download has left.

mod certify;
mod download;
mod earlier;
mod format;
mod header;
mod packing;

pub use certify::SaveError;
pub use download::{Download, Progress};
pub use earlier::Earlier;
pub use format::{Extent, KIND, Reader, SnapshotError, encode};
pub use header::{Backup, FirstState, Header, MAX_SOURCE_BYTES};
pub use packing::Packed;

use std::fs::File;
use std::path::Path;
use synod_folders::FileError;

/// Opens a file, and reads its header.
///
/// # Errors
/// The outer error if there is no such file, and the inner one if its content is no snapshot.
pub fn open(path: &Path) -> Result<Result<Reader<File>, SnapshotError>, FileError> {
    synod_folders::open(path, "the snapshot").map(Reader::new)
}

#[cfg(test)]
mod tests;
