//! A PBFT replica: the pieces of its state, and `step`, the only place that looks at what kind of input came.
//!
//! The fields of each piece are private to its module. The rules of the protocol are methods of [`Replica`], in the
//! module that the paper's section has, and use the pieces through their methods.

use super::catch_up::amnesia::Past;
use super::catch_up::help::Help;
use super::catch_up::history::History;
use super::catch_up::old_copy::{LatestVotes, RollbackCheck};
use super::catch_up::pieces::{Piece, Pieces};
use super::catch_up::progress::Peers;
use super::catch_up::transfer::StateTransfer;
use super::checkpoints::votes::Checkpoints;
use super::clients::requests::Requests;
use super::config::Config;
use super::evidence::Accusations;
use super::message::{Fact, Hint, Vow};
use super::normal::batches::Batches;
use super::normal::bytes::WindowBytes;
use super::normal::collector::Collector;
use super::normal::early::EarlyVotes;
use super::normal::execution::Execution;
use super::normal::gathering::Gathering;
use super::normal::slots::Slots;
use super::normal::throttle::Throttle;
use super::rule::{Rule, Timer};
use super::speculation::answer::Speculation;
use super::speculation::vote::Rounds;
use super::stale::Settled;
use super::view_change::justified::JustifiedViewChanges;
use super::view_change::monitor::PrimaryMonitor;
use super::view_change::round_trips::RoundTrips;
use super::view_change::suspicion::Suspicions;
use super::view_change::view::{CurrentView, Mode};
use crate::clients::Answers;
use alloc::collections::BTreeSet;
use alloc::string::ToString;
use alloc::vec::Vec;
use core::time::Duration;
use synod_kernel::allowance::UsedUp;
use synod_kernel::frame::Frame;
use synod_kernel::process::{Memory, Time};
use synod_kernel::{
    Certificate, Completion, Digest, Encode, Input, Message, Outbox, Process, ReplicaId, ReplicaState, RequestKey, Seq,
    Status, View,
};

/// What is written during a step.
pub(crate) type Out = Outbox<Replica>;

/// A PBFT replica.
#[derive(Clone, Debug, Hash)]
pub struct Replica {
    pub(crate) config: Config,
    /// The view that the replica is in, or wants to be in.
    pub(super) view: CurrentView,
    /// Votes between the watermarks.
    pub(super) slots: Slots,
    /// The batches that the votes name.
    pub(super) batches: Batches,
    /// How many bytes of batches the replica has ordered, and which batches have to wait.
    pub(super) bytes: WindowBytes,
    /// Votes for later views.
    pub(super) early_votes: EarlyVotes,
    /// Whom the next proposal waits for.
    pub(super) gathering: Gathering,
    /// How far the service is.
    pub(super) execution: Execution,
    /// What the service has executed speculatively, beyond the committed batches.
    pub(super) speculation: Speculation,
    /// When the primary asks for votes on what it has offered.
    pub(super) rounds: Rounds,
    /// Who gets votes although there is a collector.
    pub(super) collector: Collector,
    /// CHECKPOINT messages, and our own states.
    pub(super) checkpoints: Checkpoints,
    /// Who suspects the primary of this view.
    pub(super) suspicions: Suspicions,
    /// VIEW-CHANGE messages.
    pub(super) view_changes: JustifiedViewChanges,
    /// Whom the next primary has asked for which batch in this status interval: at most a window for each replica.
    pub(super) asked_for_new_view: BTreeSet<(ReplicaId, Digest)>,
    /// The times that the replica's driver has measured.
    pub(super) time: Time,
    /// Whether the primary keeps anything waiting for too long.
    pub(super) monitor: PrimaryMonitor,
    /// How fast the other replicas answer.
    pub(super) round_trips: RoundTrips,
    /// How much a slow service is given at a time.
    pub(super) throttle: Throttle,
    /// What clients wait for.
    pub(super) requests: Requests,
    /// What they were answered.
    pub(super) answers: Answers,
    /// How far the others are.
    pub(super) peers: Peers,
    /// What peers that lag were given.
    pub(super) help: Help,
    /// Which pieces of state they were given, and wait for.
    pub(super) pieces: Pieces,
    /// Decisions below the watermarks, within a bound.
    pub(super) history: History,
    /// The state that is being fetched.
    pub(super) transfer: StateTransfer,
    /// Against faulty replicas.
    pub(super) evidence: Accusations,
    /// Whether the replica may have forgotten votes, and how far it has recovered.
    pub(super) past: Past,
    /// The check whether the log is an older copy, for as long as the peers' answers count.
    pub(super) rollback_check: Option<RollbackCheck>,
    /// The latest vote of each peer, which shows that peer if its log is an older copy.
    pub(super) latest_votes: LatestVotes,
}

