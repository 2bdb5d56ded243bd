//! The replicated service: its state, how operations change it, and how any part of it can be proved.
//!
//! * [`map`]: the authenticated ordered map that contains all replicated data. At a checkpoint, replicas vote on its
//!   root digest, against which transferred state and proofs for clients are verified.
//! * [`StateMachine`]: the trait that a user implements; [`Space`] is the part of the map that it may use.
//! * [`Service`] executes batches: it combines [`sessions`], which ensure that every request is executed at most once,
//!   with the state machine. [`Resolution`] is its answer to a request.
//! * [`clock`]: timers, which f+1 replicas fire. [`events`]: what a service tells its followers.
//! * [`query`]: reads that are not ordered.
//! * [`local`]: questions that each replica answers for itself.
#![cfg_attr(not(test), no_std)]

extern crate alloc;
// The tests of other crates share the fixture, so it names this crate as they do.
#[cfg(test)]
extern crate self as synod_state;

pub mod clock;
pub mod events;
#[cfg(test)]
#[allow(dead_code, reason = "other crates use the rest")]
mod fixture;
pub mod local;
mod machine;
pub mod query;
mod reply;
mod service;
pub mod sessions;
mod space;

pub use machine::{Context, MIN_RESULT_ROOM, StateMachine};
pub use reply::{Refusal, ReplyBody, Resolution, is_refusal_or_postponement};
pub use service::{Apply, MAX_BATCH_RESULTS, Migration, ROOM_PER_BATCH, ROOM_PER_REQUEST, Reading, Service};
pub use space::{Key, MAX_SPACE_KEY_BYTES, Past, Space, Terms, map_key, service_key};
pub use synod_kernel::process::{is_postponement, postponement};
pub use synod_map as map;
