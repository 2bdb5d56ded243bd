//! The time of an operation fits the work that is counted for it, and what is counted never changes.

use crate::cluster::{Cluster, HONEST, text};
use crate::fixture::ask_as;
use crate::governed::id;
use bytes::Bytes;
use rustix::time::{ClockId, clock_gettime};
use std::time::Duration;
use synod_etcd::{Answer, Compare, CompareResult, CompareTarget, DeleteRangeRequest, EventsRequest, HashRequest};
use synod_etcd::{KeyRange, MAX_COUNTED, Operation, Position, PutRequest, RangeRequest, RequestOp, Revision};
use synod_etcd::{SortOrder, SortTarget, TxnRequest};
use synod_kernel::descriptor::Edition;
use synod_kernel::request::{MAX_OPERATIONS, MAX_RESULT_BYTES};
use synod_kernel::{Batch, Digest, Encode, Seq};
use synod_state::StateMachine;
use synod_testkit::chooser::{Chooser, Seeded};

/// The server's allocator, because the time of rebuilding values depends on it.
#[global_allocator]
static ALLOCATOR: mimalloc::MiMalloc = mimalloc::MiMalloc;

/// What a store holds.
#[derive(Clone, Copy, Debug)]
struct Shape {
    keys: usize,
    key_bytes: usize,
    value_bytes: usize,
    versions: usize,
    /// In how many places each update changes a value.
    edits: usize,
}

const PLAIN: Shape = Shape { keys: 2600, key_bytes: 8, value_bytes: 1, versions: 1, edits: 1 };
/// Values of this length count as no further key.
const CHEAPEST_BYTES: usize = (8 << 10) - 1;
/// How often the search times each operation.
const ROUNDS: usize = 10;

/// What an operation has answered and cost.
struct Cost {
    answer: Bytes,
    work: u64,
    time: Duration,
}

fn processor_time() -> Duration {
    clock_gettime(ClockId::ThreadCPUTime).try_into().unwrap()
}

fn pick<T: Copy>(dice: &mut Seeded, options: &[T]) -> T {
    options[dice.choose("option", options.len())]
}

fn byte(dice: &mut Seeded) -> u8 {
    u8::try_from(dice.choose("byte", 256)).unwrap()
}

fn txn(success: Vec<RequestOp>) -> TxnRequest {
    TxnRequest { success, ..TxnRequest::default() }
}

/// A transaction of any number of operations, in groups that keep the limit of one transaction.
fn nested(operations: &[RequestOp]) -> Operation {
    Operation::Txn(txn(operations.chunks(100).map(|group| RequestOp::Txn(txn(group.to_vec()))).collect()))
}

fn everything() -> KeyRange {
    KeyRange { key: text("k"), range_end: text("l") }
}

impl Shape {
    fn key(self, number: usize) -> Bytes {
        text(&format!("k{number:0width$}", width = self.key_bytes - 1))
    }

    /// A store of this shape. Its values begin alike, so that a sort has to compare them to their ends.
    fn store(self) -> Cluster {
        let dice = &mut Seeded::new(0);
        let mut it = Cluster::ample(Edition::E2028);
        let mut common: Vec<u8> = (0..self.value_bytes).map(|_| byte(dice)).collect();
        let puts_per_txn = ((512 << 10) / (self.value_bytes + self.key_bytes)).min(100);
        for _ in 0..self.versions {
            for edit in 0..self.edits {
                let place = edit * self.value_bytes / self.edits;
                common[place] = common[place].wrapping_add(1);
            }
            let mut puts = Vec::new();
            for number in 0..self.keys {
                let mut value = common.clone();
                let tail = (number * 7919 % 65_521).to_le_bytes();
                for (target, source) in value.iter_mut().rev().zip(&tail[..2]) {
                    *target = *source;
                }
                puts.push(RequestOp::Put(PutRequest {
                    key: self.key(number),
                    value: value.into(),
                    ..Default::default()
                }));
            }
            for group in puts.chunks(puts_per_txn) {
                assert!(matches!(it.run(HONEST, Operation::Txn(txn(group.to_vec()))), Answer::Txn(_)));
            }
        }
        it
    }

