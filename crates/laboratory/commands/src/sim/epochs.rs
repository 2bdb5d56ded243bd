//! `synod sim epochs`: simulates clusters that change, and reports the seeds that break a rule.

use super::progress::{Amount, Progress};
use crate::failure::{Cause, Failure};
use crate::output;
use clap::Args;
use std::num::NonZero;
use std::sync::atomic::Ordering;
use std::thread;
use synod_epochs::Summary;

/// Simulate clusters that change their members, keys, protocol and service
///
/// In each seed a cluster goes through three changes under load, while replicas crash and up to f members of each
/// epoch lie. The first seed that breaks a rule is shown with its last events.
#[derive(Args, Debug)]
#[command(after_help = "\
Examples:
  Run ten thousand seeds; run seed 159 again:
      synod sim epochs --seeds 10000
      synod sim epochs --first 159 --seeds 1

Exit codes:
  0   no rule was broken
  1   a rule was broken
  2   inconclusive: interrupted
  64  the command line is not valid")]
pub(super) struct Epochs {
    /// How many seeds to run
    #[arg(long, value_name = "N", default_value = "1000")]
    seeds: NonZero<u64>,
    /// The first seed
    #[arg(long, value_name = "SEED", default_value_t = 0)]
    first: u64,
    /// How many seeds run at once [default: one for each core]
    #[arg(long, value_name = "N")]
    jobs: Option<NonZero<usize>>,
}

/// Runs the seeds, and prints the report.
pub(super) fn run(&Epochs { seeds, first, jobs }: &Epochs) -> Result<(), Failure> {
    let end = first.checked_add(seeds.get());
    let end = end.ok_or_else(|| Failure::new(Cause::Usage, "there are not so many seeds; choose a lower --first"))?;
    let interrupted = super::interruption("ending with the runs that are under way")?;
    let cores = thread::available_parallelism().unwrap_or(NonZero::<usize>::MIN);
    let jobs = jobs.unwrap_or(cores);
    let progress = Progress::new(Amount { runs: Some(seeds.get()), time: None }, "seeds", jobs.get());
    let summary = Summary::of(first..end, jobs, &|so_far| {
        progress.hear(so_far.seeds, so_far.failures.len() as u64);
        !interrupted.load(Ordering::Relaxed)
    });
    progress.clear();
    output::print(&format!("{summary}\n"))?;
    if !summary.failures.is_empty() {
        Err(Failure::told(Cause::Failed))
    } else if summary.seeds < seeds.get() {
        Err(Failure::told(Cause::Inconclusive))
    } else {
        Ok(())
    }
}
