//! One honest replica of a small world with its log, timers and service, and the effect of an input on it.

use super::plan::Plan;
use crate::panics;
use std::collections::{BTreeMap, BTreeSet};
use std::hash::{Hash, Hasher};
use synod_kernel::process::{
    Binding, Completion, Effect, Executed, ExecutionOutcome, Input, Process, Question, Recalled, Record, Task,
};
use synod_kernel::process::{Message, Outbox, Target};
use synod_kernel::{Batch, Digest, ReplicaId, Request, RequestId, RequestKey, Seq, View};

/// Inputs that follow from one input, at most: more would mean that the process keeps itself busy forever.
const COMPLETIONS_MAX: usize = 64;

/// A replica, its log, its timers and its service.
#[derive(Clone, Debug)]
pub(super) struct Local<P: Process> {
    process: P,
    records: Vec<Record<P>>,
    /// Timers that are armed.
    pub(super) armed: BTreeSet<P::Timer>,
    /// Timers that fired once. They do not fire again.
    fired: BTreeSet<P::Timer>,
    /// What its service has executed since it started.
    done: BTreeMap<RequestKey, Executed>,
    /// Every batch that it ever executed, for the checks.
    pub(super) executed: BTreeMap<Seq, Digest>,
    /// Every question that its vows answered, and how, for the checks.
    answers: BTreeMap<Question, Digest>,
    /// The highest view that it left for, for the checks: it may not vote in lower ones any more.
    left: View,
}

impl<P: Process> Hash for Local<P> {
    fn hash<H: Hasher>(&self, state: &mut H) {
        (&self.process, &self.records, &self.armed, &self.fired).hash(state);
        (&self.done, &self.executed, &self.answers, self.left).hash(state);
    }
}

/// The result of an input.
#[derive(Debug)]
pub(super) struct Stepped<P: Process> {
    /// The replica afterwards.
    pub(super) local: Local<P>,
    /// What it sent, and to whom.
    pub(super) said: Vec<(Target, Message<P>)>,
    /// The rules it applied.
    pub(super) rules: Vec<P::Rule>,
    /// How many effects there were that a crash can separate.
    pub(super) effects: usize,
    /// The rule that an honest replica may not break and that it broke, if it did.
    pub(super) wrong: Option<String>,
}

impl<P: Process> Local<P> {
    /// A replica that starts for the first time.
    pub(super) fn boot(process: P) -> Stepped<P> {
        let empty = Self {
            process,
            records: Vec::new(),
            armed: BTreeSet::new(),
            fired: BTreeSet::new(),
            done: BTreeMap::new(),
            executed: BTreeMap::new(),
            answers: BTreeMap::new(),
            left: View::default(),
        };
        empty.step(Input::Start { records: Vec::new(), executed: Seq::default(), state: Digest::ZERO }, usize::MAX)
    }

    /// The replica after an input and the completions of its service that follow. It crashes before the effect with the
    /// number `dies_before`, if there are that many.
    pub(super) fn step(&self, input: Input<P>, dies_before: usize) -> Stepped<P> {
        let said = Vec::new();
        let mut stepped = Stepped { local: self.clone(), said, rules: Vec::new(), effects: 0, wrong: None };
        let mut inputs = vec![input];
        let mut outbox = Outbox::default();
        for _ in 0..COMPLETIONS_MAX {
            let Some(input) = inputs.pop() else { break };
            if let Input::Timeout(timer) = &input {
                stepped.local.armed.remove(timer);
                stepped.local.fired.insert(*timer);
            }
            let taken = panics::caught(|| {
                stepped.local.process.step(input, &mut outbox);
                Ok(())
            });
            if let Err(violation) = taken {
                stepped.add_violation(format!("{}: {}", violation.rule, violation.sentence));
                return stepped;
            }
            let mut completions = Vec::new();
            for effect in outbox.take() {
                if matches!(effect, Effect::Persist(_) | Effect::Send { .. }) {
                    if stepped.effects == dies_before {
                        return stepped;
                    }
                    stepped.effects += 1;
                }
                completions.extend(stepped.perform(effect));
            }
            // The service completes its tasks in the order in which it got them.
            inputs.splice(0..0, completions.into_iter().rev().map(Input::Done));
        }
        assert!(inputs.is_empty(), "a process that its own service keeps busy");
        stepped
    }

    /// The replica after a crash: `process`, started from the durable records.
    pub(super) fn reboot(&self, process: P) -> Stepped<P> {
        let records = self.records.clone();
        let down = Self { process, done: BTreeMap::new(), armed: BTreeSet::new(), ..self.clone() };
        down.step(Input::Start { records, executed: Seq::default(), state: Digest::ZERO }, usize::MAX)
    }

    /// Removes what the plan need not distinguish from the replica's state.
    pub(super) fn normalize(&mut self, plan: &impl Plan<Process = P>) {
        plan.normalize(&mut self.process);
    }

    /// The status that an operator would see.
    pub(super) fn status(&self) -> synod_kernel::process::Status {
        self.process.status()
    }

