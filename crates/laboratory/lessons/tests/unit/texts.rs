//! Lessons as texts. What they claim is tested in `tests/lessons.rs`.

use std::collections::BTreeSet;
use synod_lab::{Attack, Protocol};
use synod_lessons::{PARTS, lesson, lessons};

#[test]
fn every_lesson_has_a_name_of_its_own_and_can_be_asked_for() {
    let names: BTreeSet<&str> = lessons().map(|lesson| lesson.id).collect();
    assert_eq!(names.len(), lessons().count());
    assert!(names.iter().all(|name| lesson(name).is_ok()));
    let unknown = lesson("all-answer").expect_err("there is no such lesson").to_string();
    assert!(unknown.contains("did you mean `all-answers`?"), "{unknown}");
}

#[test]
fn commands_and_texts_name_lessons_that_exist() {
    let commands = lessons().map(|lesson| lesson.command).chain(PARTS.map(|part| part.command));
    for command in commands {
        let words: Vec<&str> = command.split(' ').collect();
        match words[..] {
            ["lesson", id] | ["find", "--design", id, ..] => assert!(lesson(id).is_ok(), "{id}"),
            ["run", "--protocol", "pbft", "--attack", name, ..] => assert!(Attack::named(name, Protocol::Pbft).is_ok()),
            _ => assert_eq!(words[0], "quorums", "{command}"),
        }
    }
    for known in lessons() {
        let texts = known.text.into_iter().chain(known.repair.map(|repair| repair.what));
        for named in texts.flat_map(|text| text.split('`').skip(1).step_by(2)) {
            assert!(lesson(named).is_ok(), "{}: {named}", known.id);
        }
    }
}
