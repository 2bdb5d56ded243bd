//! A client accepts `quorum` equal answers, and counts the replicas by the names in the answers.
//!
//! A name that anybody can write proves nothing: one faulty replica answers for all. An attacker that changes answers
//! on their way does the same. Signatures make `quorum` answers the answers of `quorum` replicas.

use super::answers::{Answer, Local, deceived, is_answered, request_and_answers};
use super::{CLIENT, Design, Everybody, Heard, Pictured, Said, Size, Step, Who};
use std::collections::BTreeMap;
use std::fmt;
use synod_sim::transcript::{Meaning, Phase};

/// The client accepts `quorum` equal answers with different names.
#[derive(Clone, Copy, Debug)]
pub struct Names {
    /// How many replicas and answers.
    pub size: Size,
    /// Whether answers are signed.
    pub names: Worth,
}

/// Whether a name proves anything.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Worth {
    /// Anybody can write it.
    Claimed,
    /// The replica of this name has signed the answer.
    Signed,
}

/// The messages.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Word {
    /// The client's request.
    Ask,
    /// An answer with the name of a replica.
    Answer(Who, Answer),
}

impl fmt::Display for Word {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Ask => f.write_str("request"),
            Self::Answer(name, Answer::True) => write!(f, "the result, {name}"),
            Self::Answer(name, Answer::False) => write!(f, "a wrong result, {name}"),
        }
    }
}

impl Names {
    /// Answers with this result and `quorum` different names, if there are as many.
    fn enough<'a>(&self, result: Answer, heard: Heard<'a, Word>) -> Option<Vec<&'a Said<Word>>> {
        let named = heard.iter().filter_map(|said| match said.word {
            Word::Answer(name, other) if other == result => Some((name, said)),
            Word::Ask | Word::Answer(..) => None,
        });
        let counted = named.filter(|(name, said)| self.names == Worth::Claimed || *name == said.by);
        let counted: BTreeMap<Who, &Said<Word>> = counted.collect();
        let quorum = usize::from(self.size.quorum);
        (counted.len() >= quorum).then(|| counted.into_values().take(quorum).collect())
    }
}

impl Design for Names {
    type Local = Local;
    type Word = Word;

    fn cast(&self) -> Vec<(Who, Local)> {
        [CLIENT].into_iter().chain(self.size.all()).map(|who| (who, Local::Idle)).collect()
    }

    fn next<'a>(&self, me: Who, now: &Local, heard: Heard<'a, Word>) -> Vec<Step<'a, Self>> {
        let answer = Word::Answer(me, Answer::True);
        request_and_answers(me, now, heard, Word::Ask, answer, |result| self.enough(result, heard))
    }

    fn vocabulary(&self, _: Who, _: Heard<'_, Word>) -> Vec<Word> {
        self.size.all().map(|name| Word::Answer(name, Answer::False)).collect()
    }

    fn wrong(&self, honest: Everybody<'_, Local>, _: Heard<'_, Word>) -> Option<String> {
        deceived(honest)
    }

    fn is_done(&self, honest: Everybody<'_, Local>, _: Heard<'_, Word>) -> bool {
        is_answered(honest)
    }
}

impl Pictured for Names {
    fn meaning(word: &Word) -> Meaning {
        match word {
            Word::Ask => Meaning::new(Phase::Request, "request"),
            Word::Answer(name, answer) => Meaning { vote: None, ..answer.meaning().with(format!("“I am {name}”")) },
        }
    }
}
