//! Compacted events are shown whole and as they were, or not at all.

use super::random::Workload;
use super::*;
use crate::Event;
use synod_testkit::chooser::Seeded;

fn all_from(revision: i64) -> EventsRequest {
    EventsRequest { range: range("\0", "\0"), from: Position::first(Revision::new(revision)), prev_kv: true }
}

/// `None` if the events are refused as compacted.
fn events(world: &mut World, operation: Operation) -> Option<Vec<Event>> {
    match world.run(operation) {
        Answer::Events(response) => Some(response.events),
        Answer::EventsCompacted { .. } => None,
        other => panic!("{other:?}"),
    }
}

#[test]
fn retained_events_are_those_from_before_the_compaction_until_the_sweep_comes_to_them() {
    for seed in 0..10 {
        let edition = (seed % 2 == 0).then_some(Edition::NEWEST);
        let mut world = World { edition, ..World::default() }.at(Level::NEWEST);
        let mut workload = Workload { chooser: Seeded::new(seed), now: 1 };
        while workload.now < 40 {
            let operation = workload.operation(0);
            if !matches!(operation, Operation::Compact { .. }) {
                world.run(operation);
            }
            workload.now = world.range(read("a", "")).revision.get();
        }
        let last = workload.now;
        let before = events(&mut world, Operation::Events(all_from(1))).unwrap();
        world.compact(last);

        // Each operation that may write removes a few changes.
        let mut shown = Vec::new();
        for _ in 0..before.len() {
            let mut count = 0;
            for from in 1..last {
                let Some(retained) = events(&mut world, Operation::RetainedEvents(all_from(from))) else { continue };
                let expected = before.iter().filter(|event| event.kv.mod_revision.get() >= from);
                assert!(retained.iter().eq(expected), "seed {seed}, from {from}");
                count += 1;
            }
            shown.push(count);
            if count == 0 {
                break;
            }
            world.run(Operation::LeaseRenew { ids: Vec::new() });
        }
        assert!(shown[0] > 30 && shown.last() == Some(&0), "seed {seed}: {shown:?}");
    }
}

#[test]
fn below_level_4_the_operation_is_none_whatever_it_asks_for() {
    for number in 0..Level::DECLARED_ENCRYPTION.number {
        let mut world = World::default().at(Level { number });
        for request in [all_from(1), EventsRequest::default()] {
            assert_eq!(world.refusal(Operation::RetainedEvents(request)), Error::Malformed);
        }
    }
}
