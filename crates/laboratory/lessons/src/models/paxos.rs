//! Paxos for one value, and what has to be added to it until faulty replicas can do no harm.
//!
//! A leader asks for promises (1a, 1b), proposes the value of the latest ballot that they report (2a), and a quorum of
//! votes (2b) chooses it. In plain Paxos each message is trusted. Each can carry a proof instead: a promise, for the
//! value that it reports; a proposal, for being allowed; and a vote, for a quorum having seen the same proposal.

pub mod lies;

use super::reports::{self, Report};
use super::{Design, Everybody, Heard, Pictured, Said, Size, Step, Value, Who};
use std::fmt;
use synod_sim::transcript::{Meaning, Needs, Phase};

/// Replicas that choose one value. Ballots are numbered from 1.
#[derive(Clone, Debug)]
pub struct Paxos {
    /// How many replicas, and how many make a quorum.
    pub size: Size,
    /// The leader of each ballot.
    pub leaders: Vec<Who>,
    /// What a promise proves.
    pub promises: Promises,
    /// What a proposal proves.
    pub proposals: Proposals,
    /// When a proposal is accepted.
    pub votes: Votes,
    /// What a correct leader does if the promises report two values for the latest ballot.
    pub torn: Torn,
    /// The ballot in which a value has to be chosen, if one has to: the last, and led by a correct replica.
    pub wanted: Option<u8>,
}

/// What a promise proves of the value that it reports.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Promises {
    /// Nothing.
    Claimed,
    /// That the leader proposed it, by the signed proposal.
    Proposed,
    /// That a quorum saw the same proposal.
    Certified,
}

/// What a proposal proves.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Proposals {
    /// Nothing.
    Believed,
    /// That it is allowed, by a quorum's promises.
    Justified,
    /// The same, by promises that the leader sends in a phase of its own (1c).
    Announced,
}

/// When a proposal is accepted.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Votes {
    /// At once.
    AtOnce,
    /// When a quorum says that it saw the same one (2av).
    Echoed,
}

/// What a correct leader does if the promises report two values for the latest ballot.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Torn {
    /// It proposes one of them.
    TakesOne,
    /// It proposes nothing.
    Refuses,
}

/// The messages.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Word {
    /// 1a, by the leader of a ballot.
    Prepare(u8),
    /// 1b: the sender accepts nothing below this ballot any more, and reports what it accepted last.
    Promise(u8, Report),
    /// 2a, by the leader, with the promises that allow it.
    Propose(u8, Value, Vec<(Who, Report)>),
    /// 1c, by the leader: the promises that it has.
    Reasons(u8, Vec<(Who, Report)>),
    /// 2av: the sender received a proposal of this value.
    Echo(u8, Value),
    /// 2b.
    Accept(u8, Value),
}

/// The state of a replica.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash)]
pub struct Local {
    /// The highest ballot that it promised.
    pub promised: u8,
    /// What it accepted last.
    pub accepted: Report,
    /// The last ballot for which it sent 2av.
    echoed: u8,
    /// The last ballot that it began as leader.
    begun: u8,
    /// The last ballot in which it had promises from a quorum.
    led: u8,
}

impl fmt::Display for Word {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Prepare(ballot) => write!(f, "prepare {ballot}"),
            Self::Promise(ballot, None) => write!(f, "promise {ballot}, nothing accepted"),
            Self::Promise(ballot, Some((earlier, value))) => {
                write!(f, "promise {ballot}, {value} accepted in {earlier}")
            }
            Self::Propose(ballot, value, _) => write!(f, "propose {value} in {ballot}"),
            Self::Reasons(ballot, _) => write!(f, "the promises for {ballot}"),
            Self::Echo(ballot, value) => write!(f, "received proposal {value} in {ballot}"),
            Self::Accept(ballot, value) => write!(f, "accept {value} in {ballot}"),
        }
    }
}

impl Word {
    /// What a promise for this ballot reports.
    fn report(&self, ballot: u8) -> Option<Report> {
        match self {
            Self::Promise(to, report) => (*to == ballot).then_some(*report),
            Self::Prepare(_) | Self::Propose(..) | Self::Reasons(..) | Self::Echo(..) | Self::Accept(..) => None,
        }
    }
}

