//! One run: hosts, clients and a network in virtual time. Faults happen until the world heals.
//!
//! After that everybody is up and connected, and liars go on lying. The run ends when all has completed.

mod backups;
mod carrier;
mod changes;
mod clients;
mod clocks;
mod driver;
mod erasures;
mod failed_reads;
mod faults;
mod floods;
mod handover;
mod host;
mod leases;
mod lies;
mod meetings;
mod operators;
mod prefixes;
mod reads;
mod reports;
mod spoiled_logs;
mod theft;
mod traps;

use crate::campaign::{Failure, SeedReport};
use crate::checker::{Checker, Rule, Verdict, check_first_state, ensure};
use crate::dice::Dice;
use crate::plan::{CHANGES, CLIENTS, Government, Member, PARTIES, Plan, SESSION, client_id};
use crate::time;
use backups::Backups;
use bytes::Bytes;
use clients::User;
use faults::Weather;
use host::Host;
use operators::Operators;
use std::collections::{BTreeMap, VecDeque};
use synod_client_logic::ClientTimer;
use synod_kernel::change::{Chain, Successor};
use synod_kernel::{ClientId, Faults, Membership};
use synod_sim::Count;
use synod_sim::options::{MILLISECOND, SECOND};
use synod_sim::panics::caught;
use synod_sim::schedule::Schedule;
use synod_storage::checkpoint::CheckpointError;
use synod_storage::{Disk, try_read};
use synod_testkit::symbolic::Referee;
use theft::Theft;
use traps::Trap;

/// How long after the healing everything has to be complete.
const PATIENCE: u64 = 120 * SECOND;
/// Events of a run, at most.
const EVENTS_MAX: u64 = 3_000_000;
/// Notes that are kept for a failure.
const NOTES_MAX: usize = 120;

/// An end of a connection.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum End {
    Host(usize),
    /// A client, by its number. The hosts' own clients follow the others.
    Client(usize),
}

/// What is on its way. Frames name the epoch of their sender, as their headers do.
#[derive(Clone)]
enum Frame {
    Message(Bytes),
    /// A request of this client.
    Request(ClientId, Bytes),
    /// A request that a replica passes on.
    Forwarded(Bytes),
    Reply(Bytes),
    Query(Bytes),
    Told(Bytes),
    /// Tells a client that its epoch is over.
    Later,
    Question(HandoverFrame),
    Answer(HandoverFrame),
}

/// A question on a handover connection, or its answer.
#[derive(Clone)]
struct HandoverFrame {
    /// The number by which the asker finds the question of an answer.
    ticket: u64,
    /// The address that is asked.
    address: String,
    /// The transport key of the frame's sender.
    key: [u8; 32],
    bytes: Bytes,
}

/// What can happen to the instance that a host runs.
#[derive(Clone, Copy)]
enum Chore {
    Fire(u64),
    Sync,
    Work,
    Save,
    Try,
    ExpireReads,
    Report,
}

enum Event {
    Arrive {
        from: End,
        to: End,
        epoch: usize,
        frame: Frame,
    },
    /// Only for the instance with this number.
    Chore {
        host: usize,
        instance: u64,
        chore: Chore,
    },
    Boot(usize),
    Poll(usize),
    Adopt(usize),
    GiveUp {
        host: usize,
        address: String,
        ticket: u64,
    },
    Turn(usize),
    Wake {
        client: usize,
        timer: ClientTimer,
        ticket: u64,
    },
    Clock,
    Operator,
    Theft,
    /// The liars look whether a tick has begun after this one.
    FalseTick(u64),
    Erasure,
    Flood,
    Fault,
    Heal,
    Review,
}

