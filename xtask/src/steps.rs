//! What CI does, as data: each step is made of shell lines that anybody can type. What runs them stands below the list.
//!
//! No tool is needed but cargo: a step whose tool is missing is skipped and says so, or fails where that is wanted.
//! Tests and checks that would leave out a part of their work learn that choice from the variable `SYNOD_STRICT`.

use std::io::{self, Write};
use std::path::Path;
use std::process::{Command, Stdio};
use std::time::Instant;
use std::{fs, iter};

use clap::ValueEnum;

/// What runs the tests.
#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
pub(crate) enum Runner {
    /// cargo-nextest where it is installed, else cargo itself.
    Auto,
    /// `cargo test`, which is always there.
    Cargo,
    /// cargo-nextest: each test in a process of its own.
    Nextest,
}

/// One step.
#[derive(Debug)]
pub(crate) struct Step {
    /// Its name; `cargo xtask` does most steps alone under this name.
    pub(crate) name: &'static str,
    /// What it needs besides cargo.
    needs: Option<Tool>,
    /// What it runs in the root of the repository, one after the other.
    lines: Vec<String>,
}

/// Something that need not be installed.
#[derive(Clone, Copy, Debug)]
struct Tool {
    /// Succeeds where it is installed.
    probe: &'static str,
    /// What to say where it is not.
    missing: &'static str,
}

const RUFF: Tool = Tool { probe: "ruff --version", missing: "ruff is not installed; `pip install ruff` installs it" };
const MYPY: Tool = Tool { probe: "mypy --version", missing: "mypy is not installed; `pip install mypy` installs it" };
const PYTHON: Tool = Tool { probe: "python3 --version", missing: "there is no python3" };
const ETCD_CLIENT: Tool = Tool {
    probe: "python3 --version && { etcdctl --help || npm --version; }",
    missing: "it needs python3, and etcdctl or npm; on Debian, etcdctl is in the package etcd-client",
};
const CURL: Tool = Tool { probe: "python3 --version && curl --version", missing: "python3 or curl is not installed" };
const RUSTDOC: Tool = Tool {
    probe: "echo | xtask/rustdoc-json - -o - | grep -q '\"format_version\":57[,}]'",
    missing: "this rustdoc writes another format of JSON than that of Rust 1.95",
};
const BROWSER: Tool = Tool {
    probe: "npm --version && test -x \"${CHROMIUM:-/usr/bin/chromium}\"",
    missing: "npm or Chromium is not installed; on Debian, `apt-get install npm chromium` installs both",
};
const CARGO_DENY: Tool = Tool {
    probe: "cargo deny --version",
    missing: "cargo-deny is not installed; `cargo install --locked cargo-deny` installs it",
};
const CARGO_FUZZ: Tool = Tool {
    probe: "cargo fuzz --version",
    missing: "cargo-fuzz is not installed; `cargo install --locked cargo-fuzz` installs it",
};

/// The programs for earlier releases stay as they were written, so they are tested but not linted.
const WITHOUT_RELEASED: &str = "--workspace --exclude lockd --exclude registry --exclude parking";
/// What puts a load on etcd, and the fuzz targets: workspaces of their own.
const BENCH: &str = "--manifest-path checks/etcd/peer/Cargo.toml";
const FUZZ: &str = "--manifest-path fuzz/Cargo.toml";

/// The tools of the laboratory's page.
const NPM: &str = "npm --prefix crates/laboratory/web/page";

/// Builds both commands as the tests did, by building their tests. `cargo build` would build their dependencies anew,
/// with other features.
const BUILD_SYNOD: &str = "cargo test -q --locked --workspace --no-run --test all";
const SYNOD: &str = "\"${CARGO_TARGET_DIR:-target}/debug/synod\"";

