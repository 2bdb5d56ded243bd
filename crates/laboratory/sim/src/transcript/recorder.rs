//! Makes a [`Recording`] of a world, by looking at it after each of its actions. It knows no protocol.
//!
//! A message is an arrow from when its arrival is planned until that action is performed, or disappears. A message of a
//! corrupted replica is a lie unless its honest core would have sent the same message to the same receiver.

mod acts;
mod messages;

use super::narrator::batches;
use super::{Act, Arrow, Broken, Entry, Event, Location, Narrator, Recording, Route, Standing, Step};
use crate::checkers::Rule;
use crate::scenario::Scenario;
use crate::world::{Action, Condition, Sighting, World};
use std::collections::{BTreeMap, BTreeSet};
use std::fmt::Debug;
use synod_kernel::process::Target;
use synod_kernel::{Address, ClientId, Digest, Effect, ReplicaId, Seq};

/// Characters of the text of a request or a step, at most.
const TEXT_CHARACTERS_MAX: usize = 400;

/// Records a world.
pub struct Recorder {
    recording: Recording,
    narrator: Narrator,
    /// The clients have the first lanes.
    clients: Vec<ClientId>,
    /// Events of the transcript that were seen.
    told: u64,
    /// The number of the last action that was seen to be planned.
    planned: u64,
    /// The arrow of each pending arrival, by the number of its action.
    in_flight: BTreeMap<u64, usize>,
    /// The results of requests, which are named by their positions here.
    results: Vec<Digest>,
    /// The same for the histories of speculative answers.
    histories: Vec<Digest>,
    /// The position of each message in the recording, by its kind and its text.
    messages: BTreeMap<(String, String), usize>,
    /// The batch that a service has worked on last.
    batch: Option<(Seq, Digest)>,
    /// All that liars would have sent if they were honest: sender, receiver, message.
    honest: BTreeSet<(usize, usize, usize)>,
    broken: BTreeSet<Rule>,
    /// Becomes the [`Step::cause`] of further steps.
    pub cause: Option<(usize, usize)>,
}

/// The first name in the `Debug` output of a value.
pub fn first_name(value: &impl Debug) -> String {
    format!("{value:?}").chars().take_while(|letter| letter.is_alphanumeric()).collect()
}

/// Shortens a text that may contain operations, so that the number of steps and arrows bounds a recording's size.
fn cut(text: String) -> String {
    match text.char_indices().nth(TEXT_CHARACTERS_MAX) {
        Some((end, _)) => format!("{}…", &text[..end]),
        None => text,
    }
}

impl Recorder {
    /// Begins to record a world that has just been made.
    pub fn new<S: Scenario>(world: &mut World<S>) -> Self {
        let clients = world.setting().clients.clone();
        let members = world.setting().options.membership;
        let lanes = (0..clients.len()).map(Location::Client).chain(members.replicas().map(Location::Replica));
        let mut recorder = Self {
            recording: Recording { lanes: lanes.map(|lane| lane.to_string()).collect(), ..Recording::default() },
            narrator: Narrator::new(&clients),
            clients,
            told: 0,
            planned: 0,
            in_flight: BTreeMap::new(),
            results: Vec::new(),
            histories: Vec::new(),
            messages: BTreeMap::new(),
            batch: None,
            honest: BTreeSet::new(),
            broken: BTreeSet::new(),
            cause: None,
        };
        recorder.recording.liars = world.setting().options.corrupt.iter().map(|id| recorder.of(*id)).collect();
        recorder.look(world);
        // Nobody was watching what the liars' cores did at the start.
        for arrow in &mut recorder.recording.arrows {
            arrow.truth = None;
        }
        recorder
    }

    /// How many steps and arrows there are so far.
    pub fn size(&self) -> usize {
        self.recording.steps.len() + self.recording.arrows.len()
    }

    /// The recording.
    pub fn finish(self) -> Recording {
        self.recording
    }

    /// Adds a step that no participant takes.
    pub fn say(&mut self, at: u64, act: Act) {
        self.recording.steps.push(Step { at, acts: vec![act], cause: self.cause, ..Step::default() });
    }

    /// Notes that a rule was broken in the last step. Slowness is no broken promise.
    pub fn add_violation(&mut self, rule: Rule, sentence: &str) {
        if self.broken.insert(rule) && !matches!(rule, Rule::ViewsTerminate | Rule::BoundedWaiting) {
            let step = self.recording.steps.len().saturating_sub(1);
            let sentence = self.narrator.named(&batches(sentence), None);
            self.recording.broken.push(Broken {
                step,
                rule: rule.to_string(),
                is_stuck: rule == Rule::Liveness,
                sentence,
                witnesses: Vec::new(),
            });
        }
    }