pub(crate) struct World {
    seed: u64,
    dice: Dice,
    /// For trials that leave the run as it is. So a change of these trials moves no seed.
    trial_dice: Dice,
    plan: Plan,
    referee: Referee,
    now: u64,
    events: Schedule<Event>,
    tickets: u64,
    weather: Weather,
    hosts: Vec<Host>,
    users: Vec<User>,
    /// How many requests each client has signed that waits for no answers.
    posted: BTreeMap<ClientId, u64>,
    operators: Operators,
    theft: Theft,
    trap: Trap,
    erasures: erasures::Erasures,
    backups: Backups,
    /// The longest chain that a correct replica has.
    longest: Chain,
    /// The last epoch for which operators have made keys and started hosts.
    prepared: usize,
    /// In how many epochs the worker has asked for large results.
    bursts: usize,
    /// The attack that all liars carry out wherever the protocol has it. Otherwise each start of a liar draws one.
    preferred_attack: Option<&'static str>,
    messages_between_liars: u64,
    /// Every successor that was made. Liars know them all.
    successors: Vec<Successor>,
    checker: Checker,
    counts: BTreeMap<&'static str, u64>,
    notes: VecDeque<String>,
    is_complete: bool,
}

/// The number of the newest epoch of a chain.
fn epoch_of(chain: &Chain) -> usize {
    chain.links().len()
}

impl World {
    pub(crate) fn new(seed: u64, preferred_attack: Option<&'static str>) -> Self {
        let mut dice = Dice::new(seed);
        let plan = Plan::draw(seed, &mut dice);
        let chain = Chain::new(plan.first());
        // A position has the same symbolic key in all epochs, so only the epoch in a statement tells them apart.
        let positions = Membership::new(16, Faults::Crash(0)).expect("that is a membership");
        let referee = Referee::new(seed, positions, (0..PARTIES).map(client_id).chain(plan.clocks()));
        Self {
            seed,
            weather: Weather::draw(plan.hosts, &mut dice),
            hosts: (0..plan.hosts).map(|_| Host::new(chain.clone())).collect(),
            users: (0..CLIENTS + plan.hosts)
                .map(|it| User::new(client_id(it), SESSION, chain.clone(), &referee))
                .collect(),
            posted: BTreeMap::new(),
            operators: Operators::default(),
            theft: Theft::default(),
            trap: Trap::default(),
            erasures: erasures::Erasures::default(),
            backups: Backups::default(),
            checker: Checker::new(&plan, chain.current()),
            dice,
            trial_dice: Dice::new(!seed),
            plan,
            referee,
            now: 0,
            events: Schedule::default(),
            tickets: 0,
            longest: chain,
            prepared: 0,
            bursts: 0,
            preferred_attack,
            messages_between_liars: 0,
            successors: Vec::new(),
            counts: BTreeMap::new(),
            notes: VecDeque::new(),
            is_complete: false,
        }
    }

    pub(crate) fn run(mut self) -> SeedReport {
        let verdict = caught(|| Ok(self.run_to_end())).unwrap_or_else(|panic| Err((Rule::Assertions, panic.sentence)));
        let network = [("lost frames", Count::Lost), ("duplicated frames", Count::Duplicated)];
        self.counts.extend(network.map(|(what, count)| (what, self.weather.counters.get(count))));
        let model = &self.checker.model;
        self.counts.insert("requests refused at execution for lack of rights", model.refusals);
        self.counts.insert("requests ordered again in a later epoch", model.repetitions);
        self.counts.insert("timers fired", model.timers.fired());
        self.counts.insert("timers that votes of former members did not fire", model.timers.near_misses);
        self.counts.insert("batches", self.checker.last().get() - self.checker.first.get());
        self.counts.insert("restored clusters", self.plan.past.is_some().into());
        self.counts.insert("restored stores with a lease", self.plan.past.iter().any(|it| it.lease.is_some()).into());
        let is_joint = self.plan.shapes[0].government.is_joint();
        self.counts.insert("clusters that govern jointly from the start", is_joint.into());
        self.counts.insert("restored clusters that govern jointly", (is_joint && self.plan.past.is_some()).into());
        let has_edition = |epoch: usize| self.plan.shapes[epoch].government.edition.is_some();
        self.counts.insert("recommended clusters", (self.plan.is_recommended && has_edition(0)).into());
        self.counts
            .insert("retentions without the edition", (self.plan.has_retention() && !has_edition(CHANGES)).into());
        let history = self.checker.history.iter().flat_map(|history| history.events());
        let changes = self.plan.shapes.iter().skip(1).take(model.epoch()).map(|shape| shape.change);
        for event in changes.chain(model.events()).chain(history) {
            *self.counts.entry(event).or_default() += 1;
        }
        let steps = self.checker.specification.taken();
        self.counts.insert("steps of the specification", steps.values().sum());
        let failure =
            verdict.err().map(|(rule, sentence)| Failure { seed: self.seed, rule, sentence, story: self.story() });
        SeedReport { counts: self.counts, steps, failure }
    }

