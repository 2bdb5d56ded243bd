//! Chooses the replica that has to send the complete result of a request. [PBFT-TOCS02 "digest replies"]
//!
//! A replica that failed to send a result is skipped for the next [`REST`] requests, and for twice as many each time
//! until it sends one again. So a faulty or stopped replica delays a request now and then, rather than a fixed share of
//! all requests. A replica that has sent no answers recently is chosen only if there is no other.
//!
//! This choice does not affect which results are accepted.

use alloc::collections::BTreeMap;
use synod_kernel::{Membership, ReplicaId, SessionId};

/// For how many requests a replica is skipped after its first failure.
const REST: u64 = 64;
/// How often this number can double.
const DOUBLINGS_MAX: u32 = 8;
/// A replica counts as active if it has answered during so many recent requests.
const RECENT: u64 = 256;

/// The record of one replica.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
struct Standing {
    /// The request during which it last sent an answer.
    heard: Option<u64>,
    /// The first request for which it may be chosen again.
    rests_until: u64,
    /// Its failures, minus the results that it has sent since.
    failures: u32,
}

/// The records of all replicas.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct Repliers {
    /// Determines the first replica, so that different incarnations start with different ones.
    start: u64,
    /// The number of requests so far.
    turn: u64,
    standing: BTreeMap<ReplicaId, Standing>,
}

impl Repliers {
    /// Nobody was asked yet. Different sessions start with different replicas.
    pub fn new(session: SessionId) -> Self {
        Self { start: session.get(), turn: 0, standing: BTreeMap::new() }
    }

    /// The replica for the next request.
    pub fn choose(&mut self, members: &Membership) -> ReplicaId {
        self.turn += 1;
        let standing = |id: ReplicaId| self.standing.get(&id).cloned().unwrap_or_default();
        let has_rested = |id: &ReplicaId| standing(*id).rests_until <= self.turn;
        let is_recent = |id: &ReplicaId| standing(*id).heard.is_some_and(|heard| heard + RECENT >= self.turn);
        let size = members.size();
        let first = self.start.wrapping_add(self.turn) % u64::from(size);
        let first = u16::try_from(first).expect("less than the number of replicas");
        let in_turn = || (0..size).map(|step| ReplicaId::new((first + step) % size));
        if let Some(id) = in_turn().find(|id| has_rested(id) && is_recent(id)) {
            return id;
        }
        if let Some(id) = in_turn().find(has_rested) {
            return id;
        }
        // All replicas have failed lately, but the request has to name one.
        in_turn().min_by_key(|id| standing(*id).rests_until).expect("a cluster has replicas")
    }

    /// Records that a replica has sent an answer.
    pub fn hear(&mut self, id: ReplicaId) {
        self.standing.entry(id).or_default().heard = Some(self.turn);
    }

    /// Records that a replica has sent the result as it had to.
    pub fn served(&mut self, id: ReplicaId) {
        let standing = self.standing.entry(id).or_default();
        standing.failures = standing.failures.saturating_sub(1);
    }

    /// Records that a replica did not send a result which others have signed. While it is skipped, further failures do
    /// not count.
    pub fn failed(&mut self, id: ReplicaId) {
        let turn = self.turn;
        let standing = self.standing.entry(id).or_default();
        // All requests in flight that name a stopped replica fail together, and each of them would double its rest.
        if standing.rests_until <= turn {
            standing.rests_until = turn + (REST << standing.failures.min(DOUBLINGS_MAX));
            standing.failures = standing.failures.saturating_add(1);
        }
    }
}

#[cfg(test)]
mod tests;