    fn range(self, newest: i64, dice: &mut Seeded) -> RangeRequest {
        use SortTarget::{Create, Key, Mod, Value, Version};
        RangeRequest {
            range: everything(),
            revision: Revision::new(pick(dice, &[0, newest / 32 + 1, newest / 4 + 1, newest / 2 + 1])),
            limit: pick(dice, &[0, 1, 1, 20]),
            sort_order: pick(dice, &[SortOrder::None, SortOrder::Ascend, SortOrder::Descend]),
            sort_target: pick(dice, &[Key, Key, Value, Value, Mod, Create, Version]),
            keys_only: pick(dice, &[false, false, true]),
            count_only: pick(dice, &[false, false, false, false, true]),
            min_mod_revision: Revision::new(pick(dice, &[0, 0, 1 << 40])),
            ..RangeRequest::default()
        }
    }

    /// Any operation on keys, in a store that has come to the revision `newest`.
    fn operation(self, newest: i64, dice: &mut Seeded) -> Operation {
        let from = Position::first(Revision::new(pick(dice, &[1, newest / 4 + 1, newest / 2 + 1])));
        match dice.choose("operation", 12) {
            0..4 => Operation::Range(self.range(newest, dice)),
            4..7 => nested(&vec![RequestOp::Range(self.range(newest, dice)); pick(dice, &[2, 8])]),
            7 => {
                let range = if pick(dice, &[false, true]) { everything() } else { KeyRange::one(self.key(0)) };
                Operation::Events(EventsRequest { range, from, prev_kv: pick(dice, &[false, true]) })
            }
            8 => Operation::Hash(HashRequest { from, ..HashRequest::default() }),
            9 => {
                let target = CompareTarget::Value(text("no value"));
                let compare = Compare { range: everything(), result: CompareResult::NotEqual, target };
                Operation::Txn(TxnRequest { compare: vec![compare; 8], ..TxnRequest::default() })
            }
            10 => {
                let put = |number| PutRequest { key: self.key(number), value: text("v"), ..Default::default() };
                nested(&(0..self.keys.min(500)).map(|number| RequestOp::Put(put(number))).collect::<Vec<_>>())
            }
            _ => Operation::DeleteRange(DeleteRangeRequest { range: everything(), prev_kv: false }),
        }
    }
}

impl Cluster {
    /// Executes an operation, and takes back what it has written.
    fn cost(&mut self, operation: &Operation) -> Cost {
        self.seq += 1;
        let request = ask_as(id(HONEST), 1 + self.seq / 60, 1 + self.seq % 60, &[&operation.to_bytes()]);
        let mut cost = None;
        self.service.execute_by(Seq::new(self.seq), &Batch::new(vec![request]), &mut |store, space, context, bytes| {
            let begun = processor_time();
            let answer = store.apply(space, context, bytes);
            cost = Some(Cost { answer, work: space.work(), time: processor_time() - begun });
            space.abort();
            Some(Bytes::new())
        });
        cost.unwrap()
    }

    /// The time of an operation for each unit of the work that a request can spend on it.
    fn nanoseconds_per_work(&mut self, operation: &Operation) -> f64 {
        let cost = self.cost(operation);
        // Each operation of a request may do the work of a small one. But they share the room for their answers, so a
        // long answer takes the place of several operations.
        let places = (cost.answer.len() * MAX_OPERATIONS).div_ceil(MAX_RESULT_BYTES);
        let work = cost.work.max((places * MAX_COUNTED) as u64);
        cost.time.as_nanos() as f64 / work as f64
    }

    /// The least of these times for each operation. The rounds lie apart, so that a busy moment spoils only one.
    fn least_times(&mut self, operations: &[Operation]) -> Vec<f64> {
        let mut least = vec![f64::INFINITY; operations.len()];
        for _ in 0..ROUNDS {
            for (least, operation) in least.iter_mut().zip(operations) {
                *least = least.min(self.nanoseconds_per_work(operation));
            }
        }
        least
    }
}