impl Replica {
    /// A replica that has not started: its first input is `Start`.
    pub fn new(config: Config) -> Self {
        Self {
            view: CurrentView::default(),
            slots: Slots::new(config.window()),
            batches: Batches::default(),
            bytes: WindowBytes::default(),
            early_votes: EarlyVotes::default(),
            gathering: Gathering::default(),
            execution: Execution::default(),
            speculation: Speculation::default(),
            rounds: Rounds::default(),
            collector: Collector::default(),
            checkpoints: Checkpoints::default(),
            suspicions: Suspicions::default(),
            view_changes: JustifiedViewChanges::default(),
            asked_for_new_view: BTreeSet::new(),
            time: Time::default(),
            monitor: PrimaryMonitor::new(config.monitor_terms()),
            round_trips: RoundTrips::default(),
            throttle: Throttle::default(),
            requests: Requests::new(&config),
            answers: Answers::new(&config),
            peers: Peers::default(),
            help: Help::default(),
            pieces: Pieces::new(config.membership()),
            history: History::default(),
            transfer: StateTransfer::default(),
            evidence: Accusations::default(),
            past: Past::default(),
            rollback_check: None,
            latest_votes: LatestVotes::default(),
            config,
        }
    }

    /// The view this replica is in or wants to be in.
    pub fn view(&self) -> View {
        self.view.number()
    }

    /// Whether this replica has entered its view, and so votes in it.
    pub(super) fn is_active(&self) -> bool {
        self.view.mode() == Mode::Normal
    }

    pub(super) fn is_active_primary(&self) -> bool {
        self.is_active() && self.config.is_primary(self.view())
    }

    /// How long a request, or the next view, may take by now. [PBFT-OSDI99 §4.5.2]
    pub(super) fn view_timeout(&self) -> Duration {
        self.config.view_timeout(self.view.attempts())
    }

    /// Nothing at or below this number is voted on in this view. It is h, or min-s of the NEW-VIEW message if that is
    /// higher. The batches up to min-s are decided, and O does not say which they are. A replica that has not reached
    /// min-s could not tell if a faulty primary proposed another batch there. [PBFT-OSDI99 §4.4]
    pub(super) fn floor(&self) -> Seq {
        self.view.min_s().max(self.slots.low())
    }

    fn on_vow(&mut self, from: ReplicaId, vow: Vow, out: &mut Out) {
        // A replica sends only its own vows. Statements of others travel in hints and certificates.
        if vow.signer() != from {
            out.applied(Rule::IgnoreRelayed);
            return;
        }
        // This comes before the checks of the view and the window. A vote that no longer counts here can still show its
        // author that its log is an old copy.
        self.latest_votes.note(&vow);
        match vow {
            Vow::PrePrepare(_) | Vow::Prepare(_) | Vow::Commit(_) => self.on_vote(vow, out),
            Vow::Checkpoint(vote) => self.on_checkpoint(vote, out),
            Vow::ViewChange(justified) => self.on_view_change(justified, out),
            Vow::NewView(message) => self.on_new_view(message, out),
        }
    }

