//! Removes the file of the first state from a replica's folder once nobody needs it.
//!
//! The file holds all values that the cluster began with, also those that are deleted or erased later.

use std::io::ErrorKind;
use std::path::PathBuf;
use synod_folders::{FIRST_STATE_FILE, ReplicaFolder};
use synod_kernel::Seq;

/// The file, and the sequence number of its state.
#[derive(Debug)]
pub(super) struct FirstStateFile {
    path: PathBuf,
    seq: Seq,
}

impl FirstStateFile {
    /// None if the cluster has begun with the empty state.
    pub(super) fn of(folder: &ReplicaFolder) -> Option<Self> {
        let origin = folder.chain().origin()?;
        Some(Self { path: folder.path().join(FIRST_STATE_FILE), seq: origin.seq })
    }

    /// Whether the cluster has a later state that is stable. Until then the file may be the last copy of the first one.
    pub(super) fn is_superseded_by(&self, stable: Seq) -> bool {
        stable > self.seq
    }

    /// Removes the file, if it is still there.
    pub(super) fn remove(self) {
        let path = self.path.display();
        match std::fs::remove_file(&self.path) {
            Ok(()) => tracing::info!("removed {path}, because the cluster has a later stable checkpoint"),
            Err(error) if error.kind() == ErrorKind::NotFound => {}
            Err(error) => tracing::warn!("{path} holds old values, and cannot be removed: {error}"),
        }
    }
}

#[cfg(test)]
mod tests;
