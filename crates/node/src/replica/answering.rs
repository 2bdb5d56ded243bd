//! Answers reads that are not ordered, on the thread that runs the service.
//!
//! A question for a current state waits until everything is executed that this replica had prepared when it came. Under
//! load the replicas then answer from different states, so clients go on to ask for one particular state. To have it
//! when they do, the last few are kept for as long as anybody asks. A state shares all data with the next one, but for
//! what was written.
//!
//! Batches do not wait for questions, whatever these ask for: the thread does a little for a question between two of
//! its tasks, and clients take turns.

use super::queries::{Queries, Question};
use bytes::Bytes;
use std::collections::VecDeque;
use std::sync::Arc;
use std::time::{Duration, Instant};
use synod_kernel::request::MAX_RESULT_BYTES;
use synod_kernel::{ClientId, Seq};
use synod_state::query::{SHORT_RESULT, Seen, Shown};
use synod_state::{Service, StateMachine};

/// States that are kept.
const STATES_MAX: usize = 32;
/// After so many batches without a question no states are kept.
const QUIET_MAX: u32 = 256;
/// Questions of one client that wait, at most: two for each connection that it may have.
const WAITING_EACH: usize = 128;
/// Bytes that each result takes in a frame besides its own.
const RESULT_BYTES: usize = 8;
/// How long a question is worked on before the next task.
const SLICE: Duration = Duration::from_micros(200);
/// How long a question is worked on at all. What is left then has to be ordered.
const EFFORT_MAX: Duration = Duration::from_millis(100);

/// The questions that wait, and the states that may be asked for.
pub(super) struct Answering<M> {
    queries: Arc<Queries>,
    /// Until a state is there and may be shown.
    waiting: VecDeque<Question>,
    /// Until it is their turn.
    ready: VecDeque<Ready<M>>,
    /// The newest is last.
    states: VecDeque<(Seq, Service<M>)>,
    /// Batches since the last question.
    quiet: u32,
}

/// A question, and the state that it is answered from.
struct Ready<M> {
    question: Question,
    seq: Seq,
    state: Service<M>,
    results: Vec<Shown>,
    /// Bytes that further results may have.
    room: usize,
    effort: Duration,
}

impl<M: StateMachine> Answering<M> {
    pub(super) fn new(queries: Arc<Queries>) -> Self {
        Self { queries, waiting: VecDeque::new(), ready: VecDeque::new(), states: VecDeque::new(), quiet: 0 }
    }

    /// A question has come. The service has executed everything up to `executed`.
    pub(super) fn take(&mut self, question: Question, executed: Seq, service: &Service<M>) {
        self.quiet = 0;
        if self.states.is_empty() {
            self.states.push_back((executed, service.clone()));
        }
        // Enough others have prepared a state that a client has reason to ask for. Perhaps a liar has named this one.
        let is_far = question.exact().is_some_and(|at| at > question.frontier.max(executed));
        if is_far || self.held_for(question.client) >= WAITING_EACH {
            return question.answer(None);
        }
        self.waiting.push_back(question);
        self.go_through();
    }

    /// The service has executed everything up to `executed`, and nothing further.
    pub(super) fn advance(&mut self, executed: Seq, service: &Service<M>) {
        if self.states.is_empty() {
            return;
        }
        self.quiet += 1;
        if self.quiet > QUIET_MAX && self.waiting.is_empty() {
            return self.states.clear();
        }
        if self.states.len() >= STATES_MAX {
            self.states.pop_front();
        }
        self.states.push_back((executed, service.clone()));
        self.go_through();
    }

    /// Another state has taken the place of the service's.
    pub(super) fn replace(&mut self, executed: Seq, service: &Service<M>) {
        self.states.clear();
        if !self.waiting.is_empty() {
            self.states.push_back((executed, service.clone()));
            self.go_through();
        }
    }

    /// Finds a state for each question that waits, if there is one that may be shown.
    pub(super) fn go_through(&mut self) {
        if self.waiting.is_empty() {
            return;
        }
        let shown = self.queries.shown(true);
        for _ in 0..self.waiting.len() {
            let Some(question) = self.waiting.pop_front() else { break };
            let wanted = question.exact().unwrap_or(question.frontier);
            let newest = self.states.iter().rev().find(|(seq, _)| *seq <= shown);
            let state = match question.exact() {
                Some(at) => self.states.iter().find(|(seq, _)| *seq == at),
                None => newest,
            };
            match state.filter(|(seq, _)| (wanted..=shown).contains(seq)) {
                Some((seq, state)) => self.ready.push_back(Ready::new(question, *seq, state.clone())),
                // It was executed before anybody asked, and is not kept.
                None if newest.is_some_and(|(seq, _)| *seq > wanted) => question.answer(None),
                None => self.waiting.push_back(question),
            }
        }
        self.queries.shown(!self.waiting.is_empty());
    }

    /// Whether there is nothing to do until the next task or question.
    pub(super) fn is_idle(&self) -> bool {
        self.ready.is_empty()
    }

    /// Works on the next question for a moment.
    pub(super) fn go_on(&mut self) {
        let Some(ready) = self.ready.front_mut() else { return };
        if !ready.go_on() {
            return;
        }
        let Some(Ready { question, seq, results, .. }) = self.ready.pop_front() else { return };
        let client = question.client;
        question.answer(Some(Seen { seq, results }));
        if let Some(other) = self.ready.iter().position(|ready| ready.question.client != client) {
            self.ready.rotate_left(other);
        }
    }

    fn held_for(&self, client: ClientId) -> usize {
        let ready = self.ready.iter().map(|ready| &ready.question);
        self.waiting.iter().chain(ready).filter(|other| other.client == client).count()
    }
}

impl<M: StateMachine> Ready<M> {
    fn new(question: Question, seq: Seq, state: Service<M>) -> Self {
        let room = MAX_RESULT_BYTES - RESULT_BYTES * question.query.operations.len();
        Self { question, seq, state, results: Vec::new(), room, effort: Duration::ZERO }
    }

    /// Executes some operations. Returns whether they were the last ones.
    fn go_on(&mut self) -> bool {
        let begun = Instant::now();
        while let Some(operation) = self.question.query.operations.get(self.results.len()) {
            let effort = begun.elapsed();
            if effort >= SLICE {
                self.effort += effort;
                return false;
            }
            let is_within = self.room > 0 && self.effort < EFFORT_MAX;
            let result = is_within.then(|| synod_storage::read(&self.state, self.question.client, self.seq, operation));
            let shown = result.flatten().map_or(Shown::Nothing, |result| self.show(result));
            self.results.push(shown);
        }
        true
    }

    /// Long results go whole if this replica is to send them. All results together are bounded, whole or not: after one
    /// that does not fit beside the others there are none.
    fn show(&mut self, result: Bytes) -> Shown {
        if result.len() > self.room {
            self.room = 0;
            return Shown::Nothing;
        }
        self.room -= result.len();
        let is_whole = result.len() <= SHORT_RESULT || self.question.query.replier.includes(self.question.id);
        if is_whole { Shown::Whole(result) } else { Shown::Digest(Shown::digest_of(&result)) }
    }
}

#[cfg(test)]
mod tests;
