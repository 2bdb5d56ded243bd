//! Byzantine fault-tolerant replication: you provide a deterministic service, and f of its 3f+1 machines cannot corrupt
//! it, whatever they do.
//!
#![doc = include_str!("../README.md")]
//!
//! # Modules
//!
//! * `testing`: simulated and real clusters for tests, whose replicas crash and lie. It needs the feature `testing`, so
//!   `cargo doc --open --features synod/testing` shows it.
//! * [`cluster`]: descriptors and folders, for clusters that [`ClusterBuilder`] does not make.
//! * [`machine`]: replicas of a state machine that encodes its operations itself.
//!
//! The feature `gateway` adds `Gateway`, which serves a service as JSON over HTTP. The default feature `command` builds
//! the command `synod`. The modules that release 0.2.0 had besides these, such as
//! `kernel` and `node`, keep working, but are not documented and gain nothing.

// The guide shows a test as it stands in a program.
#![allow(clippy::test_attr_in_doctest)]

mod client;
mod collections;
mod compat;
mod context;
mod error;
mod events;
mod execution;
#[cfg(feature = "gateway")]
mod gateway;
mod new_cluster;
mod receipt;
mod replica;
mod request;
mod service;
#[cfg(feature = "testing")]
pub mod testing;
mod timers;
mod versions;

pub use bytes::Bytes;
pub use client::{CallError, Client, ReplicaReport};
pub use collections::{Counter, Item, Key, Map, OwnedKey, Page, TupleKey};
pub use context::{Caller, Context, ParseCallerError};
pub use error::Error;
pub use events::{Events, FollowError, Follower};
#[cfg(feature = "gateway")]
pub use gateway::{Gateway, GatewayError};
pub use new_cluster::{ClusterBuilder, create_cluster, create_cluster_with_clients};
pub use receipt::{Proved, Receipt, ReceiptError};
pub use replica::Replica;
pub use service::{Failure, Service};
pub use synod_folders::genesis::DevCluster;
pub use synod_replica::run_state_machine;
pub use synod_state::Space;
pub use timers::remaining::Remaining;
pub use timers::{Timer, Timers};
pub use versions::Upgrade;

#[cfg(feature = "testing")]
#[doc(hidden)]
pub use compat::attacks;
#[cfg(feature = "command")]
#[doc(hidden)]
pub use compat::kv;
#[doc(hidden)]
pub use compat::{kernel, node, protocols, state, storage};

/// Descriptors and folders of clusters, and the names of their members.
pub mod cluster {
    pub use crate::compat::genesis::{DevOptions, dev_for_service};
    pub use synod_client::ClientOptions;
    pub use synod_client_logic::Timeouts;
    pub use synod_folders::ReplicaSettings;
    pub use synod_folders::genesis::{Endpoints, GenesisError};
    pub use synod_folders::{ClientFolder, FileError, FileProblem, ReplicaFolder};
    pub use synod_kernel::descriptor::{
        BadServiceName, ClientEntry, Cluster, DescriptorError, OperatorEntry, ReplicaEntry, ServiceName,
    };
    pub use synod_kernel::ed25519::SecretKey;
    pub use synod_kernel::frozen::{Descriptor, Parameters, Protocol};
    pub use synod_kernel::membership::MembershipError;
    pub use synod_kernel::{ClientId, Digest, Faults, Membership, ReplicaId, Signature};
}

/// Replicas of a state machine whose operations and answers are bytes. A [`Service`] is simpler.
pub mod machine {
    pub use synod_kernel::Seq;
    pub use synod_net::transport::Limits;
    pub use synod_node::{ReplicaOptions, RunError, Shutdown, ShutdownHandle, shutdown};
    pub use synod_replica::run_state_machine;
    pub use synod_state::map::{MapError, MerkleMap};
    pub use synod_state::{Context, StateMachine};
    pub use synod_storage::is_service_panic;
}
