//! Every replica votes once, and a value with `quorum` votes is decided.
//!
//! Two values cannot both be decided if any two quorums share a correct replica. If n = 2f+x and quorums have n-f = f+x
//! replicas, with x at most f, all replicas that two quorums share may be faulty, and vote for both.

use super::{Design, Everybody, Heard, Pictured, Size, Step, VALUES, Value, Who};
use std::fmt;
use synod_sim::transcript::{Meaning, Needs, Phase};

/// `quorum` votes decide.
#[derive(Clone, Copy, Debug)]
pub struct Votes(pub Size);

/// A replica's vote.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Vote(pub Value);

/// The value for which a replica voted, or that a client knows to be decided.
pub type Choice = Option<Value>;

impl fmt::Display for Vote {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "vote for {}", self.0)
    }
}

impl Design for Votes {
    type Local = Choice;
    type Word = Vote;

    fn cast(&self) -> Vec<(Who, Choice)> {
        [Who::Client(1), Who::Client(2)].into_iter().chain(self.0.all()).map(|who| (who, None)).collect()
    }

    fn next<'a>(&self, me: Who, choice: &Choice, heard: Heard<'a, Vote>) -> Vec<Step<'a, Self>> {
        if choice.is_some() {
            return Vec::new();
        }
        match me {
            // Each client waits for one of the two values. That is enough to see whether both can be decided.
            Who::Client(number) => {
                let mine = VALUES[usize::from(number - 1)];
                let decided = heard.quorum(&Vote(mine), self.0.quorum).into_iter();
                decided.map(|votes| Step::new("learns that it is decided", Some(mine)).on(votes)).collect()
            }
            Who::Server(_) => VALUES.map(|value| Step::new("votes", Some(value)).sends([Vote(value)])).into(),
        }
    }

    fn vocabulary(&self, _: Who, _: Heard<'_, Vote>) -> Vec<Vote> {
        VALUES.into_iter().map(Vote).collect()
    }

    fn wrong(&self, honest: Everybody<'_, Choice>, _: Heard<'_, Vote>) -> Option<String> {
        let clients = honest.iter().filter(|(who, choice)| matches!(who, Who::Client(_)) && choice.is_some());
        (clients.count() > 1).then(|| format!("{} and {} are both decided", VALUES[0], VALUES[1]))
    }
}

impl Pictured for Votes {
    fn meaning(word: &Vote) -> Meaning {
        Meaning::new(Phase::Commit, "vote for").of(word.0).votes("votes", format!("for {}", word.0), Needs::Strong)
    }
}
