//! A storyboard cannot change the run that the search has found. The page's tests draw the storyboard of every lesson.

use crate::support::{STATES_QUICK, search};
use synod_lessons::pictures::{draw, draw_repair, repair_storyboard, storyboard};
use synod_lessons::{FOR_RAFT, Verdict, lesson, lessons};

/// Draws the counterexample of `lazy-majority` with its storyboard, in which one text is replaced.
fn changed(old: &str, new: &str) -> Result<usize, String> {
    let (design, board) = (lesson("lazy-majority").unwrap().design, storyboard("lazy-majority").unwrap());
    assert!(board.contains(old), "{old}");
    let run = search(STATES_QUICK, |search| (design.model)(design.size, search)).story.unwrap();
    draw(&run, 2, &board.replace(old, new)).map(|(recording, _)| recording.captions.len())
}

#[test]
fn a_storyboard_that_departs_from_the_run_is_refused() {
    assert_eq!(changed("\n4;", "\n4;"), Ok(6));
    let cases = [
        ("\n6; c1 shows reads no value; c1 marks answer the read", "\nc1 notes waits", "step 6 is left out"),
        ("c0 marks", "c1 marks", "no quorum"),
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

#[test]
fn each_lesson_of_the_short_path_draws_an_attack_that_fails() {
    for bridge in FOR_RAFT.iter() {
        assert_eq!(draw_repair(repair_storyboard(&bridge.id).unwrap()).err(), None, "{}", bridge.id);
    }
}

#[test]
fn the_repaired_models_refuse_the_steps_with_which_the_attacks_have_succeeded() {
    let cases = [
        ("lazy-majority", "> r0 answers < c1", "c1 accepts it < r1 r2 r3"),
        ("normal-case", "> r1 prepares it < r0 r2", "r3 prepares it: PREPARE B < r0 r1 r2"),
        ("no-commit", "> r0 times out", "r2 executes it < r0 r1 r3"),
        ("claimed-reports", "> r1 proposes < r0 r2", "r1 proposes: PRE-PREPARE B < r0 r2 r3"),
    ];
    for (id, old, new) in cases {
        let refusal = draw_repair(&repair_storyboard(id).unwrap().replace(old, &format!("> {new}"))).unwrap_err();
        assert_eq!(refusal, format!("the model does not allow `{new}`"));
    }
}
