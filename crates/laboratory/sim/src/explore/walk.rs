//! Breadth-first search through any world: every state once, in order of distance.
//!
//! Violations are found with a shortest path. If something has to stay possible in a world, [`World::is_done`] says
//! when it has been reached. If there is no violation, the search also finds a nearest state from which honest
//! participants alone can no longer reach it.

mod stuck;

use super::report::Progress;
use std::collections::HashMap;
use std::hash::Hash;
use std::ops::ControlFlow;

/// How many states are visited between two reports of progress.
const STATES_BETWEEN_REPORTS: usize = 1 << 10;

/// A world that can be explored: its initial state, and what can happen next.
pub trait World {
    /// A state of the world. All of them are kept, so it should be small.
    type State: Clone + Eq + Hash;
    /// What leads from a state to the next one. One is kept for every state.
    type Move: Clone;

    /// The initial state.
    fn start(&mut self) -> Self::State;

    /// Everything that can happen in a state.
    fn next(&mut self, state: &Self::State, into: &mut Vec<Next<Self::State, Self::Move>>);

    /// The violation in a state that is visited for the first time, if there is one.
    fn wrong(&mut self, state: &Self::State, how: &Self::Move) -> Option<String>;

    /// Whether the goal is reached in this state. By default there is no goal.
    fn is_done(&mut self, _state: &Self::State) -> bool {
        true
    }
}

/// So that the search can be compiled once for worlds of several types: `&mut dyn World<…>` is a world.
impl<W: World + ?Sized> World for &mut W {
    type State = W::State;
    type Move = W::Move;

    fn start(&mut self) -> Self::State {
        (**self).start()
    }

    fn next(&mut self, state: &Self::State, into: &mut Vec<Next<Self::State, Self::Move>>) {
        (**self).next(state, into);
    }

    fn wrong(&mut self, state: &Self::State, how: &Self::Move) -> Option<String> {
        (**self).wrong(state, how)
    }

    fn is_done(&mut self, state: &Self::State) -> bool {
        (**self).is_done(state)
    }
}

/// Something that can happen.
#[derive(Clone, Debug)]
pub struct Next<S, M> {
    /// The move.
    pub how: M,
    /// The next state, or a violation.
    pub leads: Result<S, String>,
    /// Whether this can happen without any faulty participant.
    pub is_honest: bool,
}

/// How a search ended. A path is a list of states, each with the move that follows.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum End<S, M> {
    /// Every state was visited, without a violation.
    Complete,
    /// There were more states than allowed, or `watch` ended the search.
    Incomplete,
    /// A violation after the last move of a shortest path.
    Wrong {
        /// The violation.
        sentence: String,
        /// The path.
        path: Vec<(S, M)>,
    },
    /// There is no violation, but the goal can become unreachable.
    Stuck {
        /// A shortest path to such a state.
        path: Vec<(S, M)>,
        /// What honest participants can still do from there, until nothing is left.
        rest: Vec<(S, M)>,
    },
}

/// The result of a search.
#[derive(Clone, Debug)]
pub struct Walked<S, M> {
    /// How it ended.
    pub end: End<S, M>,
    /// Distinct states that were visited.
    pub states: usize,
    /// Moves that changed something.
    pub steps: u64,
    /// Everything within this many moves was visited.
    pub depth: usize,
    /// The number of states at each distance, as far as it is known.
    pub levels: Vec<usize>,
}

/// How a state was reached.
#[derive(Clone, Debug)]
struct Origin<M> {
    from: u32,
    how: M,
}

struct Walk<'a, W: World> {
    world: &'a mut W,
    numbers: HashMap<W::State, u32>,
    states: Vec<W::State>,
    /// How each state but the first was reached.
    origins: Vec<Origin<W::Move>>,
    /// The moves of honest participants, as pairs of states, if there is a goal.
    honest: Option<Vec<(u32, u32)>>,
    levels: Vec<usize>,
    steps: u64,
}

/// Explores a world until there is a violation, `states_max` states were visited, or `watch` ends the search. `watch`
/// is told the progress now and then.
pub fn walk<W: World>(
    world: &mut W,
    states_max: usize,
    watch: impl FnMut(Progress) -> ControlFlow<()>,
) -> Walked<W::State, W::Move> {
    let start = world.start();
    let honest = (!world.is_done(&start)).then(Vec::new);
    let mut walk = Walk {
        world,
        numbers: HashMap::from([(start.clone(), 0)]),
        states: vec![start],
        origins: Vec::new(),
        honest,
        levels: vec![1],
        steps: 0,
    };
    let (end, depth) = walk.run(states_max, watch);
    let Walk { states, steps, levels, .. } = walk;
    Walked { end, states: states.len(), steps, depth, levels }
}

impl<W: World> Walk<'_, W> {
    fn run(
        &mut self,
        states_max: usize,
        mut watch: impl FnMut(Progress) -> ControlFlow<()>,
    ) -> (End<W::State, W::Move>, usize) {
        let mut next = 0;
        let mut level_ends = 1;
        let mut depth = 0;
        let mut moves = Vec::new();
        while next < self.states.len() {
            if next == level_ends {
                self.levels.push(self.states.len() - level_ends);
                level_ends = self.states.len();
                depth += 1;
            }
            let progress = Progress { states: self.states.len(), steps: self.steps, depth };
            if next % STATES_BETWEEN_REPORTS == 0 && watch(progress).is_break() {
                return (End::Incomplete, depth);
            }
            self.world.next(&self.states[next], &mut moves);
            for Next { how, leads, is_honest } in moves.drain(..) {
                if let Err(sentence) = self.follow(next, &how, leads, is_honest) {
                    let mut path = self.path(next);
                    path.push((self.states[next].clone(), how));
                    return (End::Wrong { sentence, path }, depth + 1);
                }
            }
            if self.states.len() > states_max {
                return (End::Incomplete, depth);
            }
            next += 1;
        }
        (self.stuck().unwrap_or(End::Complete), depth)
    }

    /// Adds the state after a move, if it is new.
    fn follow(
        &mut self,
        from: usize,
        how: &W::Move,
        leads: Result<W::State, String>,
        is_honest: bool,
    ) -> Result<(), String> {
        let state = leads?;
        if state == self.states[from] {
            return Ok(());
        }
        self.steps += 1;
        let from = number(from);
        let to = match self.numbers.get(&state) {
            Some(&known) => known,
            None => {
                if let Some(sentence) = self.world.wrong(&state, how) {
                    return Err(sentence);
                }
                let new = number(self.states.len());
                self.numbers.insert(state.clone(), new);
                self.states.push(state);
                self.origins.push(Origin { from, how: how.clone() });
                new
            }
        };
        if is_honest && let Some(honest) = &mut self.honest {
            honest.push((from, to));
        }
        Ok(())
    }

    /// The path to a state.
    fn path(&self, mut to: usize) -> Vec<(W::State, W::Move)> {
        let mut path = Vec::new();
        while to > 0 {
            let Origin { from, how } = &self.origins[to - 1];
            to = *from as usize;
            path.push((self.states[to].clone(), how.clone()));
        }
        path.reverse();
        path
    }
}

fn number(position: usize) -> u32 {
    u32::try_from(position).expect("fewer than 2^32 states")
}

#[cfg(test)]
mod tests;