    fn on_hint(&mut self, from: ReplicaId, hint: Hint, out: &mut Out) {
        match hint {
            Hint::Progress(progress) => self.on_progress(from, progress, out),
            Hint::Proposal(vote) => self.on_shown_proposal(from, vote, out),
            Hint::Fetch(digest) => self.on_fetch(from, digest, out),
            Hint::Body(batch) => self.on_batch(batch, out),
            Hint::Decided { certificate, batch, more } => {
                let helper = if more { Some(from) } else { None };
                self.on_decided(certificate.into(), batch, helper, out);
            }
            Hint::DecidedInRound { proof, batch, more } => {
                let helper = if more { Some(from) } else { None };
                self.on_decided(proof, batch, helper, out);
            }
            Hint::Offer { view, seq, batch } => self.on_offer(from, view, seq, batch, out),
            Hint::Round { vote, round } => self.on_round(&vote, round, out),
            Hint::Prepares(certificate) => self.on_collected(&certificate, Vow::Prepare, out),
            Hint::Commits(certificate) => self.on_collected(&certificate, Vow::Commit, out),
            Hint::Bypass => self.collector.bypass_for(from),
            Hint::Stable(certificate) => self.learn_stable(certificate, out),
            Hint::NewView(message) => self.on_new_view(message, out),
            Hint::Suspect(vote) => self.on_suspect(vote, out),
            Hint::Evidence(evidence) => self.evidence.on_evidence(&evidence, out),
            Hint::FetchChunk { seq, range } => self.on_fetch_chunk(from, seq, range, out),
            Hint::Chunk { seq, range, chunk } => self.on_chunk(from, seq, range, chunk, out),
            Hint::Accepted { nonce, accepted } => self.on_accepted(from, nonce, &accepted, out),
            Hint::Inquiry(inquiry) => self.on_inquiry(from, inquiry, out),
            Hint::Ping(ping) => self.on_ping(from, ping, out),
            Hint::Pong { ping, sync } => self.on_pong(from, ping, sync),
        }
    }

    fn on_timeout(&mut self, timer: Timer, out: &mut Out) {
        match timer {
            Timer::Request(key, view) => self.on_request_timeout(key, view, out),
            Timer::NewView(view) => self.on_new_view_timeout(view, out),
            Timer::Status => self.on_status_timeout(out),
            Timer::Piece(seq, peer) => self.on_piece_timeout(seq, peer, out),
            Timer::Gather => self.on_gather_timeout(out),
            Timer::Round => self.on_round_timeout(out),
            Timer::Transfer(seq) => self.on_transfer_timeout(seq, out),
        }
    }

    fn on_completion(&mut self, completion: Completion, out: &mut Out) {
        match completion {
            Completion::Executed { seq, outcomes } => self.on_executed(seq, outcomes, out),
            Completion::Recalled { request, outcome } => self.on_recalled(&request, outcome, out),
            Completion::CheckpointTaken { seq, state } => self.on_checkpoint_taken(seq, state, out),
            Completion::ChunkRead { to, seq, range, chunk, state_bytes, full_bytes } => {
                self.on_chunk_read(to, Piece { seq, range, chunk, state_bytes, full_bytes }, out);
            }
            Completion::TransferBegun { seq, transfer } => self.on_transfer_begun(seq, transfer, out),
            Completion::ChunkStored { from, seq, range, transfer } => {
                self.on_chunk_stored(from, seq, range, transfer, out);
            }
            Completion::Installed { seq, state } => self.on_installed(seq, state, out),
            // Speculative states are kept apart, so this protocol never asks for a rollback.
            Completion::RolledBack { .. } => out.applied(Rule::IgnoreUnwanted),
        }
    }

    /// What the replica is doing, for its status.
    fn state(&self) -> ReplicaState {
        if self.is_checking_log() {
            return ReplicaState::Starting;
        }
        if self.past.is_forgotten() {
            return ReplicaState::Recovering;
        }
        match self.view.mode() {
            Mode::Normal if self.transfer.is_in_progress() => ReplicaState::Transfer,
            Mode::Normal if self.is_catching_up() => ReplicaState::CatchingUp,
            Mode::Normal => ReplicaState::Normal,
            Mode::ViewChange(_) if self.transfer.is_in_progress() => ReplicaState::TransferAndViewChange,
            Mode::ViewChange(_) => ReplicaState::ViewChange,
        }
    }
}

