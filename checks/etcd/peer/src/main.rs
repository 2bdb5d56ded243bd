//! A closed loop of puts or gets against etcd, or what speaks like it, over its own gRPC interface.
//!
//! Each client is one HTTP/2 connection to one member, in turn, with a fixed number of calls outstanding on it. What is
//! printed, as JSON, has the names that `synod bench` uses. It asks for nothing that a real client would not, and does
//! no more than it must, so that what is measured is etcd. With `--cometbft` it puts the same load on CometBFT. With
//! `--kubernetes` the load is that of the module of this name.

#[path = "../../../../crates/server/gateway/src/api.rs"]
mod api;
#[expect(dead_code, reason = "no load reads a range as a stream")]
#[path = "differential/store.rs"]
mod store;

mod cometbft;
mod kubernetes;
mod workload;

use std::process::ExitCode;
use std::sync::{Arc, Mutex, PoisonError};
use std::time::{Duration, Instant};

use clap::Parser;
use hdrhistogram::Histogram;
use prost::bytes::Bytes;
use serde_json::json;
use tokio::task::JoinSet;

use api::etcdserverpb as pb;
use store::Store;
use workload::Workload;

/// What to do with any error here: it ends the measurement and is told.
type Problem = Box<dyn std::error::Error + Send + Sync>;

/// Puts a load on an etcd cluster and reports as JSON.
#[derive(Clone, Debug, Parser)]
struct Options {
    /// Client addresses of the members that get the load, as `host:port`.
    #[arg(long, value_delimiter = ',', required = true)]
    endpoints: Vec<String>,
    /// Clients, each a connection of its own.
    #[arg(long, default_value_t = 16, value_parser = clap::value_parser!(u16).range(1..=1024))]
    clients: u16,
    /// Get keys in place of putting them.
    #[arg(long)]
    gets: bool,
    /// Put each key in a transaction that compares its value. The comparison holds for every value but the empty one,
    /// so the keys have to be filled, and a comparison that fails counts as an error.
    #[arg(long, conflicts_with_all = ["gets", "cometbft", "kubernetes"])]
    compare: bool,
    /// The endpoints are those of CometBFT's RPC. Each outstanding put has a connection of its own.
    #[arg(long, conflicts_with_all = ["gets", "fill"])]
    cometbft: bool,
    /// Update, list, watch and compact as Kubernetes does, and fail if an event is missing. The rate counts updates.
    #[arg(long, conflicts_with_all = ["gets", "cometbft"])]
    kubernetes: bool,
    /// Put every key once before anything is measured.
    #[arg(long)]
    fill: bool,
    /// Calls that each client keeps outstanding.
    #[arg(long, default_value_t = 64, value_parser = clap::value_parser!(u16).range(1..=4096))]
    outstanding: u16,
    /// Bytes of each value.
    #[arg(long, default_value_t = 256)]
    value_size: u32,
    /// Different keys.
    #[arg(long, default_value_t = 10_000, value_parser = clap::value_parser!(u32).range(1..))]
    keys: u32,
    /// Seconds to measure. The option has the name that `synod bench` gives it.
    #[arg(long = "duration", default_value_t = 10, value_parser = clap::value_parser!(u64).range(1..))]
    seconds: u64,
    /// Seconds of load before that.
    #[arg(long, default_value_t = 2)]
    warmup: u64,
}

/// Tasks that put the keys in the beginning.
const FILLERS: u32 = 512;
const RANGE: &str = "/etcdserverpb.KV/Range";

/// What was acknowledged since the measurement began. Times are in microseconds.
#[derive(Clone)]
struct Measured {
    latencies: Histogram<u64>,
    /// From the sending of an update until a watcher has its event.
    events: Histogram<u64>,
    /// Of whole lists, with all their pages.
    lists: Histogram<u64>,
    compactions: u64,
    errors: u64,
}

type Shared = Arc<Mutex<Measured>>;

