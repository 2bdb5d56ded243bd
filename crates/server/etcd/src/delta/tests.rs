//! The encoder is a replicated rule. **Never change these vectors or this digest**, because old logs need them.
#![allow(clippy::unwrap_used)]

use super::*;
use alloc::borrow::ToOwned;
use alloc::string::ToString;
use synod_kernel::Digest;
use synod_testkit::chooser::{Chooser, Seeded};

const TEXT: &str = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789-_";

/// A value of few or of many different bytes, and a successor with some edits.
fn pair(seed: u64) -> (Vec<u8>, Vec<u8>) {
    let mut dice = Seeded::new(seed);
    let mut below = |count| dice.choose("delta", count);
    let letters = [1, 2, 4, 256][below(4)];
    let longest = [40, 300, 3000, 20_000][below(4)];
    let value: Vec<u8> = (0..below(longest)).map(|_| u8::try_from(below(letters)).unwrap()).collect();
    let mut successor = value.clone();
    for _ in 0..below(8) {
        let from = below(successor.len() + 1);
        let to = (from + below(40)).min(successor.len());
        let new: Vec<u8> =
            (0..[0, to - from, below(40)][below(3)]).map(|_| u8::try_from(below(256)).unwrap()).collect();
        successor.splice(from..to, new);
        if below(10) == 0 {
            successor.rotate_left(from);
        }
    }
    (value, successor)
}

#[test]
fn small_edits_have_these_deltas() {
    let longer = [&TEXT[..20], "###", &TEXT[20..]].concat();
    let vectors = [
        // Nothing has changed.
        (TEXT.to_owned(), TEXT.to_owned(), "40 00 0040 00 6371ee9d"),
        // Two bytes are overwritten.
        ([&TEXT[..30], "!?", &TEXT[32..]].concat(), TEXT.to_owned(), "40 00 001e 02213f 2020 00 8eae5320"),
        // The successor has an insertion.
        (TEXT.to_owned(), longer.clone(), "40 00 0014 00 172c 00 6371ee9d"),
        // The successor has lost three bytes.
        (longer, TEXT.to_owned(), "43 00 0014 03232323 142c 00 ba2ad6a8"),
        // Two halves have changed places.
        ([&TEXT[32..], &TEXT[..32]].concat(), TEXT.to_owned(), "40 00 2020 00 0020 00 d0fedd29"),
        // Both ends are new.
        (["<", TEXT, ">"].concat(), TEXT.to_owned(), "42 013c 0040 013e 6fad645a"),
    ];
    for (value, successor, expected) in vectors {
        let delta = encode(value.as_bytes(), successor.as_bytes()).unwrap();
        assert_eq!(hex::encode(delta), expected.replace(' ', ""), "{value} before {successor}");
    }
}

#[test]
fn random_edits_have_deltas_with_this_digest_which_give_their_values() {
    let mut digest = Digest::ZERO;
    let mut deltas = 0;
    for seed in 0..2000 {
        let (value, successor) = pair(seed);
        let delta = encode(&value, &successor);
        if let Some(delta) = &delta {
            assert!(delta.len() <= (value.len() / 2).min(MAX_DELTA_BYTES), "seed {seed}");
            assert_eq!(decode(delta, &successor).as_ref(), Ok(&value), "seed {seed}");
            assert_eq!(value_length(delta), Ok(value.len()), "seed {seed}");
            deltas += 1;
        }
        digest = Digest::of_parts("synod pinned deltas", &[digest.as_bytes(), &delta.unwrap_or_default()]);
    }
    assert!((1000..1900).contains(&deltas), "{deltas}");
    assert_eq!(digest.to_string(), "ea0c7bba");
}

#[test]
fn a_value_stays_whole_if_it_is_short_or_has_changed_much() {
    let mut dice = Seeded::new(1);
    let mut noise =
        |bytes| -> Vec<u8> { (0..bytes).map(|_| u8::try_from(dice.choose("noise", 256)).unwrap()).collect() };
    let value = noise(100_000);
    let with_new_start = |start: Vec<u8>| [&start[..], &value[start.len()..]].concat();
    assert_eq!(encode(&value[..15], &value[..15]), None);
    assert_eq!(encode(&value, &[]), None);
    assert_eq!(encode(&value[..200], &with_new_start(noise(100))), None);
    assert_eq!(encode(&value, &with_new_start(noise(MAX_DELTA_BYTES))), None);
    assert!(encode(&value, &with_new_start(noise(MAX_DELTA_BYTES - 20))).is_some());
}

#[test]
fn a_damaged_delta_or_another_successor_gives_an_error_and_never_another_value() {
    let mut refused = 0;
    for (value, successor) in (0..150).map(pair) {
        let Some(delta) = encode(&value, &successor) else { continue };
        let mut check = |delta: &[u8], successor: &[u8]| match decode(delta, successor) {
            // A value of one letter can be copied from many places.
            Ok(decoded) => assert_eq!(decoded, value),
            Err(_) => refused += 1,
        };
        for at in 0..delta.len() {
            check(&delta[..at], &successor);
            for bit in 0..8 {
                let mut flipped = delta.clone();
                flipped[at] ^= 1 << bit;
                check(&flipped, &successor);
            }
        }
        let mut other = successor.clone();
        other[successor.len() / 2] ^= 1;
        check(&delta, &other);
        check(&delta, &successor[1..]);
    }
    assert!(refused > 10_000, "{refused}");
}
