//! A client sends its request to every replica, and the primary says when it is executed.
//!
//! If the primary names the request by its number, a faulty client sends different requests with one number, and each
//! replica executes the one that it has. If the primary names it by its digest, there is only one such request.

use super::{CLIENT, Design, Everybody, Heard, PRIMARY, Pictured, Said, Size, Step, VALUES, Value, Who};
use std::fmt;
use synod_sim::transcript::{Meaning, Phase};

/// Replicas that execute the first request of one client.
#[derive(Clone, Copy, Debug)]
pub struct Requests {
    /// How many replicas.
    pub size: Size,
    /// How the primary names the request.
    pub named: Named,
}

/// How a request is named.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Named {
    /// By the number that its client gave it.
    ByNumber,
    /// By the digest of its operation.
    ByDigest,
}

/// The messages.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Word {
    /// The client's request number 1.
    Request(Value),
    /// By the primary: request number 1 is next.
    First,
    /// By the primary: request number 1 is next, and this is its digest.
    Digest(Value),
}

impl fmt::Display for Word {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Request(value) => write!(f, "request 1: {value}"),
            Self::First => f.write_str("request 1 is next"),
            Self::Digest(value) => write!(f, "request 1 with digest {value} is next"),
        }
    }
}

impl Design for Requests {
    /// The request that a replica executed, or that the client has sent.
    type Local = Option<Value>;
    type Word = Word;

    fn cast(&self) -> Vec<(Who, Option<Value>)> {
        [CLIENT].into_iter().chain(self.size.all()).map(|who| (who, None)).collect()
    }

    fn next<'a>(&self, me: Who, now: &Option<Value>, heard: Heard<'a, Word>) -> Vec<Step<'a, Self>> {
        if now.is_some() {
            return Vec::new();
        }
        if me == CLIENT {
            let [mine, _] = VALUES;
            return vec![Step::new("sends its request", Some(mine)).sends([Word::Request(mine)])];
        }
        let requests = heard.of(CLIENT).filter_map(|said| match said.word {
            Word::Request(value) => Some((said, value)),
            Word::First | Word::Digest(_) => None,
        });
        if me == PRIMARY {
            let order = |(said, value)| {
                let order = if self.named == Named::ByNumber { Word::First } else { Word::Digest(value) };
                Step::new("executes it first", Some(value)).on([said]).sends([order])
            };
            return requests.map(order).collect();
        }
        let execute = |(request, value): (&'a Said<Word>, Value)| {
            let order = heard.of(PRIMARY).find(|said| [Word::First, Word::Digest(value)].contains(&said.word))?;
            Some(Step::new("executes it", Some(value)).on([order, request]))
        };
        requests.filter_map(execute).collect()
    }

    fn vocabulary(&self, _: Who, _: Heard<'_, Word>) -> Vec<Word> {
        VALUES.into_iter().map(Word::Request).collect()
    }

    fn wrong(&self, honest: Everybody<'_, Option<Value>>, _: Heard<'_, Word>) -> Option<String> {
        let servers = honest.iter().filter(|(who, _)| *who != CLIENT);
        super::disagreement(servers.map(|(who, done)| (*who, **done)))
    }
}

impl Pictured for Requests {
    fn meaning(word: &Word) -> Meaning {
        match word {
            Word::Request(value) => Meaning::new(Phase::Request, "request 1 is").of(value),
            Word::First => Meaning::new(Phase::Propose, "request 1 is next"),
            Word::Digest(value) => Meaning::new(Phase::Propose, "next is").of(value),
        }
    }
}
