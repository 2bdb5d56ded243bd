//! The repository's own checks. `cargo xtask ci` is all that CI runs, so whoever has a checkout can run what CI runs.
//!
//! It depends on no crate of ours: it must be able to check them when they do not compile.

mod mutants;
mod repository;
mod site;
mod steps;
mod tidy;

use std::io;
use std::path::PathBuf;
use std::process::{Command, ExitCode};

use clap::{Parser, Subcommand};

use steps::{Missing, Runner};

/// What is no task of ours.
const ELSEWHERE: &str = "Checks on real clusters are `checks/run`, whose --help lists them.
Whether tests notice changes to the code, in place of code-mutants: `cargo mutants --package synod-kernel`.";

/// The repository's own checks.
#[derive(Debug, Parser)]
#[command(name = "cargo xtask", bin_name = "cargo xtask", after_help = ELSEWHERE)]
struct Arguments {
    #[command(subcommand)]
    task: Task,
}

#[derive(Debug, Subcommand)]
enum Task {
    /// Run every check until one fails, and print how long each has taken.
    Ci {
        /// Only print the steps and their commands.
        #[arg(long)]
        list: bool,
        /// What runs the tests.
        #[arg(long, value_enum, default_value_t = Runner::Auto)]
        runner: Runner,
        /// Fail if a step or a part of one cannot be done on this machine, rather than skip it.
        #[arg(long)]
        strict: bool,
        /// Leave out the steps of `cargo xtask test`, which has just passed.
        #[arg(long)]
        after_test: bool,
    },
    /// Check that the formatter would change nothing.
    Fmt,
    /// Run the linter; warnings are errors.
    Clippy,
    /// Check the house rules of docs/contributing/style.md that a machine can check.
    Tidy,
    /// Test the protocols, the storage and the stores, simulate some clusters, and run a real one with a liar.
    Test,
    /// Prove the specification with Z3. --help lists the options.
    #[command(disable_help_flag = true)]
    Prove {
        #[arg(allow_hyphen_values = true)]
        options: Vec<String>,
    },
    /// Simulate some dozens of clusters of each protocol under every attack.
    Campaign,
    /// Lint the laboratory's page, check its types, and test it in Chromium.
    Page,
    /// Export the course with the simulator as WebAssembly, to target/course/index.html.
    Course,
    /// Build the verifier as WebAssembly, so that `npm pack` works in clients/js.
    Verifier,
    /// Run the example of a public registry, with its page.
    Certificates,
    /// Build the manual, the internals and the course as a static site, to target/site. It needs mdBook.
    Site(site::Options),
    /// Build the documentation; warnings are errors.
    Doc,
    /// Compare what the crate `synod` exports with the last release, by cargo-semver-checks. Not part of ci.
    Api,
    /// Check the licences, bans and sources of dependencies with cargo-deny.
    Deny,
    /// Fuzz the decoders with cargo-fuzz. Not part of ci.
    Fuzz {
        /// How long to fuzz each target.
        #[arg(long, value_name = "N", default_value_t = 60, value_parser = clap::value_parser!(u64).range(1..=86_400))]
        seconds: u64,
        /// The one target to fuzz; all by default.
        #[arg(long)]
        target: Option<String>,
    },
    /// Measure synod beside etcd: the same as `checks/run bench-etcd`, with its options.
    #[command(disable_help_flag = true)]
    BenchEtcd {
        #[arg(allow_hyphen_values = true)]
        options: Vec<String>,
    },
    /// Weaken one rule after the other, and run the test, script or seed that has to notice.
    Mutants(mutants::Options),
    /// Build a synod with one of those mistakes in it, and say how to find it. The product stays as it is.
    Plant(mutants::Plant),
}

fn main() -> ExitCode {
    match run(Arguments::parse().task) {
        Ok(true) => ExitCode::SUCCESS,
        Ok(false) => ExitCode::FAILURE,
        Err(error) => {
            eprintln!("xtask: {error}");
            ExitCode::FAILURE
        }
    }
}

/// Does the task and returns whether all was well.
fn run(task: Task) -> io::Result<bool> {
    let root = repository_root()?;
    let mut output = io::stdout();
    let mut one = |name: &str| {
        let steps = steps::rest(Runner::Cargo);
        let step = steps.iter().find(|step| step.name == name).expect("the name of a step");
        steps::run_one(&root, step, &mut output)
    };
    let build_synod = || steps::run_one(&root, &steps::build_synod(), &mut io::stdout());
    match task {
        Task::Ci { list, runner, strict, after_test } => {
            let mut steps = if after_test { Vec::new() } else { steps::first() };
            steps.extend(steps::rest(runner));
            if list {
                steps::list(&steps, &mut io::stdout())?;
                return Ok(true);
            }
            let missing = if strict { Missing::Fails } else { Missing::IsSkipped };
            steps::run(&root, &steps, missing, &mut io::stdout())
        }
        Task::Fmt => one("fmt"),
        Task::Clippy => one("clippy"),
        Task::Tidy => tidy::run(&root, &mut io::stdout()),
        Task::Test => {
            let has_passed = steps::run(&root, &steps::first(), Missing::Fails, &mut io::stdout())?;
            println!("\n{}", steps::LEFT_OUT);
            Ok(has_passed)
        }
        Task::Prove { options } => steps::run_one(&root, &steps::prove(&options), &mut io::stdout()),
        Task::Campaign => Ok(build_synod()? && one("campaign")?),
        Task::Page => Ok(one("page-lint")? && build_synod()? && one("page")?),
        Task::Course => steps::run_one(&root, &steps::course(), &mut io::stdout()),
        Task::Verifier => steps::run_one(&root, &steps::verifier(), &mut io::stdout()),
        Task::Certificates => steps::run_one(&root, &steps::certificates(), &mut io::stdout()),
        Task::Site(options) => site::run(&root, &options, &mut io::stdout()),
        Task::Doc => one("doc"),
        Task::Api => steps::run_one(&root, &steps::api(), &mut io::stdout()),
        Task::Deny => one("deny"),
        Task::Fuzz { seconds, target } => {
            steps::run_one(&root, &steps::fuzz(&root, seconds, target.as_deref())?, &mut io::stdout())
        }
        Task::BenchEtcd { options } => {
            Ok(Command::new(root.join("checks/run")).arg("bench-etcd").args(options).status()?.success())
        }
        Task::Mutants(options) => mutants::run(&root, &options),
        Task::Plant(options) => mutants::plant(&root, &options),
    }
}

/// The folder that holds the workspace, which is the one above this crate.
fn repository_root() -> io::Result<PathBuf> {
    let package = std::env::var_os("CARGO_MANIFEST_DIR").ok_or_else(|| io::Error::other("run me as `cargo xtask`"))?;
    PathBuf::from(package).join("..").canonicalize()
}
