//! What uses the store and goes by its answers: the clocks of the replicas, and watches.

use bytes::Bytes;
use std::collections::BTreeSet;
use std::mem;
use std::time::Duration;
use synod_clusters::Agent;
use synod_clusters::draw::between_late;
use synod_etcd::{
    Answer, ClockStep, Error, EventsRequest, EventsResponse, KeyRange, LeaseClock, Operation, Position, Revision,
};
use synod_kernel::chooser::Chooser;
use synod_kernel::{Encode, ReplicaId, RequestKey};
use synod_sim::agent::Step;
use synod_sim::options::SECOND;

/// How many times too fast a fast clock is.
const FAST: u64 = 1000;
/// Seconds of leases after which a clock asks for news at the latest.
const ROUND: u64 = 8;

/// How a clock goes.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Pace {
    /// As that of its machine.
    Right,
    /// Far too fast: every lease seems to have expired.
    Fast,
    /// It stands still, and no lease ever expires.
    Still,
}

/// The clock of a replica for leases.
pub(super) struct Clock {
    at: ReplicaId,
    pace: Pace,
    /// How long a second of a lease lasts.
    second: u64,
    clock: LeaseClock,
    /// What waits at its replica.
    waiting: BTreeSet<RequestKey>,
    /// Whether its last pause stands for one that news have ended.
    has_news: bool,
}

impl Clock {
    pub(super) fn new(at: ReplicaId, pace: Pace, second: u64) -> Self {
        Self { at, pace, second, clock: LeaseClock::default(), waiting: BTreeSet::new(), has_news: false }
    }

    fn time(&self, now: u64) -> Duration {
        let time = now.saturating_mul(SECOND) / self.second;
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
        *self = Self::new(self.at, self.pace, self.second);
    }

    fn look(&mut self, waiting: &BTreeSet<RequestKey>) {
        self.waiting.clone_from(waiting);
    }

    fn next(&mut self, now: u64, choose: &mut dyn Chooser) -> Step {
        let time = self.time(now);
        if mem::take(&mut self.has_news) {
            self.clock.hear_of_news();
        }
        let encoded = |operation: &Operation| Bytes::from(operation.to_bytes());
        let until = match self.clock.next(&self.waiting, time) {
            ClockStep::Read(operation) => return Step::Ask(vec![encoded(&operation)]),
            ClockStep::Vote(votes) => return Step::Ask(votes.iter().map(encoded).collect()),
            ClockStep::Wait(until) => until,
        };
        let round = between_late(choose, "round of a clock", self.second, ROUND * self.second);
        let left = u64::try_from(until.saturating_sub(time).as_micros()).ok().filter(|_| self.pace == Pace::Right);
        let left = left.and_then(|left| left.checked_mul(self.second));
        let pause = left.map_or(round, |left| round.min(left / SECOND + 1));
        self.has_news = pause == round;
        Step::Pause(pause)
    }

    fn hear(&mut self, now: u64, results: &[Bytes]) -> Result<(), String> {
        let answers: Vec<Answer> = results.iter().filter_map(|result| Answer::parse(result).ok()).collect();
        let heard = self.clock.hear(&answers, self.time(now));
        // A request from before a restart, or of the adversary, may have stood before its own in the batch.
        let heard = heard.or((answers == [Answer::Refused(Error::TooManyRequests)]).then_some(()));
        heard.ok_or_else(|| format!("is the clock of replica {}, and is answered {answers:?}", self.at))
    }
}

/// Follows the changes of some keys, as the gateway does: it asks for the events from where it has come to.
pub(super) struct Watch {
    wanted: EventsRequest,
    pause_max: u64,
    /// Whether it has seen everything there was.
    is_done: bool,
}

impl Watch {
    pub(super) fn new(range: KeyRange, prev_kv: bool) -> Self {
        let from = Position::first(Revision::FIRST);
        Self { wanted: EventsRequest { range, from, prev_kv }, pause_max: 1, is_done: false }
    }

    /// The same with pauses of at most so many microseconds.
    pub(super) fn with_pauses(self, pause_max: u64) -> Self {
        Self { pause_max, ..self }
    }
}

impl Agent for Watch {
    fn next(&mut self, _: u64, choose: &mut dyn Chooser) -> Step {
        if mem::take(&mut self.is_done) {
            Step::Pause(between_late(choose, "pause of a watch", 1, self.pause_max))
        } else {
            Step::Ask(vec![Bytes::from(Operation::Events(self.wanted.clone()).to_bytes())])
        }
    }

    /// Events come in the order of revisions, none from before the position from which the watch continues, and none
    /// from the future.
    fn hear(&mut self, _: u64, results: &[Bytes]) -> Result<(), String> {
        let EventsRequest { range, from, .. } = &self.wanted;
        match results.first().and_then(|result| Answer::parse(result).ok()) {
            Some(Answer::Events(EventsResponse { revision, events, next })) if next >= *from => {
                let last = if next.index == 0 { Revision::new(next.revision.get() - 1) } else { next.revision };
                let mut revisions = events.iter().map(|event| event.kv.mod_revision);
                let is_right = revisions.all(|it| from.revision <= it && it <= last.min(revision))
                    && events.is_sorted_by_key(|event| event.kv.mod_revision)
                    && events.iter().all(|event| range.contains(&event.kv.key));
                if !is_right {
                    return Err(format!("watches from {from:?} on, and is told before {next:?} of {events:?}"));
                }
                (self.wanted.from, self.is_done) = (next, next.revision > revision);
                Ok(())
            }
            // A watch ends only if what it has not seen yet is forgotten. Then it begins anew.
            Some(Answer::EventsCompacted { compact_revision, .. }) if compact_revision > from.revision => {
                self.wanted.from = Position::first(compact_revision);
                Ok(())
            }
            other => Err(format!("watches from {from:?} on, and is answered {other:?}")),
        }
    }
}
