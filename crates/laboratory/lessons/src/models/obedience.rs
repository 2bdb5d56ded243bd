//! A primary chooses the order, and every replica executes what the primary says.
//!
//! A correct primary tells all replicas the same. A faulty one tells each something else, and the replicas do not
//! compare.

use super::{Design, Everybody, Heard, PRIMARY, Pictured, Size, Step, VALUES, Value, Who};
use std::fmt;
use synod_sim::transcript::{Meaning, Phase};

/// Replicas that execute whatever the primary says.
#[derive(Clone, Copy, Debug)]
pub struct Obedience(pub Size);

/// The primary's message: execute this first.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Order(pub Value);

impl fmt::Display for Order {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} comes first", self.0)
    }
}

impl Design for Obedience {
    /// The request that was executed first.
    type Local = Option<Value>;
    type Word = Order;

    fn cast(&self) -> Vec<(Who, Option<Value>)> {
        self.0.all().map(|who| (who, None)).collect()
    }

    fn next<'a>(&self, me: Who, first: &Option<Value>, heard: Heard<'a, Order>) -> Vec<Step<'a, Self>> {
        if first.is_some() {
            return Vec::new();
        }
        if me == PRIMARY {
            let [one, _] = VALUES;
            return vec![Step::new("chooses the order", Some(one)).sends([Order(one)])];
        }
        heard.of(PRIMARY).map(|said| Step::new("executes it", Some(said.word.0)).on([said])).collect()
    }

    fn vocabulary(&self, _: Who, _: Heard<'_, Order>) -> Vec<Order> {
        VALUES.into_iter().map(Order).collect()
    }

    fn wrong(&self, honest: Everybody<'_, Option<Value>>, _: Heard<'_, Order>) -> Option<String> {
        super::disagreement(honest.iter().map(|(who, first)| (*who, **first)))
    }
}

impl Pictured for Obedience {
    fn meaning(word: &Order) -> Meaning {
        Meaning::new(Phase::Propose, word.to_string()).about(word.0)
    }
}
