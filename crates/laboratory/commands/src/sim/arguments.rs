//! The command-line arguments of `synod sim`.

use super::epochs::Epochs;
use super::explore::Explore;
use super::report::Form;
use super::search::Search;
use super::twins::Twins;
use super::validate::Validate;
use crate::classroom::catalogue_name;
use crate::failure::{Cause, Failure};
use clap::{Args, Subcommand};
use std::io::{self, IsTerminal};
use std::num::NonZero;
use std::path::PathBuf;
use std::time::Duration;
use synod_kernel::Membership;
use synod_lab::{Assault, Attack, Campaign, NamedService, Protocol, Shard, Workload, protocol, service};
use synod_server::arguments::parse_seconds;

/// The default folder for traces of failures.
pub(super) const FAILURES: &str = "synod-sim-failures";
/// The number of seeds if neither a number nor a duration is given.
const SEEDS: u64 = 1000;
/// How long a simulation runs on a terminal, at most, if neither a number of seeds nor a duration is given.
const TIME_LIMIT: Duration = Duration::from_secs(60);

/// Who waits for the result.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Audience {
    /// A person at a terminal.
    Person,
    /// A program that reads a file or a pipe.
    Script,
}

impl Audience {
    /// Who reads standard output.
    fn of_output() -> Self {
        if io::stdout().is_terminal() { Self::Person } else { Self::Script }
    }
}

/// Simulate clusters under faults and attacks, and check every run
///
/// Each seed is one cluster with clients, disks, a network and perhaps an attacker, simulated in one thread and in
/// virtual time: messages are lost and duplicated, replicas crash in the middle of a write, the power fails. Checkers
/// watch that the protocol keeps its promises. The same seed gives the same run on every machine.
#[derive(Args, Debug)]
#[command(
    args_conflicts_with_subcommands = true,
    after_help = "\
Examples:
  Draw an attack, or none, for each seed; run for a minute, or a thousand seeds:
      synod sim --attack any
      synod sim --attack any --seeds 1000

  Is a lying primary tolerated? What happens if two of four replicas lie?
      synod sim --attack equivocate --seeds 10000
      synod sim --attack equivocate --corrupt 2 --beyond-f --seeds 100

  Simulate a long time, with an operation per second and a fault per minute:
      synod sim --attack any --load steady

  Run for ten minutes; run the second of four shards; merge all four shards:
      synod sim --attack any --duration 10m
      synod sim --attack any --seeds 1000000 --shard 1/4 --json > 1.json
      synod sim merge 0.json 1.json 2.json 3.json

  Does any seed break a rule? Shorten the first run that does, and show it:
      synod sim --attack any --shrink

Exit codes:
  0   as expected: no rule was broken; with --beyond-f: a rule was broken
  1   not as expected: a rule was broken; with --beyond-f: no rule was broken
  2   inconclusive: interrupted, or no run finished in time;
      with --complete: some expected event never happened
  64  the command line or a file is not valid
  70  a bug in the simulator: a seed gave two different runs,
      or a run that did too little to be a test"
)]
pub struct Sim {
    #[command(subcommand)]
    pub(super) command: Option<Command>,
    #[command(flatten)]
    pub(super) campaign: CampaignArguments,
}

#[derive(Debug, Subcommand)]
pub(super) enum Command {
    Twins(Twins),
    Replay(Replay),
    Script(Script),
    Shrink(Shrink),
    Merge(Merge),
    Explore(Explore),
    Search(Search),
    Epochs(Epochs),
    Validate(Validate),
}

/// Replay the trace of a run, and show what happens in it
///
/// A trace is a text file with the options of a run, its random choices and its outcome. As long as the code is the
/// same, it replays identically on every machine; if the run differs, the command says so.
#[derive(Args, Debug)]
#[command(after_help = "\
Example:
  synod sim replay synod-sim-failures/pbft-none-Agreement-17.trace

Exit codes:
  0   the outcome is the one in the trace
  1   the outcome is another one
  64  the file is not a trace, or a trace of another version
  70  the run differs from the one in the trace, so the outcome says nothing")]
