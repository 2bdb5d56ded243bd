//! Which entries of a replicated state a backup of the current state has. They are all that a restore reads.
//!
//! This choice is part of format 2 of snapshots: whoever verifies such a file expects exactly these entries.

use crate::operation::Position;
use crate::tables::{self, DELETED, KEYS, LEASES, OWNERS};
use bytes::Bytes;
use synod_kernel::plain;
use synod_state::map::Excerpt;
use synod_state::{map_key, service_key};

/// The current keys with their values, the leases, the users and roles, the encrypted prefixes, and the clients. It
/// lacks replaced values, deleted keys, the audit log and the sessions.
pub fn current_state() -> Excerpt {
    let totals_and_keys = (map_key(&[]).into_vec(), map_key(&[DELETED]).into_vec());
    let leases_and_users = (map_key(&[LEASES]).into_vec(), map_key(&[OWNERS]).into_vec());
    Excerpt::new([synod_governance::range_for_restore(), totals_and_keys, leases_and_users], latest_change)
}

/// The entry of a key refers to the change that has its value.
fn latest_change(key: &[u8], value: &Bytes) -> Option<Bytes> {
    let [KEYS, ..] = service_key(key)? else { return None };
    // A malformed position refers to a key that no state has, so that the backup is refused.
    let position = plain::decode::<Position>(value.clone());
    let change = position.map_or_else(|_| tables::entry(tables::CHANGES, &[]), tables::change);
    Some(Bytes::copy_from_slice(&map_key(&change)))
}

#[cfg(test)]
mod tests;
