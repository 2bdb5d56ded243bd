//! The first state that `genesis sign --restore` leaves for `join`.
//!
//! It lies in the operator's own folder, because whoever carries the draft could read the state or plant a link in its
//! place. It holds all data, so it stays only from a signature until a replica has it.

use crate::ceremony::text::refused;
use crate::failure::Failure;
use std::fs;
use std::path::{Path, PathBuf};
use synod_kernel::Digest;

const PREFIX: &str = "first-";
const SUFFIX: &str = ".state";

/// The place of such a state. Dropping this removes a file that has appeared there, unless it is kept.
pub(crate) struct KeptState {
    path: PathBuf,
    stays: bool,
}

impl KeptState {
    /// The place in an operator's folder for the cluster of this name.
    pub(crate) fn new(operator: &Path, name: &Digest) -> Self {
        let path = path_in(operator, name);
        // A file that is there already belongs to an earlier signature under the same draft.
        let stays = path.exists();
        Self { path, stays }
    }

    pub(crate) fn path(&self) -> &Path {
        &self.path
    }

    /// Leaves the file for `join`.
    pub(crate) fn keep(mut self) {
        self.stays = true;
    }
}

impl Drop for KeptState {
    fn drop(&mut self) {
        if !self.stays {
            // The command may have failed before it wrote the file.
            let _ = fs::remove_file(&self.path);
        }
    }
}

/// Where an operator's folder has the first state of the cluster of this name.
pub(crate) fn path_in(operator: &Path, name: &Digest) -> PathBuf {
    operator.join(format!("{PREFIX}{}{SUFFIX}", hex::encode(&name.as_bytes()[..4])))
}

/// Removes all such states from an operator's folder, also those of drafts that were given up.
pub(crate) fn remove_all(operator: &Path) -> Result<(), Failure> {
    for entry in fs::read_dir(operator).map_err(|error| refused(operator, &error))? {
        let entry = entry.map_err(|error| refused(operator, &error))?;
        let name = entry.file_name();
        let digits = name.to_str().and_then(|name| name.strip_prefix(PREFIX)?.strip_suffix(SUFFIX));
        if digits.and_then(synod_folders::parse_hex::<4>).is_some() {
            let path = entry.path();
            fs::remove_file(&path).map_err(|error| refused(&path, &error))?;
        }
    }
    Ok(())
}
