//! The model of a simulation: the service alone on one machine, with checks that say where it goes wrong.
//!
//! * Every operation is executed again by a new instance of the service and by each other implementation. The answers
//!   and the writes have to be the same.
//! * No timer fires before its time has passed since it was last set, whatever corrupted replicas say.
//! * Every timer that a client's operation has set fires or is cancelled before the run ends.

use super::effects::{Effect, writes};
use crate::request::Envelope;
use crate::timers::{self, OfService};
use bytes::Bytes;
use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;
use synod_clusters::{Alone, Model};
use synod_kernel::{Request, Seq};
use synod_state::clock::{Encoding, Page, Renewal, TimerId, Voters};
use synod_state::{Context, Space, StateMachine, Terms};

/// How long a second of a timer lasts in a simulation, in microseconds.
pub(super) const SECOND: u64 = 50_000;

pub(super) const NOT_DETERMINISTIC: &str = "the service, or the function that draws its operations, depends on \
                                            something else than its arguments, such as a clock, randomness, or a \
                                            variable that it changes";

/// How long a timer lasts in a simulation, where a year has to pass within a run. A service cannot tell, because it
/// has no clock, and timers need not fire in order.
fn shortened(lasts: Duration) -> Duration {
    lasts.min(Duration::from_millis(1000 + 250 * u64::from(lasts.as_secs().max(1).ilog2().min(28))))
}

/// The timers of a service as simulated clocks measure them. They wait a second longer, because they deviate.
#[derive(Debug)]
pub(super) struct Shortened;

impl Encoding for Shortened {
    fn list(&self, after: Renewal) -> Bytes {
        OfService.list(after)
    }

    fn page(&self, result: &Bytes) -> Option<Page> {
        let mut page = OfService.page(result)?;
        for timer in &mut page.timers {
            timer.lasts = shortened(timer.lasts) + Duration::from_secs(1);
        }
        Some(page)
    }

    fn vote(&self, id: TimerId, renewal: Renewal) -> Bytes {
        OfService.vote(id, renewal)
    }

    fn is_vote(&self, result: &Bytes) -> bool {
        OfService.is_vote(result)
    }
}

/// What the model of a run has seen.
#[derive(Clone, Debug, Default)]
pub(super) struct Record(Arc<Mutex<Seen>>);

#[derive(Debug, Default)]
pub(super) struct Seen {
    pub(super) effects: Vec<Effect>,
    /// The first thing that was wrong, as a sentence.
    finding: Option<String>,
}

impl Record {
    pub(super) fn seen(&self) -> MutexGuard<'_, Seen> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

/// What the model needs of a service, whatever its types.
pub(super) trait Described: Send + Sync {
    /// New instances of the service and of its other implementations, each with the name of its implementation.
    fn instances(&self) -> Vec<(String, Box<dyn StateMachine>)>;

    /// An operation with its client, in words.
    fn operation(&self, context: &Context, operation: &Bytes) -> String;

    /// The result of an operation in words, or why no client could decode it.
    fn answer(&self, operation: &Bytes, result: &Bytes) -> Result<String, String>;
}

/// A state machine that compares each of its operations with further executions.
pub(super) struct Compared {
    pub(super) own: Box<dyn StateMachine>,
    pub(super) service: Arc<dyn Described>,
    pub(super) record: Record,
}

impl Compared {
    fn effect(
        &self,
        machine: &dyn StateMachine,
        space: &mut Space<'_>,
        context: &Context,
        operation: &Bytes,
    ) -> Effect {
        let before = space.to_map();
        let result = machine.apply(space, context, operation);
        let answer = self
            .service
            .answer(operation, &result)
            .unwrap_or_else(|why| self.record.seen().finding.get_or_insert(why).clone());
        let writes = if space.is_aborted() { BTreeMap::new() } else { writes(&before, &space.to_map()) };
        Effect { operation: self.service.operation(context, operation), result, answer, writes }
    }
}

impl StateMachine for Compared {
    fn apply(&self, space: &mut Space<'_>, context: &Context, operation: &Bytes) -> Bytes {
        let before = space.to_map();
        let instances = self.service.instances();
        let own = self.effect(&*self.own, space, context, operation);
        for (position, (name, instance)) in instances.iter().enumerate() {
            let mut map = before.clone();
            let copy = Space::new(&mut map);
            let mut copy = copy.on_terms(Terms { is_further: space.terms().is_further, ..Terms::default() });
            let again = self.effect(&**instance, &mut copy, context, operation);
            let finding = match position {
                0 => own.difference(&again, ["once", "again"]).map(|lines| format!("{NOT_DETERMINISTIC}{lines}")),
                _ => own
                    .difference(&again, [&instances[0].0, name])
                    .map(|lines| format!("two implementations differ{lines}")),
            };
            if let Some(finding) = finding {
                self.record.seen().finding.get_or_insert(finding);
            }
        }
        self.record.seen().effects.push(own.clone());
        own.result
    }
}

/// The service alone, and the times of its timers.
pub(super) struct Checker {
    alone: Alone,
    record: Record,
    voters: Voters,
    now: u64,
    /// When the timer of each renewal may fire.
    due: BTreeMap<u64, u64>,
    /// The last renewal that a client's operation has made. A timer that fires may set timers for ever.
    awaited: u64,
}

impl Checker {
    /// `alone` has a [`Compared`] machine with this record.
    pub(super) fn new(alone: Alone, record: Record, voters: Voters) -> Self {
        Self { alone, record, voters, now: 0, due: BTreeMap::new(), awaited: 0 }
    }

    fn check_votes(&self, request: &Request, results: &[Bytes]) -> Result<(), String> {
        for (operation, result) in request.operations().zip(results) {
            if let (Some(Envelope::Expired { renewal, .. }), Some(true)) =
                (Envelope::parse(&operation), timers::has_fired(result))
                && let Some(due) = self.due.get(&renewal).filter(|due| **due > self.now)
            {
                return Err(format!("a timer fires {} ms early", (due - self.now).div_ceil(1000)));
            }
        }
        Ok(())
    }
}

impl Model for Checker {
    fn execute(&mut self, seq: Seq, request: &Request) -> Result<Vec<Bytes>, String> {
        let results = self.alone.execute(seq, request);
        self.record.seen().finding.take().map_or(Ok(()), Err)?;
        let results = results?;
        let mut state = self.alone.state();
        let space = crate::Space::in_map(&mut state);
        let known = self.due.last_key_value().map_or(0, |(renewal, _)| *renewal);
        for timer in timers::after(&space, known) {
            let lasts = u64::try_from(shortened(timer.lasts).as_millis()).unwrap_or(0) * SECOND / 1000;
            self.due.insert(timer.renewal.0, self.now + lasts);
        }
        if self.voters.clients.contains(&request.key().client) {
            self.check_votes(request, &results)?;
        } else {
            self.awaited = timers::totals(&space).renewal;
        }
        Ok(results)
    }

    fn pass(&mut self, now: u64) {
        self.now = now;
    }

    fn unfinished(&self) -> Option<String> {
        let oldest = timers::after(&crate::Space::in_map(&mut self.alone.state()), 0).next();
        oldest.filter(|timer| timer.renewal.0 <= self.awaited).map(|_| "a timer has not fired".to_owned())
    }
}
