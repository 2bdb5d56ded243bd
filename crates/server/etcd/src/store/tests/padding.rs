//! Under the edition, an operation keeps no more bytes of values than it has itself.

use super::*;
use crate::with_padding;

const TOO_LARGE: Answer = Answer::Refused(Error::RequestTooLarge);

/// A store with the keys `a` and `b`, whose values have this length.
fn filled(edition: Option<Edition>, length: usize) -> World {
    let mut world = World { edition, ..World::default() };
    for key in ["a", "b"] {
        world.put(key, &"x".repeat(length));
    }
    world
}

fn keep(key: &str) -> PutRequest {
    PutRequest { ignore_value: true, ..put(key, "") }
}

fn keep_both() -> Operation {
    let inner = TxnRequest { success: vec![RequestOp::Put(keep("b"))], ..TxnRequest::default() };
    Operation::Txn(TxnRequest { success: vec![RequestOp::Put(keep("a")), RequestOp::Txn(inner)], ..Default::default() })
}

/// The length of the first padded form of the operation that the store carries out.
fn sufficient_length(world: &mut World, operation: &Operation) -> Option<usize> {
    let encoded = Bytes::from(operation.to_bytes());
    let sufficient = with_padding(&encoded).find(|padded| {
        assert!(world.machine.may_grow(padded), "a replica with a full disk has to refuse it");
        Answer::parse(&world.raw(ALICE, CAPACITY, padded)).unwrap() != TOO_LARGE
    });
    sufficient.map(|padded| padded.len())
}

#[test]
fn a_short_value_is_kept_without_padding() {
    let mut world = filled(Some(Edition::NEWEST), 256);
    assert!(matches!(world.run(Operation::Put(keep("a"))), Answer::Put(_)));
}

#[test]
fn a_longer_value_is_kept_with_padding() {
    for (length, padded) in [(300, 4 << 10), (60_000, 64 << 10), (1_500_000, 3 << 19)] {
        let mut world = filled(Some(Edition::NEWEST), length);
        let operation = Operation::Put(keep("a"));
        assert_eq!(world.refusal(operation.clone()), Error::RequestTooLarge);
        assert_eq!(sufficient_length(&mut world, &operation), Some(padded));
        let kept = world.get("a").unwrap();
        assert_eq!((kept.value.len(), kept.version.get()), (length, 2));
    }
}

#[test]
fn the_values_of_a_transaction_count_together() {
    assert_eq!(sufficient_length(&mut filled(Some(Edition::NEWEST), 60_000), &keep_both()), Some(512 << 10));
    let mut world = filled(Some(Edition::NEWEST), 800_000);
    let before = world.map.root();
    assert_eq!(sufficient_length(&mut world, &keep_both()), None);
    assert_eq!(world.map.root(), before);
}

#[test]
fn without_the_edition_any_value_is_kept_and_padding_is_malformed() {
    let mut world = filled(None, 800_000);
    assert!(matches!(world.run(keep_both()), Answer::Txn(_)));
    let padded = with_padding(&Bytes::from(keep_both().to_bytes())).next().unwrap();
    assert_eq!(Answer::parse(&world.raw(ALICE, CAPACITY, &padded)), Ok(Answer::Refused(Error::Malformed)));
}
