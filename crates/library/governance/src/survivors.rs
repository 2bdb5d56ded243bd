//! Decides which clients outlast a switch to a descriptor of format 4, and with which rights.
//!
//! If the successor has a registry, only the clients in it stay. The operators have approved that list, so an
//! administrator that leaves cannot win a race by registering further clients. Nor can it prevent the switch: a client
//! that it has registered with the keys of a newcomer gives way.

use super::table::{self, CLIENTS, NAMES, TAKEN};
use super::{Authority, Registration, Rights, clients, registry, suspension};
use alloc::collections::BTreeMap;
use alloc::vec::Vec;
use synod_kernel::descriptor::Descriptor;
use synod_kernel::{ClientId, Encode};
use synod_map::MerkleMap;

impl Authority {
    pub(super) fn keep_survivors(&self, map: &mut MerkleMap, successor: &Descriptor, revoked: &mut Vec<ClientId>) {
        let (before, keys) = (self.cluster.contents().keys(), successor.keys());
        let (served, mut listed) = (clients(&self.cluster, map), registry::listed(successor));
        before.keys().filter(|key| !keys.contains_key(*key)).for_each(|key| table::take(map, key));
        let grants: BTreeMap<_, _> = successor.grants().iter().map(|grant| (grant.client.key, grant)).collect();
        for old in served {
            let (client, key) = (old.client, old.client.as_bytes());
            let kept = match successor.registry() {
                None => Some(old.clone()),
                Some(_) => grants.get(key).filter(|grant| grant.client == old.entry()).map(|grant| Registration {
                    rights: grant.rights.clone(),
                    by: None,
                    ..old.clone()
                }),
            };
            let is_apart =
                !before.contains_key(key) && ![key, &old.transport_key].iter().any(|it| keys.contains_key(*it));
            let record = match (listed.remove(&client), kept) {
                (Some(listed), kept) => of_listed(listed, kept, successor),
                (None, Some(kept)) if is_apart || grants.contains_key(key) => {
                    // A client of the first descriptor's registry has had no records so far.
                    [key, &old.transport_key].into_iter().for_each(|key| table::take(map, key));
                    table::set(map, NAMES, kept.name.as_bytes(), Some(client.to_bytes()));
                    Some(Registration { rights: fitted(&kept, successor), ..kept })
                }
                (None, _) => {
                    registry::remove(map, &old);
                    revoked.push(client);
                    continue;
                }
            };
            table::set(map, CLIENTS, key, record.as_ref().map(Encode::to_bytes));
            if record.is_none() {
                table::set(map, TAKEN, key, None);
            }
        }
        // What is left is new, or was revoked. Old requests of a revoked key could be executed again, because its
        // sessions are gone. So it comes back only where such requests are denied: as a client without rights to data.
        for (client, listed) in listed {
            if listed.is_named_by_operators() && listed.rights.read.is_empty() {
                table::set(map, TAKEN, client.as_bytes(), None);
            }
        }
        suspension::carry_over(map, successor);
    }
}

/// The record of a client that the successor lists; none if the successor alone says what it may do.
fn of_listed(listed: Registration, kept: Option<Registration>, successor: &Descriptor) -> Option<Registration> {
    if listed.is_replica || (listed.rights.administer && !successor.is_joint()) {
        return None;
    }
    let rights = kept.as_ref().map(|kept| fitted(kept, successor)).unwrap_or_default();
    Some(match listed.rights.administer {
        true => Registration { rights: Rights { administer: true, ..rights }, ..listed },
        false => Registration { rights, by: kept.and_then(|kept| kept.by), ..listed },
    })
}

/// The rights of a client that stays, without those that the successor has no place for.
fn fitted(Registration { rights, by, .. }: &Registration, successor: &Descriptor) -> Rights {
    let is_joint = successor.is_joint();
    Rights {
        administer: rights.administer && by.is_some() && !is_joint,
        users: rights.users && is_joint,
        snapshots: rights.snapshots && is_joint,
        ..rights.clone()
    }
}
