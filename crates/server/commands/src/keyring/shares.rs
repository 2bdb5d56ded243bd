//! Writes the shares of a recovery key, and reads shares and keyrings that people bring.
//!
//! A new recovery key waits in the owner's folder until all its shares are written. So whatever an interrupted command
//! has left are shares of the key that the next command uses, and that command writes them anew.

use super::arguments::Splitting;
use crate::ceremony::text::{misuse, refused, say, unusable};
use crate::failure::{Cause, Failure};
use crate::files::{Target, input, is_standard};
use crate::output::typed;
use std::collections::BTreeSet;
use std::fs;
use std::path::{Path, PathBuf};
use synod_etcd::encryption::Succession;
use synod_folders::{create_folder, durable, git};
use synod_keyring::{Carried, Inherited, KeyringFile, Memory, Recovered, RecoveryKey, Share, ShareError, Sharing};

/// Bytes of a share or of a copy of a keyring, at most. Release 1.1.0 has written no longer one.
const CARRIED_BYTES_MAX: u64 = 64 << 20;

/// Where the shares are to go.
pub(super) struct Outputs {
    sharing: Sharing,
    /// The folder that has all of them, if there is one.
    folder: Option<PathBuf>,
    paths: Vec<PathBuf>,
}

/// What people have brought.
#[derive(Default)]
pub(super) struct Brought {
    pub(super) key: Option<RecoveryKey>,
    /// The secrets of release 1.1.0 that shares have had.
    pub(super) recovered: Inherited,
    /// Those that copies of keyrings have had.
    pub(super) copied: Inherited,
}

impl Outputs {
    /// None if the command line asks for no shares.
    pub(super) fn of(Splitting { shares, threshold, out }: &Splitting) -> Result<Option<Self>, Failure> {
        let Some((shares, threshold)) = shares.zip(*threshold) else { return Ok(None) };
        let sharing = Sharing::new(threshold, shares).map_err(misuse)?;
        if let [folder] = &out[..]
            && !input::is_stream(folder)
        {
            let paths = (1..=shares).map(|number| folder.join(format!("share-{number}.toml"))).collect();
            return Ok(Some(Self { sharing, folder: Some(folder.clone()), paths }));
        }
        if out.len() != usize::from(shares) || out.iter().collect::<BTreeSet<_>>().len() != out.len() {
            return Err(misuse(format_args!(
                "--out takes one folder, or a different path for each of the {shares} shares"
            )));
        }
        // From here on, reports must not get into a share on standard output.
        for path in out {
            Target::of(path)?;
        }
        Ok(Some(Self { sharing, folder: None, paths: out.clone() }))
    }

    /// Splits the recovery key that waits in a folder, or else a new one. Only then does the folder forget the key, and
    /// note the succession that `appoint` makes with it.
    pub(super) fn write(
        &self,
        file: &KeyringFile,
        appoint: impl FnOnce(&RecoveryKey) -> Result<Succession, Failure>,
    ) -> Result<Succession, Failure> {
        let targets = self.targets(file.read_whatever_is_there()?.unsplit.as_ref())?;
        let key = waiting_key(file)?;
        let succession = appoint(&key)?;
        let unfinished = |why: Failure| why.and("no share counts yet, and the same command writes all of them anew");
        for (share, target) in key.split(self.sharing).iter().zip(targets) {
            target.write(share.to_text().as_bytes()).map_err(unfinished)?;
        }
        let note = |memory: &mut Memory| {
            memory.unsplit = None;
            memory.kept = None;
            memory.own = Some(succession.clone());
            Ok::<(), Failure>(())
        };
        file.change(note).map_err(unfinished)?;
        let place = self.folder.as_ref().map(|folder| format!(" to {}", typed(folder))).unwrap_or_default();
        say(format_args!(
            "Wrote {} shares{place}. Any {} of them read all values of this owner, now and in future, and can take its \
             place. Hand each to a different holder, and delete them on this machine.\n\n",
            self.sharing.shares(),
            self.sharing.threshold()
        ))?;
        Ok(succession)
    }

    /// Checks that every share can be written. It removes those that an interrupted command has made of this key.
    fn targets(&self, waiting: Option<&RecoveryKey>) -> Result<Vec<Target>, Failure> {
        if let Some(folder) = self.folder.as_ref().filter(|folder| !folder.is_dir()) {
            create_folder(folder)?;
            git::ignore_folder(folder).map_err(|error| refused(folder, &error))?;
        }
        let mut targets = Vec::new();
        for path in &self.paths {
            let is_own = |key| matches!(read_one(path), Ok(Carried::Share(share)) if share.is_of(key));
            if !is_standard(path) && path.is_file() && waiting.is_some_and(is_own) {
                fs::remove_file(path).map_err(|error| refused(path, &error))?;
            }
            targets.push(Target::unused(path)?);
        }
        Ok(targets)
    }
}

/// The recovery key that waits in a folder. It is made now if there is none.
fn waiting_key(file: &KeyringFile) -> Result<RecoveryKey, Failure> {
    let make = |memory: &mut Memory| {
        memory.unsplit.get_or_insert_with(RecoveryKey::generate);
        Ok::<(), Failure>(())
    };
    Ok(file.change(make)?.unsplit.expect("it was made"))
}

/// Reads shares and copies of keyrings. The shares may be of several keyrings, and of one recovery key.
pub(super) fn read(paths: &[PathBuf]) -> Result<Brought, Failure> {
    let mut brought = Brought::default();
    let mut splittings: Vec<Vec<Share>> = Vec::new();
    for path in paths {
        match read_one(path)? {
            Carried::Keyring(copy) => brought.copied.merge(&copy).map_err(|why| unusable(path, why))?,
            Carried::Share(share) => match splittings.iter_mut().find(|shares| shares[0].belongs_with(&share)) {
                Some(shares) => shares.push(share),
                None => splittings.push(vec![share]),
            },
        }
    }
    for shares in &splittings {
        let recovered = Recovered::from_shares(shares).map_err(|why| match why {
            ShareError::Forged => Failure::new(Cause::Unverified, why),
            ShareError::TooFew { .. } if splittings.len() > 1 => Failure::new(Cause::Configuration, ShareError::Mixed),
            ShareError::TooFew { .. } | ShareError::Mixed | ShareError::Threshold => {
                Failure::new(Cause::Configuration, why)
            }
        })?;
        match recovered {
            Recovered::Keyring(keyring) => brought.recovered.merge(&keyring).map_err(misuse)?,
            Recovered::Key(key) if splittings.len() == 1 => brought.key = Some(key),
            Recovered::Key(_) => return Err(Failure::new(Cause::Configuration, ShareError::Mixed)),
        }
    }
    Ok(brought)
}

fn read_one(path: &Path) -> Result<Carried, Failure> {
    if !is_standard(path) && (path.is_dir() || !path.exists()) {
        let what = if path.is_dir() { "it is a folder" } else { "there is no such file" };
        return Err(unusable(path, format_args!("{what}; name the file of each share, such as shares/share-1.toml")));
    }
    let text = durable::read_secret(&mut input::open(path)?, path, "the share", CARRIED_BYTES_MAX)?;
    Carried::parse(&text).map_err(|why| unusable(path, why))
}

#[cfg(test)]
mod tests;
