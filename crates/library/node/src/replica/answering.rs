//! Answers reads that are not ordered, on the thread that runs the service.
//!
//! [`Waiting`] decides from which state. A state that is kept for that shares all data with the next one, but for what
//! was written. So the earlier states are forgotten whenever much has been written.
//!
//! The thread does a little for a question between two of its tasks, and clients take turns. A single read can still
//! take long. Waiting tasks then get as much time before the next question has its turn.

use super::privacy::Privacy;
use super::queries::{PendingRead, Queries};
use bytes::Bytes;
use std::collections::VecDeque;
use std::sync::Arc;
use std::time::{Duration, Instant};
use synod_kernel::Seq;
use synod_kernel::request::MAX_RESULT_BYTES;
use synod_state::map::stored::InStore;
use synod_state::query::waiting::Waiting;
use synod_state::query::{SHORT_RESULT, Seen, Shown};
use synod_state::{Reading, Service, StateMachine};
use synod_storage::checkpoint::CheckpointError;
use synod_storage::try_read;

/// Bytes that each result takes in a frame besides its own.
const RESULT_BYTES: usize = 8;
/// How long a question is worked on before the next task.
const SLICE: Duration = Duration::from_micros(200);
/// How long a question is worked on at all. What is left then has to be ordered.
const EFFORT_MAX: Duration = Duration::from_millis(100);
/// The approximate number of bytes of changes after which the earlier states are forgotten.
const CHANGED_BYTES_MAX: usize = 16 << 20;

/// The questions that wait, and the states that may be asked for.
pub(super) struct Answering<M> {
    queries: Arc<Queries>,
    privacy: Privacy,
    /// The questions that wait until their state exists and may be shown.
    waiting: Waiting<PendingRead, Service<M>>,
    /// The questions that have their state and wait for their turn.
    ready: VecDeque<Ready<M>>,
    /// An estimate of the bytes that only the earlier states keep in memory.
    changed_bytes: usize,
    /// The memory that the newest state takes.
    state_bytes: usize,
    /// By how much the last work on a question has exceeded its slice, less the time that tasks have had since.
    owed_to_tasks: Duration,
}

/// A question, and the state that it is answered from.
struct Ready<M> {
    question: PendingRead,
    seq: Seq,
    state: Service<M>,
    /// Made when the work begins, because that may read the disk, which can fail.
    reading: Option<Reading<M>>,
    results: Vec<Shown>,
    /// Bytes that further results may have.
    bytes_left: usize,
    effort: Duration,
}

impl<M: StateMachine> Answering<M> {
    /// For a service that has executed everything up to `executed`.
    pub(super) fn new(queries: Arc<Queries>, privacy: Privacy, executed: Seq) -> Self {
        Self {
            queries,
            privacy,
            waiting: Waiting::new(executed),
            ready: VecDeque::new(),
            changed_bytes: 0,
            state_bytes: 0,
            owed_to_tasks: Duration::ZERO,
        }
    }

    /// A question has come.
    pub(super) fn take(&mut self, question: PendingRead, service: &Service<M>) {
        let need = question.need;
        self.waiting.add(question, need, service);
        self.go_through();
    }

    /// The service has executed everything up to `executed`, and nothing further. The last batch and its results, which
    /// the sessions keep, had `batch_bytes` bytes.
    pub(super) fn advance(&mut self, executed: Seq, service: &Service<M>, batch_bytes: usize) {
        self.waiting.advance(executed, service);
        self.go_through();
        let before = std::mem::replace(&mut self.state_bytes, service.seal().map().memory_bytes());
        self.changed_bytes += batch_bytes.max(before.abs_diff(self.state_bytes));
        if self.changed_bytes > CHANGED_BYTES_MAX {
            self.changed_bytes = 0;
            self.waiting.forget_earlier();
        }
    }

    /// The state of the service was replaced by another one.
    pub(super) fn replace(&mut self, executed: Seq, service: &Service<M>) {
        self.waiting.replace(executed, service);
        self.go_through();
    }

