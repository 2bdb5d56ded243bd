//! `synod bench`: measures the cluster's throughput, its latency, and the resources that each operation takes.
//!
//! The load is closed-loop: a fixed number of operations is always outstanding, and each one that ends starts the next.
//! A stall therefore lowers the rate and delays the outstanding operations; requests that an open-loop load would have
//! sent meanwhile are not measured. An operation counts as acknowledged once f+1 replicas have given its result.

mod arguments;
mod attacks;
mod load;
mod probe;
mod progress;
mod recorder;
mod report;
mod usage;
mod workload;

pub use arguments::Bench;
pub(crate) use arguments::CLIENTS_MAX;
pub(crate) use report::{BenchReport, float};

use crate::failure::{Cause, Failure};
use load::Load;
use probe::{Beside, Probe, Probes};
use progress::Progress;
use recorder::{Counts, Recorder};
use report::Measurement;
use std::sync::Arc;
use std::time::{Duration, Instant};
use synod_server::session;
use usage::Snapshot;

/// Runs the benchmark and prints its report.
pub fn run(arguments: &Bench) -> Result<(), Failure> {
    crate::unoptimised::mention();
    if !arguments.attack.is_empty() {
        return attacks::run(arguments);
    }
    let report = session::block_on(measure(arguments))?;
    report.tell(arguments.json)?;
    verdict(report.counts())
}

/// Loads the cluster and measures it. Failed operations are in the report, which [`verdict`] checks.
pub(crate) async fn measure(arguments: &Bench) -> Result<BenchReport, Failure> {
    let folder = probe::near(&arguments.dir);
    let probe = Probe::run(&folder)?;
    let recorder = Arc::new(Recorder::default());
    let load = Load::start(arguments, &recorder).await?;
    let progress = Progress::new();
    progress.run(Duration::from_secs(arguments.warmup), &recorder, "warming up").await;

    let before = Snapshot::take(&load).await;
    let beside = Beside::start(&folder)?;
    recorder.restart();
    let begun = Instant::now();
    progress.run(Duration::from_secs(arguments.seconds), &recorder, "").await;
    // The replicas' counters are read when they have all answered, at both ends, so the interval is the same for both.
    let after = Snapshot::take(&load).await;
    let tally = recorder.finish();
    let took = begun.elapsed();
    let probes = Probes { before: probe, beside: beside.end()? };

    let replicas = load.membership().size();
    load.end(arguments.timeout).await;
    let used = usage::between(&before, &after);
    Ok(BenchReport::new(arguments, Measurement { replicas, tally: &tally, took, used, folder: &folder, probes }))
}

/// Whether a measurement with these counts is a success, and otherwise why not.
pub(crate) fn verdict(counts: Counts) -> Result<(), Failure> {
    if counts.nonsense > 0 {
        let sentence = "enough replicas vouch for answers that no key-value store gives: this cluster runs another \
                        service or version, or more replicas lie than it tolerates";
        Err(Failure::new(Cause::Unverified, sentence))
    } else if counts.acknowledged > 0 {
        Ok(())
    } else if counts.refused > 0 {
        Err(Failure::new(Cause::Failed, "nothing was acknowledged: operations were refused"))
    } else {
        Err(Failure::new(Cause::Unreachable, "nothing was acknowledged in the measured time"))
    }
}

#[cfg(test)]
mod tests;
