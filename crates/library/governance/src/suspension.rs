//! The one thing that an operator decides alone under joint governance: to suspend a client in an emergency.
//!
//! A suspended client has no rights, and keeps its keys and its sessions. Each operator has one suspension, in all
//! epochs together, until a proposal renews it. So a faulty operator interrupts one client once, under its own name.
//!
//! A suspension ends when its operator leaves. So another operator can add its own to it, or a faulty one could shield
//! a client by being the first to suspend it.

use super::table::{self, SUSPENDERS, SUSPENSIONS};
use super::{Authority, Denial, Suspension, SystemAnswer, SystemTables};
use alloc::vec::Vec;
use synod_kernel::descriptor::Descriptor;
use synod_kernel::{ClientId, Encode};
use synod_map::MerkleMap;

/// The largest request that replicas take from a suspended client, in bytes of its encoding.
pub const SUSPENDED_REQUEST_BYTES_MAX: usize = 2048;

impl Authority {
    pub(super) fn suspend(
        &self,
        map: &mut MerkleMap,
        sender: ClientId,
        client: ClientId,
    ) -> Result<SystemAnswer, Denial> {
        let operator = self.voter(sender)?;
        let by = self.cluster.contents().operators[usize::from(operator)].name.clone();
        self.changeable(map, client)?;
        let mut suspension = SystemTables::of(map).suspension(client);
        // This comes first, so that an operator who repeats its request is not told that its suspension is spent.
        if suspension.by.contains(&by) {
            return Ok(SystemAnswer::Done);
        }
        if SystemTables::of(map).has_suspended(&by) {
            return Err(Denial::SuspensionSpent);
        }
        table::set(map, SUSPENDERS, by.as_bytes(), Some(Vec::new()));
        // An odd count means that the client is suspended, so a second operator's suspension must not advance it.
        if !suspension.is_active() {
            suspension.turns += 1;
        }
        suspension.by.push(by);
        store(map, client, &suspension);
        Ok(SystemAnswer::Done)
    }
}

pub(super) fn resume(map: &mut MerkleMap, client: ClientId) -> Result<(), Denial> {
    let before = SystemTables::of(map).suspension(client);
    if !before.is_active() {
        return Err(Denial::NotSuspended);
    }
    store(map, client, &Suspension { turns: before.turns + 1, by: Vec::new() });
    Ok(())
}

pub(super) fn renew(map: &mut MerkleMap, operator: &str) -> Result<(), Denial> {
    if !SystemTables::of(map).has_suspended(operator) {
        return Err(Denial::SuspensionUnspent);
    }
    table::set(map, SUSPENDERS, operator.as_bytes(), None);
    Ok(())
}

/// Removes the record of a client that was revoked, so that its leases expire.
pub(super) fn forget(map: &mut MerkleMap, client: ClientId) {
    if SystemTables::of(map).suspension(client).turns > 0 {
        table::set(map, SUSPENSIONS, client.as_bytes(), None);
    }
}

/// Lifts the suspensions that `successor` does not uphold: those whose operators all leave, those of its
/// administrators, and all if joint governance ends.
pub(super) fn carry_over(map: &mut MerkleMap, successor: &Descriptor) {
    let stays = |name: &str| successor.is_joint() && successor.operators.iter().any(|it| it.name == name);
    for (client, mut suspension) in SystemTables::of(map).suspended() {
        suspension.by.retain(|operator| stays(operator));
        if suspension.by.is_empty() || successor.administrators().contains(&client) {
            resume(map, client).expect("it is suspended");
        } else {
            store(map, client, &suspension);
        }
    }
    for operator in SystemTables::of(map).suspenders().into_iter().filter(|operator| !stays(operator)) {
        table::set(map, SUSPENDERS, operator.as_bytes(), None);
    }
}

fn store(map: &mut MerkleMap, client: ClientId, suspension: &Suspension) {
    table::set(map, SUSPENSIONS, client.as_bytes(), Some(suspension.to_bytes()));
}
