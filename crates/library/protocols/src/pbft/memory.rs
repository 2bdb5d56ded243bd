//! How much memory a replica of this protocol keeps, at worst.
//!
//! The parts are the bounds that the other modules state; docs/auditing/bounds.md explains them.

use super::message::CHUNK_MAX;
use super::normal::bytes::ByteBounds;
use super::normal::early::EARLY_BYTES_MAX;
use crate::clients::Load;
use crate::config::Caches;
use synod_kernel::Membership;
use synod_kernel::descriptor::Parameters;
use synod_kernel::request::{MAX_BATCH_REQUESTS, MAX_REQUEST_SIZE, REQUEST_MEMORY};
use synod_kernel::scheduler::CHECKING_MAX;

/// Batches that one slot can name: what was proposed, what was prepared before, what was decided.
const OF_SLOT: usize = 3;
/// The further batches that a slot can name where replicas speculate: what was offered, and what was accepted before.
const OF_SPECULATION: usize = 2;
/// Bytes of a signed vote in memory, about.
const VOTE_BYTES: usize = 256;

/// Bytes, at most, in a cluster of these members: requests that wait, answers that were given, batches and votes within
/// twice the window and in view-change messages, votes that came early, pieces of state, and
/// decisions that are kept for replicas that lag.
pub fn memory_max(parameters: &Parameters, members: &Membership) -> u64 {
    // What slots name, and what view-change messages name: one message of each replica, a window in each.
    let batches = parameters.window.saturating_mul(2 * OF_SLOT as u64 + u64::from(members.size()));
    let bytes_of_batches = batches.saturating_mul(batch_bytes(parameters) as u64);
    besides_batches(parameters, members, Load::USUAL).saturating_add(bytes_of_batches)
}

/// The maximum memory that the protocol takes, in every mode, if the window is [bounded in bytes](ByteBounds::of).
pub fn bounded_memory_max(parameters: &Parameters, members: &Membership) -> u64 {
    let bounds = ByteBounds::of(parameters);
    let batch = batch_bytes(parameters) as u64;
    // There is one undecided batch at each distance. The batch at distance 1 may always have the largest size.
    let beyond_first: u64 = (2..=parameters.window).map(|distance| batch.min(bounds.reach / distance)).sum();
    let undecided = batch + beyond_first;
    let intervals = (2 * parameters.window).div_ceil(parameters.checkpoint_interval.max(1));
    let decided = intervals.saturating_mul(bounds.interval.saturating_add(undecided));
    // What slots name besides their decisions, and what O lacks for each set of view-change messages.
    let versions = (OF_SLOT - 1 + OF_SPECULATION) as u64 + u64::from(members.size());
    besides_batches(parameters, members, Load::BOUNDED).saturating_add(decided).saturating_add(versions * undecided)
}

fn besides_batches(parameters: &Parameters, members: &Membership, capacity: Load) -> u64 {
    let replicas = usize::from(members.size());
    let slots = usize::try_from(parameters.window).unwrap_or(usize::MAX).saturating_mul(2);
    let votes = slots.saturating_mul((OF_SLOT + 2) * replicas * VOTE_BYTES);
    // One view-change message of each replica, and the proof of the view.
    let view_changes = 2 * parameters.frame_max(members);
    let early = replicas * (usize::try_from(EARLY_BYTES_MAX).unwrap_or(usize::MAX) + batch_bytes(parameters));
    // For each peer, one piece of state is being read, and some that the peer has sent are being checked. The pieces
    // that a correct replica reads are shorter than the maximum, which leaves space for fingerprints.
    let pieces = replicas * (2 + CHECKING_MAX) * CHUNK_MAX;
    let parts = [capacity.memory_max(replicas), Caches::FULL.memory_max(), votes, view_changes, early, pieces];
    parts.into_iter().fold(0_u64, |sum, part| sum.saturating_add(part as u64))
}

/// Bytes that a replica which speculates keeps besides, at most: more batches in each slot, and those that f+1
/// view-change messages report. The service's speculative states are not counted, as its data is not.
pub fn speculation_memory_max(parameters: &Parameters, members: &Membership) -> u64 {
    let batches = 2 * OF_SPECULATION + usize::from(members.size()) / members.weak();
    parameters.window.saturating_mul(batches as u64).saturating_mul(batch_bytes(parameters) as u64)
}

/// A batch that is as large as agreed, or a single request that is larger.
fn batch_bytes(parameters: &Parameters) -> usize {
    let many = parameters.batch_bytes as usize + MAX_BATCH_REQUESTS * REQUEST_MEMORY;
    many.max(MAX_REQUEST_SIZE + REQUEST_MEMORY)
}

#[cfg(test)]
mod tests;
