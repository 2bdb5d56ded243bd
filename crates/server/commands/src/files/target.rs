//! Finds out where an output goes, and writes small ones.
//!
//! A new file gets its name only when it is whole. What exists is written in place if it holds nothing, so it keeps its
//! owner and mode, and whoever has it open sees the result. A symbolic link stays, and leads to the result.

use super::sink::open_existing;
use super::{Partial, Sink, is_standard, unwritable};
use crate::ceremony::text::{misuse, unusable};
use crate::failure::Failure;
use crate::output::{self, typed};
use std::fs::{self, File, Metadata};
use std::io::{self, IsTerminal};
use std::os::fd::AsFd;
use std::os::unix::fs::{FileTypeExt, MetadataExt};
use std::path::{Path, PathBuf};
use synod_terminal::cleanup::Cleanup;
use tempfile::TempPath;

/// Symbolic links in a row that are followed, at most: as many as Linux follows.
const LINKS_MAX: usize = 40;

/// An output that a command line names.
pub(crate) struct Target {
    path: PathBuf,
    place: Place,
}

/// What a target's path leads to. The paths are those at the end of all symbolic links.
pub(crate) enum Place {
    /// Standard output, by any name.
    Standard,
    /// A pipe, or a device such as `/dev/null`.
    Stream,
    /// An empty file, as `mktemp` makes one.
    Empty,
    /// Nothing yet.
    Free(PathBuf),
    /// A file with content, a folder or a disk.
    Taken(PathBuf),
}

impl Target {
    /// Looks at what a path names. If that is standard output, the command's reports go to standard error from now on.
    pub(crate) fn of(path: &Path) -> Result<Self, Failure> {
        let place = Place::of(path).map_err(|error| unwritable(path, &error))?;
        match &place {
            Place::Standard if io::stdout().is_terminal() => return Err(to_terminal()),
            Place::Standard if metadata(io::stdout()).is_ok_and(|it| is_open_as(&it, io::stderr())) => {
                return Err(misuse("messages would end up in the file; send standard error elsewhere, without 2>&1"));
            }
            Place::Standard => output::report_to_standard_error(),
            Place::Free(_) if path.file_name().is_none() || path.as_os_str().as_encoded_bytes().ends_with(b"/") => {
                return Err(misuse(format_args!("{}: name a file, not a folder", path.display())));
            }
            Place::Stream | Place::Empty | Place::Free(_) | Place::Taken(_) => {}
        }
        Ok(Self { path: path.to_owned(), place })
    }

    /// The target of the option `--out` of a command that replaces nothing.
    pub(crate) fn unused(path: &Path) -> Result<Self, Failure> {
        let target = Self::of(path)?;
        if target.is_taken() {
            return Err(unusable(path, "this file exists; remove it, or choose another --out"));
        }
        target.check().map(|()| target)
    }

    /// The path as it was given.
    pub(crate) fn path(&self) -> &Path {
        &self.path
    }

    pub(crate) fn place(&self) -> &Place {
        &self.place
    }

    /// Whether something is there that a new file would destroy.
    pub(crate) fn is_taken(&self) -> bool {
        matches!(self.place, Place::Taken(_))
    }

    /// The name of the target in a report.
    pub(crate) fn name(&self) -> String {
        if is_standard(&self.path) { "standard output".to_owned() } else { typed(&self.path) }
    }

    /// Checks that a file can be written, and does not leave it. A pipe is not opened, because its reader would take
    /// the closing for the end.
    pub(crate) fn check(&self) -> Result<(), Failure> {
        let checked = match &self.place {
            Place::Standard | Place::Stream => Ok(()),
            Place::Empty => open_existing(&self.path).map(drop),
            Place::Free(path) => Partial::create(path).map(drop),
            Place::Taken(_) => Err(io::ErrorKind::AlreadyExists.into()),
        };
        checked.map_err(|error| unwritable(&self.path, &error))
    }

    /// Writes a whole file, durably. Only its owner can read a new file.
    pub(crate) fn write(&self, content: &[u8]) -> Result<(), Failure> {
        let written = match &self.place {
            Place::Free(path) => {
                let _cleanup = Cleanup::on_signal(&Partial::path_for(path))?;
                write_new(path, content)
            }
            Place::Standard | Place::Stream | Place::Empty | Place::Taken(_) => {
                let mut sink = self.open()?;
                sink.write(content).and_then(|()| sink.finish())
            }
        };
        written.map_err(|error| unwritable(&self.path, &error))
    }

