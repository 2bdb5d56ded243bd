//! Parts of simulated clusters that are tested without one.
#![allow(clippy::unwrap_used)]

mod names;
mod new_views;
#[path = "../../src/cluster/pbft/views.rs"]
#[allow(dead_code, reason = "only a cluster has messages to read")]
mod views;
mod words;