impl Process for Replica {
    type Vow = Vow;
    type Fact = Fact;
    type Hint = Hint;
    type Timer = Timer;
    type Rule = Rule;
    type Settled = Settled;

    fn step(&mut self, input: Input<Self>, out: &mut Out) {
        match input {
            Input::Start { records, executed, state } => self.on_start(records, executed, state, out),
            // The log may be an old copy, so a vote that is cast now could contradict one that the log lacks.
            other if self.is_checking_log() => self.step_while_checking_log(other, out),
            Input::Deliver { from, message: Message::Vow(vow) } => self.on_vow(from, vow, out),
            Input::Deliver { from, message: Message::Hint(hint) } => self.on_hint(from, hint, out),
            Input::Request { from, request } => self.on_request(from, request, out),
            Input::Timeout(timer) => self.on_timeout(timer, out),
            Input::Done(completion) => self.on_completion(completion, out),
        }
        // Many kinds of input can enable the following rules, so they are tried after each one.
        self.keep_within_bounds(out);
        self.try_finish_recovery(out);
        self.observe_position();
        // This comes last, because it reads the vows among all effects of the step.
        self.note_signed(out);
    }

    fn set_time(&mut self, time: Time) {
        self.pass_time(time);
    }

    fn resume(&mut self, memory: Memory, nonce: u64) -> bool {
        self.resume_with(memory, nonce)
    }

    fn has_forgotten(&self) -> bool {
        self.past.is_forgotten()
    }

    fn frame_for(hint: &Hint) -> Frame {
        match hint {
            Hint::FetchChunk { range, .. } | Hint::Chunk { range, .. } if range.has_base() => Frame::DeltaHint,
            Hint::Accepted { .. } => Frame::AcceptedHint,
            Hint::Ping(_) | Hint::Pong { .. } => Frame::PingHint,
            Hint::Inquiry(_) => Frame::RecoveryHint,
            _ => Frame::Message,
        }
    }

    fn is_traced(hint: &Hint) -> bool {
        matches!(hint, Hint::Suspect(_) | Hint::Inquiry(_))
    }

    fn rule_names() -> Vec<&'static str> {
        Rule::NAMES.to_vec()
    }

    fn evidence_against(&self, culprit: ReplicaId) -> Option<Vec<u8>> {
        self.evidence().find(|evidence| evidence.culprit() == culprit).map(Encode::to_bytes)
    }

    fn status(&self) -> Status {
        let stable = self.slots.stable().map(Certificate::statement);
        Status {
            state: self.state().to_string(),
            view: self.view(),
            executed: self.execution.executed(),
            checkpoint: self.slots.low(),
            digest: stable.map_or(Digest::ZERO, |stable| stable.state),
            pending: self.requests.waiting() as u64,
            accused: self.evidence.accused().collect(),
        }
    }

    fn waiting(&self) -> BTreeSet<RequestKey> {
        self.requests.keys()
    }

    fn frontier(&self) -> Option<Seq> {
        self.prepared_up_to()
    }

    fn used_up(&self) -> Vec<UsedUp> {
        self.used_up_allowances()
    }

    fn can_hurry(&self) -> bool {
        self.puts_round_off()
    }

    fn hurry(&mut self, out: &mut Out) {
        if self.puts_round_off() {
            self.hurry_round(out);
            self.note_signed(out);
        }
    }

    fn fill_interval(&mut self, out: &mut Out) {
        if !self.is_checking_log() {
            self.propose_null_if_idle(out);
            self.note_signed(out);
        }
    }

    fn hand_over(&mut self, out: &mut Out) -> bool {
        let is_done = self.transfer_leadership(out);
        self.note_signed(out);
        is_done
    }

    fn settled(&self) -> Settled {
        self.stale_filter()
    }

    fn is_needless(message: &Message<Self>, settled: &Settled) -> bool {
        settled.covers(message)
    }
}