impl Paxos {
    /// Paxos as it is made for crashes, with these replicas as leaders. The last of them has to get a value chosen.
    pub fn for_crashes(size: Size, leaders: &[u8]) -> Self {
        Self {
            size,
            leaders: leaders.iter().map(|&number| Who::Server(number)).collect(),
            promises: Promises::Claimed,
            proposals: Proposals::Believed,
            votes: Votes::AtOnce,
            torn: Torn::TakesOne,
            wanted: u8::try_from(leaders.len()).ok(),
        }
    }

    fn leader(&self, ballot: u8) -> Who {
        self.leaders[usize::from(ballot - 1)]
    }

    fn ballots(&self) -> impl Iterator<Item = u8> + use<> {
        1..=u8::try_from(self.leaders.len()).expect("a few ballots")
    }

    /// The leaders' own values, each another one.
    fn values(&self) -> impl Iterator<Item = Value> + use<> {
        self.ballots().map(|ballot| Value(ballot - 1))
    }

    /// What the leader of a ballot does. It gives up when it has promised a higher one.
    fn lead<'a>(&self, me: Who, now: &Local, heard: Heard<'a, Word>) -> Vec<Step<'a, Self>> {
        let mine = self.ballots().filter(|ballot| *ballot > now.promised && self.leader(*ballot) == me);
        let begin = |ballot| {
            let says = [Word::Prepare(ballot), Word::Promise(ballot, now.accepted)];
            Step::new("begins a ballot", Local { begun: ballot, promised: ballot, ..*now }).sends(says)
        };
        let mut steps: Vec<Step<'a, Self>> = mine.map(begin).collect();
        if now.led == now.begun || now.promised > now.begun {
            return steps;
        }
        let ballot = now.begun;
        let mut proposed = Vec::new();
        let own = Value(ballot - 1);
        for (quorum, values) in reports::choices(heard, self.size.quorum, |word| word.report(ballot), own) {
            let refuses = values.len() > 1 && self.torn == Torn::Refuses;
            let choices = if refuses { vec![None] } else { values.into_iter().map(Some).collect() };
            for choice in choices {
                // It makes no difference to anybody which quorum it was.
                if !proposed.contains(&choice) {
                    proposed.push(choice);
                    steps.push(self.propose(choice, &quorum, now));
                }
            }
        }
        steps
    }

    fn propose<'a>(&self, choice: Option<Value>, promises: &[&'a Said<Word>], now: &Local) -> Step<'a, Self> {
        let ballot = now.begun;
        let becomes = Local { led: ballot, ..*now };
        let Some(value) = choice else {
            return Step::new("cannot tell which value is right", becomes).on(promises);
        };
        let because = reports::shown(promises, |word| word.report(ballot));
        let (reasons, because) = match self.proposals {
            Proposals::Believed => (None, Vec::new()),
            Proposals::Justified => (None, because),
            Proposals::Announced => (Some(Word::Reasons(ballot, because)), Vec::new()),
        };
        let (becomes, vote) = match self.votes {
            Votes::AtOnce => (Local { accepted: Some((ballot, value)), ..becomes }, Word::Accept(ballot, value)),
            Votes::Echoed => (Local { echoed: ballot, ..becomes }, Word::Echo(ballot, value)),
        };
        let says = reasons.into_iter().chain([Word::Propose(ballot, value, because), vote]);
        Step::new("proposes", becomes).on(promises).sends(says.collect::<Vec<_>>())
    }

    fn promise<'a>(&self, now: &Local, heard: Heard<'a, Word>) -> Vec<Step<'a, Self>> {
        let promise = |said: &'a Said<Word>| match said.word {
            Word::Prepare(ballot) if ballot > now.promised && said.by == self.leader(ballot) => {
                let says = [Word::Promise(ballot, now.accepted)];
                Some(Step::new("promises", Local { promised: ballot, ..*now }).on([said]).sends(says))
            }
            Word::Prepare(_)
            | Word::Promise(..)
            | Word::Propose(..)
            | Word::Reasons(..)
            | Word::Echo(..)
            | Word::Accept(..) => None,
        };
        heard.iter().filter_map(promise).collect()
    }

    fn vote<'a>(&self, now: &Local, heard: Heard<'a, Word>) -> Vec<Step<'a, Self>> {
        let mut steps = Vec::new();
        for said in heard.iter() {
            let Word::Propose(ballot, value, because) = &said.word else { continue };
            let ballot = *ballot;
            let value = *value;
            let is_new = match self.votes {
                Votes::AtOnce => now.accepted.is_none_or(|(last, _)| last < ballot),
                // Also if it has accepted the value by now: others may still need its message.
                Votes::Echoed => now.echoed < ballot,
            };
            if said.by != self.leader(ballot)
                || ballot < now.promised
                || !is_new
                || !self.is_justified(ballot, value, because, heard)
            {
                continue;
            }
            steps.push(match self.votes {
                Votes::AtOnce => accept(now, ballot, value).on([said]),
                Votes::Echoed => {
                    let becomes = Local { promised: ballot, echoed: ballot, ..*now };
                    Step::new("tells the others", becomes).on([said]).sends([Word::Echo(ballot, value)])
                }
            });
        }
        if self.votes == Votes::AtOnce {
            return steps;
        }
        for ballot in self.ballots().filter(|ballot| *ballot >= now.promised) {
            if now.accepted.is_some_and(|(last, _)| last >= ballot) {
                continue;
            }
            for value in self.values() {
                let echoes = heard.quorum(&Word::Echo(ballot, value), self.size.quorum);
                steps.extend(echoes.map(|echoes| accept(now, ballot, value).on(echoes)));
            }
        }
        steps
    }

    fn is_justified(&self, ballot: u8, value: Value, because: &[(Who, Report)], heard: Heard<'_, Word>) -> bool {
        let is_reason = |word: &Word| match word {
            Word::Reasons(other, because) => *other == ballot && reports::allow(because, self.size.quorum, value),
            Word::Prepare(_) | Word::Promise(..) | Word::Propose(..) | Word::Echo(..) | Word::Accept(..) => false,
        };
        match self.proposals {
            Proposals::Believed => true,
            Proposals::Justified => reports::allow(because, self.size.quorum, value),
            Proposals::Announced => heard.of(self.leader(ballot)).any(|said| is_reason(&said.word)),
        }
    }

    /// The messages with which a faulty leader can propose this value, if it can.
    fn pretext(&self, liar: Who, ballot: u8, value: Value, heard: Heard<'_, Word>) -> Vec<Word> {
        if self.proposals == Proposals::Believed {
            return vec![Word::Propose(ballot, value, Vec::new())];
        }
        let mine = self.reports(ballot).map(|report| Word::Promise(ballot, report));
        let mine = (liar, mine.filter(|word| self.is_genuine(word, heard)));
        match reports::pretext(heard, mine, self.size.quorum, |word| word.report(ballot), value) {
            None => Vec::new(),
            Some(because) if self.proposals == Proposals::Announced => {
                vec![Word::Reasons(ballot, because), Word::Propose(ballot, value, Vec::new())]
            }
            Some(because) => vec![Word::Propose(ballot, value, because)],
        }
    }

    /// Everything that a promise for a ballot can report.
    pub fn reports(&self, ballot: u8) -> impl Iterator<Item = Report> + '_ {
        let earlier = (1..ballot).flat_map(|earlier| self.values().map(move |value| Some((earlier, value))));
        earlier.chain([None])
    }
}

