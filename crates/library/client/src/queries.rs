//! Reads that are not ordered: combines those of many callers into few questions to the replicas.
//!
//! A single read does not wait. Reads that come while a question is in flight wait for the next one, because answers
//! to a question may show a state from before they came.

use bytes::Bytes;
use std::collections::{BTreeMap, VecDeque};
use std::time::Duration;
use synod_client_logic::{Repliers, ResultWait};
use synod_kernel::request::{MAX_OPERATIONS, MAX_REQUEST_BYTES, Replier};
use synod_kernel::{Membership, ReplicaId, Seq, SessionId};
use synod_state::query::{Course, Findings, HashedResults, Query, Reading, Told};
use tokio::sync::oneshot;
use tokio::time::Instant;

/// The next question waits for the answers to the last one, but not much longer than they usually take: twice as long,
/// and at least and at most so long.
const HURRY: (Duration, Duration) = (Duration::from_millis(2), Duration::from_millis(50));
/// How long the replica that sends long results has, if the others have told their digests.
const RESULT: Duration = Duration::from_millis(50);
/// After replicas have answered from different states, reads of a client that writes are ordered for so long.
const DIFFER: Duration = Duration::from_millis(100);
/// Questions in flight, at most, and no more than there are replicas: each may have to send long results.
const QUESTIONS_MAX: usize = 8;
/// Operations that wait for the next question, and their bytes, at most. Further ones are ordered.
const WAITING_MAX: (usize, usize) = (4096, 2 * MAX_REQUEST_BYTES);
/// For how long a client has all reads ordered after the replicas have first failed to answer one.
pub const FIRST_READ_PAUSE: Duration = Duration::from_secs(1);
/// That pause, the first time and at most.
const REST: (Duration, Duration) = (FIRST_READ_PAUSE, Duration::from_secs(64));

/// What replicas have told without ordering the operation.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Found {
    /// The last batch whose effects are certainly in the result.
    pub seq: Seq,
    /// The result of the operation.
    pub result: Bytes,
}

/// Receives the result of a read, or `None` if the operation has to be ordered.
pub(super) type Caller = oneshot::Sender<Option<Found>>;

/// What a replica has [told](Told), with its results hashed.
pub(super) struct QueryAnswer {
    pub(super) number: u64,
    pub(super) at: Option<Seq>,
    pub(super) results: Option<HashedResults>,
}

/// One question, and who waits for its answers.
struct Question {
    reading: Reading,
    operations: Vec<Bytes>,
    callers: Vec<Caller>,
    begun: Instant,
    /// The first results that were told, whose digests the others mostly share.
    first: Option<HashedResults>,
    /// Who has to send long results.
    replier: ReplicaId,
    /// Since when they are all that is missing, as the time since `begun`.
    agreed: Option<Duration>,
    /// Whether the long results were late.
    is_late: bool,
}

impl Question {
    /// The question no longer waits for its replier, which pays for the time that it has waited for nothing else.
    fn end_wait(&mut self, repliers: &mut Repliers, now: Instant) {
        if let Some(agreed) = self.agreed.take() {
            let wait = ResultWait { asked: Duration::ZERO, agreed };
            repliers.charge(self.replier, wait, now.saturating_duration_since(self.begun));
        }
    }
}

/// All questions of a client.
pub(super) struct Queries {
    members: Membership,
    /// How long replicas have to answer.
    timeout: Duration,
    waiting: VecDeque<(Bytes, Caller)>,
    /// Bytes of the operations that wait.
    waiting_bytes: usize,
    repliers: Repliers,
    /// The questions in flight by their numbers, so the newest is the last.
    in_flight: BTreeMap<u64, Question>,
    asked: u64,
    /// No replica is asked before this time.
    rests_until: Option<Instant>,
    rest: Duration,
    /// How long answers take, on average.
    usual: Duration,
    /// When replicas last answered from different states, because much is written.
    differed: Option<Instant>,
}

impl Queries {
    pub(super) fn new(members: Membership, session: SessionId, timeout: Duration) -> Self {
        Self {
            members,
            timeout,
            waiting: VecDeque::new(),
            waiting_bytes: 0,
            repliers: Repliers::new(session),
            in_flight: BTreeMap::new(),
            asked: 0,
            rests_until: None,
            rest: REST.0,
            usual: Duration::ZERO,
            differed: None,
        }
    }

    /// Somebody wants to read. If this client `writes` much itself, a read costs least beside its writes.
    pub(super) fn add(&mut self, operation: Bytes, caller: Caller, writes: bool, now: Instant) {
        let rests = self.rests_until.is_some_and(|until| now < until);
        let differ = self.differed.is_some_and(|then| now < then + DIFFER);
        let bytes = self.waiting_bytes + operation.len();
        let has_capacity = self.waiting.len() < WAITING_MAX.0 && bytes <= WAITING_MAX.1;
        if rests || (writes && differ) || !has_capacity || operation.len() > MAX_REQUEST_BYTES {
            // Fails only if the caller has stopped waiting.
            let _ = caller.send(None);
        } else {
            self.waiting_bytes = bytes;
            self.waiting.push_back((operation, caller));
        }
    }

