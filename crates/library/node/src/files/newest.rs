//! The newest place in the order of the cluster that was proved to the programs of a client's folder.
//!
//! A cluster whose disks were all restored from old copies, or wiped, looks healthy. But it has lost what was
//! acknowledged since, and gives out the same places again. Whoever has seen a later one can tell: what is executed
//! after that has a later place still. So each program keeps the newest one in the folder. After an answer from before
//! it, they refuse to go on until the operator removes the file: the cluster would soon be past this place again, and
//! what is lost would look as if it had never been.
//!
//! The file costs nobody a sync or a lock: after a crash or a race an older one may be there, which only notices less.

use super::ClientFolder;
use std::fs;
use std::path::{Path, PathBuf};
use std::process;
use synod_kernel::Seq;

const FILE: &str = "newest";
/// Stands behind the place if the cluster was found to be behind it.
const BEHIND: &str = "behind";
/// Stands before the revision.
const REVISION: &str = "revision=";

/// How far a cluster was proved to have come. The default is what is known of any cluster.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Proved {
    place: Seq,
    revision: u64,
    is_behind: bool,
}

impl Proved {
    /// A state that has the batch at this place. `revision` is a number of the service that never goes back, or 0.
    pub fn new(place: Seq, revision: u64) -> Self {
        Self { place, revision, is_behind: false }
    }

    /// The newest place.
    pub fn place(self) -> Seq {
        self.place
    }

    /// The newest revision.
    pub fn revision(self) -> u64 {
        self.revision
    }

    /// Whether the cluster was found to be behind it, and the operator has not acted since.
    pub fn is_behind(self) -> bool {
        self.is_behind
    }

    /// The same, after the cluster was found to be behind it.
    #[must_use]
    pub fn found_behind(self) -> Self {
        Self { is_behind: true, ..self }
    }

    /// What both prove together.
    #[must_use]
    pub fn and(self, other: Self) -> Self {
        let is_behind = self.is_behind || other.is_behind;
        Self { place: self.place.max(other.place), revision: self.revision.max(other.revision), is_behind }
    }

    /// Whether a request that was sent after this was proved can have been executed at `place`.
    pub fn admits_execution(self, place: Seq) -> bool {
        place > self.place
    }
}

/// The file in which the programs of a client's folder keep what was proved to them.
#[derive(Clone, Debug)]
pub struct NewestFile {
    path: PathBuf,
    /// Names the cluster, in case another descriptor was put into the folder.
    cluster: String,
}

impl NewestFile {
    /// That of a folder, whether it exists or not.
    pub fn of(folder: &ClientFolder) -> Self {
        Self { path: folder.path().join(FILE), cluster: folder.cluster().scope().domain.cluster.to_string() }
    }

    /// Where it is.
    pub fn path(&self) -> &Path {
        &self.path
    }

    /// What it has. A file that says nothing of this cluster counts as none.
    pub fn read(&self) -> Proved {
        let text = fs::read_to_string(&self.path).unwrap_or_default();
        let mut words = text.lines().filter(|line| !line.starts_with('#')).flat_map(str::split_whitespace);
        if words.next() != Some(&self.cluster) {
            return Proved::default();
        }
        let place = Seq::new(words.next().and_then(|place| place.parse().ok()).unwrap_or_default());
        let revision = words.clone().find_map(|word| word.strip_prefix(REVISION)?.parse().ok()).unwrap_or_default();
        Proved { place, revision, is_behind: words.next() == Some(BEHIND) }
    }

    /// Adds to what it has, and returns both together. Where it cannot be written, less is noticed; nothing else
    /// depends on it.
    pub fn add(&self, proved: Proved) -> Proved {
        let before = self.read();
        let both = before.and(proved);
        if both != before {
            let unfinished = self.path.with_extension(format!("{}.unfinished", process::id()));
            let head = "# The newest place in the cluster's order that was proved here.";
            let remark = if both.is_behind { BEHIND } else { "" };
            let text = format!("{head}\n{} {} {remark}\n{REVISION}{}\n", self.cluster, both.place.get(), both.revision);
            if fs::write(&unfinished, text).and_then(|()| fs::rename(&unfinished, &self.path)).is_err() {
                let _ = fs::remove_file(&unfinished);
            }
        }
        both
    }
}

#[cfg(test)]
mod tests;
