//! The seed in which each mutant was last noticed. Trying that seed first takes a second, and a search takes minutes.
//!
//! These seeds prove nothing: a mutant that passes its seed is searched for as if it had none.

use std::collections::BTreeMap;
use std::path::Path;
use std::{fs, io};

/// The seeds in the repository.
const COMMITTED: &str = "mutants/seeds.json";
/// The committed seeds together with those that runs have found since. It can be copied over the committed file.
const FOUND: &str = "target/mutants/seeds.json";

/// Seeds by the ids of their mutants. A mutant that only a script has noticed is listed without a seed.
pub(super) struct Seeds(BTreeMap<String, Option<u64>>);

impl Seeds {
    pub(super) fn read(root: &Path) -> io::Result<Self> {
        let read = |name: &str| -> io::Result<BTreeMap<String, Option<u64>>> {
            Ok(serde_json::from_slice(&fs::read(root.join(name))?)?)
        };
        let mut seeds = read(COMMITTED).map_err(|error| io::Error::other(format!("{COMMITTED}: {error}")))?;
        seeds.extend(read(FOUND).unwrap_or_default());
        Ok(Self(seeds))
    }

    pub(super) fn of(&self, id: &str) -> Option<u64> {
        self.0.get(id).copied().flatten()
    }

    pub(super) fn needs_script(&self, id: &str) -> bool {
        self.0.get(id).is_some_and(Option::is_none)
    }

    /// Stores a seed at once, so that an interrupted run loses nothing.
    pub(super) fn note(&mut self, root: &Path, id: &str, seed: Option<u64>) -> io::Result<()> {
        self.0.insert(id.to_owned(), seed);
        fs::write(root.join(FOUND), serde_json::to_string_pretty(&self.0)? + "\n")
    }
}
