//! What CI does, as data: each step is made of shell lines that anybody can type. The module `run` runs them.
//!
//! No tool is needed but cargo: a step whose tool is missing is skipped and says so, or fails where that is wanted.
//! Tests and checks that would leave out a part of their work learn that choice from the variable `SYNOD_STRICT`.

mod run;

pub(crate) use run::{Missing, list, run, run_one};

use std::ops::Range;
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
const SEMVER_CHECKS: Tool = Tool {
    probe: "cargo semver-checks --version",
    missing: "cargo-semver-checks is not installed; `cargo install --locked cargo-semver-checks@0.52.0` installs it",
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
const MDBOOK: Tool = Tool {
    probe: "mdbook --version | grep -q ' v0[.]5[.]' && mdbook-mermaid --version",
    missing: "mdBook 0.5 or mdbook-mermaid is not installed; \
              `cargo install --locked mdbook@0.5.2 mdbook-mermaid@0.17.0` installs both",
};
const MDBOOK_AND_BROWSER: Tool = Tool {
    probe: "mdbook --version | grep -q ' v0[.]5[.]' && mdbook-mermaid --version && npm --version && \
            test -x \"${CHROMIUM:-/usr/bin/chromium}\"",
    missing: "it needs what the steps `site` and `page` need",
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
const WITHOUT_RELEASED: &str = "--workspace --exclude registry --exclude parking --exclude guests";
/// What puts a load on etcd, and the fuzz targets: workspaces of their own.
const BENCH: &str = "--manifest-path checks/etcd/peer/Cargo.toml";
const FUZZ: &str = "--manifest-path fuzz/Cargo.toml";

/// The commit of the last release, whose exports the next one is compared with.
const LAST_RELEASE: &str = "68f5432d";
const LAST_VERSION: &str = "2.0.0";
/// The breaks since then that are meant. Each has its step in the changelog.
const BREAKS: &str = "xtask/breaks.txt";

const LINT_GO: &str = "test -z \"$(gofmt -l clients/go)\" && go -C clients/go vet ./...";

/// The crates whose tests `cargo xtask test` runs: the protocols, the storage, the stores, and what they rest on.
const CORE: [&str; 13] = [
    "kernel",
    "protocols",
    "map",
    "governance",
    "handover",
    "state",
    "client-logic",
    "disk",
    "storage",
    "driver",
    "kv",
    "etcd",
    "stores",
];

/// Builds the program as the tests do. Naming a test makes cargo choose the features that tests have.
const BUILD_SYNOD: &str = "cargo build --locked --profile test --bin synod --test paper";
const PROVER: &str = "cargo run -q --locked --package synod-spec --features prover --";
const SYNOD: &str = "\"${CARGO_TARGET_DIR:-target}/debug/synod\"";

/// Builds the simulator for browsers. Its folder is its own, because the compiler may be another.
const BUILD_WASM: &str = with_wasm_rust!(
    "cargo build --locked --package synod-wasm --profile wasm --target wasm32-unknown-unknown \
     --target-dir \"${CARGO_TARGET_DIR:-target}/course\""
);
/// Builds the verifier for browsers, and puts it into its package.
const BUILD_VERIFIER: &str = with_wasm_rust!(
    "cargo rustc --locked --package synod-verifier --crate-type cdylib --profile wasm \
     --target wasm32-unknown-unknown --target-dir \"${CARGO_TARGET_DIR:-target}/course\" && \
     cp \"${CARGO_TARGET_DIR:-target}/course/wasm32-unknown-unknown/wasm/synod_verifier.wasm\" clients/js/verifier.wasm"
);
/// Builds the example as the tests would.
const BUILD_CERTIFICATES: &str = "cargo build --locked --profile test --example certificates --test paper";
const CERTIFICATES: &str = "\"${CARGO_TARGET_DIR:-target}/debug/examples/certificates\"";
/// The arguments with which `synod` exports the course with that simulator.
const EXPORT_COURSE: &str = "lab export --out \"${CARGO_TARGET_DIR:-target}/course/index.html\" \
    --simulator \"${CARGO_TARGET_DIR:-target}/course/wasm32-unknown-unknown/wasm/synod_wasm.wasm\"";

/// What `cargo xtask test` says in the end.
pub(crate) const LEFT_OUT: &str = "\
This has left out the tests of the network, the gateway, the commands, the
library's interface and the laboratory, the linters, the proof, and the checks
of the manual and of other clients. `cargo xtask ci` runs everything.";

/// The steps of `cargo xtask test`, which need nothing but cargo.
pub(crate) fn first() -> Vec<Step> {
    vec![
        build_synod(),
        step("core", None, [format!("cargo test --locked --no-fail-fast {}", core_packages())]),
        step("simulation", None, campaigns(&[("speculative-pbft", 0..10), ("pbft --service etcd", 0..10)])),
        step("demo", None, [format!("{SYNOD} demo --attack equivocate --ops 4000 --exit")]),
    ]
}

/// The other steps of CI in their order: the cheapest and the most often wrong first.
pub(crate) fn rest(runner: Runner) -> Vec<Step> {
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
        step("xtask", None, ["cargo test --locked --package xtask --profile dev"]),
        step("build-tests", None, [format!("cargo test --locked --no-run {}", other_packages())]),
        // Its build would lock the build folder, and its killers have a time limit, so it runs before the lanes part.
        step("mutants", None, ["cargo xtask mutants"]),
        step("page-lint", Some(BROWSER), ["ci --ignore-scripts --no-audit --no-fund", "run check"].map(npm)),
        // The background locks the build folder for minutes. So the steps beside the tests do not call cargo, and the
        // background begins with steps that let the tests start.
        in_background(campaign()),
        in_background(step("lessons", None, [format!("{SYNOD} lab lessons --check")])),
        in_background(step("wasm", Some(WASM_AND_BROWSER), [BUILD_WASM])),
        in_background(step("doc", None, ["RUSTDOCFLAGS='-D warnings' cargo doc --workspace --no-deps --locked"])),
        step("test", None, tests(runner)),
        // The page gives up on a slow simulation, so this step cannot have a low priority.
        test_of_course(),
        test_of_verifier(),
        test_of_site(),
        test_of_search(),
        beside(step("page", Some(BROWSER), [with_synod(&npm("test"))])),
        beside(step("go", Some(GO), [LINT_GO.to_owned(), with_synod("go -C clients/go test -count=1 ./...")])),
        beside(step("traces", Some(PYTHON), [check("storm --rounds 4 --writes-per-second 200")])),
        beside(step("etcd", Some(ETCD_CLIENT), [check("etcd-clients --quick"), check("encryption --seconds 5")])),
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
    format!("npm --prefix crates/laboratory/commands/page {arguments}")
}

/// A line whose tests find the program in the variable `SYNOD`.
fn with_synod(line: &str) -> String {
    format!("SYNOD=\"$(realpath {SYNOD})\" {line}")
}

/// Exports the course with the simulator, and plays it in Chromium. The background has usually built the simulator.
fn test_of_course() -> Step {
    let course = "COURSE=\"$(realpath \"${CARGO_TARGET_DIR:-target}/course/index.html\")\"";
    let test = with_synod(&format!("{course} {}", npm("run test-exported")));
    step("course", Some(WASM_AND_BROWSER), [BUILD_WASM.to_owned(), format!("{SYNOD} {EXPORT_COURSE}"), test])
}

/// Tries the verifier in Chromium and as a package, against the example that shows it.
fn test_of_verifier() -> Step {
    let test = format!("CERTIFICATES=\"$(realpath {CERTIFICATES})\" {}", npm("run test-verifier"));
    step("verifier", Some(WASM_AND_BROWSER), [BUILD_VERIFIER, BUILD_CERTIFICATES, &test])
}

/// Completes the package in clients/js.
pub(crate) fn verifier() -> Step {
    step("verifier", Some(WASM_OR_RUSTUP), [ADD_WASM_TARGET, BUILD_VERIFIER])
}

/// Runs the example `certificates` with that package.
pub(crate) fn certificates() -> Step {
    step("certificates", Some(WASM_OR_RUSTUP), [ADD_WASM_TARGET, BUILD_VERIFIER, BUILD_CERTIFICATES, CERTIFICATES])
}

/// Builds the site with the course of an earlier step. Where that was skipped, a course without the simulator will do.
fn test_of_site() -> Step {
    let folder = "\"${CARGO_TARGET_DIR:-target}/course\"";
    let course = format!("{folder}/index.html");
    let export = format!("test -f {course} || {{ mkdir -p {folder} && {SYNOD} lab export --out {course}; }}");
    step("site", Some(MDBOOK), [export, format!("cargo xtask site --course {course}")])
}

/// Searches that site in Chromium, and looks at it as a phone would.
fn test_of_search() -> Step {
    let site = "SITE=\"$(realpath \"${CARGO_TARGET_DIR:-target}/site\")\"";
    step("search", Some(MDBOOK_AND_BROWSER), [format!("{site} {}", npm("run test-site"))])
}

/// Fails with advice on how to install them unless the tools of the site are there.
pub(crate) fn require_mdbook() -> io::Result<()> {
    if succeeds(MDBOOK.probe) { Ok(()) } else { Err(io::Error::other(MDBOOK.missing)) }
}

/// Builds the program with which the steps simulate and start clusters.
pub(crate) fn build_synod() -> Step {
    step("build", None, [BUILD_SYNOD])
}

/// Writes the course as one file in which visitors can attack the clusters.
pub(crate) fn course() -> Step {
    let export = format!("{SYNOD} {EXPORT_COURSE}");
    step("course", Some(WASM_OR_RUSTUP), [ADD_WASM_TARGET, BUILD_WASM, BUILD_SYNOD, &export])
}

/// Compares the exports of the crate `synod` with those of the last release. Exactly the listed breaks are allowed, and
/// a new version has to allow them, too.
pub(crate) fn api() -> Step {
    // The tool's own copy of a commit lacks symbolic links, and the specification is found through one.
    let release = format!("target/release-{LAST_RELEASE}");
    let compare = format!("cargo semver-checks --package synod --baseline-root {release}/crates/synod");
    let report = "target/exports.txt";
    // Each line of a list of failures names an item, and then its place in the sources.
    let items = format!("sed -nE '/^Failed in:/,/^$/ {{ s/(, previously)? in [^,]*$//; s/^  //p }}' {report}");
    let advice = format!("see {report}; each break that is meant needs a line in {BREAKS} and a step in the changelog");
    let mut lines = vec![
        format!("mkdir -p {release} && git archive {LAST_RELEASE} | tar -x -C {release}"),
        // The tool also fails if it finds breaks.
        format!("{compare} --release-type minor >{report} || grep -q '^Failed in:' {report}"),
        format!("{items} | LC_ALL=C sort | diff {BREAKS} - || {{ echo '{advice}'; false; }}"),
    ];
    if env!("CARGO_PKG_VERSION") != LAST_VERSION {
        lines.push(compare);
    }
    step("api", Some(SEMVER_CHECKS), lines)
}

/// Proves the specification. With another solver among the options, the prover itself says if that is missing.
pub(crate) fn prove(options: &[String]) -> Step {
    let needs = options.iter().all(|option| !option.contains("cvc5")).then_some(Z3);
    let quoted = options.iter().map(|option| format!(" '{}'", option.replace('\'', "'\\''")));
    step("prove", needs, [format!("{PROVER}{}", quoted.collect::<String>())])
}

/// Each protocol that is served, in the seeds that `first` has left. Then a few rounds of the search for stalls.
fn campaign() -> Step {
    let mut lines = campaigns(&[
        ("pbft", 0..40),
        ("speculative-pbft", 10..40),
        ("linear-pbft", 0..15),
        ("byzantine-paxos", 0..20),
        ("paxos", 0..20),
        ("guarded-paxos", 0..20),
    ]);
    // These rounds look for long waits. Round 0 looks for a low rate, which takes many minutes.
    lines.push(format!("{SYNOD} sim search --first 1 --rounds 4 --scripts target/campaign"));
    step("campaign", None, lines)
}

/// A line for each of these protocols, which simulates its seeds under every attack.
fn campaigns(seeds: &[(&str, Range<u64>)]) -> Vec<String> {
    let line = |(protocol, Range { start, end }): &(&str, Range<u64>)| {
        let seeds = format!("--first {start} --seeds {}", end - start);
        format!("{SYNOD} sim --protocol {protocol} --attack any {seeds} --failures target/campaign")
    };
    seeds.iter().map(line).collect()
}

/// The arguments with which cargo selects the crates of [`CORE`], with the features that all other steps have.
fn core_packages() -> String {
    let packages = CORE.map(|name| format!("-p synod-{name}")).join(" ");
    format!("{packages} -p test-features")
}

/// The arguments with which cargo selects all other crates, except for this one, whose dependencies differ.
fn other_packages() -> String {
    let excluded = CORE.map(|name| format!("--exclude synod-{name}")).join(" ");
    format!("--workspace --exclude xtask {excluded}")
}

fn tests(runner: Runner) -> Vec<String> {
    let use_nextest = match runner {
        Runner::Auto => succeeds("cargo nextest --version"),
        Runner::Cargo => false,
        Runner::Nextest => true,
    };
    let packages = other_packages();
    if use_nextest {
        // nextest runs no documentation tests.
        vec![
            format!("cargo nextest run --locked --no-fail-fast {packages}"),
            format!("cargo test --locked --doc {packages}"),
        ]
    } else {
        vec![format!("cargo test --locked --no-fail-fast {packages}")]
    }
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
        // The fuzzer wants a file for each input, and adds its own to the same folder.
        let folder = format!("target/fuzz-corpus/{target}");
        let decode = format!("echo \"$digits\" | tr a-f A-F | basenc --base16 -d >\"{folder}/$label\" || exit");
        let unpack = format!("while read -r label digits; do {decode}; done <fuzz/corpus/{target}.txt");
        let run = format!("cargo fuzz run{sanitizers}{feature} {target} {folder}");
        format!("mkdir -p {folder} && {unpack} && {run} -- -max_total_time={seconds}")
    };
    Ok(step("fuzz", Some(CARGO_FUZZ), targets.iter().map(line)))
}

#[cfg(test)]
mod tests;
