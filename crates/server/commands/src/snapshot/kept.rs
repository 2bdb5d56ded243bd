//! The first state that `genesis sign --restore` leaves for `join`.
//!
//! It lies in the operator's own folder, because whoever carries the draft could read the state or plant a link in its
//! place. It holds all data, so it stays only from a signature until a replica has it.

use crate::ceremony::notes;
use crate::ceremony::text::refused;
use crate::failure::Failure;
use crate::files::Partial;
use std::fs;
use std::path::{Path, PathBuf};
use synod_kernel::Digest;
use synod_terminal::cleanup::Cleanup;

const PREFIX: &str = "first-";
const SUFFIX: &str = ".state";

/// The place of such a state. A drop or a signal removes a file that has appeared there, unless it is kept.
pub(crate) struct KeptState {
    path: PathBuf,
    /// None if the file stays.
    removal: Option<Cleanup>,
}

impl KeptState {
    /// The place in an operator's folder for the cluster of this name. Removes the states that no signature accounts
    /// for, such as one that a kill has left.
    pub(crate) fn new(operator: &Path, name: &Digest) -> Result<Self, Failure> {
        let signed = notes::signed(operator)?.map(|signed| path_in(operator, &signed));
        remove_all_but(operator, signed.as_deref())?;
        let path = path_in(operator, name);
        // A review must not bring back the state of a signed draft that `join` has moved on.
        let stays = signed.as_ref() == Some(&path) && path.exists();
        let removal = if stays { None } else { Some(Cleanup::on_signal(&path)?) };
        Ok(Self { path, removal })
    }

    pub(crate) fn path(&self) -> &Path {
        &self.path
    }

    /// Leaves the file for `join`.
    pub(crate) fn keep(mut self) {
        self.removal = None;
    }
}

impl Drop for KeptState {
    fn drop(&mut self) {
        if self.removal.is_some() {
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
    remove_all_but(operator, None)
}

fn remove_all_but(operator: &Path, spared: Option<&Path>) -> Result<(), Failure> {
    for entry in fs::read_dir(operator).map_err(|error| refused(operator, &error))? {
        let entry = entry.map_err(|error| refused(operator, &error))?;
        let path = entry.path();
        if is_state(&path) && spared != Some(&path) {
            fs::remove_file(&path).map_err(|error| refused(&path, &error))?;
        }
    }
    Ok(())
}

/// Whether a file is such a state, or the unfinished file of one.
fn is_state(path: &Path) -> bool {
    let name = path.file_name().and_then(|name| name.to_str());
    let Some((digits, _)) = name.and_then(|name| name.strip_prefix(PREFIX)?.split_once(SUFFIX)) else { return false };
    let finished = path.with_file_name(format!("{PREFIX}{digits}{SUFFIX}"));
    synod_folders::parse_hex::<4>(digits).is_some() && (path == finished || path == Partial::path_for(&finished))
}

#[cfg(test)]
mod tests;
