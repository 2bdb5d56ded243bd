//! The reference: an independent model executes the agreed order.
//!
//! It follows the order as it becomes known. A request is valid if a client of this run submitted it. Of all requests
//! with the same key at most one takes effect: the first in the order that its session accepts. Its results are what
//! every replica and client must have been told.

use super::sessions::Sessions;
use super::{Rule, Violation};
use bytes::Bytes;
use std::collections::{BTreeMap, BTreeSet};
use synod_kernel::plain;
use synod_kernel::process::{Executed, ExecutionOutcome};
use synod_kernel::request::RequestKey;
use synod_kernel::{Batch, ClientId, Digest, Malformed, ReplicaId, Reply, Request, RequestId, Seq};
use synod_state::{Refusal, ReplyBody, Resolution};
use synod_testkit::symbolic::is_invented;

/// An independent, simple implementation of the replicated service.
pub trait Model {
    /// Executes the next request of the agreed order, and returns the result of each operation.
    ///
    /// # Errors
    /// What the request shows to be wrong with the service, as a sentence. It breaks [`Rule::Results`].
    fn execute(&mut self, seq: Seq, request: &Request) -> Result<Vec<Bytes>, String>;

    /// How the last request has changed the service in a way that no real client asked for, as a sentence. It breaks
    /// [`Rule::Authority`].
    fn overreach(&mut self) -> Option<String> {
        None
    }

    /// It is `now`, in microseconds of virtual time, when the next requests are executed.
    fn pass(&mut self, _now: u64) {}

    /// What the service, or an agent that uses it, still has to do before a run may end, as a sentence. If it does not
    /// come to that, [`Rule::Liveness`] is broken.
    fn unfinished(&self) -> Option<String> {
        None
    }
}

/// A boxed model lets one instantiation of the world serve all services.
impl Model for Box<dyn Model> {
    fn execute(&mut self, seq: Seq, request: &Request) -> Result<Vec<Bytes>, String> {
        (**self).execute(seq, request)
    }

    fn overreach(&mut self) -> Option<String> {
        (**self).overreach()
    }

    fn pass(&mut self, now: u64) {
        (**self).pass(now);
    }

    fn unfinished(&self) -> Option<String> {
        (**self).unfinished()
    }
}

/// A client's number and the number of its submission. A client may sign one submission again under another key, after
/// it was proved that the request with the earlier key will never take effect.
pub type Submission = (usize, u64);

/// The checker of results, which executes the agreed order on a model of the service.
#[derive(Clone, Debug)]
pub struct Reference<M> {
    model: M,
    submitted: BTreeMap<RequestKey, BTreeMap<Digest, Submission>>,
    /// The clients whose keys corrupted replicas have. Whatever these keys sign counts as submitted.
    surrendered: BTreeSet<ClientId>,
    /// The counter from which these submissions take their numbers.
    seized: u64,
    served: BTreeMap<Submission, RequestKey>,
    /// Submissions that, as their clients were told, will never take effect.
    ruled_out: BTreeSet<Submission>,
    effects: BTreeMap<RequestKey, Effect>,
    sessions: Sessions,
    kept_out: u64,
    /// Virtual time, and the time at which the last batch of the order has taken effect.
    now: u64,
    extended_at: u64,
    /// When an honest replica first executed each batch speculatively.
    speculated_at: BTreeMap<(Seq, Digest), u64>,
}

/// The effect of a request.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Effect {
    /// The digest of the request.
    pub request: Digest,
    /// The sequence number of its batch.
    pub seq: Seq,
    /// Its position in the batch.
    pub index: usize,
    /// The result of each operation.
    pub results: Vec<Bytes>,
}

impl<M: Model> Reference<M> {
    /// The checker before anything was submitted.
    pub fn new(model: M) -> Self {
        Self {
            model,
            submitted: BTreeMap::new(),
            surrendered: BTreeSet::new(),
            seized: 0,
            served: BTreeMap::new(),
            ruled_out: BTreeSet::new(),
            effects: BTreeMap::new(),
            sessions: Sessions::default(),
            kept_out: 0,
            now: 0,
            extended_at: 0,
            speculated_at: BTreeMap::new(),
        }
    }

    /// A client signed and sent a request, for the first time or again. Returns the first submission that this same
    /// request was signed for: a client that lost its memory may sign the same request under the same key again, and is
    /// then told the outcome of the first one.
    pub fn submit(&mut self, submission: Submission, request: &Request) -> Submission {
        *self.submitted.entry(request.key()).or_default().entry(request.digest()).or_insert(submission)
    }

    /// The adversary has the key of this client.
    pub fn surrender(&mut self, client: ClientId) {
        self.surrendered.insert(client);
    }

