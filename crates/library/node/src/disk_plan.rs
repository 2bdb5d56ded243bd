//! How much disk a replica needs when the quota and all budgets are used up. The reviews of operators, the status and
//! the replica's metrics all use these figures.

use synod_governance::audit::Usage;
use synod_kernel::Protocol;
use synod_kernel::descriptor::Descriptor;

/// The disk space that a store takes as a multiple of its size, with its checkpoints and with a state that is being
/// fetched.
const STORE_FACTOR: u64 = 5;
/// The space that history takes in the files of a state on disk, as a multiple of its size.
const HISTORY_FACTOR: u64 = 3;

/// The bytes of the log under attack, with the default parameters.
pub fn log_bytes(descriptor: &Descriptor) -> u64 {
    let is_paxos = matches!(descriptor.protocol, Protocol::Paxos | Protocol::GuardedPaxos);
    let with_four: u64 = if descriptor.edition().is_some() && !is_paxos { 2 << 30 } else { 10 << 30 };
    // The bound has a fixed part and a part for each replica, so it grows no faster than their number.
    with_four / 4 * descriptor.replicas.len().max(4) as u64
}

/// The bytes of the files for a store and a history of these sizes.
pub fn growth_bytes(store_bytes: u64, history_bytes: u64) -> u64 {
    store_bytes.saturating_mul(STORE_FACTOR).saturating_add(history_bytes.saturating_mul(HISTORY_FACTOR))
}

/// The bytes by which the files can still grow, until the quota and the budgets of all clients that write are full.
/// Without a quota only the history counts, because no budget limits the state of such a service.
pub fn growth_left_bytes(usages: &[Usage], quota_bytes: Option<u64>) -> u64 {
    let writers = || Usage::of_accounts(usages.iter().filter(|usage| usage.writes));
    let sum = |part: fn(&Usage) -> u64| writers().map(part).fold(0, u64::saturating_add);
    let store_bytes = quota_bytes.map_or(0, |quota| quota.saturating_sub(sum(|usage| usage.live.used_bytes)));
    growth_bytes(store_bytes, sum(|usage| usage.history.left_bytes()))
}

#[cfg(test)]
mod tests;
