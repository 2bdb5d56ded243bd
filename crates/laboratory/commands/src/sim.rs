//! `synod sim`: simulates whole clusters in virtual time, each in one thread, with the faults and attacks that its seed
//! draws, and checks that they keep the protocol's promises.
//!
//! Its exit codes have meanings of their own, because a verdict is not a failure of the command.

pub(crate) mod arguments;
mod epochs;
mod explore;
mod merge;
mod progress;
pub(crate) mod replay;
pub(crate) mod report;
mod script;
mod search;
mod shrink;
pub(crate) mod traces;
mod twins;
mod validate;

pub use arguments::Sim;

use crate::failure::{Cause, Failure};
use crate::interrupts::Interrupts;
use crate::output::{self, Layout, columns, fitted, program};
use crate::stderr::tell;
use arguments::{Command, Plan, Shrink};
use progress::{Amount, Progress};
use rustix::time::{ClockId, clock_gettime};
use std::path::PathBuf;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, mpsc};
use std::thread;
use std::time::{Duration, Instant};
use synod_lab::campaign::run_all;
use synod_lab::summary::{Finding, Verdict};
use synod_lab::{Next, Series, Summary, Trial};
use synod_server::session;
use traces::Folder;

/// Runs the simulation or the subcommand.
pub fn run(arguments: &Sim) -> Result<(), Failure> {
    match &arguments.command {
        Some(Command::Replay(arguments)) => replay::run(arguments),
        Some(Command::Script(arguments)) => script::run(arguments),
        Some(Command::Shrink(arguments)) => shrink::run(arguments),
        Some(Command::Merge(arguments)) => merge::run(arguments),
        Some(Command::Twins(arguments)) => campaign(&arguments.plan()?).map(drop),
        Some(Command::Explore(arguments)) => explore::run(arguments),
        Some(Command::Search(arguments)) => {
            crate::unoptimised::mention();
            search::run(arguments)
        }
        Some(Command::Epochs(arguments)) => epochs::run(arguments),
        Some(Command::Validate(arguments)) => validate::run(arguments),
        None => {
            let summary = campaign(&arguments.campaign.plan()?)?;
            if arguments.campaign.complete { check_complete(&summary) } else { Ok(()) }
        }
    }
}

/// Runs a series of simulations to its end, and prints the report.
fn campaign<S: Series>(plan: &Plan<S>) -> Result<Summary, Failure> {
    let interrupted = interruption("ending with the runs that are under way")?;
    let amount = Amount { runs: plan.series.len(), time: plan.time };
    let progress = Progress::new(amount, plan.series.summary().subject.units(), plan.jobs.get());
    let folder = plan.failures.as_deref().map(Folder::new);
    let mut failure = None;
    let mut kept: Option<(u64, PathBuf)> = None;
    let mut fingerprint = None;
    let begun = Instant::now();
    let used = processor_time();
    let hear = |trial: &Trial, summary: &Summary| {
        progress.hear(summary.seeds, summary.violations);
        fingerprint = Some(trial.report.fingerprint);
        if trial.broken().is_some()
            && let Some(folder) = &folder
        {
            match keep(plan, folder, trial) {
                Ok(Some((path, text))) => {
                    progress.say(&text);
                    // Keeps the failure with the lowest seed, whichever thread finishes first, so that the report is
                    // reproducible.
                    if kept.as_ref().is_none_or(|(seed, _)| trial.seed() <= *seed) {
                        kept = Some((trial.seed(), path));
                    }
                }
                Ok(None) => {}
                Err(why) => failure = Some(why),
            }
        }
        let is_over = interrupted.load(Ordering::Relaxed) || plan.time.is_some_and(|time| begun.elapsed() >= time);
        let is_enough = plan.fail_fast && summary.violations > 0;
        if is_over || is_enough || failure.is_some() { Next::Stop } else { Next::GoOn }
    };
    let mut summary = run_all(&plan.series, plan.jobs, hear);
    progress.clear();
    summary.seconds = begun.elapsed().as_secs_f64();
    summary.processor_seconds = processor_time().saturating_sub(used).as_secs_f64();
    summary.interrupted = interrupted.load(Ordering::Relaxed);
    let is_single_run = plan.series.len() == Some(1);
    if is_single_run
        && plan.form != report::Form::Json
        && let Some(fingerprint) = fingerprint
    {
        output::print(&format!("The fingerprint of this run is {fingerprint:016x}."))?;
    }
    report::tell(&summary, plan.form)?;
    if let Some(failure) = failure {
        return Err(failure);
    }
    if plan.shrinks
        && let Some((_, path)) = kept
    {
        shrink::tell(&Shrink::of(path), &interrupted)?;
    }
    verdict(&summary)?;
    Ok(summary)
}

