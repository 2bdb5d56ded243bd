//! No share is lost or overwritten, and a folder keeps no recovery key that has shares.
#![allow(clippy::unwrap_used)]

use super::*;
use crate::keyring::tests::Party;
use tempfile::TempDir;

/// The folder of an owner, as far as a keyring needs it.
fn owner_folder() -> (TempDir, KeyringFile) {
    let folder = tempfile::tempdir().unwrap();
    synod_folders::write_key(&folder.path().join(synod_folders::CLIENT_KEY), "a test", &[2; 32].into()).unwrap();
    let file = KeyringFile::in_folder(folder.path());
    (folder, file)
}

/// Two shares, of which both are needed.
fn outputs(out: &[PathBuf]) -> Result<Option<Outputs>, Failure> {
    Outputs::of(&Splitting { shares: Some(2), threshold: Some(2), out: out.to_vec() })
}

fn write(paths: &[PathBuf], file: &KeyringFile) -> Result<Succession, Failure> {
    outputs(paths)?.unwrap().write(file, |key| Ok(Party::new(1).found(key)))
}

#[test]
fn each_share_needs_a_path_of_its_own() {
    let folder = tempfile::tempdir().unwrap();
    let paths = |names: &[&str]| names.iter().map(|name| folder.path().join(name)).collect::<Vec<_>>();
    assert!(outputs(&paths(&["a", "b"])).is_ok());
    assert!(outputs(&paths(&["a", "a"])).is_err());
    assert!(outputs(&paths(&["a", "b", "c"])).is_err());
}

#[test]
fn the_shares_of_another_key_are_not_replaced_even_while_a_new_key_waits() {
    let (folder, file) = owner_folder();
    let paths = ["a", "b"].map(|name| folder.path().join(name));
    let succession = write(&paths, &file).unwrap();
    waiting_key(&file).unwrap();
    assert!(write(&paths, &file).is_err());
    assert_eq!(read(&paths).unwrap().key.unwrap().public(), succession.recovery_key());
    assert_eq!(file.read().unwrap().own, Some(succession));
}

#[test]
fn the_key_that_waits_is_split_and_then_the_folder_forgets_it_and_the_one_that_it_has_kept() {
    let (folder, file) = owner_folder();
    let keep = |memory: &mut Memory| {
        let key = RecoveryKey::generate();
        memory.own = Some(Party::new(1).found(&key));
        memory.kept = Some(key);
        Ok::<(), Failure>(())
    };
    file.change(keep).unwrap();
    let waiting = waiting_key(&file).unwrap();
    let paths = ["a", "b"].map(|name| folder.path().join(name));
    write(&paths, &file).unwrap();
    assert_eq!(read(&paths).unwrap().key, Some(waiting));
    let memory = file.read().unwrap();
    assert_eq!([memory.kept, memory.unsplit], [None, None]);
}

#[test]
fn the_shares_of_two_recovery_keys_are_refused_although_each_key_has_enough() {
    let (folder, file) = owner_folder();
    let paths = ["a", "b", "c", "d"].map(|name| folder.path().join(name));
    write(&paths[..2], &file).unwrap();
    write(&paths[2..], &file).unwrap();
    assert_eq!(read(&paths).err().map(|failure| failure.cause()), Some(Cause::Configuration));
}
