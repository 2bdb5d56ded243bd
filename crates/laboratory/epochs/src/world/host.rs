//! A replica's machine: what is durable there, and how its process starts and ends the instances of the epochs.
//!
//! The coordinator decides, as in a node. The chain and the markers are models of files that are written atomically.

use super::leases::LeaseClock;
use super::reads::Reads;
use super::reports::Reports;
use super::{End, Event, World, epoch_of};
use crate::checker::{Rule, Verdict, ensure, of_vows};
use crate::instance::{self, Instance, Origin, Stimulus};
use crate::plan::Owner;
use crate::service::Machine;
use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::fmt;
use std::sync::Arc;
use synod_driver::{Asker, EpochCoordinator, Markers, MigrationTrial, Observer, OwnPast, Policy, Start, SuspendedRate};
use synod_governance as governance;
use synod_handover::Duty;
use synod_kernel::change::Chain;
use synod_kernel::ed25519::SecretKey;
use synod_kernel::process::Memory;
use synod_kernel::{Batch, Digest, Epoch, Executed, ReplicaId, Seq, Task, View};
use synod_sim::read_ahead::ReadAhead;
use synod_sim::{state_options, state_options_on_disk};
use synod_state::map::Snapshot;
use synod_storage::log::{Log, LogError, LogOptions};
use synod_storage::{Disk, Executor, ExecutorError, Identity, Opened, Save, Saver};
use synod_testkit::disk::MemoryDisk;

/// Small segments, so that a log has several.
const LOG: LogOptions = LogOptions { segment_bytes: 16 << 10, spares_max: 2 };
/// Segments that are seldom filled, so that a segment that is used again keeps old records in its tail.
const ROOMY_LOG: LogOptions = LogOptions { segment_bytes: 256 << 10, ..LOG };
const POLICY: Policy = Policy { shows_all_to_readers: false, checks_migrations: true };
/// Bytes of a chunk of state. States are small here, and a transfer has to take several chunks.
pub(super) const CHUNK_BYTES: usize = 4 << 10;

/// A machine.
pub(super) struct Host {
    pub(super) disk: MemoryDisk,
    pub(super) chain: Chain,
    pub(super) entered: Option<Epoch>,
    pub(super) memory: Memory,
    /// How often its operator has made new keys.
    pub(super) rotations: usize,
    /// Whether the operator has started this host.
    pub(super) has_started: bool,
    pub(super) has_left: bool,
    /// The effects until it crashes.
    pub(super) fuse: Option<u64>,
    pub(super) is_disk_doomed: bool,
    /// Whether it is a liar that stays in its epoch, and goes on talking with its old keys.
    pub(super) is_stubborn: bool,
    /// The last epoch whose closing statement was checked against its disk.
    pub(super) audited: Option<usize>,
    pub(super) process: Option<Process>,
}

/// What a host has in memory.
pub(super) struct Process {
    pub(super) executor: Executor<Machine, MemoryDisk>,
    pub(super) saver: Saver<MemoryDisk>,
    pub(super) coordinator: EpochCoordinator,
    pub(super) suspended_rate: SuspendedRate,
    pub(super) running: Option<Running>,
    /// A state that was fetched, and is being written.
    pub(super) fetched: Option<(Seq, Snapshot)>,
    /// The ticket of the question that is in flight to each address.
    pub(super) asking: BTreeMap<String, u64>,
    /// The handover connection of each other host.
    pub(super) askers: BTreeMap<End, Asker>,
    /// The virtual time at which each asker has asked last.
    pub(super) asked: BTreeMap<End, u64>,
    /// The states that a liar has made up for each asker.
    pub(super) false_states: BTreeMap<End, BTreeMap<Seq, Snapshot>>,
    pub(super) polls_at: u64,
    /// The last erasure that it has seen, and the blocks that its log has had then. They are forgotten in a crash,
    /// because a log that is lost and created again begins with the same blocks.
    pub(super) old_blocks: Option<(Seq, BTreeSet<Digest>)>,
}

