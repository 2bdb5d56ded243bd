//! Large operations: carried out from level 2 on, refused below it, and postponed if their client has had its share.

use super::audit::audit;
use super::bounds::filled;
use super::*;
use crate::{MAX_CHANGES, MAX_TXN_VISITED, USUAL_CHANGES};

const KEYS: usize = USUAL_CHANGES + 1;

fn all_older_than(revision: i64) -> Compare {
    Compare {
        range: range("0", "\0"),
        result: CompareResult::Less,
        target: CompareTarget::Mod(Revision::new(revision)),
    }
}

fn only(operation: RequestOp) -> Operation {
    Operation::Txn(TxnRequest { success: vec![operation], ..TxnRequest::default() })
}

/// Large operations on [`KEYS`] keys, each with its refusal at the levels without them.
fn large() -> [(Operation, Error); 5] {
    let oldest = RangeRequest { limit: 1, sort_target: SortTarget::Create, ..read("0", "\0") };
    let compare = TxnRequest { compare: vec![all_older_than(i64::MAX)], ..TxnRequest::default() };
    [
        (only(RequestOp::Range(read("0", "\0"))), Error::AnswerTooLarge),
        (only(RequestOp::Range(oldest)), Error::AnswerTooLarge),
        (Operation::Txn(compare), Error::RequestTooLarge),
        (only(RequestOp::DeleteRange(delete("0", "\0"))), Error::RequestTooLarge),
        (Operation::DeleteRange(DeleteRangeRequest { prev_kv: true, ..delete("0", "\0") }), Error::RequestTooLarge),
    ]
}

#[test]
fn a_large_operation_needs_level_2_and_a_client_that_has_not_had_its_share() {
    let map = filled(KEYS, 0).map;
    let world = |level, work| World { map: map.clone(), work, ..World::default() }.at(level);
    for (operation, refusal) in large() {
        assert_eq!(world(Level::REPLICAS_RESTRICTED, 0).refusal(operation.clone()), refusal);
        assert_eq!(world(Level::LARGE_OPERATIONS, u64::MAX).refusal(operation.clone()), Error::Postponed);
        let answer = world(Level::LARGE_OPERATIONS, 0).run(operation);
        let (count, shown) = match answer {
            Answer::DeleteRange(response) => (response.deleted, response.prev_kvs.len()),
            Answer::Txn(TxnResponse { succeeded: true, mut responses, .. }) => match responses.pop() {
                Some(ResponseOp::Range(response)) => (response.count, response.kvs.len()),
                Some(ResponseOp::DeleteRange(response)) => (response.deleted, 1),
                _ => continue,
            },
            other => panic!("{other:?}"),
        };
        assert!(count == KEYS as u64 && [1, KEYS].contains(&shown), "{count} {shown}");
    }
    let mut spent = world(Level::LARGE_OPERATIONS, u64::MAX);
    assert_eq!(spent.delete("0", "000010").0, 10, "a usual operation never waits");
}

#[test]
fn what_is_refused_late_counts_as_work_so_that_it_cannot_be_repeated_for_nothing() {
    let World { mut map, machine, .. } = filled(KEYS, 0).at(Level::LARGE_OPERATIONS);
    let mut operations: Vec<Operation> = large().into_iter().map(|(operation, _)| operation).collect();
    let deleted_then_kept = RequestOp::Put(PutRequest { ignore_value: true, ..put("000001", "") });
    let success = vec![RequestOp::DeleteRange(delete("0", "\0")), deleted_then_kept];
    operations.push(Operation::Txn(TxnRequest { success, ..TxnRequest::default() }));
    let context = Context { client: ALICE, seq: Seq::new(1), index: 0, room: 200_000 };
    let before = map.clone();
    for operation in operations {
        let mut space = Space::new(&mut map);
        machine.apply(&mut space, &context, &operation.to_bytes().into());
        assert!(space.work() >= 4000 * allowance::VISIT as u64, "{} for {operation:?}", space.work());
        map = before.clone();
    }
}

