//! The simulator's runs in which a cluster changes: three times, under load, faults and attacks, decided by one seed.
//!
//! A world of `synod-sim` has fixed members, and examines one instance of a protocol closely. These runs are on the
//! same schedule, network and disks, and examine what lies between instances and between features. They have the real
//! protocols, driver, epoch coordinator, log, executor, client, stores and clocks for leases. A client makes backups,
//! and some clusters start from the restored state of an earlier one. One operator may be faulty, and so is a client
//! that carries the files of changes.
//!
//! Many seeds run the cluster that the manual recommends: etcd's data model with speculation, joint governance, a
//! retention, the edition and the state on disk. Under a retention the replicas report the time as a node does, a thief
//! uses a key with all rights, and the operators undo its changes. At the newest level of that data
//! model, clients declare encrypted prefixes and write below them.
//!
//! [`run`] simulates one seed, and [`Summary::of`] many. [`Rule`] lists what is checked.

mod campaign;
mod checker;
mod dice;
mod instance;
mod plan;
mod service;
mod time;
mod world;

pub use campaign::{Failure, SeedReport, Summary, run, run_with_attack};
pub use checker::Rule;
