//! Performs a script: it decides which of the pending events happens next.

mod idle;
mod settling;

use super::command::Command;
use super::subject::{Selector, Subject, is_called};
use super::{Ending, Performance, Problem, ScriptError};
use crate::picture::{PictureBudget, TooLong};
use crate::setup::{Setup, Stage};
use idle::{Answers, Hold};
use std::collections::{BTreeMap, BTreeSet};
use synod_clusters::store::Store;
use synod_kernel::process::Status;
use synod_kernel::{ReplicaId, Seq};
use synod_sim::options::MILLISECOND;
use synod_sim::transcript::{Act, Detail, Location, Narrator, Recorder, Recording, first_name, in_words};
use synod_sim::world::{Action, Condition, Service, World};
use synod_sim::{Rule, Scenario, Violation, panics};
use synod_testkit::chooser::Seeded;

/// Events of one command, at most.
const EVENTS_MAX: usize = 100_000;

/// The commands of each scene, with their line numbers, and the budget of a recording if one is wanted.
pub(super) struct Scenes(pub(super) Vec<Vec<(usize, Command)>>, pub(super) Option<PictureBudget>);

/// Performs the scenes.
pub(super) fn play(setup: &Setup, scenes: Scenes) -> Result<(Performance, Option<Recording>), ScriptError> {
    panics::watch();
    setup.meet(&Store::service(), scenes)
}

impl Stage for Scenes {
    type Outcome = Result<(Performance, Option<Recording>), ScriptError>;

    fn play<S: Scenario>(self, scenario: S, setup: &Setup) -> Self::Outcome {
        let mut answers = Answers::default();
        let world = panics::caught(|| World::new(scenario, setup.options.clone(), [], &mut answers));
        let first = self.0.iter().flatten().next().map_or(1, |(line, _)| *line);
        let mut world = world.map_err(|violation| ended(first, &violation))?;
        let recorder = self.1.map(|budget| (Recorder::new(&mut world), budget));
        let narrator = Narrator::new(&world.setting().clients);
        let of_code = Narrator::of_code(&world.setting().clients);
        let mut player = Player {
            world,
            answers,
            narrator,
            of_code,
            detail: Detail::Summary,
            told: 0,
            held: Vec::new(),
            cut: BTreeSet::new(),
            broken: BTreeSet::new(),
            is_checked: false,
            service: None,
            recorder,
            is_picture_full: false,
        };
        let mut all = Vec::new();
        let mut all_of_code = Vec::new();
        for scene in self.0 {
            for (line, command) in scene {
                if matches!(command, Command::Release) {
                    player.check_holds()?;
                }
                player.follow(line, command).map_err(|problem| ScriptError { line, problem })?;
            }
            all.push(player.narrator.take());
            all_of_code.push(player.of_code.take());
        }
        player.check_holds()?;
        player.answers.check_asked()?;
        let recording = player.recorder.take().map(|(recorder, _)| recorder.finish());
        let ending = if recording.is_some() { Ending::default() } else { player.end() };
        Ok((Performance { scenes: all, of_code: all_of_code, ending }, recording))
    }
}

fn ended(line: usize, violation: &Violation) -> ScriptError {
    ScriptError { line, problem: Problem::Ended(violation.to_string()) }
}

struct Player<S: Scenario> {
    world: World<S>,
    answers: Answers,
    narrator: Narrator,
    /// Also tells the run in the form of older versions, to compare it with their transcripts.
    of_code: Narrator,
    detail: Detail,
    /// Events that the narrators have seen.
    told: u64,
    held: Vec<Hold>,
    /// The links that lose every message, each with its lower end first.
    cut: BTreeSet<[Location; 2]>,
    /// Rules whose violation was printed.
    broken: BTreeSet<Rule>,
    /// Whether nothing happened since the last `judge`.
    is_checked: bool,
    /// How the clients were served during the last `load`.
    service: Option<Service>,
    recorder: Option<(Recorder, PictureBudget)>,
    /// Whether the recorder has left out the end of a `settle`, so that it cannot draw anything further.
    is_picture_full: bool,
}

