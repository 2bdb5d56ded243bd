//! Explores the world of a plan, with states as small numbers. Every step of a replica is computed only once.

mod tell;

use super::intern::Interned;
use super::local::{Local, Stepped, disagreement, executed};
use super::plan::{Limits, Plan};
use super::report::{Found, Outcome, Progress};
use super::soup::{NOTHING, Soups};
use super::walk::{End, Next, Walked, World, walk};
use std::collections::HashMap;
use std::ops::ControlFlow;
use synod_kernel::process::Input;
use synod_kernel::{Address, ReplicaId};

/// Replicas of a small world, at most.
pub const REPLICAS_MAX: u16 = 7;

/// A state of the world: the state of each replica, the messages sent so far, and how many crashes are left.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
struct State {
    locals: [u32; REPLICAS_MAX as usize],
    soup: u32,
    crashes: u8,
}

/// An input of a replica.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
enum Event {
    /// A message arrives.
    Arrives(u32),
    /// A request arrives.
    Asked(u32),
    /// A timer fires. The number is its index among the timers that may fire.
    Fires(u32),
}

/// An input of a replica, and the effect before which it crashes, if it does.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
struct Move {
    at: u8,
    event: Event,
    dies_before: Option<u32>,
}

impl Move {
    fn at(self) -> ReplicaId {
        ReplicaId::new(self.at.into())
    }
}

/// The result of a move.
#[derive(Clone, Copy, Debug)]
enum Made {
    /// Nothing new.
    Nothing,
    /// The replica leaves the bounds of the plan.
    Beyond,
    /// A new state of the replica, and a set of messages.
    Changed { local: u32, said: u32 },
    /// A violation: the number of its text.
    Wrong(u32),
}

struct Search<'a, L: Plan> {
    plan: &'a L,
    limits: Limits,
    honest: Vec<ReplicaId>,
    requests: Vec<synod_kernel::Request>,
    locals: Interned<Local<L::Process>>,
    soups: Soups<L::Process>,
    /// The result of each move, and how many of its effects a crash can separate.
    made: HashMap<(u32, Move), (Made, u32)>,
    sentences: Vec<String>,
    agreed: HashMap<(u32, u32), bool>,
    beyond: u64,
}

/// Visits every state of the plan's world within the limits, until there is a violation.
///
/// # Panics
/// If the plan's world has more than [`REPLICAS_MAX`] replicas.
pub fn explore<L: Plan>(plan: &L, limits: Limits) -> Found {
    explore_while(plan, limits, |_| ControlFlow::Continue(()))
}

/// Like [`explore`], but `watch` is told the progress now and then, and can end the exploration. The result is
/// [`Outcome::Incomplete`] then.
///
/// # Panics
/// If the plan's world has more than [`REPLICAS_MAX`] replicas.
pub fn explore_while<L: Plan>(plan: &L, limits: Limits, watch: impl FnMut(Progress) -> ControlFlow<()>) -> Found {
    let corrupt = plan.corrupt();
    let honest: Vec<ReplicaId> = plan.membership().replicas().filter(|id| !corrupt.contains(id)).collect();
    assert!(plan.membership().size() <= REPLICAS_MAX, "a small world has {REPLICAS_MAX} replicas at most");
    let mut search = Search {
        plan,
        limits,
        honest,
        requests: plan.requests(),
        locals: Interned::default(),
        soups: Soups::new(plan),
        made: HashMap::new(),
        sentences: Vec::new(),
        agreed: HashMap::new(),
        beyond: 0,
    };
    let Walked { end, states, steps, depth, levels } = walk(&mut search, limits.states, watch);
    let outcome = match end {
        End::Complete => Outcome::Complete,
        End::Incomplete => Outcome::Incomplete,
        End::Wrong { sentence, path } => Outcome::Violated(search.path(&path, &sentence)),
        End::Stuck { .. } => unreachable!("a plan wants nothing"),
    };
    let (messages, soups) = search.soups.sizes();
    let locals = search.locals.count();
    Found { outcome, states, steps, beyond: search.beyond, locals, messages, soups, depth, levels }
}

