//! The simulator for epochs: a cluster changes three times under load, faults and attacks, decided by one seed.
//!
//! The simulator in `synod-sim` has fixed members and examines one instance of a protocol closely. This one examines
//! what lies between instances. It runs the real protocols, driver, epoch coordinator, log, executor and client. The
//! network and the clocks are models, and the log and the checkpoints are on a simulated disk. A client makes
//! backups, and some clusters start from the restored state of an earlier one. One operator may be faulty, and so is
//! a client that carries the files of changes.
//!
//! [`run`] simulates one seed, and [`Summary::of`] many. [`Rule`] lists what is checked.

mod campaign;
mod checker;
mod dice;
mod instance;
mod plan;
mod service;
mod world;

pub use campaign::{Failure, SeedReport, Summary, run};
pub use checker::Rule;