    /// A client learns that its submission was not sent: it must not take effect, now or later.
    ///
    /// # Errors
    /// If it took effect.
    pub fn rule_out(&mut self, submission: Submission) -> Result<(), Violation> {
        self.ruled_out.insert(submission);
        self.served.get(&submission).map_or(Ok(()), |key| Err(unexpected(key)))
    }

    /// The order grew by a batch. Returns how many of its requests had been executed before.
    ///
    /// # Errors
    /// If it contains a request that nobody submitted, or if a submission takes effect twice, or although its client
    /// was told that it does not; and if the model finds something wrong with the service.
    pub fn extend(&mut self, seq: Seq, batch: &Batch) -> Result<u64, Violation> {
        let begun = self.speculated_at.remove(&(seq, batch.digest())).unwrap_or(self.now);
        self.extended_at = self.extended_at.max(begun);
        self.model.pass(self.extended_at);
        let mut repetitions = 0;
        for (index, request) in batch.requests().iter().enumerate() {
            let key = request.key();
            if self.surrendered.contains(&key.client) || is_invented(key.client) {
                self.seized += 1;
                self.submit((usize::MAX, self.seized), request);
            }
            let Some(&submission) = self.submitted.get(&key).and_then(|bodies| bodies.get(&request.digest())) else {
                let sentence = format!("{request:?} was executed at {seq}, and no client submitted it");
                return Err(Violation::of(Rule::Validity, sentence));
            };
            if self.effects.contains_key(&key) {
                repetitions += 1;
                continue;
            }
            if !self.sessions.admit(&key) {
                self.kept_out += 1;
                continue;
            }
            if let Some(earlier) = self.served.insert(submission, key) {
                let sentence = format!("{key:?} takes effect at {seq}, and the same submission did as {earlier:?}");
                return Err(Violation::of(Rule::Validity, sentence));
            }
            if self.ruled_out.contains(&submission) {
                return Err(unexpected(&key));
            }
            let results = self.model.execute(seq, request);
            let results = results.map_err(|sentence| Violation::of(Rule::Results, sentence))?;
            if let Some(sentence) = self.model.overreach() {
                return Err(Violation::of(Rule::Authority, sentence));
            }
            self.sessions.record(&key, seq, &results);
            self.effects.insert(key, Effect { request: request.digest(), seq, index, results });
        }
        Ok(repetitions)
    }

    /// Advances virtual time to `now`, in microseconds.
    pub fn pass(&mut self, now: u64) {
        self.now = now;
    }

    /// An honest replica executes a batch speculatively. Clients may act on its results long before it is committed, so
    /// the model dates the batch from this moment.
    pub fn speculated(&mut self, seq: Seq, batch: Digest, now: u64) {
        self.speculated_at.entry((seq, batch)).or_insert(now);
    }

    /// How many requests of the order were signed with the keys of corrupted replicas.
    pub fn seized(&self) -> u64 {
        self.seized
    }

    /// What the service still has to do before the run may end.
    pub fn unfinished(&self) -> Option<String> {
        self.model.unfinished()
    }

    /// How many requests were ordered but not accepted by their sessions.
    pub fn kept_out(&self) -> u64 {
        self.kept_out
    }

    /// How many submissions of clients with this number or a higher one took effect.
    pub fn effects_from(&self, client: usize) -> u64 {
        self.served.range((client, 0)..).count() as u64
    }

    /// The sequence number of a submission in the agreed order, if it has one.
    pub fn seq_of(&self, submission: &Submission) -> Option<Seq> {
        self.served.get(submission).and_then(|key| self.effects.get(key)).map(|effect| effect.seq)
    }

    /// The effect of this request in the agreed order.
    pub fn effect(&self, key: &RequestKey) -> Option<&Effect> {
        self.effects.get(key)
    }

    /// An honest replica reports the outcomes of a batch.
    ///
    /// # Errors
    /// If an outcome is missing, took effect elsewhere, or is not what the model says.
    pub fn check(&self, at: ReplicaId, seq: Seq, batch: &Batch, outcomes: &[Executed]) -> Result<(), Violation> {
        let asked: Vec<RequestKey> = batch.requests().iter().map(Request::key).collect();
        if !outcomes.iter().map(|outcome| outcome.request).eq(asked.iter().copied()) {
            let sentence = format!("replica {at} reported outcomes at {seq} that are not those of {batch:?}");
            return Err(Violation::of(Rule::Results, sentence));
        }
        for (index, (outcome, request)) in outcomes.iter().zip(batch.requests()).enumerate() {
            if resolution(outcome).is_ok_and(|resolution| resolution.request != request.digest()) {
                let sentence = format!("replica {at} answers another request than {request:?} at {seq}");
                return Err(Violation::of(Rule::Results, sentence));
            }
            let effect = self.effects.get(&outcome.request);
            let is_effect = effect.is_some_and(|effect| (effect.seq, effect.index) == (seq, index));
            // A request that never took effect was not accepted by its session: there is no other reason, as the order
            // is known up to here.
            let is_kept_out = effect.is_none() && matches!(body(outcome), Ok(ReplyBody::Refused(_)));
            if is_effect {
                self.check_effect(at, outcome)?;
            } else if !is_kept_out {
                self.check_repetition(at, outcome)?;
            }
            if is_effect != (outcome.fate == ExecutionOutcome::Executed) {
                let sentence = format!("replica {at} counts {:?} as {:?} at {seq}", outcome.request, outcome.fate);
                return Err(Violation::of(Rule::Results, sentence));
            }
        }
        Ok(())
    }

