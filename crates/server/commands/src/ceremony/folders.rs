//! The folders that `init` makes, and the operator's folder among them.
//!
//! ```text
//! alice/  alice.card  replica/  client/
//!         operator/   operator.key  own.card  descriptor.toml (once it has joined)  next/ (during a rotation)
//!                     signed.toml (the draft that it has signed last)
//! ```

use super::text::{refused, say, unusable};
use crate::failure::Failure;
use std::fs;
use std::path::{Path, PathBuf};
use synod_folders::genesis::new_seed;
use synod_folders::{CLIENT_KEY, ClusterFile, DESCRIPTOR_FILE, NEXT_FOLDER, SecretSeed, VOTING_KEY};
use synod_kernel::Digest;
use synod_kernel::change::Chain;
use synod_kernel::descriptor::{Descriptor, OperatorEntry};
use synod_kernel::ed25519::SecretKey;

pub(crate) const OPERATOR_KEY: &str = "operator.key";
/// The copy of the card that stays in each of the three folders, to be compared with descriptors.
pub(crate) const OWN_CARD: &str = "own.card";

/// Whose keys a folder holds.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Role {
    Operator,
    Replica,
    Client,
}

impl Role {
    pub(crate) const ALL: [Self; 3] = [Self::Operator, Self::Replica, Self::Client];

    /// The name of its folder in the one that `init` makes.
    pub(crate) fn name(self) -> &'static str {
        match self {
            Self::Operator => "operator",
            Self::Replica => "replica",
            Self::Client => "client",
        }
    }

    /// The file with its signing key.
    pub(crate) fn key_file(self) -> &'static str {
        match self {
            Self::Operator => OPERATOR_KEY,
            Self::Replica => VOTING_KEY,
            Self::Client => CLIENT_KEY,
        }
    }

    /// Whether `dir` itself is such a folder.
    pub(crate) fn owns(self, dir: &Path) -> bool {
        dir.join(self.key_file()).exists()
    }

    /// The folder with the keys of this role: `dir` itself, or the folder that `init` has made in `dir`.
    pub(crate) fn find(self, dir: &Path) -> Option<PathBuf> {
        // The client in a replica's folder is the replica's own, and not for people.
        let is_home = !Self::ALL.iter().any(|role| role.owns(dir));
        if is_home {
            keep_out_of_git(dir);
        }
        Some(if is_home { dir.join(self.name()) } else { dir.to_owned() }).filter(|folder| self.owns(folder))
    }

    /// The folder of this role in `dir`, or else `dir` itself, so that opening it says what is wrong.
    pub(crate) fn find_or_keep(self, dir: &Path) -> PathBuf {
        self.find(dir).unwrap_or_else(|| dir.to_owned())
    }

    /// Finds the folder of this role, or fails with advice on `--dir`.
    pub(crate) fn folder(self, dir: &Path) -> Result<PathBuf, Failure> {
        let name = self.name();
        let key = self.key_file();
        let why = format!("there is neither {key} nor {name}/{key}; give the {name}'s folder as --dir");
        let other = Self::ALL.into_iter().find(|role| role.owns(dir));
        let why =
            other.map_or(why, |other| format!("this is the {}'s folder; give the {name}'s as --dir", other.name()));
        self.find(dir).ok_or_else(|| unusable(dir, why))
    }
}

/// Makes git ignore all folders that an earlier release of `init` has made, also those whose keys are not read now.
fn keep_out_of_git(home: &Path) {
    for role in Role::ALL {
        let folder = home.join(role.name());
        if role.owns(&folder) {
            // A folder that is mounted read-only has to work as well.
            let _ = synod_folders::git::ignore_folder(&folder);
        }
    }
}

/// Makes a folder for secrets, and the folders around it.
pub(crate) fn create(dir: &Path) -> Result<(), Failure> {
    crate::genesis::make_parent(dir)?;
    Ok(synod_folders::create_folder(dir)?)
}

/// The seeds of a new signing key and a new transport key.
pub(crate) fn new_seeds() -> Result<[SecretSeed; 2], Failure> {
    Ok([new_seed()?, new_seed()?])
}

