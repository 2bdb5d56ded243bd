//! Byzantine fault-tolerant replication: you provide a deterministic service, and f of its 3f+1 machines cannot corrupt
//! it, whatever they do.
//!
#![doc = include_str!("../README.md")]
//!
//! # Modules
//!
//! * `testing`: simulated and real clusters for tests, whose replicas crash and lie. It needs the feature `testing`, so
//!   `cargo doc --open --features synod/testing` shows it.
//! * [`cluster`]: descriptors, folders, and the options of a client.
//! * [`machine`]: replicas and clients of a state machine that encodes its operations itself.
//!
//! The feature `gateway` adds `Gateway`, which serves a service as JSON over HTTP, and `PublicGateway`, whose callers
//! verify its answers. The default feature `command` builds the command `synod`.

// The guide shows a test as it stands in a program.
#![allow(clippy::test_attr_in_doctest)]

mod client;
pub mod cluster;
mod collections;
mod context;
mod error;
mod events;
mod execution;
mod first_state;
#[cfg(feature = "gateway")]
mod gateway;
pub mod machine;
mod new_cluster;
mod quota;
mod receipt;
mod replica;
mod request;
mod service;
mod space;
#[cfg(feature = "testing")]
pub mod testing;
mod timers;
mod trust;
mod users;
mod versions;

pub use bytes::Bytes;
pub use client::{CallError, Client, ReplicaReport};
pub use cluster::Protocol;
pub use collections::{Collection, Counter, Item, Key, Map, OwnedKey, Page, TupleKey};
pub use context::{Caller, Context, ParseCallerError};
pub use error::Error;
pub use events::{Events, FollowError, Follower};
pub use first_state::FirstState;
#[cfg(feature = "gateway")]
pub use gateway::{Gateway, GatewayError, PublicGateway};
pub use new_cluster::{ClusterBuilder, DevCluster};
pub use receipt::{Proved, Receipt, ReceiptError};
pub use replica::Replica;
pub use service::{Failure, Service};
pub use space::Space;
pub use synod_client_logic::receipt::Weakness;
pub use timers::remaining::Remaining;
pub use timers::{Timer, Timers};
pub use trust::trust_file;
pub use users::{SignedRequest, User};
pub use versions::Upgrade;
