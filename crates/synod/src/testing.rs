//! Tests of a service of one's own, in clusters whose replicas crash and lie.
//!
//! * A [`Single`] is one copy of the service, for its rules, its timers and its migrations.
//! * A [`Simulation`] runs hundreds of clusters in virtual time, and repeats every run exactly.
//! * A [`Cluster`] has real sockets and disks.
//!
//! Without optimisation, cryptography is so slow that replicas suspect each other for want of time. Give a program that
//! has such tests these lines in its `Cargo.toml`:
//!
//! ```toml
//! [profile.dev.package]
//! blake3.opt-level = 2
//! bytes.opt-level = 2
//! curve25519-dalek.opt-level = 2
//! ed25519-zebra.opt-level = 2
//! sha2.opt-level = 2
//! ```

mod beginning;
mod cluster;
mod effects;
mod model;
mod operators;
mod simulation;
mod single;
mod subject;
mod upgrading;

pub use cluster::Cluster;
pub use simulation::Simulation;
pub use single::Single;
pub use subject::Random;
