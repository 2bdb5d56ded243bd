//! A replica that fell behind asks the others for the state.
//!
//! The first answer may be a wrong state. The digest of the right one was announced in the checkpoint by all who have
//! it, and among f+1 equal announcements one is from a correct replica.

use super::{Design, Everybody, Heard, PRIMARY, Pictured, Said, Size, Step, Who};
use std::fmt;

/// The first replica fetches the state.
#[derive(Clone, Copy, Debug)]
pub struct Transfer {
    /// How many replicas, and how many announcements prove a state.
    pub size: Size,
    /// What is asked for besides the state.
    pub proof: Proof,
}

/// What is asked for besides the state.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Proof {
    /// Nothing.
    Nothing,
    /// That `quorum` replicas announced its digest.
    Announced,
}

/// A state.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum State {
    /// The one that the others have.
    True,
    /// Another one.
    False,
}

/// The messages.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Word {
    /// By the replica that fell behind.
    Ask,
    /// CHECKPOINT: the digest of the sender's state.
    Announce(State),
    /// The state itself.
    Give(State),
}

/// What a replica has.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum Local {
    /// Nothing, and it has not asked.
    Behind,
    /// Nothing, and it has asked.
    Asked,
    /// The right state, of which it has sent nothing.
    Silent,
    /// This state.
    Has(State),
}

/// The replica that fell behind.
const BEHIND: Who = PRIMARY;

impl fmt::Display for Word {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::Ask => "send me the state",
            Self::Announce(State::True) => "its digest",
            Self::Announce(State::False) => "a wrong digest",
            Self::Give(State::True) => "the state",
            Self::Give(State::False) => "a wrong state",
        })
    }
}

impl Transfer {
    /// The messages for which this state is installed, if they are there.
    fn enough<'a>(&self, state: State, heard: Heard<'a, Word>) -> Option<Vec<&'a Said<Word>>> {
        let given = heard.backers(&Word::Give(state)).into_iter().next()?;
        let proof = match self.proof {
            Proof::Nothing => Vec::new(),
            Proof::Announced => heard.quorum(&Word::Announce(state), self.size.quorum)?,
        };
        Some([given].into_iter().chain(proof).collect())
    }
}

impl Design for Transfer {
    type Local = Local;
    type Word = Word;

    fn cast(&self) -> Vec<(Who, Local)> {
        self.size.all().map(|who| (who, if who == BEHIND { Local::Behind } else { Local::Silent })).collect()
    }

    fn next<'a>(&self, _: Who, now: &Local, heard: Heard<'a, Word>) -> Vec<Step<'a, Self>> {
        match now {
            Local::Behind => vec![Step::new("asks for the state", Local::Asked).sends([Word::Ask])],
            Local::Asked => {
                let install = |state| Some(Step::new("installs it", Local::Has(state)).on(self.enough(state, heard)?));
                [State::True, State::False].into_iter().filter_map(install).collect()
            }
            Local::Silent => {
                let state = [Word::Announce(State::True), Word::Give(State::True)];
                let asked = heard.of(BEHIND).filter(|said| said.word == Word::Ask);
                asked.map(|said| Step::new("sends it", Local::Has(State::True)).on([said]).sends(state)).collect()
            }
            Local::Has(_) => Vec::new(),
        }
    }

    fn vocabulary(&self, _: Who, _: Heard<'_, Word>) -> Vec<Word> {
        vec![Word::Announce(State::False), Word::Give(State::False)]
    }

    fn wrong(&self, honest: Everybody<'_, Local>, _: Heard<'_, Word>) -> Option<String> {
        let (who, _) = honest.iter().find(|(_, now)| **now == Local::Has(State::False))?;
        Some(format!("{who} installs a state that no correct replica ever had"))
    }

    fn is_done(&self, honest: Everybody<'_, Local>, _: Heard<'_, Word>) -> bool {
        honest.iter().any(|(who, now)| *who == BEHIND && matches!(now, Local::Has(_)))
    }
}

impl Pictured for Transfer {}
