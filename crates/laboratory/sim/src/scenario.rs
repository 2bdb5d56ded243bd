//! What a world is built from: a protocol, a service, a model of that service, and an adversary.
//!
//! The world knows none of them. A scenario says how replicas, services and operations are made; everything else about
//! a run is in its [`Options`].

use crate::agent::Agent;
use crate::checkers::{Acceptance, Account, Model, Prerequisite, Validator};
use crate::options::Options;
use crate::transcript::{Meaning, Phase};
use bytes::Bytes;
use std::fmt;
use std::sync::Arc;
use synod_driver::disk::{Demand, Intake};
use synod_kernel::descriptor::MAX_WINDOW;
use synod_kernel::process::{Binding, Completion, Message, Process, Proof, Question, Record, Shown, Status, Task};
use synod_kernel::{ClientId, Digest, Membership, ReplicaId, Request, Scope, Seq, Signer};
use synod_state::map::Snapshot;
use synod_storage::checkpoint::CheckpointError;
use synod_storage::{DiskError, ExecutorError, Failure, Identity};
use synod_testkit::adversary::{Adversary, ClientAdversary};
use synod_testkit::chooser::Chooser;
use synod_testkit::disk::MemoryDisk;

/// The times of a protocol whose replicas watch the pace of their primary, in microseconds.
#[derive(Clone, Copy, Debug)]
pub struct Timing {
    /// The time between two status checks of a replica.
    pub status_interval: u64,
    /// How long a request may wait in the first view.
    pub view_timeout: u64,
    /// How long a correct client may have to wait in a timely network, besides the work of other clients.
    pub wait_max: u64,
    /// How many batches of other clients may be executed during that wait.
    pub batches_first: u64,
    /// Whether the corrupted replicas do nothing but withhold certificates as collectors.
    pub only_withholds: bool,
}

/// What all parts of a world know.
#[derive(Clone, Debug)]
pub struct Setting {
    /// The cluster and its members.
    pub scope: Scope,
    /// The registered clients: those with a share of the load, the agents, and the lying ones.
    pub clients: Vec<ClientId>,
    /// How many of them are agents.
    pub agents: usize,
    /// The agents that run on the machine of a replica, whose keys are in its folder.
    pub hosted: Vec<(ClientId, ReplicaId)>,
    /// The options of this run.
    pub options: Options,
}

/// Makes the parts of a world. Every method is a pure function of its arguments.
pub trait Scenario {
    /// A replica.
    type Process: Process;
    /// What controls the corrupted replicas.
    type Adversary: Adversary<Self::Process>;
    /// The service behind a replica.
    type Engine: Engine;
    /// An independent implementation of what the service does.
    type Model: Model;

    /// How many sequence numbers the protocol may have in progress at once, which bounds what decodes. By default the
    /// maximum of any cluster.
    fn window(&self) -> u64 {
        MAX_WINDOW
    }

    /// A replica that has not started.
    fn process(&self, setting: &Setting, id: ReplicaId, signer: Arc<dyn Signer>) -> Self::Process;

    /// Opens the service of a replica on this disk.
    ///
    /// # Errors
    /// If the disk fails, or what it holds is refused.
    fn engine(&self, setting: &Setting, id: ReplicaId, disk: MemoryDisk) -> Result<Booted<Self::Engine>, EngineError>;

    /// The adversary.
    fn adversary(&self, setting: &Setting) -> Self::Adversary;

    /// What lying clients do. Without it they send nothing, unless the adversary uses their keys.
    fn lying_clients(&self, _: &Setting) -> Option<Box<dyn ClientAdversary>> {
        None
    }

    /// Whether each corrupted replica has the key of a lying client.
    fn colludes(&self) -> bool {
        false
    }

    /// Honest clients besides those with a share of the load, which go by what they are answered.
    fn agents(&self) -> Vec<Box<dyn Agent>> {
        Vec::new()
    }

    /// Operations that a corrupted replica would like to have executed.
    fn harmful_operations(&self) -> Vec<Bytes> {
        Vec::new()
    }

    /// The model, before anything was executed.
    fn model(&self, setting: &Setting) -> Self::Model;

    /// What follows the run in the specification of the protocol, if there is one for this setting.
    fn validator(&self, _: &Setting) -> Option<Box<dyn Validator>> {
        None
    }

