//! A delta gives back the chunk, is short where little has changed, and does no harm when it is forged.
#![allow(clippy::unwrap_used)]

use super::*;
use crate::MerkleMap;
use crate::fixture::{Random, scattered};
use alloc::format;

fn whole(map: &MerkleMap) -> Chunk {
    map.seal().chunk(&[], usize::MAX)
}

/// What the holder of `new` sends to the holder of `base`, which must get the chunk back from it.
fn sent(base: &Chunk, new: &Chunk) -> Bytes {
    let root = Digest::of("test", &new.encode());
    let sent = new.encode_against(&root, &base.fingerprints(&root));
    assert_eq!(Chunk::decode_against(sent.clone(), base).as_ref(), Ok(new));
    assert!(sent.len() <= new.encode().len());
    sent
}

#[test]
fn any_chunk_comes_back_with_any_base() {
    let mut deltas = 0;
    for seed in 0..300 {
        let (mut random, mut map) = (Random::new(seed), MerkleMap::new());
        let mut chunks = [80, 5].map(|most| {
            for _ in 0..random.below(most) {
                let (key, value) = (random.key(), [u8::from(random.below(2) == 0); 30]);
                drop(if random.below(4) == 0 { map.remove(&key) } else { map.insert(&key, &value).unwrap() });
            }
            map.seal().chunk(&random.key(), random.below(3000))
        });
        random.shuffle(&mut chunks);
        deltas += usize::from(sent(&chunks[0], &chunks[1])[0] == FORMAT);
    }
    assert!(deltas > 50, "only {deltas} were sent as deltas");
}

#[test]
fn a_delta_has_little_more_than_what_was_written_also_among_equal_values() {
    for are_equal in [false, true] {
        let (mut random, mut map) = (Random::new(1), MerkleMap::new());
        for number in 0..2000 {
            let value = if are_equal { [7; 256].into() } else { random.bytes(256) };
            map.insert(format!("key {number}").as_bytes(), &value).unwrap();
        }
        let base = whole(&map);
        for number in (0..2000).step_by(100) {
            map.insert(format!("key {}", number + 3).as_bytes(), &random.bytes(256)).unwrap();
        }
        let (sent, all) = (sent(&base, &whole(&map)).len(), base.encode().len());
        assert!((all / 110..all / 80).contains(&sent), "{sent} of {all} bytes, equal values: {are_equal}");
    }
}

#[test]
fn any_bytes_do_as_fingerprints() {
    let (mut random, chunk) = (Random::new(2), whole(&scattered(50)));
    for length in 0..40 {
        assert_eq!(chunk.encode_against(&Digest::ZERO, &random.bytes(length)), chunk.encode());
    }
}

#[test]
fn a_damaged_delta_is_refused_or_proves_the_same() {
    let mut map = scattered(30);
    let base = whole(&map);
    map.insert(b"new", b"value").unwrap();
    let (chunk, root) = (whole(&map), map.root());
    let delta = sent(&base, &chunk);
    assert_eq!(delta[0], FORMAT);
    let flipped = (0..8 * delta.len()).map(|bit| {
        let mut damaged = delta.to_vec();
        damaged[bit / 8] ^= 1 << (bit % 8);
        Bytes::from(damaged)
    });
    for damaged in flipped.chain((0..delta.len()).map(|length| delta.slice(..length))) {
        let accepted = Chunk::decode_against(damaged, &base).ok().filter(|got| got.verify(&root, &[]).is_ok());
        assert!(accepted.is_none_or(|accepted| accepted == chunk));
    }
    assert_eq!(Chunk::decode(delta), Err(ChunkError::UnknownTag { tag: FORMAT }), "without a base it is no chunk");
}

#[test]
fn a_short_delta_cannot_fill_the_memory() {
    let base = whole(&scattered(1000));
    let copies = |first: u32, count: u32, times| {
        let part = [&[COPY][..], &first.to_le_bytes(), &count.to_le_bytes()].concat();
        Chunk::decode_against([&[FORMAT][..], &part.repeat(times)].concat().into(), &base)
    };
    assert_eq!(copies(0, 1000, 1).as_ref(), Ok(&base));
    assert!(matches!(copies(0, 1000, 100_000), Err(ChunkError::TooLong { bytes }) if bytes < 2 * MAX_CHUNK_BYTES));
    for (first, count) in [(0, 0), (0, 1001), (1000, 1), (u32::MAX, u32::MAX)] {
        assert!(matches!(copies(first, count, 1), Err(ChunkError::Malformed(_))), "{count} from {first}");
    }
}