/// The steps in the order in which CI takes them: the cheapest and the most often wrong first.
pub(crate) fn all(runner: Runner) -> Vec<Step> {
    let fmt = |which: &str| format!("cargo fmt {which} --check");
    let clippy = |which: &str| format!("cargo clippy {which} --all-targets --all-features --locked -- -D warnings");
    // Each protocol that is served, in so many seeds, under every attack.
    let campaign = |(protocol, seeds): (&str, u32)| {
        let campaign = format!("--protocol {protocol} --attack any --seeds {seeds} --failures target/campaign");
        format!("{SYNOD} sim {campaign}")
    };
    vec![
        step("fmt", None, ["--all", BENCH, FUZZ].map(fmt)),
        // The linter links nothing, so the fuzzer's library need not be built.
        step(
            "clippy",
            None,
            [clippy(WITHOUT_RELEASED), clippy(BENCH), format!("CUSTOM_LIBFUZZER_PATH=none/none.a {}", clippy(FUZZ))],
        ),
        step("ruff", Some(RUFF), ["ruff check", "ruff format --check"].map(|line| format!("{line} checks checks/run"))),
        step("mypy", Some(MYPY), ["mypy checks/*.py"]),
        step("tidy", None, ["cargo xtask tidy"]),
        step("python", Some(PYTHON), ["python3 -B -m unittest discover checks"]),
        step("test", None, tests(runner)),
        step(
            "campaign",
            None,
            iter::once(BUILD_SYNOD.to_owned()).chain(
                [
                    ("pbft", 40),
                    ("pbft --service etcd", 10),
                    ("speculative-pbft", 40),
                    ("linear-pbft", 15),
                    ("byzantine-paxos", 20),
                    ("paxos", 20),
                    ("guarded-paxos", 20),
                ]
                .map(campaign),
            ),
        ),
        step("lessons", None, [BUILD_SYNOD.to_owned(), format!("{SYNOD} lab lessons --check")]),
        step(
            "page",
            Some(BROWSER),
            [
                format!("{NPM} ci --ignore-scripts --no-audit --no-fund"),
                format!("{NPM} run check"),
                BUILD_SYNOD.to_owned(),
                format!("SYNOD=\"$(realpath {SYNOD})\" {NPM} test"),
            ],
        ),
        step(
            "etcd",
            Some(ETCD_CLIENT),
            [BUILD_SYNOD.to_owned(), format!("checks/run etcd-clients --quick --bin \"$(dirname {SYNOD})\"")],
        ),
        step(
            "manual",
            Some(CURL),
            iter::once(BUILD_SYNOD.to_owned())
                .chain(["reference", "manual"].map(|check| format!("checks/run {check} --bin \"$(dirname {SYNOD})\""))),
        ),
        step("doc", None, ["RUSTDOCFLAGS='-D warnings' cargo doc --workspace --no-deps --locked"]),
        step("api", Some(RUSTDOC), ["cargo xtask api"]),
        // Advisories change from day to day without a change here, and need the network: they are not CI's.
        step("deny", Some(CARGO_DENY), ["cargo deny --locked check licenses bans sources"]),
    ]
}

fn step<T: Into<String>>(name: &'static str, needs: Option<Tool>, lines: impl IntoIterator<Item = T>) -> Step {
    Step { name, needs, lines: lines.into_iter().map(Into::into).collect() }
}

fn tests(runner: Runner) -> Vec<&'static str> {
    let use_nextest = match runner {
        Runner::Auto => succeeds("cargo nextest --version"),
        Runner::Cargo => false,
        Runner::Nextest => true,
    };
    // nextest runs no documentation tests.
    match use_nextest {
        true => vec!["cargo nextest run --workspace --locked --no-fail-fast", "cargo test --workspace --locked --doc"],
        false => vec!["cargo test --workspace --locked --no-fail-fast"],
    }
}

/// The tests of the protocols and of what they rest on: no simulated clusters, no sockets and no disks.
pub(crate) fn quick() -> Step {
    let packages = ["kernel", "protocols", "state", "kv"].map(|name| format!("-p synod-{name}")).join(" ");
    step("test", None, [format!("cargo test --locked {packages}")])
}

/// Fuzzes every decoder, or only the target called `only`, for some seconds each. This is no step of CI, which lints
/// the targets and runs their checks on the corpora as tests.
///
/// What a run finds goes to the build folder: whoever runs the fuzzer decides what is worth committing.
pub(crate) fn fuzz(root: &Path, seconds: u64, only: Option<&str>) -> io::Result<Step> {
    let files = fs::read_dir(root.join("fuzz/fuzz_targets"))?.collect::<io::Result<Vec<_>>>()?;
    let name = |file: &fs::DirEntry| file.path().file_stem().map(|stem| stem.to_string_lossy().into_owned());
    let mut targets: Vec<String> = files.iter().filter_map(name).collect();
    targets.sort();
    if let Some(unknown) = only.filter(|only| !targets.iter().any(|target| target == only)) {
        let known = targets.join(", ");
        return Err(io::Error::other(format!("there is no fuzz target {unknown}; there are {known}")));
    }
    // This one plays whole clusters, which takes longer than a decoder to be worth it: it runs only if it is named.
    targets.retain(|target| only.map_or(target != "lab_world", |only| only == target));
    // Only nightly compilers build sanitizers in.
    let sanitizers = if succeeds("cargo --version | grep -q nightly") { "" } else { " -s none" };
    let line = |target: &String| {
        let feature = if target == "lab_world" { " --features lab" } else { "" };
        // The fuzzer writes to the first corpus and only reads the second.
        let corpora = format!("target/fuzz-corpus/{target} fuzz/corpus/{target}");
        let run = format!("cargo fuzz run{sanitizers}{feature} {target} {corpora}");
        format!("mkdir -p {corpora} && {run} -- -max_total_time={seconds}")
    };
    Ok(step("fuzz", Some(CARGO_FUZZ), targets.iter().map(line)))
}

