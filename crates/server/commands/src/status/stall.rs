//! Notices when requests wait and none is executed.
//!
//! The sequence number does not show that, because a faulty primary can order batches without a valid request. So this
//! goes by the number of requests that each replica says it has executed, and believes f+1 replicas.

use super::assessment::vouched;
use std::collections::BTreeMap;
use std::time::{Duration, Instant};
use synod_kernel::{Membership, ReplicaId};

/// A standstill of this length is a stall. By default, a silent primary is replaced sooner.
pub(super) const STALL: Duration = Duration::from_secs(2);

/// The replicas at which requests wait.
#[derive(Debug, Default)]
pub(super) struct Standstills(BTreeMap<ReplicaId, Standstill>);

#[derive(Clone, Copy, Debug)]
struct Standstill {
    /// How many requests the replica has executed.
    executed: u64,
    first_seen: Instant,
    last_seen: Instant,
}

impl Standstills {
    /// Takes a round of answers: each replica at which requests wait, with the number of those that it has executed.
    pub(super) fn observe(&mut self, waiting: impl IntoIterator<Item = (ReplicaId, u64)>, now: Instant) {
        let before = std::mem::take(&mut self.0);
        for (replica, executed) in waiting {
            let first_seen = match before.get(&replica) {
                Some(standstill) if standstill.executed == executed => standstill.first_seen,
                Some(_) | None => now,
            };
            self.0.insert(replica, Standstill { executed, first_seen, last_seen: now });
        }
    }

    /// For how long f+1 replicas were seen to stand still.
    pub(super) fn duration(&self, members: &Membership) -> Duration {
        let durations = self.0.values().map(|standstill| standstill.last_seen - standstill.first_seen);
        vouched(members, durations).unwrap_or_default()
    }
}

#[cfg(test)]
mod tests;
