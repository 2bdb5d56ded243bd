//! A mutant as it is written down: its id and what it weakens in the first line, its description below, then the patch.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::{fs, io};

/// The subject of the mutants that weaken a change of the cluster.
pub(super) const EPOCHS: &str = "epochs";
/// The subject of the mutants that weaken the bound on waits.
pub(super) const SEARCH: &str = "search --protocol speculative-pbft";

/// A mutant.
#[derive(Clone, Debug)]
pub(super) struct Patch {
    /// The name of its file.
    pub(super) id: String,
    /// What is weakened.
    pub(super) title: String,
    path: PathBuf,
}

/// Every mutant of the repository at `root`, by id.
pub(super) fn read_all(root: &Path) -> io::Result<BTreeMap<String, Patch>> {
    let mut all = BTreeMap::new();
    for entry in fs::read_dir(root.join("mutants"))? {
        let path = entry?.path();
        let text = fs::read_to_string(&path)?;
        let id = path.file_stem().unwrap_or_default().to_string_lossy().into_owned();
        let title = text.lines().next().and_then(|line| line.strip_prefix(&format!("{id}: ")));
        let title = title.ok_or_else(|| io::Error::other(format!("{}: begin with `{id}: ...`", path.display())))?;
        all.insert(id.clone(), Patch { id, title: title.to_owned(), path });
    }
    Ok(all)
}

impl Patch {
    /// Which protocol or service it weakens, by its id, as arguments of `synod sim`. What all have in common is tried
    /// with PBFT.
    pub(super) fn subject(&self) -> &'static str {
        match self.id.split_once('-') {
            Some(("MX", _)) => "--protocol paxos",
            Some(("MB", _)) => "--protocol byzantine-paxos",
            Some(("MS", _)) => "--protocol speculative-pbft",
            Some(("ML", _)) => "--protocol linear-pbft",
            Some(("ME", _)) => "--protocol pbft --service etcd",
            Some(("MC" | "MH", _)) => EPOCHS,
            Some(("MW", _)) => SEARCH,
            _ => "--protocol pbft",
        }
    }

    /// The files that it changes, by their paths below `root`, as it leaves them. What is there stays as it is.
    pub(super) fn apply(&self, root: &Path) -> io::Result<BTreeMap<String, String>> {
        let folder = root.join("target/mutants/patched").join(&self.id);
        let text = fs::read_to_string(&self.path)?;
        let paths: Vec<&str> = text.lines().filter_map(|line| line.strip_prefix("+++ b/")).collect();
        for path in &paths {
            fs::create_dir_all(folder.join(path).parent().unwrap_or(&folder))?;
            fs::copy(root.join(path), folder.join(path))?;
        }
        // A folder below a repository is no part of it here.
        let mut git = Command::new("git");
        git.arg("apply").arg(&self.path).current_dir(&folder).env("GIT_CEILING_DIRECTORIES", folder.join(".."));
        if !git.status()?.success() {
            return Err(io::Error::other(format!("{} does not fit the sources", self.path.display())));
        }
        paths.iter().map(|path| Ok(((*path).to_owned(), fs::read_to_string(folder.join(path))?))).collect()
    }
}
