//! Holds what a put and a get cost a replica of the recommended cluster to bounds. These are counts, so they are the
//! same on every machine.

use crate::cluster::{Cluster, Sizes, Terms, WRITERS, id};
use crate::disk::Disk;
use bytes::Bytes;
use std::sync::Arc;
use std::sync::atomic::Ordering::Relaxed;
use synod_etcd::{Answer, Caller, KeyRange, Operation, PutRequest, RangeRequest, Request};
use synod_kernel::descriptor::Budget;
use synod_kernel::{Batch, Encode};
use synod_state::StateMachine;

/// The operations of one request or query.
const TOGETHER: usize = 64;
const KEYS: usize = 16 * TOGETHER;

fn key(number: usize) -> Bytes {
    format!("/registry/things/{:08}", number * 37 % KEYS).into()
}

/// Operations on so many keys from this one on, as a gateway sends them.
fn bundle(first: usize, operation: impl Fn(Bytes) -> Operation) -> Vec<Bytes> {
    let request = |number| Request { caller: Some(Caller::Anonymous), operation: operation(key(number)) };
    (first..first + TOGETHER).map(|number| request(number).to_bytes().into()).collect()
}

fn puts(first: usize, version: u8) -> Vec<Bytes> {
    let value = Bytes::from([&[version][..], &[7; 255]].concat());
    bundle(first, |key| Operation::Put(PutRequest { key, value: value.clone(), ..PutRequest::default() }))
}

/// A cluster in which each key has had three values.
fn filled() -> Cluster {
    let sizes = Sizes { budget: Budget { live_bytes: 1 << 28, history_bytes: 1 << 30 }, undo_step: usize::MAX };
    let mut cluster = Cluster::new(Terms::Edition2028, "etcd/level-4", sizes);
    for version in 0..3 {
        for first in (0..KEYS).step_by(TOGETHER) {
            let request = cluster.request(WRITERS[0], puts(first, version));
            assert!(matches!(Answer::parse(&cluster.execute(vec![request])[0]), Ok(Answer::Put(_))));
        }
    }
    cluster.service.digest_writes(Default::default());
    cluster
}

/// The allocations of one request with puts, which is executed on a copy of the state as in speculation.
fn put_all(cluster: &mut Cluster) -> u64 {
    let batch = Batch::new(vec![cluster.request(WRITERS[0], puts(0, 3))]);
    let mut copy = cluster.service.clone();
    let seq = cluster.seq.next();
    let counted = allocation_counter::measure(|| drop(copy.execute(seq, &batch)));
    assert_eq!(copy.written(), seq);
    counted.count_total
}

/// The allocations of one query with gets.
fn get_all(cluster: &mut Cluster) -> u64 {
    let gets = bundle(0, |key| Operation::Range(RangeRequest { range: KeyRange::one(key), ..Default::default() }));
    let counted = allocation_counter::measure(|| {
        let mut query = cluster.service.reading(id(WRITERS[0]), cluster.seq);
        for get in &gets {
            let answer = query.read(get, &mut |machine, space, context, get| Some(machine.apply(space, context, get)));
            assert!(answer.unwrap().len() > 256);
        }
    });
    counted.count_total
}

fn move_to_disk(cluster: &mut Cluster) -> Arc<Disk> {
    let mut map = cluster.service.seal().to_map();
    let disk = Disk::take(&mut map);
    cluster.service = cluster.service.with_state(Some(map));
    disk
}

#[test]
fn a_put_and_a_get_take_few_allocations_and_look_ups() {
    let each = |count: u64| count as f64 / TOGETHER as f64;
    let mut cluster = filled();
    let in_memory = [put_all, get_all].map(|run| each(run(&mut cluster)));

    // Only a state on disk shows its look-ups. The three inserts of a put each make one, too.
    let disk = move_to_disk(&mut cluster);
    let look_ups = [put_all, get_all].map(|run| {
        disk.look_ups.store(0, Relaxed);
        run(&mut cluster);
        each(disk.look_ups.load(Relaxed) as u64)
    });

    let counts = format!("{in_memory:.1?} allocations and {look_ups:.1?} look-ups for a put and a get");
    println!("{counts}");
    assert!(in_memory[0] < 18.0 && in_memory[1] < 7.0, "{counts}");
    assert!(look_ups[0] < 6.0 && look_ups[1] < 2.5, "{counts}");
}