pub(super) struct Replay {
    /// The trace file
    pub(super) file: PathBuf,
    /// Replay it as closely as possible if the code has changed since
    #[arg(long)]
    pub(super) near: bool,
    /// Show every event, with its time
    #[arg(long)]
    pub(super) everything: bool,
    /// Show at most so many events, the last ones [default: 1000]
    #[arg(long, value_name = "N")]
    pub(super) last: Option<NonZero<usize>>,
}

/// Run a script: you decide what happens, and see how the replicas react
///
/// A script defines the replicas, the clients' requests, which messages are delivered, delayed or lost, which timers
/// expire, and which replicas crash. The expected events are written below each command, and the run must produce the
/// same ones; where none are written yet, any are accepted. docs/learning/simulator.md has the main commands, and
/// crates/laboratory/lab/scripts has examples that explain the protocol.
#[derive(Args, Debug)]
#[command(after_help = "\
Example:
  synod sim script crates/laboratory/lab/scripts/pbft/equivocating_primary.txt

Exit codes:
  0   the events are the ones written in the script
  1   the events are other ones
  64  the file is not a script, or one of its commands cannot be carried out")]
pub(super) struct Script {
    /// The script file
    pub(super) file: PathBuf,
    /// Write the events of this run into the script; refused if the run breaks other rules than the script expects
    #[arg(long)]
    pub(super) write: bool,
}

/// Shorten the trace of a failure
///
/// Reduces options, removes random choices and makes their values smaller as long as the same rule is broken, and then
/// shows the events that are left. The result is reproducible, unless the command is stopped early.
#[derive(Args, Debug)]
#[command(after_help = "\
Example:
  synod sim shrink synod-sim-failures/pbft-none-Agreement-17.trace

Exit codes:
  0   done
  64  the file is not the trace of a failure
  70  a bug in the simulator: the shortened trace does not replay identically")]
pub(super) struct Shrink {
    /// The trace file
    pub(super) file: PathBuf,
    /// The file for the shortened trace [default: beside the original, ending in .min.trace]
    #[arg(long, value_name = "FILE", value_parser = synod_server::arguments::named_file())]
    pub(super) out: Option<PathBuf>,
    /// Try at most so many shorter candidates
    #[arg(long, value_name = "N", default_value_t = synod_lab::shrink::ATTEMPTS_MAX)]
    pub(super) attempts: u64,
    /// Stop after this time, e.g. 90s or 10m, with the shortest trace found by then
    #[arg(long, value_name = "TIME", value_parser = parse_time_limit)]
    duration: Option<Duration>,
}

/// Merge the results of all shards of a simulation
///
/// Reads the files that `synod sim --shard I/N --json` wrote on each machine, and reports as if it had been one run.
#[derive(Args, Debug)]
#[command(after_help = "Example:\n  synod sim merge 0.json 1.json 2.json --json > all.json")]
pub(super) struct Merge {
    /// The results of the shards
    #[arg(required = true, value_name = "FILE")]
    pub(super) files: Vec<PathBuf>,
    /// End with code 2 if some expected event never happened in any run
    #[arg(long)]
    pub(super) complete: bool,
    /// Also list the known faults of a document like crates/laboratory/lab/faults.md, with what caused each
    #[arg(long, value_name = "FILE", conflicts_with = "json")]
    pub(super) coverage: Option<PathBuf>,
    /// Also list how often each event happened and each rule of the protocol was applied
    #[arg(long, conflicts_with = "json")]
    pub(super) counts: bool,
    /// Report as JSON
    #[arg(long)]
    pub(super) json: bool,
}