fn main() -> ExitCode {
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build();
    let result = runtime.map_err(Problem::from).and_then(|runtime| runtime.block_on(measure(&Options::parse())));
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

async fn measure(options: &Options) -> Result<serde_json::Value, Problem> {
    let empty = Histogram::new_with_bounds(1, 3_600_000_000, 3)?;
    let nothing = Measured { latencies: empty.clone(), events: empty.clone(), lists: empty, compactions: 0, errors: 0 };
    let shared = Arc::new(Mutex::new(nothing.clone()));
    if options.fill {
        fill(options).await?;
    }
    let (mut tasks, kubernetes) = match options.kubernetes {
        true => (JoinSet::new(), Some(kubernetes::Load::start(options, &shared).await?)),
        false => (start(options, &shared).await?, None),
    };

    tokio::time::sleep(Duration::from_secs(options.warmup)).await;
    let begun = Instant::now();
    with(&shared, |measured| *measured = nothing);
    tokio::time::sleep(Duration::from_secs(options.seconds)).await;
    let took = begun.elapsed();
    let report = with(&shared, |measured| report(options, measured, took));
    tasks.shutdown().await;
    if let Some(load) = kubernetes {
        load.finish().await?;
    }
    Ok(report)
}

/// Connects every client and begins.
async fn start(options: &Options, shared: &Shared) -> Result<JoinSet<()>, Problem> {
    let mut tasks = JoinSet::new();
    for (position, endpoint) in (0..u64::from(options.clients)).zip(options.endpoints.iter().cycle()) {
        let kv = if options.cometbft { None } else { Some(Store::connect(endpoint).await?) };
        for slot in 0..u64::from(options.outstanding) {
            let task = position * u64::from(options.outstanding) + slot;
            // CometBFT refuses a transaction that it has seen before, so each run has other values.
            let seed = task + u64::from(options.cometbft) * (u64::from(std::process::id()) << 32);
            let call = match kv.clone() {
                Some(kv) if options.gets => Call::Get(kv),
                Some(kv) if options.compare => Call::CompareAndPut(kv),
                Some(kv) => Call::Put(kv),
                None => Call::Transaction(cometbft::Node::connect(endpoint).await?),
            };
            tasks.spawn(ask(call, Workload::new(seed, options.keys, options.value_size), shared.clone()));
        }
    }
    Ok(tasks)
}

/// Puts every key once.
async fn fill(options: &Options) -> Result<(), Problem> {
    let mut tasks = JoinSet::new();
    let key = if options.kubernetes { kubernetes::key } else { workload::key };
    for (first, endpoint) in (0..FILLERS).zip(options.endpoints.iter().cycle()) {
        let kv = Store::connect(endpoint).await?;
        let mut workload = Workload::new(u64::from(first), options.keys, options.value_size);
        let keys = (first..options.keys).step_by(FILLERS as usize);
        tasks.spawn(async move {
            for number in keys {
                put(&kv, key(number as usize), workload.next().1).await?;
            }
            Ok::<(), tonic::Status>(())
        });
    }
    while let Some(ended) = tasks.join_next().await {
        ended??;
    }
    Ok(())
}

/// What a task calls, with its connection.
enum Call {
    Get(Store),
    Put(Store),
    CompareAndPut(Store),
    Transaction(cometbft::Node),
}

/// One call after the other, until the task is aborted.
async fn ask(mut call: Call, mut workload: Workload, shared: Shared) {
    loop {
        let (number, value) = workload.next();
        let key = workload::key(number);
        let begun = Instant::now();
        let is_answered = match &mut call {
            Call::Get(kv) => get(kv, key).await.is_ok(),
            Call::Put(kv) => put(kv, key, value).await.is_ok(),
            Call::CompareAndPut(kv) => compare_and_put(kv, key, value).await.is_ok_and(|answer| answer.succeeded),
            Call::Transaction(node) => node.put(&key, &value).await.is_ok(),
        };
        let took = microseconds(begun);
        with(&shared, |measured| match is_answered {
            true => measured.latencies.saturating_record(took),
            false => measured.errors += 1,
        });
        if !is_answered {
            tokio::time::sleep(Duration::from_millis(20)).await;
        }
    }
}

async fn put(kv: &Store, key: Bytes, value: Vec<u8>) -> Result<pb::PutResponse, tonic::Status> {
    kv.call("/etcdserverpb.KV/Put", pb::PutRequest { key, value: value.into(), ..Default::default() }).await
}

async fn compare_and_put(kv: &Store, key: Bytes, value: Vec<u8>) -> Result<pb::TxnResponse, tonic::Status> {
    let is_not_empty = pb::Compare {
        result: pb::compare::CompareResult::NotEqual.into(),
        target: pb::compare::CompareTarget::Value.into(),
        key: key.clone(),
        range_end: Bytes::new(),
        target_union: Some(pb::compare::TargetUnion::Value(Bytes::new())),
    };
    let put = pb::PutRequest { key, value: value.into(), ..Default::default() };
    let put = pb::RequestOp { request: Some(pb::request_op::Request::RequestPut(put)) };
    let txn = pb::TxnRequest { compare: vec![is_not_empty], success: vec![put], failure: Vec::new() };
    kv.call("/etcdserverpb.KV/Txn", txn).await
}

async fn get(kv: &Store, key: Bytes) -> Result<pb::RangeResponse, tonic::Status> {
    kv.call(RANGE, pb::RangeRequest { key, ..Default::default() }).await
}

fn microseconds(since: Instant) -> u64 {
    u64::try_from(since.elapsed().as_micros()).unwrap_or(u64::MAX)
}

fn with<S, T>(shared: &Mutex<S>, what: impl FnOnce(&mut S) -> T) -> T {
    what(&mut shared.lock().unwrap_or_else(PoisonError::into_inner))
}

fn report(options: &Options, measured: &Measured, took: Duration) -> serde_json::Value {
    let operations = measured.latencies.len();
    let quantile = |times: &Histogram<u64>, share| (!times.is_empty()).then(|| times.value_at_quantile(share));
    let share = |share| quantile(&measured.latencies, share);
    json!({
        "ops_per_second": float(operations) / took.as_secs_f64(),
        "p50_us": share(0.5), "p99_us": share(0.99), "p999_us": share(0.999), "max_us": share(1.0),
        "event_p50_us": quantile(&measured.events, 0.5), "event_p99_us": quantile(&measured.events, 0.99),
        "list_p50_us": quantile(&measured.lists, 0.5),
        "events": measured.events.len(), "lists": measured.lists.len(), "compactions": measured.compactions,
        "acknowledged": operations, "errors": measured.errors,
        "seconds": took.as_secs_f64(), "endpoints": options.endpoints.len(), "clients": options.clients,
        "outstanding": options.outstanding, "value_size": options.value_size, "keys": options.keys,
    })
}

/// A count as what ratios are made of.
#[expect(clippy::cast_precision_loss, reason = "no count here comes near 2^52")]
fn float(count: u64) -> f64 {
    count as f64
}
