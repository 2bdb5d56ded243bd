//! The process of one replica: threads, clocks and admin pages around the driver.
//!
//! * [`run_member`]: runs one replica, with its log, its service, its connections and its admin pages.
//! * [`RunningClock`]: measures the timers of a service for one replica.
//! * [`disk_plan`]: says how much disk the quota and the budgets need.
//! * [`signals`]: ends a replica when its process is told to end.
//! * [`systemd`]: tells the service manager that a process is ready.
//!
//! This crate knows no protocol: a replica is any [`Process`](synod_kernel::Process), and its protocol is a number.

// These macros panic if nobody reads the output, and a replica must go on then.
#![warn(clippy::print_stderr, clippy::print_stdout)]

// The tests of the client share the fixture, which therefore names this crate as they do.
#[cfg(test)]
extern crate self as synod_node;

mod admin;
mod clock;
pub mod disk_plan;
mod disk_space;
mod erasure;
#[cfg(test)]
mod fixture;
mod memory;
mod replica;
mod resources;
pub mod signals;
mod status;
pub mod systemd;
mod twins;

pub use clock::RunningClock;
pub use disk_space::{Gauge, Measured, measure};
pub use memory::{MemoryMax, MemoryPlan, memory_max};
pub use replica::run_measured;
pub use replica::{InspectionOptions, ReplicaOptions, RunError, Shutdown, ShutdownHandle, shutdown};
pub use replica::{Instance, OneService, Services, StoredStates, closed_state, run_member, undo_switch};
pub use replica::{Questions, WaitingRequests, waiting_requests};
pub use resources::{default_memory_budget, group_memory, machine_memory};
