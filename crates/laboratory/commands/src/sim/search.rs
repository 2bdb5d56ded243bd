//! `synod sim search`: runs rounds of the search for stalls on all cores, and writes what they find as scripts.

use super::arguments::{FAILURES, parse_time_limit};
use crate::failure::{Cause, Failure};
use crate::output::{self, columns, fitted, program};
use clap::Args;
use serde_json::json;
use std::fs;
use std::num::NonZero;
use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::mpsc;
use std::thread;
use std::time::{Duration, Instant};
use synod_lab::Script;
use synod_lab::search::Finding;
use synod_lab::{Protocol, protocol};

/// How long the search runs if neither a duration nor a number of rounds is given.
const DURATION: Duration = Duration::from_secs(60);

/// Search for a liar that keeps correct clients waiting
///
/// One of four replicas repeats a short pattern of moves: it withholds requests and messages, makes any proposal to any
/// replicas, invents clients, colludes with one, and makes false claims. Each round tries random patterns, and varies
/// those that do the most harm. A pattern that breaks a rule is shortened and written as a script.
#[derive(Args, Debug)]
#[command(after_help = "\
Examples:
  synod sim search --duration 10m
  synod sim search --protocol pbft --rounds 20 --scripts found
  synod sim script found/longest-wait.txt

Exit codes:
  0   no pattern has broken a rule
  1   a pattern has broken a rule")]
pub(super) struct Search {
    /// The protocol to attack [default: each round draws one of those that tolerate lies]
    #[arg(long, value_name = "NAME", value_parser = protocol::parse)]
    protocol: Option<Protocol>,
    /// How many rounds to run [default: as many as the duration allows]
    #[arg(long, value_name = "N", value_parser = clap::value_parser!(u64).range(1..))]
    rounds: Option<u64>,
    /// The number of the first round; a round with the same number tries the same patterns
    #[arg(long, value_name = "R", default_value_t = 0)]
    first: u64,
    /// Stop after this time, e.g. 90s or 10m [default: 1m, unless --rounds is given]
    #[arg(long, value_name = "TIME", value_parser = parse_time_limit)]
    duration: Option<Duration>,
    /// Stop at the first pattern that breaks a rule
    #[arg(long)]
    fail_fast: bool,
    /// How many rounds at once [default: one for each core]
    #[arg(long, value_name = "J")]
    jobs: Option<NonZero<usize>>,
    /// The folder for the scripts; if it is given, the patterns with the longest wait and the lowest rate are written,
    /// too [default: synod-sim-failures]
    #[arg(long, value_name = "DIR")]
    scripts: Option<PathBuf>,
    /// Print the result as JSON
    #[arg(long)]
    json: bool,
}

/// What the rounds have found so far.
#[derive(Default)]
struct Results {
    rounds: u64,
    tries: usize,
    /// The scripts of the patterns that break a rule.
    failures: Vec<PathBuf>,
    longest_wait: Option<Finding>,
    lowest_rate: Option<Finding>,
}

impl Results {
    fn add(&mut self, finding: Finding) {
        self.rounds += 1;
        self.tries += finding.tries;
        if self.longest_wait.as_ref().is_none_or(|worst| finding.longest_wait_ms > worst.longest_wait_ms) {
            self.longest_wait = Some(finding.clone());
        }
        let is_lower = self.lowest_rate.as_ref().is_none_or(|worst| finding.rate_percent < worst.rate_percent);
        if finding.rate_percent.is_some() && is_lower {
            self.lowest_rate = Some(finding);
        }
    }
}

impl Search {
    fn search(&self) -> Result<synod_lab::Search, Failure> {
        let protocols = match self.protocol {
            Some(protocol) if protocol.survives_lies() => vec![protocol],
            Some(protocol) => {
                let sentence = format!("{protocol} tolerates no lies; `{} attacks` shows what stops it", program());
                return Err(Failure::new(Cause::Usage, format_args!("{sentence}")));
            }
            None => Protocol::ALL.into_iter().filter(|protocol| protocol.survives_lies()).collect(),
        };
        Ok(synod_lab::Search { protocols })
    }

    /// Writes the script of a pattern that breaks a rule, and tells of it. Returns the file.
    fn keep_failure(&self, finding: &Finding) -> Result<PathBuf, Failure> {
        let folder = self.scripts.as_deref().unwrap_or(Path::new(FAILURES));
        let path = write(folder, &format!("round-{}.txt", finding.round), finding)?;
        if !self.json {
            let rules: Vec<String> = finding.broken.iter().map(ToString::to_string).collect();
            let heading = format!("Round {} breaks {} with these moves:", finding.round, rules.join(" and "));
            let command = format!("To see it again: {} sim script {}", program(), output::typed(&path));
            output::print(&format!("{}{command}\n", with_moves(&heading, finding)))?;
        }
        Ok(path)
    }
}