/// The processor time that this process has used so far.
fn processor_time() -> Duration {
    Duration::try_from(clock_gettime(ClockId::ProcessCPUTime)).unwrap_or_default()
}

/// Writes the trace of a failed run. Returns its file, and a message about the failure and how to read the trace.
fn keep<S: Series>(plan: &Plan<S>, folder: &Folder, trial: &Trial) -> Result<Option<(PathBuf, String)>, Failure> {
    let Some(path) = folder.keep(&plan.series, trial)? else { return Ok(None) };
    let Some((rule, sentence)) = trial.broken() else { return Ok(None) };
    let unit = plan.series.summary().subject.unit();
    let seed = trial.seed();
    let file = path.display();
    let text = fitted(&format!("{unit} {seed} breaks {rule}: {sentence}\n"), columns());
    let mut text = text + &format!("  its trace is in {file}");
    if !plan.shrinks {
        let program = program();
        let file = output::typed(&path);
        text += &format!("\n  to shorten it and see what happened: {program} sim shrink {file}");
    }
    Ok(Some((path, output::escaped(text.as_bytes(), Layout::Lines))))
}

/// Returns a flag that the first signal sets. A second signal ends the process at once.
pub(crate) fn interruption(consequence: &'static str) -> Result<Arc<AtomicBool>, Failure> {
    let interrupted = Arc::new(AtomicBool::new(false));
    let (sender, ready) = mpsc::channel();
    let flag = interrupted.clone();
    let wait = move || {
        session::block_on(async {
            let mut interrupts = match Interrupts::new() {
                Ok(interrupts) => interrupts,
                Err(error) => {
                    let _ = sender.send(Err(Failure::from(error)));
                    return Ok(());
                }
            };
            let _ = sender.send(Ok(()));
            let signal = interrupts.next().await;
            flag.store(true, Ordering::Relaxed);
            tell!("{signal}: {consequence}; a second signal ends at once");
            interrupts.next().await;
            std::process::exit(130)
        })
    };
    let spawned = thread::Builder::new().name("signals".to_owned()).spawn(wait);
    spawned.map_err(|error| Failure::new(Cause::Disk, format_args!("cannot wait for signals: {error}")))?;
    ready.recv().unwrap_or_else(|_| Err(Failure::new(Cause::Internal, "nobody waits for signals")))?;
    Ok(interrupted)
}

/// The result of the command.
fn verdict(summary: &Summary) -> Result<(), Failure> {
    match summary.verdict() {
        Verdict::AsExpected => Ok(()),
        Verdict::Violated => Err(Failure::told(Cause::Failed)),
        Verdict::Inconclusive => Err(Failure::told(Cause::Inconclusive)),
        Verdict::TesterFailed => {
            let defects: Vec<String> = summary.defects.iter().map(defect).collect();
            Err(Failure::new(Cause::Internal, format_args!("the simulator itself failed\n{}", defects.join("\n"))))
        }
    }
}

/// Ends as inconclusive if an expected event never happened, because it was not tested then.
fn check_complete(summary: &Summary) -> Result<(), Failure> {
    let never: Vec<&str> = summary.never_happened().collect();
    if never.is_empty() {
        return Ok(());
    }
    Err(Failure::new(Cause::Inconclusive, format!("not complete; never happened: {}", never.join(", "))))
}

fn defect(finding: &Finding) -> String {
    format!("number {}: {}; to see it again: {}", finding.seed, finding.sentence, finding.replay)
}
