//! The highest sequence number that the cluster has proved to the programs that use a client's folder.
//!
//! A cluster whose disks were all restored from old copies, or wiped, looks healthy. But it has lost the writes that it
//! acknowledged since, and assigns the same sequence numbers again. A client that has seen a higher one can tell,
//! because every later request must get a higher sequence number still. So each program keeps the highest one in the
//! folder. After an answer with a lower one, the programs refuse to go on, and the cluster has to be restored.
//! Otherwise the cluster would soon pass that sequence number again, and nobody would notice the loss.
//!
//! The file is neither synced nor locked. After a crash or a race it may hold an older number, which only means that a
//! loss may go unnoticed.

use super::{ClientFolder, durable};
use std::fs;
use std::io::{self, Write};
use std::path::{Path, PathBuf};
use synod_kernel::Seq;

const FILE: &str = "newest";
/// Follows the sequence number in the file if the cluster was found to be behind that number.
const BEHIND: &str = "behind";
/// Stands before the revision.
const REVISION: &str = "revision=";

/// How far a cluster was proved to have come. The default is what is known of any cluster.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Proved {
    seq: Seq,
    revision: u64,
    is_behind: bool,
}

impl Proved {
    /// A state that has the batch with this sequence number. `revision` is a number of the service that never goes
    /// back, or 0.
    pub fn new(seq: Seq, revision: u64) -> Self {
        Self { seq, revision, is_behind: false }
    }

    /// The highest sequence number.
    pub fn seq(self) -> Seq {
        self.seq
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
        Self { seq: self.seq.max(other.seq), revision: self.revision.max(other.revision), is_behind }
    }

    /// Whether a request that was sent after this was proved can have been executed at `seq`.
    pub fn admits_execution(self, seq: Seq) -> bool {
        seq > self.seq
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
    /// The file of this folder, whether it exists or not.
    pub fn of(folder: &ClientFolder) -> Self {
        Self { path: folder.path().join(FILE), cluster: folder.cluster().scope().domain.cluster.to_string() }
    }

    /// The path of the file.
    pub fn path(&self) -> &Path {
        &self.path
    }

    /// Reads the file. A file that says nothing of this cluster counts as none.
    pub fn read(&self) -> Proved {
        let text = fs::read_to_string(&self.path).unwrap_or_default();
        let mut words = text.lines().filter(|line| !line.starts_with('#')).flat_map(str::split_whitespace);
        if words.next() != Some(&self.cluster) {
            return Proved::default();
        }
        let seq = Seq::new(words.next().and_then(|seq| seq.parse().ok()).unwrap_or_default());
        let revision = words.clone().find_map(|word| word.strip_prefix(REVISION)?.parse().ok()).unwrap_or_default();
        Proved { seq, revision, is_behind: words.next() == Some(BEHIND) }
    }

    /// Adds `proved` to the file, and returns what both prove together. A failure to write is ignored: it only means
    /// that a loss may go unnoticed.
    pub fn add(&self, proved: Proved) -> Proved {
        let before = self.read();
        let both = before.and(proved);
        if both != before {
            let head = "# The highest sequence number of the cluster that was proved here.";
            let remark = if both.is_behind { BEHIND } else { "" };
            let text = format!("{head}\n{} {} {remark}\n{REVISION}{}\n", self.cluster, both.seq.get(), both.revision);
            let _ = self.replace(&text);
        }
        both
    }

    /// Replaces the file in one step, but without the syncs that other files of a folder get.
    fn replace(&self, text: &str) -> io::Result<()> {
        // The name is random, because several programs may write at once.
        let mut unfinished = durable::unfinished(&self.path, 0o666, 6)?;
        unfinished.write_all(text.as_bytes())?;
        unfinished.persist(&self.path)?;
        Ok(())
    }
}

#[cfg(test)]
mod tests;
