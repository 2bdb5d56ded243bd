//! The search for counterexamples: through all states of a model, nearest first.

mod finding;
mod route;
mod world;

pub use finding::{Counterexample, Event, Finding, Messages, Participant, Verdict, explore};
pub use route::Waypoint;
pub(crate) use route::follow;
pub use world::{Faulty, SERVERS_MAX};