/// Runs rounds until the time or their number is used up, and prints the worst that they have found.
pub(super) fn run(arguments: &Search) -> Result<(), Failure> {
    let search = arguments.search()?;
    let stop = super::interruption("ending with what was found so far")?;
    let duration = arguments.duration.or(arguments.rounds.is_none().then_some(DURATION));
    let jobs = arguments.jobs.unwrap_or_else(|| thread::available_parallelism().unwrap_or(NonZero::<usize>::MIN));
    let begun = Instant::now();
    let is_over = || stop.load(Ordering::Relaxed) || duration.is_some_and(|duration| begun.elapsed() >= duration);
    let started = AtomicU64::new(0);
    let work = |findings: mpsc::SyncSender<Finding>| {
        loop {
            let index = started.fetch_add(1, Ordering::Relaxed);
            if is_over() || arguments.rounds.is_some_and(|rounds| index >= rounds) {
                return;
            }
            if findings.send(search.round(arguments.first.wrapping_add(index), &is_over)).is_err() {
                return;
            }
        }
    };
    let mut results = Results::default();
    thread::scope(|scope| {
        let (sender, findings) = mpsc::sync_channel(jobs.get());
        for _ in 0..jobs.get() {
            let sender = sender.clone();
            scope.spawn(|| work(sender));
        }
        drop(sender);
        for finding in findings {
            if !finding.broken.is_empty() {
                stop.fetch_or(arguments.fail_fast, Ordering::Relaxed);
                results.failures.push(arguments.keep_failure(&finding)?);
            }
            results.add(finding);
        }
        Ok::<(), Failure>(())
    })?;
    report(arguments, &results, begun.elapsed())?;
    if results.failures.is_empty() { Ok(()) } else { Err(Failure::told(Cause::Failed)) }
}

fn report(arguments: &Search, results: &Results, took: Duration) -> Result<(), Failure> {
    let Results { rounds, tries, failures, longest_wait, lowest_rate } = results;
    if let Some(folder) = &arguments.scripts {
        for (name, finding) in [("longest-wait.txt", longest_wait), ("lowest-rate.txt", lowest_rate)] {
            if let Some(finding) = finding {
                write(folder, name, finding)?;
            }
        }
    }
    if arguments.json {
        return output::print_json(&json!({
            "rounds": rounds,
            "patterns": tries,
            "seconds": took.as_secs_f64(),
            "failures": failures.iter().map(|path| path.display().to_string()).collect::<Vec<String>>(),
            "longest_wait_ms": longest_wait.as_ref().map(|finding| finding.longest_wait_ms),
            "lowest_rate_percent": lowest_rate.as_ref().and_then(|finding| finding.rate_percent),
        }));
    }
    let mut text = String::new();
    if let Some(finding) = longest_wait {
        let heading = format!("The longest wait was {} ms, in round {}:", finding.longest_wait_ms, finding.round);
        text += &with_moves(&heading, finding);
    }
    if let Some(finding @ Finding { rate_percent: Some(percent), round, .. }) = lowest_rate {
        text += &with_moves(&format!("The lowest rate was {percent} % of that in peace, in round {round}:"), finding);
    }
    let counts = format!("Rounds: {rounds}. Patterns: {tries}. Time: {} s.", took.as_secs());
    let verdict = match failures.len() {
        0 => "No pattern has broken a rule.".to_owned(),
        count => format!("Rounds that have broken a rule: {count}."),
    };
    output::print(&(text + &fitted(&format!("{counts} {verdict}"), columns())))
}

/// A heading, and below it the moves of a pattern.
fn with_moves(heading: &str, finding: &Finding) -> String {
    let moves: String = finding.moves.iter().map(|next| format!("  {next}\n")).collect();
    format!("{heading}\n{moves}")
}

fn write(folder: &Path, name: &str, finding: &Finding) -> Result<PathBuf, Failure> {
    let path = folder.join(name);
    let made = fs::create_dir_all(folder);
    made.map_err(|error| Failure::new(Cause::Disk, format_args!("cannot write {}: {error}", path.display())))?;
    crate::results::write(&path, &finding.script, |earlier| Script::parse(earlier).is_ok())?;
    Ok(path)
}
