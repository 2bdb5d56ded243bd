//! Under an edition, an earlier value is found in few steps, however often its key has changed.

use super::*;
use crate::tables::{REPLACED, SkipLink};

#[test]
fn a_change_skips_to_the_depth_without_its_last_octal_digit() {
    let targets = [0, 0o7, 0o10, 0o17, 0o120, 0o1200, 0o1201, 1 << 63].map(SkipLink::target);
    assert_eq!(targets, [0, 0, 0, 0o10, 0o100, 0o1000, 0o1200, 0]);
}

#[test]
fn every_earlier_value_is_found_across_deletions_and_layouts_in_few_steps() {
    let (mut world, mut values) = (World::default(), vec![None, None]);
    for change in 0..5000 {
        world.edition = (change >= 100).then_some(if change < 2000 { Edition::E2027 } else { Edition::E2028 });
        values.push((change % 7 != 3).then(|| alloc::format!("{change}")));
        match values.last().unwrap() {
            Some(value) => _ = world.put("key", value),
            None => _ = world.delete("key", ""),
        }
    }
    let mut space = Space::new(&mut world.map);
    let rules = synod_kernel::Rulebook::FIRST.in_edition(world.edition);
    assert!(space.range(&[REPLACED], Some(&[REPLACED + 1])).count() < 100);
    let store = Store::open(&mut space, rules, CAPACITY, 1 << 30, Allowance::Large);
    let latest = store.latest_change(b"key").unwrap();
    for (revision, value) in (0..latest.revision.get()).zip(values) {
        let found = store.written_at(b"key", latest, Revision::new(revision));
        assert_eq!(found.map(|position| store.key_value_at(position).value), value.map(Bytes::from), "{revision}");
        assert!(store.searched.take() <= 80, "{revision}");
    }
}