    /// Opens what is written in place: a stream or an empty file. A named pipe waits for its reader.
    pub(crate) fn open(&self) -> Result<Sink, Failure> {
        let sink = match self.place {
            Place::Standard => duplicate(io::stdout()).map(Sink::new),
            Place::Stream => open_existing(&self.path).map(Sink::new),
            // Somebody may have filled it since we looked.
            Place::Empty => open_existing(&self.path).and_then(|file| match file.metadata()?.len() {
                0 => Ok(Sink::provisional(file)),
                _ => Err(io::ErrorKind::AlreadyExists.into()),
            }),
            Place::Free(_) => Err(io::ErrorKind::NotFound.into()),
            Place::Taken(_) => Err(io::ErrorKind::AlreadyExists.into()),
        };
        let sink = sink.map_err(|error| unwritable(&self.path, &error))?;
        if sink.file().is_terminal() {
            return Err(to_terminal());
        }
        self.keep_out_of_git().map_err(|error| unwritable(&self.path, &error))?;
        Ok(sink)
    }

    /// Makes git ignore a file that somebody else has created for this output, such as a shell for `>`.
    fn keep_out_of_git(&self) -> io::Result<()> {
        let path = if is_standard(&self.path) { Path::new("/dev/stdout") } else { &self.path };
        match path.canonicalize() {
            Ok(file) if file.is_file() => synod_folders::git::ignore_file(&file),
            // Git stages neither a stream nor a file without a name.
            Ok(_) | Err(_) => Ok(()),
        }
    }
}

impl Place {
    fn of(path: &Path) -> io::Result<Self> {
        if is_standard(path) {
            return Ok(Self::Standard);
        }
        Ok(match fs::metadata(path) {
            Err(error) if error.kind() == io::ErrorKind::NotFound => Self::Free(followed(path)),
            Err(error) => return Err(error),
            Ok(it) if is_open_as(&it, io::stdout()) && (!it.is_file() || it.len() == 0) => Self::Standard,
            Ok(it) if it.is_dir() || it.file_type().is_block_device() => Self::Taken(followed(path)),
            Ok(it) if !it.is_file() => Self::Stream,
            Ok(it) if it.len() == 0 => Self::Empty,
            Ok(_) => Self::Taken(followed(path)),
        })
    }
}

/// The folder that has a file.
fn folder_of(path: &Path) -> &Path {
    path.parent().filter(|parent| !parent.as_os_str().is_empty()).unwrap_or(Path::new("."))
}

/// The end of a chain of symbolic links, whether something is there or not.
fn followed(path: &Path) -> PathBuf {
    let next = |link: &PathBuf| fs::read_link(link).ok().map(|next| folder_of(link).join(next));
    std::iter::successors(Some(path.to_owned()), next).take(LINKS_MAX + 1).last().expect("the first one is there")
}

/// Writes a file durably. Fails if its name has been taken meanwhile.
fn write_new(path: &Path, content: &[u8]) -> io::Result<()> {
    let mut partial = Partial::create(path)?;
    partial.write(content)?;
    partial.finish()?;
    TempPath::try_from_path(partial.path())?.persist_noclobber(path)?;
    synod_folders::durable::sync_parent(path)
}

/// Whether a stream of this process leads to this file or pipe. Devices do not count: `/dev/null` mixes nothing up.
fn is_open_as(file: &Metadata, stream: impl AsFd) -> bool {
    !file.file_type().is_char_device()
        && metadata(stream).is_ok_and(|it| (it.dev(), it.ino()) == (file.dev(), file.ino()))
}

fn metadata(stream: impl AsFd) -> io::Result<Metadata> {
    duplicate(stream)?.metadata()
}

fn duplicate(stream: impl AsFd) -> io::Result<File> {
    stream.as_fd().try_clone_to_owned().map(File::from)
}

fn to_terminal() -> Failure {
    misuse("this file is binary, and is not written to a terminal; name a file, or redirect the output")
}

#[cfg(test)]
mod tests;
