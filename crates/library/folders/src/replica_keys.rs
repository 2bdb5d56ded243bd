//! The keys in a replica's folder, and their rotation.
//!
//! New keys wait in the folder `next` until a descriptor names them. Then they replace the old keys, which destroys
//! those: keys that have left could otherwise deceive a client that has slept since.

use super::durable::move_or_remove;
use super::error::{FileError, FileProblem};
use super::key::{SecretSeed, read_key, read_labelled_key};
use std::path::Path;
use synod_kernel::ed25519::SecretKey;

/// The name of the key that signs a replica's statements.
pub const VOTING_KEY: &str = "voting.key";
/// The name of the key that authenticates channels.
pub const TRANSPORT_KEY: &str = "transport.key";
/// The folder for keys that a coming descriptor names.
pub const NEXT_FOLDER: &str = "next";

pub(super) fn public(seed: &SecretSeed) -> [u8; 32] {
    SecretKey::from_seed(seed).public().to_bytes()
}

/// The key of this name that waits for its descriptor, if there is one.
pub(super) fn next_key(folder: &Path, name: &str) -> Result<Option<SecretSeed>, FileError> {
    match read_key(&folder.join(NEXT_FOLDER).join(name)) {
        Err(FileError { problem: FileProblem::Missing { .. }, .. }) => Ok(None),
        key => key.map(Some),
    }
}

/// The secret of a public key, which may still be in the folder `next`.
pub(super) fn find_key(folder: &Path, name: &str, key: [u8; 32], whose: String) -> Result<SecretSeed, FileError> {
    match next_key(folder, name)?.filter(|seed| public(seed) == key) {
        Some(seed) => Ok(seed),
        None => expect_key(&folder.join(name), key, whose),
    }
}

/// Whether this key is still in the folder `next`.
pub(super) fn is_next(folder: &Path, name: &str, key: [u8; 32]) -> Result<bool, FileError> {
    Ok(next_key(folder, name)?.is_some_and(|seed| public(&seed) == key))
}

/// Moves a key from the folder `next` over the old one, if it is there.
pub(super) fn promote(folder: &Path, name: &str, key: [u8; 32]) -> Result<(), FileError> {
    if is_next(folder, name, key)? {
        move_or_remove(&folder.join(NEXT_FOLDER).join(name), Some(&folder.join(name)))?;
    }
    Ok(())
}

pub(super) fn expect_key(path: &Path, public: [u8; 32], whose: String) -> Result<SecretSeed, FileError> {
    let (seed, label) = read_labelled_key(path)?;
    let found = SecretKey::from_seed(&seed).public().to_bytes();
    if found == public { Ok(seed) } else { Err(FileError::new(path, unexpected(found, label, whose))) }
}

/// The problem with a key that is not the one in the descriptor: damaged, or another key.
pub(super) fn unexpected(found: [u8; 32], label: Option<[u8; 32]>, whose: String) -> FileProblem {
    if label.is_none_or(|label| label == found) {
        return FileProblem::ForeignKey { whose };
    }
    let why = "its digits do not make the public key that its comment names; restore it from its backup";
    FileProblem::Value { place: "this key is damaged".to_owned(), why }
}
