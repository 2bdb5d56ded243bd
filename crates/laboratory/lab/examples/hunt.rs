//! Runs the default campaign until a rule is broken or a limit is reached, and prints the result as one line of JSON.
//!
//! With `--script` it plays that script instead, and prints the rules that are broken.
//!
//! `cargo xtask mutants` builds this from sources with planted mistakes. It is small, so that it builds quickly.

use clap::Parser;
use rustix::time::{ClockId, clock_gettime};
use serde_json::{Value, json};
use std::collections::BTreeMap;
use std::error::Error;
use std::num::NonZero;
use std::ops::Range;
use std::path::{Path, PathBuf};
use std::process::ExitCode;
use std::sync::Mutex;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;
use std::{fs, thread};
use synod_lab::script::Script;
use synod_lab::search::Search;
use synod_lab::summary::Finding;
use synod_lab::{Assault, Campaign, NamedService, Next, Protocol, Shard, Summary, Trial, Workload, protocol, service};
use synod_sim::Rule;
use synod_testkit::chooser::Seeded;

#[global_allocator]
static ALLOCATOR: mimalloc::MiMalloc = mimalloc::MiMalloc;

/// Runs the default campaign on clusters that tolerate one faulty replica.
#[derive(Debug, Parser)]
struct Arguments {
    /// Simulates clusters that change instead, which draw their protocols and services. Or searches for a stall, with
    /// one round for each seed.
    #[arg(value_parser = ["epochs", "search"])]
    simulator: Option<String>,
    /// The protocol.
    #[arg(long, default_value_t = Protocol::Pbft, value_parser = protocol::parse)]
    protocol: Protocol,
    /// What the clusters serve.
    #[arg(long, default_value_t = NamedService::DEFAULT, value_parser = service::parse)]
    service: NamedService,
    /// Seeds, at most.
    #[arg(long, default_value_t = u64::MAX)]
    seeds: u64,
    /// Processor time, at most, in seconds. After that no more seeds are started.
    #[arg(long, default_value_t = u64::MAX)]
    seconds: u64,
    /// Goes by these rules alone. Runs of epochs always go by all rules.
    #[arg(long, value_delimiter = ',', value_parser = rule)]
    rules: Vec<Rule>,
    /// The first seed.
    #[arg(long, default_value_t = 0)]
    first: u64,
    /// How many seeds run at once.
    #[arg(long, default_value = "1")]
    jobs: NonZero<usize>,
    /// Plays the script in this file instead.
    #[arg(long, exclusive = true)]
    script: Option<PathBuf>,
}

fn main() -> ExitCode {
    let Arguments { simulator, protocol, service, seeds, seconds, rules, first, jobs, script } = Arguments::parse();
    if let Some(path) = script {
        return play(&path);
    }
    let bound = Duration::from_secs(seconds);
    let range = first..first.saturating_add(seeds);
    match simulator.as_deref() {
        Some("epochs") => return hunt_in_epochs(range, bound, jobs),
        Some(_) => return hunt_for_stalls(protocol, range, bound),
        None => {}
    }
    let Ok(membership) = protocol.membership(protocol.usual_replicas(), 1) else { return ExitCode::FAILURE };
    let campaign = Campaign {
        protocol,
        membership,
        service,
        larger: None,
        assault: Assault::Any,
        clients: Assault::Any,
        workload: Workload::Dense,
        corrupt: membership.tolerated(),
        first,
        seeds: Some(seeds.min(u64::MAX - first)),
        shard: Shard::WHOLE,
    }
    .with_larger();
    if !rules.is_empty() {
        return hunt_by_rules(&campaign, &rules, bound, jobs);
    }
    let summary =
        campaign.run(
            jobs,
            |_: &Trial, so_far: &Summary| {
                if so_far.violations > 0 || processor_time() > bound { Next::Stop } else { Next::GoOn }
            },
        );
    let first = |findings: &[Finding]| findings.first().map_or(Value::Null, |finding| json!(finding));
    let failure = first(&summary.failures);
    let defect = first(&summary.defects);
    let seconds = processor_time().as_secs_f64();
    let seeds = summary.seeds;
    println!("{}", json!({ "seeds": seeds, "cpu_seconds": seconds, "failure": failure, "defect": defect }));
    ExitCode::SUCCESS
}

