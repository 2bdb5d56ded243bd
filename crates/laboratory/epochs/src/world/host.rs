//! A replica's machine: what is durable there, and how its process starts and ends the instances of the epochs.
//!
//! This mirrors the node. The chain and the notes are written atomically, and each epoch has a log of its own.

use super::reads::Reads;
use super::{End, Event, World, epoch_of};
use crate::checker::{Verdict, ensure};
use crate::instance::{self, Instance, Stimulus};
use crate::plan::Owner;
use crate::service::{Counters, GET};
use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::fmt;
use std::sync::Arc;
use synod_kernel::change::Chain;
use synod_kernel::ed25519::SecretKey;
use synod_kernel::gate::LogCommand;
use synod_kernel::process::{Memory, MemoryNote};
use synod_kernel::{Batch, ClientId, Epoch, Executed, ReplicaId, Seq, Task};
use synod_state::governance;
use synod_state::handover::{Duty, Evidence, Handover, Start};
use synod_state::map::Snapshot;
use synod_storage::{Executor, ExecutorError, Identity, MemoryDisk, Opened, Save, Saver};

/// Bytes of a chunk of state. States are small here, and a transfer has to take several chunks.
pub(super) const CHUNK_BYTES: usize = 4 << 10;

/// A machine.
pub(super) struct Host {
    pub(super) disk: MemoryDisk,
    pub(super) chain: Chain,
    /// The durable records of each epoch.
    pub(super) logs: BTreeMap<usize, Vec<Vec<u8>>>,
    pub(super) entered: Option<Epoch>,
    pub(super) memory: MemoryNote,
    /// How often its operator has made new keys.
    pub(super) rotations: usize,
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
    pub(super) executor: Executor<Counters, MemoryDisk>,
    pub(super) saver: Saver<MemoryDisk>,
    pub(super) handover: Handover,
    pub(super) running: Option<Running>,
    /// A state that was fetched, and is being written.
    pub(super) fetched: Option<(Seq, Snapshot)>,
    /// The ticket of the question that is in flight to each address.
    pub(super) asking: BTreeMap<String, u64>,
    /// The states that were named to each asker.
    pub(super) kept: BTreeMap<End, BTreeMap<Seq, Snapshot>>,
    pub(super) polls_at: u64,
    /// The newest epoch of which it has seen a frame since it has asked.
    pub(super) seen: usize,
}

/// The instance of one epoch.
pub(super) struct Running {
    /// No other instance of the run has it.
    pub(super) number: u64,
    pub(super) epoch: usize,
    pub(super) instance: Box<dyn Instance>,
    pub(super) unsynced: Vec<LogCommand>,
    /// How many commands to the log are durable.
    pub(super) durable: u64,
    /// Each with the commands to the log that came before it.
    pub(super) tasks: VecDeque<(Task, u64)>,
    pub(super) saves: VecDeque<Save>,
    /// Executions that count when so many commands are durable.
    pub(super) tentative: VecDeque<(u64, Seq, Batch, Vec<Executed>)>,
    /// The version of the records of governance, and the clients in it.
    pub(super) door: Option<(u64, BTreeSet<ClientId>)>,
    pub(super) reads: Reads,
    pub(super) is_witnessed: bool,
}

impl Host {
    pub(super) fn new(chain: Chain) -> Self {
        Self {
            disk: MemoryDisk::new(),
            chain,
            logs: BTreeMap::new(),
            entered: None,
            memory: MemoryNote::default(),
            rotations: 0,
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

    /// Writes so many of the commands to the log of the running instance.
    pub(super) fn write_log(&mut self, count: usize) {
        let Some(running) = self.process.as_mut().and_then(|process| process.running.as_mut()) else { return };
        let log = self.logs.entry(running.epoch).or_default();
        for command in running.unsynced.drain(..).take(count) {
            running.durable += 1;
            match command {
                LogCommand::Append(record) => log.push(record),
                LogCommand::Replace(records) => *log = records,
            }
        }
    }
}

impl fmt::Display for Host {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Some(process) = &self.process else { return f.write_str(if self.has_left { "has left" } else { "down" }) };
        let (epoch, duty, memory) = (epoch_of(&self.chain), process.handover.duty(), self.memory.memory());
        let (executed, states) = (process.executor.executed(), process.executor.durable_states());
        write!(f, "epoch {epoch}, {duty:?}, memory {memory:?}, executed {executed}, holds {:?}", states.keys())?;
        self.running().iter().try_for_each(|running| write!(f, ", {:?}", running.instance.status()))
    }
}

impl World {
    /// The voting keys that a host has.
    pub(super) fn keys(&self, host: usize) -> Vec<SecretKey> {
        (0..=self.hosts[host].rotations).map(|rotations| Owner::Voting(host, rotations).secret()).collect()
    }

