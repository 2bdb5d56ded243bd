//! Writes the pages, scripts and traces that the laboratory makes.

use crate::failure::{Cause, Failure};
use std::fs;
use std::io;
use std::os::unix::fs::PermissionsExt;
use std::path::Path;
use synod_folders::{durable, read_small_text};

/// Bytes of a file that can be an earlier result, at most.
const BYTES_MAX: u64 = 1 << 30;

/// Writes a text. It atomically replaces a file whose text `is_earlier` accepts, and refuses any other with content.
pub(crate) fn write(path: &Path, text: &str, is_earlier: fn(&str) -> bool) -> Result<(), Failure> {
    let failed = |error: io::Error| Failure::new(Cause::Disk, format_args!("cannot write {}: {error}", path.display()));
    let Some(existing) = fs::metadata(path).ok().filter(|it| it.is_file() && it.len() > 0) else {
        return fs::write(path, text).map_err(failed);
    };
    if !read_small_text(path, "a file", BYTES_MAX).is_ok_and(|earlier| is_earlier(&earlier)) {
        let why = "it exists and is another kind of file; remove it, or choose another name";
        return Err(Failure::new(Cause::Configuration, format_args!("{}: {why}", path.display())));
    }
    // A symbolic link stays.
    let file = fs::canonicalize(path).map_err(failed)?;
    durable::replace(&file, existing.permissions().mode() & 0o777, text.as_bytes()).map_err(failed)
}

#[cfg(test)]
mod tests;