#[test]
fn a_lease_with_many_keys_lists_them_in_parts_and_ends_at_once() {
    let mut world = filled(USUAL_CHANGES, 7).at(Level::LARGE_OPERATIONS);
    let id = LeaseId::new(7);
    world.work = u64::MAX / 2;
    assert!(matches!(world.run(Operation::Put(PutRequest { lease: id, ..put("x", "") })), Answer::Put(_)));
    assert_eq!(world.refusal(Operation::LeaseTimeToLive { id, keys: true }), Error::AnswerTooLarge);
    for (capacity, parts) in [(CAPACITY, 2), (20_000, 6)] {
        let (mut all, mut asked) = (Vec::<Bytes>::new(), 1);
        while let Answer::LeaseKeys { keys, more, .. } =
            world.within(capacity, &Operation::LeaseKeys { id, after: all.last().cloned().unwrap_or_default() })
        {
            all.extend(keys);
            if !more {
                break;
            }
            asked += 1;
        }
        assert_eq!((all.len(), all.is_sorted(), asked), (KEYS, true, parts));
    }
    let revision = world.put("other", "");
    assert_eq!(world.run(Operation::LeaseRevoke { id }), Answer::LeaseRevoke { revision: Revision::new(revision + 1) });
    assert_eq!(keys(&world.range(read("0", "\0"))), ["other"]);
    audit(&world.map);
}

#[test]
#[ignore = "takes a minute and 3 GiB without optimization"]
fn the_limits_of_large_operations_are_those_that_are_stated() {
    let mut world = World { machine: EtcdStore::new(CLOCKS, 2, u64::MAX), ..World::default() };
    world = world.at(Level::LARGE_OPERATIONS);
    world.grant(7, 60);
    let leased = |key: usize| Operation::Put(PutRequest { lease: LeaseId::new(7), ..put(&format!("{key:07}"), "") });
    (0..MAX_CHANGES).for_each(|key| assert!(matches!(world.run(leased(key)), Answer::Put(_))));
    assert_eq!(world.refusal(leased(MAX_CHANGES)), Error::TooManyRequests);
    let compare = vec![all_older_than(i64::MAX); MAX_TXN_VISITED / MAX_CHANGES];
    let twice = TxnRequest { compare, ..TxnRequest::default() };
    assert!(world.txn(twice.clone()).succeeded);
    let and_one_more = TxnRequest { success: vec![RequestOp::Range(read("0000000", ""))], ..twice.clone() };
    assert_eq!(world.refusal(Operation::Txn(and_one_more)), Error::RequestTooLarge);
    world.put("x", "");
    assert_eq!(world.refusal(Operation::Txn(twice)), Error::RequestTooLarge);
    assert_eq!(world.refusal(Operation::DeleteRange(delete("0", "\0"))), Error::RequestTooLarge);
    assert_eq!(world.delete("0", "x").0, MAX_CHANGES as u64);
}

#[test]
fn a_transaction_pays_for_the_bytes_of_the_values_that_it_sorts() {
    let mut world = World::default().at(Level::LARGE_OPERATIONS);
    (0..3).for_each(|key| _ = world.put(&key.to_string(), &"v".repeat(1 << 20)));
    world.work = u64::MAX;
    let least =
        |sort_target| only(RequestOp::Range(RangeRequest { limit: 1, keys_only: true, sort_target, ..read("0", "9") }));
    assert_eq!(world.refusal(least(SortTarget::Value)), Error::Postponed);
    assert!(matches!(world.run(least(SortTarget::Mod)), Answer::Txn(_)));
    world.work = 0;
    assert!(matches!(world.run(least(SortTarget::Value)), Answer::Txn(_)));
}

#[test]
fn a_revocation_that_is_not_ordered_deletes_no_keys_only_to_be_thrown_away() {
    let (mut world, id) = (World::default().at(Level::LARGE_OPERATIONS), LeaseId::new(5));
    world.run(Operation::LeaseGrant { id, ttl: Seconds::new(60) });
    world.run(Operation::Put(PutRequest { key: text("k"), lease: id, ..PutRequest::default() }));
    let before = world.map.clone();
    world.work = u64::MAX;
    assert_eq!(world.run(Operation::LeaseRevoke { id }), Answer::LeaseRevoke { revision: Revision::new(2) });
    assert_ne!(world.map.len(), before.len(), "it has written, so its answer is not given");
}
