//! Runs one replica: a protocol, a log, a service and connections, according to the contract of
//! [`Process`](synod_kernel::Process).
//!
//! One thread runs the protocol and talks to other replicas. Others talk to clients, verify signatures, write the log,
//! execute batches, and save checkpoints.
//!
//! The queues between them stay bounded because the replica stops reading from the network when they are
//! full. Messages are sent only when the kernel's gate releases them, so all earlier records are durable by then. A
//! disk error ends the replica; a full disk does not.

mod admission;
mod announce;
mod answering;
mod aside;
mod audience;
mod checks;
mod completions;
mod coordination;
mod data;
mod durability;
mod error;
mod evidence_writer;
mod executor_thread;
mod first_state;
mod ingress;
mod leave;
mod log_thread;
mod machine;
mod main_loop;
mod member;
mod narration;
mod network;
mod notifier;
mod options;
mod outgoing;
mod parts;
mod privacy;
mod queries;
mod read_ahead;
mod reader_thread;
mod replay;
mod run;
mod saver_thread;
mod shortage;
mod shutdown;
mod stages;
mod stored;
mod trace_writer;
mod undo_switch;
mod waiting;

pub(crate) use aside::DAMAGED_FOLDER;
pub(crate) use completions::RESULT_BYTES_MAX;
pub use error::RunError;
pub use member::{OneService, Services, run_member};
pub use options::ReplicaOptions;
pub use reader_thread::InspectionOptions;
pub use run::{Instance, run_measured};
pub use shutdown::{Shutdown, ShutdownHandle, shutdown};
pub use stored::StoredStates;
pub use undo_switch::{closed_state, undo_switch};
pub use waiting::{Questions, WaitingRequests, waiting_requests};

#[cfg(test)]
mod tests;