impl<S: Scenario> Player<S> {
    fn follow(&mut self, line: usize, command: Command) -> Result<(), Problem> {
        self.is_checked = match command {
            Command::CheckEnd => true,
            Command::State | Command::Tell(_) => self.is_checked,
            _ => false,
        };
        self.begin_recording(line, &command)?;
        match command {
            Command::Lie(who) => {
                for id in who {
                    self.take_over(id)?;
                }
            }
            Command::Submit(client, operations) => {
                panics::caught(|| self.world.submit(client, operations, &mut self.answers)).map_err(panicked)?;
            }
            Command::Run(limit) => self.run(None, limit)?,
            Command::Wait(time, limit) => self.run(Some(self.world.now() + time), limit)?,
            Command::Settle(limit) => self.settle(limit)?,
            Command::Load(duration) => self.load(duration)?,
            Command::Deliver(selector) => {
                let clients = self.world.setting().clients.clone();
                let is_meant = |_, action: &_| Subject::of(action, &clients).is_some_and(|it| selector.covers(&it));
                if !self.perform_first(is_meant)? {
                    return Err(selector.missing("in flight", self.in_flight()));
                }
            }
            Command::Drop(selector) => self.drop_all(&selector)?,
            Command::Hold(selector, effect) => self.held.push(Hold::new(selector, effect.blames(line))),
            Command::Release => self.held.clear(),
            Command::Link(ends @ [one, other], is_cut) => {
                self.check_link(ends, is_cut)?;
                let verb = if is_cut { "CUTS" } else { "MENDS" };
                self.say(Location::World, &format!("{verb:<9} the link between {one} and {other}"));
                self.cut.retain(|link| *link != ends);
                if is_cut {
                    self.cut.insert(ends);
                }
            }
            Command::Fire(timer, locations) => {
                for at in locations {
                    self.fire(&timer, at)?;
                }
            }
            Command::TakeDown(outage, who) => self.take_down(outage, &who)?,
            Command::LoseState(who) => {
                let is_up = |id: &ReplicaId| self.world.condition(*id) != Condition::Down;
                if let Some(up) = who.iter().copied().find(is_up) {
                    return Err(Problem::NotThere { wanted: format!("r{up}"), wherever: "down", there: Vec::new() });
                }
                for id in who {
                    self.world.lose_state(id, "they are damaged");
                }
            }
            Command::Start(who) => self.start(&who)?,
            Command::State => self.tell_state(),
            Command::CheckEnd => {
                self.world.judge().map_err(panicked)?;
                self.listen();
                if self.broken.is_empty() {
                    self.say(Location::World, "JUDGES    no rule was broken, and everything is finished");
                }
            }
            Command::Tell(detail) => self.detail = detail,
            Command::Choose(question, answer, effect) => self.answers.add(question, answer, effect.blames(line))?,
        }
        self.listen();
        Ok(())
    }

    /// Performs everything that is pending, and with `until` also timers that fire before that time.
    fn run(&mut self, until: Option<u64>, limit: Option<usize>) -> Result<(), Problem> {
        for done in 0..EVENTS_MAX {
            if limit == Some(done) {
                return Ok(());
            }
            if !self.perform_next(until, done)? {
                return Ok(());
            }
        }
        Err(Problem::Endless(EVENTS_MAX))
    }

    /// Performs the event that follows `done` others of a command. If there is none, time passes up to `until`.
    fn perform_next(&mut self, until: Option<u64>, done: usize) -> Result<bool, Problem> {
        if let Some((recorder, budget)) = &mut self.recorder {
            budget.check(recorder)?;
            recorder.cause = recorder.cause.map(|(line, _)| (line, done + 1));
        }
        let held: Vec<Selector> = self.held.iter().map(|hold| hold.selector.clone()).collect();
        let clients = self.world.setting().clients.clone();
        let is_free = |at, action: &Action<S::Process>| {
            let is_in_time = until.is_none_or(|until| at <= until);
            let is_held = |subject: Subject| held.iter().any(|selector| selector.covers(&subject));
            let is_due = is_in_time && (happens(action) || until.is_some() && is_timer(action));
            is_due && (held.is_empty() || !Subject::of(action, &clients).is_some_and(is_held))
        };
        let has_happened = self.perform_first(is_free)?;
        if !has_happened && let Some(until) = until {
            self.world.pass(until);
        }
        Ok(has_happened)
    }