#[derive(Args, Debug)]
pub(super) struct CampaignArguments {
    /// The protocol to simulate
    #[arg(long, value_name = "NAME", default_value_t = Protocol::Pbft, value_parser = protocol::parse)]
    protocol: Protocol,
    /// What the clusters serve: `kv`, the key-value store, or `etcd`, etcd's data model with transactions, watches and
    /// leases
    #[arg(long, value_name = "NAME", default_value_t = NamedService::DEFAULT, value_parser = service::parse)]
    service: NamedService,
    /// How many replicas: n [default: the fewest that tolerate one faulty replica: 4 with pbft, 3 with paxos; with
    /// pbft and --attack any, a quarter of the seeds have 6]
    #[arg(long, value_name = "N", value_parser = clap::value_parser!(u16).range(1..=100))]
    replicas: Option<u16>,
    /// How many replicas may be faulty: f, with n at least 3f+1, or 2f+1 with paxos [default: as many as n allows]
    #[arg(long, value_name = "F")]
    faults: Option<u16>,
    /// The attack that the faulty replicas carry out: a name from `synod attacks`, none, or any to draw one for each
    /// seed
    #[arg(long, value_name = "NAME", default_value = "none")]
    attack: String,
    /// What faulty clients do: a client attack from `synod attacks`, none, or any to draw one for a third of the seeds,
    /// except with --beyond-f [default: any with --attack any or with an attack that needs clients, else none]
    #[arg(long = "client-attack", value_name = "NAME")]
    clients: Option<String>,
    /// How many replicas the attacker controls [default: f, or f+1 with --beyond-f]
    #[arg(long, value_name = "K")]
    corrupt: Option<u16>,
    /// Let the attacker control more than f replicas, to see what breaks
    #[arg(long)]
    beyond_f: bool,
    /// How much happens in a run: `dense` has some hundred operations and most faults within two seconds; `steady` has
    /// about an operation per second and a fault per minute, for half an hour
    #[arg(long, value_name = "NAME", default_value_t = Workload::Dense)]
    load: Workload,
    /// How many seeds to run, in all shards together [default: 1000, or as many as --duration allows; on a terminal,
    /// those of the 1000 that finish within a minute]
    #[arg(long, value_name = "N")]
    seeds: Option<u64>,
    /// Run only this seed
    #[arg(long, value_name = "S", conflicts_with_all = ["seeds", "duration", "first", "shard"])]
    seed: Option<u64>,
    /// Start no more runs after this time, e.g. 90s or 10m
    #[arg(long, value_name = "TIME", value_parser = parse_time_limit)]
    duration: Option<Duration>,
    /// The first seed
    #[arg(long, value_name = "S", default_value_t = 0)]
    first: u64,
    /// End with code 2 if some expected event never happened in any run
    #[arg(long)]
    pub(super) complete: bool,
    #[command(flatten)]
    running: Running,
}

/// How to go through a series of runs.
#[derive(Args, Debug)]
pub(super) struct Running {
    /// How many runs at once [default: one for each core]
    #[arg(long, value_name = "J")]
    jobs: Option<NonZero<usize>>,
    /// Run only this part of the series: 0/4 is every fourth run, from the first one on
    #[arg(long, value_name = "I/N", default_value = "0/1")]
    pub(super) shard: Shard,
    /// The folder for the traces of failures [default: synod-sim-failures; with --beyond-f they are not written]
    #[arg(long, value_name = "DIR")]
    failures: Option<PathBuf>,
    /// Stop at the first run that breaks a rule
    #[arg(long)]
    fail_fast: bool,
    /// Stop at the first run that breaks a rule, shorten it, and show what happened
    #[arg(long, conflicts_with = "json")]
    shrink: bool,
    /// Also list how often each event happened and each rule of the protocol was applied
    #[arg(long, conflicts_with = "json")]
    counts: bool,
    /// Report as JSON
    #[arg(long)]
    json: bool,
}

impl Shrink {
    /// The arguments for this trace, with defaults for all others.
    pub(super) fn of(file: PathBuf) -> Self {
        Self { file, out: None, attempts: synod_lab::shrink::ATTEMPTS_MAX, duration: None }
    }

    /// How long the search for a shorter trace may take, if that is limited.
    pub(super) fn time(&self) -> Option<Duration> {
        self.duration
    }
}

