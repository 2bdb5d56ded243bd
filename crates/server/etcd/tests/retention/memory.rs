//! A call on a state on disk does not hold the values that it touches in memory.

use crate::cluster::{Cluster, HONEST, OTHER, RETENTION, THIEF, store, store_at, text};
use crate::disk::Disk;
use crate::fixture::ask_as;
use crate::governed::{Governed, id};
use crate::joint::register;
use std::sync::Arc;
use std::sync::atomic::Ordering::Relaxed;
use synod_etcd::{Answer, DeleteRangeRequest, KeyRange, LeaseId, Operation, PutRequest, RangeRequest, RequestOp};
use synod_etcd::{Level, ResponseOp, Revision, SortOrder, SortTarget, TxnRequest};
use synod_kernel::descriptor::{Budget, Edition, Retention};
use synod_kernel::{Batch, Encode, Seq};
use synod_state::{Service, StateMachine};

const KEYS: usize = 100;
const VALUE_BYTES: usize = 256 << 10;
/// What a call may hold. All values together have five times as much.
const HELD_BYTES_MAX: usize = 5 << 20;
const BUDGET: Budget = Budget { live_bytes: 1 << 30, history_bytes: 1 << 30 };

fn all() -> KeyRange {
    KeyRange { key: text("k"), range_end: text("l") }
}

fn txn(success: impl IntoIterator<Item = RequestOp>) -> Operation {
    Operation::Txn(TxnRequest { success: success.into_iter().collect(), ..TxnRequest::default() })
}

fn deletion(range: KeyRange) -> DeleteRangeRequest {
    DeleteRangeRequest { range, prev_kv: false }
}

fn move_to_disk(it: &mut Cluster) -> Arc<Disk> {
    let mut map = it.service.seal().to_map();
    let disk = Disk::take(&mut map);
    it.service = Service::restore(Arc::new(store(5000)), map).in_epoch(it.cluster.clone());
    disk
}

/// Fills the store with keys of the lease 7, and moves its state to a disk.
fn fill(it: &mut Cluster) -> Arc<Disk> {
    let value = "x".repeat(VALUE_BYTES);
    it.grant(HONEST, 7);
    (0..KEYS).for_each(|key| assert!(it.put_with(HONEST, &format!("key-{key}"), &value, 7)));
    move_to_disk(it)
}

/// Has a client write the keys with these numbers, with tiny values.
fn fill_tiny(it: &mut Cluster, client: u8, numbers: impl Iterator<Item = usize>) {
    let put = |number| PutRequest { key: text(&format!("key-{number:05}")), value: text("v"), ..Default::default() };
    for puts in numbers.map(|number| RequestOp::Put(put(number))).collect::<Vec<_>>().chunks(125) {
        assert!(matches!(it.run(client, txn(puts.to_vec())), Answer::Txn(_)));
    }
}

#[test]
fn lists_deletions_and_compactions_hold_few_values_at_a_time() {
    let (range, budget, deletion) = (all(), BUDGET, Operation::DeleteRange(deletion(all())));
    for (edition, deletion) in
        [(None, deletion), (Some(Edition::E2027), Operation::LeaseRevoke { id: LeaseId::new(7) })]
    {
        let mut it = Governed::joint().running(store(5000));
        it.change_rules(|rules| {
            (rules.retention, rules.edition) = (edition.map(|_| Retention { seconds: RETENTION, budget }), edition);
        });
        let disk = fill(&mut it);
        let assert_held_little = |call: &str| {
            let peak_bytes = disk.peak_bytes();
            assert!((VALUE_BYTES..HELD_BYTES_MAX).contains(&peak_bytes), "{call}, {edition:?}: {peak_bytes} bytes");
        };
        for sort_order in [SortOrder::None, SortOrder::Descend] {
            let list = RangeRequest { range: range.clone(), keys_only: true, sort_order, ..Default::default() };
            // Under the edition, the first piece ends after 16 MiB.
            let keys = if edition.is_some() { 61 } else { KEYS };
            assert!(matches!(it.run(HONEST, Operation::Range(list)), Answer::Range(piece) if piece.kvs.len() == keys));
            assert_held_little("a list");
        }
        it.run(HONEST, deletion);
        assert_held_little("a deletion");
        let revision = Revision::new(it.revision());
        match edition {
            Some(_) => it.pass(RETENTION + 200),
            None => [Operation::Compact { revision }, Operation::Sweep]
                .into_iter()
                .for_each(|step| drop(it.run(HONEST, step))),
        }
        assert!(it.service.seal().map().bytes() < VALUE_BYTES);
        assert_held_little("a compaction");
    }
}