    /// Finds a state for each question that waits, if there is one that may be shown, and refuses those that have
    /// waited for too long.
    pub(super) fn go_through(&mut self) {
        if self.waiting.deadline().is_none() {
            return;
        }
        for (question, state) in self.waiting.take_ready(self.queries.shown(true), self.queries.now()) {
            match state {
                Some((seq, state)) => self.ready.push_back(Ready::new(question, seq, state)),
                None => question.answer(None),
            }
        }
        // The call above had to announce waiting reads before it looked. If none is left, wake-ups can stop again.
        self.queries.shown(self.waiting.deadline().is_some());
    }

    /// For how long there is nothing to do unless a task or a question comes. None if that may be for ever.
    pub(super) fn idle_for(&self) -> Option<Duration> {
        let left = self.waiting.deadline().map(|deadline| deadline.saturating_sub(self.queries.now()));
        if self.ready.is_empty() { left } else { Some(Duration::ZERO) }
    }

    /// Tasks have taken this long, and further ones may be waiting. Goes on once the tasks have had their share.
    pub(super) fn go_on_after_tasks(&mut self, took: Duration) -> Result<(), CheckpointError> {
        self.owed_to_tasks = self.owed_to_tasks.saturating_sub(took);
        if self.owed_to_tasks.is_zero() { self.go_on() } else { Ok(()) }
    }

    /// Refuses the questions whose time is over, and works on the next one for a moment.
    pub(super) fn go_on(&mut self) -> Result<(), CheckpointError> {
        if self.idle_for() != Some(Duration::ZERO) {
            return Ok(());
        }
        let now = self.queries.now();
        if self.waiting.deadline().is_some_and(|deadline| deadline <= now) {
            self.go_through();
        }
        // A question that has some results already is finished instead, which `EFFORT_MAX` keeps short.
        let is_late = |ready: &Ready<_>| ready.results.is_empty() && ready.question.need.deadline <= now;
        while self.ready.front().is_some_and(is_late)
            && let Some(late) = self.ready.pop_front()
        {
            late.question.answer(None);
        }
        let Some(ready) = self.ready.front_mut() else { return Ok(()) };
        let begun = Instant::now();
        let is_complete = try_read(|| ready.go_on(self.privacy))?;
        self.owed_to_tasks = begun.elapsed().saturating_sub(SLICE);
        if !is_complete {
            return Ok(());
        }
        let Some(Ready { question, seq, results, .. }) = self.ready.pop_front() else { return Ok(()) };
        let client = question.client;
        question.answer(Some(Seen { seq, results }));
        // Another client comes next, so that one with many questions cannot keep the others waiting.
        if let Some(other) = self.ready.iter().position(|ready| ready.question.client != client) {
            self.ready.rotate_left(other);
        }
        Ok(())
    }
}

impl<M: StateMachine> Ready<M> {
    fn new(question: PendingRead, seq: Seq, state: Service<M>) -> Self {
        let bytes_left = MAX_RESULT_BYTES - RESULT_BYTES * question.query.operations.len();
        Self { question, seq, state, reading: None, results: Vec::new(), bytes_left, effort: Duration::ZERO }
    }

    /// Executes some operations. Returns whether they were the last ones.
    fn go_on(&mut self, privacy: Privacy) -> bool {
        let begun = Instant::now();
        while let Some(operation) = self.question.query.operations.get(self.results.len()) {
            let effort = begun.elapsed();
            if effort >= SLICE {
                self.effort += effort;
                return false;
            }
            let is_within = self.bytes_left > 0 && self.effort < EFFORT_MAX;
            let reading = self.reading.get_or_insert_with(|| self.state.reading(self.question.client, self.seq));
            let result = is_within.then(|| privacy.read(reading, operation));
            let shown = result.flatten().map_or(Shown::Nothing, |result| self.show(result));
            self.results.push(shown);
        }
        true
    }

    /// Long results go whole if this replica is to send them. All results together are bounded, whole or not: after one
    /// that does not fit beside the others there are none.
    fn show(&mut self, result: Bytes) -> Shown {
        if result.len() > self.bytes_left {
            self.bytes_left = 0;
            return Shown::Nothing;
        }
        self.bytes_left -= result.len();
        let is_whole = result.len() <= SHORT_RESULT || self.question.query.replier.includes(self.question.id);
        if is_whole { Shown::Whole(result) } else { Shown::Digest(Shown::digest_of(&result)) }
    }
}

#[cfg(test)]
mod tests;
