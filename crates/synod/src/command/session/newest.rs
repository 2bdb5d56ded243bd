//! The newest place in the order of the cluster that was proved to the commands of a client's folder.
//!
//! A cluster whose disks were all restored from old copies, or wiped, looks healthy. But it has lost what was
//! acknowledged since, and gives out the same places again. Whoever has seen a later one can tell: what is executed
//! after that has a later place still. So each command keeps the newest one in the folder. After an answer from before
//! it, commands refuse to go on until the operator removes the file: the cluster would soon be past this place again,
//! and what is lost would look as if it had never been.
//!
//! The file costs commands no waiting: after a crash an older one may be there, which only notices less.

use crate::failure::{Cause, Failure};
use crate::output::typed;
use std::fs;
use std::path::{Path, PathBuf};
use std::process;
use synod_kernel::descriptor::Cluster;

const FILE: &str = "newest";
/// Stands behind the place if the cluster was found to be behind it.
const BEHIND: &str = "behind";

/// The newest place, as it was when the command began.
#[derive(Clone, Debug)]
pub(crate) struct Newest {
    path: PathBuf,
    /// Names the cluster, in case another descriptor was put into the folder.
    cluster: String,
    place: u64,
    is_behind: bool,
}

impl Newest {
    /// Reads what the folder has. A file that says nothing of this cluster counts as none.
    pub(super) fn read(dir: &Path, cluster: &Cluster) -> Self {
        Self::of(dir, cluster.scope().domain.cluster.to_string())
    }

    fn of(dir: &Path, cluster: String) -> Self {
        let mut newest = Self { path: dir.join(FILE), cluster, place: 0, is_behind: false };
        (newest.place, newest.is_behind) = newest.stored();
        newest
    }

    /// The place in the file, and whether the cluster was found to be behind it.
    fn stored(&self) -> (u64, bool) {
        let text = fs::read_to_string(&self.path).unwrap_or_default();
        let mut words = text.lines().filter(|line| !line.starts_with('#')).flat_map(str::split_whitespace);
        if words.next() != Some(&self.cluster) {
            return (0, false);
        }
        let place = words.next().and_then(|place| place.parse().ok()).unwrap_or_default();
        (place, words.next() == Some(BEHIND))
    }

    /// Keeps a place. Without it, less is noticed; nothing else depends on it.
    fn store(&self, place: u64, remark: &str) {
        let unfinished = self.path.with_extension(format!("{}.unfinished", process::id()));
        let head = "# The newest place in the cluster's order that was proved here.";
        let text = format!("{head}\n{} {place} {remark}\n", self.cluster);
        if fs::write(&unfinished, text).and_then(|()| fs::rename(&unfinished, &self.path)).is_err() {
            let _ = fs::remove_file(&unfinished);
        }
    }

    /// The newest place; 0 if none is known.
    pub(crate) fn place(&self) -> u64 {
        self.place
    }

    /// Whether the cluster was found to be behind it, and the operator has not acted since.
    pub(crate) fn is_behind(&self) -> bool {
        self.is_behind
    }

    /// What an operator can do if the cluster has fallen behind.
    pub(crate) fn remedy(&self) -> String {
        let file = typed(&self.path);
        format!("stop all replicas and put newer data back, then remove {file}; if it was meant, only remove that file")
    }

    /// Refuses to go on with a cluster that was found to be behind.
    ///
    /// # Errors
    /// If it was.
    pub(super) fn check(&self) -> Result<(), Failure> {
        if !self.is_behind {
            return Ok(());
        }
        let (place, remedy) = (self.place, self.remedy());
        let sentence = format!(
            "the cluster had fallen behind batch {place}, which was proved to this client: acknowledged \
             writes are lost. Nothing was sent; {remedy}"
        );
        Err(Failure::new(Cause::Unverified, sentence))
    }

    /// An answer to a request of this command was proved, for this place.
    ///
    /// # Errors
    /// If the cluster was further before the command began.
    pub(crate) fn vouched(&self, place: u64) -> Result<(), Failure> {
        if place <= self.place {
            self.store(self.place, BEHIND);
            let (before, remedy) = (self.place, self.remedy());
            let sentence = format!(
                "the cluster has fallen behind: it answers from batch {place}, and had proved batch \
                 {before} to this client before. What was acknowledged in between is lost, as when all replicas are \
                 restored from old copies. This request was carried out on the older state; {remedy}"
            );
            return Err(Failure::new(Cause::Unverified, sentence));
        }
        if place > self.stored().0 {
            self.store(place, "");
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests;
