//! When the timers of the service have to fire: once f+1 members of the current epoch have voted with their current
//! keys. Whoever has voted before a change, a rotation or a restore may have been among the f liars of that time.

use super::{Verdict, ensure};
use crate::plan::{Plan, Shape};
use crate::service::counters::{TIMERS, parse_vote, shown};
use bytes::Bytes;
use std::collections::BTreeSet;
use synod_kernel::ClientId;

/// The timers after the last batch.
pub(crate) struct Timers {
    /// For each timer, how often it has fired, and all who have voted since.
    timers: [(u64, BTreeSet<ClientId>); TIMERS as usize],
    /// How many votes would have fired a timer together with those of replicas that have left.
    pub(crate) near_misses: u64,
}

impl Timers {
    pub(super) fn new(plan: &Plan) -> Self {
        let old: BTreeSet<ClientId> = plan.past.iter().map(|past| past.voter).collect();
        Self { timers: std::array::from_fn(|_| (0, old.clone())), near_misses: 0 }
    }

    pub(crate) fn renewal(&self, timer: u8) -> u64 {
        self.timers[usize::from(timer)].0
    }

    /// How often timers have fired.
    pub(crate) fn fired(&self) -> u64 {
        self.timers.iter().map(|(renewal, _)| renewal).sum()
    }

    /// The replicas of an epoch have executed an operation of a member's client, with this result.
    pub(super) fn apply(
        &mut self,
        shape: &Shape,
        voter: ClientId,
        operation: &Bytes,
        result: Option<Bytes>,
    ) -> Verdict {
        let members: BTreeSet<ClientId> = shape.members.iter().map(|member| member.clock()).collect();
        let Some((timer, voted)) = parse_vote(operation) else {
            ensure!(result.is_none(), Rights, "{voter} is the client of a replica, and has written a counter");
            return Ok(());
        };
        let needed = shape.weak();
        let (renewal, votes) = &mut self.timers[usize::from(timer)];
        votes.extend((voted == *renewal).then_some(voter));
        let present = votes.intersection(&members).count();
        let all = votes.len();
        if voted == *renewal && present >= needed {
            *renewal += 1;
            votes.clear();
        } else if voted == *renewal && all >= needed {
            self.near_misses += 1;
        }
        ensure!(
            result == Some(shown(*renewal)),
            Timers,
            "timer {timer} should have fired {renewal} times, and shows {result:?}: {present} of its {all} votes are \
             of members, and {needed} are needed"
        );
        Ok(())
    }
}
