//! A leader asks for promises, and bans the acceptors that refuse.
//!
//! An acceptor that refuses again and again seems to be faulty. But a correct one has to refuse when it has promised a
//! higher ballot, and a faulty replica can ask for one. Then correct acceptors are banned, and no majority is left.

use super::{Design, Everybody, Heard, PRIMARY, Pictured, Size, Step, Who};
use std::collections::BTreeSet;
use std::fmt;
use synod_sim::transcript::{Meaning, Phase};

/// The first replica wants to lead.
#[derive(Clone, Copy, Debug)]
pub struct Bans {
    /// How many replicas, and how many promises a leader needs.
    pub size: Size,
    /// What the leader concludes from a refusal.
    pub refusal: Refusal,
}

/// What a leader concludes from a refusal.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Refusal {
    /// That its sender is faulty. It is ignored from then on.
    Lie,
    /// That its sender has promised a higher ballot.
    Ballot,
}

/// The messages.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Word {
    /// By whoever wants to lead this ballot.
    Prepare(u8),
    /// The sender will accept nothing below this ballot.
    Promise(u8),
    /// The sender has promised a higher ballot than this one.
    Refuse(u8),
}

/// The state of a replica.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub struct Local {
    /// The highest ballot that it promised or began.
    ballot: u8,
    banned: BTreeSet<Who>,
    leads: bool,
}

/// The leader's ballots. Any other replica can begin the one in between.
const BALLOTS: [u8; 2] = [1, 3];
const OTHER: u8 = 2;

impl fmt::Display for Word {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Prepare(ballot) => write!(f, "prepare {ballot}"),
            Self::Promise(ballot) => write!(f, "promise {ballot}"),
            Self::Refuse(ballot) => write!(f, "{ballot} is too low"),
        }
    }
}

impl Bans {
    fn lead<'a>(&self, now: &Local, heard: Heard<'a, Word>) -> Vec<Step<'a, Self>> {
        let [first, second] = BALLOTS;
        if now.ballot == 0 {
            let becomes = Local { ballot: first, ..now.clone() };
            return vec![Step::new("begins a ballot", becomes).sends([Word::Prepare(first)])];
        }
        let mut steps = Vec::new();
        let promises = heard.backers(&Word::Promise(now.ballot)).into_iter();
        let mut promises: Vec<_> = promises.filter(|said| !now.banned.contains(&said.by)).collect();
        // Its own promise counts as well.
        let needed = usize::from(self.size.quorum - 1);
        if promises.len() >= needed {
            promises.truncate(needed);
            steps.push(Step::new("leads", Local { leads: true, ..now.clone() }).on(promises));
        }
        if now.ballot != first {
            return steps;
        }
        for said in heard.backers(&Word::Refuse(first)) {
            let mut becomes = Local { ballot: second, ..now.clone() };
            let does = match self.refusal {
                Refusal::Lie => {
                    becomes.banned.insert(said.by);
                    "bans the sender and begins a higher ballot"
                }
                Refusal::Ballot => "begins a higher ballot",
            };
            steps.push(Step::new(does, becomes).on([said]).sends([Word::Prepare(second)]));
        }
        steps
    }
}

impl Design for Bans {
    type Local = Local;
    type Word = Word;

    fn cast(&self) -> Vec<(Who, Local)> {
        self.size.all().map(|who| (who, Local::default())).collect()
    }

    fn next<'a>(&self, me: Who, now: &Local, heard: Heard<'a, Word>) -> Vec<Step<'a, Self>> {
        if now.leads {
            return Vec::new();
        }
        if me == PRIMARY {
            return self.lead(now, heard);
        }
        let answer = |said: &'a super::Said<Word>| match said.word {
            Word::Prepare(ballot) if ballot > now.ballot => {
                let becomes = Local { ballot, ..now.clone() };
                Some(Step::new("promises", becomes).on([said]).sends([Word::Promise(ballot)]))
            }
            Word::Prepare(ballot) if ballot < now.ballot => {
                Some(Step::new("refuses", now.clone()).on([said]).sends([Word::Refuse(ballot)]))
            }
            Word::Prepare(_) | Word::Promise(_) | Word::Refuse(_) => None,
        };
        heard.iter().filter_map(answer).collect()
    }

    fn vocabulary(&self, _: Who, _: Heard<'_, Word>) -> Vec<Word> {
        let answers = BALLOTS.into_iter().flat_map(|ballot| [Word::Promise(ballot), Word::Refuse(ballot)]);
        [Word::Prepare(OTHER)].into_iter().chain(answers).collect()
    }

    fn wrong(&self, _: Everybody<'_, Local>, _: Heard<'_, Word>) -> Option<String> {
        None
    }

    fn is_done(&self, honest: Everybody<'_, Local>, _: Heard<'_, Word>) -> bool {
        honest.iter().any(|(_, now)| now.leads)
    }
}

impl Pictured for Bans {
    fn meaning(word: &Word) -> Meaning {
        match *word {
            Word::Prepare(ballot) => Meaning::new(Phase::View, format!("begin ballot {ballot}")).in_view(ballot),
            Word::Promise(ballot) => Meaning::new(Phase::View, format!("promise {ballot}")).in_view(ballot),
            Word::Refuse(ballot) => Meaning::new(Phase::Other, format!("refuse ballot {ballot}")),
        }
    }
}