    /// The certificates in what a replica sends or records.
    fn proofs(&self, shown: Shown<'_, Self::Process>) -> Vec<Proof>;

    /// The questions that a vow answers, with the answers: a replica must never answer one of them differently.
    fn promises(&self, vow: &<Self::Process as Process>::Vow) -> Vec<(Question, Digest)> {
        vec![(vow.question(), vow.answer())]
    }

    /// The value that a replica accepts with a vow, in protocols whose later proposals depend on accepted values alone.
    fn acceptance(&self, _: &<Self::Process as Process>::Vow) -> Option<Acceptance> {
        None
    }

    /// What a vow adds to, or says about, what its author has to report in a view change.
    fn account(&self, _: &<Self::Process as Process>::Vow) -> Option<Account> {
        None
    }

    /// Whether clients may ask for speculative answers.
    fn speculates(&self) -> bool {
        false
    }

    /// The same as [`Self::account`] for what only replicas that speculate record.
    fn speculative_account(&self, _: &Record<Self::Process>) -> Option<Account> {
        None
    }

    /// What was proved to have been accepted before a view began, if this is the record of its beginning.
    fn proved(&self, _: &Record<Self::Process>) -> Option<Vec<Acceptance>> {
        None
    }

    /// Whether a replica that starts asks the others if its log is an older copy.
    fn notices_old_copies(&self) -> bool {
        false
    }

    /// The start that a message answers, by its nonce, if it is an answer to that question.
    fn answered_start(&self, _: &Message<Self::Process>) -> Option<u64> {
        None
    }

    /// The nonce of the start that is answered, and the acceptances, if a message tells a replica what its sender has
    /// accepted speculatively.
    fn told_acceptances(&self, _: &Message<Self::Process>) -> Option<(u64, Vec<Acceptance>)> {
        None
    }

    /// For how many microseconds after everything healed a replica that has forgotten its votes may be kept waiting.
    fn recovery_max(&self) -> u64 {
        0
    }

    /// The times by which replicas judge the pace of their primary, if they do.
    fn timing(&self, _: &Setting) -> Option<Timing> {
        None
    }

    /// The parts of a log record that later vows depend on.
    fn prerequisites(&self, _: &Record<Self::Process>) -> Vec<Prerequisite> {
        Vec::new()
    }

    /// What has to be durable when a vow is sent, besides the vow itself, each with its sequence number.
    fn needs(&self, _: &<Self::Process as Process>::Vow) -> Vec<(Seq, Prerequisite)> {
        Vec::new()
    }

    /// The last decision that a message claims its sender to have logged, if it is a report of progress.
    fn reported_decision(&self, _: &Message<Self::Process>) -> Option<Seq> {
        None
    }

    /// Recomputes whether what a replica sends or records follows from its parts by the rules of the protocol.
    ///
    /// # Errors
    /// What is wrong, as the end of a sentence.
    fn check(&self, _: &Setting, _: Shown<'_, Self::Process>) -> Result<(), String> {
        Ok(())
    }

    /// The most memory that a replica may use: the size of its encoded state, with every collection as full as it can
    /// get in this setting after `asked` requests. The formula is written independently of the replica.
    fn weight_max(&self, setting: &Setting, asked: u64) -> u64;

    /// The bytes of the cache in which a replica keeps its replies. Their results come on top of `weight_max`.
    fn reply_bytes(&self) -> u64 {
        u64::MAX
    }

    /// The largest size of its log, in the same measure, by an independent formula.
    fn log_max(&self, setting: &Setting) -> u64;

    /// What the batches of one checkpoint interval may take, if the window is bounded in bytes.
    fn interval_bounds(&self) -> Option<crate::checkers::IntervalBounds> {
        None
    }

    /// The batch that a record holds, where the window can be bounded in bytes.
    fn batch_in<'r>(&self, _: &'r Record<Self::Process>) -> Option<&'r synod_kernel::Batch> {
        None
    }

    /// How many files the service may have on the disk of a replica at once.
    fn files_max(&self, setting: &Setting) -> u64;

    /// Whether a replica with this status has to keep this vow of another replica, so that it must notice a later vow
    /// that conflicts with it. Always false for protocols without evidence.
    fn is_held(&self, _: &Setting, _: &Status, _from: ReplicaId, _: &<Self::Process as Process>::Vow) -> bool {
        false
    }

    /// How many replicas must have a state before one that lags behind fetches it.
    fn vouchers(&self, _: &Membership) -> usize {
        1
    }

    /// Whether replicas share their evidence of faulty replicas until all have it.
    fn shares_evidence(&self) -> bool {
        false
    }

    /// How many views may follow each other after everything healed without anything new being executed: as many as can
    /// have a corrupted primary, one more, another one if a primary may still be fetching the state, and as many as
    /// timeouts need to grow to what the machines take.
    fn views_max(&self, setting: &Setting) -> u64;

    /// Whether this rule makes a checkpoint stable. Where no rule does, a run cannot demand checkpoints.
    fn is_checkpoint(&self, _: &<Self::Process as Process>::Rule) -> bool {
        false
    }

    /// The `number`-th operation of a client.
    fn operation(&self, client: usize, number: u64, choose: &mut dyn Chooser) -> Bytes;

    /// An operation as text.
    fn describe(&self, operation: &Bytes) -> String {
        format!("{operation:?}")
    }

    /// A message in the words of the protocol's paper. Digests and clients are printed as they are: whoever prints the
    /// text replaces them by short names.
    fn describe_message(&self, message: &Message<Self::Process>) -> String {
        match message {
            Message::Vow(vow) => format!("{vow:?}"),
            Message::Hint(hint) => format!("{hint:?}"),
        }
    }

    /// What a message means, for pictures.
    fn meaning(&self, message: &Message<Self::Process>) -> Meaning {
        Meaning::new(Phase::Other, self.describe_message(message))
    }

    /// A timer as text: what has taken too long, or what is due.
    fn describe_timer(&self, timer: <Self::Process as Process>::Timer) -> String {
        format!("{timer:?}")
    }
}

