//! `synod lab prices`: what it costs to tolerate crashes, and what it costs to tolerate lies.
//!
//! A single server and a cluster of each protocol get the same load in turns, so that other work on the machine affects
//! all of them. Each is new, in a folder of its own, and ends before the next one starts.

mod list;
mod quantities;

use crate::bench::{self, Bench, BenchReport};
use crate::failure::{Cause, Failure};
use crate::interrupts::Interrupts;
use crate::local::{self, ClusterFolder, Replicas};
use crate::stderr::tell;
use clap::Args;
use list::{PriceList, Priced};
use std::fmt;
use std::path::PathBuf;
use synod_folders::ReplicaSettings;
use synod_kernel::Protocol;
use synod_server::arguments::parse_seconds;
use synod_server::{genesis, session};

/// The most faults that all clusters can tolerate: a cluster has at most a hundred replicas, and PBFT needs 3f+1.
const FAULTS_MAX: i64 = 33;

/// Measure what each protocol costs, compared with a single server
///
/// Starts a single server, then clusters that tolerate f faults with Paxos, Byzantine Paxos and PBFT, or PBFT clusters
/// of several sizes, all on this machine, and gives them the same load of puts in turns. Prints the medians: throughput
/// and latency, and for each operation the processor time, messages, signatures and syncs.
#[derive(Args, Debug)]
#[command(after_help = "\
Examples:
  Under a high load, in about four minutes:
      synod lab prices

  For one write at a time:
      synod lab prices --clients 1 --outstanding 1

  What it costs to have more replicas, of which more may lie:
      synod lab prices --replicas 4,7,13 --clients 1 --outstanding 1

Nothing else should run on the machine.

Exit codes:
  0   everything was measured
  2   inconclusive: it was interrupted
  3   a cluster acknowledged nothing
  64  the command line makes no sense")]
pub(super) struct Prices {
    /// How many faults the clusters tolerate: f
    #[arg(long, value_name = "F", default_value_t = 1, value_parser = clap::value_parser!(u16).range(1..=FAULTS_MAX))]
    faults: u16,
    /// Compare PBFT clusters of so many replicas instead, each of which tolerates as many faults as it can
    #[arg(long, value_name = "N", num_args = 1.., value_delimiter = ',', conflicts_with = "faults")]
    #[arg(value_parser = clap::value_parser!(u16).range(1..=100))]
    replicas: Vec<u16>,
    /// How often each cluster is measured
    #[arg(long, value_name = "R", default_value_t = 3, value_parser = clap::value_parser!(u16).range(1..=1000))]
    rounds: u16,
    /// How long each measurement takes, e.g. 10s or 1m
    #[arg(long = "duration", value_name = "TIME", default_value = "10s")]
    #[arg(value_parser = |text: &str| parse_seconds(text, 1..=3600))]
    seconds: u64,
    /// How long the load runs before that, e.g. 2s or 1m
    #[arg(long, value_name = "TIME", default_value = "2s", value_parser = |text: &str| parse_seconds(text, 0..=3600))]
    warmup: u64,
    /// Clients, each with connections and a session of its own
    #[arg(long, value_name = "C", default_value_t = 16)]
    #[arg(value_parser = clap::value_parser!(u16).range(1..=bench::CLIENTS_MAX))]
    clients: u16,
    /// Operations that each client keeps outstanding
    #[arg(long, value_name = "O", default_value_t = 64, value_parser = clap::value_parser!(u16).range(1..=4096))]
    outstanding: u16,
    /// Report as JSON, with every round
    #[arg(long)]
    json: bool,
}

/// A cluster to measure, or a single server, which tolerates no fault.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
struct Service {
    protocol: Protocol,
    replicas: u16,
    faults: u16,
}

impl Service {
    /// The clusters to compare. Everything is compared to the first one.
    fn chosen(arguments: &Prices) -> Vec<Self> {
        let protocol = Protocol::Pbft;
        let sized = |&replicas: &u16| Self { protocol, replicas, faults: protocol.most_faults(replicas) };
        match &arguments.replicas[..] {
            [] => Self::all(arguments.faults).to_vec(),
            sizes => sizes.iter().map(sized).collect(),
        }
    }

    /// A single server, and the smallest clusters that tolerate so many faults.
    fn all(faults: u16) -> [Self; 4] {
        let cluster = |protocol: Protocol| {
            let replicas = u16::try_from(protocol.fewest_replicas(faults)).expect("at most a hundred");
            Self { protocol, replicas, faults }
        };
        // With one replica, all protocols do the same: log, execute, answer. Paxos signs no votes.
        let alone = Self { protocol: Protocol::Paxos, replicas: 1, faults: 0 };
        [alone, cluster(Protocol::Paxos), cluster(Protocol::ByzantinePaxos), cluster(Protocol::Pbft)]
    }
}

impl fmt::Display for Service {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.pad(if self.replicas == 1 { "one server" } else { self.protocol.name() })
    }
}

pub(super) fn run(arguments: &Prices) -> Result<(), Failure> {
    crate::unoptimised::mention();
    let list = session::block_on(async {
        let mut interrupts = Interrupts::new()?;
        tokio::select! {
            measured = measure_all(arguments) => measured,
            signal = interrupts.next() => {
                Err(Failure::new(Cause::Inconclusive, format_args!("{signal}: ended before everything was measured")))
            }
        }
    })?;
    list.tell(arguments.json)
}

async fn measure_all(arguments: &Prices) -> Result<PriceList, Failure> {
    let mut services: Vec<(Service, Vec<BenchReport>)> =
        Service::chosen(arguments).into_iter().map(|service| (service, Vec::new())).collect();
    for round in 1..=arguments.rounds {
        for (service, reports) in &mut services {
            tell!("round {round} of {}: {service}, n = {}", arguments.rounds, service.replicas);
            reports.push(measure(*service, arguments).await?);
        }
    }
    let services = services.into_iter().map(|(service, rounds)| Priced::new(service, rounds)).collect();
    Ok(PriceList::new(arguments, services))
}

/// Starts a service, measures it and ends it. If that fails, its folders are kept.
async fn measure(service: Service, arguments: &Prices) -> Result<BenchReport, Failure> {
    let folder = ClusterFolder::new(None)?;
    let measured = measure_in(&folder, service, arguments).await;
    measured.inspect_err(|_| tell!("folders and logs are kept in {}", folder.keep().display()))
}

async fn measure_in(folder: &ClusterFolder, service: Service, arguments: &Prices) -> Result<BenchReport, Failure> {
    let Service { protocol, replicas, faults } = service;
    let options = local::options(protocol, replicas, faults, None)?;
    let made = genesis::make(folder.path(), &options, |_| ReplicaSettings::default())?;
    let mut replicas = Replicas::start(&made.replicas, None)?;
    local::wait_until_connected(&mut replicas, &made).await?;
    let report = bench::measure(&load(arguments, made.client)).await?;
    replicas.check()?;
    bench::verdict(report.counts())?;
    replicas.end();
    Ok(report)
}

/// The load, which is the same for all.
fn load(arguments: &Prices, dir: PathBuf) -> Bench {
    let Prices { seconds, warmup, clients, outstanding, .. } = *arguments;
    Bench { dir, seconds, warmup, clients, outstanding, ..Bench::default() }
}

#[cfg(test)]
mod tests;
