//! The list of attacks says what comes of them. A verdict that changes is changed by hand.

use std::fs;
use std::path::PathBuf;
use synod_lab::Script;
use synod_lessons::{Lesson, attacks, lesson, lessons};

/// The verdict on a lesson, and on its repair.
fn of_lesson(Lesson { id, design, repair, .. }: &Lesson) -> String {
    let repaired = repair.map_or(String::new(), |repair| format!(", repaired: {}", repair.design.expected));
    format!("    {:<10} lesson {id}{repaired}", design.expected)
}

/// The verdict on a run that a script directs.
fn of_script(name: &str) -> String {
    let path = PathBuf::from(env!("CARGO_MANIFEST_DIR")).join("../lab/scripts").join(name).with_extension("txt");
    let script = Script::parse(&fs::read_to_string(&path).unwrap()).unwrap();
    let verdict = script.play().unwrap().ending.verdict();
    format!("    {:<10} {name}", verdict.unwrap_or_else(|| panic!("{name} has to end with `judge`")))
}

#[test]
fn every_attack_is_listed_with_its_verdict() {
    let list = attacks();
    for line in list.lines().filter(|line| line.starts_with("    ")) {
        match line.split_whitespace().collect::<Vec<_>>()[..] {
            [_, "lesson", id, ..] => assert_eq!(line, of_lesson(lesson(id.trim_end_matches(',')).unwrap())),
            [_, name] if name.contains('/') => assert_eq!(line, of_script(name)),
            // The head of a table.
            _ => {}
        }
    }
    for Lesson { id, .. } in lessons() {
        assert!(list.contains(&format!(" lesson {id}")), "no attack is shown by the lesson {id}");
    }
    assert!(list.lines().all(|line| line.chars().count() <= 80), "a terminal has 80 columns");
}
