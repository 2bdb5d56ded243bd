//! All tests that play whole clusters.
//!
//! They are one program: it links once, and tests of different files run at the same time.
#![allow(clippy::unwrap_used, reason = "a test that cannot go on fails")]

mod beyond;
mod campaign;
mod explored;
mod fuzzed;
mod grid;
mod judged;
mod large_messages;
mod lies;
mod lying_clients;
mod paxos_cluster;
mod pbft_cluster;
mod rare_effects;
mod regressions;
mod scripts;
mod small_disks;

/// The allocator of the commands. Simulations allocate a lot.
#[global_allocator]
static ALLOCATOR: mimalloc::MiMalloc = mimalloc::MiMalloc;