    /// The next question, if it is time for one. `connected` says how many replicas can be asked.
    pub(super) fn next(&mut self, connected: impl Fn() -> usize, now: Instant) -> Option<Query> {
        let hurries = |(_, newest): (_, &Question)| newest.begun + self.hurry() <= now;
        let is_time = self.in_flight.last_key_value().is_none_or(hurries) && self.has_capacity();
        if self.waiting.is_empty() || !is_time {
            return None;
        }
        if connected() < self.members.strong() {
            self.waiting_bytes = 0;
            // Too few replicas can answer, so the callers have their reads ordered.
            for (_, caller) in self.waiting.drain(..) {
                let _ = caller.send(None);
            }
            return None;
        }
        let mut operations = Vec::new();
        let mut callers = Vec::new();
        let mut bytes_left = MAX_REQUEST_BYTES;
        while operations.len() < MAX_OPERATIONS
            && self.waiting.front().is_some_and(|(operation, _)| operation.len() <= bytes_left)
            && let Some((operation, caller)) = self.waiting.pop_front()
        {
            bytes_left -= operation.len();
            self.waiting_bytes -= operation.len();
            operations.push(operation);
            callers.push(caller);
        }
        self.asked += 1;
        let replier = self.repliers.choose(&self.members);
        let reading = Reading::new(self.members, operations.len(), Some(replier));
        let question = Question {
            reading,
            operations: operations.clone(),
            callers,
            begun: now,
            first: None,
            replier,
            agreed: None,
            is_late: false,
        };
        self.in_flight.insert(self.asked, question);
        Some(Query { number: self.asked, at: None, replier: Replier::One(replier), operations })
    }

    /// Hashes what a replica has told.
    pub(super) fn hash(&mut self, Told { number, at, seen }: Told) -> QueryAnswer {
        let Some(question) = self.in_flight.get_mut(&number) else {
            return QueryAnswer { number, at, results: seen.map(HashedResults::new) };
        };
        let results = seen.map(|seen| HashedResults::beside(seen, question.first.as_ref()));
        if question.first.is_none() {
            question.first.clone_from(&results);
        }
        QueryAnswer { number, at, results }
    }

    /// A replica answers. Returns what has to be asked now.
    pub(super) fn hear(&mut self, from: ReplicaId, answer: QueryAnswer, now: Instant) -> Option<Query> {
        let QueryAnswer { number, at, results } = answer;
        self.repliers.hear(from);
        let question = self.in_flight.get_mut(&number)?;
        let course = question.reading.hear_hashed(from, at, results);
        self.go_on(number, course, now)
    }

    /// Returns what has to be asked for this question now.
    fn go_on(&mut self, number: u64, course: Course, now: Instant) -> Option<Query> {
        let question = self.in_flight.get_mut(&number)?;
        if course != Course::Open {
            question.end_wait(&mut self.repliers, now);
        }
        match course {
            Course::Open => {
                if question.agreed.is_none() && question.reading.agrees() {
                    question.agreed = Some(now.saturating_duration_since(question.begun));
                }
                None
            }
            Course::Ask(seq) => {
                if question.reading.differs() {
                    self.differed = Some(now);
                } else if question.reading.agrees() {
                    // Only the result is missing, so the replier has cost a second call.
                    let took = now.saturating_duration_since(question.begun);
                    let wait = ResultWait { asked: Duration::ZERO, agreed: took };
                    self.repliers.charge(question.replier, wait, 2 * took);
                }
                question.replier = self.repliers.choose(&self.members);
                let replier = Replier::One(question.replier);
                Some(Query { number, at: Some(seq), replier, operations: question.operations.clone() })
            }
            Course::Over(findings) => {
                if findings.seq.is_none() {
                    // Replicas do not answer: for a while all reads are ordered at once.
                    self.rests_until = Some(now + self.rest);
                    self.rest = (2 * self.rest).min(REST.1);
                } else {
                    self.rests_until = None;
                    self.rest = REST.0;
                    self.usual = (3 * self.usual + now.saturating_duration_since(question.begun)) / 4;
                }
                self.complete(number, findings);
                None
            }
        }
    }

    fn has_capacity(&self) -> bool {
        self.in_flight.len() < QUESTIONS_MAX.min(self.members.size().into())
    }

    fn hurry(&self) -> Duration {
        (2 * self.usual).clamp(HURRY.0, HURRY.1)
    }

    /// When [`Queries::expire`] or [`Queries::next`] has something to do.
    pub(super) fn due(&self) -> Option<Instant> {
        let oldest = self.in_flight.first_key_value().map(|(_, question)| question.begun + self.timeout);
        let late = self.in_flight.values().find(|question| !question.is_late).map(|question| question.begun + RESULT);
        let newest = self.in_flight.last_key_value().map(|(_, question)| question.begun + self.hurry());
        let waits = !self.waiting.is_empty() && self.has_capacity();
        let next = if waits { newest } else { None };
        [oldest, late, next].into_iter().flatten().min()
    }

    /// Gives up questions that are too old. Returns what has to be asked because a long result is late.
    pub(super) fn expire(&mut self, now: Instant) -> Vec<Query> {
        while let Some((&number, oldest)) = self.in_flight.first_key_value()
            && oldest.begun + self.timeout <= now
        {
            let findings = oldest.reading.give_up();
            self.go_on(number, Course::Over(findings), now);
        }
        let mut late = Vec::new();
        for (&number, question) in &mut self.in_flight {
            if !question.is_late && question.begun + RESULT <= now {
                question.is_late = true;
                late.push((number, question.reading.hurry()));
            }
        }
        late.into_iter().filter_map(|(number, course)| self.go_on(number, course, now)).collect()
    }

    fn complete(&mut self, number: u64, Findings { seq, results }: Findings) {
        let Some(question) = self.in_flight.remove(&number) else { return };
        for (caller, result) in question.callers.into_iter().zip(results) {
            let _ = caller.send(seq.zip(result).map(|(seq, result)| Found { seq, result }));
        }
    }
}

#[cfg(test)]
mod tests;
