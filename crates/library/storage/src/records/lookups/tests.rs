//! A kept result is right for its base alone, and all results together are bounded.
#![allow(clippy::unwrap_used)]

use super::*;
use crate::records::{StateOptions, scratch_map};
use synod_state::map::stored::InStore;
use synod_testkit::disk::MemoryDisk;

#[test]
fn each_base_has_its_own_value_whatever_was_looked_up_in_the_others() {
    let mut map = scratch_map(MemoryDisk::new(), StateOptions::within(1 << 20, 2)).unwrap();
    map.insert(b"other", b"").unwrap();
    let values = [None, Some(&[1][..]), Some(&[2; VALUE_BYTES_MAX + 1]), Some(&[]), None];
    let bases = values.map(|value| {
        map.remove(b"key");
        value.into_iter().for_each(|value| drop(map.insert(b"key", value).unwrap()));
        map.merge().unwrap();
        (map.clone(), value)
    });
    for (map, value) in bases.iter().chain(bases.iter().rev()) {
        sharing_lookups(|| assert_eq!(map.get(b"key").map(Bytes::as_ref), *value));
    }
}

#[test]
fn the_sharing_ends_with_its_work_even_if_that_unwinds() {
    let unwound = std::panic::catch_unwind(|| sharing_lookups(|| std::panic::resume_unwind(Box::new(()))));
    assert!(unwound.is_err() && !READS_AHEAD.get());
}

#[test]
fn the_results_that_were_used_last_stay_within_the_limit() {
    let (mut lookups, top) = (Lookups::new(3 * (RESULT_BYTES + 1)), Digest([1; 32]));
    for key in [0, 1, 1, 2, 3, 4] {
        lookups.insert(top, &[key], None);
        assert!(lookups.get(&top, &[0]).is_some());
    }
    assert_eq!([1, 2, 3, 4].map(|key| lookups.get(&top, &[key]).is_some()), [false, false, true, true]);
}
