//! The simulator: a whole cluster, its clients, its network and its disks in one thread, in virtual time, decided by
//! one seed.
//!
//! * A [`Scenario`] says which protocol, service and adversary; [`Options`] draws everything else from the seed.
//! * A [`World`](world::World) performs one event after the other, and reports each to the checkers in [`checkers`].
//! * [`run`](run::run) drives one world through a phase with faults and a phase without to a [`Report`]. The crate
//!   `lab` runs many seeds, protocols and attacks; nothing here knows them.
//! * The crate `epochs` has the runs in which a cluster changes. They share the [`schedule`], the [`network`], the
//!   [`clocks`] and the checker of vows with a world.
//! * [`explore`](explore::explore) enumerates everything that can happen in a world that is small enough.
//!
//! The same seed gives the same run, to the last bit of its fingerprint. The network, the power, the clocks and the
//! disks are simulated; everything that runs on them is the code that runs in production.

pub mod agent;
pub mod backend;
pub mod checkers;
pub mod clocks;
pub mod counters;
pub mod draw;
pub mod explore;
pub mod network;
pub mod options;
pub mod panics;
pub mod read_ahead;
pub mod run;
pub mod scenario;
pub mod schedule;
pub mod transcript;
pub mod world;

pub use agent::Agent;
pub use backend::{Backend, state_options, state_options_on_disk};
pub use checkers::{Model, Rule, Violation};
pub use counters::{Count, Counters};
pub use options::Options;
pub use run::{Failure, Report, TranscriptText};
pub use scenario::{Booted, Engine, EngineError, Scenario, Setting, Timing};
