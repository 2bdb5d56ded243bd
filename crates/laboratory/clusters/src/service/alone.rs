//! A service alone on one machine, as the model of the replicated one.
//!
//! It executes the agreed order with one instance that never restarts. If a replica gives another result, the service
//! depends on something that is not in its arguments: a clock, randomness, or state that it keeps outside its space.

use bytes::Bytes;
use std::sync::Arc;
use synod_kernel::plain;
use synod_kernel::{Batch, Request, Seq};
use synod_sim::{Model, panics};
use synod_state::map::MerkleMap;
use synod_state::{ReplyBody, Resolution, Service, Space, StateMachine};

/// Panics if something is wrong with the state.
type Invariant = dyn Fn(&Space<'_>);

/// The service alone on one machine, and an invariant of its state.
pub struct Alone {
    /// The state before the present batch, and after its last request.
    before: Service<Box<dyn StateMachine>>,
    after: Service<Box<dyn StateMachine>>,
    seq: Seq,
    /// The requests of the present batch that took effect.
    requests: Vec<Request>,
    invariant: Option<Box<Invariant>>,
}

impl Alone {
    /// The service in its initial state.
    pub fn new(machine: Box<dyn StateMachine>) -> Self {
        let service = Service::new(Arc::new(machine));
        Self { before: service.clone(), after: service, seq: Seq::default(), requests: Vec::new(), invariant: None }
    }

    /// Calls `invariant` with the state after each request. If it panics, the run ends, and its report has the message.
    #[must_use]
    pub fn with_invariant(mut self, invariant: impl Fn(&Space<'_>) + 'static) -> Self {
        self.invariant = Some(Box::new(invariant));
        self
    }

    /// The state after the last request.
    pub fn state(&self) -> MerkleMap {
        self.after.seal().to_map()
    }

    /// The entries of the service after the last request.
    pub fn entries(&self) -> Vec<(Vec<u8>, Bytes)> {
        let mut state = self.state();
        Space::new(&mut state).range(&[], None).map(|(key, value)| (key.to_vec(), value.clone())).collect()
    }

    fn check(&self) -> Result<(), String> {
        let Some(invariant) = &self.invariant else { return Ok(()) };
        let mut state = self.state();
        let checked = panics::caught(|| {
            invariant(&Space::new(&mut state));
            Ok(())
        });
        checked.map_err(|violation| violation.sentence)
    }
}

impl Model for Alone {
    /// The position of an operation and the size limit of its result depend on the requests before it in the batch, so
    /// these are executed again.
    fn execute(&mut self, seq: Seq, request: &Request) -> Result<Vec<Bytes>, String> {
        if seq != self.seq {
            self.before = self.after.clone();
            self.seq = seq;
            self.requests.clear();
        }
        self.requests.push(request.clone());
        self.after = self.before.clone();
        let outcomes = self.after.execute(seq, &Batch::new(self.requests.clone()));
        let answer = outcomes.last().and_then(|outcome| plain::decode::<Resolution>(outcome.result.clone()).ok());
        let Some(Resolution { body: ReplyBody::Executed(results), .. }) = answer else {
            let why = "one of them is longer than its limit, or a key or a value is too long to be written";
            return Err(format!("the service has no results for {request:?} at {seq}: {why}"));
        };
        let broken = |why| format!("after {request:?} at {seq} the invariant of the service {why}");
        self.check().map(|()| results).map_err(broken)
    }
}