fn accept<'a>(now: &Local, ballot: u8, value: Value) -> Step<'a, Paxos> {
    let becomes = Local { promised: ballot, accepted: Some((ballot, value)), ..*now };
    Step::new("accepts", becomes).sends([Word::Accept(ballot, value)])
}

impl Design for Paxos {
    type Local = Local;
    type Word = Word;

    fn cast(&self) -> Vec<(Who, Local)> {
        self.size.all().map(|who| (who, Local::default())).collect()
    }

    fn next<'a>(&self, me: Who, now: &Local, heard: Heard<'a, Word>) -> Vec<Step<'a, Self>> {
        [self.lead(me, now, heard), self.promise(now, heard), self.vote(now, heard)].concat()
    }

    fn vocabulary(&self, liar: Who, heard: Heard<'_, Word>) -> Vec<Word> {
        let mut words = Vec::new();
        for ballot in self.ballots() {
            words.extend(self.reports(ballot).map(|report| Word::Promise(ballot, report)));
            for value in self.values() {
                words.push(Word::Accept(ballot, value));
                if self.votes == Votes::Echoed {
                    words.push(Word::Echo(ballot, value));
                }
                if self.leader(ballot) == liar {
                    words.extend(self.pretext(liar, ballot, value, heard));
                }
            }
            if self.leader(ballot) == liar {
                words.push(Word::Prepare(ballot));
            }
        }
        words
    }

    fn is_genuine(&self, word: &Word, heard: Heard<'_, Word>) -> bool {
        match word {
            Word::Promise(_, Some((ballot, value))) => match self.promises {
                Promises::Claimed => true,
                Promises::Proposed => {
                    let is_it = |word: &Word| matches!(word, Word::Propose(b, v, _) if (b, v) == (ballot, value));
                    heard.of(self.leader(*ballot)).any(|said| is_it(&said.word))
                }
                Promises::Certified => heard.quorum(&Word::Echo(*ballot, *value), self.size.quorum).is_some(),
            },
            Word::Propose(ballot, _, because) | Word::Reasons(ballot, because) => {
                because.iter().all(|(who, report)| {
                    let promise = Word::Promise(*ballot, *report);
                    heard.of(*who).any(|said| said.word == promise) && self.is_genuine(&promise, heard)
                })
            }
            Word::Prepare(_) | Word::Promise(_, None) | Word::Echo(..) | Word::Accept(..) => true,
        }
    }

    /// Two values that were chosen, each in some ballot.
    fn wrong(&self, _: Everybody<'_, Local>, heard: Heard<'_, Word>) -> Option<String> {
        let votes = self.ballots().flat_map(|ballot| self.values().map(move |value| (ballot, value)));
        let chosen = votes.filter_map(|(ballot, value)| {
            let voters = heard.quorum(&Word::Accept(ballot, value), self.size.quorum)?;
            let voters: Vec<String> = voters.iter().map(|said| said.by.to_string()).collect();
            Some((value, format!("{value} is chosen in ballot {ballot}, by {}", voters.join(", "))))
        });
        let chosen: Vec<(Value, String)> = chosen.collect();
        let (first, one) = chosen.first()?;
        let (_, other) = chosen.iter().find(|(value, _)| value != first)?;
        Some(format!("{one}; {other}"))
    }

    fn is_done(&self, _: Everybody<'_, Local>, said: Heard<'_, Word>) -> bool {
        self.wanted.is_none_or(|ballot| {
            self.values().any(|value| said.quorum(&Word::Accept(ballot, value), self.size.quorum).is_some())
        })
    }
}

