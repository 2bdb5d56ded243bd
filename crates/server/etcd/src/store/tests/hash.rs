//! Checksums of the history. The numbers are those that etcd 3.4.23 gives for the same operations.

use super::*;
use crate::{HashResponse, MAX_VISITED};

fn part(world: &mut World, request: HashRequest) -> HashResponse {
    match world.run(Operation::Hash(request)) {
        Answer::Hash(response) => response,
        other => panic!("{other:?}"),
    }
}

/// The checksum up to a revision, or to the current one for 0, and how many operations it took.
fn hash(world: &mut World, revision: i64) -> (u32, usize) {
    let (mut request, mut parts) = (HashRequest { revision: Revision::new(revision), ..HashRequest::default() }, 1);
    loop {
        let response = part(world, request);
        match request.rest(&response) {
            Some(rest) => (request, parts) = (rest, parts + 1),
            None => return (response.hash, parts),
        }
    }
}

#[test]
fn the_same_history_has_the_checksum_that_etcd_gives() {
    let mut world = World::default();
    let is = |world: &mut World, revision, expected| assert_eq!(hash(world, revision), (expected, 1), "{revision}");
    world.put("a", "1");
    world.put("b", "22");
    world.put("a", "3");
    world.delete("b", "");
    let success = vec![RequestOp::Put(put("c", "x")), RequestOp::DeleteRange(delete("a", ""))];
    world.txn(TxnRequest { success, ..TxnRequest::default() });
    world.grant(7, 600);
    world.run(Operation::Put(PutRequest { lease: LeaseId::new(7), ..put("e", "leased") }));
    world.put("b", "again");
    for (revision, expected) in [(0, 1_846_017_993), (1, 1_084_519_789), (5, 230_836_867), (6, 694_455_824)] {
        is(&mut world, revision, expected);
    }
    world.compact(6);
    is(&mut world, 7, 3_411_141_519);
    is(&mut world, 8, 1_737_007_983);
    world.put("f", "");
    world.compact(8);
    is(&mut world, 0, 1_302_316_287);
    world.delete("a", "\0");
    world.compact(10);
    is(&mut world, 0, 1_084_519_789);
    world.put("g", "1");
    is(&mut world, 0, 424_142_310);
}

#[test]
fn revisions_that_cannot_be_read_have_no_checksum() {
    let mut world = World::default();
    world.put("a", "1");
    world.put("a", "2");
    world.compact(3);
    let at = |revision| Operation::Hash(HashRequest { revision: Revision::new(revision), ..HashRequest::default() });
    assert_eq!(world.refusal(at(2)), Error::Compacted);
    assert_eq!(world.refusal(at(4)), Error::FutureRevision);
}

/// What a compaction has left goes bit by bit, and must not show.
#[test]
fn a_long_history_takes_several_parts_and_sweeping_does_not_matter() {
    let mut world = World::default();
    for number in 0..=MAX_VISITED {
        world.put(if number % 2 == 0 { "a" } else { "b" }, "1");
    }
    let last = world.put("c", "1");
    let before = hash(&mut world, last);
    assert_eq!(before.1, 2);
    assert_eq!(before, hash(&mut world, 0));
    world.compact(last - 1);
    let compacted = hash(&mut world, last);
    assert!(compacted != before, "replaced values do not count any more");
    for _ in 0..MAX_VISITED {
        world.put("d", "1");
    }
    assert_eq!(hash(&mut world, last).0, compacted.0);
}
