//! Adversaries, which control the corrupted replicas of a run and make them lie.
//!
//! The honest code contains no faults. An attack stands in front of the honest cores of the corrupted replicas: it sees
//! everything that they receive, and decides what they send. It can sign only as these replicas. The documentation of
//! each attack says what it must not achieve with f corrupted replicas, and what it does achieve with f+1. The second
//! shows that a test of the first means something.
//!
//! Attacks that do not look inside messages work on every protocol, and are listed by [`generic`]. Those in [`pbft`]
//! know its messages, and [`pbft::catalogue`] lists all attacks that PBFT has to tolerate. [`paxos::catalogue`] has
//! those that look like crashes, as Paxos tolerates nothing else; [`paxos::lies`] has those that break it. [`clients`]
//! has attacks of lying clients.
#![cfg_attr(not(test), no_std)]

extern crate alloc;

mod amnesia;
mod attacker;
mod catalogue;
mod censor;
pub mod clients;
mod delay;
mod description;
mod material;
mod misroute;
mod mute;
mod own_keys;
mod pause;
pub mod paxos;
pub mod pbft;
mod repeat;
mod replay;
mod replies;
mod schedule;
mod selective;
mod service;
mod silent;
mod strings;
mod twins;

pub use amnesia::Amnesia;
pub use attacker::Attacker;
pub use catalogue::{Attack, generic, like_crashes};
pub use censor::Censor;
pub use delay::Delay;
pub use description::{Description, Protocols};
pub use misroute::Misroute;
pub use mute::MuteAfter;
pub use own_keys::OwnKeys;
pub use pause::Pause;
pub use repeat::Repeat;
pub use replay::Replay;
pub use replies::LyingReplies;
pub use schedule::{SCHEDULE, Schedule};
pub use selective::Selective;
pub use silent::Silent;
pub use twins::Twins;