impl Running {
    /// The plan for this series, with a time limit if `time` is given. With `beyond_f`, traces of failures are kept
    /// only if `--failures` names a folder.
    pub(super) fn plan<S>(&self, series: S, time: Option<Duration>, beyond_f: bool) -> Plan<S> {
        Plan {
            series,
            jobs: self.jobs.unwrap_or_else(|| std::thread::available_parallelism().unwrap_or(NonZero::<usize>::MIN)),
            time,
            fail_fast: self.fail_fast || self.shrink,
            shrinks: self.shrink,
            failures: self.failures.clone().or_else(|| (!beyond_f || self.shrink).then(|| PathBuf::from(FAILURES))),
            form: Form::of(self.json, self.counts),
        }
    }
}

/// The membership for these numbers; without `faults`, f is as large as possible.
pub(crate) fn membership(protocol: Protocol, replicas: u16, faults: Option<u16>) -> Result<Membership, Failure> {
    let faults = faults.unwrap_or(protocol.most_faults(replicas));
    protocol
        .membership(replicas, faults)
        .map_err(|error| Failure::new(Cause::Usage, format!("--replicas {replicas} --faults {faults}: {error}")))
}

/// Refuses a protocol that tolerates no lies, for a `command` in which replicas lie.
pub(super) fn check_lies(protocol: Protocol, command: &str) -> Result<(), Failure> {
    if protocol.survives_lies() {
        return Ok(());
    }
    let sentence = format!("--protocol {protocol}: it tolerates replicas that stop, and in `{command}` they lie");
    Err(Failure::new(Cause::Usage, sentence))
}

/// A series to run, and how, after all checks.
pub(super) struct Plan<S> {
    pub(super) series: S,
    pub(super) jobs: NonZero<usize>,
    pub(super) time: Option<Duration>,
    pub(super) fail_fast: bool,
    /// Whether to shorten the first failure and show it.
    pub(super) shrinks: bool,
    /// The folder for the traces of failures; `None` to keep none.
    pub(super) failures: Option<PathBuf>,
    /// The format of the report.
    pub(super) form: Form,
}

impl CampaignArguments {
    /// Checks that the arguments fit together.
    pub(super) fn plan(&self) -> Result<Plan<Campaign>, Failure> {
        self.plan_for(Audience::of_output())
    }

    /// The time limit. If a person waits at a terminal, and the arguments neither set a limit nor ask for a certain
    /// seed or failure, there is a default limit.
    fn time(&self, audience: Audience) -> Option<Duration> {
        let Running { shard, fail_fast, shrink, json, .. } = self.running;
        let is_thorough = self.complete || fail_fast || shrink || json || shard != Shard::WHOLE;
        match (self.duration, self.seeds.or(self.seed), audience) {
            (Some(limit), _, _) => Some(limit),
            (None, None, Audience::Person) if !is_thorough => Some(TIME_LIMIT),
            (None, _, Audience::Person | Audience::Script) => None,
        }
    }