    pub(super) fn open(&self, host: usize, disk: MemoryDisk) -> Result<Opened<Counters, MemoryDisk>, ExecutorError> {
        let cluster = self.hosts[host].chain.current();
        let identity = Identity { cluster: cluster.scope().domain.cluster.0, replica: 0, incarnation: 1 };
        Executor::open(disk, identity, Arc::new(Counters::of(cluster)))
    }

    pub(super) fn boot(&mut self, host: usize) -> Verdict {
        let Opened { executor, saver, .. } = match self.open(host, self.hosts[host].disk.clone()) {
            Ok(opened) => opened,
            Err(error) => return self.on_disk_error(host, &error),
        };
        let handover = Handover::new(self.hosts[host].chain.clone(), self.keys(host), executor.durable_states());
        let (executor, asking, kept) = (executor.with_chunk_bytes(CHUNK_BYTES), BTreeMap::new(), BTreeMap::new());
        let polls_at = self.now;
        self.hosts[host].process =
            Some(Process { executor, saver, handover, running: None, fetched: None, asking, kept, polls_at, seen: 0 });
        self.after(0, Event::Poll(host));
        self.load_first_state(host)?;
        self.hold(host)?;
        self.settle(host)
    }

    /// Loads the first state of a restored cluster from its file, if the host has that file and needs it.
    fn load_first_state(&mut self, host: usize) -> Verdict {
        let Some(past) = self.plan.past.as_ref().filter(|past| past.holders.contains(&host)) else { return Ok(()) };
        let (state, Host { chain, process, .. }) = (past.state.clone(), &self.hosts[host]);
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

    pub(super) fn on_disk_error(&mut self, host: usize, error: &ExecutorError) -> Verdict {
        ensure!(self.hosts[host].is_disk_doomed || !self.is_correct(host), Assertions, "host {host} stops: {error}");
        self.count("crashes while a state is written");
        self.crash(host);
        Ok(())
    }

    /// Tells the checker and the handover which states are durable.
    pub(super) fn hold(&mut self, host: usize) -> Verdict {
        let is_correct = self.is_correct(host);
        let Some(process) = &mut self.hosts[host].process else { return Ok(()) };
        let states = process.executor.durable_states();
        states
            .iter()
            .filter(|_| is_correct)
            .try_for_each(|(seq, state)| self.checker.holds(host, *seq, state.root()))?;
        process.handover.hold(states);
        Ok(())
    }

    /// Carries out what the handover has decided.
    pub(super) fn settle(&mut self, host: usize) -> Verdict {
        self.follow_chain(host)?;
        self.take_fetched(host)?;
        let Some(process) = &self.hosts[host].process else { return Ok(()) };
        match process.handover.duty() {
            Duty::Run(id) if process.running.is_none() && process.fetched.is_none() => self.start(host, id)?,
            Duty::Leave if self.is_correct(host) => {
                let chain = &self.hosts[host].chain;
                self.checker.leaves(&self.plan, host, (epoch_of(chain), chain.current().start()))?;
                (self.hosts[host].process, self.hosts[host].has_left) = (None, true);
                self.note(End::Host(host), "departures", "");
            }
            Duty::Run(_) | Duty::Fetch | Duty::Serve | Duty::Leave => {}
        }
        self.hurry(host);
        Ok(())
    }

    /// Ends the instance and writes the chain, if the handover has a new link.
    fn follow_chain(&mut self, host: usize) -> Verdict {
        let machine = &self.hosts[host];
        let chain = machine.process.as_ref().map(|process| process.handover.chain());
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
        let unreported = self.end_instance(host).filter(|_| self.dice.percent(50));
        let Some(Process { executor, saver, .. }) = &mut self.hosts[host].process else { return Ok(()) };
        let saved = unreported.map_or(Ok(()), |save| saver.save(save).map(drop));
        match saved.and_then(|()| executor.rewind(saver)) {
            Ok(()) => self.hold(host)?,
            Err(error) => self.on_disk_error(host, &error)?,
        }
        self.follow_chain(host)
    }

    /// Drops the instance. Some of its records reach the log. Returns the state that it was about to save.
    pub(super) fn end_instance(&mut self, host: usize) -> Option<Save> {
        let written = self.dice.below(self.hosts[host].running()?.unsynced.len() + 1);
        self.hosts[host].write_log(written);
        self.hosts[host].process.as_mut()?.running.take()?.saves.pop_front()
    }

    /// Takes a state that was fetched. Writing it takes time, in which questions and answers go on.
    fn take_fetched(&mut self, host: usize) -> Verdict {
        let is_correct = self.is_correct(host);
        let Some(process) = self.hosts[host].process.as_mut().filter(|it| it.running.is_none()) else { return Ok(()) };
        let Some((seq, state)) = process.handover.take_fetched() else { return Ok(()) };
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
        let Some(Process { executor, saver, fetched, .. }) = &mut self.hosts[host].process else { return Ok(()) };
        let Some((seq, state)) = fetched.take() else { return Ok(()) };
        let before = executor.executed();
        if let Err(error) = executor.adopt(saver, seq, state) {
            return self.on_disk_error(host, &error);
        }
        ensure!(seq >= before || !self.is_correct(host), Agreement, "host {host} goes back from {before} to {seq}");
        let what = if seq == self.checker.first { "first states fetched" } else { "states fetched between instances" };
        self.note(End::Host(host), what, format_args!("at {seq}"));
        self.hold(host)?;
        self.settle(host)
    }

    /// Decides how a member starts its epoch. If it refuses to, its operator runs `recover`.
    fn decide_start(&mut self, host: usize) -> Start {
        let machine = &mut self.hosts[host];
        let (epoch, has_witnessed_switch) =
            (epoch_of(&machine.chain), machine.process.as_ref().is_some_and(|it| it.handover.has_witnessed_switch()));
        let rotations = |epoch| self.plan.seat(epoch, host).map(|(_, member)| member.rotations);
        let has_same_key =
            machine.entered.and_then(|it| usize::try_from(it.get()).ok()).map(rotations) == Some(rotations(epoch));
        let memory = if has_same_key { machine.memory.memory() } else { Memory::Kept };
        machine.memory = MemoryNote::new(memory);
        let has_log = machine.logs.contains_key(&epoch);
        match (Evidence { entered: machine.entered, has_log, memory, has_witnessed_switch })
            .start(machine.chain.epoch())
        {
            Start::Refused => {
                machine.memory = MemoryNote::new(Memory::Lost);
                self.note(End::Host(host), "refused starts", "");
                Start::Resumed(Memory::Lost)
            }
            start @ (Start::Fresh | Start::Resumed(_)) => start,
        }
    }

    fn start(&mut self, host: usize, id: ReplicaId) -> Verdict {
        let (cluster, epoch) = (self.hosts[host].chain.current().clone(), epoch_of(&self.hosts[host].chain));
        let (start, number) = (self.decide_start(host), self.ticket());
        let attacks = || synod_attacks::pbft::catalogue_of(cluster.contents().protocol);
        let attack = (!self.is_correct(host)).then(|| self.dice.pick(&attacks()));
        let mut instance = instance::create(&cluster, id, &self.referee, attack);
        if let Start::Resumed(memory) = start {
            ensure!(instance.resume(memory, number), Progress, "host {host} cannot recover in epoch {epoch}");
        }
        let machine = &mut self.hosts[host];
        let has_forgotten = machine.entered == Some(cluster.epoch()) && !machine.logs.contains_key(&epoch);
        ensure!(
            !has_forgotten || start == Start::Resumed(Memory::Lost),
            Vows,
            "host {host} starts {start:?} without its log"
        );
        // The log comes before the note, or a crash between the two would look like a lost log.
        let records = machine.logs.entry(epoch).or_default().clone();
        machine.entered = Some(cluster.epoch());
        machine.is_stubborn = attack.is_some() && self.plan.seat(epoch + 1, host).is_none() && self.dice.percent(70);
        let Some(Process { executor, running, .. }) = &mut machine.process else { return Ok(()) };
        executor.enter(cluster.clone(), Arc::new(Counters::of(&cluster)));
        let (executed, state) = (executor.executed(), executor.service().root());
        let (unsynced, tasks, saves, tentative, door) = Default::default();
        let (reads, is_witnessed) = (Reads::new(executed), false);
        *running = Some(Running {
            number,
            epoch,
            instance,
            unsynced,
            durable: 0,
            tasks,
            saves,
            tentative,
            door,
            reads,
            is_witnessed,
        });
        if attack.is_none() {
            self.checker.believes(host, executed, state)?;
            ensure!(
                executed >= cluster.start(),
                Agreement,
                "host {host} starts epoch {epoch} with the state at {executed}"
            );
            self.audit_clients(host)?;
        }
        let what = match start {
            _ if attack.is_some() => "starts of liars",
            Start::Fresh => "fresh starts",
            Start::Resumed(Memory::Kept) => "resumed starts",
            Start::Resumed(Memory::Lost) | Start::Refused => "starts after a lost log",
        };
        let name = attack.map_or("", |attack| attack.description().name);
        self.note(End::Host(host), what, format_args!("epoch {epoch} at {executed} {name}"));
        self.step(host, Stimulus::Start { records, executed, state })
    }

    /// Shows the checker whom a replica serves when it starts, and who of them may read.
    fn audit_clients(&self, host: usize) -> Verdict {
        let Host { chain, process: Some(Process { executor, .. }), .. } = &self.hosts[host] else { return Ok(()) };
        let (service, seq, read) = (executor.service(), executor.executed(), vec![GET, 0].into());
        // A closed state answers nobody, and with format 1 every client has all rights.
        if service.is_closed() || chain.current().contents().governance.is_none() {
            return Ok(());
        }
        let clients = governance::clients(chain.current(), service.seal().map()).into_iter().map(|it| it.client);
        let served = clients.map(|client| (client, synod_storage::read(service, client, seq, &read).is_some()));
        self.checker.serves(&self.plan, (epoch_of(chain), seq), &served.collect())
    }
}
