//! An excerpt has all that it names, costs little more than that, and notices whatever is left out.
#![allow(clippy::unwrap_used)]

use super::*;
use crate::fixture::{nested, scattered};
use crate::{MAX_CHUNK_BYTES, MerkleMap, Snapshot};

/// The keys that begin with `k` refer to the keys that are their values.
fn excerpt() -> Excerpt {
    Excerpt::new([(b"k".to_vec(), b"l".to_vec())], |_, value| Some(value.clone()))
}

/// A log with `length` values of 1,000 bytes, of which 600 are current.
fn with_history(length: u32) -> Snapshot {
    let position = |number: u32| [&b"v"[..], &number.to_be_bytes()].concat();
    let mut map = MerkleMap::new();
    for number in 0..length {
        map.insert(&position(number), &[number.to_le_bytes()[0]; 1000]).unwrap();
    }
    for number in 0..600_u32 {
        let key = [&b"k"[..], &number.to_le_bytes()].concat();
        map.insert(&key, &position(number * (length / 600))).unwrap();
    }
    map.seal()
}

fn prove(state: &Snapshot, wanted: &Wanted) -> Chunk {
    match wanted {
        Wanted::Range { from, to } => state.prove_range(from, to.as_deref(), 8 << 10).unwrap(),
        Wanted::Values(keys) => state.prove_values(keys, 64 << 10),
    }
}

/// The number of entries of the excerpt, and the bytes of their chunks.
fn fetch(state: &Snapshot) -> (usize, usize) {
    let mut remainder = excerpt().remainder();
    let mut entries = 0;
    let mut bytes = 0;
    while let Some(wanted) = remainder.wanted() {
        let encoded = prove(state, &wanted).encode();
        bytes += encoded.len();
        let proved = wanted.verify(&Chunk::decode(encoded).unwrap(), &state.root()).unwrap();
        for (key, value) in proved.entries() {
            assert_eq!(state.get(key), Some(value));
        }
        entries += proved.entries().len();
        remainder.advance(&proved);
    }
    (entries, bytes)
}

#[test]
fn ten_times_the_history_does_not_double_the_size() {
    let (young_entries, young_bytes) = fetch(&with_history(3000));
    let (old_entries, old_bytes) = fetch(&with_history(30_000));
    assert_eq!((young_entries, old_entries), (1200, 1200));
    assert!(old_bytes < 2 * young_bytes, "{young_bytes} and {old_bytes}");
}

#[test]
fn a_value_that_is_missing_changed_or_not_wanted_is_refused() {
    let state = with_history(600);
    let keys: Vec<Bytes> = state.range(b"v", None).take(4).map(|(key, _)| Bytes::copy_from_slice(key)).collect();
    let verdict = |chunk: Chunk| Wanted::Values(keys[..3].to_vec()).verify(&chunk, &state.root()).map(drop);
    let chosen = |indices: &[usize]| {
        let chosen: Vec<Bytes> = indices.iter().map(|index| keys[*index].clone()).collect();
        state.prove_values(&chosen, usize::MAX)
    };
    assert_eq!(verdict(chosen(&[0, 1, 2])), Ok(()));
    assert_eq!(verdict(chosen(&[0])), Ok(()));
    assert_eq!(verdict(chosen(&[])), Err(ChunkError::Incomplete));
    for wrong in [&[0, 2][..], &[1, 2], &[0, 1, 2, 3]] {
        assert_eq!(verdict(chosen(wrong)), Err(ChunkError::Needless), "{wrong:?}");
    }
    assert!(verdict(state.prove_digest(&keys[0]).unwrap()).is_err());

    let mut other = state.to_map();
    other.insert(&keys[0], b"forged").unwrap();
    assert_eq!(verdict(other.seal().prove_values(&keys[..3], usize::MAX)), Err(ChunkError::WrongRoot));
}

#[test]
fn a_range_that_goes_beyond_its_end_is_refused() {
    let state = with_history(600);
    let wanted = excerpt().remainder().wanted().unwrap();
    assert_eq!(wanted.verify(&state.chunk(b"k", usize::MAX), &state.root()).map(drop), Err(ChunkError::Needless));
}

#[test]
fn any_keys_get_a_bounded_proof() {
    for map in [scattered(500), nested(1000)] {
        let state = map.seal();
        let all: Vec<Bytes> = state.range(&[], None).map(|(key, _)| Bytes::copy_from_slice(key)).collect();
        for step in [1, 2, 7, 499] {
            let mut keys: Vec<Bytes> = all.iter().rev().step_by(step).cloned().collect();
            // Keys in the wrong order get a proof of the first one.
            assert_eq!(state.prove_values(&keys, usize::MAX).verify_values(&state.root(), &keys).unwrap().len(), 1);
            keys.reverse();
            let chunk = state.prove_values(&keys, usize::MAX);
            assert!(chunk.encode().len() <= MAX_CHUNK_BYTES);
            assert!(chunk.verify_values(&state.root(), &keys).unwrap().len() > 1);
        }
    }
}
