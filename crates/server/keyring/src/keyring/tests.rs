//! Only the right key with the right secret gives a value back, and copies of a keyring merge in any order.
#![allow(clippy::unwrap_used)]

use super::*;
use crate::{MAX_OVERHEAD_BYTES, TextError};

fn keyring(prefixes: &[&str]) -> Keyring {
    let mut keyring = Keyring::default();
    for prefix in prefixes {
        keyring.add(prefix, true).unwrap();
    }
    keyring
}

fn encrypted(keyring: &Keyring, key: &str, value: &[u8]) -> Bytes {
    keyring.encrypt(key.as_bytes(), Bytes::copy_from_slice(value)).unwrap()
}

#[test]
fn values_of_every_length_come_back_and_show_only_their_blocks() {
    let keyring = keyring(&["a/"]);
    for length in 1..100 {
        for byte in [0, 0x80, b'x'] {
            let value = vec![byte; length];
            let stored = encrypted(&keyring, "a/k", &value);
            assert_eq!(stored.len(), MAX_OVERHEAD_BYTES + length / 32 * 32);
            assert_eq!(keyring.decrypt(b"a/k", &stored).unwrap(), value);
            assert_ne!(stored, encrypted(&keyring, "a/k", &value), "equal values look equal");
        }
    }
}

#[test]
fn empty_values_and_other_keys_stay_as_they_are() {
    let keyring = keyring(&["a/"]);
    assert_eq!(encrypted(&keyring, "a/k", b""), "");
    assert_eq!(encrypted(&keyring, "a", b"open"), "open");
    assert_eq!(keyring.examine(b"a/k", b""), Ok(Stored::Exempt));
    assert_eq!(keyring.examine(b"a/k", b"open"), Ok(Stored::Plain));
    assert_eq!(keyring.examine(b"b", &encrypted(&keyring, "a/k", b"v")), Ok(Stored::Exempt));
}

#[test]
fn a_value_that_was_changed_cut_off_or_moved_is_unreadable() {
    let keyring = keyring(&["a/"]);
    let stored = encrypted(&keyring, "a/k", b"value");
    assert_eq!(keyring.examine(b"a/other", &stored), Err(Unreadable::NotAuthentic));
    // Without its marker it counts as a plain value, which any writer could have written as well.
    for position in 6..stored.len() {
        let mut changed = stored.to_vec();
        changed[position] ^= 1;
        assert!(keyring.examine(b"a/k", &changed).is_err(), "{position}");
        assert!(keyring.examine(b"a/k", &stored[..position]).is_err(), "{position}");
    }
}

#[test]
fn the_secret_of_one_prefix_makes_no_value_for_another() {
    let keyring = keyring(&["a/", "b/"]);
    let own = &keyring.generations[0];
    let forged = own.secret.as_ref().unwrap().encrypt(own.short_id(), b"b/k", b"value");
    assert_eq!(keyring.examine(b"b/k", &forged), Err(Unreadable::UnknownSecret));
}

#[test]
fn the_longest_active_prefix_encrypts() {
    let mut keyring = keyring(&["a/b/", "", "a/"]);
    keyring.add("a/b/c/", false).unwrap();
    let writer = |key: &str| keyring.writer_of(key.as_bytes()).unwrap().prefix.clone();
    assert_eq!(["a/b/c/d", "a/b/x", "a/c", "z"].map(writer), ["a/b/", "a/b/", "a/", ""]);
}

#[test]
fn a_range_is_covered_if_any_of_its_keys_is() {
    let keyring = keyring(&["m/"]);
    let covers = |from: &str, to: Option<&str>| keyring.covers_any(from.as_bytes(), to.map(str::as_bytes));
    assert!(covers("a", None) && covers("a", Some("m/a")) && covers("m/x", Some("m/y")) && covers("m/x", None));
    assert!(!covers("a", Some("m/")) && !covers("m0", None) && !covers("m/y", Some("m/x")));
}

