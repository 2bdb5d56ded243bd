//! What the cache leaves to the replicas, because it would be wrong or would take too much.

use super::store::Store;
use super::{cached, cost_of_reading, get, keys, put};
use crate::cache::partitions::PARTITIONS_MAX;
use crate::cache::{CACHE_BYTES, Cache, SAMPLE};
use crate::tests::store::user;
use futures_util::future::{join, join_all};
use synod_etcd::{KeyRange, Operation, RangeRequest, Request, Revision, SortOrder, SortTarget};
use tokio::task::yield_now;

fn all_keys() -> RangeRequest {
    RangeRequest { range: KeyRange::with_prefix(&"k".into()), ..RangeRequest::default() }
}

fn list() -> Request {
    Operation::Range(all_keys()).into()
}

fn list_of(name: &str) -> Request {
    Request { caller: Some(user(name)), ..list() }
}

/// Makes a read, which has to get the answer of the store as it is afterwards.
async fn read(store: &Store, cache: &Cache, request: Request) {
    let answer = cache.call(request.clone()).await.unwrap();
    assert!(answer == store.answer_in(store.now(), &request), "{request:?}");
}

/// The first read is remembered, the second fills the cache, and the third can be a hit.
async fn read_three_times(store: &Store, cache: &Cache, request: Request) {
    for _ in 0..3 {
        read(store, cache, request.clone()).await;
    }
}

#[tokio::test(start_paused = true)]
async fn a_read_of_an_earlier_revision_is_not_answered_with_the_present_keys() {
    let (store, cache) = cached(CACHE_BYTES);
    store.change(&put("k", "old"));
    store.change(&put("k", "new"));
    let earlier = RangeRequest { revision: Revision::new(2), ..all_keys() };
    read_three_times(&store, &cache, Operation::Range(earlier).into()).await;
}

#[tokio::test(start_paused = true)]
async fn a_list_of_keys_in_the_order_of_their_values_is_not_answered_from_keys_without_values() {
    let (store, cache) = cached(CACHE_BYTES);
    store.change(&put("k1", "b"));
    store.change(&put("k2", "a"));
    let sorted =
        RangeRequest { keys_only: true, sort_target: SortTarget::Value, sort_order: SortOrder::Ascend, ..all_keys() };
    read_three_times(&store, &cache, Operation::Range(sorted).into()).await;
}

#[tokio::test(start_paused = true)]
async fn a_range_that_has_outgrown_one_answer_since_its_first_read_is_not_cached_in_part() {
    let (store, cache) = cached(CACHE_BYTES);
    read(&store, &cache, list()).await;
    for key in keys("k", 5) {
        store.change(&put(key, vec![7; 1 << 20]));
    }
    read(&store, &cache, list()).await;
}

#[tokio::test(start_paused = true)]
async fn a_round_answers_nobody_if_the_store_is_put_back_while_its_question_is_under_way() {
    let (store, cache) = cached(CACHE_BYTES);
    let keys = keys("k", 3);
    store.change(&put("k001", "old"));
    let backup = store.now();
    store.change(&put("k001", "lost"));
    for _ in 0..3 {
        cost_of_reading(&store, &cache, &keys).await;
    }

    // The first read is alone, and one round has the others.
    let all_asked = store.questions() + 2;
    let reads = join_all(keys.iter().map(|key| read(&store, &cache, get(key.clone()))));
    let restore = async {
        while store.questions() < all_asked {
            yield_now().await;
        }
        store.roll_back(backup);
        store.change(&put("k002", "at the same revision"));
    };
    join(reads, restore).await;
}

#[tokio::test(start_paused = true)]
async fn the_bound_on_the_memory_holds_for_all_callers_together() {
    let (store, cache) = cached(40_000);
    for key in keys("k", 20) {
        store.change(&put(key, vec![7; 1000]));
    }
    for name in ["ann", "bob", "cleo"] {
        read_three_times(&store, &cache, list_of(name)).await;
        let bytes = cache.partitions.bytes();
        assert!(bytes <= 40_000, "{bytes} bytes after {name}");
    }
    assert!(cache.hits.get() > 0);
}

#[tokio::test(start_paused = true)]
async fn callers_beyond_the_limit_on_partitions_are_answered_by_the_replicas() {
    let (store, cache) = cached(CACHE_BYTES);
    for name in keys("user", PARTITIONS_MAX + 1) {
        read_three_times(&store, &cache, list_of(&name)).await;
    }
    assert_eq!(cache.hits.get(), PARTITIONS_MAX as u64);
}

#[tokio::test(start_paused = true)]
async fn a_sample_of_the_reads_goes_to_the_replicas_although_the_cache_has_their_keys() {
    let (store, cache) = cached(CACHE_BYTES);
    read_three_times(&store, &cache, list()).await;
    assert_eq!(cache.hits.get(), 1);
    cache.reads.inc_by(SAMPLE - 1 - cache.reads.get());
    read(&store, &cache, list()).await;
    assert_eq!(cache.hits.get(), 1);
    read(&store, &cache, list()).await;
    assert_eq!(cache.hits.get(), 2);
}
