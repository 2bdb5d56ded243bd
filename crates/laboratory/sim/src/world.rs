//! One world: replicas, disks, clients, a network and an adversary, in one thread and in virtual time.
//!
//! Honest replicas run what a real node runs: the process behind the gate, the log and the service on a disk. The
//! adversary controls the corrupted ones. Every choice is an answer of one chooser, so the same answers make the same
//! run. The world knows no protocol. It reports everything that happens to the checkers, which decide what is right and
//! wrong.

mod accusations;
mod action;
mod agents;
mod amnesia;
mod chaos;
mod churn;
mod clients;
mod damage;
mod effects;
mod judgement;
mod latency;
mod liars;
mod load;
mod log_damage;
mod machine_faults;
mod memory;
mod node;
mod old_copy;
mod pace;
mod queries;
mod records;
mod redelivery;
mod replica;
mod rounds;
mod service;
mod small_disks;
mod state_loss;
mod stepping;
mod trial_restart;
mod watching;
mod wire;
mod wrong_answers;

pub use action::Action;
pub use load::Service;
pub use queries::Question;
pub use stepping::{Condition, Outage};
pub(crate) use watching::{LIES, Sighting, TRIES};

use crate::agent::{Agent, agent_id};
use crate::checkers::{
    Agreement, Beliefs, Clients, Damage, Disks, HeldBatches, Help, History, Intervals, LateOffers, Latency, Model,
    OldCopies, Payloads, Prerequisites, Proofs, Proposals, Reference, Rule, States, Testimony, Turn, Validator,
    ViewChanges, Views, Violation, Violations, Vows, Waits,
};
use crate::counters::{Count, Counters};
use crate::network::Network;
use crate::options::Options;
use crate::scenario::{Booted, Scenario, Setting};
use crate::schedule::Schedule;
use crate::transcript::{Detail, Event, Location, Narrator, Transcript};
use machine_faults::MachineFaults;
use node::{Body, Honest, Node};
use redelivery::Heard;
use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::sync::Arc;
use synod_kernel::process::{Message, Outbox, Process};
use synod_kernel::signature::{Author, KnownGood};
use synod_kernel::{ClientId, Digest, Domain, Epoch, ReplicaId, Scope, Signer};
use synod_testkit::adversary::ByzantineReplicas;
use synod_testkit::chooser::Chooser;
use synod_testkit::disk::MemoryDisk;
use synod_testkit::symbolic::Referee;

/// Signatures that are remembered as valid: few enough that some are forgotten.
const SIGNATURES_REMEMBERED: usize = 1000;

/// A cluster, its clients and everything between them.
pub struct World<S: Scenario> {
    scenario: S,
    setting: Setting,
    referee: Referee,
    /// Signatures that were verified lately, as the verifiers of real nodes remember them.
    good: KnownGood,
    now: u64,
    /// When an honest replica last made progress.
    moved_at: u64,
    /// Numbers the times that a timer was armed, so that only the last one counts.
    ticket: u64,
    schedule: Schedule<Action<S::Process>>,
    nodes: Vec<Node<S>>,
    skews: Vec<i64>,
    byzantine: ByzantineReplicas<S::Process>,
    adversary: S::Adversary,
    callers: Vec<clients::Caller>,
    queries: queries::Queries,
    liars: liars::Liars,
    /// Requests that all clients together submitted.
    asked: u64,
    network: Network,
    healed: bool,
    /// Rounds that have begun.
    rounds: u64,
    machine_faults: MachineFaults,
    /// Which messages are lost while views change in a row, during such a period.
    churn: Option<churn::Churn>,
    /// The kinds of votes that were seen, if there are such periods in this run.
    votes: BTreeSet<u8>,
    /// Replicas that stay down or cut off after everything healed.
    outsiders: Vec<ReplicaId>,
    /// The replica that lost its state to a damaged disk. There is one at most, so that enough others have the state.
    without_state: Option<ReplicaId>,
    /// The replica in `without_state`, if it may still come to a record that cannot be read.
    has_damaged_records: Option<ReplicaId>,
    /// The last messages that anybody sent, for trial restarts.
    recent: VecDeque<(ReplicaId, Arc<Message<S::Process>>)>,
    /// The last messages that each replica received, if this run delivers them again to a copy.
    heard: Vec<Heard<S::Process>>,
    /// The number of vows that were remembered for redelivery.
    vows_received: u64,
    outbox: Outbox<S::Process>,
    checkers: Checkers<S::Model>,
    violations: Violations,
    transcript: Transcript<S::Process>,
    /// What a recorder has not taken yet, if there is one.
    sightings: Option<Vec<Sighting<S::Process>>>,
    counters: Counters,
    rules: BTreeMap<<S::Process as Process>::Rule, u64>,
}