    /// An honest replica reports the outcome of a request that was executed before, if it still knows it.
    ///
    /// # Errors
    /// As for [`Reference::check`].
    pub fn check_repetition(&self, at: ReplicaId, outcome: &Executed) -> Result<(), Violation> {
        let key = &outcome.request;
        let (Some(effect), Ok(Resolution { request, body })) = (self.effects.get(key), resolution(outcome)) else {
            return self.check_effect(at, outcome);
        };
        let wrong = match body {
            ReplyBody::Refused(Refusal::ResultForgotten { seq }) if !self.may_forget(key, seq) => {
                "has forgotten, although there is space, the results of"
            }
            ReplyBody::Refused(Refusal::DifferentBody) if effect.request == request => "takes for another request",
            ReplyBody::Refused(_) => return Ok(()),
            ReplyBody::Executed(_) if effect.request != request => "gives the results of another request with the key",
            ReplyBody::Executed(_) => return self.check_effect(at, outcome),
        };
        Err(Violation::of(Rule::Results, format!("replica {at} {wrong} {key:?}")))
    }

    /// Whether a reply is one that no honest replica would send, as far as the order is known.
    pub fn contradicts(&self, from: ReplicaId, reply: &Reply) -> bool {
        let answer = reply.answer();
        let Some(result) = reply.result() else { return false };
        if !self.effects.contains_key(&answer.request) {
            return false;
        }
        let outcome = Executed {
            request: answer.request,
            fate: ExecutionOutcome::Repeated,
            seq: answer.seq,
            result: result.clone(),
            floor: RequestId::default(),
        };
        self.check_repetition(from, &outcome).is_err()
    }

    /// Whether a request took effect at this sequence number, and replicas may have forgotten its results.
    fn may_forget(&self, key: &RequestKey, seq: Seq) -> bool {
        self.effects.get(key).is_some_and(|effect| effect.seq == seq) && self.sessions.may_forget(key)
    }

    /// Whether a submission took effect at this sequence number, and replicas may have forgotten its results.
    pub fn may_have_forgotten(&self, submission: &Submission, seq: Seq) -> bool {
        self.served.get(submission).is_some_and(|key| self.may_forget(key, seq))
    }

    /// An honest replica refuses a request for good, without it having been ordered.
    ///
    /// # Errors
    /// If the outcome is not such a refusal.
    pub fn check_refusal(&self, at: ReplicaId, outcome: &Executed) -> Result<(), Violation> {
        match body(outcome) {
            Ok(ReplyBody::Refused(refusal)) if refusal.is_final() && outcome.seq == Seq::default() => Ok(()),
            other => {
                let sentence = format!("replica {at} refuses {:?} with {other:?}", outcome.request);
                Err(Violation::of(Rule::Results, sentence))
            }
        }
    }

    fn check_effect(&self, at: ReplicaId, outcome: &Executed) -> Result<(), Violation> {
        let key = outcome.request;
        let Some(effect) = self.effects.get(&key) else {
            let sentence = format!("replica {at} knows an outcome of {key:?}, which is nowhere in the agreed order");
            return Err(Violation::of(Rule::Results, sentence));
        };
        if effect.seq != outcome.seq {
            let here = outcome.seq;
            let there = effect.seq;
            let sentence =
                format!("for replica {at} {key:?} took effect at {here}, and in the agreed order at {there}");
            return Err(Violation::of(Rule::Validity, sentence));
        }
        match body(outcome) {
            Ok(ReplyBody::Executed(results)) if results == effect.results => Ok(()),
            other => {
                let expected = &effect.results;
                let sentence = format!("replica {at} answers {key:?} with {other:?}; the model has {expected:?}");
                Err(Violation::of(Rule::Results, sentence))
            }
        }
    }
}

fn unexpected(key: &RequestKey) -> Violation {
    Violation::of(Rule::Validity, format!("{key:?} takes effect, and its client was told that it was not sent"))
}

fn resolution(outcome: &Executed) -> Result<Resolution, Malformed> {
    plain::decode(outcome.result.clone())
}

fn body(outcome: &Executed) -> Result<ReplyBody, Malformed> {
    resolution(outcome).map(|resolution| resolution.body)
}

#[cfg(test)]
mod tests;
