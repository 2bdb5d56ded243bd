//! A Paxos replica: its state, and `step`, the only place that looks at what kind of input came.
//!
//! Every replica is acceptor ([`super::acceptor`]), learner ([`super::learner`]) and, when it is its turn, proposer
//! ([`super::proposer`]) at once. [PAXOS-01 §3]

use super::amnesia::Amnesia;
use super::ballot::Ballot;
use super::election::Peer;
use super::message::{Accepted, Chosen, Fact, Hint, Promise, Vow, WINDOWS};
use super::rule::{Rule, Timer};
use super::transfer::Transfer;
use crate::clients::{Answers, Backlog};
use crate::config::Config;
use crate::decisions::Decisions;
use alloc::collections::{BTreeMap, BTreeSet};
use alloc::string::ToString;
use alloc::vec::Vec;
use core::convert::Infallible;
use synod_kernel::frame::Frame;
use synod_kernel::process::Memory;
use synod_kernel::{
    Batch, Completion, Digest, Input, Message, Outbox, Process, ReplicaId, ReplicaState, RequestKey, Seq, Status,
    Target, View,
};

/// What is written during a step.
pub(super) type Out = Outbox<Replica>;

/// What a replica does in the highest ballot that it has heard of.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(super) enum Role {
    /// Accepts and learns.
    Follower,
    /// Owns the ballot, and collects promises. [PAXOS-01 §2.2] Phase 1
    Candidate(Candidacy),
    /// Owns the ballot, and proposes. [PAXOS-01 §2.2] Phase 2
    Leader {
        /// The last slot for which this replica has proposed a value.
        proposed: Seq,
    },
}

/// Phase 1 of one ballot, for all slots at once.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub(super) struct Candidacy {
    /// At most one for each replica, our own included.
    pub(super) promises: BTreeMap<ReplicaId, Promise>,
    /// The values that promises report and that were fetched: at most one for each slot in each promise.
    pub(super) values: BTreeMap<Digest, Batch>,
    /// Which acceptor was asked for which value. This is cleared when the questions are repeated.
    pub(super) asked: BTreeSet<(ReplicaId, Digest)>,
}

impl Candidacy {
    /// Adds a promise, in place of an earlier one of the same replica.
    pub(super) fn add_promise(&mut self, from: ReplicaId, promise: Promise) {
        self.promises.insert(from, promise);
        // Only values that a current promise reports are kept, or a peer could fill the memory by promising repeatedly.
        let accepted = self.promises.values().flat_map(|promise| &promise.accepted);
        let reported: BTreeSet<Digest> = accepted.map(|accepted| accepted.value).collect();
        self.asked.retain(|(_, value)| reported.contains(value));
        self.values.retain(|value, _| reported.contains(value));
    }
}

/// One slot of the log.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub(super) struct Slot {
    /// What this acceptor accepted last, and in which ballot. [PAXOS-01 §2.2]
    pub(super) accepted: Option<(Ballot, Batch)>,
    /// Who accepted what this replica proposed in its own ballot.
    pub(super) acceptors: BTreeSet<ReplicaId>,
    /// What is chosen, once this learner knows.
    pub(super) chosen: Option<(Chosen, Batch)>,
}

/// A Paxos replica.
#[derive(Clone, Debug, Hash)]
pub struct Replica {
    pub(super) config: Config,
    /// This acceptor accepts nothing in lower ballots. Durable before anybody hears of it.
    pub(super) promised: Option<Ballot>,
    /// How many ballots have records in the log. Only the highest is still needed.
    pub(super) ballots_in_log: usize,
    /// The last promise, which is sent again if its candidate asks again.
    pub(super) last_promise: Option<Promise>,
    /// The highest ballot that this replica has heard of.
    pub(super) latest: Option<Ballot>,
    pub(super) role: Role,
    /// The replicas with whose promises this replica has last become the leader.
    pub(super) supporters: BTreeSet<ReplicaId>,
    /// The slots of at most two windows above `checkpoint`. If the disk has lost a later checkpoint, there may be as
    /// many above the lost one, too.
    pub(super) slots: BTreeMap<Seq, Slot>,
    /// The last checkpoint that is durable here.
    pub(super) checkpoint: Seq,
    /// Up to here this acceptor has forgotten what it accepted. That is its last checkpoint, unless its disk lost that.
    pub(super) discarded: Seq,
    /// The digest of the state at `checkpoint`.
    pub(super) state: Digest,
    /// The latest decisions up to `checkpoint`, for peers that lag.
    pub(super) decisions: Decisions<Chosen>,
    /// The last batch handed to the service, without gaps.
    pub(super) learned: Seq,
    /// The last batch the service reported.
    pub(super) executed: Seq,
    /// What each peer said last: at most n.
    pub(super) peers: BTreeMap<ReplicaId, Peer>,
    /// Status intervals since the owner of the latest ballot was heard.
    pub(super) silence: u32,
    /// Consecutive status intervals in which this replica, as a leader or candidate, had work and learned nothing.
    pub(super) stalled_intervals: u32,
    /// Consecutive status intervals in which this replica learned nothing although a peer was ahead.
    pub(super) lagging_intervals: u32,
    /// `learned` when the current status interval began.
    pub(super) learned_before_interval: Seq,
    /// The exponent of the backoff. It grows with each ballot of our own, and shrinks as [`super::election`] describes.
    pub(super) attempts: u32,
    /// Status intervals in which there was a leader and nothing waited, since the backoff last shrank.
    pub(super) calm_intervals: u32,
    /// Whether a peer was asked for decisions in this status interval.
    pub(super) has_requested_decisions: bool,
    /// A peer that has more decisions than it has sent, and the last slot that it has sent.
    pub(super) more_decisions: Option<(ReplicaId, Seq)>,
    pub(super) transfer: Option<Transfer>,
    /// How often a peer has sent no piece of state in time, since this replica last learned a value.
    pub(super) transfer_timeouts: u32,
    /// For each peer for which a checkpoint is kept, the status intervals since it was sent a piece: at most n.
    pub(super) served: BTreeMap<ReplicaId, u32>,
    /// The peers for which the service is reading a piece of state.
    pub(super) reading: BTreeSet<ReplicaId>,
    /// The requests that wait. Paxos sets no timers for requests, so none is ever in `Stage::Waiting`.
    pub(super) requests: Backlog<Infallible>,
    /// The answers that clients were given.
    pub(super) answers: Answers,
    /// Whether the operator is to be told of the first batch that is executed in this ballot.
    pub(super) tells_execution: bool,
    /// Present while this replica recovers from the loss of its log.
    pub(super) amnesia: Option<Amnesia>,
}

