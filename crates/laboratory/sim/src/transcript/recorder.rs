//! Makes a [`Recording`] of a world, by looking at it after each of its actions. It knows no protocol.
//!
//! A message is an arrow from when its arrival is planned until that action is performed, or disappears. A message of a
//! corrupted replica is a lie unless its honest core would have sent the same message to the same receiver.

use super::narrator::batches;
use super::{Arrow, Broken, Entry, Event, Location, Narrator, Recording, Route, Standing, Step, terse};
use crate::checkers::Rule;
use crate::scenario::Scenario;
use crate::world::{Action, Condition, Sighting, World};
use std::collections::{BTreeMap, BTreeSet};
use std::fmt::Debug;
use synod_kernel::process::{Message, Target};
use synod_kernel::{Address, ClientId, Digest, Effect, ReplicaId, Reply};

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
    /// All that liars would have sent if they were honest: sender, receiver, text.
    honest: BTreeSet<(usize, usize, String)>,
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
        let (clients, members) = (world.setting().clients.clone(), world.setting().options.membership);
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
            honest: BTreeSet::new(),
            broken: BTreeSet::new(),
            cause: None,
        };
        recorder.recording.liars = world.setting().options.corrupt.iter().map(|id| recorder.of(*id)).collect();
        recorder.look(world);
        // Nobody was watching what the liars' cores did at the start.
        recorder.recording.arrows.iter_mut().for_each(|arrow| arrow.truth = None);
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
    pub fn say(&mut self, at: u64, verb: &str, rest: &str) {
        let does = vec![(verb.to_owned(), rest.to_owned())];
        self.recording.steps.push(Step { at, does, cause: self.cause, ..Step::default() });
    }

    /// Notes that a rule was broken in the last step. Slowness is no broken promise.
    pub fn add_violation(&mut self, rule: Rule, sentence: &str) {
        if self.broken.insert(rule) && !matches!(rule, Rule::ViewsTerminate | Rule::BoundedWaiting) {
            let (step, sentence) =
                (self.recording.steps.len().saturating_sub(1), self.narrator.named(&batches(sentence), None));
            self.recording.broken.push(Broken {
                step,
                rule: rule.to_string(),
                is_stuck: rule == Rule::Liveness,
                sentence,
            });
        }
    }

    /// Records what has happened since the last call.
    pub fn look<S: Scenario>(&mut self, world: &mut World<S>) {
        let (sightings, first, mut owed) = (world.take_sightings(), self.recording.steps.len(), Vec::new());
        let (world, mut arrived) = (&*world, None);
        for sighting in sightings {
            match sighting {
                Sighting::Performed(number) => arrived = self.arrive(number, first, world.now()),
                Sighting::Postponed((old, new)) => {
                    let arrow = self.in_flight.remove(&old);
                    self.in_flight.extend(arrow.map(|arrow| (new, arrow)));
                }
                Sighting::Decided(at, message) => {
                    let text = self.message(at, &message, world).1;
                    let step = self.step(Some(self.of(at)), first, world.now());
                    let decides = &mut self.recording.steps[step].decides;
                    decides.extend(Some(text).filter(|text| !decides.contains(text)));
                }
                Sighting::Owed(at, effects) => {
                    owed.extend(effects.iter().flat_map(|effect| self.owed(at, effect, world)))
                }
            }
        }
        self.honest.extend(owed.iter().map(|arrow| (arrow.from, arrow.to, arrow.text.clone())));
        let (first_arrow, mut last_sent) = (self.recording.arrows.len(), None);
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
        world.violations().tolerated().iter().for_each(|(rule, sentence)| self.add_violation(*rule, sentence));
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

    /// `last_sent` is the kind and the text of the message that the transcript has named last.
    fn hear<S: Scenario>(
        &mut self,
        entry: &Entry<S::Process>,
        first: usize,
        arrived: Option<usize>,
        last_sent: &mut Option<(String, String)>,
        world: &World<S>,
    ) {
        self.narrator.remember(entry, world.scenario());
        let does = match (&entry.event, entry.location) {
            (Event::Sent(_, message), Location::Replica(at)) => {
                *last_sent = Some(self.message(at, message, world));
                None
            }
            (&Event::Lost(Route { from, to }, why), _) => {
                let is_arrival = |arrow: &usize| to.is_some_and(|to| self.of(to) == self.recording.arrows[*arrow].to);
                if let Some(arrow) = arrived.filter(is_arrival) {
                    self.recording.arrows[arrow].is_lost = true;
                } else if let Some(((from, to), (kind, text))) = from.zip(to).zip(last_sent.clone()) {
                    let (from, to) = (self.of(from), self.of(to));
                    let sent = self.step(Some(from), first, entry.at);
                    self.recording.arrows.push(Arrow {
                        from,
                        to,
                        sent,
                        ended: Some(sent),
                        is_lost: true,
                        kind,
                        text,
                        truth: None,
                    });
                } else {
                    self.say(entry.at, "LOST", &format!("{}: {why}", Route { from, to }));
                }
                None
            }
            (
                Event::Received(..) | Event::Asked(..) | Event::Submitted(..) | Event::Synced(_) | Event::Compacted(_),
                _,
            ) => None,
            (event, _) => Some(self.narrator.line(event, world.scenario())),
        };
        if does.is_some() || !entry.rules.is_empty() {
            let does = does.map(|(verb, rest)| (verb, self.narrator.named(&cut(terse(&rest)), None)));
            let step = self.step(self.lane(entry.location), first, entry.at);
            self.recording.steps[step].does.extend(does);
            self.recording.steps[step].rules.extend(entry.rules.iter().map(first_name));
        }
    }

    /// Adds the arrows of new arrivals, and ends those whose arrivals were taken away.
    fn follow_arrows<S: Scenario>(&mut self, first: usize, world: &World<S>) {
        let pending = world.numbered_actions();
        let gone: Vec<u64> = self.in_flight.keys().copied().filter(|number| !pending.contains_key(number)).collect();
        for arrow in gone.iter().filter_map(|number| self.in_flight.remove(number)).collect::<Vec<_>>() {
            let ended = Some(self.step(None, first, world.now()));
            (self.recording.arrows[arrow].ended, self.recording.arrows[arrow].is_lost) = (ended, true);
        }
        for (&number, action) in pending.range(self.planned + 1..) {
            self.planned = number;
            if let Some(arrow) = self.arrow(action, world).filter(|_| !self.in_flight.contains_key(&number)) {
                let sent = self.step(Some(arrow.from), first, world.now());
                self.in_flight.insert(number, self.recording.arrows.len());
                self.recording.arrows.push(Arrow { sent, ..arrow });
            }
        }
    }

    fn arrow<S: Scenario>(&mut self, action: &Action<S::Process>, world: &World<S>) -> Option<Arrow> {
        let (from, to, (kind, text)) = match action {
            Action::Deliver { from, to, message } => {
                (self.of(*from), self.of(*to), self.message(*from, message, world))
            }
            Action::Reply { from, to, reply } => (self.of(*from), *to, self.reply(reply)),
            Action::Request { from, to, request } => {
                let operations: Vec<String> = request.operations().map(|it| world.scenario().describe(&it)).collect();
                let text = format!("{}: {}", self.narrator.request(request), operations.join("; "));
                (self.address(*from)?, self.of(*to), ("Request".to_owned(), self.narrator.named(&cut(text), None)))
            }
            _ => return None,
        };
        Some(Arrow { from, to, kind, text, ..Arrow::default() })
    }

    /// The kind and the text of a message.
    fn message<S: Scenario>(
        &mut self,
        from: ReplicaId,
        message: &Message<S::Process>,
        world: &World<S>,
    ) -> (String, String) {
        let kind = match message {
            Message::Vow(vow) => first_name(vow),
            Message::Hint(hint) => first_name(hint),
        };
        (kind, self.narrator.named(&terse(&world.scenario().describe_message(message)), Some(from)))
    }

    fn reply(&mut self, reply: &Reply) -> (String, String) {
        let answer = reply.answer();
        let result = format!("REPLY {:?}: result {}", answer.request, number_in(&mut self.results, answer.result));
        let text = match reply.history().map(|history| number_in(&mut self.histories, history)) {
            Some(history) => {
                let kind = if reply.kind() == synod_kernel::AnswerKind::Prepared { "PREPARED" } else { "SPECULATIVE" };
                format!("{kind} {result} after history {history} in view {}", reply.view())
            }
            None => result,
        };
        ("Reply".to_owned(), self.narrator.named(&text, None))
    }

    /// The arrows that an effect of a liar's honest core stands for.
    fn owed<S: Scenario>(&mut self, at: ReplicaId, effect: &Effect<S::Process>, world: &World<S>) -> Vec<Arrow> {
        let (receivers, (kind, text)): (Vec<usize>, _) = match effect {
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
        let arrow = |to| Arrow { from: self.of(at), to, kind: kind.clone(), text: text.clone(), ..Arrow::default() };
        receivers.into_iter().map(arrow).collect()
    }

    /// Compares the arrows from `first_arrow` on with what their senders owed.
    fn compare<S: Scenario>(&mut self, first_arrow: usize, owed: &[Arrow], first: usize, world: &World<S>) {
        let liars: Vec<usize> = world.setting().options.corrupt.iter().map(|id| self.of(*id)).collect();
        let is_like = |one: &Arrow, other: &Arrow| (one.from, one.to, &one.kind) == (other.from, other.to, &other.kind);
        for arrow in &mut self.recording.arrows[first_arrow..] {
            let is_honest =
                arrow.kind == "Request" || self.honest.contains(&(arrow.from, arrow.to, arrow.text.clone()));
            let truth = owed.iter().filter(|it| is_like(it, arrow)).map(|it| it.text.clone()).collect();
            arrow.truth = Some(truth).filter(|_| liars.contains(&arrow.from) && !is_honest);
        }
        for missing in owed {
            if !self.recording.arrows[first_arrow..].iter().any(|arrow| is_like(arrow, missing)) {
                let step = self.step(Some(missing.from), first, world.now());
                self.recording.steps[step].withholds.push((missing.to, missing.text.clone()));
            }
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

/// The position of a digest among those seen so far, from 1 on. A new digest is added.
fn number_in(seen: &mut Vec<Digest>, digest: Digest) -> usize {
    let known = seen.iter().position(|other| *other == digest);
    seen.extend(known.is_none().then_some(digest));
    known.map_or(seen.len(), |known| known + 1)
}
