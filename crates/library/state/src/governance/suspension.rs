//! The one thing that an operator decides alone under joint governance: to suspend a client in an emergency.
//!
//! A suspended client has no rights, and keeps its keys and its sessions. Each operator has one suspension, in all
//! epochs together, until a proposal renews it. So a faulty operator interrupts one client once, under its own name.

use super::table::{self, SUSPENDERS, SUSPENSIONS};
use super::{Authority, Denial, Records, Suspension, SystemAnswer};
use crate::map::MerkleMap;
use alloc::vec::Vec;
use synod_kernel::descriptor::Descriptor;
use synod_kernel::{ClientId, Encode};

impl Authority {
    pub(super) fn suspend(
        &self,
        map: &mut MerkleMap,
        sender: ClientId,
        client: ClientId,
    ) -> Result<SystemAnswer, Denial> {
        let by = self.cluster.contents().operators[usize::from(self.voter(sender)?)].name.clone();
        self.changeable(map, client)?;
        let before = Records::of(map).suspension(client);
        if before.is_active() {
            return Ok(SystemAnswer::Done);
        }
        if Records::of(map).has_suspended(&by) {
            return Err(Denial::SuspensionSpent);
        }
        table::set(map, SUSPENDERS, by.as_bytes(), Some(Vec::new()));
        table::set(map, SUSPENSIONS, client.as_bytes(), Some(Suspension { turns: before.turns + 1, by }.to_bytes()));
        Ok(SystemAnswer::Done)
    }
}

pub(super) fn resume(map: &mut MerkleMap, client: ClientId) -> Result<(), Denial> {
    let Suspension { turns, by } =
        Some(Records::of(map).suspension(client)).filter(Suspension::is_active).ok_or(Denial::NotSuspended)?;
    table::set(map, SUSPENSIONS, client.as_bytes(), Some(Suspension { turns: turns + 1, by }.to_bytes()));
    Ok(())
}

pub(super) fn renew(map: &mut MerkleMap, operator: &str) -> Result<(), Denial> {
    if !Records::of(map).has_suspended(operator) {
        return Err(Denial::SuspensionUnspent);
    }
    table::set(map, SUSPENDERS, operator.as_bytes(), None);
    Ok(())
}

/// Removes the record of a client that was revoked, so that its leases expire.
pub(super) fn forget(map: &mut MerkleMap, client: ClientId) {
    if Records::of(map).suspension(client).turns > 0 {
        table::set(map, SUSPENSIONS, client.as_bytes(), None);
    }
}

/// Lifts the suspensions that `successor` does not uphold: those by an operator that leaves, those of its
/// administrators, and all if joint governance ends.
pub(super) fn carry_over(map: &mut MerkleMap, successor: &Descriptor) {
    let stays = |name: &str| successor.is_joint() && successor.operators.iter().any(|it| it.name == name);
    for (client, by) in Records::of(map).suspended() {
        if !stays(&by) || successor.administrators().contains(&client) {
            resume(map, client).expect("it is suspended");
        }
    }
    for operator in Records::of(map).suspenders().into_iter().filter(|operator| !stays(operator)) {
        table::set(map, SUSPENDERS, operator.as_bytes(), None);
    }
}
