//! Copies of the sources in which some files are others, and their builds. The product has no switch that breaks it, so
//! there is none that could be left on.

use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};
use std::{env, fs, io};

use serde_json::Value;

use super::mutant::Target;
use super::weave::Texts;

/// What a build needs, and what the killers read.
const SOURCES: [&str; 11] = [
    "Cargo.toml",
    "Cargo.lock",
    "LICENSE",
    "checks/hostile",
    "checks/promises",
    "checks/vectors",
    "crates",
    "docs",
    "fuzz/corpus",
    "spec",
    "xtask",
];

/// The copy with all mutants in it.
pub(super) struct Woven<'a> {
    root: &'a Path,
    sources: PathBuf,
    /// The profile of cargo in which it is built.
    profile: &'static str,
}

/// A program that was built.
pub(super) struct Program {
    pub(super) path: PathBuf,
    /// The folder of its package, in which cargo would run it.
    pub(super) package: PathBuf,
}

impl<'a> Woven<'a> {
    /// Brings the copy of the repository at `root` up to date.
    pub(super) fn new(root: &'a Path, texts: &Texts, profile: &'static str) -> io::Result<Self> {
        let sources = root.join("target/mutants/sources");
        copy_sources(root, &sources, texts)?;
        Ok(Self { root, sources, profile })
    }

    /// Builds the program that runs seeds and scripts.
    pub(super) fn build_hunt(&self) -> io::Result<PathBuf> {
        let built = self.build(&["build", "--package", "synod-lab", "--example", "hunt"])?;
        let hunt = built.into_values().next().ok_or_else(|| io::Error::other("cargo has built no example hunt"))?;
        Ok(hunt.path)
    }

    /// Builds these programs with tests, and no others.
    pub(super) fn build_tests(&self, targets: &BTreeSet<&Target>) -> io::Result<BTreeMap<Target, Program>> {
        let mut programs = BTreeMap::new();
        // Cargo builds each target that it is given for each package that it is given.
        for name in targets.iter().map(|target| target.name.as_str()).collect::<BTreeSet<_>>() {
            let mut arguments = vec!["test", "--no-run"];
            arguments.extend(if name == Target::LIB { vec!["--lib"] } else { vec!["--test", name] });
            let packages = targets.iter().filter(|target| target.name == name);
            arguments.extend(packages.flat_map(|target| ["--package", &target.package]));
            for (package, program) in self.build(&arguments)? {
                programs.insert(Target { package, name: name.to_owned() }, program);
            }
        }
        Ok(programs)
    }

    /// Runs cargo with the features of the tests, and returns the tests and examples by their packages.
    fn build(&self, arguments: &[&str]) -> io::Result<BTreeMap<String, Program>> {
        let target = self.root.join(env::var_os("CARGO_TARGET_DIR").unwrap_or_else(|| "target".into()));
        let mut cargo = cargo(&self.sources);
        cargo.args(arguments).args(["--locked", "--profile", self.profile, "--package", "test-features"]);
        cargo.args(["--message-format", "json-render-diagnostics"]).stderr(Stdio::inherit());
        // Intermediate files are shared with the tests. Finished programs go elsewhere, or they would replace theirs.
        cargo.env("CARGO_BUILD_BUILD_DIR", &target).env("CARGO_TARGET_DIR", target.join("mutants/programs"));
        cargo.env("RUSTC_WORKSPACE_WRAPPER", self.root.join("xtask/src/mutants/rustc.sh"));
        let output = cargo.output()?;
        if !output.status.success() {
            let sources = self.sources.display();
            return Err(io::Error::other(format!(
                "`cargo {}` has failed in {sources}\n\
                 The paths and lines above are those of that copy, which has all mutants, also with --only. If your \
                 own sources compile, mend a `with` of the failing function, or the `package` or `target` of a killer.",
                arguments.join(" ")
            )));
        }
        let mut programs = BTreeMap::new();
        for message in serde_json::Deserializer::from_slice(&output.stdout).into_iter::<Value>() {
            let message = message?;
            let is_wanted = message["profile"]["test"] == true || message["target"]["kind"][0] == "example";
            if is_wanted && let Some(path) = message["executable"].as_str() {
                let manifest = Path::new(message["manifest_path"].as_str().unwrap_or_default());
                let table: toml::Table = fs::read_to_string(manifest)?.parse().map_err(io::Error::other)?;
                let name = table["package"]["name"].as_str().unwrap_or_default();
                programs.insert(name.to_owned(), Program { path: path.into(), package: manifest.with_file_name("") });
            }
        }
        Ok(programs)
    }
}

/// Builds `target/planted/synod`, optimised, from the repository at `root` with other texts in some of its files.
pub(super) fn plant(root: &Path, texts: &Texts) -> io::Result<()> {
    let folder = root.join("target/planted");
    copy_sources(root, &folder.join("sources"), texts)?;
    let mut cargo = cargo(&folder.join("sources"));
    cargo.args(["build", "--release", "--locked", "--package", "synod"]).env("CARGO_TARGET_DIR", folder.join("build"));
    if !cargo.status()?.success() {
        return Err(io::Error::other(format!("{cargo:?} failed")));
    }
    fs::copy(folder.join("build/release/synod"), folder.join("synod"))?;
    Ok(())
}

fn cargo(sources: &Path) -> Command {
    let mut cargo = Command::new(env::var_os("CARGO").unwrap_or_else(|| "cargo".into()));
    cargo.current_dir(sources);
    cargo
}

/// Files that are as they were stay untouched, so that only what has changed is built again.
fn copy_sources(root: &Path, to: &Path, texts: &Texts) -> io::Result<()> {
    fs::create_dir_all(to)?;
    for path in SOURCES {
        copy(root, to, Path::new(path), texts)?;
    }
    Ok(())
}

/// Makes what is at `path` in one folder the same in another, but for these texts.
fn copy(from: &Path, to: &Path, path: &Path, texts: &Texts) -> io::Result<()> {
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
