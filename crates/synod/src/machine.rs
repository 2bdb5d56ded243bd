//! Replicas and clients of a state machine whose operations and results are bytes. A [`Service`](crate::Service) is
//! simpler, and has timers, events, receipts and versions.
//!
//! ```no_run
//! use synod::cluster::{ClientFolder, ClientOptions, ReplicaFolder};
//! use synod::machine::{Client, Context, ReplicaOptions, StateMachine, run_state_machine, shutdown};
//! use synod::{Bytes, ClusterBuilder, Space};
//!
//! /// Stores an operation of up to 32 bytes, and returns the one before it.
//! struct Register;
//!
//! impl StateMachine for Register {
//!     fn apply(&self, space: &mut Space<'_>, _: &Context, operation: &Bytes) -> Bytes {
//!         let value = &operation[..operation.len().min(32)];
//!         space.insert(b"value", value).ok().flatten().unwrap_or_default()
//!     }
//! }
//!
//! # async fn example() -> Result<(), Box<dyn std::error::Error>> {
//! let made = ClusterBuilder::edition_2028().create_for("register/1", "try")?;
//! let (handle, stopped) = shutdown();
//! for dir in &made.replicas {
//!     let folder = ReplicaFolder::open(dir)?;
//!     let stopped = stopped.clone();
//!     std::thread::spawn(move || run_state_machine(&folder, Box::new(Register), ReplicaOptions::default(), stopped));
//! }
//! let client = Client::connect(&ClientFolder::open(&made.client)?, ClientOptions::default()).await;
//! client.call(Bytes::from("first")).await?;
//! assert_eq!(client.call(Bytes::from("second")).await?, "first");
//! handle.trigger();
//! # Ok(())
//! # }
//! ```

mod client;
mod replica;

pub use crate::error::RunError;
pub use crate::space::{MapError, MerkleMap};
pub use client::Client;
pub use replica::{ReplicaOptions, Shutdown, ShutdownHandle, run_state_machine, shutdown};

use crate::{Caller, Space};
use bytes::Bytes;
use std::panic::PanicHookInfo;

/// A deterministic service that turns operations into results, and keeps all its state in a [`Space`].
///
/// Every correct replica applies the same operations in the same order, and must get the same state and the same
/// results. So an implementation may depend on its arguments only: no clock, no randomness, no I/O, and no state of its
/// own. Operations come from clients that may be hostile, so it returns a result for any bytes.
///
/// # If the client lacks the right or the budget
/// The replica undoes an operation that writes although its client may only read, or has used up its budget for the
/// history. It also withholds every result from a client that may not read everything. The call then ends with
/// [`CallError::RefusedOrForgotten`](crate::CallError::RefusedOrForgotten).
///
/// # If it panics
/// The replica undoes the operation, logs the panic, and goes on with the same value, so a lock or a cache in that
/// value must not stay poisoned. This needs a program that unwinds. Nothing helps against an operation that exhausts
/// the stack or the memory, or that never ends.
///
/// The replicas take a checkpoint after the panic, so a corrected program does not execute the operation again. Start
/// that program on all replicas together, because it gives the next such operation another result.
pub trait StateMachine: Send + Sync + 'static {
    /// Applies one operation, and returns a result of at most [`Context::room`] bytes.
    fn apply(&self, space: &mut Space<'_>, context: &Context, operation: &Bytes) -> Bytes;

    /// The result of an operation that panicked, at most 32 bytes long. By default there is none, and the outcome is
    /// unknown to the client.
    fn after_panic(&self) -> Option<Bytes> {
        None
    }

    /// Whether an operation may add to the state. While the disk of a replica is full, it takes only operations that do
    /// not: reads, and deletions that free space. By default every operation may.
    fn may_grow(&self, operation: &Bytes) -> bool {
        let _ = operation;
        true
    }
}

/// Who asked for an operation, and its position in the agreed order.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Context {
    /// The client that signed the operation.
    pub client: Caller,
    /// The number of its batch.
    pub seq: u64,
    /// Its position in the batch, counted from 0.
    pub index: u32,
    /// The maximum length of the result in bytes, at least 32. With a longer result the operation keeps its effects,
    /// and its outcome is unknown to the client.
    pub room: usize,
}

/// Whether a panic is that of an operation, which the replica undoes and logs. A panic hook that ends the process has
/// to return instead if this is true. It is false for threads that the service has started, and always with
/// `panic = "abort"`.
pub fn is_service_panic(panic: &PanicHookInfo<'_>) -> bool {
    synod_storage::is_service_panic(panic)
}
