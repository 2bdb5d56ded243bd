//! No operation does or returns more than a bounded amount.

use super::*;
use crate::{MAX_VISITED, USUAL_CHANGES};

/// A store with so many keys, each of which has a lease if there is one.
pub(super) fn filled(count: usize, lease: i64) -> World {
    let mut world = World::default();
    world.grant(7, 60);
    for key in 0..count {
        let request = PutRequest { lease: LeaseId::new(lease), ..put(&format!("{key:06}"), "v") };
        assert!(matches!(world.run(Operation::Put(request)), Answer::Put(_)));
    }
    world
}

#[test]
fn a_range_of_any_size_can_be_read_in_pieces() {
    let count = MAX_VISITED + 5;
    let mut world = filled(count, 0);
    let all = read("0", "\0");
    let latest = RangeRequest { limit: 3, sort_order: SortOrder::Descend, sort_target: SortTarget::Mod, ..all.clone() };
    for (request, more, expected) in [(all, false, count), (latest, true, 3)] {
        let first = world.range(request.clone());
        assert_eq!((first.count, first.next.clone()), (MAX_VISITED as u64, Some(text("002000"))));
        // What is written in between is not seen.
        world.put("1", "");
        let mut pieces = Pieces::new(&request, first);
        pieces.add(world.range(pieces.rest().unwrap()));
        assert_eq!(pieces.size(), (expected, expected * "000000v".len()));
        let whole = pieces.finish();
        assert_eq!((whole.kvs.len(), whole.more, whole.count), (expected, more, count as u64));
        assert!(whole.kvs.iter().any(|kv| kv.key == "002004"), "also from the second piece");
        assert_eq!(request.rest(&whole), None);
        world.delete("1", "");
    }
    let limited = world.range(RangeRequest { limit: 3, ..read("0", "\0") });
    assert_eq!(
        (limited.kvs.len(), limited.more, limited.count),
        (3, true, count as u64),
        "the others are only counted"
    );
    assert_eq!(limited.next, None);
    let in_txn = TxnRequest { success: vec![RequestOp::Range(read("0", "\0"))], ..TxnRequest::default() };
    assert_eq!(world.refusal(Operation::Txn(in_txn)), Error::AnswerTooLarge, "a transaction has one answer");
}

#[test]
fn one_operation_deletes_a_bounded_number_of_keys() {
    let mut world = filled(USUAL_CHANGES + 1, 0);
    assert_eq!(world.refusal(Operation::DeleteRange(delete("0", "\0"))), Error::RequestTooLarge);
    let halves = [("0", "005000"), ("005000", "\0")].map(|(from, to)| RequestOp::DeleteRange(delete(from, to)));
    let both = TxnRequest { success: halves.to_vec(), ..TxnRequest::default() };
    assert_eq!(world.refusal(Operation::Txn(both)), Error::RequestTooLarge, "also in parts");
    world.delete("0", "000001");
    assert_eq!(world.delete("0", "\0").0, USUAL_CHANGES as u64);
}

#[test]
fn a_lease_has_no_more_keys_than_can_be_deleted_at_once() {
    let mut world = filled(USUAL_CHANGES, 7);
    let one_more = Operation::Put(PutRequest { lease: LeaseId::new(7), ..put("x", "") });
    assert_eq!(world.refusal(one_more), Error::TooManyRequests);
    let again = Operation::Put(PutRequest { lease: LeaseId::new(7), ..put("000000", "") });
    assert!(matches!(world.run(again), Answer::Put(_)), "it has this one");
    world.run(Operation::LeaseRevoke { id: LeaseId::new(7) });
    assert_eq!(world.range(read("0", "\0")).count, 0);
}

#[test]
fn beyond_the_quota_only_what_does_not_add_is_carried_out() {
    let mut world = World { machine: EtcdStore::new(CLOCKS, 2, 20_000), ..World::default() };
    world.grant(7, 60);
    let mut last = 1;
    let refused = loop {
        match world.run(Operation::Put(put("a", "some value"))) {
            Answer::Put(response) => last = response.revision.get(),
            other => break other,
        }
    };
    assert_eq!((refused, last > 20), (Answer::Refused(Error::NoSpace), true));
    let write = RequestOp::Put(put("b", ""));
    let txn = TxnRequest { success: vec![write], ..TxnRequest::default() };
    assert_eq!(world.refusal(Operation::Txn(txn)), Error::NoSpace);
    assert_eq!(world.grant(8, 60), Answer::Refused(Error::NoSpace));
    let plain = synod_kv::Operation::Put { key: text("a"), value: text("") };
    let answer = world.raw(ALICE, CAPACITY, &Bytes::from(plain.to_bytes()));
    assert_eq!(Answer::parse(&answer), Ok(Answer::Refused(Error::NoSpace)));

    let reads = TxnRequest { success: vec![RequestOp::DeleteRange(delete("x", ""))], ..TxnRequest::default() };
    world.txn(reads);
    assert!(matches!(world.run(Operation::LeaseRenew { ids: vec![LeaseId::new(7)] }), Answer::LeaseRenew { .. }));
    assert!(matches!(world.run(Operation::LeaseRevoke { id: LeaseId::new(7) }), Answer::LeaseRevoke { .. }));
    assert_eq!(world.delete("a", ""), (1, last + 1));
    assert!(matches!(world.compact(last + 1), Answer::Compact { .. }));
    // Refused writes help to free the space.
    let writes = (0..9).find(|_| matches!(world.run(Operation::Put(put("a", ""))), Answer::Put(_)));
    assert!(writes.is_some(), "there is space again");
}

