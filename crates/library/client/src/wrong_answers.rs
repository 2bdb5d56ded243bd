//! Counts the wrong answers of each replica in one epoch, and logs the first.
//!
//! A replica that has lied is faulty until the epoch ends. So a client that runs unattended leaves a marker for it in
//! its folder, and begins with a count of 1 for each marker that it finds. Each marker is a file of its own, because
//! several programs may share the folder.

use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use synod_folders::{FileError, FileProblem, durable, read_small_text};
use synod_kernel::ReplicaId;
use synod_kernel::descriptor::Cluster;

const MARKER_BYTES_MAX: u64 = 4 << 10;

/// A counter for each replica. Clones share the counters.
#[derive(Clone, Debug)]
pub(super) struct WrongAnswers {
    counts: Arc<[AtomicU64]>,
    cluster: Arc<Cluster>,
    /// Where the markers are, if there are to be any.
    folder: Option<PathBuf>,
}

impl WrongAnswers {
    pub(super) fn new(cluster: Arc<Cluster>, folder: Option<&Path>) -> Self {
        let members = cluster.scope().membership;
        let counts = members.replicas().map(|_| AtomicU64::new(0)).collect();
        let wrong_answers = Self { counts, cluster, folder: folder.map(Path::to_owned) };
        for replica in members.replicas().filter(|replica| wrong_answers.is_marked(*replica)) {
            wrong_answers.counts[replica.index()].store(1, Ordering::Relaxed);
            tracing::warn!("earlier in this epoch, the other replicas have outvoted an answer of replica {replica}");
        }
        wrong_answers
    }

    /// Counts one wrong answer for each of these replicas.
    pub(super) fn add(&self, replicas: &[ReplicaId]) {
        for replica in replicas {
            let before = self.counts[replica.index()].fetch_add(1, Ordering::Relaxed);
            if before == 0 {
                self.mark(*replica);
                self.log(*replica);
            }
        }
    }

    /// The counts, in the order of the replicas.
    pub(super) fn counts(&self) -> Vec<u64> {
        self.counts.iter().map(|count| count.load(Ordering::Relaxed)).collect()
    }

    fn log(&self, replica: ReplicaId) {
        let outvoted = self.counts().into_iter().filter(|count| *count > 0).count();
        if outvoted > usize::from(self.cluster.scope().membership.tolerated()) {
            tracing::error!(
                "more replicas disagree than the cluster tolerates: answers may be wrong, and this client cannot tell \
                 who lies, whomever it has named before. Tell all operators"
            );
        } else {
            tracing::warn!(
                "replica {replica} has given a wrong answer: the others have outvoted it, but it is faulty and uses \
                 up the cluster's tolerance. Tell the operators. Further wrong answers are only counted"
            );
        }
    }

    /// The path of a replica's marker, and the line that it has. The line names the descriptor, because a folder can
    /// move to a restored cluster, whose epochs begin anew.
    fn marker(&self, replica: ReplicaId) -> Option<(PathBuf, String)> {
        let name = format!("outvoted-e{}-r{replica}", self.cluster.epoch().get());
        Some((self.folder.as_ref()?.join(name), self.cluster.digest().to_string()))
    }

    fn is_marked(&self, replica: ReplicaId) -> bool {
        let Some((path, line)) = self.marker(replica) else { return false };
        match read_small_text(&path, "the marker of a wrong answer", MARKER_BYTES_MAX) {
            Ok(text) => text.lines().any(|found| found == line),
            Err(FileError { problem: FileProblem::Missing { .. }, .. }) => false,
            Err(error) => {
                tracing::warn!("{error}");
                false
            }
        }
    }

    /// This waits for the disk, but only once for each faulty replica of an epoch.
    fn mark(&self, replica: ReplicaId) {
        let Some((path, line)) = self.marker(replica) else { return };
        let text =
            format!("# The others have outvoted an answer of replica {replica}, under this descriptor.\n{line}\n");
        if let Err(error) = durable::replace(&path, 0o644, text.as_bytes()) {
            tracing::warn!("cannot write {}, so a restart forgets this wrong answer: {error}", path.display());
        }
    }
}

#[cfg(test)]
mod tests;
