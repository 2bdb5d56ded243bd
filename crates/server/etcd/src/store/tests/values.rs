//! Under the edition, the bytes of the values that an operation reads count as its work.

use super::*;

const KEYS: usize = 40;
const MIB: usize = 1 << 20;

/// A store with keys whose values of a mebibyte differ only at their ends.
fn filled(edition: Option<Edition>) -> World {
    let mut world = World { edition, ..World::default() }.at(Level::NEWEST);
    for key in 0..KEYS {
        world.put(&format!("k{key:02}"), &format!("{}{:02}", "x".repeat(MIB - 2), key * 7 % KEYS));
    }
    world
}

fn list() -> RangeRequest {
    RangeRequest { keys_only: true, ..read("k", "l") }
}

#[test]
fn a_piece_of_a_list_ends_when_it_has_read_16_mib_of_values() {
    for (edition, expected) in [(None, [KEYS].as_slice()), (Some(Edition::NEWEST), &[16, 16, 8])] {
        let (mut world, mut rest, mut lengths) = (filled(edition), Some(list()), Vec::new());
        while let Some(request) = rest {
            let piece = world.range(request.clone());
            lengths.push(piece.kvs.len());
            rest = request.rest(&piece);
        }
        assert_eq!(lengths, expected);
    }
}

#[test]
fn the_values_that_a_search_in_the_history_passes_count_too() {
    let mut world = World { edition: Some(Edition::NEWEST), ..World::default() };
    let revision = (0..KEYS).map(|key| world.put(&format!("k{key:02}"), "")).last().unwrap();
    (0..KEYS).for_each(|key| _ = world.put(&format!("k{key:02}"), &"x".repeat(MIB)));
    let piece = world.range(RangeRequest { revision: Revision::new(revision), ..list() });
    assert_eq!((piece.kvs.len(), piece.next), (16, Some(text("k16"))));
}

#[test]
fn a_list_of_events_ends_when_it_has_passed_16_mib_of_other_keys() {
    for (edition, passed) in [(None, 40), (Some(Edition::NEWEST), 16)] {
        let request = EventsRequest { range: range("a", ""), from: Position::first(Revision::new(2)), prev_kv: false };
        let Answer::Events(response) = filled(edition).run(Operation::Events(request)) else { panic!() };
        assert_eq!(response.next, Position::first(Revision::new(2 + passed)));
    }
}

#[test]
fn a_transaction_that_reads_many_bytes_is_a_large_operation() {
    let target = CompareTarget::Value(text(""));
    let compare = Compare { range: range("k", "l"), result: CompareResult::NotEqual, target };
    let transactions = [
        TxnRequest { compare: vec![compare], ..TxnRequest::default() },
        TxnRequest { success: vec![RequestOp::Range(list())], ..TxnRequest::default() },
    ];
    let mut old = filled(None);
    let mut new = filled(Some(Edition::NEWEST));
    for request in transactions {
        (old.work, new.work) = (u64::MAX, 0);
        assert_eq!(old.txn(request.clone()), new.txn(request.clone()));
        new.work = u64::MAX;
        assert_eq!(new.refusal(Operation::Txn(request)), Error::Postponed);
    }
}

#[test]
fn a_sort_pays_for_the_values_that_it_reads_again() {
    let by_value = RangeRequest { sort_target: SortTarget::Value, ..list() };
    let request = TxnRequest { success: vec![RequestOp::Range(by_value)], ..TxnRequest::default() };
    let alike = |key: usize| format!("{}{:03}", "x".repeat(200), key * 37 % 500);
    let different = |key: usize| format!("{:03}{}", key * 37 % 500, "x".repeat(200));
    let is_large = |edition, value: &dyn Fn(usize) -> String| {
        let mut world = World { edition, ..World::default() }.at(Level::NEWEST);
        (0..500).for_each(|key| _ = world.put(&format!("k{key:03}"), &value(key)));
        world.work = u64::MAX;
        world.run(Operation::Txn(request.clone())) == Answer::Refused(Error::Postponed)
    };
    assert!(is_large(Some(Edition::NEWEST), &alike));
    assert!(!is_large(Some(Edition::NEWEST), &different));
    assert!(!is_large(None, &alike), "old logs replay with their old results");
}

#[test]
fn a_transaction_pays_for_the_values_that_its_puts_replace() {
    let success = (0..KEYS).map(|key| RequestOp::Put(put(&format!("k{key:02}"), ""))).collect();
    let request = TxnRequest { success, ..TxnRequest::default() };
    let mut old = filled(None);
    let mut new = filled(Some(Edition::NEWEST));
    (old.work, new.work) = (u64::MAX, u64::MAX);
    assert_eq!(new.refusal(Operation::Txn(request.clone())), Error::Postponed);
    new.work = 0;
    assert_eq!(old.txn(request.clone()), new.txn(request));
}

#[test]
fn a_deletion_of_many_bytes_is_a_large_operation() {
    let deletion = Operation::DeleteRange(DeleteRangeRequest { range: range("k", "l"), prev_kv: false });
    let mut old = filled(None);
    let mut new = filled(Some(Edition::NEWEST));
    (old.work, new.work) = (u64::MAX / 2, u64::MAX / 2);
    assert_eq!(new.refusal(deletion.clone()), Error::Postponed);
    new.work = 0;
    assert_eq!(old.run(deletion.clone()), new.run(deletion));
}
