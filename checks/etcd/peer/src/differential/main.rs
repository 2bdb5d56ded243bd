//! The same random requests to etcd and to a gateway, whose answers have to be the same.
//!
//! Both stores must be empty at first. In each round one task asks alone, about all keys, so that every number in the
//! answers is compared. Then many ask at once, each about keys of its own. Both stores get their writes in another
//! order then, so a revision counts as the same if it is that of the same write.

#[path = "../../../../../crates/server/gateway/src/api.rs"]
mod api;

mod answer;
mod draw;
mod known;
mod lane;
mod request;
mod side;
mod store;

use std::process::ExitCode;
use std::time::Instant;

use clap::Parser;
use serde_json::json;
use tokio::task::JoinSet;

use api::etcdserverpb as pb;
use draw::{Draw, Scope};
use lane::{Lane, Tally};
use store::Store;

/// What to do with an error that is no answer: it ends the comparison and is told.
type Problem = Box<dyn std::error::Error + Send + Sync>;

/// Tasks that ask at once.
const LANES: u32 = 128;
/// Requests of each in one round, at most.
const ROUND: u64 = 100;
/// How many times as many the one has that asks alone.
const ALONE: u64 = 4;
/// Differences after which the comparison ends.
const DIFFERENCES_MAX: usize = 20;

/// Compares a gateway with etcd, and reports as JSON.
#[derive(Debug, Parser)]
struct Options {
    /// Where etcd listens, as `host:port`.
    #[arg(long)]
    etcd: String,
    /// Where the gateway listens.
    #[arg(long)]
    gateway: String,
    /// How many requests, roughly.
    #[arg(long, default_value_t = 100_000)]
    requests: u64,
    /// Decides what is asked.
    #[arg(long, default_value_t = 0)]
    seed: u64,
    /// Leaves out what a gateway refuses or answers differently if it encrypts all values.
    #[arg(long)]
    encrypted: bool,
}

fn main() -> ExitCode {
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build();
    let result = runtime.map_err(Problem::from).and_then(|runtime| runtime.block_on(compare(&Options::parse())));
    match result {
        Ok(report) => {
            println!("{report:#}");
            ExitCode::SUCCESS
        }
        Err(problem) => {
            eprintln!("error: {problem}");
            ExitCode::FAILURE
        }
    }
}

async fn compare(options: &Options) -> Result<serde_json::Value, Problem> {
    let begun = Instant::now();
    let etcd = Store::connect(&options.etcd).await?;
    let gateway = Store::connect(&options.gateway).await?;
    let status: pb::StatusResponse = etcd.call("/etcdserverpb.Maintenance/Status", pb::StatusRequest {}).await?;
    let new = |scope| Lane::new(&etcd, &gateway, &status.version, Draw::new(scope, options.seed, options.encrypted));
    let mut alone = new(Scope::Whole);
    let mut lanes: Vec<Lane> = (0..LANES).map(|lane| new(Scope::Lane(lane))).collect();
    let mut left = options.requests;
    let mut total = Tally::default();
    while left > 0 && total.differences.len() < DIFFERENCES_MAX {
        let each = (left / (u64::from(LANES) + ALONE)).clamp(1, ROUND);
        left = left.saturating_sub(each * (u64::from(LANES) + ALONE));
        // Our side gives up a connection that has brought some ten thousand small answers.
        let etcd = Store::connect(&options.etcd).await?;
        let gateway = Store::connect(&options.gateway).await?;
        for lane in lanes.iter_mut().chain([&mut alone]) {
            lane.reconnect(&etcd, &gateway);
        }
        alone = alone.play(ALONE * each).await?;
        let mut tasks: JoinSet<Result<Lane, Problem>> = lanes.drain(..).map(|lane| lane.play(each)).collect();
        while let Some(lane) = tasks.join_next().await {
            lanes.push(lane??);
        }
        alone.clear().await?;
        let told = total.differences.len();
        // Each lane counts from its first round on, so the sum is made anew.
        total = Tally::default();
        for lane in lanes.iter().chain([&alone]) {
            total.add(&lane.tally);
        }
        eprintln!("{} answers, {} differences", total.answers.values().sum::<u64>(), total.differences.len());
        // Whoever ends this early has them, too.
        for difference in total.differences.iter().skip(told) {
            eprintln!("{difference}");
        }
    }
    Ok(json!({
        "requests": total.answers.values().sum::<u64>(),
        "seconds": begun.elapsed().as_secs_f64(),
        "answers": total.answers,
        "known": total.known,
        "differences": total.differences,
    }))
}
