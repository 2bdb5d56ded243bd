//! Decides which clients outlast a switch to a descriptor of format 4, and with which rights.
//!
//! If the successor has a registry, only the clients in it stay. The operators have approved that list, so an
//! administrator that leaves cannot win a race by registering further clients. Nor can it prevent the switch: a client
//! that it has registered with the keys of a newcomer gives way.

use super::table::{self, CLIENTS, NAMES, TAKEN};
use super::{Authority, Registration, Rights, clients, registry, suspension};
use alloc::collections::BTreeMap;
use alloc::vec::Vec;
use synod_kernel::descriptor::{Descriptor, Grant};
use synod_kernel::rulebook::{Overtaking, Rulebook};
use synod_kernel::{ClientId, Encode};
use synod_map::MerkleMap;

impl Authority {
    /// Writes the records of the clients that stay, and revokes the others.
    pub(super) fn keep_survivors(&self, map: &mut MerkleMap, successor: &Descriptor, revoked: &mut Vec<ClientId>) {
        // This comes first, because a listed client counts as revoked once its key is taken.
        let served = clients(&self.cluster, map);
        let old_keys = self.cluster.contents().keys();
        let new_keys = successor.keys();
        for key in old_keys.keys() {
            if !new_keys.contains_key(key) {
                table::take(map, key);
            }
        }

        let mut listed = registry::listed(successor);
        let grants: BTreeMap<_, _> = successor.grants().iter().map(|grant| (grant.client.key, grant)).collect();
        for old in served {
            let key = old.client.as_bytes();
            let grant = grants.get(key).copied();
            let kept = self.kept_by_registry(&old, grant, successor);
            if let Some(listed) = listed.remove(&old.client) {
                keep_listed(map, listed, kept, successor);
                continue;
            }
            // A client goes if it leaves the descriptor, or has a key that the successor gives to somebody else. Only
            // a grant can keep it then.
            let leaves_descriptor = old_keys.contains_key(key);
            let has_key_of_successor = new_keys.contains_key(key) || new_keys.contains_key(&old.transport_key);
            let may_stay = grant.is_some() || !(leaves_descriptor || has_key_of_successor);
            if may_stay && let Some(kept) = kept {
                keep_registered(map, kept, successor);
            } else {
                registry::remove(map, &old);
                revoked.push(old.client);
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

    /// A client as the successor's registry keeps it; none if the registry leaves it out. `grant` is that for its key.
    fn kept_by_registry(
        &self,
        old: &Registration,
        grant: Option<&Grant>,
        successor: &Descriptor,
    ) -> Option<Registration> {
        if successor.registry().is_none() {
            return Some(old.clone());
        }
        let grant = grant?;
        // The operators have approved the name and both keys.
        if grant.client != old.entry() {
            return None;
        }
        let rights = if keeps_voted_rights(self.cluster.contents()) { &old.rights } else { &grant.rights };
        Some(Registration { rights: rights.clone(), by: None, ..old.clone() })
    }
}

/// Whether the registry of a successor to this descriptor only says who stays. It lists the rights that the clients had
/// when the change was proposed, so it would take back any vote since. A change that begins a retention, or that ends
/// the power of one operator to decide alone, has to set rights.
pub(crate) fn keeps_voted_rights(descriptor: &Descriptor) -> bool {
    match Rulebook::of(descriptor).overtaking {
        Overtaking::Ends => descriptor.retention().is_some() && descriptor.votes_needed() > 1,
        Overtaking::Legacy => false,
    }
}

/// Writes the record of a client that the successor lists. It has rights to data only if it is `kept` with them.
fn keep_listed(map: &mut MerkleMap, listed: Registration, kept: Option<Registration>, successor: &Descriptor) {
    let client = listed.client;
    // The successor alone says what these may do, so they have no record, and their keys must not count as revoked.
    let decides_alone = listed.rights.administer && !successor.is_joint();
    if listed.is_replica || decides_alone {
        table::set(map, CLIENTS, client.as_bytes(), None);
        table::set(map, TAKEN, client.as_bytes(), None);
        return;
    }
    let rights = kept.as_ref().map(|kept| fitted(kept, successor)).unwrap_or_default();
    let registration = if listed.rights.administer {
        Registration { rights: Rights { administer: true, account: None, ..rights }, ..listed }
    } else {
        Registration { rights, by: kept.and_then(|kept| kept.by), ..listed }
    };
    table::set(map, CLIENTS, client.as_bytes(), Some(registration.to_bytes()));
}

/// Writes the records of a client that stays, and that the successor does not list.
fn keep_registered(map: &mut MerkleMap, kept: Registration, successor: &Descriptor) {
    let client = kept.client;
    // A client of the first descriptor's registry has had no records so far.
    table::take(map, client.as_bytes());
    table::take(map, &kept.transport_key);
    table::set(map, NAMES, kept.name.as_bytes(), Some(client.to_bytes()));
    let registration = Registration { rights: fitted(&kept, successor), ..kept };
    table::set(map, CLIENTS, client.as_bytes(), Some(registration.to_bytes()));
}

/// The rights of a client that stays, without those that the successor has no place for.
fn fitted(Registration { rights, by, .. }: &Registration, successor: &Descriptor) -> Rights {
    let is_joint = successor.is_joint();
    Rights {
        // The right to administer that an old descriptor has given ends with that descriptor.
        administer: rights.administer && by.is_some() && !is_joint,
        users: rights.users && is_joint,
        snapshots: rights.snapshots && is_joint,
        ..rights.clone()
    }
}
