//! A range at a recent revision costs what its keys cost, however many were deleted before.

use super::audit::audit;
use super::bounds::filled;
use super::*;
use crate::{MAX_VISITED, RECENT_DELETIONS};

/// A store that has deleted more keys than a piece can pass, at a level that does not list them. Ten keys are left.
fn old_store() -> World {
    let mut world = filled(3 * MAX_VISITED, 0).at(Level::LARGE_OPERATIONS);
    world.delete("000010", "9");
    world.at(Level::LONG_HISTORIES)
}

/// How many keys the store had at a revision, and in how many pieces they are counted.
fn count_at(world: &mut World, revision: i64) -> (u64, usize) {
    let request = RangeRequest { revision: Revision::new(revision), count_only: true, ..read("0", "9") };
    let mut pieces = Pieces::new(&request, world.range(request.first()));
    let mut asked = 1;
    while let Some(rest) = pieces.rest() {
        pieces.add(world.range(rest));
        asked += 1;
    }
    (pieces.finish().count, asked)
}

#[test]
fn a_range_passes_no_key_that_was_deleted_before_its_revision_also_in_an_old_store() {
    let mut world = old_store();
    let revision = world.range(read("0", "")).revision.get();
    assert_eq!(count_at(&mut world, revision), (10, 1));
    world.put("000020", "");
    assert_eq!(count_at(&mut world, revision), (10, 1));
    world.delete("000005", "9");
    world.put("000007", "again");
    assert_eq!(count_at(&mut world, revision), (10, 1));

    let range = RequestOp::Range(RangeRequest { revision: Revision::new(revision), ..read("0", "9") });
    let success = vec![RequestOp::DeleteRange(delete("0", "9")), range];
    // With this much work done, a transaction that passed the deleted keys would be postponed.
    world.work = u64::MAX / 2;
    let response = world.txn(TxnRequest { success, ..TxnRequest::default() });
    assert!(matches!(&response.responses[1], ResponseOp::Range(range) if range.kvs.len() == 10));

    // The list does not reach back before the level.
    assert_eq!(count_at(&mut world, revision - 1).0, 3 * MAX_VISITED as u64);
    audit(&world.map);
}

#[test]
fn a_range_before_the_listed_deletions_finds_its_keys_in_the_table() {
    const KEYS: usize = 2 * RECENT_DELETIONS + 100;
    for step in [RECENT_DELETIONS / 3, RECENT_DELETIONS + 1] {
        let mut world = filled(KEYS, 0).at(Level::LONG_HISTORIES);
        let mut counts = Vec::new();
        for deleted in (step..KEYS).step_by(step) {
            let (_, revision) = world.delete("0", &format!("{deleted:06}"));
            counts.push((revision, (KEYS - deleted) as u64));
        }
        world.delete("0", "9");
        for (revision, count) in counts {
            assert_eq!(count_at(&mut world, revision).0, count, "steps of {step}, at {revision}");
        }
        audit(&world.map);
        let listed = Space::new(&mut world.map).range(&[crate::tables::RECENT], None).count() - 1;
        assert!(listed <= RECENT_DELETIONS, "{listed}");
    }
}

#[test]
fn a_transaction_cannot_pass_the_listed_deletions_more_often_than_it_pays_for() {
    let mut world = filled(2 * RECENT_DELETIONS, 0).at(Level::LONG_HISTORIES);
    let middle = format!("{RECENT_DELETIONS:06}");
    let (_, revision) = world.delete("0", &middle);
    world.delete(&middle, "9");
    // This range has no keys, and passes the whole list to find that out.
    let range = RequestOp::Range(RangeRequest { revision: Revision::new(revision), ..read("0", &middle) });
    let repeated = |times| TxnRequest { success: vec![range.clone(); times], ..TxnRequest::default() };

    world.work = u64::MAX / 2;
    assert_eq!(world.txn(repeated(2)).responses.len(), 2);
    world.work = u64::MAX / 2;
    assert_eq!(world.refusal(Operation::Txn(repeated(3))), Error::Postponed);
}
