//! Only the right key with the right secret gives a value back.

use super::*;
use crate::draft::secrets_for;
use crate::{MAX_OVERHEAD_BYTES, NoSecret, Stored, Unreadable};
use synod_etcd::encryption::entries_covering;

fn keyring(prefixes: &[&'static str]) -> Keyring {
    let owner = Party::new(1);
    let key = RecoveryKey::generate();
    let declarations: Vec<Declaration> = prefixes.iter().map(|prefix| owner.declare(prefix, &key, &[])).collect();
    keyring_of(&owner, &declarations.iter().collect::<Vec<_>>())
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
    // Without its marker it counts as a plain value, as those do that are older than the declaration.
    for position in 6..stored.len() {
        let mut changed = stored.to_vec();
        changed[position] ^= 1;
        assert!(keyring.examine(b"a/k", &changed).is_err(), "{position}");
        assert!(keyring.examine(b"a/k", &stored[..position]).is_err(), "{position}");
    }
}

#[test]
fn the_secret_of_one_prefix_makes_no_value_for_another() {
    let owner = Party::new(1);
    let key = RecoveryKey::generate();
    let [first, second] = ["a/", "b/"].map(|prefix| owner.declare(prefix, &key, &[]));
    let forged = secrets_for(&first, &owner.identity).unwrap()[0].encrypt(b"b/k", b"value");
    assert_eq!(keyring_of(&owner, &[&first, &second]).examine(b"b/k", &forged), Err(Unreadable::UnknownSecret));
}

#[test]
fn the_longest_prefix_encrypts_and_a_reader_of_a_shorter_one_cannot_write_there() {
    let [owner, reader] = [1, 2].map(Party::new);
    let key = RecoveryKey::generate();
    let outer = owner.declare("a/", &key, &[&reader]);
    let inner = owner.declare("a/b/", &key, &[]);
    let own = keyring_of(&owner, &[&outer, &inner]);
    assert_eq!(own.writer_of(b"a/b/c"), Ok(Some(inner.terms.accepted[0])));
    assert_eq!(own.writer_of(b"a/c"), Ok(Some(outer.terms.accepted[0])));

    let other = keyring_of(&reader, &[&outer, &inner]);
    assert!(matches!(other.writer_of(b"a/b/c"), Err(NoSecret::NotAdmitted { .. })));
    assert!(matches!(other.decrypt(b"a/b/c", &encrypted(&own, "a/b/c", b"v")), Err(Unreadable::Withheld(_))));
}

#[test]
fn a_range_is_covered_if_any_of_its_keys_is() {
    let keyring = keyring(&["m/"]);
    let covers = |from: &str, to: Option<&str>| keyring.covers_any(from.as_bytes(), to.map(str::as_bytes));
    assert!(covers("a", None) && covers("a", Some("m/a")) && covers("m/x", Some("m/y")) && covers("m/x", None));
    assert!(!covers("a", Some("m/")) && !covers("m0", None) && !covers("m/y", Some("m/x")));
}

#[test]
fn the_bisection_finds_what_a_search_of_all_prefixes_finds() {
    let words = ["", "a", "aa", "aab", "ab", "abb", "b", "ba", "c"];
    for subset in 0..1_u32 << words.len() {
        let chosen = words.iter().enumerate().filter(|(bit, _)| subset >> bit & 1 == 1);
        let prefixes: Vec<&[u8]> = chosen.map(|(_, word)| word.as_bytes()).collect();
        for key in words.iter().chain(&["0", "aaa", "aac", "aba", "ac", "bb", "d"]).map(|key| key.as_bytes()) {
            let last_up_to = |bound: &[u8]| prefixes.iter().rfind(|it| **it <= bound).map(|it| (*it, *it));
            let expected = prefixes.iter().rev().copied().filter(|prefix| key.starts_with(prefix));
            assert!(entries_covering(key, last_up_to).eq(expected), "{key:?} in {prefixes:?}");
        }
    }
}

#[test]
fn a_box_opens_only_for_its_reader_its_prefix_and_its_purpose() {
    use crate::boxes::{Purpose, open, seal};
    let key = RecoveryKey::generate();
    let sealed = seal(&key.public(), Purpose::Recovery, b"a/", &[7; 32]).unwrap();
    assert_eq!(open(&key.0, Purpose::Recovery, b"a/", &sealed).as_deref(), Some(&[7; 32]));
    assert!(open(&key.0, Purpose::Recovery, b"b/", &sealed).is_none());
    assert!(open(&key.0, Purpose::Reading, b"a/", &sealed).is_none());
    assert!(open(&RecoveryKey::generate().0, Purpose::Recovery, b"a/", &sealed).is_none());

    // Everybody could open a box for a point of small order, such as the neutral one.
    let mut neutral = [0; 32];
    neutral[0] = 1;
    assert!(seal(&neutral, Purpose::Reading, b"a/", &[7; 32]).is_none());
}

#[test]
fn a_rule_that_has_ended_leaves_its_keys_to_the_shorter_prefix_and_hides_no_later_one() {
    let owner = Party::new(1);
    let key = RecoveryKey::generate();
    let outer = owner.declare("s/", &key, &[]);
    let replicas = Replicas::default();
    replicas.take(&outer);
    for prefix in ["a/", "s/inner/"] {
        replicas.take(&owner.declare(prefix, &key, &[]));
        replicas.end(prefix);
    }
    let mut memory = Memory::default();
    memory.insist_on(outer.clone());
    let keyring = Keyring::new(&memory, &owner.identity, &replicas.rules());
    assert_eq!(keyring.writer_of(b"s/inner/k"), Ok(Some(outer.terms.accepted[0])));
    assert_eq!(keyring.examine(b"s/inner/k", b"open"), Ok(Stored::Plain));
    assert!(keyring.has_secrets_for(b"s/inner/k"));
    assert!(keyring.covers_any(b"a", None) && !keyring.covers_any(b"a", Some(b"b")));
}

#[test]
fn a_value_with_the_secret_of_a_shorter_prefix_is_read_and_needs_a_rewrite() {
    let owner = Party::new(1);
    let key = RecoveryKey::generate();
    let [outer, inner] = ["a/", "a/b/"].map(|prefix| owner.declare(prefix, &key, &[]));
    let stored = encrypted(&keyring_of(&owner, &[&outer]), "a/b/k", b"v");
    let keyring = keyring_of(&owner, &[&outer, &inner]);
    assert_eq!(keyring.examine(b"a/b/k", &stored), Ok(Stored::Decrypted { value: "v".into(), is_current: false }));
    assert!(!keyring.lacks_secret_of(b"a/b/k", &stored));
}
