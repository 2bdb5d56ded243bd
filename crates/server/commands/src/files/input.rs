//! Reads a file, a pipe or standard input.

use super::is_standard;
use crate::ceremony::text::{misuse, refused, unusable};
use crate::failure::{Cause, Failure};
use crate::output::typed;
use crate::progress::ProgressLines;
use crate::snapshot::summary::size;
use bytes::Bytes;
use std::fmt;
use std::fs::File;
use std::io::{self, IsTerminal, Read, Seek, Write};
use std::os::fd::AsFd;
use std::path::Path;
use std::sync::atomic::{AtomicBool, Ordering};

/// Bytes by which the kind of a stream is told.
const HEAD_BYTES: u64 = 512;
/// Bytes of a stream that are copied to a temporary file, at most.
const COPY_BYTES_MAX: u64 = 64 << 30;

static IS_STANDARD_INPUT_TAKEN: AtomicBool = AtomicBool::new(false);

/// An input that tells a person how much of it was read.
pub(crate) struct Counted<R> {
    source: R,
    count: Count,
    lines: ProgressLines,
}

struct Count {
    name: String,
    read_bytes: u64,
    /// None for a stream.
    total_bytes: Option<u64>,
}

impl<R> Counted<R> {
    /// `source` has the content of `path`.
    pub(crate) fn new(path: &Path, source: R) -> Self {
        let total_bytes = if is_stream(path) { None } else { path.metadata().ok().map(|file| file.len()) };
        Self { source, count: Count { name: name(path), read_bytes: 0, total_bytes }, lines: ProgressLines::new() }
    }
}

impl<R: Read> Read for Counted<R> {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        let bytes = self.source.read(buffer)?;
        self.count.read_bytes += bytes as u64;
        self.lines.tell(&self.count);
        Ok(bytes)
    }
}

impl fmt::Display for Count {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let of_total = self.total_bytes.map(|total| format!(" of {}", size(total))).unwrap_or_default();
        write!(f, "reading {}: {}{of_total} so far", self.name, size(self.read_bytes))
    }
}

/// Whether what a path names can be read only once.
pub(crate) fn is_stream(path: &Path) -> bool {
    is_standard(path) || path.metadata().is_ok_and(|it| !it.is_file() && !it.is_dir())
}

/// What a report calls an input.
pub(crate) fn name(path: &Path) -> String {
    if is_standard(path) { "standard input".to_owned() } else { typed(path) }
}

/// The name of an input at the beginning of a sentence.
pub(crate) fn subject(path: &Path) -> String {
    if is_standard(path) { "The file on standard input".to_owned() } else { typed(path) }
}

/// Opens an input. Standard input can be opened once.
pub(crate) fn open(path: &Path) -> Result<File, Failure> {
    if path.is_dir() && !is_standard(path) {
        return Err(unusable(path, "it is a folder; name a file"));
    }
    if is_standard(path) && IS_STANDARD_INPUT_TAKEN.swap(true, Ordering::Relaxed) {
        return Err(misuse("only one file can come from standard input"));
    }
    let file =
        if is_standard(path) { io::stdin().as_fd().try_clone_to_owned().map(File::from) } else { File::open(path) };
    match file {
        Ok(file) if file.is_terminal() => Err(misuse(format_args!("{} is a terminal; pipe the file in", name(path)))),
        Ok(file) => Ok(file),
        Err(error) if matches!(error.kind(), io::ErrorKind::NotFound | io::ErrorKind::NotADirectory) => {
            Err(unusable(path, "there is no such file"))
        }
        Err(error) => Err(refused(path, &error)),
    }
}

/// Reads an input, but stops one byte beyond `bytes_max`.
pub(crate) fn read(path: &Path, bytes_max: usize) -> Result<Bytes, Failure> {
    let mut content = Vec::new();
    open(path)?.take(bytes_max as u64 + 1).read_to_end(&mut content).map_err(|error| refused(path, &error))?;
    Ok(content.into())
}

/// Opens an input so that it can be read more than once: a stream is copied to a temporary file without a name. If
/// `is_wanted` refuses its first bytes, only those are copied, and the caller finds out what is wrong with them.
pub(crate) fn open_seekable(path: &Path, is_wanted: fn(&[u8]) -> bool) -> Result<File, Failure> {
    let source = open(path)?;
    if !is_stream(path) {
        return Ok(source);
    }
    let copy = || {
        let mut head = Vec::new();
        let mut copy = tempfile::tempfile()?;
        (&source).take(HEAD_BYTES).read_to_end(&mut head)?;
        copy.write_all(&head)?;
        let mut rest = Counted::new(path, &source).take(COPY_BYTES_MAX);
        if is_wanted(&head) && io::copy(&mut rest, &mut copy)? == COPY_BYTES_MAX {
            return Err(io::ErrorKind::FileTooLarge.into());
        }
        copy.rewind().map(|()| copy)
    };
    copy().map_err(|error: io::Error| {
        let name = name(path);
        let folder = typed(std::env::temp_dir());
        Failure::new(Cause::Disk, format_args!("cannot copy {name} to {folder}: {error}; name a file, or set TMPDIR"))
    })
}

#[cfg(test)]
mod tests;