impl Replica {
    /// A replica that has not started: its first input is `Start`.
    pub fn new(config: Config) -> Self {
        Self {
            answers: Answers::new(&config),
            config,
            promised: None,
            ballots_in_log: 0,
            last_promise: None,
            latest: None,
            role: Role::Follower,
            supporters: BTreeSet::new(),
            slots: BTreeMap::new(),
            checkpoint: Seq::default(),
            discarded: Seq::default(),
            state: Digest::ZERO,
            decisions: Decisions::default(),
            learned: Seq::default(),
            executed: Seq::default(),
            peers: BTreeMap::new(),
            silence: 0,
            stalled_intervals: 0,
            lagging_intervals: 0,
            learned_before_interval: Seq::default(),
            attempts: 0,
            calm_intervals: 0,
            has_requested_decisions: false,
            more_decisions: None,
            transfer: None,
            transfer_timeouts: 0,
            served: BTreeMap::new(),
            reading: BTreeSet::new(),
            requests: Backlog::default(),
            tells_execution: false,
            amnesia: None,
        }
    }

    /// The highest ballot that this acceptor promised to keep to.
    pub fn promised(&self) -> Option<Ballot> {
        self.promised
    }

    /// Whether this replica has a majority of promises in its ballot, and proposes.
    pub fn is_leader(&self) -> bool {
        matches!(self.role, Role::Leader { .. })
    }

    /// The replicas with whose promises this replica has last become the leader: a majority, once it has led.
    pub fn supporters(&self) -> &BTreeSet<ReplicaId> {
        &self.supporters
    }

    /// What this acceptor accepted in a slot, if it did since its last checkpoint.
    pub fn accepted(&self, seq: Seq) -> Option<Accepted> {
        let (ballot, value) = self.slots.get(&seq)?.accepted.as_ref()?;
        Some(Accepted { ballot: *ballot, seq, value: value.digest() })
    }

    /// The value that this acceptor has accepted last in a slot, in whatever ballot, if that value has this digest.
    pub(super) fn accepted_value(&self, seq: Seq, digest: Digest) -> Option<&Batch> {
        let (_, value) = self.slots.get(&seq)?.accepted.as_ref()?;
        if value.digest() == digest { Some(value) } else { None }
    }

    /// The decision in a slot above the checkpoint, if this learner knows it.
    pub(super) fn chosen(&self, seq: Seq) -> Option<&(Chosen, Batch)> {
        self.slots.get(&seq)?.chosen.as_ref()
    }

    /// Whether a slot lies in the [`WINDOWS`] windows above the checkpoint, for which this replica keeps values.
    pub(super) fn is_in_window(&self, seq: Seq) -> bool {
        let last = self.checkpoint.plus(WINDOWS as u64 * self.config.window());
        self.checkpoint < seq && seq <= last
    }

    /// The latest ballot as clients know it.
    pub(super) fn view(&self) -> View {
        self.latest.map(Ballot::view).unwrap_or_default()
    }

    /// The owner of the latest ballot, if there is one.
    pub(super) fn owner(&self) -> Option<ReplicaId> {
        self.latest.map(|ballot| ballot.owner(self.config.membership()))
    }

    fn on_vow(&mut self, from: ReplicaId, vow: Vow, out: &mut Out) {
        match vow {
            Vow::Promise(promise) => self.on_promise(from, promise, out),
            Vow::Accepted(accepted) => self.on_accepted(from, accepted, out),
        }
    }

