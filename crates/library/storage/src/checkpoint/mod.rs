//! A store of checkpoints: snapshots of an ordered map from byte strings to byte strings.
//!
//! # What it promises
//!
//! A checkpoint is durable and complete once [`CheckpointStore::save`] has returned; a crash before that leaves the
//! store as it was, or with the complete checkpoint. [`CheckpointStore::load_newest`] returns exactly what was saved
//! under the newest sequence number, or an error with file and offset. It never falls back to an older checkpoint,
//! because the caller may have acted on the newer one. The digest is stored for the caller, who knows its meaning.
//!
//! # Layout
//!
//! Each checkpoint is one file: either a *base*, with all entries, or a *delta*, with the changes since its parent. A
//! file consists of a header and frames of up to 64 KiB. Each frame has a tag that is chained to the one before it and
//! keyed by the header. The last frame is marked, and the file ends with it. A delta contains the last tag of its
//! parent, so files that do not belong together cannot form a chain. Saving streams, so its memory does not grow with
//! the checkpoint.
//!
//! A file is written and synced under a temporary name and then renamed, and the directory is synced. So a file with
//! its final name was completely durable, and any error in it is damage. Only temporary files can be incomplete, and
//! opening the store removes them.
//!
//! A large base is written as a draft, a little at a time, while deltas are saved as usual. When it is complete, one
//! rename puts it in place of the newest delta, which leads to the same content.
//!
//! The checkpoint of a state that is larger than memory is only a *manifest*, which says where its records are.
//!
//! Beside a checkpoint there may be a file with its parity, which repairs it.
//!
//! The folder may also have files with chunks of a checkpoint that is being fetched from peers. They are not part of
//! the store, and removing them only costs time.
//!
//! The store uses plain files rather than an embedded database because a checkpoint is written once, read as a whole,
//! and never changed: a database would contribute nothing but its bugs and its own recovery rules.

mod draft;
mod entries;
mod error;
mod format;
mod frames;
mod inspection;
mod manifests;
mod parity;
pub(crate) mod staging;
mod store;

pub(crate) use draft::Draft;
pub use error::CheckpointError;
pub use format::TEMPORARY;
pub(crate) use format::{number_of, numbered, sequence_of};
pub(crate) use inspection::Inspection;
pub(crate) use manifests::Kind;
pub(crate) use parity::repair;
pub use store::{CheckpointStore, Loaded, Replayed};

/// The longest key, and the longest value, in bytes.
pub const MAX_ENTRY_PART: usize = 64 << 20;

/// After so many deltas on a small base, [`CheckpointStore::should_rebase`] asks for a new base.
pub const DELTAS_MAX: usize = 16;
/// A base is small if it has at most so many bytes for each of its deltas. Reading another file costs less than writing
/// more than that.
pub const BASE_BYTES_PER_DELTA: u64 = 1 << 20;
/// Deltas on one base at most, where a disk has no space for a new one: hours of deletions.
pub const DELTAS_CROWDED_MAX: usize = 4096;

/// Whether there is the file of a checkpoint. This takes no lock, and does not verify the file.
///
/// # Errors
/// If the files cannot be listed.
pub fn any_on(disk: &impl crate::Disk) -> Result<bool, crate::DiskError> {
    Ok(disk.list()?.iter().any(|name| sequence_of(name).is_some()))
}

#[cfg(test)]
mod tests;