struct Checkers<M> {
    agreement: Agreement,
    beliefs: Beliefs,
    states: States,
    vows: Vows,
    prerequisites: Prerequisites,
    view_changes: ViewChanges,
    damage: Damage,
    disks: Disks,
    testimony: Testimony,
    reference: Reference<M>,
    clients: Clients,
    help: Help,
    history: History,
    intervals: Intervals,
    held_batches: HeldBatches,
    /// The sizes of the requests and results that each replica has had.
    payloads: Vec<Payloads>,
    latency: Latency,
    old_copies: OldCopies,
    late_offers: LateOffers,
    pace: pace::Pace,
    /// The highest view, if its primary is correct and the run was quiet when it began.
    turn: Option<Turn>,
    proofs: Proofs,
    proposals: Proposals,
    views: Views,
    waits: Waits,
    /// The validator that follows the run in the specification, until it refuses a step.
    specification: Option<Box<dyn Validator>>,
}

impl<M: Model> Checkers<M> {
    fn new<S: Scenario<Model = M>>(scenario: &S, setting: &Setting) -> Self {
        let members = &setting.options.membership;
        let replicas = usize::from(members.size());
        // In a cluster without Byzantine faults, any view that a replica hears of is believed.
        let leap = if crate::checkers::liars(members) == 0 { u64::MAX } else { 1 };
        Self {
            agreement: Agreement::new(replicas),
            beliefs: Beliefs::new(replicas),
            states: States::default(),
            vows: Vows::new(replicas),
            prerequisites: Prerequisites::new(replicas),
            view_changes: ViewChanges::new(replicas),
            damage: Damage::new(replicas),
            disks: Disks::new(replicas),
            testimony: Testimony::new(replicas),
            reference: Reference::new(scenario.model(setting)),
            clients: Clients::default(),
            help: Help::default(),
            history: History::default(),
            intervals: Intervals::new(scenario.interval_bounds()),
            payloads: vec![Payloads::default(); replicas],
            held_batches: HeldBatches::new(scenario.interval_bounds(), replicas),
            latency: Latency::default(),
            old_copies: OldCopies::new(members),
            late_offers: LateOffers::new(members),
            pace: pace::Pace::default(),
            turn: None,
            proofs: Proofs::new(members),
            proposals: Proposals::new(members),
            views: Views::new(scenario.views_max(setting), leap),
            waits: Waits::default(),
            specification: scenario.validator(setting),
        }
    }
}

/// The id of a simulated client.
pub fn client_id(number: usize) -> ClientId {
    ClientId::new(Digest::of("synod simulated client", &(number as u64).to_le_bytes()).0)
}

fn setting_of(options: Options, window: u64, agents: &[Box<dyn Agent>]) -> Setting {
    let cluster = Digest::of("synod simulated cluster", &options.seed.to_le_bytes());
    let domain = Domain { cluster, epoch: Epoch::new(0) };
    let scope = Scope { domain, membership: options.membership, window };
    let honest = options.load.clients;
    let liars = options.load.liars;
    let clients = (0..honest).map(client_id).chain((0..agents.len()).map(agent_id));
    let clients = clients.chain((honest..honest + liars).map(client_id)).collect();
    let hosted = agents.iter().enumerate().filter_map(|(number, agent)| Some((agent_id(number), agent.host()?)));
    Setting { scope, clients, agents: agents.len(), hosted: hosted.collect(), options }
}

