//! Puts a snapshot where a command line says. A file gets its name only when it is whole and durable.
//!
//! Until then it is `NAME.partial`. An earlier snapshot is never written to: a file with its owner, mode and access
//! control list takes its place by a rename, or the command fails. Streams and empty files are written directly.

mod predecessor;
mod rights;

use crate::ceremony::text::unusable;
use crate::failure::Failure;
use crate::files::{Partial, Place, Sink, Target, beside, unwritable};
use crate::output::typed;
use rights::Rights;
use std::fs::{self, File};
use std::io::{self, Read};
use std::path::{Path, PathBuf};
use synod_client::snapshot::{Earlier, KIND};
use synod_folders::durable;
use synod_terminal::cleanup::Cleanup;

/// A snapshot that is being written. Only its owner can read a new file.
pub(super) struct Output {
    /// The snapshot's path as the command line has it.
    given: PathBuf,
    way: Way,
}

/// How the bytes get to their place.
enum Way {
    Direct(Sink),
    Renamed(Successor),
}

/// The file that is going to have the snapshot's name.
struct Successor {
    /// That name, at the end of all symbolic links.
    destination: PathBuf,
    partial: Partial,
    /// Those of the snapshot that has the name now.
    rights: Option<Rights>,
    /// Whether the next attempt gets what this one has written.
    is_resumable: bool,
    _cleanup: Option<Cleanup>,
}

/// What becomes of the bytes of an attempt that is interrupted.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Interrupted {
    Removed,
    Kept,
}

impl Output {
    /// Begins a snapshot. It replaces an earlier snapshot, and no other file. An interruption leaves nothing.
    pub(super) fn create(target: &Target) -> Result<Self, Failure> {
        Self::begin(target, Interrupted::Removed)
    }

    /// As [`Output::create`], but the longest interrupted attempt stays until one succeeds.
    pub(super) fn resume(target: &Target) -> Result<Self, Failure> {
        Self::begin(target, Interrupted::Kept)
    }

    fn begin(target: &Target, interrupted: Interrupted) -> Result<Self, Failure> {
        let given = target.path().to_owned();
        let way = match target.place() {
            Place::Standard | Place::Stream | Place::Empty => Way::Direct(target.open()?),
            Place::Free(path) | Place::Taken(path) if Partial::is_being_written(path) => {
                return Err(unusable(&given, "another program is writing it; wait for that, or choose another name"));
            }
            Place::Taken(path) if !is_snapshot(path).map_err(|error| unwritable(&given, &error))? => {
                return Err(unusable(&given, "it exists and is no snapshot; choose another name"));
            }
            Place::Free(path) | Place::Taken(path) => Way::Renamed(Successor::begin(target, path, interrupted)?),
        };
        Ok(Self { given, way })
    }

    /// What an earlier attempt has left, if anything.
    pub(super) fn earlier(&self) -> Option<Earlier> {
        match &self.way {
            Way::Direct(_) => None,
            Way::Renamed(successor) => Earlier::open(&earlier_attempt(&successor.destination)),
        }
    }

    /// Whether the next attempt will find what this one has written.
    pub(super) fn is_resumable(&self) -> bool {
        matches!(&self.way, Way::Renamed(successor) if successor.is_resumable)
    }

    /// Appends bytes. After a failure no unfinished file stays, because the disk may be full.
    pub(super) fn write(&mut self, bytes: &[u8]) -> Result<(), Failure> {
        let written = match &mut self.way {
            Way::Direct(sink) => sink.write(bytes),
            Way::Renamed(successor) => successor.partial.write(bytes).inspect_err(|_| successor.end_attempts()),
        };
        written.map_err(|error| unwritable(&self.given, &error))
    }

    /// Puts the snapshot in its place, durably.
    pub(super) fn finish(self) -> Result<(), Failure> {
        match self.way {
            Way::Direct(mut sink) => sink.finish().map_err(|error| unwritable(&self.given, &error)),
            Way::Renamed(successor) => successor.finish(&self.given),
        }
    }
}

impl Successor {
    fn begin(target: &Target, destination: &Path, interrupted: Interrupted) -> Result<Self, Failure> {
        let failed = |error: io::Error| unwritable(target.path(), &error);
        let is_resumable = interrupted == Interrupted::Kept;
        let mut cleanup = None;
        if is_resumable {
            keep_longest_attempt(destination).map_err(failed)?;
        } else {
            // A file that stays only takes space.
            let _ = fs::remove_file(earlier_attempt(destination));
            cleanup = Some(Cleanup::on_signal(&Partial::path_for(destination))?);
        }
        let partial = Partial::create(destination).map_err(|error| {
            failed(error).and(format_args!("it is first written as {}", typed(Partial::path_for(destination))))
        })?;
        let rights = target.is_taken().then(|| Rights::of(destination)).transpose().map_err(failed)?;
        if let Some(rights) = &rights {
            rights.give_owner(partial.file()).map_err(|error| {
                let advice = "its successor cannot get its owner and group, so change those, or choose another name";
                failed(error).and(advice)
            })?;
        }
        Ok(Self { destination: destination.to_owned(), partial, rights, is_resumable, _cleanup: cleanup })
    }

    /// Leaves nothing for a further attempt.
    fn end_attempts(&mut self) {
        self.is_resumable = false;
        // A file that stays only takes space.
        let _ = fs::remove_file(earlier_attempt(&self.destination));
    }

    fn finish(mut self, given: &Path) -> Result<(), Failure> {
        let failed = |error: io::Error| unwritable(given, &error);
        self.end_attempts();
        self.partial.finish().map_err(failed)?;
        let Err(error) = self.take_name() else { return Ok(()) };
        if !self.partial.path().exists() {
            return Err(failed(error));
        }
        // The cluster may give no further snapshot.
        self.partial.keep();
        Err(failed(error).and(format_args!("the new snapshot is whole, and is {}", typed(self.partial.path()))))
    }

    fn take_name(&self) -> io::Result<()> {
        if let Some(rights) = &self.rights {
            rights.give_access(self.partial.file())?;
        }
        predecessor::keep_unless_superseded(&self.destination, &self.partial)?;
        durable::rename(self.partial.path(), &self.destination)
    }
}

impl Drop for Successor {
    fn drop(&mut self) {
        if self.is_resumable && self.partial.file().metadata().is_ok_and(|it| it.len() > 0) {
            self.partial.keep();
        }
    }
}

/// Where the longest interrupted attempt is while another one runs.
fn earlier_attempt(destination: &Path) -> PathBuf {
    beside(destination, "partial.earlier")
}

fn keep_longest_attempt(destination: &Path) -> io::Result<()> {
    let last = Partial::path_for(destination);
    let earlier = earlier_attempt(destination);
    let length = |path| fs::metadata(path).map(|metadata| metadata.len()).ok();
    if length(&last) > length(&earlier) { fs::rename(&last, &earlier) } else { Ok(()) }
}

fn is_snapshot(path: &Path) -> io::Result<bool> {
    let mut head = Vec::new();
    if path.is_file() {
        File::open(path)?.take(KIND.len() as u64).read_to_end(&mut head)?;
    }
    Ok(head == KIND)
}

#[cfg(test)]
mod tests;
