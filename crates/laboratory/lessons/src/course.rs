//! The course: all lessons in chapters, each with a question to answer before the run. `course.toml` has the text.

use serde::{Deserialize, Serialize};
use std::sync::LazyLock;

/// Lessons on one subject.
#[derive(Clone, Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Chapter {
    /// The subject.
    pub title: String,
    /// What a reader has to know first.
    pub introduction: String,
    /// The lessons, in the order in which one learns them.
    #[serde(rename = "unit")]
    pub units: Vec<Unit>,
}

/// The place of a [`Lesson`](crate::Lesson) or a [`Part`](crate::Part) in the course.
#[derive(Clone, Debug, Deserialize, Serialize)]
#[serde(deny_unknown_fields)]
pub struct Unit {
    /// The name of the lesson.
    pub id: String,
    /// For a design that is safe: the example in which simulated replicas show that.
    pub example: Option<String>,
    /// The question.
    pub question: String,
    /// The right answer.
    pub right: String,
    /// Answers that are tempting.
    pub wrong: Vec<String>,
}

/// A lesson on the short path for those who know Raft.
#[derive(Clone, Debug, Deserialize, Serialize)]
#[serde(deny_unknown_fields)]
pub struct Bridge {
    /// The name of the lesson.
    pub id: String,
    /// What becomes of a part of Raft, in a line.
    pub title: String,
    /// What leads from Raft, and from the lesson before, to this lesson.
    pub text: String,
}

/// A word that a reader may not know.
#[derive(Clone, Debug, Deserialize, Serialize)]
#[serde(deny_unknown_fields)]
pub struct Term {
    /// The word, as the glossary lists it.
    pub name: String,
    /// The forms in which texts use it. Each also stands for its plural.
    pub forms: Vec<String>,
    /// What it means.
    pub meaning: String,
}

impl Term {
    /// Whether a text uses the term. A form in lower case may also begin a sentence.
    pub fn occurs_in(&self, text: &str) -> bool {
        let mut words = text.split(|letter: char| !letter.is_alphanumeric() && !"+-".contains(letter));
        words.any(|word| {
            let is_sentence_case = word.chars().skip(1).all(|letter| !letter.is_uppercase());
            let word = if is_sentence_case { word.to_lowercase() } else { word.to_owned() };
            self.forms.iter().any(|form| word.strip_prefix(form.as_str()).is_some_and(|end| ["", "s"].contains(&end)))
        })
    }
}

#[derive(Deserialize)]
struct Course {
    chapter: Vec<Chapter>,
    for_raft: Vec<Bridge>,
}

#[derive(Deserialize)]
struct Glossary {
    term: Vec<Term>,
}

fn course() -> Course {
    toml::from_str(include_str!("course.toml")).expect("a test reads it")
}

/// The chapters, in the order in which one learns them.
pub static CHAPTERS: LazyLock<Vec<Chapter>> = LazyLock::new(|| course().chapter);

/// The short path for those who know Raft.
pub static FOR_RAFT: LazyLock<Vec<Bridge>> = LazyLock::new(|| course().for_raft);

/// The terms of the course. The meaning of each uses only earlier terms.
pub static GLOSSARY: LazyLock<Vec<Term>> =
    LazyLock::new(|| toml::from_str::<Glossary>(include_str!("glossary.toml")).expect("a test reads it").term);
