//! No accident with the file has a value written in the clear.
#![allow(clippy::unwrap_used)]

use super::*;
use synod_folders::genesis::{self, DevOptions};

#[test]
fn a_running_program_takes_a_keyring_up_at_once_and_never_forgets_it() {
    let site = tempfile::tempdir().unwrap();
    let made = genesis::dev(&site.path().join("cluster"), &DevOptions::local(4, 1, 7000, 7100).unwrap()).unwrap();
    let path = made.client.join(KEYRING_FILE);
    let watched = WatchedKeyring::open(&ClientFolder::open(&made.client).unwrap()).unwrap();
    assert!(!watched.current().unwrap().covers(b"a/k"));

    let mut keyring = Keyring::default();
    keyring.add("a/", true).unwrap();
    KeyringFile::lock(&made.client).unwrap().write(&keyring).unwrap();
    assert!(watched.current().unwrap().covers(b"a/k"));

    fs::write(&path, "damaged").unwrap();
    assert!(watched.current().is_none() && watched.known().covers(b"a/k"));
    assert!(Keyring::of(&ClientFolder::open(&made.client).unwrap()).is_err());

    fs::remove_file(&path).unwrap();
    assert!(watched.current().unwrap().covers(b"a/k"));
    assert!(ClientFolder::open(&made.client).err().unwrap().to_string().contains("keyring recover"));

    let mut other = Keyring::default();
    other.add("b/", true).unwrap();
    KeyringFile::lock(&made.client).unwrap().write(&other).unwrap();
    assert_eq!(watched.current().unwrap().prefixes(), ["a/", "b/"]);
    let key = fs::read_to_string(made.client.join(CLIENT_KEY)).unwrap();
    assert_eq!(key.matches("needs keyring.toml").count(), 1);
}

#[test]
fn a_program_does_not_start_with_a_keyring_that_encrypts_less_than_the_last_one() {
    let site = tempfile::tempdir().unwrap();
    let made = genesis::dev(&site.path().join("cluster"), &DevOptions::local(4, 1, 7000, 7100).unwrap()).unwrap();
    let start = || Keyring::of(&ClientFolder::open(&made.client).unwrap()).map(drop).map_err(|why| why.to_string());
    let mut older = Keyring::default();
    older.add("a/", true).unwrap();
    synod_folders::write_secret_text(&made.client.join(KEYRING_FILE), &older.to_text()).unwrap();
    assert!(start().unwrap_err().contains("keyring import"), "a keyring that was copied by hand is used");

    let mut inactive = older.clone();
    inactive.add("b/", false).unwrap();
    let mut newest = inactive.clone();
    newest.activate();
    let file = KeyringFile::lock(&made.client).unwrap();
    file.write(&newest).unwrap();
    assert_eq!(start(), Ok(()));
    for keyring in [older, inactive] {
        file.write(&keyring).unwrap();
        assert!(start().unwrap_err().contains("has encrypted before"));
    }
}

#[test]
fn a_copy_from_before_a_rotation_does_not_bring_the_replaced_secret_back() {
    let site = tempfile::tempdir().unwrap();
    let made = genesis::dev(&site.path().join("cluster"), &DevOptions::local(4, 1, 7000, 7100).unwrap()).unwrap();
    let mut stolen = Keyring::default();
    stolen.add("a/", true).unwrap();
    let mut rotated = stolen.clone();
    rotated.rotate("a/").unwrap();
    rotated.activate();

    let file = KeyringFile::lock(&made.client).unwrap();
    file.write(&rotated).unwrap();
    file.write(&stolen).unwrap();
    let refusal = Keyring::of(&ClientFolder::open(&made.client).unwrap()).unwrap_err().to_string();
    assert!(refusal.contains(&rotated.generations()[1].id()), "{refusal}");
}

#[test]
fn a_running_program_notices_a_keyring_that_has_come_and_gone_between_two_calls() {
    let site = tempfile::tempdir().unwrap();
    let made = genesis::dev(&site.path().join("cluster"), &DevOptions::local(4, 1, 7000, 7100).unwrap()).unwrap();
    let watched = WatchedKeyring::open(&ClientFolder::open(&made.client).unwrap()).unwrap();
    assert!(watched.current().is_some());

    let mut keyring = Keyring::default();
    keyring.add("a/", true).unwrap();
    let file = KeyringFile::lock(&made.client).unwrap();
    file.write(&keyring).unwrap();
    fs::remove_file(made.client.join(KEYRING_FILE)).unwrap();
    assert!(watched.current().is_none());

    file.write(&keyring).unwrap();
    assert!(watched.current().unwrap().covers(b"a/k"));
}
