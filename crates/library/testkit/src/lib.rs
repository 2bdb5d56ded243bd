//! What tests and simulators need besides the protocols. No server links this crate.
//!
//! * [`adversary`]: wraps honest replicas, and lies in their names.
//! * [`chooser`]: the source of every choice in a run, which can be recorded and replayed.
//! * [`corpus`]: the committed inputs of the fuzz targets.
//! * [`disk`]: a disk in memory that loses power, tears writes and fails.
//! * [`symbolic`]: signatures that cost little, and that only the holder of a key can make.

extern crate alloc;

pub mod adversary;
pub mod chooser;
pub mod corpus;
pub mod disk;
pub mod symbolic;
