//! Byzantine fault-tolerant replication: you provide a deterministic service, and f of its 3f+1 machines cannot corrupt
//! it, whatever they do.
//!
#![doc = include_str!("../README.md")]
//!
//! # Modules
//!
//! * [`testing`]: simulated and real clusters for tests, whose replicas crash and lie.
//! * [`kernel`]: ids, membership, signatures, certificates, and the contract between protocols and drivers.
//! * [`protocols`]: PBFT and the other protocols.
//! * [`state`]: the replicated state and the verifying client, without I/O. [`kv`]: a key-value service.
//! * [`storage`] and [`node`]: the log, the checkpoints, and the process that runs a replica.
//! * [`attacks`]: attacks by faulty replicas.
//!
//! `testing` and `attacks` need the feature `testing`. The default feature `command` builds the command `synod`.

// The guide shows a test as it stands in a program.
#![allow(clippy::test_attr_in_doctest)]

mod client;
mod collections;
mod error;
mod replica;
mod service;
#[cfg(feature = "testing")]
pub mod testing;

pub use bytes::Bytes;
pub use client::{CallError, Client};
pub use collections::{Counter, Item, Key, Map, OwnedKey};
pub use error::Error;
pub use replica::{Replica, create_cluster};
pub use service::{Context, Failure, Service};
pub use synod_kernel as kernel;
#[cfg(feature = "command")]
pub use synod_kv as kv;
pub use synod_node as node;
pub use synod_node::genesis::DevCluster;
pub use synod_replica::run_state_machine;
pub use synod_state as state;
pub use synod_state::Space;
pub use synod_storage as storage;

/// Faulty replicas and clients, to see that they do no harm.
#[cfg(feature = "testing")]
pub mod attacks {
    pub use synod_attacks::*;

    /// The lies of acceptors in [`protocols::ladder`](crate::protocols::ladder).
    #[cfg(feature = "command")]
    #[deprecated(note = "this moved to the crate `synod-lessons`, as `models::paxos::lies`")]
    pub mod ladder {
        pub use synod_lessons::models::paxos::lies::AcceptorLie;
    }
}

/// Consensus protocols as state machines without I/O.
pub mod protocols {
    pub use synod_protocols::*;

    /// Models of simpler designs, most of them wrong.
    #[cfg(feature = "command")]
    #[deprecated(note = "this moved to the crate `synod-lessons`, as `models`")]
    pub mod ladder {
        pub use synod_lessons::models::*;
    }
}
