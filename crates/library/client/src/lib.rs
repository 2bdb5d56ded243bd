//! A client of a cluster: connections to every replica around the crate `client-logic`.
//!
//! The client logic decides what to send, to which replica and how often, and when to accept an answer; this crate has
//! the sockets, the verification of replies, and the clock. A result is returned only when f+1 replicas have given
//! it. [`Bundler`] combines the operations of many tasks into few requests.
//!
//! [`snapshot`] fetches a backup and reads its file, and [`evidence`] asks a replica for the evidence that it keeps.

// These macros panic if nobody reads the output, and a replica must go on then.
#![warn(clippy::print_stderr, clippy::print_stdout)]

mod announcement;
mod bundler;
mod changes;
mod connections;
mod distance;
pub mod evidence;
#[cfg(test)]
#[allow(dead_code, reason = "the tests of the node use the rest")]
#[path = "../../node/src/fixture.rs"]
mod fixture;
pub mod gateway_key;
mod handle;
mod local;
mod options;
mod queries;
mod receipts;
mod replies;
pub mod snapshot;
mod stale;
mod suspension;
mod worker;
mod wrong_answers;

pub use bundler::{Bundler, Carrier, OperationOutcome};
pub use connections::Dials;
pub use handle::{Client, ClientError, CompletedCall, StatusError};
pub use options::ClientOptions;
pub use queries::{FIRST_READ_PAUSE, Found};
pub use worker::StoredRequest;