    fn run_to_end(&mut self) -> Verdict {
        check_first_state(&self.plan, self.longest.current())?;
        for member in self.plan.shapes[0].members.clone() {
            self.after(0, Event::Boot(member.host));
        }
        for client in 0..CLIENTS {
            self.after(MILLISECOND, Event::Turn(client));
        }
        self.after(MILLISECOND, Event::Clock);
        if self.plan.traitors_host.is_some() {
            self.after(MILLISECOND, Event::Operator);
        }
        if self.plan.has_retention() {
            self.after(MILLISECOND, Event::Theft);
            self.after(MILLISECOND, Event::Erasure);
            if self.dice.percent(50) {
                self.after(MILLISECOND, Event::FalseTick(0));
            }
        }
        if !self.plan.liars.is_empty() {
            self.after(SECOND, Event::Flood);
        }
        self.after(0, Event::Fault);
        self.after(self.weather.heals_at, Event::Heal);
        while !self.is_complete
            && let Some((time, event)) = self.events.take_next()
        {
            self.now = time;
            ensure!(self.tickets < EVENTS_MAX, Progress, "the run does not end: {:?}", self.unfinished());
            match self.liar_of(&event) {
                // An attack may ask its executor for nonsense. That ends the liar, and is no failure.
                Some(liar) => caught(|| Ok(self.handle(event))).unwrap_or_else(|_| {
                    self.hosts[liar].is_stubborn = false;
                    self.crash(liar);
                    Ok(())
                })?,
                None => match caught(|| Ok(try_read(|| self.handle(event)))) {
                    Ok(handled) => handled.unwrap_or_else(|error| self.on_unreadable(&error))?,
                    Err(panic) => return Err((Rule::Assertions, panic.sentence)),
                },
            }
        }
        self.counts.insert("histories that have expired", self.plan.has_retention().into());
        self.counts.insert("events", self.tickets);
        self.counts.insert("virtual seconds", self.now / SECOND);
        Ok(())
    }

    /// The world and its checkers look into the states of hosts, whose power may go off. That ends the host.
    fn on_unreadable(&mut self, error: &CheckpointError) -> Verdict {
        let is_off = |host: &Host| host.is_disk_doomed && host.disk.list().is_err();
        match self.hosts.iter().position(is_off) {
            Some(host) => self.on_disk_error(host, error),
            None => Err((Rule::Assertions, error.to_string())),
        }
    }

    fn liar_of(&self, event: &Event) -> Option<usize> {
        let (Event::Chore { host, .. } | Event::Arrive { to: End::Host(host), .. }) = event else { return None };
        Some(*host).filter(|host| !self.is_correct(*host))
    }

