//! Chooses the replica that has to send the complete result of a request. [PBFT-TOCS02 "digest replies"]
//!
//! The replicas take turns, and a replica pays with turns for the time that a client has waited for its result alone.
//! The price is so high that no replica adds more than about a sixteenth to the time of all calls, whether it sends its
//! results late or never. There is no threshold that it could stay below. A replica that has sent no answers recently
//! is chosen only if there is no other.
//!
//! This choice does not affect which results are accepted.

use alloc::collections::BTreeMap;
use core::time::Duration;
use synod_kernel::{Membership, ReplicaId, SessionId};

/// The turns that a replica loses for a delay that is as long as the call has taken before it.
const PRICE: u128 = 16;
/// The most turns that a replica can have lost, so that one long delay is forgotten at last.
const LOST_MAX: u64 = 4096;
/// A replica counts as active if it has answered during so many recent requests.
const RECENT: u64 = 256;

/// The record of one replica.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash)]
struct Standing {
    /// The request during which it last sent an answer.
    heard: Option<u64>,
    /// The first round of turns in which it may be chosen again.
    next_round: u64,
}

/// When a call has begun, and since when only its result is missing. The times are those of one monotonic clock.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub struct ResultWait {
    /// When the question or the request was sent first.
    pub asked: Duration,
    /// When enough replicas have agreed on the digest of the result.
    pub agreed: Duration,
}

/// The records of all replicas.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct Repliers {
    /// Determines the first replica, so that different incarnations start with different ones.
    start: u64,
    /// The number of requests so far.
    requests: u64,
    /// The current round, in which each replica has one turn.
    round: u64,
    standing: BTreeMap<ReplicaId, Standing>,
}

impl Repliers {
    /// Nobody was asked yet. Different sessions start with different replicas.
    pub fn new(session: SessionId) -> Self {
        Self { start: session.get(), requests: 0, round: 0, standing: BTreeMap::new() }
    }

    /// The replica for the next request.
    pub fn choose(&mut self, members: &Membership) -> ReplicaId {
        self.requests += 1;
        let size = members.size();
        let first = self.start.wrapping_add(self.requests) % u64::from(size);
        let first = u16::try_from(first).expect("less than the number of replicas");
        let rank = |id: &ReplicaId| {
            let standing = self.standing.get(id).copied().unwrap_or_default();
            let is_silent = standing.heard.is_none_or(|heard| heard + RECENT < self.requests);
            // A replica that was silent has not saved its turns up.
            (is_silent, standing.next_round.max(self.round))
        };
        let in_turn = (0..size).map(|step| ReplicaId::new((first + step) % size));
        let chosen = in_turn.min_by_key(rank).expect("a cluster has replicas");
        let standing = self.standing.entry(chosen).or_default();
        self.round = self.round.max(standing.next_round);
        standing.next_round = self.round + 1;
        chosen
    }

    /// Records that a replica has sent an answer.
    pub fn hear(&mut self, id: ReplicaId) {
        self.standing.entry(id).or_default().heard = Some(self.requests);
    }

    /// The wait for a result that this replica had to send has ended at `now`, whoever has sent the result.
    pub fn charge(&mut self, id: ReplicaId, ResultWait { asked, agreed }: ResultWait, now: Duration) {
        let delay = now.saturating_sub(agreed).as_micros();
        let before = agreed.saturating_sub(asked).as_micros().max(1);
        let turns = u64::try_from(PRICE * delay / before).unwrap_or(LOST_MAX);
        let standing = self.standing.entry(id).or_default();
        let next_round = standing.next_round.max(self.round).saturating_add(turns);
        standing.next_round = next_round.min(self.round + LOST_MAX);
    }
}

#[cfg(test)]
mod tests;
