//! A large deletion in a state on disk takes some checkpoints to settle.
#![allow(clippy::unwrap_used)]

use super::*;
use synod_storage::{RealDisk, StateOptions, scratch_map};

#[test]
fn a_large_deletion_settles_within_six_checkpoints_and_rewritten_entries_do_not_prolong_that() {
    let folder = tempfile::tempdir().unwrap();
    let mut map = scratch_map(RealDisk::open(folder.path()).unwrap(), StateOptions::within(1 << 30, 0)).unwrap();
    (0..1000_u16).for_each(|key| drop(map.insert(&key.to_be_bytes(), &[1; 1000])));
    map.merge().unwrap();
    let mut unsaved = Unsaved::after(&map.seal());
    (0..500_u16).for_each(|key| drop(map.remove(&key.to_be_bytes())));
    unsaved.see(&map.seal());
    assert!(unsaved.demand().written >= unsaved.demand().state, "such a deletion may rewrite all records");
    for seq in (1..=6).map(Seq::new) {
        assert!(unsaved.demand().is_settling);
        unsaved.note(&Task::Seal { seq });
        map.merge().unwrap();
        unsaved.saved(seq);
        (500..1000_u16).for_each(|key| drop(map.insert(&key.to_be_bytes(), &seq.get().to_be_bytes())));
        unsaved.see(&map.seal());
    }
    assert!(!unsaved.demand().is_settling);
}

#[test]
fn keys_that_are_measured_count_twice_although_nothing_was_written() {
    let mut map = synod_state::map::MerkleMap::new();
    (0..100_u8).for_each(|key| drop(map.insert(&[key; 500], b"")));
    let mut unsaved = Unsaved::after(&map.seal());
    let before = unsaved.demand();
    unsaved.measure_keys(&map.seal());
    unsaved.see(&map.seal());
    assert_eq!(unsaved.demand(), Demand { state: before.state + 100 * 500, ..before });
}