    /// The timers that may fire.
    pub(super) fn alarms<'a>(&'a self, plan: &'a impl Plan<Process = P>) -> impl Iterator<Item = P::Timer> + 'a {
        self.armed.iter().copied().filter(|timer| !self.fired.contains(timer) && plan.may_fire(*timer))
    }

    fn execute(&mut self, seq: Seq, request: &Request) -> Executed {
        let key = request.key();
        let new = Executed {
            request: key,
            fate: ExecutionOutcome::Executed,
            seq,
            result: bytes::Bytes::from_static(b"done"),
            floor: RequestId::default(),
        };
        let known = self.done.insert(key, new.clone());
        match known {
            None => new,
            Some(first) => {
                self.done.insert(key, first.clone());
                Executed { fate: ExecutionOutcome::Repeated, ..first }
            }
        }
    }
}

impl<P: Process> Stepped<P> {
    /// Performs an effect. Returns the completion of the service, if there is one.
    fn perform(&mut self, effect: Effect<P>) -> Option<Completion> {
        match effect {
            Effect::Persist(record) => {
                if !self.local.records.contains(&record) {
                    self.local.records.push(record);
                }
            }
            Effect::Compact(records) => self.local.records = records,
            Effect::Send { to, message } => {
                if let Message::Vow(vow) = &message {
                    self.check_vow(vow);
                }
                self.said.push((to, message));
            }
            Effect::Arm { timer, .. } => {
                self.local.armed.insert(timer);
            }
            Effect::Disarm(timer) => {
                self.local.armed.remove(&timer);
            }
            Effect::Ask(task) => return self.serve(task),
            Effect::Applied(rule) => self.rules.push(rule),
            // Clients send to every replica anyway, and nobody in a small world waits for an answer.
            Effect::Forward { .. } | Effect::Reply { .. } | Effect::Note(_) => {}
        }
        None
    }

    fn serve(&mut self, task: Task) -> Option<Completion> {
        match task {
            Task::Execute { seq, batch } => Some(self.execute(seq, &batch)),
            Task::Recall { request } => {
                let known = self.local.done.get(&request.key()).cloned();
                let outcome = known.map_or(Recalled::Unknown, Recalled::Executed);
                Some(Completion::Recalled { request, outcome })
            }
            // A small world ends before the first checkpoint is stable.
            Task::Seal { .. } | Task::Checkpoint { .. } | Task::Discard { .. } => None,
            Task::ReadChunk { .. } | Task::Release { .. } => None,
            Task::BeginTransfer { .. } | Task::StoreChunk { .. } | Task::EndTransfer => None,
            Task::Install { .. } | Task::Rollback { .. } | Task::Speculate { .. } => None,
        }
    }

    fn execute(&mut self, seq: Seq, batch: &Batch) -> Completion {
        let digest = batch.digest();
        let earlier = self.local.executed.insert(seq, digest);
        if earlier.is_some_and(|earlier| earlier != digest) {
            self.add_violation(format!("it executes another batch at {seq} than before it crashed"));
        }
        let outcomes = batch.requests().iter().map(|request| self.local.execute(seq, request)).collect();
        Completion::Executed { seq, outcomes }
    }

    fn check_vow(&mut self, vow: &P::Vow) {
        let question = vow.question();
        let answer = vow.answer();
        let earlier = self.local.answers.insert(question, answer);
        if earlier.is_some_and(|earlier| earlier != answer) {
            self.add_violation(format!("it contradicts itself with {vow:?}"));
        }
        if earlier.is_none() && question.view.is_some_and(|view| view < self.local.left) {
            self.add_violation(format!("it votes in a view that it left: {vow:?}"));
        }
        self.local.left = self.local.left.max(vow.leaves().unwrap_or_default());
    }

    fn add_violation(&mut self, sentence: String) {
        self.wrong.get_or_insert(sentence);
    }
}

/// What an honest replica answered to questions about sequence numbers, for counting certificates.
pub(super) fn answers<P: Process>(local: &Local<P>) -> impl Iterator<Item = (Question, Digest)> + '_ {
    let of_slots = local.answers.iter().filter(|(question, _)| question.seq.is_some());
    of_slots.map(|(question, answer)| (*question, *answer))
}

/// A sequence number at which two honest replicas executed different batches, if there is one.
pub(super) fn disagreement<P: Process>(one: &Local<P>, other: &Local<P>) -> Option<Seq> {
    one.executed
        .iter()
        .find(|(seq, digest)| other.executed.get(*seq).is_some_and(|it| it != *digest))
        .map(|(seq, _)| *seq)
}

/// Describes what a replica executed, for the text of a violation.
pub(super) fn executed<P: Process>(id: ReplicaId, local: &Local<P>) -> String {
    let batches: Vec<String> = local.executed.iter().map(|(seq, digest)| format!("{digest} at {seq}")).collect();
    if batches.is_empty() {
        format!("replica {id} executed nothing")
    } else {
        format!("replica {id} executed {}", batches.join(", "))
    }
}
