//! Gateways announce themselves, hold revisions, and have compacted data removed.

use super::audit::audit;
use super::random::Workload;
use super::*;
use crate::MAX_GATEWAYS;
use crate::model::Model;
use synod_testkit::chooser::Seeded;

const BOB: ClientId = ClientId::new([0xb0; 32]);

fn announce(id: u64, hold: Option<i64>) -> Operation {
    Operation::Gateways(GatewayRequest::Announce(Announcement { id, about: text("x"), hold: hold.map(Revision::new) }))
}

fn listed(world: &mut World) -> Vec<(ClientId, u64, u64)> {
    let Answer::Gateways { gateways, .. } = world.run(Operation::Gateways(GatewayRequest::List)) else { panic!() };
    gateways.iter().map(|gateway| (gateway.client, gateway.announcement.id, gateway.count)).collect()
}

/// Returns the revisions that are left to sweep, and the bytes of the store.
fn sweep(world: &mut World) -> (u64, u64) {
    assert!(matches!(world.run(Operation::Sweep), Answer::Sweep { .. }));
    let Answer::Status { unswept, bytes, .. } = world.run(Operation::Status) else { panic!() };
    (unswept, bytes)
}

#[test]
fn a_gateway_is_filed_under_its_own_key_and_forgotten_only_if_it_has_been_silent() {
    let mut world = World::default().at(Level::LARGE_OPERATIONS);
    for client in [BOB, ALICE, BOB] {
        world.run_as(client, &announce(5, None));
    }
    assert_eq!(listed(&mut world), [(ALICE, 5, 1), (BOB, 5, 2)]);
    for (count, left) in [(1, 2), (2, 1)] {
        world.run(Operation::Gateways(GatewayRequest::Forget { client: BOB, id: 5, count }));
        assert_eq!(listed(&mut world).len(), left);
    }
    assert_eq!(sweep(&mut world), (0, 0), "gateways do not count for the quota");
    assert_eq!(world.put("k", ""), 2, "nor are they revisions");
}

#[test]
fn the_store_knows_a_bounded_number_of_gateways() {
    let mut world = World::default().at(Level::LARGE_OPERATIONS);
    (0..MAX_GATEWAYS as u64).for_each(|id| drop(world.run(announce(id, None))));
    assert_eq!(world.refusal(announce(u64::MAX, None)), Error::TooManyRequests);
    assert!(matches!(world.run(announce(0, None)), Answer::Gateways { .. }));
    assert_eq!(listed(&mut world).len(), MAX_GATEWAYS);
}

#[test]
fn sweeping_frees_all_that_is_compacted_once_no_gateway_holds_it() {
    let mut world = World::default().at(Level::LARGE_OPERATIONS);
    let last = (0..12_000).map(|_| world.put("k", "value")).last().unwrap();
    world.run_as(BOB, &announce(1, Some(100)));
    world.compact(last);
    assert_eq!([sweep(&mut world).0, sweep(&mut world).0], [11_900; 2]);
    let old = |revision| Operation::HeldRange(RangeRequest { revision: Revision::new(revision), ..read("k", "") });
    assert!(matches!(world.run(old(100)), Answer::Range(response) if response.kvs[0].version.get() == 99));
    assert_eq!(world.refusal(old(99)), Error::Compacted);
    world.run(Operation::Gateways(GatewayRequest::Forget { client: BOB, id: 1, count: 1 }));
    let rounds = [sweep(&mut world), sweep(&mut world), sweep(&mut world)];
    assert_eq!(rounds.map(|(unswept, _)| unswept.div_ceil(1000)), [7, 2, 0]);
    assert!(rounds[2].1 < 2000, "{rounds:?}");
    audit(&world.map);
}

#[test]
fn a_held_revision_reads_as_it_did_whatever_is_compacted_and_written() {
    let (mut compacted_and_read, mut refused) = (0, 0);
    for seed in 0..40 {
        let (mut world, mut model) = (World::default().at(Level::LARGE_OPERATIONS), Model::new(CLOCKS, 2));
        let mut workload = Workload { chooser: Seeded::new(seed), now: 1 };
        for step in 0..400 {
            workload.now = model.now();
            let operation = match workload.below(20) {
                0 => announce(workload.below(2) as u64, (!workload.is(3)).then(|| workload.revision().get())),
                1 => Operation::Compact { revision: Revision::new(model.now()) },
                2..8 => Operation::HeldRange(RangeRequest { revision: workload.revision(), ..workload.read() }),
                _ => workload.operation(model.renewals()),
            };
            let given = world.run(operation.clone());
            assert_eq!(given, model.answer_as(ALICE, &operation, &given), "seed {seed}, step {step}: {operation:?}");
            if let Operation::HeldRange(request) = operation {
                let is_compacted = world.run(Operation::Range(request)) == Answer::Refused(Error::Compacted);
                compacted_and_read += u32::from(is_compacted && matches!(given, Answer::Range(_)));
                refused += u32::from(given == Answer::Refused(Error::Compacted));
            }
            if workload.is(5) {
                sweep(&mut world);
            }
        }
        audit(&world.map);
    }
    assert!(compacted_and_read > 100 && refused > 100, "{compacted_and_read} {refused}");
}

#[test]
fn a_compaction_at_a_large_deletion_frees_what_was_deleted_and_ends_watches_from_there() {
    for (value_bytes, is_freed) in [(20_000, true), (20, false)] {
        let mut world = World::default().at(Level::LARGE_OPERATIONS);
        (0..9).for_each(|key| _ = world.put(&key.to_string(), &"v".repeat(value_bytes)));
        let (_, deletion) = world.delete("0", "9");
        world.run_as(BOB, &announce(1, Some(deletion - 1)));
        world.compact(deletion);
        assert!(sweep(&mut world).1 > 9 * value_bytes as u64, "a hold comes first");
        world.run_as(BOB, &announce(1, None));
        let (unswept, bytes) = sweep(&mut world);
        assert_eq!((unswept, bytes == 0), (0, is_freed));
        let from = Position::first(Revision::new(deletion));
        match world.run(Operation::Events(EventsRequest { range: range("0", "9"), from, prev_kv: true })) {
            Answer::EventsCompacted { compact_revision, .. } => assert!(is_freed && compact_revision > from.revision),
            Answer::Events(response) => assert!(!is_freed && response.events.len() == 9),
            other => panic!("{other:?}"),
        }
        assert_eq!(world.range(RangeRequest { revision: from.revision, ..read("0", "9") }).count, 0);
        audit(&world.map);
    }
}

#[test]
fn sweeping_leaves_the_revision_of_the_compaction_and_all_later_ones_as_they_were() {
    let mut world = World::default().at(Level::LARGE_OPERATIONS);
    let revisions = ["1", "2", "3", "4"].map(|value| world.put("key", value));
    world.compact(revisions[1]);
    sweep(&mut world);
    for (revision, value) in revisions[1..].iter().zip(["2", "3", "4"]) {
        let found = world.range(RangeRequest { revision: Revision::new(*revision), ..read("key", "") });
        assert_eq!(found.kvs[0].value, value);
    }
}
