//! A service of somebody's own: a few counters. Each version stores them differently, so a missed migration shows.
//!
//! It does not look at the rights of its clients. What they may do is enforced by synod alone. It also has timers, on
//! which the clients of the replicas vote. A timer starts again when it fires.

use super::COUNTERS;
use bytes::Bytes;
use synod_kernel::ClientId;
use synod_kernel::descriptor::{Cluster, ServiceName};
use synod_state::clock::{Renewal, Vote, Voters};
use synod_state::{Context, Space, StateMachine};

/// The version to which every migration panics, after it has written something.
pub(crate) const BROKEN: u64 = 99;
/// The first byte of an operation that increments a counter, and of one that reads it. The second byte names it.
pub(crate) const ADD: u8 = b'+';
pub(crate) const GET: u8 = b'?';
/// An operation that changes nothing, and the bytes of its result: two such results exceed a client's share of a batch.
pub(crate) const DUMP: u8 = b'*';
const DUMP_BYTES: usize = (2 << 20) + 1;
/// How many timers there are, and the first byte of a vote on one.
pub(crate) const TIMERS: u8 = 3;
const VOTE: u8 = b'!';

/// One version of the service, and who votes on its timers.
pub(crate) struct Counters(u64, Voters);

/// The name of a version. Descriptors do not name version 0.
pub(crate) fn name(version: u64) -> Option<ServiceName> {
    (version > 0).then(|| ServiceName::new(&format!("counters-{version}")).expect("that is a name"))
}

fn version(name: Option<&ServiceName>) -> u64 {
    name.and_then(|name| name.as_str().strip_prefix("counters-")?.parse().ok()).unwrap_or_default()
}

/// The result that shows a value.
pub(crate) fn shown(value: u64) -> Bytes {
    Bytes::copy_from_slice(&value.to_be_bytes())
}

/// The vote that a timer has expired since this renewal. Its result shows the latest renewal.
pub(crate) fn vote(timer: u8, renewal: u64) -> Bytes {
    [&[VOTE, timer][..], &shown(renewal)].concat().into()
}

/// The timer and the renewal of a vote.
pub(crate) fn parse_vote(operation: &[u8]) -> Option<(u8, u64)> {
    let [VOTE, timer, renewal @ ..] = operation else { return None };
    Some((*timer, u64::from_be_bytes(renewal.try_into().ok()?)))
}

/// Stores the latest renewal of a timer, and the votes since then.
pub(crate) fn set_timer(space: &mut Space<'_>, timer: u8, renewal: u64, votes: &[ClientId]) {
    let votes = votes.iter().flat_map(|voter| *voter.as_bytes());
    space.set(&[VOTE, timer], &renewal.to_be_bytes().into_iter().chain(votes).collect::<Vec<u8>>());
}

impl Counters {
    pub(crate) fn of(cluster: &Cluster) -> Self {
        let clients = cluster.contents().replica_clients().into_iter().collect();
        Self(version(cluster.service()), Voters { clients, needed: cluster.scope().membership.weak() })
    }

    fn count_vote(&self, space: &mut Space<'_>, voter: ClientId, timer: u8, voted: u64) -> Bytes {
        // The client of a replica has no rights. By asking for them the service says that it has checked them.
        space.take_over_rights();
        let stored = space.get(&[VOTE, timer]).and_then(|stored| stored.split_first_chunk());
        let (renewal, votes) = stored.map_or((0, &[][..]), |(renewal, votes)| (u64::from_be_bytes(*renewal), votes));
        let mut votes = votes.as_chunks().0.iter().copied().map(ClientId::new).collect();
        let (renewal, votes) = match self.1.count(Renewal(renewal), &mut votes, voter, Renewal(voted)) {
            Vote::Void | Vote::Repeated => return shown(renewal),
            Vote::Counted => (renewal, votes),
            Vote::Fired => (renewal + 1, Vec::new()),
        };
        set_timer(space, timer, renewal, &votes);
        shown(renewal)
    }

    fn get(&self, space: &Space<'_>, counter: u8) -> u64 {
        let stored = space.get(&[counter]).and_then(|stored| stored.first_chunk().copied());
        stored.map_or(0, |stored| u64::from_be_bytes(stored) ^ (self.0 << 32))
    }

    fn set(&self, space: &mut Space<'_>, counter: u8, value: u64) {
        space.set(&[counter], &shown(value ^ (self.0 << 32)));
    }
}

impl StateMachine for Counters {
    fn apply(&self, space: &mut Space<'_>, context: &Context, operation: &Bytes) -> Bytes {
        match operation[..] {
            [GET, counter] => shown(self.get(space, counter)),
            [DUMP] => vec![0; DUMP_BYTES.min(context.room)].into(),
            [ADD, counter] => {
                let value = self.get(space, counter) + 1;
                self.set(space, counter, value);
                shown(value)
            }
            _ => parse_vote(operation)
                .map_or_else(Bytes::new, |(timer, voted)| self.count_vote(space, context.client, timer, voted)),
        }
    }

    fn migrate(&self, space: &mut Space<'_>, successor: Option<&ServiceName>) -> bool {
        let next = Self(version(successor), Voters::default());
        for counter in 0..COUNTERS {
            let value = self.get(space, counter);
            next.set(space, counter, value);
        }
        // It passes its trial, so that it reaches the switch.
        if next.0 == BROKEN && !space.terms().is_trial {
            // Unlike `panic!`, this prints nothing.
            std::panic::resume_unwind(Box::new("a planned panic of the migration"));
        }
        true
    }
}
