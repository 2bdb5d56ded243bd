//! No accident with the file of a keyring has a value written in the clear, or shows a secret.

use super::inheriting::inherited;
use super::*;
use crate::TextError;
use std::fs;
use std::path::PathBuf;
use synod_folders::{CLIENT_KEY, FileError, KEYRING_FILE};
use tempfile::TempDir;

/// The folder of a client, as far as a keyring needs it.
fn folder() -> (TempDir, KeyringFile, PathBuf) {
    let folder = tempfile::tempdir().unwrap();
    synod_folders::write_key(&folder.path().join(CLIENT_KEY), "a test", &[2; 32].into()).unwrap();
    let file = KeyringFile::in_folder(folder.path());
    let path = folder.path().join(KEYRING_FILE);
    (folder, file, path)
}

fn write(file: &KeyringFile, memory: Memory) {
    let replace = |old: &mut Memory| {
        *old = memory;
        Ok::<(), FileError>(())
    };
    file.change(replace).unwrap();
}

#[tokio::test]
async fn a_running_program_takes_an_owner_up_and_never_forgets_its_prefix() {
    let [owner, reader] = [1, 2].map(Party::new);
    let replicas = Replicas::default();
    replicas.take(&owner.declare("s/", &RecoveryKey::generate(), &[&reader]));
    let (_folder, file, path) = folder();
    let follower = Follower::new(file.clone(), reader.identity.clone(), file.read().unwrap());
    assert!(replicas.tell(&follower).await.keyring.writer_of(b"s/k").is_err());

    write(&file, trusting(&owner));
    let writer = replicas.tell(&follower).await.keyring.writer_of(b"s/k").unwrap();
    assert!(writer.is_some() && file.read().unwrap().declaration(b"s/").is_some());

    fs::write(&path, "damaged").unwrap();
    assert_eq!(replicas.tell(&follower).await.keyring.writer_of(b"s/k"), Ok(writer));
    assert!(!follower.is_file_usable() && file.read().is_err());
    assert!(file.save(&follower.known().memory).is_err(), "a file that may have secrets was replaced");

    fs::remove_file(&path).unwrap();
    assert_eq!(replicas.tell(&follower).await.keyring.writer_of(b"s/k"), Ok(writer));
    assert!(file.read().unwrap_err().to_string().contains("keyring trust"));
}

#[test]
fn the_file_keeps_the_later_of_two_declarations_in_whichever_order_they_are_saved() {
    let owner = Party::new(1);
    let first = owner.declare("s/", &RecoveryKey::generate(), &[]);
    let rotated = owner.amend(&first, Draft::rotate);
    for order in [[&first, &rotated], [&rotated, &first]] {
        let (_folder, file, _) = folder();
        for declaration in order {
            let mut learnt = Memory::default();
            learnt.insist_on(declaration.clone());
            file.save(&learnt).unwrap();
        }
        assert_eq!(file.read().unwrap().declaration(b"s/"), Some(&rotated));
    }
}

#[test]
fn a_keyring_of_release_1_1_0_that_lacks_a_demanded_secret_is_refused() {
    let (folder, file, _) = folder();
    let newest = inherited();
    write(&file, Memory { inherited: newest.clone(), ..Memory::default() });
    let key = folder.path().join(CLIENT_KEY);
    let demand = format!("encrypts {}\n", newest.generations()[0].id());
    fs::write(&key, fs::read_to_string(&key).unwrap() + &demand).unwrap();
    assert!(file.read().is_ok());

    write(&file, Memory { inherited: inherited(), ..Memory::default() });
    assert!(file.read().unwrap_err().to_string().contains("has encrypted before"));
}

#[test]
fn a_damaged_text_is_refused_and_its_error_shows_no_secret() {
    let owner = Party::new(1);
    let key = RecoveryKey::generate();
    let mut memory = Memory { inherited: inherited(), own: Some(owner.found(&key)), ..trusting(&Party::new(2)) };
    memory.insist_on(owner.declare("t/", &key, &[]));
    memory.kept = Some(key.clone());
    memory.unsplit = Some(RecoveryKey::generate());
    let text = memory.to_text();
    assert_eq!(Memory::parse(&text.replace('\n', "\r\n")).unwrap().to_text(), text);

    let secret = hex::encode(memory.inherited.generations()[0].secret.as_ref().unwrap().as_bytes());
    let recovery_secret = hex::encode(&key.0[..]);
    for length in 0..text.trim_end().len() {
        let error = Memory::parse(&text[..length]).unwrap_err().to_string();
        assert!(!error.contains(&secret[..16]) && !error.contains(&recovery_secret[..16]), "{error}");
    }
    let zeros = "0".repeat(64);
    let damages = [
        ("\"s/\"", "\"b/\"", TextError::Checksum),
        ("true", "false", TextError::Checksum),
        (&recovery_secret, &zeros, TextError::Checksum),
        (&secret, &zeros, TextError::Damaged("secret")),
        ("format = 2", "format = 3", TextError::OtherFormat),
    ];
    for (old, new, error) in damages {
        assert_eq!(Memory::parse(&text.replace(old, new)).unwrap_err(), error);
    }
}
