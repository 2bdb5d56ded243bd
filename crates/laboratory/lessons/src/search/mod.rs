//! The search for counterexamples: through all states of a model, nearest first.

mod finding;
mod world;

pub use finding::{Counterexample, Event, Finding, Messages, Participant, Verdict, explore};
pub use world::{Faulty, SERVERS_MAX};
