//! Governance, as a service that executes requests shows it.
#![allow(clippy::unwrap_used)]

extern crate alloc;

mod audit;
mod clock;
mod defects;
mod edition;
mod erasure;
#[path = "../../../state/src/fixture.rs"]
#[allow(dead_code, reason = "other crates use the rest")]
mod fixture;
mod governed;
mod joint;
mod operations;
mod overtaking;
mod proposals;
mod refusals;
mod results;
mod survivors;
mod usage;