    fn handle(&mut self, event: Event) -> Verdict {
        match event {
            Event::Arrive { from, to: End::Host(host), epoch, frame } => self.on_frame(host, from, epoch, frame),
            Event::Arrive { from, to: End::Client(client), epoch, frame } => self.on_answer(client, from, epoch, frame),
            Event::Chore { host, instance, chore } => self.on_chore(host, instance, chore),
            Event::Boot(host) => {
                self.perhaps_try_failed_reads(host)?;
                self.boot(host)
            }
            Event::Adopt(host) => self.adopt(host),
            Event::Poll(host) => {
                if self.hosts[host].process.as_ref().is_some_and(|process| process.polls_at == self.now) {
                    self.poll(host)?;
                }
                Ok(())
            }
            Event::GiveUp { host, address, ticket } => self.hear(host, &address, ticket, None),
            Event::Turn(client) if client < CLIENTS => self.on_turn(client),
            Event::Turn(client) => self.on_clock_turn(client - CLIENTS),
            Event::Wake { client, timer, ticket } => self.on_wake(client, timer, ticket),
            Event::Clock => {
                self.on_clock();
                Ok(())
            }
            Event::Operator => {
                self.on_operator();
                Ok(())
            }
            Event::Erasure => self.on_erasure(),
            Event::FalseTick(last) => {
                self.report_first(last);
                Ok(())
            }
            Event::Theft => {
                self.on_theft();
                Ok(())
            }
            Event::Flood => self.on_flood(),
            Event::Fault => self.on_fault(),
            Event::Heal => {
                self.weather.network.heal();
                self.on_review()
            }
            Event::Review => self.on_review(),
        }
    }

    fn on_review(&mut self) -> Verdict {
        self.help_the_stranded()?;
        let unfinished = self.unfinished();
        ensure!(self.now < self.weather.heals_at + PATIENCE, Progress, "{}", unfinished.unwrap_or_default());
        self.is_complete = unfinished.is_none();
        self.after(100 * MILLISECOND, Event::Review);
        Ok(())
    }

    /// Says what is not complete yet.
    fn unfinished(&self) -> Option<String> {
        if self.checker.model.epoch() < CHANGES {
            return Some(format!("epoch {} does not end", self.checker.model.epoch()));
        }
        if self.plan.traitors_host.is_some() && !self.operators.are_finished() {
            return Some("the operators have turns left".to_owned());
        }
        if self.checker.model.agenda.is_overdue(self.date_ms()) {
            return Some("a ballot does not expire".to_owned());
        }
        if let Some(lease) = self.checker.model.data.leases.awaited() {
            return Some(format!("lease {lease} does not end"));
        }
        if let Some(history) = &self.checker.history
            && let Some(remainder) =
                history.remainder().or((!self.theft.is_over()).then(|| "the thief has turns left".to_owned()))
        {
            return Some(remainder);
        }
        if let Some(erasure) = self.unfinished_erasure() {
            return Some(erasure);
        }
        let is_settled = |host: usize| match self.plan.seat(CHANGES, host) {
            Some(_) => self.hosts[host].running().is_some_and(|running| running.epoch == CHANGES),
            None => self.hosts[host].has_left || (0..CHANGES).all(|epoch| self.plan.seat(epoch, host).is_none()),
        };
        let host = (0..self.hosts.len()).find(|host| self.is_correct(*host) && !is_settled(*host));
        let client = (0..CLIENTS).find(|it| self.checker.model.is_listed(*it) && !self.users[*it].is_finished());
        let host = host.map(|host| format!("host {host} neither runs the last epoch nor leaves"));
        let backup = self.backups.current.as_ref().map(|_| "a backup does not end".to_owned());
        host.or(client.map(|client| format!("a request of client {client} does not end"))).or(backup).or(self
            .checker
            .beliefs
            .first()
            .map(|(key, seq, _)| format!("{key:?} was believed at {seq}, and is never executed")))
    }