    fn plan_for(&self, audience: Audience) -> Result<Plan<Campaign>, Failure> {
        let usage = |sentence: String| Failure::new(Cause::Usage, sentence);
        let replicas = self.replicas.unwrap_or(self.protocol.usual_replicas());
        let membership = membership(self.protocol, replicas, self.faults)?;
        let name = catalogue_name(self.protocol, &self.attack);
        let assault = Assault::named(&name, self.protocol).map_err(|error| {
            usage(format!("--attack: {}", elsewhere(&name, self.protocol).unwrap_or_else(|| error.to_string())))
        })?;
        let clients = match (&self.clients, assault) {
            (Some(name), _) => Assault::named_by_clients(&name.to_ascii_lowercase())
                .map_err(|error| usage(format!("--client-attack: {error}")))?,
            (None, Assault::Any) => Assault::Any,
            (None, Assault::Only(attack)) if attack.takes_clients() => Assault::Any,
            (None, Assault::Only(_)) => Assault::Only(Attack::NONE),
        };
        // A protocol that tolerates no lying replicas is attacked by clients only.
        let is_for_clients = assault == Assault::Any && self.corrupt.is_none() && membership.tolerated() == 0;
        let assault = if is_for_clients { Assault::Only(Attack::NONE) } else { assault };
        let is_peaceful = assault == Assault::Only(Attack::NONE);
        let is_one_enough = matches!(assault, Assault::Only(attack) if attack.breaks(self.protocol));
        let most = membership.tolerated() + u16::from(self.beyond_f && !is_one_enough);
        let corrupt = self.corrupt.unwrap_or(if is_peaceful { 0 } else { most });
        if is_peaceful && corrupt > 0 {
            return Err(usage(format!("--corrupt {corrupt} needs an --attack: `synod attacks` shows them")));
        }
        if !is_peaceful && corrupt == 0 {
            return Err(usage(format!(
                "--attack {assault}: nobody is there to carry it out; at least one replica has to be corrupted, and {} \
                 replicas tolerate {}",
                membership.size(),
                membership.tolerated()
            )));
        }
        check_number(membership, corrupt)?;
        match assault {
            Assault::Only(attack) if is_one_enough => {
                if !self.beyond_f {
                    return Err(usage(format!(
                        "--attack {attack}: one liar is too many for {}; --beyond-f shows what breaks then",
                        self.protocol
                    )));
                }
            }
            Assault::Only(_) | Assault::Any => check_liars(membership, corrupt, self.beyond_f)?,
        }
        let (first, seeds) = match (self.seed, self.seeds, self.duration) {
            (Some(seed), _, _) => (seed, Some(1)),
            (None, None, None) => (self.first, Some(SEEDS)),
            (None, seeds, _) => (self.first, seeds),
        };
        let series = Campaign {
            protocol: self.protocol,
            membership,
            larger: None,
            service: self.service,
            assault,
            clients,
            corrupt,
            workload: self.load,
            first,
            seeds,
            shard: self.running.shard,
        };
        let series = if self.replicas.is_none() { series.with_larger() } else { series };
        Ok(self.running.plan(series, self.time(audience), self.beyond_f))
    }
}

/// A hint for an attack that does not exist on this protocol, but for clients or on another protocol.
fn elsewhere(name: &str, here: Protocol) -> Option<String> {
    if Attack::named_by_clients(name).is_ok() {
        return Some(format!("`{name}` is done by clients: --client-attack {name}"));
    }
    let other = Protocol::ALL.into_iter().find(|protocol| Attack::named(name, *protocol).is_ok())?;
    Some(format!("`{name}` is no attack on {here}; try --protocol {other} --attack {name}"))
}

/// Checks that there are so many replicas.
fn check_number(membership: Membership, corrupt: u16) -> Result<(), Failure> {
    let replicas = membership.size();
    if corrupt <= replicas {
        return Ok(());
    }
    Err(Failure::new(Cause::Usage, format!("--corrupt {corrupt}: there are only {replicas} replicas")))
}

/// Checks the number of lying replicas: more than f are allowed only with `--beyond-f`.
pub(super) fn check_liars(membership: Membership, corrupt: u16, beyond_f: bool) -> Result<(), Failure> {
    check_number(membership, corrupt)?;
    let usage = |sentence: String| Err(Failure::new(Cause::Usage, sentence));
    let replicas = membership.size();
    let faults = membership.tolerated();
    if corrupt > faults && !beyond_f {
        return usage(format!(
            "--corrupt {corrupt}: {replicas} replicas tolerate {faults} faulty ones with --faults {faults}, and \
             nothing is promised beyond; --beyond-f shows what breaks then"
        ));
    }
    if corrupt <= faults && beyond_f {
        return usage(format!("--beyond-f: --corrupt {corrupt} is not more than the {faults} that may lie"));
    }
    Ok(())
}

pub(super) fn parse_time_limit(text: &str) -> Result<Duration, String> {
    parse_seconds(text, 1..=6_000_000).map(Duration::from_secs)
}

#[cfg(test)]
mod tests;
