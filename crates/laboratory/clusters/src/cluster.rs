//! A simulated cluster with any protocol, any adversary and any service.

mod guarded_paxos;
mod paxos;
mod pbft;
mod weight;

pub(crate) use guarded_paxos::GuardedPaxos;
pub(crate) use paxos::Paxos;
pub(crate) use pbft::Pbft;

use crate::attack::Attack;
use crate::protocol::{STABLE_CHECKPOINT, Subject};
use crate::service::ServiceUnderTest;
use crate::setup::Sizes;
use bytes::Bytes;
use std::sync::Arc;
use synod_attacks::Attacker;
use synod_conformance::Conformance;
use synod_kernel::descriptor::Parameters;
use synod_kernel::process::{Message, Process, Proof, Question, Record, Shown, Status};
use synod_kernel::{Digest, Membership, ReplicaId, Seq, Signer};
use synod_sim::checkers::{Acceptance, Account, Prerequisite, Validator};
use synod_sim::options::{Faults, MILLISECOND, Options, Speed};
use synod_sim::transcript::Meaning;
use synod_sim::{Agent, Backend, Booted, EngineError, Model, Scenario, Setting, Timing};
use synod_state::StateMachine;
use synod_testkit::adversary::ClientAdversary;
use synod_testkit::chooser::Chooser;
use synod_testkit::disk::MemoryDisk;

/// The longest delay of a message after everything healed, in microseconds.
const DELAY_MAX: u64 = 1_000;

/// Checkpoints that are partly fetched and have files on the disk, at most.
const STAGED_MAX: u64 = 3;

/// Views that may be left in a row because faulty replicas ask for it: eight, and some more as time passes.
const GRANTED_VIEWS_MAX: u64 = 14;

/// A protocol, its sizes, the attack on it, and what it serves. Adversaries and services are trait objects, because a
/// world is much code that would be compiled again for each type of cluster.
pub(crate) struct Cluster<S: Subject> {
    pub(crate) subject: S,
    pub(crate) sizes: Sizes,
    pub(crate) adversary: Attacker<S::Process>,
    /// What the adversary does.
    pub(crate) attack: Attack,
    /// What its lying clients do.
    pub(crate) clients: Attack,
    pub(crate) service: Arc<dyn ServiceUnderTest>,
}

impl<S: Subject> Scenario for Cluster<S> {
    type Process = S::Process;
    type Adversary = Attacker<S::Process>;
    type Engine = Backend<Box<dyn StateMachine>>;
    type Model = Box<dyn Model>;

    fn window(&self) -> u64 {
        self.sizes.parameters.window
    }

    fn process(&self, setting: &Setting, _: ReplicaId, signer: Arc<dyn Signer>) -> S::Process {
        self.subject.replica(setting, &self.sizes, signer)
    }

    fn engine(&self, setting: &Setting, id: ReplicaId, disk: MemoryDisk) -> Result<Booted<Self::Engine>, EngineError> {
        setting.backend(id, disk, Arc::new(self.service.machine()))
    }

    fn adversary(&self, _: &Setting) -> Attacker<S::Process> {
        self.adversary.clone()
    }

    fn lying_clients(&self, _: &Setting) -> Option<Box<dyn ClientAdversary>> {
        self.clients.mind_of_clients()
    }

    fn colludes(&self) -> bool {
        self.attack == Attack::PATTERN
    }

    fn agents(&self) -> Vec<Box<dyn Agent>> {
        self.service.agents()
    }

    fn harmful_operations(&self) -> Vec<Bytes> {
        self.service.harmful_operations()
    }

    fn model(&self, _: &Setting) -> Box<dyn Model> {
        self.service.model()
    }

    fn validator(&self, setting: &Setting) -> Option<Box<dyn Validator>> {
        let Options { corrupt, frail, .. } = &setting.options;
        Some(Box::new(Conformance::new(synod_conformance::Setting {
            scope: setting.scope,
            protocol: self.subject.specified()?,
            checkpoint_interval: self.sizes.parameters.checkpoint_interval,
            start: Seq::default(),
            faulty: corrupt.iter().chain(frail).copied().collect(),
        })?))
    }

    fn proofs(&self, shown: Shown<'_, S::Process>) -> Vec<Proof> {
        S::proofs(shown)
    }

    fn promises(&self, vow: &<S::Process as Process>::Vow) -> Vec<(Question, Digest)> {
        S::promises(vow)
    }

    fn acceptance(&self, vow: &<S::Process as Process>::Vow) -> Option<Acceptance> {
        S::acceptance(vow)
    }

    fn account(&self, vow: &<S::Process as Process>::Vow) -> Option<Account> {
        S::account(vow)
    }

    fn speculates(&self) -> bool {
        self.subject.speculates()
    }

    fn speculative_account(&self, record: &Record<S::Process>) -> Option<Account> {
        S::speculative_account(record)
    }

    fn proved(&self, record: &Record<S::Process>) -> Option<Vec<Acceptance>> {
        S::proved(record)
    }

    fn notices_old_copies(&self) -> bool {
        S::NOTICES_OLD_COPIES
    }

    fn answered_start(&self, message: &Message<S::Process>) -> Option<u64> {
        S::answered_start(message)
    }

    fn told_acceptances(&self, message: &Message<S::Process>) -> Option<(u64, Vec<Acceptance>)> {
        S::told_acceptances(message)
    }

    fn recovery_max(&self) -> u64 {
        S::RECOVERY_INTERVALS * 1000 * u64::from(self.sizes.parameters.status_interval_ms)
    }

