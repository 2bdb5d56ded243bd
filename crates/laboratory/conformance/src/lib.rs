//! Checks that a run of PBFT's real code is a run of the specification in `spec/`.
//!
//! Each durable record of a correct replica, each task for its service, each of its answers and each belief of a client
//! becomes steps of the specification, whose guards are evaluated by [`synod_spec::Run`]. This crate only chooses the
//! steps and their arguments, and states facts about digests. It restates no rule: a wrong choice makes a guard refuse.
//! Besides, it checks three assumptions of the proof: messages wait for the log, rewritten logs lose nothing, and the
//! service is deterministic.
//!
//! The simulators feed a [`Conformance`] as things happen, and [`check_files`] feeds it the traces of real processes.

mod batches;
mod clients;
mod durable;
mod files;
mod memory;
mod new_view;
mod recovery;
mod saved;
mod states;
mod steps;
mod votes;

pub use files::{Checked, TraceError, check_files};

use bytes::Bytes;
use durable::{Item, Queue};
use std::collections::{BTreeMap, BTreeSet};
use steps::Steps;
use synod_driver::trace::Event;
use synod_kernel::codec::decode_own;
use synod_kernel::process::Record;
use synod_kernel::{Decode, Digest, Protocol, ReplicaId, Scope, Seq};
use synod_protocols::pbft::Replica;
use synod_sim::checkers::{Observation, Validator};
use synod_spec::Value;

/// One epoch of a cluster.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Setting {
    /// The cluster, the epoch and the members.
    pub scope: Scope,
    /// The protocol.
    pub protocol: Protocol,
    /// Batches from one checkpoint to the next.
    pub checkpoint_interval: u64,
    /// The last batch before the epoch.
    pub start: Seq,
    /// The replicas of which nothing is expected.
    pub faulty: BTreeSet<ReplicaId>,
}

/// Whether a step could be taken. If not, a sentence that says which guard has refused it.
type Verdict = Result<(), String>;

/// The checker of one epoch.
pub struct Conformance {
    setting: Setting,
    steps: Steps,
    /// For each replica, its events that are not steps yet.
    queues: Vec<Queue>,
    /// How many items of these queues have been taken.
    items: u64,
    votes: votes::Votes,
    states: states::States,
    /// For each replica, the batches in its log and the states on its disk.
    batches: Vec<batches::Batches>,
    disks: Vec<saved::SavedStates>,
    /// The questions that replicas have asked after a start, and the answers that they have got.
    inquiries: recovery::Inquiries,
    clients: clients::Clients,
    /// The replicas with a trace of an earlier format, which shows neither what they hear nor when they have saved an
    /// installed state.
    partly_traced: BTreeSet<ReplicaId>,
}

fn id(replica: ReplicaId) -> Value {
    replica.get().into()
}

impl Conformance {
    /// None if the specification says nothing about this setting: the protocol does not run on PBFT's code, or more
    /// replicas are faulty than the cluster tolerates.
    pub fn new(setting: Setting) -> Option<Self> {
        let members = setting.scope.membership;
        if !setting.protocol.survives_lies() || setting.faulty.len() > members.tolerated().into() {
            return None;
        }
        let mut steps = Steps::new(&members);
        for replica in members.replicas().filter(|it| !setting.faulty.contains(it)) {
            steps.give("correct", &[id(replica)]);
        }
        if setting.protocol.speculates() {
            steps.give("speculative", &[]);
        }
        let replicas = usize::from(members.size());
        let mut checker = Self {
            votes: votes::Votes::new(replicas),
            states: states::States::new(replicas, &mut steps),
            queues: (0..replicas).map(|_| Queue::default()).collect(),
            batches: vec![batches::Batches::default(); replicas],
            disks: vec![saved::SavedStates::default(); replicas],
            items: 0,
            inquiries: recovery::Inquiries::default(),
            clients: clients::Clients::default(),
            partly_traced: BTreeSet::new(),
            steps,
            setting,
        };
        for at in members.replicas() {
            checker.begin_log(at);
        }
        Some(checker)
    }

    /// Says which state the epoch begins with. Otherwise the first replica that starts is believed.
    pub fn begin_with(&mut self, state: Digest) {
        self.states.name_first(state);
    }

