//! A watch can begin at the oldest revision, also when a sweep has removed what that revision has replaced.

use super::audit::audit;
use super::bounds::filled;
use super::random::Workload;
use super::*;
use crate::tables::OLDEST_DELETIONS;
use crate::{Event, USUAL_CHANGES};
use synod_testkit::chooser::Seeded;

fn revision(world: &mut World) -> i64 {
    world.range(read("a", "")).revision.get()
}

/// Has everything removed that can be, and returns the bytes that still count for the quota.
fn sweep(world: &mut World) -> u64 {
    loop {
        world.run(Operation::Sweep);
        let Answer::Status { unswept, bytes, .. } = world.run(Operation::Status) else { panic!() };
        if unswept == 0 {
            return bytes;
        }
    }
}

/// All events from a revision on, read in as many pieces as it takes. None if they are compacted.
fn events(world: &mut World, from: i64) -> Option<Vec<Event>> {
    let mut all = Vec::new();
    let mut from = Position::first(Revision::new(from));
    loop {
        let request = EventsRequest { range: range("\0", "\0"), from, prev_kv: true };
        let Answer::Events(response) = world.run(Operation::Events(request)) else { return None };
        all.extend(response.events);
        from = response.next;
        if from.revision > response.revision {
            return Some(all);
        }
    }
}

fn kept_entries(world: &mut World) -> usize {
    Space::new(&mut world.map).range(&[OLDEST_DELETIONS], Some(&[OLDEST_DELETIONS + 1])).count()
}

#[test]
fn a_sweep_changes_no_event_of_the_oldest_revision() {
    let mut with_deletions = 0;
    for seed in 0..20 {
        let edition = (seed % 2 == 0).then_some(Edition::NEWEST);
        let mut world = World { edition, ..World::default() }.at(Level::LONG_HISTORIES);
        let mut workload = Workload { chooser: Seeded::new(seed), now: 1 };
        for _ in 0..50 {
            // A revision that replaces one of these values has replaced much.
            for key in ["a", "b", "c"] {
                world.put(key, &"v".repeat(70_000));
            }
            workload.now = revision(&mut world);
            while revision(&mut world) == workload.now {
                world.run(workload.operation(0));
            }
            let oldest = revision(&mut world);
            world.compact(oldest);
            let before = events(&mut world, oldest).unwrap();
            sweep(&mut world);

            let keys: BTreeSet<&Bytes> = before.iter().map(|event| &event.kv.key).collect();
            let has_key_twice = keys.len() < before.len();
            match events(&mut world, oldest) {
                Some(after) => assert_eq!(after, before, "seed {seed}"),
                None => assert!(has_key_twice, "seed {seed}: {before:?}"),
            }
            with_deletions += usize::from(kept_entries(&mut world) > 1);
            audit(&world.map);
        }
    }
    assert!(with_deletions > 50, "{with_deletions}");
}

#[test]
fn kept_keys_count_for_no_quota_and_go_with_the_next_compaction() {
    let mut world = filled(1000, 0).at(Level::LONG_HISTORIES);
    world.run(Operation::LeaseRevoke { id: LeaseId::new(7) });
    world.put("0", &"v".repeat(70_000));
    let (_, deletion) = world.delete("0", "9");
    world.compact(deletion);
    assert_eq!(sweep(&mut world), 0);

    let next = world.put("next", "");
    assert_eq!(events(&mut world, deletion).unwrap().len(), 1002);
    world.compact(next);
    sweep(&mut world);
    assert_eq!(kept_entries(&mut world), 0);
    assert_eq!(events(&mut world, deletion), None);
}

#[test]
fn very_many_keys_are_kept_only_until_the_next_write() {
    let mut world = filled(USUAL_CHANGES + 1, 0).at(Level::LONG_HISTORIES);
    let (_, deletion) = world.delete("0", "9");
    world.compact(deletion);
    sweep(&mut world);
    assert_eq!(events(&mut world, deletion).unwrap().len(), USUAL_CHANGES + 1);

    world.put("next", "");
    assert_eq!(events(&mut world, deletion), None);
    for key in 0..USUAL_CHANGES / 2 {
        world.put(&key.to_string(), "");
    }
    assert_eq!(kept_entries(&mut world), 0);
}

#[test]
fn a_revision_that_has_lost_events_at_an_earlier_level_stays_compacted() {
    let mut world = filled(6000, 0).at(Level::LARGE_OPERATIONS);
    let (_, deletion) = world.delete("0", "9");
    world.compact(deletion);
    while events(&mut world, deletion).is_some() {
        world.run(Operation::Sweep);
    }
    let mut world = world.at(Level::LONG_HISTORIES);
    sweep(&mut world);
    assert_eq!(events(&mut world, deletion), None);
}