impl<L: Plan> World for Search<'_, L> {
    type State = State;
    type Move = Move;

    fn start(&mut self) -> State {
        let mut state = State { locals: [0; REPLICAS_MAX as usize], soup: NOTHING, crashes: self.limits.crashes };
        for &id in &self.honest.clone() {
            let Stepped { mut local, said, .. } = Local::boot(self.plan.process(id));
            local.normalize(self.plan);
            state.locals[id.index()] = self.locals.intern(local).0;
            let said = self.soups.set(id, said, self.plan);
            state.soup = self.soups.join(state.soup, said, self.plan);
        }
        state
    }

    fn next(&mut self, state: &State, into: &mut Vec<Next<State, Move>>) {
        for position in 0..self.honest.len() {
            let id = self.honest[position];
            let at = u8::try_from(id.index()).expect("seven replicas at most");
            for event in self.events(state, id) {
                let mut how = Move { at, event, dies_before: None };
                let effects = self.follow(state, how, into);
                if state.crashes == 0 {
                    continue;
                }
                for effect in 0..=effects {
                    how.dies_before = Some(effect);
                    self.follow(state, how, into);
                }
            }
        }
    }

    /// Two honest replicas that executed different batches: the one that has just changed, and another one.
    fn wrong(&mut self, state: &State, how: &Move) -> Option<String> {
        let at = how.at();
        let mine = state.locals[at.index()];
        for &other in self.honest.iter().filter(|id| **id != at) {
            let theirs = state.locals[other.index()];
            let locals = &self.locals;
            let key = (mine.min(theirs), mine.max(theirs));
            let agrees = self.agreed.entry(key);
            let agrees = *agrees.or_insert_with(|| disagreement(locals.get(key.0), locals.get(key.1)).is_none());
            if !agrees {
                let one = executed(at, locals.get(mine));
                let two = executed(other, locals.get(theirs));
                return Some(format!("Agreement: {one}, and {two}"));
            }
        }
        None
    }
}

impl<L: Plan> Search<'_, L> {
    fn events(&self, state: &State, at: ReplicaId) -> Vec<Event> {
        let local = self.locals.get(state.locals[at.index()]);
        let alarms = u32::try_from(local.alarms(self.plan).count()).expect("a handful of timers");
        let requests = u32::try_from(self.requests.len()).expect("a handful of requests");
        let arrivals = self.soups.arrivals(state.soup, at).iter().copied().map(Event::Arrives);
        arrivals.chain((0..requests).map(Event::Asked)).chain((0..alarms).map(Event::Fires)).collect()
    }

    /// Adds the result of a move to `into`. Returns how many effects a crash can separate.
    fn follow(&mut self, state: &State, how: Move, into: &mut Vec<Next<State, Move>>) -> u32 {
        let at = how.at();
        let (made, effects) = self.make(state.locals[at.index()], how);
        let leads = match made {
            Made::Nothing => return effects,
            Made::Beyond => {
                self.beyond += 1;
                return effects;
            }
            Made::Wrong(sentence) => Err(format!("replica {at}: {}", self.sentences[sentence as usize])),
            Made::Changed { local, said } => {
                let mut next = *state;
                next.locals[at.index()] = local;
                next.soup = self.soups.join(state.soup, said, self.plan);
                next.crashes -= u8::from(how.dies_before.is_some());
                Ok(next)
            }
        };
        // `is_honest` matters only to worlds with a goal, and plans have none.
        into.push(Next { how, leads, is_honest: false });
        effects
    }

    /// The result of a move, computed once.
    fn make(&mut self, local: u32, how: Move) -> (Made, u32) {
        if let Some(&known) = self.made.get(&(local, how)) {
            return known;
        }
        let stepped = self.take(local, how);
        let effects = u32::try_from(stepped.effects).expect("a step has few effects");
        let made = self.number(local, how.at(), stepped);
        self.made.insert((local, how), (made, effects));
        (made, effects)
    }

    fn take(&self, local: u32, how: Move) -> Stepped<L::Process> {
        let Move { event, dies_before, .. } = how;
        let replica = self.locals.get(local);
        let input = match event {
            Event::Arrives(number) => {
                let utterance = self.soups.utterance(number);
                Input::Deliver { from: utterance.from, message: utterance.message.clone() }
            }
            Event::Asked(number) => {
                let request = self.requests[number as usize].clone();
                Input::Request { from: Address::Client(request.key().client), request }
            }
            Event::Fires(number) => {
                let timer = replica.alarms(self.plan).nth(number as usize);
                Input::Timeout(timer.expect("a timer that was counted"))
            }
        };
        let Some(effect) = dies_before else { return replica.step(input, usize::MAX) };
        let died = replica.step(input, effect as usize);
        let rebooted = died.local.reboot(self.plan.process(how.at()));
        Stepped {
            said: died.said.into_iter().chain(rebooted.said).collect(),
            rules: died.rules.into_iter().chain(rebooted.rules).collect(),
            effects: died.effects,
            wrong: died.wrong.or(rebooted.wrong),
            local: rebooted.local,
        }
    }

    fn number(&mut self, before: u32, at: ReplicaId, mut stepped: Stepped<L::Process>) -> Made {
        if let Some(sentence) = stepped.wrong {
            self.sentences.push(sentence);
            return Made::Wrong(u32::try_from(self.sentences.len() - 1).expect("few sentences"));
        }
        if !self.plan.is_within(&stepped.local.status()) {
            return Made::Beyond;
        }
        stepped.local.normalize(self.plan);
        let (local, _) = self.locals.intern(stepped.local);
        let said = self.soups.set(at, stepped.said, self.plan);
        if local == before && said == NOTHING { Made::Nothing } else { Made::Changed { local, said } }
    }
}
