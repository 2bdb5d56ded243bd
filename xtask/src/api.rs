//! Records what the crate `synod` exports, and fails if that differs from the record in `crates/synod/api`.
//!
//! Whatever was exported once has to keep working. So a line that disappears breaks somebody's program, and a new line
//! is a promise for ever, unless it is marked as unstable. That mark lasts for one release. Each file has what one more
//! feature adds.

mod exports;
mod signature;

use serde_json::Value;
use std::collections::{BTreeMap, BTreeSet};
use std::io::{self, Write};
use std::path::{Path, PathBuf};
use std::process::Command;
use std::{env, fs};

/// The sets of features. An export is recorded with the last one that it needs.
const FEATURES: [&str; 4] = ["minimal", "testing", "gateway", "command"];
/// The version of rustdoc's JSON that this module reads. Other toolchains may describe the same crate in other words.
pub(crate) const FORMAT: u64 = 57;
/// What stands between a line of the record and the release in which it is unstable.
const UNSTABLE: &str = " // unstable in ";
const RELEASE: &str = concat!(env!("CARGO_PKG_VERSION_MAJOR"), ".", env!("CARGO_PKG_VERSION_MINOR"));
/// Packages that export nothing through `synod`.
const OTHERS: [&str; 5] = ["xtask", "lockd", "registry", "parking", "synod-hostile"];

/// Compares the exports with their record, or writes the record anew. Returns whether all is well.
pub(crate) fn run(root: &Path, options: &Options, output: &mut dyn Write) -> io::Result<bool> {
    let crates = describe(root)?;
    check_format(&crates)?;
    let mut differences = 0;
    for (features, lines) in FEATURES.iter().zip(exports::lines(&crates).map_err(io::Error::other)?) {
        let path = root.join(format!("crates/synod/api/{features}.txt"));
        if options.write {
            fs::write(&path, lines.iter().flat_map(|line| [line, "\n"]).collect::<String>())?;
        }
        for difference in compare(&fs::read_to_string(&path)?, &lines).into_iter().chain(overdue(&lines, RELEASE)) {
            writeln!(output, "{features}: {difference}")?;
            differences += 1;
        }
    }
    writeln!(output, "api: {differences} differences; `cargo xtask api --write` records those that are meant")?;
    Ok(differences == 0)
}

/// The options of `cargo xtask api`.
#[derive(Debug, clap::Args)]
pub(crate) struct Options {
    /// Write the record anew.
    #[arg(long)]
    write: bool,
}

fn check_format(crates: &BTreeMap<String, Value>) -> io::Result<()> {
    match crates.values().map(|it| &it["format_version"]).find(|version| **version != FORMAT) {
        Some(other) => Err(io::Error::other(format!("rustdoc writes format {other}, not {FORMAT}; use Rust 1.95"))),
        None => Ok(()),
    }
}

fn compare(record: &str, lines: &BTreeSet<String>) -> Vec<String> {
    let recorded: BTreeSet<String> = record.lines().map(str::to_owned).collect();
    let tell = |line: &String, stable, unstable| {
        format!("{}: {line}", if line.contains(UNSTABLE) { unstable } else { stable })
    };
    let gone = recorded.difference(lines).map(|line| tell(line, "GONE, which breaks programs", "gone"));
    gone.chain(lines.difference(&recorded).map(|line| tell(line, "new, and promised for ever", "new"))).collect()
}

/// The lines that are marked as unstable in another release than this one.
fn overdue(lines: &BTreeSet<String>, release: &str) -> impl Iterator<Item = String> {
    let is_overdue = move |line: &&String| line.split(UNSTABLE).skip(1).any(|marked| marked != release);
    lines
        .iter()
        .filter(is_overdue)
        .map(move |line| format!("promise it or remove it, because this is {release}: {line}"))
}

/// rustdoc's description of each of our libraries, by its name.
fn describe(root: &Path) -> io::Result<BTreeMap<String, Value>> {
    let mut cargo = Command::new(env::var_os("CARGO").unwrap_or_else(|| "cargo".into()));
    cargo.args(["doc", "--quiet", "--locked", "--workspace", "--no-deps", "--lib"]).current_dir(root);
    cargo.args(OTHERS.map(|package| format!("--exclude={package}"))).env("RUSTDOC", root.join("xtask/rustdoc-json"));
    if !cargo.status()?.success() {
        return Err(io::Error::other(format!("{cargo:?} failed")));
    }
    let folder = root.join(env::var_os("CARGO_TARGET_DIR").map_or("target".into(), PathBuf::from)).join("doc");
    let mut crates = BTreeMap::new();
    for file in fs::read_dir(folder)? {
        let file = file?;
        if let Some(name) = file.file_name().to_string_lossy().strip_suffix(".json") {
            crates.insert(name.to_owned(), serde_json::from_slice(&fs::read(file.path())?)?);
        }
    }
    Ok(crates)
}

#[cfg(test)]
mod tests;