/// The instance of one epoch.
pub(super) struct Running {
    /// No other instance of the run has it.
    pub(super) number: u64,
    pub(super) epoch: usize,
    pub(super) id: ReplicaId,
    pub(super) instance: Box<dyn Instance>,
    pub(super) log: Log<MemoryDisk>,
    /// Whether a sync of the log is planned.
    pub(super) is_syncing: bool,
    /// How many commands to the log are durable.
    pub(super) durable: u64,
    /// Each with the commands to the log that came before it.
    pub(super) tasks: VecDeque<(Task, u64)>,
    pub(super) read_ahead: ReadAhead,
    pub(super) saves: VecDeque<Save>,
    /// Executions that count when so many commands are durable.
    pub(super) tentative: VecDeque<(u64, Seq, Batch, Vec<Executed>)>,
    pub(super) reads: Reads,
    pub(super) clock: Option<LeaseClock>,
    /// The task that reports the time; `None` for a liar.
    pub(super) reports: Option<Reports>,
    /// The replica's view after its last batch, if an undo was running then.
    pub(super) view_of_undo: Option<View>,
    pub(super) observer: Observer,
    /// The trial of a migration that is under way.
    pub(super) trial: Option<MigrationTrial>,
}

/// The log with which an instance starts.
struct OpenLog {
    log: Log<MemoryDisk>,
    records: Vec<Vec<u8>>,
    start: Start,
    /// Whether the host has entered the epoch before, and has no log of it.
    is_lost: bool,
}

impl Host {
    pub(super) fn new(chain: Chain) -> Self {
        Self {
            disk: MemoryDisk::new(),
            chain,
            entered: None,
            memory: Memory::Kept,
            rotations: 0,
            has_started: false,
            has_left: false,
            fuse: None,
            is_disk_doomed: false,
            is_stubborn: false,
            audited: None,
            process: None,
        }
    }

    pub(super) fn running(&self) -> Option<&Running> {
        self.process.as_ref()?.running.as_ref()
    }

    pub(super) fn running_mut(&mut self) -> Option<&mut Running> {
        self.process.as_mut()?.running.as_mut()
    }

    /// Removes the files of the log, while the host is down.
    pub(super) fn lose_log(&self) {
        let remove = || {
            for name in self.disk.list()?.iter().filter(|it| it.starts_with("log-")) {
                self.disk.remove(name)?;
            }
            self.disk.sync_dir()
        };
        remove().expect("a disk that is not in use does as it is told");
    }

    /// What marks the files of this host. Each epoch has a log of its own.
    pub(super) fn identity(&self, epoch: Epoch) -> Identity {
        Identity { cluster: self.chain.current().scope().domain.cluster.0, replica: 0, incarnation: 1 + epoch.get() }
    }
}

impl fmt::Display for Host {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Some(process) = &self.process else { return f.write_str(if self.has_left { "has left" } else { "down" }) };
        let epoch = epoch_of(&self.chain);
        let duty = process.coordinator.situation().duty;
        let memory = self.memory;
        let executed = process.executor.executed();
        let states = process.executor.durable_states();
        write!(f, "epoch {epoch}, {duty:?}, memory {memory:?}, executed {executed}, holds {:?}", states.keys())?;
        if let Some(running) = self.running() {
            write!(f, ", {:?}", running.instance.status())?;
        }
        Ok(())
    }
}

impl World {
    /// The voting keys that a host has.
    pub(super) fn keys(&self, host: usize) -> Vec<SecretKey> {
        (0..=self.hosts[host].rotations).map(|rotations| Owner::Voting(host, rotations).secret()).collect()
    }

    pub(super) fn open(&self, host: usize, disk: MemoryDisk) -> Result<Opened<Machine, MemoryDisk>, ExecutorError> {
        let machine = &self.hosts[host];
        let options = if self.plan.is_recommended { state_options_on_disk } else { state_options };
        Executor::open_within(
            disk,
            machine.identity(Epoch::default()),
            Arc::new(self.plan.service.machine(machine.chain.current())),
            options(self.seed, host, u64::MAX),
        )
    }

    pub(super) fn boot(&mut self, host: usize) -> Verdict {
        let Opened { executor, saver, .. } = match self.open(host, self.hosts[host].disk.clone()) {
            Ok(opened) => opened,
            Err(error) => return self.on_disk_error(host, &error),
        };
        let chain = self.hosts[host].chain.clone();
        let mut coordinator = EpochCoordinator::new(chain, self.keys(host), executor.durable_states(), POLICY);
        if let Some(part) = saver.partly_fetched() {
            self.count("fetches that go on after a restart");
            coordinator =
                coordinator.and_then(|mut it| it.reopen(executor.durable_states(), Some(part.clone())).map(|()| it));
        }
        let coordinator = match coordinator {
            Ok(coordinator) => coordinator,
            Err(error) => return self.on_disk_error(host, &error),
        };
        self.hosts[host].process = Some(Process {
            coordinator,
            suspended_rate: SuspendedRate::default(),
            executor: executor.with_chunk_bytes(CHUNK_BYTES),
            saver,
            running: None,
            fetched: None,
            asking: BTreeMap::new(),
            askers: BTreeMap::new(),
            asked: BTreeMap::new(),
            false_states: BTreeMap::new(),
            polls_at: self.now,
            old_blocks: None,
        });
        self.load_first_state(host)?;
        self.rest(host)?;
        self.settle(host)
    }

