//! What the page offers: the course, the protocols with their attacks, and the examples.

use crate::web::attacks;
use crate::web::page::named_run;
use serde_json::{Value, json};
use synod_kernel::Protocol;
use synod_lab::script::EXAMPLES;
use synod_lessons::pictures::{repair_storyboard, storyboard};
use synod_lessons::{CHAPTERS, Chapter, FOR_RAFT, GLOSSARY, Unit, lesson, part};

pub(crate) fn catalogue() -> Value {
    let chapter = |Chapter { title, introduction, units }: &Chapter| {
        // The first lesson begins with the introduction.
        let before = |number: usize| if number == 0 { introduction.as_str() } else { "" };
        let lessons: Value = units.iter().enumerate().map(|(number, unit)| describe(unit, before(number))).collect();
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

fn describe(unit: &Unit, introduction: &str) -> Value {
    let mut all = json!(unit);
    if let Some(part) = part(&unit.id) {
        all["title"] = json!(part.title);
        all["text"] = json!(part.text);
    } else if let Ok(lesson) = lesson(&unit.id) {
        all["title"] = json!(lesson.title);
        all["text"] = json!(lesson.text);
        all["repair"] = json!(lesson.repair.map(|it| json!({ "what": it.what, "verdict": it.design.expected })));
    }
    let repair = repair_storyboard(&unit.id);
    all["draws_repair"] = json!(repair.is_some());
    with_terms(all, &format!("{introduction} {} {}", words_of_picture(unit), repair.unwrap_or_default()))
}

/// The storyboard of a lesson, or what a picture says of the messages of its simulated run.
fn words_of_picture(unit: &Unit) -> String {
    storyboard(&unit.id).map(str::to_owned).unwrap_or_else(|| {
        let name = unit.example.as_ref().map_or_else(|| format!("lesson/{}", unit.id), |id| format!("example/{id}"));
        let run = json!(named_run(&name));
        let messages = run["messages"].as_array().into_iter().flatten();
        messages.flat_map(|said| ["label", "deed", "purpose"].map(|key| said[key].to_string())).collect()
    })
}

/// Adds the positions in the glossary of the terms that a description and a further text use, and that their meanings
/// use.
fn with_terms(mut description: Value, more: &str) -> Value {
    let parts = ["title", "text", "question", "right", "wrong"].map(|key| description[key].to_string());
    let mut text = format!("{} {} {more}", parts.concat(), description["repair"]["what"]);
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
