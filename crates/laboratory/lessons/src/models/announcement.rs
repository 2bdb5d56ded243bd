//! A leader collects votes and announces which value was chosen.
//!
//! Replicas that trust the announcement can be told of a value without votes, and each of another one. An announcement
//! that carries the signed votes cannot lie.

use super::{Design, Everybody, Heard, PRIMARY, Pictured, Size, Step, VALUES, Value, Who};
use std::fmt;
use synod_sim::transcript::{Meaning, Needs, Phase};

/// Replicas that wait for the leader's announcement.
#[derive(Clone, Copy, Debug)]
pub struct Announcements {
    /// How many replicas, and how many votes choose a value.
    pub size: Size,
    /// What an announcement carries.
    pub shows: Shows,
}

/// What an announcement has to carry.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Shows {
    /// Nothing: it is trusted.
    Nothing,
    /// The votes.
    Votes,
}

/// The messages.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Word {
    /// By the leader: vote for this value.
    Propose(Value),
    /// By all.
    Vote(Value),
    /// By the leader: this value was chosen, by these replicas.
    Chosen(Value, Vec<Who>),
}

/// The state of a replica.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash)]
pub struct Local {
    voted: Option<Value>,
    learned: Option<Value>,
}

impl fmt::Display for Word {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Propose(value) => write!(f, "propose {value}"),
            Self::Vote(value) => write!(f, "vote for {value}"),
            Self::Chosen(value, _) => write!(f, "{value} is chosen"),
        }
    }
}

impl Announcements {
    fn voters(&self, value: Value, heard: Heard<'_, Word>) -> Vec<Who> {
        heard.backers(&Word::Vote(value)).into_iter().map(|said| said.by).collect()
    }
}

impl Design for Announcements {
    type Local = Local;
    type Word = Word;

    fn cast(&self) -> Vec<(Who, Local)> {
        self.size.all().map(|who| (who, Local::default())).collect()
    }

    fn next<'a>(&self, me: Who, now: &Local, heard: Heard<'a, Word>) -> Vec<Step<'a, Self>> {
        let mut steps = Vec::new();
        let [mine, _] = VALUES;
        let vote = |value| Local { voted: Some(value), ..*now };
        let learn = |value| Local { learned: Some(value), ..*now };
        if me == PRIMARY && now.voted.is_none() {
            steps.push(Step::new("proposes", vote(mine)).sends([Word::Propose(mine), Word::Vote(mine)]));
        }
        if me == PRIMARY
            && let Some(votes) = heard.quorum(&Word::Vote(mine), self.size.quorum)
        {
            let voters = votes.iter().map(|said| said.by).collect();
            steps.push(Step::new("announces it", learn(mine)).on(votes).sends([Word::Chosen(mine, voters)]));
        }
        if me == PRIMARY {
            return steps;
        }
        for said in heard.of(PRIMARY) {
            match &said.word {
                Word::Propose(value) if now.voted.is_none() => {
                    steps.push(Step::new("votes", vote(*value)).on([said]).sends([Word::Vote(*value)]));
                }
                Word::Chosen(value, votes) if now.learned.is_none() => {
                    if self.shows == Shows::Nothing || votes.len() >= usize::from(self.size.quorum) {
                        steps.push(Step::new("executes it", learn(*value)).on([said]));
                    }
                }
                Word::Propose(_) | Word::Vote(_) | Word::Chosen(..) => {}
            }
        }
        steps
    }

    fn vocabulary(&self, liar: Who, heard: Heard<'_, Word>) -> Vec<Word> {
        let words = VALUES.into_iter().flat_map(|value| {
            let voters = self.voters(value, heard).into_iter().chain([liar]).collect();
            [Word::Propose(value), Word::Vote(value), Word::Chosen(value, voters)]
        });
        words.collect()
    }

    fn is_genuine(&self, word: &Word, heard: Heard<'_, Word>) -> bool {
        let Word::Chosen(value, votes) = word else { return true };
        let voters = self.voters(*value, heard);
        votes.iter().all(|who| voters.contains(who))
    }

    fn wrong(&self, honest: Everybody<'_, Local>, _: Heard<'_, Word>) -> Option<String> {
        super::disagreement(honest.iter().map(|(who, now)| (*who, now.learned)))
    }
}

impl Pictured for Announcements {
    fn meaning(word: &Word) -> Meaning {
        match word {
            Word::Propose(value) => Meaning::new(Phase::Propose, "propose").of(value),
            Word::Vote(value) => {
                Meaning::new(Phase::Commit, "vote").of(value).votes("votes", format!("for {value}"), Needs::Strong)
            }
            Word::Chosen(value, _) => Meaning::new(Phase::Commit, "chosen:").of(value),
        }
    }
}