    /// Records what has happened since the last call.
    pub fn look<S: Scenario>(&mut self, world: &mut World<S>) {
        let sightings = world.take_sightings();
        let first = self.recording.steps.len();
        let mut owed = Vec::new();
        let world = &*world;
        let mut arrived = None;
        for sighting in sightings {
            match sighting {
                Sighting::Performed(number) => arrived = self.arrive(number, first, world.now()),
                Sighting::Postponed((old, new)) => {
                    if let Some(arrow) = self.in_flight.remove(&old) {
                        self.in_flight.insert(new, arrow);
                    }
                }
                Sighting::Decided(at, message) => {
                    let message = self.message(at, &message, world);
                    let step = self.step(Some(self.of(at)), first, world.now());
                    let decides = &mut self.recording.steps[step].decides;
                    if !decides.contains(&message) {
                        decides.push(message);
                    }
                }
                Sighting::Works(seq, batch) => self.batch = Some((seq, batch)),
                Sighting::Accepted(client, seq) => {
                    let step = self.step(Some(client), first, world.now());
                    self.recording.steps[step].acts.push(Act::Accepts { seq: seq.get() });
                }
                Sighting::Owed(at, effects) => {
                    owed.extend(effects.iter().flat_map(|effect| self.owed(at, effect, world)))
                }
            }
        }
        self.honest.extend(owed.iter().map(|arrow| (arrow.from, arrow.to, arrow.message)));
        let first_arrow = self.recording.arrows.len();
        let mut last_sent = None;
        for entry in world.transcript().since(self.told) {
            self.hear(entry, first, arrived, &mut last_sent, world);
        }
        self.told = world.transcript().total();
        self.follow_arrows(first, world);
        self.compare(first_arrow, &owed, first, world);
        for step in first..self.recording.steps.len() {
            let standing = self.recording.steps[step].lane.map(|lane| self.standing(lane, world));
            self.recording.steps[step].standing = standing.unwrap_or_default();
        }
        self.add_violations(world);
    }

    /// Records only which rules were broken since the last call. The recorder cannot [`look`](Self::look) again.
    pub fn look_away<S: Scenario>(&mut self, world: &mut World<S>) {
        drop(world.take_sightings());
        self.add_violations(world);
    }

    fn add_violations<S: Scenario>(&mut self, world: &World<S>) {
        for (rule, sentence) in world.violations().tolerated() {
            self.add_violation(*rule, sentence);
        }
    }

    fn of(&self, id: ReplicaId) -> usize {
        self.clients.len() + id.index()
    }

    fn lane(&self, location: Location) -> Option<usize> {
        match location {
            Location::Replica(id) => Some(self.of(id)),
            Location::Client(number) => Some(number),
            Location::World => None,
        }
    }

    fn address(&self, address: Address) -> Option<usize> {
        match address {
            Address::Replica(id) => Some(self.of(id)),
            Address::Client(id) => self.clients.iter().position(|client| *client == id),
        }
    }

    /// The step of a lane among those from `first` on, which is added if there is none.
    fn step(&mut self, lane: Option<usize>, first: usize, at: u64) -> usize {
        let steps = &mut self.recording.steps;
        (first..steps.len()).rfind(|step| steps[*step].lane == lane).unwrap_or_else(|| {
            steps.push(Step { lane, at, cause: self.cause, ..Step::default() });
            steps.len() - 1
        })
    }

    /// Ends the arrow of an action, if it has one, and returns that arrow.
    fn arrive(&mut self, number: u64, first: usize, at: u64) -> Option<usize> {
        let arrow = self.in_flight.remove(&number)?;
        self.recording.arrows[arrow].ended = Some(self.step(Some(self.recording.arrows[arrow].to), first, at));
        Some(arrow)
    }

    /// `last_sent` is the message that the transcript has named last.
    fn hear<S: Scenario>(
        &mut self,
        entry: &Entry<S::Process>,
        first: usize,
        arrived: Option<usize>,
        last_sent: &mut Option<usize>,
        world: &World<S>,
    ) {
        self.narrator.remember(entry, world.scenario());
        let act = match (&entry.event, entry.location) {
            (Event::Sent(_, message), Location::Replica(at)) => {
                *last_sent = Some(self.message(at, message, world));
                None
            }
            (&Event::Lost(Route { from, to }, why), _) => {
                let is_arrival = |arrow: &usize| to.is_some_and(|to| self.of(to) == self.recording.arrows[*arrow].to);
                if let Some(arrow) = arrived.filter(is_arrival) {
                    self.recording.arrows[arrow].is_lost = true;
                } else if let Some(((from, to), message)) = from.zip(to).zip(*last_sent) {
                    let from = self.of(from);
                    let to = self.of(to);
                    let sent = self.step(Some(from), first, entry.at);
                    let arrow = Arrow { from, to, sent, ended: Some(sent), is_lost: true, message, truth: None };
                    self.recording.arrows.push(arrow);
                } else {
                    let text = format!("a message from {} is lost: {why}", Route { from, to });
                    self.say(entry.at, Act::Other { text });
                }
                None
            }
            (event, _) => self.act(event, world.scenario()),
        };
        if act.is_some() || !entry.rules.is_empty() {
            let step = self.step(self.lane(entry.location), first, entry.at);
            let acts = &mut self.recording.steps[step].acts;
            // The transcript also tells in words that a client has accepted a result.
            let is_known = matches!(entry.event, Event::Learned(..)) && matches!(acts[..], [.., Act::Accepts { .. }]);
            if !is_known {
                acts.extend(act);
            }
            self.recording.steps[step].rules.extend(entry.rules.iter().map(first_name));
        }
    }

