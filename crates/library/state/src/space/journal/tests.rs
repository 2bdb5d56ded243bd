//! Writes can be undone, and their checksum depends on what has changed and on nothing else.
#![allow(clippy::unwrap_used)]

use super::*;
use crate::Space;
use alloc::collections::BTreeSet;

#[test]
fn large_values_are_restored_and_have_the_digest_that_they_would_have_if_the_journal_held_them() {
    let (mut map, large) = (MerkleMap::new(), alloc::vec![7; 1 << 20]);
    (0..8).for_each(|key| Space::new(&mut map).set(&[key], &large));
    let (root, mut journal) = (map.root(), Journal::default());
    let mut space = Space::journaled(&mut map, &mut journal);
    (0..8).for_each(|key| space.set(&[key], b"short"));
    // These two keys end as they began. The journal holds the earlier value of the first only.
    [0, 7].into_iter().for_each(|key| space.set(&[key], &large));
    assert_eq!(journal.before.values().filter(|before| matches!(before, Before::InCopy)).count(), 4);

    let (mut empty, mut plain) = (MerkleMap::new(), Journal::default());
    let mut space = Space::journaled(&mut empty, &mut plain);
    (1..7).for_each(|key| space.set(&[key], b"short"));
    assert_eq!(journal.legacy_digest(&map), plain.legacy_digest(&empty));
    journal.roll_back(&mut map);
    assert_eq!(map.root(), root);
}

/// The checksum of an operation on a state in which the key `a` has the value `1`.
fn checksum(operation: impl FnOnce(&mut Space<'_>)) -> u64 {
    let (mut map, mut journal) = (MerkleMap::new(), Journal { checksum: Some(0), ..Journal::default() });
    Space::new(&mut map).set(b"a", b"1");
    operation(&mut Space::journaled(&mut map, &mut journal));
    journal.checksum.unwrap()
}

#[test]
fn writes_that_leave_no_trace_do_not_change_the_checksum() {
    let roundabout = checksum(|space| {
        space.remove(b"a");
        space.set(b"b", b"first");
        space.set(b"a", b"1");
        let failed = space.attempt(|space| Err(space.insert(b"c", b"3")));
        assert!(failed.is_err());
        space.set(b"b", b"2");
    });
    assert_eq!(roundabout, checksum(|space| space.set(b"b", b"2")));
}

#[test]
fn different_changes_have_different_checksums() {
    let of = |writes: &[(&str, &str)]| {
        checksum(|space| writes.iter().for_each(|(key, value)| space.set(key.as_bytes(), value.as_bytes())))
    };
    let of_many = |keys: usize| checksum(|space| (0..keys).for_each(|key| space.set(&key.to_be_bytes(), b"")));
    let checksums = [
        of(&[]),
        of(&[("a", "")]),
        checksum(|space| drop(space.remove(b"a"))),
        of(&[("b", "c")]),
        of(&[("bc", "")]),
        of(&[("b", "1"), ("c", "2")]),
        of(&[("b", "2"), ("c", "1")]),
        of_many(JOURNAL_ENTRIES + 1),
        of_many(JOURNAL_ENTRIES + 2),
    ];
    assert_eq!(BTreeSet::from(checksums).len(), checksums.len());
}

/// Replicas compare with the checksums that earlier programs have stored.
#[test]
fn the_checksum_of_a_write_never_changes() {
    assert_eq!(checksum(|space| space.set(b"a", &[7; 2000])), 0x627b_18be_a892_b2df);
}
