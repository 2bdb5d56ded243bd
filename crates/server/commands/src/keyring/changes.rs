//! `synod keyring add`, `rotate` and `activate`.
//!
//! A new secret gets into the folder only after its shares are on the disk, or the owner has declined them. So no value
//! is encrypted with a secret that exists in one place by accident.

use super::arguments::{Add, Folder, Rotate, Saving};
use super::{copies, expect_newest, expect_prefixes, show};
use crate::ceremony::text::{misuse, next, say, unusable};
use crate::failure::Failure;
use crate::output::typed;
use crate::store::store_of;
use std::path::Path;
use synod_folders::ClientFolder;
use synod_keyring::{Keyring, KeyringFile, ShareError, Sharing};
use synod_stores::name::Store;

pub(super) fn add(Add { prefixes, inactive, saving, folder }: &Add) -> Result<(), Failure> {
    let dir = folder.path()?;
    change(&dir, saving, |keyring| {
        for prefix in prefixes {
            keyring.add(prefix, !inactive).map_err(misuse)?;
        }
        Ok(())
    })?;
    if *inactive {
        return advise_activation(&dir, "New values are still written in the clear.");
    }
    if is_of_operator(&ClientFolder::open(&dir)?) {
        let sentence = "NO GATEWAY ENCRYPTS YET, unless it runs with this folder, which is an operator's. A keyring \
                        holds only for its own folder, and should not lie on the machine of a replica. Make a copy, \
                        and import it at each gateway:";
        return next(sentence, format_args!("keyring export copy.keyring --dir {}", typed(&dir)));
    }
    let dir = typed(&dir);
    let sentence = "This client encrypts new values from now on. Every other client that uses these keys needs the \
                    keyring, or it reads ciphertext and writes in the clear. To make a copy for one, run:";
    next(sentence, format_args!("keyring export copy.keyring --dir {dir}"))?;
    next("To encrypt the values that are there already, run:", format_args!("keyring rewrite --dir {dir}"))
}

pub(super) fn rotate(Rotate { prefixes, saving, folder }: &Rotate) -> Result<(), Failure> {
    let dir = folder.path()?;
    change(&dir, saving, |keyring| {
        let known = expect_prefixes(keyring.clone(), &dir)?;
        let mut chosen =
            if prefixes.is_empty() { known.prefixes() } else { prefixes.iter().map(String::as_str).collect() };
        chosen.sort_unstable();
        chosen.dedup();
        chosen.into_iter().try_for_each(|prefix| keyring.rotate(prefix).map_err(misuse))
    })?;
    advise_activation(&dir, "The new secrets do not encrypt yet.")
}

pub(super) fn activate(folder: &Folder) -> Result<(), Failure> {
    let dir = folder.path()?;
    let file = KeyringFile::lock(&dir)?;
    let mut keyring = expect_prefixes(file.read()?, &dir)?;
    keyring.activate();
    file.write(&keyring)?;
    show::print(&keyring)?;
    expect_newest(&dir)
}

/// Adds secrets to the keyring in a folder, and saves them first.
fn change(dir: &Path, saving: &Saving, add: impl FnOnce(&mut Keyring) -> Result<(), Failure>) -> Result<(), Failure> {
    // This also refuses a folder that has lost its keyring. A new one would hide that its values are unreadable.
    let folder = ClientFolder::open(dir)?;
    if store_of(folder.cluster())? != Store::Etcd {
        return Err(unusable(dir, "only a store with etcd's data model can have encrypted values"));
    }
    let file = KeyringFile::lock(dir)?;
    // Another command may have changed the folder before the lock was taken.
    let mut keyring = Keyring::of(&ClientFolder::open(dir)?)?;
    if !keyring.is_whole() {
        return Err(unusable(dir, ShareError::NotWhole));
    }
    add(&mut keyring)?;

    let advice = match (saving.shares, saving.threshold, &saving.out) {
        (Some(shares), Some(threshold), Some(out)) => {
            copies::write_shares(&keyring, Sharing::new(threshold, shares).map_err(misuse)?, out)?
        }
        _ if saving.without_shares => {
            "NO SHARES WERE MADE. If all copies of this keyring are lost, so are its values. \
                                       `synod keyring split` makes shares."
                .to_owned()
        }
        _ => {
            let why = "a new secret has to be saved before it is used; add `--shares 3 --threshold 2 --out FOLDER`, \
                       or decline that with --without-shares";
            return Err(misuse(why));
        }
    };
    file.write(&keyring)?;
    show::print(&keyring)?;
    say(format_args!("\n{advice}"))
}

/// Whether a client is one with which an operator administers the cluster.
fn is_of_operator(folder: &ClientFolder) -> bool {
    let descriptor = folder.cluster().contents();
    // Without joint governance, a development cluster has one client for all purposes.
    (descriptor.is_joint() || !descriptor.dev) && descriptor.administrators().contains(&folder.id())
}

fn advise_activation(dir: &Path, state: &str) -> Result<(), Failure> {
    let dir = typed(dir);
    let sentence = format_args!("{state} If other clients use these keys, make a copy, and import it at each of them:");
    next(sentence, format_args!("keyring export copy.keyring --dir {dir}"))?;
    next("When all of them show the fingerprint above, run this at each:", format_args!("keyring activate --dir {dir}"))
}
