//! `synod sim twins`: runs every scenario of a family with twins, up to symmetry.

use super::arguments::{Plan, Running, check_lies, membership};
use crate::failure::{Cause, Failure};
use clap::Args;
use synod_lab::twins::{Bounds, Family, Order, ROUNDS, ROUNDS_MAX};
use synod_lab::{Enumeration, Protocol, protocol};

/// Give each faulty replica a twin, and go through all partitions of the network
///
/// A replica with a twin is two honest copies that share one key. In each of the first rounds, the network is
/// partitioned into blocks of replicas and copies; blocks cannot reach each other. Then the network heals, and all
/// requests must be executed. Scenarios that differ only in the names of the replicas are run once. The same scenario
/// gives the same run on every machine.
#[derive(Args, Debug)]
#[command(after_help = "\
Examples:
  Every scenario of three rounds, four replicas and one twin:
      synod sim twins

  The same with one twin more than the cluster tolerates:
      synod sim twins --beyond-f --fail-fast

  Run a random sample of a larger family; run the second of four shards:
      synod sim twins --replicas 7 --sample 1 --scenarios 10000
      synod sim twins --rounds 4 --shard 1/4 --json > 1.json

  Show what happened in a scenario that broke a rule:
      synod sim replay synod-sim-failures/pbft-twins-Agreement-17.trace

Exit codes:
  0   as expected: no rule was broken; with --beyond-f: a rule was broken
  1   not as expected: a rule was broken; with --beyond-f: no rule was broken
  2   inconclusive: interrupted, or there was no scenario to run
  64  the command line is not valid
  70  a bug in the simulator: a scenario gave two different runs,
      or a run that did too little to be a test")]
pub(super) struct Twins {
    /// The protocol to test
    #[arg(long, value_name = "NAME", default_value_t = Protocol::Pbft, value_parser = protocol::parse)]
    protocol: Protocol,
    /// How many replicas: n
    #[arg(long, value_name = "N", default_value_t = 4, value_parser = clap::value_parser!(u16).range(1..=100))]
    replicas: u16,
    /// How many replicas may lie: f, with n at least 3f+1; so many get a twin [default: as many as n allows]
    #[arg(long, value_name = "F")]
    faults: Option<u16>,
    /// Give f+1 replicas a twin, to see what breaks
    #[arg(long)]
    beyond_f: bool,
    /// How many rounds of partitions there are before the network heals
    #[arg(long, value_name = "R", default_value_t = ROUNDS,
        value_parser = clap::value_parser!(u32).range(1..=i64::from(ROUNDS_MAX)))]
    rounds: u32,
    /// Into how many blocks a partition divides the network, at most
    #[arg(long, value_name = "B", default_value_t = 2, value_parser = clap::value_parser!(u8).range(2..=3))]
    blocks: u8,
    /// Treat replicas as interchangeable if they are primary in none of the first V views [default: one more than
    /// rounds]
    #[arg(long, value_name = "V", value_parser = clap::value_parser!(u64).range(1..))]
    views: Option<u64>,
    /// How many scenarios to run, in all shards together, at most [default: all]
    #[arg(long, value_name = "MAX")]
    scenarios: Option<u64>,
    /// Run the scenarios in a random order drawn from this seed, so that the first ones are a sample of all
    #[arg(long, value_name = "SEED")]
    sample: Option<u64>,
    /// Run only this scenario
    #[arg(long, value_name = "K", conflicts_with_all = ["scenarios", "sample", "shard"])]
    scenario: Option<u64>,
    #[command(flatten)]
    running: Running,
}

impl Twins {
    /// Checks that the arguments fit together.
    pub(super) fn plan(&self) -> Result<Plan<Enumeration>, Failure> {
        let usage = |sentence: String| Failure::new(Cause::Usage, sentence);
        check_lies(self.protocol, "synod sim twins")?;
        let membership = membership(self.protocol, self.replicas, self.faults)?;
        let faults = membership.tolerated();
        let bounds = Bounds {
            membership,
            twins: faults + u16::from(self.beyond_f),
            rounds: self.rounds,
            blocks: self.blocks.into(),
            views: self.views.unwrap_or(u64::from(self.rounds) + 1),
        };
        let family = Family::new(bounds)
            .map_err(|error| usage(format!("--replicas {} --faults {faults}: {error}", self.replicas)))?;
        if let Some(number) = self.scenario
            && number >= family.len()
        {
            return Err(usage(format!("--scenario {number}: they are numbered from 0 to {}", family.len() - 1)));
        }
        let series = Enumeration {
            protocol: self.protocol,
            family,
            order: self.sample.map_or(Order::Numbers, Order::Shuffled),
            first: self.scenario.unwrap_or(0),
            most: self.scenario.map_or(self.scenarios, |_| Some(1)),
            shard: self.running.shard,
        };
        Ok(self.running.plan(series, None, self.beyond_f))
    }
}