    /// Adds the arrows of new arrivals, and ends those whose arrivals were taken away.
    fn follow_arrows<S: Scenario>(&mut self, first: usize, world: &World<S>) {
        let pending = world.numbered_actions();
        let gone: Vec<u64> = self.in_flight.keys().copied().filter(|number| !pending.contains_key(number)).collect();
        for arrow in gone.iter().filter_map(|number| self.in_flight.remove(number)).collect::<Vec<_>>() {
            let ended = self.step(None, first, world.now());
            self.recording.arrows[arrow].ended = Some(ended);
            self.recording.arrows[arrow].is_lost = true;
        }
        for (&number, action) in pending.range(self.planned + 1..) {
            self.planned = number;
            if let Some(arrow) = self.arrow(action, world)
                && !self.in_flight.contains_key(&number)
            {
                let sent = self.step(Some(arrow.from), first, world.now());
                self.in_flight.insert(number, self.recording.arrows.len());
                self.recording.arrows.push(Arrow { sent, ..arrow });
            }
        }
    }

    fn arrow<S: Scenario>(&mut self, action: &Action<S::Process>, world: &World<S>) -> Option<Arrow> {
        let (from, to, message) = match action {
            Action::Deliver { from, to, message } => {
                (self.of(*from), self.of(*to), self.message(*from, message, world))
            }
            Action::Reply { from, to, reply } => (self.of(*from), *to, self.reply(reply)),
            Action::Request { from, to, request } => {
                (self.address(*from)?, self.of(*to), self.request(request, world.scenario()))
            }
            _ => return None,
        };
        Some(Arrow { from, to, message, ..Arrow::default() })
    }

    /// The arrows that an effect of a liar's honest core stands for.
    fn owed<S: Scenario>(&mut self, at: ReplicaId, effect: &Effect<S::Process>, world: &World<S>) -> Vec<Arrow> {
        let (receivers, message): (Vec<usize>, _) = match effect {
            Effect::Send { to, message } => {
                let receives = |id: &ReplicaId| *to == Target::One(*id) || (*to == Target::Others && *id != at);
                let members = world.setting().options.membership.replicas();
                (members.filter(receives).map(|id| self.of(id)).collect(), self.message(at, message, world))
            }
            Effect::Reply { to, reply } => {
                (self.address(Address::Client(*to)).into_iter().collect(), self.reply(reply))
            }
            _ => return Vec::new(),
        };
        let arrow = |to| Arrow { from: self.of(at), to, message, ..Arrow::default() };
        receivers.into_iter().map(arrow).collect()
    }

    /// Compares the arrows from `first_arrow` on with what their senders owed.
    fn compare<S: Scenario>(&mut self, first_arrow: usize, owed: &[Arrow], first: usize, world: &World<S>) {
        let liars: Vec<usize> = world.setting().options.corrupt.iter().map(|id| self.of(*id)).collect();
        let Recording { arrows, messages, .. } = &mut self.recording;
        let way = |arrow: &Arrow| (arrow.from, arrow.to, &messages[arrow.message].kind);
        for arrow in &mut arrows[first_arrow..] {
            let is_honest = messages[arrow.message].kind == messages::REQUEST
                || self.honest.contains(&(arrow.from, arrow.to, arrow.message));
            let truth = owed.iter().filter(|it| way(it) == way(arrow)).map(|it| it.message).collect();
            let is_lie = liars.contains(&arrow.from) && !is_honest;
            arrow.truth = is_lie.then_some(truth);
        }
        let is_missing = |owed: &&Arrow| !arrows[first_arrow..].iter().any(|arrow| way(arrow) == way(owed));
        for missing in owed.iter().filter(is_missing).collect::<Vec<_>>() {
            let step = self.step(Some(missing.from), first, world.now());
            self.recording.steps[step].withholds.push((missing.to, missing.message));
        }
    }

    fn standing<S: Scenario>(&self, lane: usize, world: &World<S>) -> Standing {
        let timer = |action: &Action<S::Process>| match action {
            Action::Fire { at, timer, .. } if self.of(*at) == lane => Some(first_name(timer)),
            Action::Wake { client, timer, .. } if *client == lane => Some(first_name(timer)),
            _ => None,
        };
        let timers: BTreeSet<String> = world.live_actions().into_iter().filter_map(timer).collect();
        let standing = Standing { timers: timers.into_iter().collect(), ..Standing::default() };
        let replica = world.setting().options.membership.replicas().find(|id| self.of(*id) == lane);
        match replica.map(|id| world.condition(id)) {
            None => Standing { lies: lane >= world.setting().honest_clients(), ..standing },
            Some(Condition::Corrupted) => Standing { lies: true, ..standing },
            Some(Condition::Down) => Standing { is_down: true, ..standing },
            Some(Condition::Up(status)) => Standing {
                accuses: status.accused.iter().map(|id| self.of(*id)).collect(),
                status: Some((status.state.to_string(), status.view.get(), status.checkpoint.get())),
                ..standing
            },
        }
    }
}