#[test]
fn reads_and_operations_that_free_space_do_not_grow_the_state() {
    let machine = World::default().machine;
    let empty = || TxnRequest { success: vec![RequestOp::DeleteRange(delete("a", ""))], ..TxnRequest::default() };
    let nested = |inner: RequestOp| TxnRequest { failure: vec![inner], ..empty() };
    let may_grow = |operation: Operation| machine.may_grow(&Bytes::from(operation.to_bytes()));
    for operation in [
        Operation::Range(read("a", "")),
        Operation::DeleteRange(delete("a", "")),
        Operation::Txn(nested(RequestOp::Txn(empty()))),
        Operation::Compact { revision: Revision::new(2) },
        Operation::LeaseRevoke { id: LeaseId::new(7) },
        Operation::LeaseRenew { ids: vec![LeaseId::new(7)] },
        Operation::Auth(AuthRequest::UserDelete { name: "alice".into() }),
    ] {
        assert!(!may_grow(operation.clone()), "{operation:?}");
    }
    let write = TxnRequest { success: vec![RequestOp::Put(put("a", ""))], ..TxnRequest::default() };
    assert!(may_grow(Operation::Txn(nested(RequestOp::Txn(write)))));
    let plain = synod_kv::Operation::Delete { key: text("a") };
    assert!(!machine.may_grow(&Bytes::from(plain.to_bytes())));
}

#[test]
fn reads_and_renewals_of_leases_never_wait_for_checkpoints() {
    let (machine, id) = (World::default().machine, LeaseId::new(7));
    let may_remove = |operation: Operation| machine.may_remove(&Bytes::from(operation.to_bytes()));
    assert!(!may_remove(Operation::Range(read("a", ""))) && !may_remove(Operation::LeaseRenew { ids: vec![id] }));
    assert!(may_remove(Operation::DeleteRange(delete("a", ""))) && may_remove(Operation::LeaseRevoke { id }));
    assert!(may_remove(Operation::Compact { revision: Revision::new(2) }) && may_remove(Operation::Sweep));
    let plain = [synod_kv::Operation::Get { key: text("a") }, synod_kv::Operation::Delete { key: text("a") }];
    assert_eq!(plain.map(|operation| machine.may_remove(&Bytes::from(operation.to_bytes()))), [false, true]);
}

#[test]
fn every_change_is_answered_within_the_least_capacity_and_what_does_not_fit_is_undone() {
    let mut world = World::default();
    world.grant(7, 60);
    world.put("a", "a value that is too long for the answer");
    let changes = [
        Operation::Put(put("b", "")),
        Operation::DeleteRange(delete("b", "")),
        Operation::Txn(TxnRequest { success: vec![RequestOp::Put(put("b", ""))], ..TxnRequest::default() }),
        Operation::LeaseGrant { id: LeaseId::new(0), ttl: Seconds::new(9) },
        Operation::LeaseRevoke { id: LeaseId::new(7) },
        Operation::Compact { revision: Revision::new(2) },
    ];
    for change in changes {
        let answer = world.within(MIN_RESULT_ROOM, &change);
        assert!(!matches!(answer, Answer::Refused(_)), "{change:?}: {answer:?}");
    }
    let before = world.map.root();
    let write = RequestOp::Put(put("c", ""));
    let too_long = [
        Operation::Range(read("a", "")),
        Operation::Put(PutRequest { prev_kv: true, ..put("a", "") }),
        Operation::DeleteRange(DeleteRangeRequest { prev_kv: true, ..delete("a", "") }),
        Operation::Txn(TxnRequest {
            success: vec![write.clone(), RequestOp::Range(read("a", ""))],
            ..TxnRequest::default()
        }),
        Operation::Txn(TxnRequest {
            success: vec![write, RequestOp::DeleteRange(delete("x", ""))],
            ..TxnRequest::default()
        }),
    ];
    for operation in too_long {
        assert_eq!(world.within(MIN_RESULT_ROOM, &operation), Answer::Refused(Error::AnswerTooLarge), "{operation:?}");
        assert_eq!(world.map.root(), before);
    }
}