/// What becomes of a step whose tool is missing.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Missing {
    /// It is left out, and said so.
    IsSkipped,
    /// It fails.
    Fails,
}

/// Prints what each step runs.
pub(crate) fn list(steps: &[Step], output: &mut dyn Write) -> io::Result<()> {
    for step in steps {
        for (name, line) in iter::once(step.name).chain(iter::repeat("")).zip(&step.lines) {
            writeln!(output, "{name:<11} {line}")?;
        }
        if let Some(reason) = step.missing() {
            writeln!(output, "{:<11} (skipped: {reason})", "")?;
        }
    }
    Ok(())
}

/// Runs the steps until one fails, then sums up. Returns whether none failed.
pub(crate) fn run(root: &Path, steps: &[Step], missing: Missing, output: &mut dyn Write) -> io::Result<bool> {
    let start = Instant::now();
    let (mut summary, mut failure) = (String::new(), None);
    for step in steps {
        let name = step.name;
        if failure.is_some() {
            summary += &format!("not run {name}\n");
            continue;
        }
        if let Some(reason) = step.missing() {
            summary += &format!("skipped {name:<11} {reason}\n");
            failure = (missing == Missing::Fails).then(|| format!("{name} cannot be done here: {reason}"));
            continue;
        }
        writeln!(output, "==> {name}")?;
        let began = Instant::now();
        let failed = step.run(root, missing, output)?;
        let word = if failed.is_some() { "FAILED" } else { "ok" };
        let took = began.elapsed().as_secs_f64();
        writeln!(output, "<== {name}: {word} after {took:.1} s\n")?;
        summary += &format!("{word:<7} {name:<11} {took:7.1} s\n");
        failure = failed.map(|line| format!("{name} failed; to run it again: {line}"));
    }
    let verdict = failure.clone().unwrap_or_else(|| format!("passed in {:.1} s", start.elapsed().as_secs_f64()));
    writeln!(output, "{summary}ci: {verdict}")?;
    Ok(failure.is_none())
}

/// Runs one step that was asked for by name. Returns whether it was done and passed.
pub(crate) fn run_one(root: &Path, step: &Step, output: &mut dyn Write) -> io::Result<bool> {
    if let Some(reason) = step.missing() {
        writeln!(output, "{}: cannot run: {reason}", step.name)?;
        return Ok(false);
    }
    Ok(step.run(root, Missing::IsSkipped, output)?.is_none())
}

impl Step {
    /// Why it cannot be done on this machine, if it cannot.
    fn missing(&self) -> Option<&'static str> {
        self.needs.filter(|tool| !succeeds(tool.probe)).map(|tool| tool.missing)
    }

    /// Runs its lines with our terminal, and returns the first that fails.
    fn run(&self, root: &Path, missing: Missing, output: &mut dyn Write) -> io::Result<Option<&str>> {
        let strict = (missing == Missing::Fails).then_some(("SYNOD_STRICT", "1"));
        for line in &self.lines {
            writeln!(output, "$ {line}")?;
            output.flush()?;
            if !shell(line).current_dir(root).envs(strict).status()?.success() {
                return Ok(Some(line));
            }
        }
        Ok(None)
    }
}

fn shell(line: &str) -> Command {
    let mut command = Command::new("sh");
    command.args(["-c", line]);
    command
}

fn succeeds(line: &str) -> bool {
    let status = shell(line).stdin(Stdio::null()).stdout(Stdio::null()).stderr(Stdio::null()).status();
    status.is_ok_and(|status| status.success())
}

#[cfg(test)]
mod tests;
