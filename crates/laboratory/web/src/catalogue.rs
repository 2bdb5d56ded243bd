//! What the page offers: the course, the protocols with their attacks, and the examples.

use crate::attacks;
use serde_json::{Value, json};
use synod_kernel::Protocol;
use synod_lab::script::EXAMPLES;
use synod_lessons::pictures::storyboard;
use synod_lessons::{CHAPTERS, Chapter, FOR_RAFT, GLOSSARY, Unit, lesson, part};

pub(crate) fn catalogue() -> Value {
    let chapter = |Chapter { title, introduction, units }: &Chapter| {
        let lessons: Value = units.iter().map(describe).collect();
        json!({ "title": title, "introduction": introduction, "lessons": lessons })
    };
    json!({
        "chapters": CHAPTERS.iter().map(chapter).collect::<Value>(),
        "for_raft": FOR_RAFT.iter().map(|it| with_terms(json!(it), "")).collect::<Value>(),
        "glossary": *GLOSSARY,
        "protocols": Protocol::ALL.map(protocol),
        "examples": EXAMPLES.map(|(id, title, _)| json!({ "id": id, "title": title })),
    })
}

fn describe(unit: &Unit) -> Value {
    let mut all = json!(unit);
    if let Some(part) = part(&unit.id) {
        (all["title"], all["text"]) = (json!(part.title), json!(part.text));
    } else if let Ok(lesson) = lesson(&unit.id) {
        (all["title"], all["text"]) = (json!(lesson.title), json!(lesson.text));
        all["repair"] = json!(lesson.repair.map(|it| json!({ "what": it.what, "verdict": it.design.expected })));
    }
    with_terms(all, storyboard(&unit.id).unwrap_or_default())
}

/// Adds the positions in the glossary of the terms that a description and its picture use, and that their meanings use.
fn with_terms(mut description: Value, picture: &str) -> Value {
    let keys = ["title", "text", "question", "right", "wrong"];
    let mut text = keys.map(|key| description[key].to_string()).concat();
    text.extend(
        description["repair"]["what"].as_str().into_iter().chain(picture.lines().filter(|it| it.starts_with(' '))),
    );
    let mut terms = Vec::new();
    for (position, term) in GLOSSARY.iter().enumerate().rev() {
        if term.occurs_in(&text) {
            terms.insert(0, position);
            text += &format!(" {}", term.meaning);
        }
    }
    description["terms"] = json!(terms);
    description
}

fn protocol(protocol: Protocol) -> Value {
    json!({
        "name": protocol.name(),
        "replicas": protocol.usual_replicas(),
        "survives_lies": protocol.survives_lies(),
        "attacks": attacks::groups(protocol),
    })
}
