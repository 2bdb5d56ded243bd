//! The command-line arguments of `synod sim explore`.

use crate::failure::{Cause, Failure};
use crate::sim::arguments::{check_liars, check_lies, membership};
use clap::Args;
use clap::builder::RangedU64ValueParser;
use std::collections::BTreeSet;
use synod_kernel::{Membership, ReplicaId};
use synod_lab::explore::{Exploration, Liars, Limits, REPLICAS_MAX, SLOTS_MAX, VIEWS_MAX};
use synod_lab::{Protocol, protocol};

/// The default limit on states, for each choice of lying replicas. They take some seconds and 300 MB.
const STATES: u64 = 1_000_000;
/// A higher limit would need more memory than machines have.
const STATES_MAX: u64 = 1 << 31;

/// Check everything that can happen in a small cluster
///
/// Nothing is random: the explorer tries every order of delivering or losing messages, every timer that can expire, and
/// every message that the lying replicas can sign, to any replica at any time. So a rule that is never broken holds for
/// all runs within the bounds, and a violation is shown by a shortest sequence of steps. Time, disks and checkpoints
/// are not modelled; `synod sim` tests those.
///
/// Every choice of lying replicas is explored, except those that are equivalent up to renaming. Even one sequence
/// number and two views can have more states than anybody can wait for. The result is then that no rule is broken
/// within the reported number of steps.
#[derive(Args, Debug)]
#[command(after_help = "\
Examples:
  One of four replicas lies, in one view: can any order of events do harm?
      synod sim explore

  Two of four replicas lie: show a shortest way to break a rule
      synod sim explore --corrupt 2 --beyond-f

  Replica 0 lies; two views, at most one crash, at most ten million states
      synod sim explore --views 2 --crashes 1 --faulty 0 --states 10000000

Exit codes:
  0   as expected: every state was explored and no rule is broken;
      with --beyond-f: a rule is broken
  1   not as expected: a rule is broken;
      with --beyond-f: every state was explored and no rule is broken
  2   inconclusive: the limit on states was reached, or the command was
      interrupted; no rule is broken so far
  64  the command line is not valid
  70  a bug in the explorer

Expect 2 for all but the smallest clusters. It means that no rule is broken
within the reported number of steps, so scripts may treat 2 as success and 1 as
failure. A million states take some seconds and 300 MB, for each choice of
lying replicas.")]
pub(in crate::sim) struct Explore {
    /// The protocol to explore
    #[arg(long, value_name = "NAME", default_value_t = Protocol::Pbft, value_parser = protocol::parse)]
    protocol: Protocol,
    /// How many replicas: n, at most 7
    #[arg(long, value_name = "N", default_value_t = 4, value_parser = number(REPLICAS_MAX))]
    replicas: u16,
    /// How many replicas may lie: f, with n at least 3f+1 [default: as many as n allows]
    #[arg(long, value_name = "F")]
    faults: Option<u16>,
    /// How many replicas do lie [default: f]
    #[arg(long, value_name = "K")]
    corrupt: Option<u16>,
    /// Which replicas lie, e.g. 0,2 [default: every choice of so many]
    #[arg(long = "faulty", value_name = "REPLICAS", value_delimiter = ',', conflicts_with = "corrupt")]
    liars: Option<Vec<u16>>,
    /// Let more than f replicas lie, to see what breaks
    #[arg(long)]
    beyond_f: bool,
    /// How many views to explore; no replica goes beyond the last one
    #[arg(long, value_name = "V", default_value_t = 1, value_parser = number(VIEWS_MAX))]
    views: u16,
    /// How many sequence numbers to explore, with one client request for each
    #[arg(long, value_name = "P", default_value_t = 1, value_parser = number(SLOTS_MAX))]
    places: u16,
    /// How many crashes to explore in one run, at most; a replica may crash between any two effects of a step
    #[arg(long, value_name = "C", default_value_t = 0)]
    crashes: u8,
    /// How many states to explore for each choice of lying replicas, at most
    #[arg(long, value_name = "N", default_value_t = STATES, value_parser = states())]
    states: u64,
    /// Report as JSON
    #[arg(long)]
    json: bool,
}

/// Parses a number from 1 to `max`.
fn number(max: u16) -> RangedU64ValueParser<u16> {
    RangedU64ValueParser::new().range(1..=max.into())
}

/// Parses a limit on states.
fn states() -> RangedU64ValueParser<u64> {
    RangedU64ValueParser::new().range(1..=STATES_MAX)
}

impl Explore {
    /// Whether to report as JSON.
    pub(super) fn is_json(&self) -> bool {
        self.json
    }

    /// Checks that the arguments fit together.
    pub(super) fn exploration(&self) -> Result<Exploration, Failure> {
        let usage = |sentence: String| Failure::new(Cause::Usage, sentence);
        check_lies(self.protocol, "synod sim explore")?;
        if matches!(self.protocol, Protocol::SpeculativePbft | Protocol::LinearPbft) {
            return Err(usage(format!(
                "--protocol {}: the explorer knows the messages of plain PBFT only. \
                     `synod lab lesson certificates-first` \
                 searches a model of speculation, and `synod sim` runs this protocol itself",
                self.protocol
            )));
        }
        let membership = membership(self.protocol, self.replicas, self.faults)?;
        let liars = self.who(membership).map_err(usage)?;
        let states = usize::try_from(self.states).map_err(|_| usage(format!("--states {}: too many", self.states)))?;
        let limits = Limits { states, crashes: self.crashes };
        let Self { protocol, views, places, .. } = *self;
        let exploration = Exploration { protocol, membership, liars, views, slots: places, limits };
        check_liars(membership, exploration.corrupt(), self.beyond_f)?;
        Ok(exploration)
    }

    fn who(&self, membership: Membership) -> Result<Liars, String> {
        let Some(ids) = &self.liars else { return Ok(Liars::Any(self.corrupt.unwrap_or(membership.tolerated()))) };
        let mut liars = BTreeSet::new();
        for &id in ids {
            if !membership.contains(ReplicaId::new(id)) {
                return Err(format!("--faulty: there is no replica {id}; they are 0 to {}", membership.size() - 1));
            }
            if !liars.insert(ReplicaId::new(id)) {
                return Err(format!("--faulty: {id} is there twice"));
            }
        }
        Ok(Liars::These(liars))
    }
}
