//! Acceptors of this [model of Paxos](Paxos) that lie in one way and follow the protocol in everything else.
//!
//! A faulty replica can do all of this at once. One kind of lie at a time shows which proof prevents which lie. To
//! refuse where the protocol says to promise or to accept is the same as to send nothing, which every replica may do.

use super::{Local, Paxos, Word};
use crate::models::{Design, Heard, LIES, Lie, Said, Step, Who};

/// How an acceptor lies.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum AcceptorLie {
    /// Not at all, but it may leave out any answer.
    Refuses,
    /// It promises, and reports that it accepted nothing, although it did.
    Forgets,
    /// It promises, and reports another value than the one that it accepted.
    Misreports,
    /// It promises a ballot below the one that it promised before, and reports that it accepted nothing.
    PromisesAgain,
    /// It promises a ballot below the one that it promised before, and reports any value.
    Invents,
    /// It votes for a proposal below the ballot that it promised, and does not keep it.
    VotesAgain,
}

impl AcceptorLie {
    /// All of them.
    pub const ALL: [Self; 6] =
        [Self::Refuses, Self::Forgets, Self::Misreports, Self::PromisesAgain, Self::Invents, Self::VotesAgain];

    /// Its answers to a message that break the rules, each with its state afterwards.
    fn answers(self, design: &Paxos, now: &Local, said: &Said<Word>) -> Vec<(Local, Word)> {
        let promise =
            |ballot: u8, report| (Local { promised: now.promised.max(ballot), ..*now }, Word::Promise(ballot, report));
        let invented = |ballot| {
            let others = design.reports(ballot).filter(|report| report.is_some() && *report != now.accepted);
            others.map(|report| promise(ballot, report)).collect()
        };
        match (self, &said.word) {
            (Self::Forgets, Word::Prepare(ballot)) if *ballot > now.promised && now.accepted.is_some() => {
                vec![promise(*ballot, None)]
            }
            (Self::Misreports, Word::Prepare(ballot)) if *ballot > now.promised && now.accepted.is_some() => {
                invented(*ballot)
            }
            (Self::PromisesAgain, Word::Prepare(ballot)) if *ballot < now.promised => vec![promise(*ballot, None)],
            (Self::Invents, Word::Prepare(ballot)) if *ballot < now.promised => invented(*ballot),
            (Self::VotesAgain, Word::Propose(ballot, value, _)) if *ballot < now.promised => {
                vec![(*now, Word::Accept(*ballot, *value))]
            }
            (
                Self::Refuses
                | Self::Forgets
                | Self::Misreports
                | Self::PromisesAgain
                | Self::Invents
                | Self::VotesAgain,
                _,
            ) => Vec::new(),
        }
    }
}

impl Lie<Paxos> for AcceptorLie {
    fn next<'a>(&self, design: &Paxos, _: Who, now: &Local, heard: Heard<'a, Word>) -> Vec<Step<'a, Paxos>> {
        let lies = heard.iter().flat_map(|said| {
            let answers = self.answers(design, now, said).into_iter();
            answers.map(move |(becomes, word)| Step::new(LIES, becomes).on([said]).sends([word]))
        });
        lies.filter(|step| design.is_genuine(&step.says[0], heard)).collect()
    }
}
