//! What has to be true of the entries of the store at any time.

use super::*;
use crate::tables::{
    self, AUTH, Auth, CHANGES, Change, DELETED, KEYS, LEASES, Lease, REPLACED, ROLES, TOTALS, Totals, USERS,
};
use alloc::collections::BTreeMap;

/// Checks that the bytes are counted, that all references are good, and that only what is needed is there.
pub(super) fn audit(map: &MerkleMap) {
    let mut map = map.clone();
    let space = Space::new(&mut map);
    let entries: BTreeMap<&[u8], &Bytes> = space.range(&[], None).collect();
    let Some(totals) = entries.get(&[TOTALS][..]) else { return assert!(entries.is_empty()) };
    let totals: Totals = tables::read(*totals);
    let sizes = entries.iter().filter(|(key, _)| (KEYS..tables::LEVEL).contains(&key[0]));
    let sizes = sizes.map(|(key, value)| 200 + key.len() + value.len());
    assert_eq!(totals.bytes, sizes.sum::<usize>() as u64, "the bytes are counted");

    let table =
        |table: u8| entries.iter().filter(move |(key, _)| key[0] == table).map(|(key, value)| (&key[1..], *value));
    let position_of = |value| tables::read::<Position>(value);
    let mut referred: BTreeSet<Position> =
        table(KEYS).chain(table(DELETED)).map(|(_, position)| position_of(position)).collect();
    for (key, _) in entries.iter().filter(|(key, _)| key[0] == REPLACED) {
        referred.insert(crate::store::legacy::replaced::Replaced::position(key));
    }
    let changes: BTreeMap<Position, Change> = entries
        .iter()
        .filter(|(key, _)| key[0] == CHANGES)
        .map(|(key, change)| (tables::changed_at(key), tables::read(*change)))
        .collect();
    let unswept = changes.range(totals.swept..).map(|(_, change)| change);
    referred.extend(unswept.filter(|change| change.link().is_some()).filter_map(|change| change.previous));
    assert!(referred.iter().all(|position| changes.contains_key(position)), "each position has a change");
    for (position, change) in changes.iter().filter(|(position, _)| **position < totals.swept) {
        assert!(referred.contains(position), "{position:?} is swept and not needed");
        assert_eq!(change.kind, EventKind::Put, "{position:?}: deletions are swept");
    }
    for (position, change) in changes.iter().filter(|(position, _)| **position >= totals.swept) {
        assert!(change.previous.is_none_or(|previous| changes.contains_key(&previous)), "{position:?}");
    }

    let listed: Vec<_> = entries.iter().filter(|(key, _)| key[0] == tables::RECENT).collect();
    if let Some(((_, extent), listed)) = listed.split_first() {
        let (first, count) = (tables::read::<Position>(extent.slice(..12)), tables::read::<u32>(extent.slice(12..)));
        let deletions = changes.range(first..).filter(|(_, change)| change.kind == EventKind::Delete);
        let deletions: Vec<_> = deletions.map(|(position, change)| (*position, &change.kv.key)).collect();
        let listed: Vec<_> = listed.iter().map(|(entry, key)| (tables::changed_at(entry), **key)).collect();
        assert_eq!((listed.len(), listed), (count as usize, deletions), "the latest deletions are listed");
    }

    for (id, lease) in table(LEASES) {
        let lease: Lease = tables::read(lease);
        let id = LeaseId::new(i64::from_be_bytes(id.try_into().unwrap()));
        let keys: Vec<&[u8]> = table(KEYS)
            .filter(|(_, position)| changes[&position_of(position)].kv.lease == id)
            .map(|(key, _)| key)
            .collect();
        let prefix = tables::lease_key(id, &[]);
        let listed = entries.keys().filter_map(|key| key.strip_prefix(&prefix[..]));
        assert!(listed.eq(keys.iter().copied()), "the keys of {id}");
        assert_eq!(lease.keys as usize, keys.len());
        assert_eq!(entries[&tables::renewal(lease.renewal)[..]], &id.to_bytes()[..]);
    }
    assert_eq!(table(LEASES).count(), table(tables::RENEWALS).count());

    let Auth { users, roles, .. } = entries.get(&[AUTH][..]).map_or(Auth::EMPTY, |auth| tables::read(*auth));
    assert_eq!((table(USERS).count(), table(ROLES).count()), (users as usize, roles as usize));
}
