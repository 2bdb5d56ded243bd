//! `synod keyring`: the secrets with which a client encrypts values, so that no replica can read them.

mod arguments;
mod changes;
mod copies;
mod show;
mod values;

pub use arguments::KeyringCommand;

use crate::ceremony::text::{quoted, unusable};
use crate::failure::Failure;
use std::path::Path;
use synod_folders::{ClientFolder, KEYRING_FILE};
use synod_keyring::Keyring;

/// Runs the command.
pub fn run(command: &KeyringCommand) -> Result<(), Failure> {
    match command {
        KeyringCommand::Add(arguments) => changes::add(arguments),
        KeyringCommand::Rotate(arguments) => changes::rotate(arguments),
        KeyringCommand::Activate(folder) => changes::activate(folder),
        KeyringCommand::Show(arguments) => show::run(arguments),
        KeyringCommand::Export(arguments) => copies::export(arguments),
        KeyringCommand::Import(arguments) => copies::import(arguments),
        KeyringCommand::Split(arguments) => copies::split(arguments),
        KeyringCommand::Recover(arguments) => copies::recover(arguments),
        KeyringCommand::Check(arguments) => values::check(arguments),
        KeyringCommand::Rewrite(arguments) => values::rewrite(arguments),
    }
}

/// Refuses a folder that has no keyring.
fn expect_prefixes(keyring: Keyring, folder: &Path) -> Result<Keyring, Failure> {
    if keyring.generations().is_empty() {
        // A folder that has lost its keyring cannot get a new one.
        if let Err(lost) = ClientFolder::open(folder)
            && lost.path.ends_with(KEYRING_FILE)
        {
            return Err(lost.into());
        }
        let why = "this client has no keyring; make one with `synod keyring add`, or get one with \
                   `synod keyring import` or `synod keyring recover`";
        return Err(unusable(folder, why));
    }
    Ok(keyring)
}

/// Prefixes for a sentence.
fn listed(prefixes: &[impl AsRef<[u8]>]) -> String {
    prefixes.iter().map(|prefix| quoted(prefix.as_ref())).collect::<Vec<_>>().join(", ")
}

/// Refuses a folder whose keyring is older than one with which its client has encrypted.
fn expect_newest(dir: &Path) -> Result<(), Failure> {
    // A client that has no descriptor yet has never encrypted anything.
    if let Ok(folder) = ClientFolder::open(dir) {
        Keyring::of(&folder)?;
    }
    Ok(())
}