    fn story(&self) -> Vec<String> {
        let shapes = self.plan.shapes.iter().enumerate().map(|(epoch, it)| {
            let members: Vec<String> = it.members.iter().map(|member| member.address()).collect();
            let Government { form, operators, registry, retention, edition, .. } = &it.government;
            let kept = registry.as_ref().map(|registry| registry.keys().collect::<Vec<_>>());
            let government =
                format!("{form:?} government by {operators:?}, registry {kept:?}, {retention:?}, {edition:?}");
            format!(
                "epoch {epoch} ({}): {} with f = {} at {members:?}; {government}",
                it.change, it.protocol, it.faults
            )
        });
        let faults = format!(
            "{:?}; liars {:?}; the faults end at {} ms",
            self.plan.service,
            self.plan.liars,
            self.weather.heals_at / MILLISECOND
        );
        let past = self.plan.past.iter().map(|past| {
            format!("restored at {} on hosts {:?}, with the grants {:?}", past.origin.seq, past.holders, past.grants)
        });
        let hosts = self.hosts.iter().enumerate().map(|(number, host)| format!("host {number}: {host}"));
        let users =
            self.users.iter().take(CLIENTS).enumerate().map(|(number, user)| format!("client {number}: {user}"));
        shapes.chain(past).chain([faults]).chain(self.notes.iter().cloned()).chain(hosts).chain(users).collect()
    }

    fn is_correct(&self, host: usize) -> bool {
        !self.plan.liars.contains(&host)
    }

    fn is_healed(&self) -> bool {
        self.now >= self.weather.heals_at
    }

    /// What the wall clocks of correct replicas and operators show, in milliseconds since 1970.
    fn date_ms(&self) -> u64 {
        time::shown_at(self.now).date_ms
    }

    fn ticket(&mut self) -> u64 {
        self.tickets += 1;
        self.tickets
    }

    fn after(&mut self, delay: u64, event: Event) {
        self.tickets += 1;
        self.events.plan(self.now.saturating_add(delay), event);
    }

    fn count(&mut self, what: &'static str) {
        *self.counts.entry(what).or_default() += 1;
    }

    /// Counts an event, and keeps it for the story of a failure.
    fn note(&mut self, who: End, what: &'static str, details: impl std::fmt::Display) {
        self.count(what);
        if self.notes.len() == NOTES_MAX {
            self.notes.pop_front();
        }
        self.notes.push_back(format!("{:>6} ms {who:?}: {what} {details}", self.now / MILLISECOND));
    }

    /// The host that listens at an address. One that has moved listens at its old address until it knows of the switch.
    fn listener(&self, address: &str) -> Option<usize> {
        let (host, moves) = Member::locate(address)?;
        let epoch = epoch_of(self.hosts[host].process.as_ref()?.coordinator.chain());
        (0..=epoch)
            .rev()
            .find_map(|epoch| self.plan.seat(epoch, host))
            .is_none_or(|(_, it)| it.moves <= moves)
            .then_some(host)
    }

    /// Sends a frame to the member of an epoch at a position.
    fn send_to_member(&mut self, from: End, epoch: usize, position: usize, frame: Frame) {
        if let Some(member) = self.plan.shapes[epoch].members.get(position) {
            self.send(from, End::Host(member.host), epoch, frame);
        }
    }

    fn send(&mut self, from: End, to: End, epoch: usize, frame: Frame) {
        for at in self.weather.arrivals(self.now, from, to, &mut self.dice) {
            self.after(at - self.now, Event::Arrive { from, to, epoch, frame: frame.clone() });
        }
    }

    /// Whether a client is connected to a strong quorum of the members that are in this epoch.
    fn has_quorum(&self, who: End, epoch: usize) -> bool {
        self.connected(who, epoch) >= self.plan.shapes[epoch].strong()
    }

    /// To how many other members somebody is connected that are in this epoch.
    fn connected(&self, who: End, epoch: usize) -> usize {
        let is_connected = |member: &&Member| {
            let process = self.hosts[member.host].process.as_ref();
            process.is_some_and(|process| epoch_of(process.coordinator.chain()) == epoch)
                && End::Host(member.host) != who
                && !self.weather.is_cut(self.now, who, End::Host(member.host))
        };
        self.plan.shapes[epoch].members.iter().filter(is_connected).count()
    }
}
