//! A model as a [`World`] to be walked through. Its states are numbers, and each step of a participant is computed
//! once.

use crate::models::{Design, Heard, Lie, Said, Step, Who};
use std::collections::HashMap;
use std::rc::Rc;
use synod_sim::explore::Interned;
use synod_sim::explore::walk::{Next, World};

/// Participants that are not free to send anything, at most.
const PARTICIPANTS_MAX: usize = 10;
/// Replicas in a model, at most. There are no more than two clients.
pub const SERVERS_MAX: u8 = 8;

/// Who is faulty, and how.
pub enum Faulty<'a, D: Design> {
    /// These send any message that they can sign, to any participant, at any time.
    Arbitrary(Vec<Who>),
    /// This one follows the design but for one kind of lie.
    Lying(Who, &'a dyn Lie<D>),
}

impl<D: Design> Faulty<'_, D> {
    fn is_arbitrary(&self, who: Who) -> bool {
        matches!(self, Self::Arbitrary(faulty) if faulty.contains(&who))
    }

    pub(super) fn contains(&self, who: Who) -> bool {
        self.is_arbitrary(who) || matches!(self, Self::Lying(liar, _) if *liar == who)
    }
}

/// The states of all participants, and the messages that were sent, by number.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub(super) struct State {
    locals: [u32; PARTICIPANTS_MAX],
    pub(super) sent: u32,
}

/// Who does something, and which of the steps that it can take.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Move {
    at: u8,
    step: u32,
}

/// What becomes of a participant and of the messages in a step.
#[derive(Clone, Copy, Debug)]
struct Outcome {
    local: u32,
    sent: u32,
    is_honest: bool,
}

pub(super) struct Model<'a, D: Design> {
    pub(super) design: &'a D,
    pub(super) faulty: Faulty<'a, D>,
    /// Everybody whose state matters: all but those that send anything.
    participants: Vec<Who>,
    locals: Interned<D::Local>,
    messages: Interned<Said<D::Word>>,
    sets: Interned<Box<[u32]>>,
    /// For each set of messages, what faulty participants can add to it.
    lies: Vec<Box<[u32]>>,
    outcomes: HashMap<(u8, u32, u32), Rc<[Outcome]>>,
}

impl<'a, D: Design> Model<'a, D> {
    pub(super) fn new(design: &'a D, faulty: Faulty<'a, D>) -> Self {
        let everybody = design.cast().into_iter().map(|(who, _)| who);
        let participants: Vec<Who> = everybody.filter(|who| !faulty.is_arbitrary(*who)).collect();
        assert!(participants.len() <= PARTICIPANTS_MAX, "a model has {PARTICIPANTS_MAX} correct participants at most");
        Self {
            design,
            faulty,
            participants,
            locals: Interned::default(),
            messages: Interned::default(),
            sets: Interned::default(),
            lies: Vec::new(),
            outcomes: HashMap::new(),
        }
    }

    /// The number of a set of messages.
    fn set(&mut self, mut messages: Vec<u32>) -> u32 {
        messages.sort_unstable();
        messages.dedup();
        let (number, is_new) = self.sets.intern(messages.into_boxed_slice());
        if is_new {
            let lies = self.lies_after(number);
            self.lies.push(lies);
        }
        number
    }

    /// Every message that faulty participants can send once these were sent.
    fn lies_after(&mut self, sent: u32) -> Box<[u32]> {
        let Faulty::Arbitrary(faulty) = &self.faulty else { return Box::default() };
        let sent = self.sent(sent);
        let lies = faulty.iter().flat_map(|&by| {
            let words = self.design.vocabulary(by, Heard::new(&sent)).into_iter();
            words.map(move |word| Said { by, word })
        });
        let lies: Vec<Said<D::Word>> = lies.collect();
        // Faulty participants sign for each other.
        let all: Vec<&Said<D::Word>> = sent.iter().copied().chain(&lies).collect();
        let is_genuine = |lie: &&Said<D::Word>| self.design.is_genuine(&lie.word, Heard::new(&all));
        let genuine: Vec<Said<D::Word>> = lies.iter().filter(is_genuine).cloned().collect();
        genuine.into_iter().map(|lie| self.messages.intern(lie).0).collect()
    }

    /// The messages of a set.
    fn sent(&self, set: u32) -> Vec<&Said<D::Word>> {
        self.sets.get(set).iter().map(|&number| self.messages.get(number)).collect()
    }

    /// The messages of a set, and every message that faulty participants can send by now.
    pub(super) fn receivable(&self, set: u32) -> Vec<&Said<D::Word>> {
        let lies = self.lies[set as usize].iter().map(|&number| self.messages.get(number));
        self.sent(set).into_iter().chain(lies).collect()
    }

