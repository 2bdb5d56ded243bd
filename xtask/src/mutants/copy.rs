//! A copy of the sources in which some files are others. The product has no switch that breaks it, so there is none
//! that could be left on.

use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};
use std::process::Command;
use std::{env, fs, io};

/// What a build needs.
const SOURCES: [&str; 7] = ["Cargo.toml", "Cargo.lock", "LICENSE", "checks/hostile", "crates", "spec", "xtask"];

/// Builds something of the repository at `root` with other texts in some of its files, and returns where the program
/// is. Files that are as they were stay untouched, so that only what changed is built again.
pub(super) fn build(root: &Path, texts: &BTreeMap<String, String>, what: &[&str]) -> io::Result<PathBuf> {
    let folder = root.join("target/mutants");
    fs::create_dir_all(folder.join("sources"))?;
    for path in SOURCES {
        copy(root, &folder.join("sources"), Path::new(path), texts)?;
    }
    let mut cargo = Command::new(env::var_os("CARGO").unwrap_or_else(|| "cargo".into()));
    cargo.args(["build", "--release", "--locked"]);
    cargo.args(what).current_dir(folder.join("sources")).env("CARGO_TARGET_DIR", folder.join("build"));
    if !cargo.status()?.success() {
        return Err(io::Error::other(format!("{cargo:?} failed")));
    }
    let built = folder.join("build/release");
    Ok(match what {
        [.., "--example", name] => built.join("examples").join(name),
        [.., name] => built.join(name),
        [] => built,
    })
}

/// Makes what is at `path` in one folder the same in another, but for these texts.
fn copy(from: &Path, to: &Path, path: &Path, texts: &BTreeMap<String, String>) -> io::Result<()> {
    let source = from.join(path);
    let target = to.join(path);
    if !source.is_dir() {
        let text = texts.get(&*path.to_string_lossy());
        let bytes = text.map_or_else(|| fs::read(source), |text| Ok(text.clone().into_bytes()))?;
        let is_same = fs::read(&target).is_ok_and(|known| known == bytes);
        return if is_same { Ok(()) } else { fs::write(target, bytes) };
    }
    fs::create_dir_all(&target)?;
    let names = |folder: &Path| fs::read_dir(folder)?.map(|entry| Ok(entry?.file_name())).collect::<io::Result<_>>();
    let wanted: BTreeSet<_> = names(&source)?;
    let found: BTreeSet<_> = names(&target)?;
    for gone in found.difference(&wanted).map(|name| target.join(name)) {
        if gone.is_dir() { fs::remove_dir_all(gone)? } else { fs::remove_file(gone)? }
    }
    for name in wanted {
        copy(from, to, &path.join(name), texts)?;
    }
    Ok(())
}
