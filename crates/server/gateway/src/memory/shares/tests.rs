//! The shares fit the limit.

use super::*;

#[test]
fn all_parts_fit_the_limit_when_they_are_full() {
    for mebibytes in [256_usize, 384, 512, 2048, 4096, 8192] {
        for cache in [None, Some(0), Some(CACHE_BYTES), Some(usize::MAX)] {
            let shares = MemoryShares::within((mebibytes as u64) << 20, cache);
            let calls = shares.connections * OWN_BYTES + 2 * shares.calls_bytes;
            let answers = shares.long_answers_bytes + shares.stream_answers_bytes;
            assert!(BASE_BYTES + calls + answers + shares.cache_bytes <= mebibytes << 20, "{mebibytes}: {shares:?}");
        }
    }
}

#[test]
fn the_usual_cache_leaves_most_of_a_small_limit_to_the_clients() {
    assert_eq!(MemoryShares::within(384 << 20, None).cache_bytes, 32 << 20);
}

#[test]
fn ample_memory_gives_the_full_sizes_and_the_chosen_cache() {
    assert_eq!(MemoryShares::within(8 << 30, None), MemoryShares::FULL);
    assert_eq!(MemoryShares::within(u64::MAX, None), MemoryShares::FULL);
    assert_eq!(MemoryShares::within(8 << 30, Some(1 << 30)).cache_bytes, 1 << 30);
}