/// The public key of a key file.
pub(crate) fn public_key(path: &Path) -> Result<[u8; 32], Failure> {
    Ok(SecretKey::from_seed(&synod_folders::read_key(path)?).public().to_bytes())
}

/// The verified chain of a folder.
pub(crate) fn chain(dir: &Path) -> Result<Chain, Failure> {
    let path = dir.join(DESCRIPTOR_FILE);
    if !path.exists() {
        return Err(unusable(dir, "this folder belongs to no cluster yet; run `synod join` first"));
    }
    Ok(ClusterFile::read(&path)?.chain(&path)?)
}

/// Where a client's folder keeps the descriptor of the cluster of this name after it has moved to a restored one.
pub(crate) fn kept_descriptor(dir: &Path, name: &Digest) -> PathBuf {
    dir.join(format!("descriptor-{}.toml", hex::encode(&name.as_bytes()[..4])))
}

/// The longer one of a folder's chain and another one. Refuses chains of which neither extends the other.
pub(crate) fn longer_chain(dir: &Path, other: &Chain) -> Result<Chain, Failure> {
    let own = chain(dir)?;
    match own.clusters().iter().zip(other.clusters()).position(|(own, other)| own.digest() != other.digest()) {
        None if own.epoch() >= other.epoch() => Ok(own),
        None => Ok(other.clone()),
        Some(0) if other.clusters()[0].contents().origin().is_some() => Err(unusable(
            dir,
            "this folder belongs to another cluster than the file; to move a client to a restored cluster, ask an \
             operator for that cluster's name, and add --restored --name DIGEST",
        )),
        Some(0) => Err(unusable(dir, "this folder belongs to another cluster than the file; check both names")),
        Some(epoch) => Err(unusable(
            dir,
            format_args!(
                "this folder and the file have different descriptors for epoch {epoch}, which takes more than f faulty \
                 replicas; keep both, and tell all operators"
            ),
        )),
    }
}

/// Stores a chain that [`longer_chain`] has returned for this folder.
pub(crate) fn store_chain(dir: &Path, chain: &Chain) -> Result<(), Failure> {
    let path = dir.join(DESCRIPTOR_FILE);
    let file = ClusterFile::read(&path)?;
    if file.chain(&path)?.epoch() < chain.epoch() {
        file.with_chain(chain).replace(&path)?;
    }
    Ok(())
}

/// The operator whose key is in this folder, and that key: whichever of the old and the next one the descriptor has.
pub(crate) fn operator<'a>(dir: &Path, descriptor: &'a Descriptor) -> Result<(&'a OperatorEntry, SecretKey), Failure> {
    let paths = [dir.join(OPERATOR_KEY), dir.join(NEXT_FOLDER).join(OPERATOR_KEY)];
    for path in paths.iter().filter(|path| path.exists()) {
        let key = SecretKey::from_seed(&synod_folders::read_key(path)?);
        if let Some(entry) = descriptor.operators.iter().find(|entry| entry.key == key.public().to_bytes()) {
            return Ok((entry, key));
        }
    }
    let epoch = descriptor.epoch;
    Err(unusable(dir, format_args!("no operator of epoch {epoch} has this key; check the folder and the file")))
}

/// Ends the rotation of an operator's key, if the chain proves that the old key has left.
pub(crate) fn finish_rotation(dir: &Path, chain: &Chain) -> Result<(), Failure> {
    let old = dir.join(OPERATOR_KEY);
    let next = dir.join(NEXT_FOLDER).join(OPERATOR_KEY);
    let is_listed = |key| chain.current().contents().operators.iter().any(|operator| operator.key == key);
    if !next.exists() || !is_listed(public_key(&next)?) || is_listed(public_key(&old)?) {
        return Ok(());
    }
    synod_folders::durable::rename(&next, &old).map_err(|error| refused(&old, &error))?;
    // A folder in which the operator has put other files stays.
    let _ = fs::remove_dir(dir.join(NEXT_FOLDER));
    say("The cluster has the operator's new key, so the old one was deleted. Destroy its backups, too.")
}

#[cfg(test)]
mod tests;