    /// Loads the first state of a restored cluster from its file, if the host has that file and needs it.
    fn load_first_state(&mut self, host: usize) -> Verdict {
        let Some(past) = self.plan.past.as_ref().filter(|past| past.holders.contains(&host)) else { return Ok(()) };
        let state = past.state.clone();
        let Host { chain, process, .. } = &self.hosts[host];
        let executed = process.as_ref().map(|process| process.executor.executed());
        let Some(origin) = chain.current().contents().origin().filter(|it| executed < Some(it.seq)) else {
            return Ok(());
        };
        self.tempt_fate(host);
        let Some(Process { executor, saver, .. }) = &mut self.hosts[host].process else { return Ok(()) };
        if let Err(error) = executor.adopt(saver, origin.seq, state).and_then(|()| saver.renew()) {
            return self.on_disk_error(host, &error);
        }
        self.note(End::Host(host), "first states loaded", "");
        Ok(())
    }

    pub(super) fn on_disk_error(&mut self, host: usize, error: &dyn fmt::Display) -> Verdict {
        ensure!(self.hosts[host].is_disk_doomed || !self.is_correct(host), Assertions, "host {host} stops: {error}");
        self.count("crashes in the middle of a write");
        self.crash(host);
        Ok(())
    }

    /// Tells the checker which states are durable.
    pub(super) fn audit_states(&mut self, host: usize) -> Verdict {
        if self.is_correct(host)
            && let Some(process) = &self.hosts[host].process
        {
            for (seq, state) in process.executor.durable_states().iter() {
                self.checker.holds(host, *seq, state.root())?;
            }
        }
        Ok(())
    }

    /// Tells the coordinator that no protocol runs, and what is durable.
    fn rest(&mut self, host: usize) -> Verdict {
        let key = self.transport_key(host);
        if let Host { chain, process: Some(process), .. } = &mut self.hosts[host]
            && let Err(error) = process.coordinator.rest(chain, key, process.executor.durable_states())
        {
            return self.on_disk_error(host, &error);
        }
        self.audit_states(host)
    }

    /// Carries out what the coordinator has decided.
    pub(super) fn settle(&mut self, host: usize) -> Verdict {
        self.follow_chain(host)?;
        self.take_fetched(host)?;
        let Some(process) = &self.hosts[host].process else { return Ok(()) };
        match process.coordinator.situation().duty {
            Duty::Run(id) if process.running.is_none() && process.fetched.is_none() => self.start(host, id)?,
            Duty::Leave if self.is_correct(host) => {
                let chain = &self.hosts[host].chain;
                self.checker.leaves(&self.plan, host, epoch_of(chain), chain.current().start())?;
                self.hosts[host].process = None;
                self.hosts[host].has_left = true;
                self.note(End::Host(host), "departures", "");
            }
            Duty::Run(_) | Duty::Fetch | Duty::Serve | Duty::Leave => {}
        }
        self.poll(host)
    }

    /// Ends the instance and writes the chain, if the coordinator has a new link.
    fn follow_chain(&mut self, host: usize) -> Verdict {
        let machine = &self.hosts[host];
        let chain = machine.process.as_ref().map(|process| process.coordinator.chain());
        let Some(chain) = chain.filter(|chain| chain.epoch() != machine.chain.epoch()).cloned() else { return Ok(()) };
        if self.is_correct(host) {
            self.checker.follows(&self.plan, &chain)?;
            if chain.epoch() > self.longest.epoch() {
                self.longest = chain.clone();
            }
        }
        self.note(End::Host(host), "links followed by replicas", format_args!("to epoch {}", chain.epoch()));
        self.tempt_fate(host);
        if !self.survives_effect(host) {
            return Ok(());
        }
        self.hosts[host].chain = chain;
        let Some(Process { executor, saver, running, .. }) = &mut self.hosts[host].process else { return Ok(()) };
        // The state that the instance was about to save may still be written, although nobody hears of it.
        let unreported = running.take().and_then(|mut it| it.saves.pop_front());
        let saved = match unreported {
            Some(save) if self.dice.percent(50) => saver.save(save).map(drop),
            _ => Ok(()),
        };
        match saved.and_then(|()| executor.rewind(saver)) {
            Ok(()) => self.rest(host)?,
            Err(error) => self.on_disk_error(host, &error)?,
        }
        self.follow_chain(host)
    }