#[test]
fn a_list_of_keys_that_is_sorted_by_value_holds_few_values_at_a_time_and_reads_few_again() {
    let mut it = Governed::joint().running(store(5000));
    // Values differ at their beginning, only at their end or not at all, and some begin with a whole other value.
    let value = |key: usize| match key % 5 {
        0 => "x".repeat(120 + key / 5),
        1 => format!("{}{}", key * 7 % 10, "x".repeat(VALUE_BYTES)),
        _ => format!("{}{}", "x".repeat(VALUE_BYTES), key * 37 % 41),
    };
    let mut written: Vec<(String, String)> = (0..KEYS).map(|key| (format!("key-{key:02}"), value(key))).collect();
    written.iter().for_each(|(key, value)| assert!(it.put(HONEST, key, value)));
    let disk = move_to_disk(&mut it);
    for (sort_order, limit) in [(SortOrder::Ascend, KEYS), (SortOrder::Descend, KEYS / 2)] {
        written.sort_by(|(key, value), (other_key, other)| {
            if sort_order == SortOrder::Ascend { value.cmp(other) } else { other.cmp(value) }.then(key.cmp(other_key))
        });
        let list = RangeRequest { range: all(), keys_only: true, limit: limit as u64, ..Default::default() };
        let list = RangeRequest { sort_target: SortTarget::Value, sort_order, ..list };
        let Answer::Txn(answer) = it.run(HONEST, txn([RequestOp::Range(list)])) else { panic!() };
        let [ResponseOp::Range(listed)] = &answer.responses[..] else { panic!() };
        assert!(listed.kvs.iter().map(|kv| &kv.key[..]).eq(written[..limit].iter().map(|(key, _)| key.as_bytes())));
        assert!(disk.peak_bytes() < HELD_BYTES_MAX);
        let values_read = disk.read_bytes.swap(0, Relaxed) / VALUE_BYTES;
        assert!(values_read < KEYS * KEYS.ilog2() as usize, "{values_read}");
    }
}

#[test]
fn an_answer_with_many_tiny_keys_holds_none_of_their_records() {
    let mut it = Governed::joint().running(store(5000));
    fill_tiny(&mut it, HONEST, 0..2500);
    let disk = move_to_disk(&mut it);
    let list = RequestOp::Range(RangeRequest { range: all(), ..Default::default() });
    for call in [list, RequestOp::DeleteRange(DeleteRangeRequest { range: all(), prev_kv: true })] {
        assert!(matches!(it.run(HONEST, txn([call])), Answer::Txn(_)));
        let peak_bytes = disk.peak_bytes();
        assert!(peak_bytes < 1_500_000, "{peak_bytes} bytes");
    }
}

/// Has a third client delete the keys of two writers in one request, of which two large operations are aborted.
/// Returns the digest of the state, and the longest text that the recorder has had as `Debug`.
fn delete_under_a_retention(edition: Option<Edition>) -> (String, usize) {
    let mut it = Governed::joint().running(store_at(Level::LARGE_OPERATIONS, 5000));
    let retention = Some(Retention { seconds: RETENTION, budget: BUDGET });
    it.change_rules(|rules| (rules.retention, rules.edition) = (retention, edition));
    it.decide(register("thief", THIEF));
    it.decide(register("other", OTHER));
    fill_tiny(&mut it, HONEST, (0..8000).step_by(2));
    fill_tiny(&mut it, OTHER, (1..8000).step_by(2));
    let before = |end| deletion(KeyRange { key: text("k"), range_end: text(end) });
    let operations = ["key-00007", "key-04000", "key-01500", "key-05000", "l", "key-05003"]
        .map(|end| Operation::DeleteRange(before(end)).to_bytes());
    let (request, mut held) = (ask_as(id(THIEF), 1, 1, &operations.each_ref().map(Vec::as_slice)), 0);
    let batch = Batch::new(vec![request]);
    it.service.execute_by(Seq::new(it.seq + 1), &batch, &mut |store, space, context, operation| {
        let result = store.apply(space, context, operation);
        if context.index == 1 || context.index == 4 {
            space.abort();
        }
        held = held.max(format!("{:?}", space.recorder()).len());
        Some(result)
    });
    (format!("{:?}", it.service.root()), held)
}

#[test]
fn the_audit_log_of_a_large_deletion_is_written_while_it_runs() {
    let results = [None, Some(Edition::E2027)].map(delete_under_a_retention);
    assert_eq!(results[0].0, "db43a5c7", "logs without an edition have to replay to the same state");
    assert_eq!(results[1].0, "0b7abe9c");
    assert!(results.iter().all(|(_, held)| *held < 400_000), "{results:?}");
}
