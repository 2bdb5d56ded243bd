//! What the search has to find out about the design of each lesson.
//!
//! Every run visits the small models, and the first states of the large ones. All states of all of them:
//! `cargo test --release -p synod-lessons -- --ignored`, or `synod lab lessons --check`. With `SYNOD_REWRITE=1` the
//! counterexamples are written anew.

use crate::support::{STATES_MAX, STATES_QUICK, search};
use std::fs;
use std::path::PathBuf;
use synod_lessons::{Experiment, Finding, Lesson, Verdict, diagram, lesson, lessons};

/// Whether the counterexamples are written anew.
fn rewrites() -> bool {
    std::env::var_os("SYNOD_REWRITE").is_some()
}

/// What the search finds out about a design.
fn explore(design: &Experiment, states_max: usize) -> Finding {
    search(states_max, |search| (design.model)(design.size, search))
}

/// What the search finds, as a text.
fn page(Lesson { title, design, .. }: &Lesson, found: &Finding) -> String {
    let head = format!("{title}\n{}\n\n", found.model(design.size));
    match &found.story {
        Some(run) => {
            head + &format!("{}\n{}: {}\n", diagram::plain(run, diagram::COLUMNS), found.verdict, run.sentence)
        }
        None => head + &format!("{}: {} states\n", found.verdict, found.states),
    }
}

/// Compares a lesson with what the search finds, and says whether all of it was visited.
fn check(lesson: &Lesson, states_max: usize) -> bool {
    let found = explore(&lesson.design, if rewrites() { STATES_MAX } else { states_max });
    let mut is_seen = found.verdict != Verdict::Open;
    if is_seen {
        assert_eq!(found.verdict, lesson.design.expected, "{}", lesson.id);
        let path = PathBuf::from(env!("CARGO_MANIFEST_DIR")).join("tests/counterexamples");
        let (path, page) = (path.join(lesson.id).with_extension("txt"), page(lesson, &found));
        if rewrites() {
            fs::write(&path, &page).unwrap();
        }
        assert_eq!(fs::read_to_string(&path).unwrap_or_default(), page, "run this test with SYNOD_REWRITE=1");
    }
    if let Some(repair) = lesson.repair {
        let repaired = explore(&repair.design, states_max);
        let is_expected = [repair.design.expected, Verdict::Open].contains(&repaired.verdict);
        assert!(is_expected, "{}, repaired: {repaired:?}", lesson.id);
        is_seen &= repaired.verdict != Verdict::Open;
    }
    is_seen
}

#[test]
fn designs_fail_as_their_lessons_say_and_survive_when_they_are_repaired() {
    let seen = lessons().filter(|lesson| check(lesson, STATES_QUICK)).count();
    assert!(seen >= 18, "only {seen} lessons were seen to their end");
}

#[test]
#[ignore = "takes minutes in a debug build"]
fn every_lesson_is_seen_to_its_end() {
    for lesson in lessons() {
        assert!(check(lesson, STATES_MAX), "{}: there are more than {STATES_MAX} states", lesson.id);
    }
}

/// How many steps the counterexample of a lesson takes.
fn steps(id: &str) -> usize {
    let run = explore(&lesson(id).unwrap().design, STATES_QUICK).story.unwrap();
    run.stuck_after.unwrap_or(run.events.len())
}

#[test]
fn counterexamples_are_as_short_as_they_can_be() {
    assert_eq!(["obey-primary", "bare-commit", "first-answer"].map(steps), [2, 2, 2]);
    assert_eq!(["shared-liars", "arrival-order", "paxos-one-liar"].map(steps), [4, 4, 4]);
    assert_eq!(["lazy-majority", "no-pre-prepare", "fifth-server"].map(steps), [6, 6, 6]);
    assert_eq!(["all-answers", "one-view"].map(steps), [0, 0]);
}