    /// Takes a state that was fetched. Writing it takes time, in which questions and answers go on.
    fn take_fetched(&mut self, host: usize) -> Verdict {
        let is_correct = self.is_correct(host);
        let Some(process) = self.hosts[host].process.as_mut().filter(|it| it.running.is_none()) else { return Ok(()) };
        let Some((seq, state)) = process.coordinator.take_fetched() else {
            let Some(part) = process.coordinator.partly_fetched() else { return Ok(()) };
            return match process.saver.keep_partly_fetched(part) {
                // A crash seldom comes in the middle of a fetch, so a start is tried here without one.
                Ok(()) => self.perhaps_try_failed_reads(host),
                Err(error) => self.on_disk_error(host, &error),
            };
        };
        if is_correct {
            self.checker.believes(host, seq, state.root())?;
        }
        process.fetched = Some((seq, state));
        let delay = self.dice.between(1, self.weather.save_max);
        self.after(delay, Event::Adopt(host));
        self.tempt_fate(host);
        Ok(())
    }

    pub(super) fn adopt(&mut self, host: usize) -> Verdict {
        let Some(Process { executor, saver, coordinator, fetched, .. }) = &mut self.hosts[host].process else {
            return Ok(());
        };
        let Some((seq, state)) = fetched.take() else { return Ok(()) };
        executor.note_fetched(coordinator.earliest_fetched());
        let before = executor.executed();
        if let Err(error) = executor.adopt(saver, seq, state) {
            return self.on_disk_error(host, &error);
        }
        ensure!(seq >= before || !self.is_correct(host), Agreement, "host {host} goes back from {before} to {seq}");
        let what = if seq == self.checker.first { "first states fetched" } else { "states fetched between instances" };
        self.note(End::Host(host), what, format_args!("at {seq}"));
        self.count_during_undo("states fetched during an undo");
        self.rest(host)?;
        self.settle(host)
    }

    /// Opens the log of a member's epoch, or creates it. If the member refuses to start, its operator runs `recover`.
    fn open_log(&mut self, host: usize, executed: Seq, has_seen_switch: bool) -> Result<OpenLog, LogError> {
        let machine = &mut self.hosts[host];
        let epoch = machine.chain.epoch();
        let identity = machine.identity(epoch);
        let rotations =
            |epoch: Epoch| self.plan.seat(usize::try_from(epoch.get()).ok()?, host).map(|it| it.1.rotations);
        if machine.entered.map(rotations) != Some(rotations(epoch)) {
            // A new key has forgotten nothing.
            machine.memory = Memory::Kept;
        }
        let markers = Markers { entered: machine.entered, memory: machine.memory, executed, has_seen_switch };
        let disk = machine.disk.clone();
        let past = OwnPast::find(&machine.disk, &machine.chain, identity, markers)?;
        let mut start = past.start(epoch);
        let is_lost = machine.entered == Some(epoch) && !past.has_log;
        if self.plan.liars.contains(&host) {
            // A liar that has crashed does not care what it has promised.
            start = Start::Fresh;
        } else if start == Start::Refused {
            machine.memory = Memory::Lost;
            start = Start::Resumed(Memory::Lost);
            self.note(End::Host(host), "refused starts", "");
        }
        let options = if self.seed.is_multiple_of(2) { LOG } else { ROOMY_LOG };
        if !past.has_log {
            return Ok(OpenLog { log: Log::create(disk, identity, options)?, records: Vec::new(), start, is_lost });
        }
        let (log, recovered) = Log::open(disk, identity, options)?;
        if recovered.torn_bytes > 0 {
            self.count("torn logs");
        }
        Ok(OpenLog { log, records: recovered.records, start, is_lost })
    }

