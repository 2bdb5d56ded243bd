//! Whether the replicas are near, by the time in which they tell their status.
//!
//! The quickest of a replica's latest answers counts, because the others may have waited for a busy processor. A faulty
//! replica can make the cluster seem distant, which only makes requests smaller. It cannot make the others seem near.

use std::collections::{BTreeMap, VecDeque};
use std::sync::{Mutex, PoisonError};
use std::time::Duration;
use synod_kernel::{Membership, ReplicaId};

/// Round trips within one site are shorter than this.
const NEAR: Duration = Duration::from_millis(3);
/// The number of round trips that are remembered for each replica. A gateway makes them within a quarter of a minute.
const REMEMBERED: usize = 30;

/// The latest round trips to each replica.
#[derive(Debug, Default)]
pub(crate) struct Distance(Mutex<BTreeMap<ReplicaId, VecDeque<Duration>>>);

impl Distance {
    /// Records the time that a replica took to answer.
    pub(crate) fn note(&self, replica: ReplicaId, round_trip: Duration) {
        let mut all = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        let latest = all.entry(replica).or_default();
        latest.push_front(round_trip);
        latest.truncate(REMEMBERED);
    }

    /// Whether all these replicas are known to be near. Any of them may be the primary, or be needed for an answer.
    pub(crate) fn are_near(&self, members: &Membership) -> bool {
        let all = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        members.replicas().all(|replica| all.get(&replica).into_iter().flatten().any(|time| *time < NEAR))
    }
}

#[cfg(test)]
mod tests;