    /// Lets the clients keep the cluster busy, and says how they were served.
    fn load(&mut self, duration: u64) -> Result<(), Problem> {
        if self.recorder.is_some() {
            return Err(Problem::Ended("a `load` has too many events for a picture".to_owned()));
        }
        // Operations, pauses and delays vary as in the run of a seed.
        let choose = &mut Seeded::new(self.world.now());
        let service = panics::caught(|| self.world.run_load(duration, choose)).map_err(panicked)?;
        self.service = Some(service);
        // A load has too many events to tell.
        self.told = self.world.transcript().total();
        let Service { duration, answered, mean_wait, longest_wait, .. } = service;
        // Every wait takes some time, so zero means that the checker has not looked at this run.
        let waits = match longest_wait {
            0 => "no wait was timed, which needs `measuring clients = 1` and a timely network".to_owned(),
            _ => format!("the longest wait is {} ms; the mean wait is {mean_wait} µs", longest_wait / MILLISECOND),
        };
        let sentence = format!("LOAD      {answered} answers in {} ms, and {waits}", duration / MILLISECOND);
        self.say(Location::World, &sentence);
        Ok(())
    }

    /// Performs the earliest action that `is_meant`. Returns whether there was one.
    fn perform_first(&mut self, is_meant: impl Fn(u64, &Action<S::Process>) -> bool) -> Result<bool, Problem> {
        self.note_in_flight();
        let Some((at, action)) = self.world.take(is_meant) else { return Ok(false) };
        if !matches!(action, Action::Reboot { .. }) {
            self.world.pass(at);
        }
        panics::caught(|| self.world.perform(action, &mut self.answers)).map_err(panicked)?;
        self.listen();
        Ok(true)
    }

    fn in_flight(&self) -> Vec<Subject> {
        let clients = &self.world.setting().clients;
        self.world.live_actions().into_iter().filter_map(|action| Subject::of(action, clients)).collect()
    }

    fn drop_all(&mut self, selector: &Selector) -> Result<(), Problem> {
        let clients = self.world.setting().clients.clone();
        let there = self.in_flight();
        let subject = |action: &_| Subject::of(action, &clients).filter(|it| selector.covers(it));
        let mut dropped = Vec::new();
        while let Some((_, action)) = self.world.take(|_, action| subject(action).is_some()) {
            dropped.extend(subject(&action));
        }
        let mut kinds = BTreeMap::<&str, usize>::new();
        for subject in &dropped {
            *kinds.entry(&subject.kind).or_default() += 1;
        }
        let lost = |called: fn(&str) -> String| match &dropped[..] {
            [only] => Subject { kind: called(&only.kind), ..only.clone() }.to_string(),
            _ => kinds.iter().map(|(kind, times)| format!("{times} {}", called(kind))).collect::<Vec<_>>().join(", "),
        };
        if dropped.is_empty() {
            return Err(selector.missing("in flight", there));
        }
        let now = self.world.now();
        self.narrator.say(now, Location::World, &format!("LOST      {}", lost(in_words)));
        self.of_code.say(now, Location::World, &format!("LOST      {}", lost(str::to_owned)));
        Ok(())
    }

    fn fire(&mut self, timer: &str, location: Location) -> Result<(), Problem> {
        let armed = |action: &Action<S::Process>| match action {
            Action::Fire { at, timer, .. } => Some((Location::Replica(*at), first_name(timer))),
            Action::Wake { client, timer, .. } => Some((Location::Client(*client), first_name(timer))),
            _ => None,
        };
        // Only the timer of this replica fires. Virtual time does not move, so other timers do not.
        let is_meant = |action: &_| armed(action).is_some_and(|(at, name)| at == location && is_called(timer, &name));
        let Some((_, action)) = self.world.take(|_, action| is_meant(action)) else {
            let there = self.world.live_actions().into_iter().filter_map(armed);
            let there: BTreeSet<String> = there.filter(|(at, _)| *at == location).map(|(_, name)| name).collect();
            let wanted = format!("{timer} {location}");
            return Err(Problem::NotThere { wanted, wherever: "armed", there: there.into_iter().collect() });
        };
        panics::caught(|| self.world.perform(action, &mut self.answers)).map_err(panicked)?;
        self.listen();
        Ok(())
    }

    fn take_over(&mut self, id: ReplicaId) -> Result<(), Problem> {
        let is_taken = panics::caught(|| self.world.take_over(id, &mut self.answers)).map_err(panicked)?;
        let wanted = format!("r{id}");
        if is_taken { Ok(()) } else { Err(Problem::NotThere { wanted, wherever: "honest and up", there: Vec::new() }) }
    }

