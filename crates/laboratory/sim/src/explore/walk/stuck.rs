//! Finds states from which the goal is out of reach, although all honest participants go on.
//!
//! The search goes backwards from every state in which the goal is reached, along the moves of honest participants.
//! States that it does not reach are stuck.

use super::{End, Next, Walk, World, number};
use std::collections::{HashMap, VecDeque};

impl<W: World> Walk<'_, W> {
    /// The nearest stuck state, if there is one. All states must have been visited.
    pub(super) fn stuck(&mut self) -> Option<End<W::State, W::Move>> {
        let moves = self.honest.take()?;
        let into = Edges::new(self.states.len(), moves.iter().map(|&(from, to)| (to, from)));
        let mut can_finish: Vec<bool> = self.states.iter().map(|state| self.world.is_done(state)).collect();
        let mut next: Vec<u32> = (0..number(can_finish.len())).filter(|&state| can_finish[state as usize]).collect();
        while let Some(state) = next.pop() {
            for from in into.of(state) {
                if !std::mem::replace(&mut can_finish[*from as usize], true) {
                    next.push(*from);
                }
            }
        }
        let stuck = can_finish.iter().position(|can| !can)?;
        let rest = self.rest(number(stuck), &Edges::new(self.states.len(), moves.iter().copied()));
        Some(End::Stuck { path: self.path(stuck), rest })
    }

    /// What honest participants can do from a state until nothing is left, by a shortest path.
    fn rest(&mut self, from: u32, moves: &Edges) -> Vec<(W::State, W::Move)> {
        let mut origins = HashMap::from([(from, from)]);
        let mut next = VecDeque::from([from]);
        while let Some(state) = next.pop_front() {
            if moves.of(state).is_empty() {
                return self.between(state, &origins);
            }
            for &to in moves.of(state) {
                origins.entry(to).or_insert_with(|| {
                    next.push_back(to);
                    state
                });
            }
        }
        Vec::new()
    }

    fn between(&mut self, mut to: u32, origins: &HashMap<u32, u32>) -> Vec<(W::State, W::Move)> {
        let mut path = Vec::new();
        while origins[&to] != to {
            let from = origins[&to];
            let state = self.states[from as usize].clone();
            let target = &self.states[to as usize];
            let mut moves = Vec::new();
            self.world.next(&state, &mut moves);
            let leads = |next: &Next<W::State, W::Move>| {
                next.is_honest && next.leads.as_ref().is_ok_and(|leads| leads == target)
            };
            let how = moves.into_iter().find(leads).expect("a move that was there before").how;
            path.push((state, how));
            to = from;
        }
        path.reverse();
        path
    }
}

/// For each state, the states that it is connected to.
struct Edges {
    /// Where the connections of each state begin, and at the end their number.
    begins: Vec<u32>,
    ends: Vec<u32>,
}

impl Edges {
    fn new(states: usize, edges: impl Iterator<Item = (u32, u32)> + Clone) -> Self {
        let mut begins = vec![0; states + 1];
        for (from, _) in edges.clone() {
            begins[from as usize + 1] += 1;
        }
        for state in 0..states {
            begins[state + 1] += begins[state];
        }
        let mut free = begins.clone();
        let mut ends = vec![0; edges.clone().count()];
        for (from, to) in edges {
            ends[free[from as usize] as usize] = to;
            free[from as usize] += 1;
        }
        Self { begins, ends }
    }

    fn of(&self, state: u32) -> &[u32] {
        let state = state as usize;
        &self.ends[self.begins[state] as usize..self.begins[state + 1] as usize]
    }
}
