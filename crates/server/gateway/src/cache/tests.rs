//! The real cache in front of the real store, on a clock that a seed controls.
//!
//! * `store` keeps every state that the store has had, so that an answer can be judged exactly.
//! * `world` has the callers and the writers.
//! * `limits` has the reads that the cache must leave to the replicas.
//! * `mutants` weakens each rule of the cache, to show that the judge notices.
#![allow(clippy::unwrap_used)]

mod limits;
mod mutants;
mod store;
mod world;

use super::{CACHE_BYTES, Cache};
use bytes::Bytes;
use futures_util::future::join_all;
use mutants::Mutant;
use std::sync::Arc;
use std::time::Duration;
use store::Store;
use synod_etcd::{Answer, KeyRange, Operation, PutRequest, RangeRequest, Request};
use tokio::time::sleep;

/// The seeds in which the cache has to be right.
const SEEDS: u64 = 60;
/// The seeds within which each mutant has to be noticed.
const SEEDS_PER_MUTANT: u64 = 200;

fn search(seed: u64, mutant: Option<Mutant>) -> Result<u64, String> {
    let runtime = tokio::runtime::Builder::new_current_thread().enable_time().start_paused(true).build().unwrap();
    runtime.block_on(world::run(seed, mutant))
}

#[test]
fn each_answer_is_that_of_a_state_which_the_store_had_during_the_call() {
    let hits: u64 = (0..SEEDS).map(|seed| search(seed, None).unwrap_or_else(|why| panic!("seed {seed}: {why}"))).sum();
    assert!(hits > SEEDS * 100, "only {hits} reads have come from the cache");
}

#[test]
fn each_weaker_rule_is_noticed() {
    for mutant in Mutant::ALL {
        assert!((0..SEEDS_PER_MUTANT).any(|seed| search(seed, Some(mutant)).is_err()), "{mutant:?} survives");
    }
}

fn put(key: impl Into<Bytes>, value: impl Into<Bytes>) -> Request {
    Operation::Put(PutRequest { key: key.into(), value: value.into(), ..PutRequest::default() }).into()
}

fn get(key: impl Into<Bytes>) -> Request {
    Operation::Range(RangeRequest { range: KeyRange::one(key), ..RangeRequest::default() }).into()
}

fn cached(bytes_max: usize) -> (Arc<Store>, Cache) {
    let store = Arc::new(Store::new(0, None));
    (store.clone(), Cache::new(store, bytes_max))
}

/// Reads these keys at the same time. Returns how many operations that has cost the store.
async fn cost_of_reading(store: &Store, cache: &Cache, keys: &[String]) -> usize {
    let before = store.questions();
    for answer in join_all(keys.iter().map(|key| cache.call(get(key.clone())))).await {
        assert!(matches!(answer, Ok(Answer::Range(_))), "{answer:?}");
    }
    store.questions() - before
}

fn keys(prefix: &str, count: usize) -> Vec<String> {
    (0..count).map(|number| format!("{prefix}{number:03}")).collect()
}

#[tokio::test(start_paused = true)]
async fn one_question_answers_all_repeated_reads_and_a_lone_read_waits_for_no_round() {
    let (store, cache) = cached(CACHE_BYTES);
    let keys = keys("k", 50);
    assert_eq!(cost_of_reading(&store, &cache, &keys).await, 50, "cold keys cost what they have always cost");
    cost_of_reading(&store, &cache, &keys).await;
    assert_eq!(cost_of_reading(&store, &cache, &keys).await, 2, "the first read is alone, and one round has the rest");
    assert_eq!(cache.hits.get(), 49);
    assert_eq!(cost_of_reading(&store, &cache, &keys[7..8]).await, 1);
    assert_eq!(cache.hits.get(), 49);
}

