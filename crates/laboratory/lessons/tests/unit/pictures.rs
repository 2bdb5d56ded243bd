//! A storyboard cannot change the run that the search has found. The page's tests draw the storyboard of every lesson.

use crate::support::{STATES_QUICK, search};
use synod_lessons::pictures::{draw, storyboard};
use synod_lessons::{Verdict, lesson, lessons};

/// Draws the counterexample of `lazy-majority` with its storyboard, in which one text is replaced.
fn changed(old: &str, new: &str) -> Result<usize, String> {
    let (design, board) = (lesson("lazy-majority").unwrap().design, storyboard("lazy-majority").unwrap());
    assert!(board.contains(old), "{old}");
    let run = search(STATES_QUICK, |search| (design.model)(design.size, search)).story.unwrap();
    draw(&run, 2, &board.replace(old, new)).map(|recording| recording.captions.len())
}

#[test]
fn a_storyboard_that_departs_from_the_run_is_refused() {
    assert_eq!(changed("\n4;", "\n4;"), Ok(6));
    let cases = [
        ("\n6; ", "\n", "step 6 is left out"),
        ("\n4;", "\n6;", "out of its order"),
        ("\n2;", "\n2 3;", "arrives before it is sent"),
        ("r2 sends A", "r1 sends A", "r1 is correct"),
        ("r2 gets read < c1", "r2 gets read < c0", "c0 is correct"),
        ("r1 misses write", "r0 misses write", "arrives after all"),
        ("c0 shows A is written", "c0 learns A is stored < r0", "no quorum"),
        ("shows A is written", "shows B is written", "bears out"),
        ("! c0 c1", "! r0", "concludes nothing"),
        ("\n4;", "\n7;", "no step 7"),
    ];
    for (old, new, why) in cases {
        let refusal = changed(old, new).unwrap_err();
        assert!(refusal.contains(why), "{new}: {refusal}");
    }
}

#[test]
fn every_lesson_with_a_counterexample_has_a_storyboard() {
    for lesson in lessons() {
        assert_eq!(storyboard(lesson.id).is_some(), lesson.design.expected != Verdict::Safe, "{}", lesson.id);
    }
}