/// The digests are those of release 2.0.0. The first store has more old values than an operation remembers.
#[test]
fn generated_operations_get_the_answers_and_count_the_work_of_the_released_rules() {
    let long = Shape { keys: 6, value_bytes: 100 << 10, versions: 40, ..PLAIN };
    let short = Shape { keys: 80, value_bytes: 200, versions: 34, edits: 3, ..PLAIN };
    for (shape, expected) in [(long, "f291e1b0"), (short, "ea4ac96d")] {
        let mut it = shape.store();
        let newest = it.revision();
        let dice = &mut Seeded::new(1);
        let mut digest = Digest::ZERO;
        for _ in 0..120 {
            let Cost { answer, work, .. } = it.cost(&shape.operation(newest, dice));
            digest = Digest::of("test", &[digest.to_bytes(), answer.to_vec(), work.to_bytes()].concat());
        }
        assert_eq!(format!("{digest:?}"), expected, "{shape:?}");
    }
}

/// Prints for each store the operations that take the most time for their work, beside a list of plain keys.
#[test]
#[ignore = "it measures processor time, so it needs an optimised build"]
fn search_for_the_operations_that_take_longest_for_their_work() {
    let list = RangeRequest { range: everything(), min_mod_revision: Revision::new(1 << 40), ..Default::default() };
    let plain = PLAIN.store().least_times(&[nested(&vec![RequestOp::Range(list); 20])])[0];
    println!("to look at a plain key takes {:.0} ns", 10.0 * plain);
    let updated = Shape { keys: 300, value_bytes: CHEAPEST_BYTES, versions: 32, ..PLAIN };
    let shapes = [
        PLAIN,
        Shape { key_bytes: 1000, ..PLAIN },
        Shape { value_bytes: 64, versions: 32, ..PLAIN },
        Shape { value_bytes: CHEAPEST_BYTES, ..PLAIN },
        updated,
        Shape { edits: 400, ..updated },
        Shape { keys: 30, value_bytes: 128 << 10, ..updated },
    ];
    for shape in shapes {
        let mut it = shape.store();
        let newest = it.revision();
        let dice = &mut Seeded::new(2);
        let operations: Vec<Operation> = (0..150).map(|_| shape.operation(newest, dice)).collect();
        let ratios = it.least_times(&operations).into_iter().map(|time| time / plain);
        let mut found: Vec<(f64, String)> = ratios.zip(operations.iter().map(describe)).collect();
        found.sort_by(|(one, _), (other, _)| other.total_cmp(one));
        println!("{shape:?}");
        let mut shown = std::collections::BTreeSet::new();
        for (ratio, kind) in found.iter().filter(|(_, kind)| shown.insert(kind)).take(5) {
            println!("  {ratio:5.1} times: {kind}");
        }
    }
}

/// The kind of an operation.
fn describe(operation: &Operation) -> String {
    let of_range = |range: &RangeRequest| {
        let age = if range.revision.get() == 0 { "current" } else { "old" };
        let shown = if range.keys_only { "keys" } else { "values" };
        let order = if range.sort_target == SortTarget::Value { "sorted by value" } else { "not sorted by value" };
        let filter = if range.min_mod_revision.get() == 0 { "" } else { ", all filtered out" };
        format!("{age} {shown}, {order}{filter}")
    };
    match operation {
        Operation::Range(range) => format!("a range of {}", of_range(range)),
        Operation::Txn(TxnRequest { success, .. }) => match success.first() {
            Some(RequestOp::Txn(group)) => match &group.success[0] {
                RequestOp::Range(range) => format!("a transaction of {}", of_range(range)),
                _ => "a transaction of puts".to_owned(),
            },
            _ => "a transaction of comparisons".to_owned(),
        },
        Operation::Events(_) => "events".to_owned(),
        Operation::Hash(_) => "a hash".to_owned(),
        _ => "a deletion".to_owned(),
    }
}
