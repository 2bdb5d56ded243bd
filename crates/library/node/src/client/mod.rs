//! A client of a cluster: connections to every replica around the client logic of the state crate.
//!
//! The client logic decides what to send, to which replica and how often, and when to accept an answer; this module has
//! the sockets, the verification of replies, and the clock. A result is returned only when f+1 replicas have given
//! it. [`Bundler`] combines the operations of many tasks into few requests.

mod announcement;
mod bundler;
mod changes;
mod connections;
mod handle;
mod local;
mod options;
mod queries;
mod receipts;
mod replies;
mod speculation;
mod stale;
mod worker;

pub use bundler::{Bundler, OperationOutcome};
pub use handle::{CallError, Client, CompletedCall, StatusError};
pub use options::ClientOptions;
pub use queries::Found;
