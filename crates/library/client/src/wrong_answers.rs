//! Counts the wrong answers of each replica in one epoch, and logs the first.

use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use synod_kernel::{Membership, ReplicaId};

/// A counter for each replica. Clones share the counters.
#[derive(Clone, Debug)]
pub(super) struct WrongAnswers(Arc<[AtomicU64]>);

impl WrongAnswers {
    pub(super) fn new(members: &Membership) -> Self {
        Self(members.replicas().map(|_| AtomicU64::new(0)).collect())
    }

    /// Counts one wrong answer for each of these replicas.
    pub(super) fn add(&self, replicas: &[ReplicaId]) {
        for replica in replicas {
            let before = self.0[replica.index()].fetch_add(1, Ordering::Relaxed);
            if before == 0 {
                tracing::warn!(
                    "replica {replica} has given a wrong answer: the others have outvoted it, but it is faulty and \
                     uses up the cluster's tolerance. Tell the operators. Further wrong answers are only counted"
                );
            }
        }
    }

    /// The counts, in the order of the replicas.
    pub(super) fn counts(&self) -> Vec<u64> {
        self.0.iter().map(|count| count.load(Ordering::Relaxed)).collect()
    }
}