    /// How often each action of the specification has been taken.
    pub fn taken(&self) -> &BTreeMap<&'static str, u64> {
        self.steps.taken()
    }

    /// Takes steps for the events of a replica that count by now. An event that is refused stays the next one, and may
    /// be tried again: in the traces of real processes, what it relies on may come later.
    fn advance(&mut self, at: ReplicaId) -> Verdict {
        while let Some(item) = self.queues[at.index()].ready.pop_front() {
            match self.take(at, &item) {
                Ok(parts) => {
                    for part in parts.into_iter().rev() {
                        self.queues[at.index()].ready.push_front(part);
                    }
                    self.items += 1;
                }
                Err(sentence) => {
                    self.queues[at.index()].ready.push_front(item);
                    return Err(format!("at replica {at}, {sentence}"));
                }
            }
        }
        Ok(())
    }

    /// Takes the steps of one item, and returns the parts of it that are still to be taken. Only the last step of an
    /// item may be one that cannot be repeated.
    fn take(&mut self, at: ReplicaId, item: &Item) -> Result<Vec<Item>, String> {
        let event = match item {
            Item::Event(event) => event,
            Item::Proposal(proposal) => return self.on_prepare(at, proposal).map(|()| Vec::new()),
            Item::Premature { commanded, durable } => {
                return Err(format!(
                    "a message has left before its records were durable. It follows {commanded} commands to the log \
                     since the start, of which {durable} were durable."
                ));
            }
        };
        match event {
            Event::Append(record) => return self.on_record(at, &self.decode(record)?),
            Event::Replace(records) => {
                let records: Result<Vec<Record<Replica>>, String> = records.iter().map(|it| self.decode(it)).collect();
                self.on_rewritten_log(at, &records?)
            }
            Event::Start { seq, state, .. } => self.on_start(at, *seq, *state),
            Event::Hint { to, hint } => self.on_hint(at, to.map(ReplicaId::new), &self.decode(hint)?),
            Event::Heard { from, hint } => {
                self.decode(hint).map(|hint| self.inquiries.hear(at, &hint, ReplicaId::new(*from)))
            }
            Event::Execute { seq, batch } => self.on_execute(at, *seq, *batch),
            Event::Speculate { seq, batch } => self.on_speculate(at, *seq, *batch),
            Event::Install { seq, state } => self.on_install(at, *seq, *state),
            Event::Saved { seq, state } => self.on_saved(at, *seq, *state),
            Event::Discard(before) => self.on_discard(at, *before),
            Event::Closed(seq) => self.on_closed(at, *seq),
            Event::Reply { answer, view, history } => self.on_reply(at, answer, history.map(|it| (*view, it))),
            Event::PreparedReply { answer, view, history } => self.on_prepared_reply(at, answer, *view, *history),
            Event::Frontier(seq) => self.on_frontier(at, *seq),
            Event::Forgot => self.on_forgot(at),
            Event::RecoveryFinished => self.on_recovery_finished(at),
            Event::Durable(_) | Event::Sent(_) => Ok(()),
        }?;
        Ok(Vec::new())
    }

    fn decode<T: Decode>(&self, bytes: &Bytes) -> Result<T, String> {
        decode_own(bytes.clone(), &self.setting.scope).map_err(|why| format!("a record or a hint is malformed: {why}"))
    }

    fn is_correct(&self, replica: ReplicaId) -> bool {
        self.setting.scope.membership.contains(replica) && !self.setting.faulty.contains(&replica)
    }

    /// The number within the epoch, for a number of the cluster.
    fn in_epoch(&self, seq: Seq) -> Seq {
        seq.minus(self.setting.start.get())
    }
}

impl Validator for Conformance {
    fn observe(&mut self, observation: Observation) -> Verdict {
        match observation {
            Observation::Traced { at, .. } | Observation::Arrived { at, .. } | Observation::Shown { at, .. }
                if !self.is_correct(at) =>
            {
                Ok(())
            }
            Observation::Traced { at, event } => {
                self.queues[at.index()].push(event);
                self.advance(at)
            }
            Observation::Believed(certificate) => self.on_belief(&certificate),
            Observation::Begun(read) => self.on_read_begun(read),
            Observation::Arrived { at, read, frontier } => self.on_read_arrived(at, read, frontier),
            Observation::Shown { at, read, state, is_current, result } => {
                if is_current {
                    self.on_state_named(at, read, state)?;
                }
                result.map_or(Ok(()), |result| self.on_result_shown(at, read, state, &result))
            }
            Observation::Returned { read, floor, result } => self.on_read_returned(read, floor, &result),
            Observation::Linked { seq, state, signers } => self.on_link(seq, state, &signers),
        }
    }
}
