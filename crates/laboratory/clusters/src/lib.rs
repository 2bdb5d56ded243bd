//! Simulated clusters: any [`Protocol`], under any [`Attack`], with any service.
//!
//! A [`Setup`] is one run: the protocol, the attack, the corrupted replicas, and every number. A seed draws it. By
//! default a cluster serves the key-value store; a [`ServiceUnderTest`] takes its place in [`Setup::run_on`].
//!
//! The simulator's checkers decide what is right and wrong. This crate adds what they have to know of each protocol,
//! and which rules have to hold in which setup. The crate `lab` has campaigns of many runs, and the means to repeat
//! one.

pub mod attack;
mod cluster;
mod meanings;
pub mod names;
pub mod protocol;
pub mod service;
pub mod setup;
pub mod small;
pub mod store;
pub mod words;

pub use attack::{Assault, Attack};
pub use protocol::Protocol;
pub use service::{Alone, NamedService, ServiceUnderTest};
pub use setup::{Setup, Sizes};
pub use synod_sim::clocks::Clocks;
/// How operations draw keys and values.
pub use synod_sim::draw;
/// The id of each simulated client.
pub use synod_sim::world::client_id;
/// What a service and its clients have to do, and what came of a run.
pub use synod_sim::{Agent, Model, Options, Report, Rule, TranscriptText};