fn rule(name: &str) -> Result<Rule, String> {
    Rule::ALL.into_iter().find(|rule| rule.to_string() == name).ok_or_else(|| format!("there is no rule {name}"))
}

fn hunt_by_rules(campaign: &Campaign, rules: &[Rule], bound: Duration, jobs: NonZero<usize>) -> ExitCode {
    let begun = AtomicU64::new(0);
    let failures = Mutex::new(BTreeMap::new());
    let failures = || failures.lock().expect("no thread has panicked");
    let work = || {
        while failures().is_empty() && processor_time() <= bound {
            let is_left = |begun: u64| (Some(begun) < campaign.seeds).then_some(begun + 1);
            let Ok(index) = begun.try_update(Ordering::Relaxed, Ordering::Relaxed, is_left) else { return };
            let seed = campaign.first + index;
            let failure = campaign.setup(seed).run(rules, &mut Seeded::new(seed)).failure;
            if let Some(failure) = failure {
                failures().insert(seed, failure.violation);
            }
        }
    };
    thread::scope(|scope| {
        for _ in 0..jobs.get() {
            scope.spawn(work);
        }
    });
    let first = failures().pop_first();
    let failure = first.map(|(seed, it)| json!({ "seed": seed, "rule": it.rule.to_string(), "sentence": it.sentence }));
    let seeds = begun.into_inner();
    let seconds = processor_time().as_secs_f64();
    println!("{}", json!({ "seeds": seeds, "cpu_seconds": seconds, "failure": failure, "defect": null }));
    ExitCode::SUCCESS
}

/// The transcript is not compared, because a harmless change alters it too.
fn play(path: &Path) -> ExitCode {
    let broken = || -> Result<Vec<String>, Box<dyn Error>> {
        let performance = Script::parse(&fs::read_to_string(path)?)?.play()?;
        Ok(performance.ending.broken.iter().map(ToString::to_string).collect())
    };
    match broken() {
        Ok(broken) => {
            println!("{}", json!({ "broken": broken }));
            ExitCode::SUCCESS
        }
        Err(error) => {
            eprintln!("{}: {error}", path.display());
            ExitCode::FAILURE
        }
    }
}

fn hunt_in_epochs(seeds: Range<u64>, bound: Duration, jobs: NonZero<usize>) -> ExitCode {
    let goes_on = |so_far: &synod_epochs::Summary| so_far.failures.is_empty() && processor_time() <= bound;
    let summary = synod_epochs::Summary::of(seeds, jobs, &goes_on);
    let first = summary.failures.first();
    let failure = first.map(|it| json!({ "seed": it.seed, "rule": format!("{:?}", it.rule), "sentence": it.sentence }));
    let seconds = processor_time().as_secs_f64();
    println!("{}", json!({ "seeds": summary.seeds, "cpu_seconds": seconds, "failure": failure, "defect": null }));
    ExitCode::SUCCESS
}

fn hunt_for_stalls(protocol: Protocol, rounds: Range<u64>, bound: Duration) -> ExitCode {
    let search = Search { protocols: vec![protocol] };
    let is_over = || processor_time() > bound;
    let mut finished = 0_u64;
    let mut failure = None;
    for round in rounds {
        let finding = search.round(round, &is_over);
        finished += 1;
        if let Some(rule) = finding.broken.first() {
            let moves: Vec<String> = finding.moves.iter().map(ToString::to_string).collect();
            failure = Some(json!({ "seed": round, "rule": rule.to_string(), "sentence": moves.join(", ") }));
        }
        if failure.is_some() || is_over() {
            break;
        }
    }
    let seconds = processor_time().as_secs_f64();
    println!("{}", json!({ "seeds": finished, "cpu_seconds": seconds, "failure": failure, "defect": null }));
    ExitCode::SUCCESS
}

/// The processor time of this process so far.
fn processor_time() -> Duration {
    Duration::try_from(clock_gettime(ClockId::ProcessCPUTime)).unwrap_or_default()
}
