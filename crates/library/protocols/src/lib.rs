//! Consensus protocols as pure state machines.
//!
//! Each protocol is a [`Process`](synod_kernel::Process): it can be simulated, cloned, hashed, forked and run in a
//! real node without a change. A protocol knows no driver, no clock and no socket, and no other protocol; only a
//! variant is made of the one that it varies.
#![cfg_attr(not(test), no_std)]

extern crate alloc;

pub mod byzantine_paxos;
mod clients;
mod config;
mod decisions;
pub mod guard;
pub mod paxos;
pub mod pbft;
mod rules;

pub use config::Caches;
