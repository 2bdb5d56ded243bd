//! A mutant as it is written down: what it weakens in the first line, its description below, then the patch.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::{fs, io};

/// The subject of the mutants that weaken a change of the cluster.
pub(super) const EPOCHS: &str = "epochs";
/// The subject of the mutants that weaken the bound on waits.
pub(super) const SEARCH: &str = "search --protocol speculative-pbft";

/// The folders in `mutants/`, each with the arguments of `synod sim` with which its mutants are tried.
const SUBJECTS: [(&str, &str); 8] = [
    ("pbft", "--protocol pbft"),
    ("speculative-pbft", "--protocol speculative-pbft"),
    ("linear-pbft", "--protocol linear-pbft"),
    ("byzantine-paxos", "--protocol byzantine-paxos"),
    ("paxos", "--protocol paxos"),
    ("etcd", "--protocol pbft --service etcd"),
    ("epochs", EPOCHS),
    ("stalls", SEARCH),
];

/// A mutant.
#[derive(Clone, Debug)]
pub(super) struct Patch {
    /// The path of its file below `mutants/`, without `.patch`.
    pub(super) id: String,
    /// What is weakened.
    pub(super) title: String,
    subject: &'static str,
    path: PathBuf,
}

/// Every mutant of the repository at `root`, by id.
pub(super) fn read_all(root: &Path) -> io::Result<BTreeMap<String, Patch>> {
    let top = root.join("mutants");
    let mut all = BTreeMap::new();
    let mut folders = vec![top.clone()];
    while let Some(folder) = folders.pop() {
        for entry in fs::read_dir(folder)? {
            let path = entry?.path();
            if path.is_dir() {
                folders.push(path);
            } else if path.extension().is_some_and(|extension| extension == "patch") {
                let patch = Patch::read(&top, path)?;
                all.insert(patch.id.clone(), patch);
            }
        }
    }
    Ok(all)
}

impl Patch {
    fn read(top: &Path, path: PathBuf) -> io::Result<Self> {
        let id = path.strip_prefix(top).map_err(io::Error::other)?.with_extension("");
        let Some((_, subject)) = SUBJECTS.into_iter().find(|(folder, _)| id.starts_with(folder)) else {
            return Err(io::Error::other(format!("{}: move it to a folder that the README names", path.display())));
        };
        let title = fs::read_to_string(&path)?.lines().next().unwrap_or_default().to_owned();
        Ok(Self { id: id.to_string_lossy().into_owned(), title, subject, path })
    }

    /// Which protocol or service it weakens, as arguments of `synod sim`.
    pub(super) fn subject(&self) -> &'static str {
        self.subject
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
