//! Checkpoints: proof of a common state, and what may be forgotten because of it. [PBFT-OSDI99 §4.3]
//!
//! * [`votes`]: the CHECKPOINT messages of all replicas, counted, and our own durable states.
//! * [`stable`]: when a checkpoint is stable, and the watermarks move.

pub(crate) mod stable;
pub(crate) mod votes;
