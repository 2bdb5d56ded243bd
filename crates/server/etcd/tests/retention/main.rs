//! The store under a retention and the edition, with the governance that a replica has.
#![allow(clippy::unwrap_used)]

extern crate alloc;

mod accounts;
mod budgets;
mod cluster;
mod deltas;
#[path = "../../../../library/state/tests/memory/disk.rs"]
mod disk;
mod encryption;
#[path = "../../../../library/state/src/fixture.rs"]
#[allow(dead_code, reason = "other crates use the rest")]
mod fixture;
#[path = "../../../../library/governance/tests/all/governed.rs"]
#[allow(dead_code, reason = "other crates use the rest")]
mod governed;
#[path = "../../../../library/governance/tests/all/joint.rs"]
#[allow(dead_code, reason = "other crates use the rest")]
mod joint;
mod leases;
mod memory;
mod opened;
mod promises;
mod protections;
mod quiet;
mod rivals;
mod steps;
mod undo;
mod watches;
mod work;