#[test]
fn a_new_generation_reads_at_once_and_writes_only_when_it_is_active() {
    let mut first = keyring(&["a/"]);
    let old = encrypted(&first, "a/k", b"old");
    let mut second = first.clone();
    first.rotate("a/").unwrap();
    assert!(second.decrypt(b"a/k", &encrypted(&first, "a/k", b"still old")).is_ok());

    let before = second.clone();
    second.merge(&first).unwrap();
    first.activate();
    let new = encrypted(&first, "a/k", b"new");
    assert_eq!(before.decrypt(b"a/k", &new), Err(Unreadable::UnknownSecret));
    assert_eq!(second.decrypt(b"a/k", &new).unwrap(), "new");
    assert_eq!(first.examine(b"a/k", &old), Ok(Stored::Decrypted { value: "old".into(), is_current: false }));

    // An old copy takes nothing away.
    let text = first.to_text();
    first.merge(&before).unwrap();
    first.merge(&second).unwrap();
    assert_eq!(first.to_text(), text);
}

#[test]
fn copies_that_were_rotated_apart_agree_after_a_merge() {
    let mut first = keyring(&["a/"]);
    let mut second = first.clone();
    first.rotate("a/").unwrap();
    second.rotate("a/").unwrap();
    first.merge(&second).unwrap();
    second.merge(&first).unwrap();
    assert_eq!(first.to_text(), second.to_text());
}

#[test]
fn a_restricted_copy_refuses_to_write_the_other_prefixes() {
    let whole = keyring(&["a/", "b/"]);
    let mut copy = Keyring::parse(&whole.restricted_to(&["a/".to_owned()]).unwrap().to_text()).unwrap();
    assert_eq!(copy.fingerprint(), whole.fingerprint());
    assert_eq!(copy.decrypt(b"a/k", &encrypted(&whole, "a/k", b"v")).unwrap(), "v");
    assert_eq!(copy.decrypt(b"b/k", &encrypted(&whole, "b/k", b"v")), Err(Unreadable::Withheld));
    assert_eq!(copy.encrypt(b"b/k", "v".into()), Err(NoSecret));
    copy.merge(&whole).unwrap();
    assert!(copy.is_whole());
}

#[test]
fn a_damaged_text_is_refused_and_its_error_shows_no_secret() {
    let keyring = keyring(&["a/", "quote\" and \t tab"]);
    let text = keyring.to_text();
    assert_eq!(Keyring::parse(&text.replace('\n', "\r\n")).unwrap().prefixes().len(), 2);
    let secret = hex::encode(keyring.generations[0].secret.as_ref().unwrap().as_bytes());
    for length in 0..text.trim_end().len() {
        let error = Keyring::parse(&text[..length]).unwrap_err();
        assert!(!error.to_string().contains(&secret[..16]), "{error}");
    }
    for (old, new) in [("\"a/\"", "\"b/\""), ("true", "false")] {
        assert_eq!(Keyring::parse(&text.replace(old, new)).unwrap_err(), TextError::Damaged("checksum"));
    }
    assert_eq!(Keyring::parse(&text.replace(&secret, &"0".repeat(64))).unwrap_err(), TextError::Damaged("secret"));
    assert_eq!(Keyring::parse(&text.replace("format = 1", "format = 2")).unwrap_err(), TextError::OtherFormat);
}

#[test]
fn the_bisection_finds_what_a_search_of_all_generations_finds() {
    let words = ["", "a", "aa", "aab", "ab", "abb", "b", "ba", "c"];
    for subset in 0..1_u32 << words.len() {
        let mut keyring = Keyring::default();
        for (_, prefix) in words.iter().enumerate().filter(|(bit, _)| subset >> bit & 1 == 1) {
            keyring.add(prefix, true).unwrap();
            keyring.rotate(prefix).unwrap();
        }
        for key in words.iter().chain(&["0", "aaa", "aac", "aba", "ac", "bb", "d"]).map(|key| key.as_bytes()) {
            let expected = keyring.generations().iter().rev().filter(|it| it.covers(key));
            let found = keyring.generations_of(key);
            assert!(found.map(Generation::place).eq(expected.map(Generation::place)), "{key:?} in {keyring:?}");
        }
    }
}
