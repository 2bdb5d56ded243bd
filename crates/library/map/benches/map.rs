//! The Merkle map: filling it, hashing it, and the cost of a batch of changes to a full map.
#![allow(missing_docs, unreachable_pub, reason = "criterion's macros make public functions")]
#![allow(clippy::unwrap_used)]

use criterion::{BatchSize, Criterion, Throughput, criterion_group, criterion_main};
use rand_xoshiro::SplitMix64;
use rand_xoshiro::rand_core::{Rng, SeedableRng};
use std::hint::black_box;
use synod_map::{MerkleMap, Snapshot};

const ENTRIES: u64 = 10_000;
const CHANGES: u64 = 1024;

fn key(number: u64) -> Vec<u8> {
    format!("bench-{number:08}").into_bytes()
}

fn full() -> MerkleMap {
    with_entries(ENTRIES)
}

fn with_entries(entries: u64) -> MerkleMap {
    let mut map = MerkleMap::new();
    for number in 0..entries {
        map.insert(&key(number), &[0x5a; 256]).unwrap();
    }
    map
}

/// Overwrites scattered keys.
fn change(map: &mut MerkleMap) {
    for number in 0..CHANGES {
        map.insert(&key(number * 7919 % ENTRIES), &[0xa5; 256]).unwrap();
    }
}

fn map(criterion: &mut Criterion) {
    let mut group = criterion.benchmark_group("map of 10000 keys");
    group.throughput(Throughput::Elements(ENTRIES));
    group.bench_function("insert all", |bencher| bencher.iter(full));
    group.bench_function("root of all, nothing hashed yet", |bencher| {
        bencher.iter_batched(full, |map| (map.root(), map), BatchSize::LargeInput);
    });
    group.throughput(Throughput::Elements(CHANGES));
    let sealed = full().seal();
    sealed.root();
    group.bench_function("1024 changes after a seal", |bencher| {
        let changed = |mut map: MerkleMap| {
            change(&mut map);
            map
        };
        bencher.iter_batched(|| sealed.to_map(), changed, BatchSize::LargeInput);
    });
    group.bench_function("root after 1024 changes", |bencher| {
        let changed = || {
            let mut map = sealed.to_map();
            change(&mut map);
            map
        };
        bencher.iter_batched(changed, |map| (black_box(map.root()), map), BatchSize::LargeInput);
    });
    group.finish();
}

/// The parts of a checkpoint of a map that is much larger than the processor's cache.
fn checkpoint(criterion: &mut Criterion) {
    const LARGE: u64 = 1_000_000;
    const CHANGED: u64 = 30_000;
    let (sealed, mut random) = (with_entries(LARGE).seal(), SplitMix64::seed_from_u64(0));
    sealed.root();
    let mut changed = || {
        let mut map = sealed.to_map();
        (0..CHANGED).for_each(|_| drop(map.insert(&key(random.next_u64() % LARGE), &[0xa5; 256]).unwrap()));
        map.seal()
    };
    let mut group = criterion.benchmark_group("checkpoint of a million keys");
    group.sample_size(10).throughput(Throughput::Elements(CHANGED));
    group.bench_function("root", |bencher| {
        bencher.iter_batched(&mut changed, |state| (state.root(), state), BatchSize::PerIteration);
    });
    let mut written = Vec::new();
    let mut write = |key: &[u8], value: &[u8]| {
        written.clear();
        written.extend_from_slice(key);
        written.extend_from_slice(value);
        black_box(&written);
    };
    group.bench_function("root and changes", |bencher| {
        let save = |state: Snapshot| {
            sealed.diff(&state).for_each(|(key, value)| write(&key, &value.unwrap()));
            state
        };
        bencher.iter_batched(&mut changed, save, BatchSize::PerIteration);
    });
    // As in a store that has run for a while, neighbours in the map are not neighbours in memory.
    let mut scattered = MerkleMap::new();
    (0..LARGE).for_each(|number| drop(scattered.insert(&key(number * 618_033 % LARGE), &[0x5a; 256]).unwrap()));
    group.throughput(Throughput::Elements(LARGE));
    group.bench_function("all entries", |bencher| {
        bencher.iter(|| scattered.iter().for_each(|(key, value)| write(key, value)))
    });
    group.finish();
}

criterion_group!(benches, map, checkpoint);
criterion_main!(benches);
