//! No accident with the file of a keyring has a value written in the clear, or shows a secret.

use super::inheriting::{generation, inherited, inherited_of};
use super::*;
use crate::{Distrust, InheritedGeneration, NoSecret, TextError};
use std::fs::{self, Permissions};
use std::os::unix::fs::PermissionsExt;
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

/// A memory with nothing but this declaration.
fn holding(declaration: &Declaration) -> Memory {
    let mut memory = Memory::default();
    memory.insist_on(declaration.clone());
    memory
}

#[tokio::test]
async fn earlier_copies_of_the_file_and_of_the_store_do_not_bring_a_retired_secret_back_to_a_running_program() {
    let [owner, reader] = [1, 2].map(Party::new);
    let first = owner.declare("s/", &RecoveryKey::generate(), &[&reader]);
    let rotated = owner.amend(&first, Draft::rotate);
    let (_folder, file, _) = folder();
    let follower = Follower::new(file.clone(), reader.identity.clone(), holding(&rotated));
    let replicas = Replicas::default();
    replicas.take(&first);
    write(&file, holding(&first));
    assert_eq!(replicas.tell(&follower).await.keyring.writer_of(b"s/k"), Err(NoSecret::NotTaken));
}

#[test]
fn the_file_keeps_a_rotation_that_a_declaration_with_a_higher_number_lacks() {
    let owner = Party::new(1);
    let first = owner.declare("s/", &RecoveryKey::generate(), &[]);
    let rotated = owner.amend(&first, Draft::rotate);
    let forgetful = Draft::following(&first, &owner.identity).unwrap().sign(&owner.signer(), 1000).unwrap();
    let (_folder, file, _) = folder();
    write(&file, holding(&rotated));
    file.save(&holding(&forgetful)).unwrap();
    assert_eq!(file.read().unwrap().declaration(b"s/"), Some(&rotated));
}

#[test]
fn a_file_that_learns_of_an_heir_no_longer_waits_for_the_stolen_owner() {
    let [stolen, reader, heir] = [1, 2, 3].map(Party::new);
    let key = RecoveryKey::generate();
    let recovered = heir.recover(&stolen.declare("s/", &key, &[&reader]), &key, &[&reader]);
    let (_folder, file, _) = folder();
    write(&file, trusting(&stolen));
    file.save(&holding(&recovered)).unwrap();
    let founded_anew = stolen.declare("t/", &RecoveryKey::generate(), &[&reader]);
    assert_eq!(file.read().unwrap().examine(&founded_anew, &reader.identity), Err(Distrust::Stranger));
}

#[test]
fn a_demanded_secret_encrypts_although_an_earlier_copy_of_the_file_has_it_inactive() {
    let (folder, file, _) = folder();
    let replaced = generation("s/", 1);
    let newest = InheritedGeneration { is_active: false, ..generation("s/", 2) };
    write(&file, Memory { inherited: inherited_of(&[&replaced, &newest]), ..Memory::default() });
    let key = folder.path().join(CLIENT_KEY);
    let demand = format!("encrypts {}\n", newest.id());
    fs::write(&key, fs::read_to_string(&key).unwrap() + &demand).unwrap();
    let keyring = Keyring::of_inherited(&file.read().unwrap().inherited);
    assert_eq!(keyring.writer_of(b"s/k"), Ok(Some(newest.id())));
}

#[test]
fn the_keyring_has_the_readers_of_the_clients_key_whatever_an_interrupted_command_has_left() {
    for mode in [0o600, 0o640] {
        let (folder, file, path) = folder();
        let key = folder.path().join(CLIENT_KEY);
        fs::set_permissions(&key, Permissions::from_mode(mode)).unwrap();
        let left = path.with_extension("next");
        fs::write(&left, "").unwrap();
        fs::set_permissions(&left, Permissions::from_mode(0o644)).unwrap();
        write(&file, trusting(&Party::new(1)));
        let modes = [path, key].map(|path| fs::metadata(path).unwrap().permissions().mode() & 0o777);
        assert_eq!(modes, [mode; 2]);
    }
}

#[test]
fn the_checksum_covers_every_owner_declaration_and_recovery_key() {
    let owner = Party::new(1);
    let key = RecoveryKey::generate();
    let mut memory = Memory { own: Some(owner.found(&key)), unsplit: Some(key.clone()), ..trusting(&Party::new(2)) };
    memory.insist_on(owner.declare("s/", &key, &[]));
    let changed = [
        Memory { own: None, ..memory.clone() },
        Memory { unsplit: Some(RecoveryKey::generate()), ..memory.clone() },
        Memory { awaited: trusting(&Party::new(3)).awaited, ..memory.clone() },
        Memory { declarations: holding(&owner.declare("t/", &key, &[])).declarations, ..memory.clone() },
    ];
    for other in changed {
        assert_ne!(other.checksum(), memory.checksum(), "{other:?}");
    }
}

#[test]
fn a_file_with_a_declaration_that_its_owner_has_not_signed_is_refused() {
    let [owner, thief] = [1, 2].map(Party::new);
    let forged = owner.declare("s/", &RecoveryKey::generate(), &[]).terms.sign(&thief.signer());
    assert_eq!(Memory::parse(&holding(&forged).to_text()).unwrap_err(), TextError::Damaged("signed"));
}