impl Pictured for Paxos {
    fn meaning(word: &Word) -> Meaning {
        let of = |phase, name, ballot: u8, value| {
            Meaning::new(phase, name).of(value).with(format!("ballot {ballot}")).in_view(ballot)
        };
        match *word {
            Word::Prepare(ballot) => Meaning::new(Phase::View, format!("begin ballot {ballot}")).in_view(ballot),
            Word::Promise(ballot, report) => {
                let promise = Meaning::new(Phase::View, format!("promise {ballot}")).in_view(ballot);
                reports::reporting(promise, "accepted", report).votes(
                    "promises",
                    format!("for ballot {ballot}"),
                    Needs::Strong,
                )
            }
            Word::Propose(ballot, value, _) => of(Phase::Propose, "propose", ballot, value),
            Word::Reasons(ballot, _) => Meaning::new(Phase::View, "promises").in_view(ballot),
            Word::Echo(ballot, value) => of(Phase::Prepare, "echo", ballot, value).votes(
                "echoes",
                format!("of {value} in ballot {ballot}"),
                Needs::Strong,
            ),
            Word::Accept(ballot, value) => of(Phase::Commit, "accept", ballot, value).votes(
                "votes",
                format!("for {value} in ballot {ballot}"),
                Needs::Strong,
            ),
        }
    }
}
