//! What tests and simulators need besides the protocols. No server links this crate.
//!
//! * [`adversary`]: wraps honest replicas, and lies in their names.
//! * [`chooser`]: the source of every choice in a run, which can be recorded and replayed.
//! * [`symbolic`]: signatures that cost little, and that only the holder of a key can make.
#![cfg_attr(not(test), no_std)]

extern crate alloc;

pub mod adversary;
pub mod chooser;
pub mod symbolic;