// A crate reuses the machine code of a generic function from its dependencies if that function is never inlined.
// Otherwise `lab` would compile the whole world again after `clusters`.
impl<S: Scenario> World<S> {
    /// A world at time zero: no replica has started, and the faults and the load are planned.
    ///
    /// # Errors
    /// If a replica cannot start on an empty disk.
    #[inline(never)]
    pub fn new(
        scenario: S,
        options: Options,
        expected: impl IntoIterator<Item = Rule>,
        choose: &mut dyn Chooser,
    ) -> Result<Self, Violation> {
        let agents = scenario.agents();
        let setting = setting_of(options, scenario.window(), &agents);
        let options = &setting.options;
        let replicas = usize::from(options.membership.size());
        let referee = Referee::new(options.seed, options.membership, setting.clients.iter().copied());
        let mut world = Self {
            now: 0,
            moved_at: 0,
            ticket: 0,
            schedule: Schedule::default(),
            nodes: Vec::new(),
            skews: draw_skews(options, choose),
            byzantine: ByzantineReplicas::new(setting.scope.domain, options.membership),
            adversary: scenario.adversary(&setting),
            callers: clients::callers(&setting, &referee, agents),
            queries: queries::Queries::new(options.load.clients, options.load.queries),
            liars: liars::Liars::new(scenario.lying_clients(&setting)),
            asked: 0,
            network: Network::new(options.network.clone(), replicas),
            healed: false,
            rounds: 0,
            machine_faults: MachineFaults::new(replicas),
            churn: None,
            votes: BTreeSet::new(),
            outsiders: Vec::new(),
            without_state: None,
            has_damaged_records: None,
            recent: VecDeque::new(),
            heard: (0..replicas).map(|_| Heard::default()).collect(),
            vows_received: 0,
            outbox: Outbox::default(),
            checkers: Checkers::new(&scenario, &setting),
            violations: Violations::expecting(expected),
            transcript: Transcript::default(),
            sightings: None,
            counters: Counters::default(),
            rules: BTreeMap::new(),
            referee,
            good: KnownGood::new(SIGNATURES_REMEMBERED),
            scenario,
            setting,
        };
        world.corrupt();
        world.begin_rounds(choose);
        world.populate(choose)?;
        world.plan_faults(choose);
        world.plan_load(choose);
        world.plan_queries(choose);
        world.plan_lies(choose);
        Ok(world)
    }

    /// Hands the corrupted replicas to the adversary, with the keys of the agents that run on their machines.
    fn corrupt(&mut self) {
        self.byzantine.teach(self.scenario.harmful_operations());
        for (id, host) in self.setting.hosted.iter().filter(|(_, host)| self.setting.options.corrupt.contains(host)) {
            self.byzantine.give_client(*host, Arc::new(self.referee.signer(Author::Client(*id))));
            self.checkers.reference.surrender(*id);
        }
        self.enlist_accomplices();
        let referee = self.referee.clone();
        self.byzantine.give_inventor(Arc::new(move |seed| Arc::new(referee.invent(seed))));
        for &id in &self.setting.options.corrupt {
            let signer: Arc<dyn Signer> = Arc::new(self.referee.signer(Author::Replica(id)));
            let process = self.scenario.process(&self.setting, id, signer.clone());
            self.byzantine.corrupt(id, process, signer);
        }
    }

    fn populate(&mut self, choose: &mut dyn Chooser) -> Result<(), Violation> {
        for id in self.setting.options.membership.replicas() {
            let disk = MemoryDisk::new();
            if self.setting.options.corrupt.contains(&id) {
                let booted = self.scenario.engine(&self.setting, id, disk);
                let Booted { engine, executed, state } = booted
                    .map_err(|error| Violation::of(Rule::Recovery, format!("replica {id} cannot start: {error}")))?;
                self.nodes.push(Node::Byzantine(Body::new(engine)));
                self.start(id, Vec::new(), executed, state, choose)?;
            } else {
                self.nodes.push(Node::Honest(Box::new(Honest::new(disk))));
                self.boot(id, choose)?;
            }
        }
        Ok(())
    }

    /// Performs the next event. Returns whether there was one.
    ///
    /// # Errors
    /// The violation that ends the run.
    #[inline(never)]
    pub fn advance(&mut self, choose: &mut dyn Chooser) -> Result<bool, Violation> {
        let Some((at, action)) = self.schedule.take_next() else { return Ok(false) };
        self.now = self.now.max(at);
        self.perform(action, choose)?;
        Ok(true)
    }