#[tokio::test(start_paused = true)]
async fn a_key_with_rights_to_several_prefixes_gets_a_partition_for_each() {
    let (store, cache) = cached(CACHE_BYTES);
    store.restrict(&["/a/", "/m/x/", "/m/z/"]);
    let keys = [keys("/a/", 10), keys("/m/x/", 10), keys("/m/z/", 10)].concat();
    for _ in 0..5 {
        cost_of_reading(&store, &cache, &keys).await;
    }
    assert_eq!(cost_of_reading(&store, &cache, &keys).await, 1 + 3);
}

#[tokio::test(start_paused = true)]
async fn the_memory_stays_within_its_bound_and_is_given_back_after_a_quiet_minute() {
    let (store, cache) = cached(40_000);
    let keys = keys("k", 40);
    for key in &keys {
        store.change(&put(key.clone(), vec![7; 1000]));
    }
    let mut most = 0;
    for some in keys.chunks(10) {
        for _ in 0..2 {
            cost_of_reading(&store, &cache, some).await;
            most = most.max(cache.partitions.bytes());
        }
    }
    assert!((20_000..=40_000).contains(&most), "{most}");
    assert!(cache.partitions.bytes() > 0);
    sleep(Duration::from_secs(61)).await; // sleep: the clock is paused, so this takes no time.
    assert_eq!(cache.partitions.bytes(), 0);
}

#[tokio::test(start_paused = true)]
async fn a_round_adds_few_megabytes_and_later_rounds_add_the_rest() {
    let (store, cache) = cached(CACHE_BYTES);
    let keys = keys("k", 40);
    let value = Bytes::from(vec![7; 1 << 20]);
    for key in &keys {
        store.change(&put(key.clone(), value.clone()));
    }
    let mut mebibytes = Vec::new();
    for _ in 0..4 {
        cost_of_reading(&store, &cache, &keys).await;
        mebibytes.push(cache.partitions.bytes() >> 20);
    }
    // The first read of each group is alone, and goes to the replicas.
    assert_eq!(mebibytes, [0, 16, 32, 39]);
}

#[tokio::test(start_paused = true)]
async fn the_cache_pauses_while_it_reads_far_more_changes_than_it_saves_reads() {
    let (store, cache) = cached(CACHE_BYTES);
    let keys = keys("k", 3);
    for _ in 0..12 {
        for _ in 0..200 {
            store.change(&put("k001", "new"));
        }
        cost_of_reading(&store, &cache, &keys).await;
    }
    let hits = cache.hits.get();
    assert!(hits > 0);
    assert_eq!(cost_of_reading(&store, &cache, &keys).await, 3);
    assert_eq!((cache.hits.get(), cache.partitions.bytes()), (hits, 0));

    sleep(Duration::from_secs(1)).await; // sleep: the clock is paused, and this ends the first pause.
    cost_of_reading(&store, &cache, &keys).await;
    assert_eq!(cost_of_reading(&store, &cache, &keys).await, 2);
}

#[tokio::test(start_paused = true)]
async fn a_cache_of_no_bytes_passes_everything_on() {
    let (store, cache) = cached(0);
    for _ in 0..4 {
        assert_eq!(cost_of_reading(&store, &cache, &keys("k", 10)).await, 10);
    }
}

#[tokio::test(start_paused = true)]
async fn a_range_whose_keys_cost_far_more_than_their_count_is_tried_only_once() {
    let (store, cache) = cached(CACHE_BYTES);
    let value = Bytes::from(vec![7; 1 << 20]);
    for key in keys("k", 200) {
        store.change(&put(key, value.clone()));
    }
    let range = KeyRange::with_prefix(&"k".into());
    let count = Request::from(Operation::Range(RangeRequest { range, count_only: true, ..RangeRequest::default() }));
    let mut costs = Vec::new();
    for _ in 0..4 {
        let before = store.questions();
        assert!(matches!(cache.call(count.clone()).await, Ok(Answer::Range(response)) if response.count == 200));
        costs.push(store.questions() - before);
    }
    assert!(matches!(costs[..], [1, tried, 1, 1] if tried > 1), "{costs:?}");
}
