//! Two clients send requests at once, and every replica executes requests in the order in which they arrive.
//!
//! Nobody is faulty, and the replicas differ all the same: somebody has to choose the order.

use super::{Design, Everybody, Heard, Pictured, Size, Step, Value, Who};
use std::fmt;
use synod_sim::transcript::{Meaning, Phase};

/// Replicas that execute requests as they arrive.
#[derive(Clone, Copy, Debug)]
pub struct Arrival(pub Size);

/// A client's request.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Request(pub Value);

/// The request that a replica executed first, or that a client has sent.
pub type First = Option<Value>;

impl fmt::Display for Request {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "request {}", self.0)
    }
}

impl Design for Arrival {
    type Local = First;
    type Word = Request;

    fn cast(&self) -> Vec<(Who, First)> {
        [Who::Client(1), Who::Client(2)].into_iter().chain(self.0.all()).map(|who| (who, None)).collect()
    }

    fn next<'a>(&self, me: Who, first: &First, heard: Heard<'a, Request>) -> Vec<Step<'a, Self>> {
        match me {
            _ if first.is_some() => Vec::new(),
            Who::Client(number) => {
                let mine = Value(number - 1);
                vec![Step::new("sends its request", Some(mine)).sends([Request(mine)])]
            }
            Who::Server(_) => {
                heard.iter().map(|said| Step::new("executes it first", Some(said.word.0)).on([said])).collect()
            }
        }
    }

    fn vocabulary(&self, _: Who, _: Heard<'_, Request>) -> Vec<Request> {
        Vec::new()
    }

    fn wrong(&self, honest: Everybody<'_, First>, _: Heard<'_, Request>) -> Option<String> {
        let servers = honest.iter().filter(|(who, _)| matches!(who, Who::Server(_)));
        super::disagreement(servers.map(|(who, first)| (*who, **first)))
    }
}

impl Pictured for Arrival {
    fn meaning(word: &Request) -> Meaning {
        Meaning::new(Phase::Request, "request").of(word.0)
    }
}
