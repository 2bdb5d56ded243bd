//! Old revisions, compaction, and the events that watches are made of.

use super::*;
use crate::{EventsResponse, MAX_VISITED};

fn events_of(key: &str, range_end: &str, from: Position) -> Operation {
    Operation::Events(EventsRequest { range: range(key, range_end), from, prev_kv: true })
}

fn events(world: &mut World, from: i64) -> EventsResponse {
    match world.run(events_of("a", "c", Position::first(Revision::new(from)))) {
        Answer::Events(response) => response,
        other => panic!("{other:?}"),
    }
}

fn at(revision: i64) -> Operation {
    Operation::Range(RangeRequest { revision: Revision::new(revision), ..read("a", "\0") })
}

#[test]
fn old_revisions_can_be_read_until_they_are_compacted() {
    let mut world = World::default();
    world.put("a", "1");
    world.put("b", "1");
    world.delete("a", "");
    world.put("a", "2");
    let expected: [&[&str]; 5] = [&[], &["a"], &["a", "b"], &["b"], &["a", "b"]];
    for (revision, expected) in (1..).zip(expected) {
        let Answer::Range(response) = world.run(at(revision)) else { panic!("a range") };
        assert_eq!((keys(&response), response.revision.get()), (expected.to_vec(), 5), "{revision}");
    }
    assert_eq!(world.compact(6), Answer::Refused(Error::FutureRevision));
    assert_eq!(world.compact(4), Answer::Compact { revision: Revision::new(5) });
    assert_eq!(world.compact(4), Answer::Refused(Error::Compacted), "twice at the same revision");
    assert_eq!(world.refusal(at(3)), Error::Compacted);
    let Answer::Range(response) = world.run(at(4)) else { panic!("the compacted revision itself can be read") };
    assert_eq!(keys(&response), ["b"]);
}

#[test]
fn a_compaction_frees_what_it_makes_unreadable_little_by_little() {
    let mut world = World::default();
    for round in 0..1000 {
        world.put(["a", "b", "c"][round % 3], "value");
    }
    world.delete("a", "");
    let last = world.put("d", "");
    let status = |world: &mut World| match world.run(Operation::Status) {
        Answer::Status { bytes, unswept, .. } => (bytes, unswept),
        other => panic!("{other:?}"),
    };
    let (full, _) = status(&mut world);
    world.compact(last);
    let (after, unswept) = status(&mut world);
    assert!(after < full && after > full - full / 20 && unswept > 900, "{after} of {full}, {unswept} revisions left");
    let sweep = |world: &mut World| {
        let mut operations = 0;
        while status(world).1 > 0 {
            world.put("d", "");
            operations += 1;
        }
        operations
    };
    let operations = sweep(&mut world);
    assert!((150..170).contains(&operations), "{operations}");
    world.compact(last + operations);
    sweep(&mut world);
    let (rest, _) = status(&mut world);
    assert!(rest < full / 20, "{rest} of {full}: three keys and some writes are left");
}

#[test]
fn events_are_all_changes_of_a_range_in_order() {
    let mut world = World::default();
    world.put("a", "1");
    world.put("x", "1");
    world.put("a", "2");
    world.txn(TxnRequest {
        success: vec![RequestOp::Put(put("b", "1")), RequestOp::DeleteRange(delete("a", ""))],
        ..TxnRequest::default()
    });
    let response = events(&mut world, 3);
    assert_eq!(response.next, Position::first(Revision::new(6)), "nothing is missing up to here");
    let seen: Vec<_> = response.events.iter().map(|event| (event.kind, event.kv.mod_revision.get())).collect();
    assert_eq!(seen, [(EventKind::Put, 4), (EventKind::Put, 5), (EventKind::Delete, 5)]);
    let before = response.events.iter().map(|event| event.prev_kv.as_ref().map(|kv| kv.value.clone()));
    assert_eq!(before.collect::<Vec<_>>(), [Some(text("1")), None, Some(text("2"))]);
    assert_eq!(events(&mut world, 6).events, []);
}

#[test]
fn events_of_the_future_are_waited_for_and_those_of_the_past_are_gone() {
    let mut world = World::default();
    for _ in 0..5 {
        world.put("a", "");
    }
    let response = events(&mut world, 9);
    assert_eq!((response.events, response.next), (vec![], Position::first(Revision::new(9))));
    world.compact(4);
    assert_eq!(events(&mut world, 4).events.len(), 3, "the compacted revision itself is there");
    let gone = world.run(events_of("a", "", Position::first(Revision::new(3))));
    let (revision, compact_revision) = (Revision::new(6), Revision::new(4));
    assert_eq!(gone, Answer::EventsCompacted { revision, compact_revision });
}

/// Asks for all events with this capacity for each answer. Returns how many each answer had, and where it ended.
fn in_pieces(world: &mut World, capacity: usize) -> Vec<(usize, i64, u32)> {
    let (mut from, mut pieces) = (Position::first(Revision::new(1)), vec![]);
    loop {
        let Answer::Events(response) = world.within(capacity, &events_of("a", "\0", from)) else { panic!("events") };
        from = response.next;
        pieces.push((response.events.len(), from.revision.get(), from.index));
        if from.revision > response.revision {
            return pieces;
        }
    }
}

#[test]
fn an_answer_has_whole_revisions_unless_one_alone_is_too_large() {
    let mut world = World::default();
    world.put("a", "1");
    let ops = ["b", "c", "d", "e"].map(|key| RequestOp::Put(put(key, "1"))).to_vec();
    world.txn(TxnRequest { success: ops, ..TxnRequest::default() });
    world.put("a", "2");
    let event = 1 + 4 + 1 + 4 + 1 + 32 + 1;
    assert_eq!(in_pieces(&mut world, 4000), [(6, 5, 0)]);
    assert_eq!(in_pieces(&mut world, 25 + 5 * event), [(5, 4, 0), (1, 5, 0)]);
    assert_eq!(in_pieces(&mut world, 25 + 4 * event), [(1, 3, 0), (4, 4, 0), (1, 5, 0)]);
    assert_eq!(in_pieces(&mut world, 25 + 3 * event), [(1, 3, 0), (3, 3, 3), (2, 5, 0)]);
    let tiny = world.within(40, &events_of("a", "\0", Position::first(Revision::new(2))));
    assert_eq!(tiny, Answer::Refused(Error::AnswerTooLarge));
}

#[test]
fn events_of_a_quiet_key_pass_over_a_bounded_number_of_others() {
    let mut world = World::default();
    for _ in 0..=MAX_VISITED {
        world.put("x", "");
    }
    let last = world.put("a", "");
    let response = events(&mut world, 1);
    let limit = MAX_VISITED as i64 + 2;
    assert_eq!((response.events.len(), response.next.revision.get()), (0, limit));
    let response = events(&mut world, limit);
    assert_eq!((response.events.len(), response.next.revision.get()), (1, last + 1));
}