    fn on_hint(&mut self, from: ReplicaId, hint: Hint, out: &mut Out) {
        match hint {
            // A replica that has lost its log neither promises nor accepts, because it could contradict a lost vote.
            Hint::Prepare(ballot) | Hint::Accept { ballot, .. } if self.amnesia.is_some() => {
                self.observe_ballot(ballot, out)
            }
            Hint::AskLatest { nonce } => out.hint(Target::One(from), Hint::Latest { nonce, ballot: self.latest }),
            Hint::Latest { nonce, ballot } => self.on_latest(from, nonce, ballot, out),
            Hint::Prepare(ballot) => self.on_prepare(from, ballot, out),
            Hint::Accept { ballot, seq, value } => self.on_accept(from, ballot, seq, value, out),
            Hint::Chosen(chosen) => self.on_chosen(from, chosen, out),
            Hint::Progress(progress) => self.on_progress(from, progress, out),
            Hint::Learn { after } => self.on_learn(from, after, out),
            Hint::Learned { chosen, value, more } => {
                if more {
                    self.more_decisions = Some((from, chosen.accepted.seq));
                }
                self.on_learned(chosen, value, out);
            }
            Hint::FetchValue(accepted) => self.on_fetch_value(from, accepted, out),
            Hint::Value(value) => self.on_value(value, out),
            Hint::FetchChunk { seq, range } => self.on_fetch_chunk(from, seq, range, out),
            Hint::Chunk { seq, range, chunk } => self.on_chunk(from, seq, range, chunk, out),
        }
    }

    fn on_completion(&mut self, completion: Completion, out: &mut Out) {
        match completion {
            Completion::Executed { seq, outcomes } => self.on_executed(seq, outcomes, out),
            Completion::Recalled { request, outcome } => self.on_recalled(&request, outcome, out),
            Completion::CheckpointTaken { seq, state } => self.on_checkpoint_taken(seq, state, out),
            Completion::ChunkRead { to, seq, range, chunk, .. } => self.on_chunk_read(to, seq, range, chunk, out),
            Completion::TransferBegun { seq, transfer } => self.on_transfer_progress(seq, transfer, out),
            Completion::ChunkStored { seq, transfer, .. } => self.on_transfer_progress(seq, transfer, out),
            Completion::Installed { seq, state } => self.on_installed(seq, state, out),
            // Nothing is executed before it is chosen, so nothing is ever rolled back.
            Completion::RolledBack { .. } => out.applied(Rule::IgnoreUnwanted),
        }
    }
}

impl Process for Replica {
    type Vow = Vow;
    type Fact = Fact;
    type Hint = Hint;
    type Timer = Timer;
    type Rule = Rule;
    type Settled = ();

    fn step(&mut self, input: Input<Self>, out: &mut Out) {
        match input {
            Input::Start { records, executed, state } => self.on_start(records, executed, state, out),
            Input::Deliver { from, message: Message::Vow(vow) } => self.on_vow(from, vow, out),
            Input::Deliver { from, message: Message::Hint(hint) } => self.on_hint(from, hint, out),
            Input::Request { from, request } => self.on_request(from, request, out),
            Input::Timeout(Timer::Status) => self.on_status_timeout(out),
            Input::Done(completion) => self.on_completion(completion, out),
        }
    }

    fn rule_names() -> Vec<&'static str> {
        Rule::NAMES.to_vec()
    }

    fn waiting(&self) -> BTreeSet<RequestKey> {
        self.requests.keys()
    }

    fn resume(&mut self, memory: Memory, nonce: u64) -> bool {
        self.resume_with(memory, nonce)
    }

    fn has_forgotten(&self) -> bool {
        self.amnesia.is_some()
    }

    fn frame_for(hint: &Hint) -> Frame {
        match hint {
            Hint::FetchChunk { range, .. } | Hint::Chunk { range, .. } if range.has_base() => Frame::DeltaHint,
            Hint::AskLatest { .. } | Hint::Latest { .. } => Frame::RecoveryHint,
            _ => Frame::Message,
        }
    }

    fn fill_interval(&mut self, out: &mut Out) {
        self.propose_no_ops_if_idle(out);
    }

    fn hand_over(&mut self, out: &mut Out) -> bool {
        self.transfer_leadership(out)
    }

    fn status(&self) -> Status {
        let state = match (&self.transfer, &self.role) {
            _ if self.amnesia.is_some() => ReplicaState::Recovering,
            (Some(_), _) => ReplicaState::Transfer,
            (None, Role::Candidate(_)) => ReplicaState::ViewChange,
            (None, Role::Follower) if self.misses_leader() => ReplicaState::ViewChange,
            (None, Role::Follower | Role::Leader { .. }) => ReplicaState::Normal,
        };
        Status {
            state: state.to_string(),
            view: self.view(),
            executed: self.executed,
            checkpoint: self.checkpoint,
            digest: self.state,
            pending: self.requests.count() as u64,
            accused: Vec::new(),
        }
    }
}
