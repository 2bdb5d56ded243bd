//! How much memory a guarded replica keeps, at worst: what Paxos keeps, and what the guard knows of other replicas.

use super::replica::MANDATES_MAX;
use super::slots::BALLOTS_MAX;
use super::states::STATES_MAX;
use crate::paxos;
use synod_kernel::Membership;
use synod_kernel::descriptor::Parameters;
use synod_kernel::request::{MAX_BATCH_REQUESTS, MAX_REQUEST_SIZE, REQUEST_MEMORY};

/// Windows of slots about which something is kept.
const WINDOWS: u64 = 4;
/// Bytes of a signed statement of fixed size, in memory, with its entry in a tree, about.
const STATEMENT: u64 = 256;
/// Bytes of a vote that a promise reports, or of a replica that has seen a proposal, in memory, about.
const ENTRY: u64 = 64;

/// Bytes, at most, in a cluster of these members: besides what Paxos keeps, votes and proposals of some ballots at each
/// slot, values that wait to be confirmed, the promises on which ballots rest, and the states that replicas announce.
pub fn memory_max(parameters: &Parameters, members: &Membership) -> u64 {
    let replicas = u64::from(members.size());
    let slots = WINDOWS.saturating_mul(parameters.window);
    let full_batch = parameters.batch_bytes as usize + MAX_BATCH_REQUESTS * REQUEST_MEMORY;
    // Each slot holds back one value. A single request may be larger than the agreed size of a batch.
    let held = full_batch.max(MAX_REQUEST_SIZE + REQUEST_MEMORY);
    // In a slot, a replica has a vote and a proposal with its witnesses for each ballot, and a part of the certificate.
    let of_replica = BALLOTS_MAX as u64 * (2 * STATEMENT + replicas * ENTRY) + STATEMENT;
    let at_slots = slots.saturating_mul(replicas * of_replica + held as u64);
    let mandates = (MANDATES_MAX as u64 + 1) * replicas * (STATEMENT + 2 * parameters.window * ENTRY);
    let states = replicas * STATES_MAX as u64 * ENTRY;
    paxos::memory_max(parameters, members).saturating_add(at_slots).saturating_add(mandates + states)
}
