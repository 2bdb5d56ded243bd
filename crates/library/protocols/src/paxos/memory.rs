//! How much memory a replica of this protocol keeps, at worst.
//!
//! The parts are the bounds that the other modules state; docs/auditing/bounds.md explains them.

use super::message::{CHUNK_MAX, WINDOWS};
use crate::clients::Load;
use crate::config::Caches;
use synod_kernel::Membership;
use synod_kernel::descriptor::Parameters;
use synod_kernel::request::{MAX_BATCH_REQUESTS, MAX_REQUEST_SIZE, REQUEST_MEMORY};

/// Values that one slot can have: what was accepted, and what is chosen.
const OF_SLOT: usize = 2;
/// Bytes of something that was reported as accepted, and perhaps asked for, in memory, about.
const ACCEPTED_BYTES: usize = 128;

/// Bytes, at most, in a cluster of these members: requests that wait, answers that were given, values within two
/// windows, what promises tell of and the values that were fetched because of it, pieces of state, and what is kept for
/// replicas that lag.
pub fn memory_max(parameters: &Parameters, members: &Membership) -> u64 {
    let replicas = usize::from(members.size());
    let window = usize::try_from(parameters.window).unwrap_or(usize::MAX);
    let full_batch = parameters.batch_bytes as usize + MAX_BATCH_REQUESTS * REQUEST_MEMORY;
    // A single request may be larger than the agreed size of a batch.
    let batch = full_batch.max(MAX_REQUEST_SIZE + REQUEST_MEMORY);
    let slots = WINDOWS * window;
    // A candidate also fetches the values that the promises of the other replicas report.
    let values = (slots * (OF_SLOT + replicas - 1)).saturating_mul(batch);
    let promises = (replicas + 1) * slots * ACCEPTED_BYTES;
    // One piece of state is read for each peer, and one has arrived.
    let pieces = (replicas + 1) * CHUNK_MAX;
    let parts = [Load::USUAL.memory_max(replicas), Caches::FULL.memory_max(), values, promises, pieces];
    parts.into_iter().fold(0_u64, |sum, part| sum.saturating_add(part as u64))
}

#[cfg(test)]
mod tests;
