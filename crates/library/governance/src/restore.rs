//! What a new cluster inherits from the records in a backup.

use super::survivors::keeps_voted_rights;
use super::table::{self, CLIENTS, NAMES, TAKEN, VERSION};
use super::{Registration, Rights, SystemTables, clients, registry};
use crate::SYSTEM;
use alloc::collections::{BTreeMap, BTreeSet};
use alloc::format;
use alloc::vec::Vec;
use bytes::Bytes;
use synod_kernel::descriptor::{Cluster, Descriptor, MAX_PREFIXES, MAX_TEXT_BYTES};
use synod_kernel::plain;
use synod_kernel::{ClientId, Encode};
use synod_map::{MerkleMap, Snapshot};

/// What is added to the name of a client of the old descriptor, because the new one is likely to have the same names.
const SUFFIX: &str = ".old";

/// The first key and the end of the range that has all that a restore reads of governance: its own tables, and the head
/// of the audit log, which says whether an undo was running.
pub fn range_for_restore() -> (Vec<u8>, Vec<u8>) {
    (Vec::from([SYSTEM, VERSION]), Vec::from([SYSTEM, crate::audit::HEAD + 1]))
}

/// The rights that a client of a backup has after the changes that have followed the backup. None if one of these
/// changes has removed the client. `descriptors` begins with that of the backup's epoch.
///
/// A backup does not know what has happened after it, but the operators have signed these descriptors.
pub fn rights_after(client: &Registration, descriptors: &[&Descriptor]) -> Option<Rights> {
    let entry = client.entry();
    let mut rights = client.rights.clone();
    for (before, after) in descriptors.iter().zip(descriptors.iter().skip(1)) {
        let grant = after.grants().iter().find(|grant| grant.client == entry);
        let is_administrator = after.administrators().contains(&client.client);
        if let Some(grant) = grant {
            // Where votes outlast a switch, the registry may be older than the backup as well as newer.
            rights = if keeps_voted_rights(before) { within(&grant.rights, &rights) } else { grant.rights.clone() };
        } else if after.registry().is_none() {
            // Without a registry, only the clients go that leave the descriptor itself.
            if before.clients.contains(&entry) && !after.clients.contains(&entry) {
                return None;
            }
        } else if !is_administrator {
            return None;
        } else if after.is_joint() {
            // An operator's client that only votes has no grant.
            rights = Rights::default();
        }
    }
    Some(rights)
}

/// The rights in `listed` without all that `known` does not allow. The budget and the account are those of `known`,
/// as after the switch itself, so that the clients of one account go on having one budget.
fn within(listed: &Rights, known: &Rights) -> Rights {
    Rights {
        read: common_prefixes([&listed.read, &known.read]),
        write: common_prefixes([&listed.write, &known.write]),
        administer: listed.administer && known.administer,
        users: listed.users && known.users,
        snapshots: listed.snapshots && known.snapshots,
        logins: listed.logins && known.logins,
        ..known.clone()
    }
}

/// Prefixes for the keys that both lists cover, as far as one client can have that many.
fn common_prefixes([one, other]: [&[Bytes]; 2]) -> Vec<Bytes> {
    let covers = |list: &[Bytes], prefix: &Bytes| list.iter().any(|outer| prefix.starts_with(outer));
    let of_one = one.iter().filter(|prefix| covers(other, prefix));
    let of_other = other.iter().filter(|prefix| covers(one, prefix) && !one.contains(prefix));
    of_one.chain(of_other).take(MAX_PREFIXES).cloned().collect()
}

/// The first state of a new cluster that is restored from a state of `cluster`. The part of the service is the same.
///
/// Sessions, changes and proposals end with the old cluster. The clients in `kept` keep their keys and get the rights
/// that it has for them, but none is an administrator, because the new operators name their own. All other clients are
/// revoked, and revoked keys stay so.
pub fn restored(cluster: &Cluster, state: &Snapshot, kept: &BTreeMap<ClientId, Rights>) -> MerkleMap {
    let mut map = state.to_map();
    // Of all tables of governance and of sessions, only the keys that are taken stay.
    for (key, _) in state.map().scan_prefix(&[SYSTEM]) {
        if key.get(1) != Some(&TAKEN) {
            map.remove(&key);
        }
    }

    let mut staying = Vec::new();
    for registration in clients(cluster, state.map()) {
        if registration.is_replica {
            continue;
        }
        if let Some(rights) = kept.get(&registration.client) {
            staying.push(Registration { rights: rights.clone(), ..registration });
        } else {
            registry::remove(&mut map, &registration);
        }
    }

    let listed = cluster.contents().keys();
    // Registered clients come first, so that they keep their names.
    staying.sort_by_key(|registration| listed.contains_key(registration.client.as_bytes()));
    for Registration { client, transport_key, mut name, rights, .. } in staying {
        if listed.contains_key(client.as_bytes()) {
            name = format!("{name}{SUFFIX}");
        }
        while name.len() <= MAX_TEXT_BYTES && SystemTables::of(&map).has_name(&name) {
            name = format!("{name}{SUFFIX}");
        }
        if name.len() > MAX_TEXT_BYTES {
            name = format!("{client}{SUFFIX}");
        }
        table::take(&mut map, client.as_bytes());
        table::take(&mut map, &transport_key);
        table::set(&mut map, NAMES, name.as_bytes(), Some(client.to_bytes()));
        let rights = Rights { administer: false, ..rights };
        let registration = Registration { client, transport_key, name, rights, by: None, is_replica: false };
        table::set(&mut map, CLIENTS, client.as_bytes(), Some(registration.to_bytes()));
    }
    map
}

/// The clients in a first state, as operators review them. The state need not be trusted.
#[derive(Clone, Debug, Default)]
pub struct Inherited {
    /// The clients that the new cluster serves besides those of its descriptor.
    pub clients: Vec<Registration>,
    /// The keys that its descriptor must not have.
    pub taken: BTreeSet<[u8; 32]>,
    /// Whether the state has a record that [`restored`] does not make. Such a record could admit keys that the review
    /// does not show.
    pub has_foreign_record: bool,
}

impl Inherited {
    /// Takes note of an entry of the state.
    pub fn see(&mut self, key: &[u8], value: &Bytes) {
        let value = || Bytes::copy_from_slice(value);
        let is_regular = match key {
            [SYSTEM, CLIENTS, id @ ..] => match plain::decode::<Registration>(value()) {
                Ok(client) if client.client.as_bytes() == id && !client.is_replica && !client.rights.administer => {
                    self.clients.push(client);
                    true
                }
                Ok(_) | Err(_) => false,
            },
            [SYSTEM, TAKEN, key @ ..] => match <[u8; 32]>::try_from(key) {
                Ok(key) => {
                    self.taken.insert(key);
                    true
                }
                Err(_) => false,
            },
            [SYSTEM, NAMES, ..] => plain::decode::<ClientId>(value()).is_ok(),
            [SYSTEM, VERSION] => plain::decode::<u64>(value()).is_ok_and(|version| version < 1 << 62),
            _ => key.first() != Some(&SYSTEM),
        };
        if !is_regular {
            self.has_foreign_record = true;
        }
    }
}
