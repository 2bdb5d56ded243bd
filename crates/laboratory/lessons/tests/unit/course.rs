//! The course and the lessons fit each other.

use synod_lab::script::EXAMPLES;
use synod_lessons::{CHAPTERS, FOR_RAFT, GLOSSARY, PARTS, Verdict, lesson, lessons, part};

#[test]
fn the_course_has_every_lesson_once() {
    let mut listed: Vec<&str> = CHAPTERS.iter().flat_map(|it| &it.units).map(|unit| unit.id.as_str()).collect();
    let mut all: Vec<&str> = lessons().map(|it| it.id).chain(PARTS.map(|it| it.id)).collect();
    listed.sort_unstable();
    all.sort_unstable();
    assert_eq!(listed, all);
}

#[test]
fn a_safe_design_has_an_example_to_show() {
    for unit in CHAPTERS.iter().flat_map(|chapter| &chapter.units) {
        let is_safe = lesson(&unit.id).is_ok_and(|lesson| lesson.design.expected == Verdict::Safe);
        let has_example = EXAMPLES.iter().any(|(id, ..)| Some(*id) == unit.example.as_deref());
        assert_eq!(has_example, is_safe, "{}", unit.id);
    }
}

#[test]
fn the_short_path_names_lessons_that_exist() {
    assert_eq!(FOR_RAFT.iter().filter(|bridge| lesson(&bridge.id).is_ok() || part(&bridge.id).is_some()).count(), 6);
}

#[test]
fn no_term_is_explained_by_a_later_term() {
    for (position, term) in GLOSSARY.iter().enumerate() {
        let later = GLOSSARY[position + 1..].iter().find(|later| later.occurs_in(&term.meaning));
        assert_eq!(later.map(|later| &later.name), None, "{}", term.name);
    }
}