    /// Performs an action now.
    ///
    /// # Errors
    /// The violation that ends the run.
    #[inline(never)]
    pub fn perform(&mut self, action: Action<S::Process>, choose: &mut dyn Chooser) -> Result<(), Violation> {
        if let Some(until) = action.runs().and_then(|at| self.machine_faults.paused_until(at, self.now)) {
            self.schedule.plan(until, action);
            self.sight(|world| Sighting::Postponed(world.schedule.last()));
            return Ok(());
        }
        self.sight(|world| Sighting::Performed(world.schedule.last().0));
        match action {
            Action::Deliver { from, to, message } => self.on_deliver(from, to, message, choose),
            Action::Request { from, to, request } => self.on_request(from, to, request, choose),
            Action::Reply { from, to, reply } => self.on_reply(from, to, reply, choose),
            Action::Fire { at, life, timer, ticket } => self.on_fire(at, life, timer, ticket, choose),
            Action::Sync { at, life } => self.on_sync(at, life, choose),
            Action::Work { at, life } => self.on_work(at, life, choose),
            Action::Reboot { at, life } => self.on_reboot(at, life, choose),
            Action::Submit { client } => self.on_submit(client, choose),
            Action::Lie { client } => self.on_lie(client, choose),
            Action::Wake { client, timer, ticket } => self.on_wake(client, timer, ticket, choose),
            Action::Query { client } => self.on_query(client, choose),
            Action::Ask { to, question } => self.on_question(to, question, choose),
            Action::Expire { at } => self.on_expire(at, choose),
            Action::Told { from, to, seen } => self.on_told(from, to, seen, choose),
            Action::Nudge => {
                self.on_nudge(choose);
                Ok(())
            }
            Action::Crash => self.on_crash(choose),
            Action::PowerCut => self.on_power_cut(choose),
            Action::Partition => {
                self.on_partition(choose);
                Ok(())
            }
            Action::Save { at, life } => self.on_save(at, life, choose),
            Action::Round => {
                self.on_round(choose);
                Ok(())
            }
            Action::Pause => {
                self.on_pause(choose);
                Ok(())
            }
            Action::Churn => {
                self.on_churn(choose);
                Ok(())
            }
            Action::ClockJump => {
                self.on_clock_jump(choose);
                Ok(())
            }
            Action::SlowDisk => {
                self.on_slow_disk(choose);
                Ok(())
            }
            Action::DiskFailure if self.has_small_disks() => self.on_small_disk(choose),
            Action::DiskFailure => {
                self.on_disk_failure(choose);
                Ok(())
            }
            Action::MeasureDisks => self.on_measure_disks(choose),
            Action::Flip => {
                self.on_flip(choose);
                Ok(())
            }
            Action::Heal => self.on_heal(choose),
        }
    }

    /// Everything that can happen next, with the virtual time it is planned for.
    pub fn actions(&self) -> impl Iterator<Item = (u64, &Action<S::Process>)> {
        self.schedule.actions()
    }

    /// Virtual time, in microseconds.
    pub fn now(&self) -> u64 {
        self.now
    }

    /// When an honest replica last executed something, or received a chunk of a state.
    pub fn moved_at(&self) -> u64 {
        self.moved_at
    }

    /// What all parts of the world know.
    pub fn setting(&self) -> &Setting {
        &self.setting
    }

    /// The counters, with the rules that were applied by replicas that follow the protocol, including frail ones.
    pub fn counters(&self) -> Counters {
        let mut counters = self.counters.clone();
        for (rule, &times) in &self.rules {
            counters.add_rule(format!("{rule:?}"), times);
        }
        let reference = &self.checkers.reference;
        counters.add_many(Count::KeptOut, reference.kept_out());
        counters.add_many(Count::LiesExecuted, reference.effects_from(self.setting.honest_clients()));
        counters
    }

    /// Sets how many events are kept from now on.
    pub(crate) fn remember(&mut self, events: usize) {
        self.transcript.keep(events);
    }

    /// The last events.
    pub fn transcript(&self) -> &Transcript<S::Process> {
        &self.transcript
    }

    /// The last events as lines for people.
    pub fn tell(&self) -> Vec<String> {
        self.transcript.tell(&self.setting.clients, &self.scenario)
    }

