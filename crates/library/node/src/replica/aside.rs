//! Puts damaged files aside, so that a replica can start without them.
//!
//! They go to a folder beside the good ones, in case somebody wants to look at them or nobody else has what is in them.
//! Only an operator removes them, because the files of an earlier damage may be the better copy.

use std::fs::{self, DirBuilder};
use std::io;
use std::iter;
use std::os::unix::fs::DirBuilderExt;
use std::path::{Path, PathBuf};
use synod_folders::{FileError, FileProblem, durable};

/// The folder for damaged files in the data folder.
pub(crate) const DAMAGED_FOLDER: &str = "damaged";

/// Moves all files of the data folder whose names begin with `prefix` aside, durably, and returns where they are. A
/// name that is taken there gets a number.
pub(super) fn put_aside(data: &Path, prefix: &str) -> Result<PathBuf, FileError> {
    let aside = data.join(DAMAGED_FOLDER);
    let moved = DirBuilder::new().mode(0o700).recursive(true).create(&aside).and_then(|()| {
        for path in files_in(data, prefix)? {
            let name = path.file_name().unwrap_or_default().to_string_lossy().into_owned();
            let names = (1..).map(|number| aside.join(format!("{name}.{number}")));
            let free = iter::once(aside.join(&name)).chain(names).find(|target| !target.exists());
            durable::rename(&path, &free.unwrap_or_else(|| aside.join(&name)))?;
        }
        Ok(())
    });
    moved.map(|()| aside).map_err(|source| {
        let action = "put its damaged files aside";
        FileError { path: data.to_owned(), problem: FileProblem::System { action, source } }
    })
}

fn files_in(folder: &Path, prefix: &str) -> io::Result<Vec<PathBuf>> {
    let mut paths = Vec::new();
    for entry in fs::read_dir(folder)? {
        let entry = entry?;
        if entry.file_type()?.is_file() && entry.file_name().to_string_lossy().starts_with(prefix) {
            paths.push(entry.path());
        }
    }
    Ok(paths)
}

#[cfg(test)]
mod tests;
