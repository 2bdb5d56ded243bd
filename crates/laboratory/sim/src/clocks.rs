//! The clocks of the replicas in a simulated cluster, which vote on the timers of its service.
//!
//! A corrupted replica owns its clock, too, which is a thousand times too fast or stands still.

use crate::agent::{Step, agent_id};
use crate::draw::between_late;
use crate::options::SECOND;
use crate::{Agent, Options};
use bytes::Bytes;
use std::collections::BTreeSet;
use std::mem;
use std::time::Duration;
use synod_kernel::{ReplicaId, RequestKey};
use synod_state::clock::{self, Encoding, Voters};
use synod_testkit::chooser::Chooser;

/// How many times too fast a fast clock is.
const FAST: u64 = 1000;
/// Seconds of timers after which a clock asks for news at the latest.
const ROUND: u64 = 8;

/// What the clocks of a run have in common.
#[derive(Clone, Copy, Debug)]
pub struct Clocks {
    /// The operations of the service.
    pub encoding: &'static dyn Encoding,
    /// How long a second of a timer lasts, in microseconds.
    pub second: u64,
    /// Whether these results are right for a correct clock, although they do not answer what it has asked.
    pub is_excused: fn(&[Bytes]) -> bool,
}

impl Clocks {
    /// The clients of the clocks in a run with these options.
    pub fn voters(options: &Options) -> Voters {
        let members = options.membership;
        Voters { clients: (0..usize::from(members.size())).map(agent_id).collect(), needed: members.weak() }
    }

    /// The clock of a correct replica.
    pub fn agent(self, at: ReplicaId) -> Box<dyn Agent> {
        Box::new(Clock::new(self, at, Pace::Right))
    }

    /// The clock of each replica. They are the [voters](Clocks::voters) if they are the first agents of the run.
    pub fn agents(self, options: &Options) -> Vec<Box<dyn Agent>> {
        let Options { membership, corrupt, seed, .. } = options;
        let pace = |at: ReplicaId| match corrupt.contains(&at) {
            false => Pace::Right,
            true if membership.weak() > 1 && (seed + u64::from(at.get())).is_multiple_of(2) => Pace::Fast,
            true => Pace::Still,
        };
        membership.replicas().map(|at| Box::new(Clock::new(self, at, pace(at))) as Box<dyn Agent>).collect()
    }
}

/// How a clock goes.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Pace {
    /// As that of its machine.
    Right,
    /// Far too fast: every timer seems to have expired.
    Fast,
    /// It stands still, and no timer ever expires.
    Still,
}

/// The clock of a replica.
struct Clock {
    common: Clocks,
    at: ReplicaId,
    pace: Pace,
    clock: clock::Clock,
    /// What waits at its replica.
    waiting: BTreeSet<RequestKey>,
    /// Whether its last pause stands for one that news have ended.
    has_news: bool,
}

impl Clock {
    fn new(common: Clocks, at: ReplicaId, pace: Pace) -> Self {
        Self { common, at, pace, clock: clock::Clock::new(common.encoding), waiting: BTreeSet::new(), has_news: false }
    }

    fn time(&self, now: u64) -> Duration {
        let time = now.saturating_mul(SECOND) / self.common.second;
        Duration::from_micros(match self.pace {
            Pace::Right => time,
            Pace::Fast => time.saturating_mul(FAST),
            Pace::Still => 0,
        })
    }
}

impl Agent for Clock {
    fn host(&self) -> Option<ReplicaId> {
        Some(self.at)
    }

    fn restart(&mut self) {
        *self = Self::new(self.common, self.at, self.pace);
    }

    fn look(&mut self, waiting: &BTreeSet<RequestKey>) {
        self.waiting.clone_from(waiting);
    }

    fn next(&mut self, now: u64, choose: &mut dyn Chooser) -> Step {
        let time = self.time(now);
        let second = self.common.second;
        if mem::take(&mut self.has_news) {
            self.clock.hear_of_news();
        }
        let until = match self.clock.next(&self.waiting, time) {
            clock::Step::Read(operation) => return Step::Ask(vec![operation]),
            clock::Step::Vote(votes) => return Step::Ask(votes),
            clock::Step::Wait(until) => until,
        };
        let round = between_late(choose, "round of a clock", second, ROUND * second);
        let left =
            if self.pace == Pace::Right { u64::try_from(until.saturating_sub(time).as_micros()).ok() } else { None };
        let pause = left.and_then(|left| left.checked_mul(second)).map_or(round, |left| round.min(left / SECOND + 1));
        self.has_news = pause == round;
        Step::Pause(pause)
    }

    fn hear(&mut self, now: u64, results: &[Bytes]) -> Result<(), String> {
        let is_right = self.clock.hear(results, self.time(now)).is_some() || (self.common.is_excused)(results);
        is_right
            .then_some(())
            .ok_or_else(|| format!("is the clock of replica {}, and is answered {results:?}", self.at))
    }
}
