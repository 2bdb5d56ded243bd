//! What a replica decides around its protocol. The node and the simulators run this same code, and add only sockets,
//! threads, clocks and files, or models of them.
//!
//! * [`Driver`] runs the protocol of one epoch, and says which effects may happen when.
//! * [`OwnPast`] decides how that protocol starts: whether the replica can have voted and forgotten it.
//! * [`EpochCoordinator`] outlasts the epochs. It decides when a protocol runs, whom the replica asks about epochs, and
//!   what it answers. [Its page](EpochCoordinator#a-change-step-by-step) follows a change from beginning to end.
//! * [`Reporter`] decides when the replica reports the time, for ballots and for the audit log.
//! * [`Directory`] says who holds each transport key, and [`SuspendedRate`] what a suspended client gets ordered.
//! * [`disk`] decides what a replica takes while disks are full, and how it frees its own.
//! * [`trace`] has the events by which a run is checked against the specification.
#![cfg_attr(not(test), no_std)]

extern crate alloc;

mod coordinator;
mod directory;
pub mod disk;
mod driver;
mod frontier;
mod numbering;
mod reporter;
mod start;
mod stopwatch;
mod suspended;
pub mod trace;

pub use coordinator::{Asker, EpochCoordinator, Observation, Observer, Policy, Round, Situation};
pub use coordinator::{MigrationTrial, TrialError};
pub use directory::{Directory, Role};
pub use driver::{Driver, News, Output, Recovered, Rewrite};
pub use reporter::{Due, Reporter, Time};
pub use start::{Markers, OwnPast, Start};
pub use suspended::SuspendedRate;