/// A service that was opened, and the newest durable checkpoint that it started from.
#[derive(Clone, Debug)]
pub struct Booted<E> {
    /// The service, in the state of the checkpoint.
    pub engine: E,
    /// The sequence number of the checkpoint; zero without one.
    pub executed: Seq,
    /// The digest of its state.
    pub state: Digest,
}

/// A service and its checkpoint store, which perform the tasks of a replica.
pub trait Engine {
    /// Performs a task, except that saving a state is left to [`save`](Self::save). Not every task has a completion.
    ///
    /// # Errors
    /// If the disk fails.
    fn perform(&mut self, task: Task) -> Result<Option<Completion>, EngineError>;

    /// Prepares for a task that has just been asked for. Returns whether records were read from the disk for it.
    fn read_ahead(&mut self, _: &Task) -> bool {
        false
    }

    /// Whether a task can be performed before another state is saved.
    fn is_ready_for(&self, _: &Task) -> bool {
        true
    }

    /// Whether a state waits to be saved.
    fn is_saving(&self) -> bool {
        false
    }

    /// Saves the state that has waited longest, and returns the completion of the task that asked for it.
    ///
    /// # Errors
    /// If the disk fails.
    fn save(&mut self) -> Result<Option<Completion>, EngineError> {
        Ok(None)
    }

    /// Does what follows a state that was saved, such as writing its parity. The state is durable without this.
    ///
    /// # Errors
    /// If the disk fails.
    fn renew(&mut self) -> Result<(), EngineError> {
        Ok(())
    }

    /// What the coming checkpoints will have to hold, if the disk may be too small for them.
    fn demand(&self) -> Option<Demand> {
        None
    }

    /// Whether a replica with this intake takes a request.
    fn takes(&self, intake: Intake, _: &Request) -> bool {
        intake.takes_growth
    }

    /// The present state, if the engine keeps it in a Merkle map.
    fn state(&self) -> Option<Snapshot> {
        None
    }
}

/// Why an engine stopped.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum EngineError {
    /// The simulated machine was switched off in the middle of an operation.
    PowerOff,
    /// Any other error, as text.
    Broken(String),
}

impl fmt::Display for EngineError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::PowerOff => write!(f, "the power went off"),
            Self::Broken(why) => f.write_str(why),
        }
    }
}

impl std::error::Error for EngineError {}

impl From<DiskError> for EngineError {
    fn from(error: DiskError) -> Self {
        if error.failure == Failure::PowerOff { Self::PowerOff } else { Self::Broken(error.to_string()) }
    }
}

impl From<ExecutorError> for EngineError {
    fn from(error: ExecutorError) -> Self {
        match error {
            ExecutorError::Checkpoint(CheckpointError::Disk(error)) => error.into(),
            other => Self::Broken(other.to_string()),
        }
    }
}

impl Setting {
    /// How many clients are honest. They are the first ones.
    pub fn honest_clients(&self) -> usize {
        self.options.load.clients + self.agents
    }

    /// The clients that lie.
    pub fn lying_clients(&self) -> &[ClientId] {
        &self.clients[self.honest_clients()..]
    }

    /// What identifies the files of a replica.
    pub fn identity(&self, id: ReplicaId) -> Identity {
        Identity { cluster: self.scope.domain.cluster.0, replica: id.get(), incarnation: 1 }
    }
}
