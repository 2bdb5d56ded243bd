//! Worlds with one number as state, in which the right result is obvious.

use super::{End, Next, World, walk};
use std::ops::ControlFlow;

/// A number from 0 to 9 that changes as `moves` says: from, to, and whether a faulty participant is needed for it.
struct Numbers {
    moves: &'static [(u8, u8, bool)],
    wrong: Option<u8>,
    done: Option<u8>,
}

impl World for Numbers {
    type State = u8;
    type Move = u8;

    fn start(&mut self) -> u8 {
        0
    }

    fn next(&mut self, state: &u8, into: &mut Vec<Next<u8, u8>>) {
        let here = self.moves.iter().filter(|(from, ..)| from == state);
        into.extend(here.map(|&(_, to, lied)| Next { how: to, leads: Ok(to), is_honest: !lied }));
    }

    fn wrong(&mut self, state: &u8, _: &u8) -> Option<String> {
        (Some(*state) == self.wrong).then(|| format!("{state} is wrong"))
    }

    fn is_done(&mut self, state: &u8) -> bool {
        self.done.is_none_or(|done| done == *state)
    }
}

fn end(mut numbers: Numbers) -> End<u8, u8> {
    walk(&mut numbers, 100, |_| ControlFlow::Continue(())).end
}

#[test]
fn the_shortest_path_to_a_violation_is_returned() {
    let moves = &[(0, 1, false), (1, 2, false), (2, 3, false), (0, 2, true), (3, 9, false), (2, 9, false)];
    let found = end(Numbers { moves, wrong: Some(9), done: None });
    assert_eq!(found, End::Wrong { sentence: "9 is wrong".to_owned(), path: vec![(0, 2), (2, 9)] });
}

#[test]
fn nothing_is_stuck_where_the_honest_can_always_finish() {
    let moves = &[(0, 1, true), (0, 2, false), (1, 3, false), (2, 3, false), (1, 0, false)];
    assert_eq!(end(Numbers { moves, wrong: None, done: Some(3) }), End::Complete);
}

#[test]
fn what_only_a_liar_could_finish_is_stuck() {
    let moves = &[(0, 1, true), (1, 2, false), (2, 4, false), (2, 3, true), (0, 3, false)];
    let found = end(Numbers { moves, wrong: None, done: Some(3) });
    assert_eq!(found, End::Stuck { path: vec![(0, 1)], rest: vec![(1, 2), (2, 4)] });
}

#[test]
fn what_is_wrong_comes_before_what_is_stuck() {
    let moves = &[(0, 1, true), (0, 2, false), (2, 9, false)];
    assert!(matches!(end(Numbers { moves, wrong: Some(9), done: Some(2) }), End::Wrong { .. }));
}

#[test]
fn nothing_is_claimed_about_an_end_that_was_not_seen() {
    let moves = &[(0, 1, false), (1, 2, false), (2, 3, false)];
    let mut numbers = Numbers { moves, wrong: None, done: Some(9) };
    assert_eq!(walk(&mut numbers, 2, |_| ControlFlow::Continue(())).end, End::Incomplete);
    assert_eq!(walk(&mut numbers, 100, |_| ControlFlow::Break(())).end, End::Incomplete);
}