    /// Everything that this participant can do, and how many of these steps, which come first, take no lie.
    fn steps<'b>(
        &self,
        at: u8,
        state: &State,
        sent: &'b [&'b Said<D::Word>],
        receivable: Heard<'b, D::Word>,
    ) -> (Vec<Step<'b, D>>, usize) {
        let who = self.participants[usize::from(at)];
        let now = self.locals.get(state.locals[usize::from(at)]);
        let mut steps = self.design.next(who, now, Heard::new(sent));
        let honest = steps.len();
        match &self.faulty {
            Faulty::Lying(liar, lie) if *liar == who => {
                steps.extend(lie.next(self.design, who, now, receivable));
                (steps, 0)
            }
            Faulty::Lying(..) => (steps, honest),
            Faulty::Arbitrary(_) => {
                for step in self.design.next(who, now, receivable) {
                    if !steps.iter().any(|known| known.becomes == step.becomes && known.says == step.says) {
                        steps.push(step);
                    }
                }
                (steps, honest)
            }
        }
    }

    fn outcomes(&mut self, at: u8, state: &State) -> Rc<[Outcome]> {
        let key = (at, state.locals[usize::from(at)], state.sent);
        if let Some(known) = self.outcomes.get(&key) {
            return known.clone();
        }
        let by = self.participants[usize::from(at)];
        let sent = self.sent(state.sent);
        let receivable = self.receivable(state.sent);
        let (steps, honest) = self.steps(at, state, &sent, Heard::new(&receivable));
        let steps: Vec<(D::Local, Vec<D::Word>)> =
            steps.into_iter().map(|Step { becomes, says, .. }| (becomes, says)).collect();
        let outcomes = steps.into_iter().enumerate().map(|(number, (becomes, says))| {
            let State { locals, sent } = self.after(state, by, becomes, says);
            Outcome { local: locals[usize::from(at)], sent, is_honest: number < honest }
        });
        let outcomes: Rc<[Outcome]> = outcomes.collect();
        self.outcomes.insert(key, outcomes.clone());
        outcomes
    }

    /// The state after a participant has changed its own state and sent messages.
    pub(super) fn after(&mut self, state: &State, by: Who, becomes: D::Local, says: Vec<D::Word>) -> State {
        let at = self.participants.iter().position(|who| *who == by).expect("only participants take steps");
        let mut sent = self.sets.get(state.sent).to_vec();
        sent.extend(says.into_iter().map(|word| self.messages.intern(Said { by, word }).0));
        let mut next = State { sent: self.set(sent), ..*state };
        next.locals[at] = self.locals.intern(becomes).0;
        next
    }

    /// Passes on what happens in a move: who takes which step.
    pub(super) fn describe<T>(&self, state: &State, how: Move, describe: impl FnOnce(Who, &Step<'_, D>) -> T) -> T {
        let sent = self.sent(state.sent);
        let receivable = self.receivable(state.sent);
        let (steps, _) = self.steps(how.at, state, &sent, Heard::new(&receivable));
        describe(self.participants[usize::from(how.at)], &steps[how.step as usize])
    }

    /// The correct participants and their states.
    pub(super) fn correct<'b>(&'b self, state: &State) -> Vec<(Who, &'b D::Local)> {
        let all = self.participants.iter().zip(state.locals).map(|(who, local)| (*who, self.locals.get(local)));
        all.filter(|(who, _)| !self.faulty.contains(*who)).collect()
    }
}

impl<D: Design> World for Model<'_, D> {
    type State = State;
    type Move = Move;

    fn start(&mut self) -> State {
        let mut state = State { locals: [0; PARTICIPANTS_MAX], sent: self.set(Vec::new()) };
        let all = self.design.cast().into_iter().filter(|(who, _)| !self.faulty.is_arbitrary(*who));
        for (at, (_, local)) in all.enumerate() {
            state.locals[at] = self.locals.intern(local).0;
        }
        state
    }

    fn next(&mut self, state: &State, into: &mut Vec<Next<State, Move>>) {
        for at in 0..u8::try_from(self.participants.len()).expect("few participants") {
            for (step, outcome) in (0..).zip(&*self.outcomes(at, state)) {
                let mut next = State { sent: outcome.sent, ..*state };
                next.locals[usize::from(at)] = outcome.local;
                into.push(Next { how: Move { at, step }, leads: Ok(next), is_honest: outcome.is_honest });
            }
        }
    }

    fn wrong(&mut self, state: &State, _: &Move) -> Option<String> {
        self.design.wrong(&self.correct(state), Heard::new(&self.receivable(state.sent)))
    }

    fn is_done(&mut self, state: &State) -> bool {
        let mut sent = self.sent(state.sent);
        sent.retain(|said| !self.faulty.contains(said.by));
        self.design.is_done(&self.correct(state), Heard::new(&sent))
    }
}