    /// Tells the recorder which line is next, and of the commands that leave no trace in the world.
    fn begin_recording(&mut self, line: usize, command: &Command) -> Result<(), Problem> {
        let Some((recorder, budget)) = &mut self.recorder else { return Ok(()) };
        if self.is_picture_full && !matches!(command, Command::CheckEnd | Command::State | Command::Tell(_)) {
            return Err(TooLong::Size.into());
        }
        recorder.cause = Some((line, 0));
        let act = match command {
            Command::Hold(selector, _) => Some(selector.holds()),
            Command::Release => Some(Act::Releases),
            Command::Link(ends, is_cut) => Some(Act::Link { ends: ends.map(|end| end.to_string()), is_cut: *is_cut }),
            Command::CheckEnd => Some(Act::Judges),
            _ => None,
        };
        if let Some(act) = act {
            recorder.say(self.world.now(), act);
        }
        Ok(budget.check(recorder)?)
    }

    fn tell_state(&mut self) {
        let members = self.world.setting().options.membership;
        for id in members.replicas() {
            let what = match self.world.condition(id) {
                Condition::Up(status) => state(&status),
                Condition::Down => "is down".to_owned(),
                Condition::Corrupted => "lies".to_owned(),
            };
            self.say(Location::Replica(id), &what);
        }
    }

    fn say(&mut self, location: Location, what: &str) {
        self.narrator.say(self.world.now(), location, what);
        self.of_code.say(self.world.now(), location, what);
    }

    /// Takes note of what has happened, and loses the messages that are on a cut link.
    fn listen(&mut self) {
        self.tell_news();
        let clients = self.world.setting().clients.clone();
        let mut is_lost = false;
        let is_cut = |Subject { from, to, .. }| self.cut.contains(&[from.min(to), from.max(to)]);
        while !self.cut.is_empty() && self.world.take(|_, it| Subject::of(it, &clients).is_some_and(is_cut)).is_some() {
            is_lost = true;
        }
        if is_lost {
            self.tell_news();
        }
    }

    /// Passes new events and violations to the recorder or the narrators.
    fn tell_news(&mut self) {
        if let Some((recorder, _)) = &mut self.recorder {
            let look = if self.is_picture_full { Recorder::look_away } else { Recorder::look };
            return look(recorder, &mut self.world);
        }
        let world = &self.world;
        for entry in world.transcript().since(self.told) {
            self.narrator.hear(entry, self.detail, world.scenario());
            self.of_code.hear(entry, self.detail, world.scenario());
        }
        self.told = world.transcript().total();
        for (rule, sentence) in world.violations().tolerated() {
            if self.broken.insert(*rule) {
                self.narrator.add_violation(world.now(), *rule, sentence);
                self.of_code.add_violation(world.now(), *rule, sentence);
            }
        }
    }

    /// The state at the end.
    fn end(self) -> Ending {
        let accused = self.world.accused();
        Ending { broken: self.broken, accused, is_checked: self.is_checked, service: self.service }
    }
}

/// Whether time alone makes this happen.
fn is_timer<P: synod_kernel::Process>(action: &Action<P>) -> bool {
    matches!(action, Action::Fire { .. } | Action::Wake { .. })
}

/// Whether something happens by itself, even if no time passes.
fn happens<P: synod_kernel::Process>(action: &Action<P>) -> bool {
    match action {
        Action::Deliver { .. }
        | Action::Request { .. }
        | Action::Reply { .. }
        | Action::Sync { .. }
        | Action::Work { .. }
        | Action::Save { .. } => true,
        // Timers need time, and the others happen only if the script says so.
        Action::Fire { .. }
        | Action::Wake { .. }
        | Action::Reboot { .. }
        | Action::Submit { .. }
        | Action::Query { .. }
        | Action::Ask { .. }
        | Action::Told { .. }
        | Action::Expire { .. }
        | Action::Lie { .. }
        | Action::Nudge
        | Action::Crash
        | Action::PowerCut
        | Action::Partition
        | Action::Round
        | Action::Pause
        | Action::Churn
        | Action::ClockJump
        | Action::SlowDisk
        | Action::DiskFailure
        | Action::MeasureDisks
        | Action::Flip
        | Action::Heal => false,
    }
}

fn panicked(violation: Violation) -> Problem {
    Problem::Ended(violation.to_string())
}

/// The status of a replica in a line.
fn state(status: &Status) -> String {
    let Status { state, view, executed, checkpoint, digest: _, pending, accused } = status;
    let mut text = format!("{state}, view {view}, executed {executed}");
    if *checkpoint > Seq::default() {
        text += &format!(", checkpoint {checkpoint}");
    }
    if *pending > 0 {
        text += &format!(", {pending} waiting");
    }
    if !accused.is_empty() {
        let accused: Vec<String> = accused.iter().map(|id| format!("r{id}")).collect();
        text += &format!(", accuses {}", accused.join(" "));
    }
    text
}
