//! The answer to a status query: the status of the protocol, and the resources and counters of its process.
//!
//! Counters start with the process and only grow, so two answers give a rate. The answer is what one replica says about
//! itself and proves nothing; only its size is guaranteed.

mod differences;
mod fetched;
mod process;
mod reporter;
mod usage;

pub(crate) use differences::Differences;
pub use fetched::Fetched;
pub use process::{cpu_microseconds, resident_bytes};
pub(crate) use reporter::{Reporter, Sources};
pub use usage::{Messages, NodeStatus, PeerLink, Queues, Signatures, Syncs, Usage, Work};

#[cfg(test)]
mod tests;