    fn start(&mut self, host: usize, id: ReplicaId) -> Verdict {
        let cluster = self.hosts[host].chain.current().clone();
        let epoch = epoch_of(&self.hosts[host].chain);
        let Some(Process { executor, coordinator, .. }) = &mut self.hosts[host].process else { return Ok(()) };
        if let Err(error) = executor.enter(cluster.clone(), Arc::new(self.plan.service.machine(&cluster))) {
            return self.on_disk_error(host, &error);
        }
        let executed = executor.executed();
        let state = executor.service().root();
        let has_seen_switch = coordinator.has_seen_switch();
        let intact = self.perhaps_spoil_log(host);
        let OpenLog { log, records, start, is_lost } = match (self.open_log(host, executed, has_seen_switch), intact) {
            (Ok(opened), _) => opened,
            (Err(error), None) => return self.on_disk_error(host, &error),
            (Err(_), Some(intact)) => {
                self.repair_disk(host, intact);
                return Ok(());
            }
        };
        ensure!(
            !is_lost || start == Start::Resumed(Memory::Lost),
            Vows,
            "host {host} starts {start:?} without its log"
        );
        if self.is_correct(host) {
            self.checker.specification.follow(&self.plan, &self.hosts[host].chain);
            of_vows(self.checker.vows[epoch].recovered(id, records.iter().map(Vec::as_slice)), epoch)?;
        }
        let attack = (!self.is_correct(host)).then(|| self.choose_attack(cluster.contents().protocol));
        let number = self.ticket();
        let machine = &mut self.hosts[host];
        let origin = Origin { start, nonce: number, memory: machine.memory, records, executed, state };
        let Some(instance) = instance::create(&cluster, id, &self.referee, attack, origin) else {
            return Err((Rule::Progress, format!("host {host} cannot recover in epoch {epoch}")));
        };
        // The log comes before the marker, or a crash between the two would look like a lost log.
        machine.entered = Some(cluster.epoch());
        machine.is_stubborn = attack.is_some() && self.plan.seat(epoch + 1, host).is_none() && self.dice.percent(70);
        let Some(Process { executor, coordinator, running, .. }) = &mut machine.process else { return Ok(()) };
        executor.note_fetched(coordinator.earliest_fetched());
        executor.purge_with(&log);
        let mut observer = Observer::default();
        coordinator.run(id);
        if let Err(error) =
            observer.look(executor, None).and_then(|it| it.map(|it| coordinator.observe(it)).transpose())
        {
            return self.on_disk_error(host, &error);
        }
        *running = Some(Running {
            number,
            epoch,
            id,
            instance,
            log,
            is_syncing: false,
            durable: 0,
            tasks: VecDeque::new(),
            read_ahead: ReadAhead::default(),
            saves: VecDeque::new(),
            tentative: VecDeque::new(),
            reads: Reads::new(executed),
            clock: None,
            reports: attack.is_none().then(|| Reports::new(&cluster)),
            view_of_undo: None,
            observer,
            trial: None,
        });
        if attack.is_none() {
            self.checker.believes(host, executed, state)?;
            let is_recent = executed >= cluster.start();
            ensure!(is_recent, Agreement, "host {host} starts epoch {epoch} with the state at {executed}");
            self.audit_clients(host)?;
            if start == Start::Resumed(Memory::Lost) {
                self.try_consent(host)?;
            }
            self.start_own_client(host);
            self.start_clock(host);
        }
        let what = if attack.is_some() { "starts of liars" } else { name_of(start) };
        let name = attack.map_or("", |attack| attack.description().name);
        self.note(End::Host(host), what, format_args!("epoch {epoch} at {executed} {name}"));
        self.step(host, Stimulus::Start)?;
        self.step_reporter(host)
    }

    /// Shows the checker whom a replica serves when it starts, and who of them may read.
    fn audit_clients(&self, host: usize) -> Verdict {
        let Host { chain, process: Some(Process { executor, .. }), .. } = &self.hosts[host] else { return Ok(()) };
        let service = executor.service();
        let seq = executor.executed();
        let read = self.plan.service.read(0);
        // A closed state answers nobody, and with format 1 every client has all rights.
        if service.is_closed() || chain.current().contents().governance.is_none() {
            return Ok(());
        }
        let clients = governance::clients(chain.current(), service.seal().map()).into_iter().map(|it| it.client);
        let shown = |client| self.plan.service.shown(&synod_storage::read(service, client, seq, &read)?);
        let served = clients.map(|client| (client, shown(client).is_some()));
        self.checker.serves(&self.plan, epoch_of(chain), seq, &served.collect())
    }
}

/// What the start of a correct replica counts as.
fn name_of(start: Start) -> &'static str {
    match start {
        Start::Fresh => "fresh starts",
        Start::Resumed(Memory::Kept) => "resumed starts",
        Start::Resumed(Memory::Lost) | Start::Refused => "starts after a lost log",
    }
}
