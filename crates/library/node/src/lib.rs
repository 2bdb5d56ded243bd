//! The processes of a synod cluster: files, sockets, threads and clocks around the deterministic parts.
//!
//! * [`files`] and [`genesis`]: keys, the descriptor and the folders that hold them.
//! * [`run_replica`]: runs one replica, with its log, its service, its connections and its admin pages.
//! * [`Client`]: a client, with its connections.
//! * [`RunningClock`]: measures the timers of a service for one replica.
//! * [`channel`]: channels between two processes that identify each other by their keys, outside any cluster.
//! * [`evidence`]: asks a replica for the evidence that it keeps.
//! * [`handover`]: asks a replica about epochs.
//! * [`signals`]: ends a replica when its process is told to end.
//! * [`snapshot`]: the file of a backup or of a first state, and how a backup is fetched.
//! * [`status`]: what a replica reports about itself and its process.
//! * [`systemd`]: tells the service manager that a process is ready.
//! * [`verify`]: verifies signatures in batches.
//! * [`FrameReader`]: splits a stream of bytes into frames.
//!
//! This crate knows no protocol: a replica is any [`Process`](synod_kernel::Process), and its protocol is a number.

// These macros panic if nobody reads the output, and a replica must go on then.
#![warn(clippy::print_stderr, clippy::print_stdout)]

mod admin;
pub mod channel;
pub mod client;
mod clock;
mod disk_space;
pub mod evidence;
pub mod files;
#[cfg(test)]
mod fixture;
pub mod genesis;
pub mod handover;
mod memory;
mod metrics;
mod replica;
mod resources;
pub mod signals;
pub mod snapshot;
pub mod status;
pub mod systemd;
mod timers;
mod transport;
mod twins;
pub mod verify;

pub use client::{Bundler, CallError, Client, ClientOptions, CompletedCall, Found, OperationOutcome, StatusError};
pub use clock::RunningClock;
pub use disk_space::DiskReport;
pub use files::{ClientFolder, FileError, FileProblem, ReplicaFolder};
pub use memory::{MemoryMax, memory_max};
pub use replica::{InspectionOptions, ReplicaOptions, RunError, Shutdown, ShutdownHandle, run_replica, shutdown};
pub use replica::{Instance, OneService, Services, closed_state, run_member, stored_states, undo_switch};
pub use replica::{Questions, WaitingRequests, waiting_requests};
pub use resources::{group_memory, machine_memory};
pub use status::{Fetched, NodeStatus, Usage};
pub use transport::{FrameError, FrameReader, Limits};

/// Whether the cluster runs a mode of the protocol with this number.
fn is_mode_of(cluster: &synod_kernel::descriptor::Cluster, protocol: u8) -> bool {
    synod_kernel::frozen::Protocol::from(cluster.contents().protocol).number() == protocol
}