    /// The last events, shortened to what matters, and then the rules that were broken.
    pub fn play<'a>(&self, broken: impl Iterator<Item = (Rule, &'a String)>) -> Vec<String> {
        let mut narrator = Narrator::new(&self.setting.clients);
        for entry in self.transcript.since(0) {
            narrator.hear(entry, Detail::Summary, &self.scenario);
        }
        for (rule, sentence) in broken {
            narrator.add_violation(self.now, rule, sentence);
        }
        narrator.take()
    }

    /// The violations of rules that were not expected to hold.
    pub fn violations(&self) -> &Violations {
        &self.violations
    }

    /// What honest replicas are known to have executed.
    pub fn agreement(&self) -> &Agreement {
        &self.checkers.agreement
    }

    /// Whether every fault is over.
    pub fn is_healed(&self) -> bool {
        self.healed
    }

    /// Whether there is nothing left to wait for: every request is answered and committed, honest replicas have
    /// executed the same, none is still recovering, and there were as many checkpoints as demanded.
    pub fn is_complete(&self) -> bool {
        self.has_converged()
            && self.checkers.beliefs.are_agreed()
            && self.unrecovered().is_none()
            && self.stalled().is_none()
            && self.still_full().is_none()
    }

    /// Whether everything is done that may take further requests.
    fn has_converged(&self) -> bool {
        self.is_served()
            && self.unrepaired().is_none()
            && self.checkers.clients.check_end(self.core(), &self.checkers.agreement, self.now).is_ok()
            && self.checkpoints() >= self.setting.options.checkpoints
            && self.uninformed().is_none()
            && self.checkers.reference.unfinished().is_none()
    }

    /// Stable checkpoints, counted at each replica that follows the protocol.
    fn checkpoints(&self) -> u64 {
        let stable = self.rules.iter().filter(|(rule, _)| self.scenario.is_checkpoint(rule));
        stable.map(|(_, times)| times).sum()
    }

    /// Checks the end of a run.
    ///
    /// # Errors
    /// If something is not finished.
    #[inline(never)]
    pub fn check_end(&mut self) -> Result<(), Violation> {
        let honest: Vec<ReplicaId> = self.honest().collect();
        if let Some(sentence) = self.still_full() {
            self.violations.record(Err(Violation::of(Rule::Liveness, sentence)))?;
        }
        let finding = self.checkers.clients.check_end(self.core(), &self.checkers.agreement, self.now);
        self.violations.record(finding)?;
        if let Some(id) = self.unrepaired() {
            let sentence = format!("a bit changed in the memory of replica {id}, which never took the right state");
            self.violations.record(Err(Violation::of(Rule::Liveness, sentence)))?;
        }
        if let Some(sentence) = self.uninformed() {
            self.violations.record(Err(Violation::of(Rule::CompleteEvidence, sentence)))?;
        }
        let reference = &self.checkers.reference;
        for sentence in [reference.unfinished(), self.overdue_recovery(), self.stalled()].into_iter().flatten() {
            self.violations.record(Err(Violation::of(Rule::Liveness, sentence)))?;
        }
        let finding = self.checkers.history.end(|submission| reference.seq_of(submission));
        self.violations.record(finding)?;
        for id in honest {
            self.look_at(id)?;
            self.look_at_disk(id)?;
        }
        Ok(())
    }

    fn honest(&self) -> impl Iterator<Item = ReplicaId> + use<'_, S> {
        let members = self.setting.options.membership.replicas();
        members.filter(|id| self.is_honest(*id))
    }

    /// The honest replicas that must have finished at the end.
    fn core(&self) -> impl Iterator<Item = ReplicaId> + use<'_, S> {
        self.honest().filter(|id| !self.outsiders.contains(id))
    }

    /// Whether a replica follows the protocol and remembers its vows.
    fn is_honest(&self, id: ReplicaId) -> bool {
        is_honest(&self.nodes, &self.setting.options, id)
    }

    fn note(&mut self, location: Location, event: Event<S::Process>) {
        self.transcript.note(self.now, location, event);
    }

    fn next_ticket(&mut self) -> u64 {
        self.ticket += 1;
        self.ticket
    }
}

/// Whether a replica follows the protocol and remembers its vows.
fn is_honest<S: Scenario>(nodes: &[Node<S>], options: &Options, id: ReplicaId) -> bool {
    matches!(nodes.get(id.index()), Some(Node::Honest(_))) && !options.frail.contains(&id)
}

/// By how many parts per million each replica's clock is too fast.
fn draw_skews(options: &Options, choose: &mut dyn Chooser) -> Vec<i64> {
    let mut skew = |_| {
        let drawn = crate::draw::between(choose, "skew", 0, 2 * options.speed.skew_ppm);
        // Answers alternate between too fast and too slow, so that 0 is a clock that is right.
        let far = i64::try_from(drawn.div_ceil(2)).expect("a skew of parts per million");
        if drawn.is_multiple_of(2) { -far } else { far }
    };
    options.membership.replicas().map(&mut skew).collect()
}
