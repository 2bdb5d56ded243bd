//! What CI does, as data: each step is made of shell lines that anybody can type. The module `run` runs them.
//!
//! No tool is needed but cargo: a step whose tool is missing is skipped and says so, or fails where that is wanted.
//! Tests and checks that would leave out a part of their work learn that choice from the variable `SYNOD_STRICT`.

mod run;

pub(crate) use run::{Missing, list, run, run_one};

use std::path::Path;
use std::{fs, io};

use clap::ValueEnum;
use run::succeeds;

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
#[derive(Clone, Debug)]
pub(crate) struct Step {
    /// Its name; `cargo xtask` does most steps alone under this name.
    pub(crate) name: &'static str,
    /// What it needs besides cargo.
    needs: Option<Tool>,
    /// What it runs in the root of the repository, one after the other.
    lines: Vec<String>,
    lane: Lane,
}

/// The sequence that a step belongs to. The sequences run side by side once everything is built.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Lane {
    /// The steps that have the terminal.
    Foreground,
    /// The steps that mostly wait for a browser or for real clusters.
    Beside,
    /// The steps that only compute. They have no deadlines to miss, so they run with a low priority.
    Background,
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
const GO: Tool = Tool { probe: "go version", missing: "Go is not installed; https://go.dev has it" };
const RUSTDOC: Tool = Tool {
    probe: "echo | \"$CARGO_MANIFEST_DIR/rustdoc-json\" - -o - | grep -q '\"format_version\":57[,}]'",
    missing: "this rustdoc writes another format of JSON than that of Rust 1.95",
};
const BROWSER: Tool = Tool {
    probe: "npm --version && test -x \"${CHROMIUM:-/usr/bin/chromium}\"",
    missing: "npm or Chromium is not installed; on Debian, `apt-get install npm chromium` installs both",
};
/// A line that needs a Rust for WebAssembly. `WASM_RUST` may name the folder with the programs of such a Rust.
macro_rules! with_wasm_rust {
    ($line:literal) => {
        concat!("export PATH=\"${WASM_RUST:+$WASM_RUST:}$PATH\"; ", $line)
    };
}
const WASM_OR_RUSTUP: Tool = Tool {
    probe: with_wasm_rust!(
        "test -d \"$(rustc --print target-libdir --target wasm32-unknown-unknown)\" || rustup --version"
    ),
    missing: "Rust lacks the target wasm32-unknown-unknown, and there is no rustup to add it with",
};
const ADD_WASM_TARGET: &str = with_wasm_rust!(
    "test -d \"$(rustc --print target-libdir --target wasm32-unknown-unknown)\" || \
     rustup target add wasm32-unknown-unknown"
);
const WASM_AND_BROWSER: Tool = Tool {
    probe: with_wasm_rust!(
        "test -d \"$(rustc --print target-libdir --target wasm32-unknown-unknown)\" && npm --version && \
         test -x \"${CHROMIUM:-/usr/bin/chromium}\""
    ),
    missing: "it needs what the step `page` needs, and `rustup target add wasm32-unknown-unknown`",
};
const CARGO_DENY: Tool = Tool {
    probe: "cargo deny --version",
    missing: "cargo-deny is not installed; `cargo install --locked cargo-deny` installs it",
};
const Z3: Tool = Tool {
    probe: "z3 --version",
    missing: "nothing is proved, because Z3 is not installed; `pip install z3-solver` installs it",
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

const LINT_GO: &str = "test -z \"$(gofmt -l clients/go)\" && go -C clients/go vet ./...";

/// Builds both commands as the tests did, by building their tests. `cargo build` would build their dependencies anew,
/// with other features.
const BUILD_SYNOD: &str = "cargo test -q --locked --workspace --no-run --test all";
const SYNOD: &str = "\"${CARGO_TARGET_DIR:-target}/debug/synod\"";

/// Builds the simulator for browsers. Its folder is its own, because the compiler may be another.
const BUILD_WASM: &str = with_wasm_rust!(
    "cargo build --locked --package synod-wasm --profile wasm --target wasm32-unknown-unknown \
     --target-dir \"${CARGO_TARGET_DIR:-target}/course\""
);
/// The arguments with which `synod` exports the course with that simulator.
const EXPORT_COURSE: &str = "lab export --out \"${CARGO_TARGET_DIR:-target}/course/index.html\" \
    --simulator \"${CARGO_TARGET_DIR:-target}/course/wasm32-unknown-unknown/wasm/synod_wasm.wasm\"";

/// The steps in the order in which CI takes them: the cheapest and the most often wrong first.
pub(crate) fn all(runner: Runner) -> Vec<Step> {
    let fmt = |which: &str| format!("cargo fmt {which} --check");
    let clippy = |which: &str| format!("cargo clippy {which} --all-targets --all-features --locked -- -D warnings");
    let check = |which: &str| format!("checks/run {which} --bin \"$(dirname {SYNOD})\"");
    vec![
        step("fmt", None, ["--all", BENCH, FUZZ].map(fmt)),
        // The linter links nothing, so the fuzzer's library need not be built.
        step(
            "clippy",
            None,
            [clippy(WITHOUT_RELEASED), clippy(BENCH), format!("CUSTOM_LIBFUZZER_PATH=none/none.a {}", clippy(FUZZ))],
        ),
        step("ruff", Some(RUFF), ["ruff check", "ruff format --check"].map(|line| format!("{line} checks checks/run"))),
        step("mypy", Some(MYPY), ["mypy"]),
        step("tidy", None, ["cargo xtask tidy"]),
        // Advisories change from day to day without a change here, and need the network: they are not CI's.
        step("deny", Some(CARGO_DENY), ["cargo deny --locked check licenses bans sources"]),
        step("python", Some(PYTHON), ["python3 -B -m unittest discover checks"]),
        prove(&[]),
        step("build", None, ["cargo test --workspace --locked --no-run"]),
        step("page-lint", Some(BROWSER), ["ci --ignore-scripts --no-audit --no-fund", "run check"].map(npm)),
        // The background locks the build folder for minutes. So the steps beside the tests do not call cargo, and the
        // background begins with steps that let the tests start.
        in_background(campaign()),
        in_background(step("lessons", None, [format!("{SYNOD} lab lessons --check")])),
        in_background(step("wasm", Some(WASM_AND_BROWSER), [BUILD_WASM])),
        in_background(step("doc", None, ["RUSTDOCFLAGS='-D warnings' cargo doc --workspace --no-deps --locked"])),
        in_background(step("api", Some(RUSTDOC), ["cargo xtask api"])),
        in_background(test_of_course()),
        step("test", None, tests(runner)),
        beside(step("page", Some(BROWSER), [with_synod(&npm("test"))])),
        beside(step("go", Some(GO), [LINT_GO.to_owned(), with_synod("go -C clients/go test -count=1 ./...")])),
        beside(step("traces", Some(PYTHON), [check("storm --rounds 4 --writes-per-second 200")])),
        beside(step("etcd", Some(ETCD_CLIENT), [check("etcd-clients --quick")])),
        beside(step("manual", Some(CURL), ["reference", "manual"].map(check))),
    ]
}

fn step<T: Into<String>>(name: &'static str, needs: Option<Tool>, lines: impl IntoIterator<Item = T>) -> Step {
    Step { name, needs, lines: lines.into_iter().map(Into::into).collect(), lane: Lane::Foreground }
}

fn in_background(step: Step) -> Step {
    Step { lane: Lane::Background, ..step }
}

fn beside(step: Step) -> Step {
    Step { lane: Lane::Beside, ..step }
}

/// A line that runs the tools of the laboratory's page.
fn npm(arguments: &str) -> String {
    format!("npm --prefix crates/laboratory/web/page {arguments}")
}

/// A line whose tests find the program in the variable `SYNOD`.
fn with_synod(line: &str) -> String {
    format!("SYNOD=\"$(realpath {SYNOD})\" {line}")
}

/// Exports the course with the simulator, and plays it in Chromium.
fn test_of_course() -> Step {
    let course = "COURSE=\"$(realpath \"${CARGO_TARGET_DIR:-target}/course/index.html\")\"";
    let test = with_synod(&format!("{course} {}", npm("run test-exported")));
    step("course", Some(WASM_AND_BROWSER), [format!("{SYNOD} {EXPORT_COURSE}"), test])
}

/// Builds the program for a step that runs outside CI.
pub(crate) fn build_synod() -> Step {
    step("build", None, [BUILD_SYNOD])
}

/// Writes the course as one file in which visitors can attack the clusters.
pub(crate) fn course() -> Step {
    let export = format!("cargo run --release --locked -- {EXPORT_COURSE}");
    step("course", Some(WASM_OR_RUSTUP), [ADD_WASM_TARGET, BUILD_WASM, &export])
}

/// Proves the specification. With another solver among the options, the prover itself says if that is missing.
pub(crate) fn prove(options: &[String]) -> Step {
    let needs = options.iter().all(|option| !option.contains("cvc5")).then_some(Z3);
    let quoted = options.iter().map(|option| format!(" '{}'", option.replace('\'', "'\\''")));
    step("prove", needs, [format!("cargo run -q --locked --package synod-spec --{}", quoted.collect::<String>())])
}

/// Each protocol that is served, in so many seeds, under every attack. Then a few rounds of the search for stalls.
fn campaign() -> Step {
    let seeds = [
        ("pbft", 40),
        ("pbft --service etcd", 10),
        ("speculative-pbft", 40),
        ("linear-pbft", 15),
        ("byzantine-paxos", 20),
        ("paxos", 20),
        ("guarded-paxos", 20),
    ];
    let lines = seeds.map(|(protocol, seeds)| {
        format!("{SYNOD} sim --protocol {protocol} --attack any --seeds {seeds} --failures target/campaign")
    });
    // These rounds look for long waits. Round 0 looks for a low rate, which takes many minutes.
    let search = format!("{SYNOD} sim search --first 1 --rounds 4 --scripts target/campaign");
    step("campaign", None, lines.into_iter().chain([search]))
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
    let packages = ["kernel", "protocols", "map", "governance", "handover", "state", "client-logic", "kv"];
    let packages = packages.map(|name| format!("-p synod-{name}")).join(" ");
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

#[cfg(test)]
mod tests;