    fn timing(&self, setting: &Setting) -> Option<Timing> {
        let Parameters { status_interval_ms, view_timeout_ms, window, .. } = self.sizes.parameters;
        let status_interval = MILLISECOND * u64::from(status_interval_ms);
        let view_timeout = MILLISECOND * u64::from(view_timeout_ms);
        // These are the terms of the manual's bound. They are repeated here, so that the check does not rely on the
        // replicas' code.
        let failing_views = self.subject.failing_views(&setting.options.membership);
        let of_view = 5 * view_timeout + 2 * status_interval;
        let repetition = 8 * setting.options.load.widen;
        S::WATCHES_PACE.then(|| Timing {
            status_interval,
            view_timeout,
            wait_max: repetition + failing_views * of_view,
            batches_first: (failing_views + 1) * window,
            only_withholds: self.attack.only_withholds(),
        })
    }

    fn prerequisites(&self, record: &Record<S::Process>) -> Vec<Prerequisite> {
        S::prerequisites(record)
    }

    fn needs(&self, vow: &<S::Process as Process>::Vow) -> Vec<(Seq, Prerequisite)> {
        S::needs(vow)
    }

    fn reported_decision(&self, message: &Message<S::Process>) -> Option<Seq> {
        S::reported_decision(message)
    }

    fn check(&self, setting: &Setting, shown: Shown<'_, S::Process>) -> Result<(), String> {
        S::check(&setting.options.membership, shown)
    }

    fn weight_max(&self, setting: &Setting, asked: u64) -> u64 {
        self.subject.weight_max(setting, &self.sizes, asked)
    }

    fn reply_bytes(&self) -> u64 {
        self.sizes.caches().reply_bytes as u64
    }

    fn interval_bounds(&self) -> Option<synod_sim::checkers::IntervalBounds> {
        self.subject.interval_bounds(&self.sizes)
    }

    fn batch_in<'r>(&self, record: &'r Record<S::Process>) -> Option<&'r synod_kernel::Batch> {
        S::batch_in(record)
    }

    fn log_max(&self, setting: &Setting) -> u64 {
        self.subject.log_max(setting, &self.sizes)
    }

    /// The chain of files of the last stable checkpoint, one file for each later checkpoint, one that is being written,
    /// and those of checkpoints that are partly fetched.
    fn files_max(&self, _: &Setting) -> u64 {
        let Parameters { window, checkpoint_interval, .. } = self.sizes.parameters;
        // Simulated disks are full for some dozens of checkpoints at most.
        let chain = 4 * synod_storage::checkpoint::DELTAS_MAX as u64 + 1;
        chain + 2 * window / checkpoint_interval + 1 + STAGED_MAX
    }

    fn is_held(&self, setting: &Setting, status: &Status, from: ReplicaId, vow: &<S::Process as Process>::Vow) -> bool {
        S::is_held(&self.sizes, &setting.options.membership, status, from, vow)
    }

    fn vouchers(&self, members: &Membership) -> usize {
        S::vouchers(members)
    }

    fn shares_evidence(&self) -> bool {
        S::SHARES_EVIDENCE
    }

    fn views_max(&self, setting: &Setting) -> u64 {
        let Speed { sync_max, task_max, save_max, .. } = setting.options.speed;
        // A request takes three syncs, a task and six message delays. A replica may have to restart before, and other
        // requests may be ahead of it. Delays are short after everything healed.
        let needed = 20 * (sync_max + task_max + save_max + DELAY_MAX);
        let timeout = 1000 * u64::from(self.sizes.parameters.view_timeout_ms.max(1));
        let doublings = u64::from(needed.div_ceil(timeout).next_power_of_two().trailing_zeros());
        let absent = absent_max(&setting.options);
        let members = &setting.options.membership;
        // One more primary may still be fetching the state, and may ask a faulty or absent replica for it first.
        let fetching = u64::from(members.weak() > 1 || absent > u64::from(members.tolerated()));
        let Faults { lost_log, old_log, .. } = setting.options.faults;
        // A replica that has forgotten its votes asks for a view, which may have an absent primary.
        let recovery = if lost_log + old_log > 0 { 2 } else { 0 };
        let granted_views = if self.attack.asks_for_views() { GRANTED_VIEWS_MAX } else { 0 };
        // The limit of five view timeouts has to suit the machines, too, and doubles only once in f+1 views.
        let limit_doublings = u64::from(needed.div_ceil(5 * timeout).next_power_of_two().trailing_zeros());
        let adapting = doublings.max(limit_doublings * members.weak() as u64);
        let changes = absent + 1 + fetching + adapting + recovery + granted_views;
        changes * S::views_each(members)
    }

    fn is_checkpoint(&self, rule: &<S::Process as Process>::Rule) -> bool {
        format!("{rule:?}") == STABLE_CHECKPOINT
    }

    fn operation(&self, client: usize, number: u64, choose: &mut dyn Chooser) -> Bytes {
        self.service.operation(client, number, choose)
    }

    fn describe(&self, operation: &Bytes) -> String {
        self.service.describe(operation)
    }

    fn describe_message(&self, message: &Message<S::Process>) -> String {
        S::describe(message)
    }

    fn meaning(&self, message: &Message<S::Process>) -> Meaning {
        S::meaning(message)
    }

    fn describe_timer(&self, timer: <S::Process as Process>::Timer) -> String {
        S::describe_timer(timer)
    }
}

/// How many replicas may be missing after everything healed: faulty ones, or those that the cluster can do without.
fn absent_max(options: &Options) -> u64 {
    let members = &options.membership;
    let spare = if options.outsiders { members.replicas().count() - members.strong() } else { 0 };
    u64::from(members.tolerated()).max(spare as u64)
}
