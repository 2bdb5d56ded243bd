//! PBFT without its first phase: the primary sends PREPARE at once, and replicas answer with COMMIT.
//!
//! Nothing makes a replica vote for one request only, so two requests of the primary can be committed with one sequence
//! number.

use super::{Design, Everybody, Heard, PRIMARY, Pictured, Size, Step, VALUES, Value, Who};
use std::fmt;
use synod_sim::transcript::{Meaning, Needs, Phase};

/// PREPARE by the primary, and COMMIT by all.
#[derive(Clone, Copy, Debug)]
pub struct Lecture(pub Size);

/// The messages for one sequence number.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Word {
    /// By the primary.
    Prepare(Value),
    /// By all.
    Commit(Value),
}

/// The state of a replica.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub struct Local {
    /// A bit for each request for which it sent COMMIT.
    committed: u8,
    executed: Option<Value>,
}

impl fmt::Display for Word {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Prepare(value) => write!(f, "PREPARE {value}"),
            Self::Commit(value) => write!(f, "COMMIT {value}"),
        }
    }
}

impl Design for Lecture {
    type Local = Local;
    type Word = Word;

    fn cast(&self) -> Vec<(Who, Local)> {
        self.0.all().map(|who| (who, Local { committed: 0, executed: None })).collect()
    }

    fn next<'a>(&self, me: Who, now: &Local, heard: Heard<'a, Word>) -> Vec<Step<'a, Self>> {
        let mut steps = Vec::new();
        for value in VALUES {
            let bit = 1 << value.0;
            let prepare = Word::Prepare(value);
            let commit = Word::Commit(value);
            let committed = Local { committed: now.committed | bit, ..*now };
            if me == PRIMARY && now.committed == 0 {
                steps.push(Step::new("proposes", committed).sends([prepare, commit]));
            }
            for said in heard.of(PRIMARY).filter(|said| said.word == prepare && now.committed & bit == 0) {
                steps.push(Step::new("votes", committed).on([said]).sends([commit]));
            }
            if now.executed.is_none()
                && let Some(votes) = heard.quorum(&commit, self.0.quorum)
            {
                steps.push(Step::new("executes it", Local { executed: Some(value), ..*now }).on(votes));
            }
        }
        steps
    }

    fn vocabulary(&self, _: Who, _: Heard<'_, Word>) -> Vec<Word> {
        VALUES.into_iter().flat_map(|value| [Word::Prepare(value), Word::Commit(value)]).collect()
    }

    fn wrong(&self, honest: Everybody<'_, Local>, _: Heard<'_, Word>) -> Option<String> {
        super::disagreement(honest.iter().map(|(who, now)| (*who, now.executed)))
    }
}

impl Pictured for Lecture {
    fn meaning(word: &Word) -> Meaning {
        match word {
            Word::Prepare(value) => Meaning::new(Phase::Propose, "PREPARE").of(value),
            Word::Commit(value) => {
                Meaning::new(Phase::Commit, "COMMIT").of(value).votes("COMMITs", format!("for {value}"), Needs::Strong)
            }
        }
    }
}
