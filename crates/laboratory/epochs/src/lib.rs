//! The simulator's runs in which a cluster changes: three times, under load, faults and attacks, decided by one seed.
//!
//! A world of `synod-sim` has fixed members, and examines one instance of a protocol closely. These runs are on the
//! same schedule, network and disks, and examine what lies between instances and between features. They have the real
//! protocols, driver, epoch coordinator, log, executor, client, stores and clocks for leases. A client makes backups,
//! and some clusters start from the restored state of an earlier one. One operator may be faulty, and so is a client
//! that carries the files of changes.
//!
//! Every other seed first has a thief use a key with all rights against a store with a retention.
//!
//! [`run`] simulates one seed, and [`Summary::of`] many. [`Rule`] lists what is checked.

mod campaign;
mod checker;
mod dice;
mod history;
mod instance;
mod plan;
mod service;
mod world;

pub use campaign::{Failure, SeedReport, Summary, run};
pub use checker::Rule;
