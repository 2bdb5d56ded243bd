//! The command line: all commands, their arguments and their help.

use crate::attacks::Attacks;
use crate::bench::Bench;
use crate::demo::Demo;
use crate::gateway::Gateway;
use crate::genesis::{DEFAULT_BASE_PORT, GivenAddress};
use crate::kv::Kv;
use crate::lab::Lab;
use crate::sim::Sim;
use crate::status::StatusArguments;
use clap::{Args, Parser, Subcommand};
use std::ops::RangeInclusive;
use std::path::PathBuf;
use std::time::Duration;
use synod_kernel::descriptor::ServiceName;
use synod_lab::names::UnknownName;
use synod_lab::{Attack, Protocol, protocol};
use synod_terminal::logging::LogFormat;

const EXAMPLES: &str = "\
Examples:
  See a cluster of four replicas survive a lying primary, in a few seconds:
      synod demo --attack equivocate --exit

  Make a cluster, and start its four replicas, each in a terminal of its own:
      synod genesis dev --replicas 4 --dir cluster
      synod start --dir cluster/replica-0

  Write and read a key, check the status of the cluster, and measure it:
      synod kv --dir cluster/client put hello world
      synod kv --dir cluster/client get hello
      synod status --dir cluster/client
      synod bench --dir cluster/client --clients 16

  Simulate a thousand clusters under faults and attacks, and check every run:
      synod sim --attack any

  See why PBFT needs each of its parts, by breaking simpler protocols:
      synod lab lessons

Exit codes:
  0   done
  1   failed, or the answer is no, for instance because a key is absent
  2   inconclusive: a simulation ended before it reached a verdict
  3   too few replicas answered; a write may or may not have happened
  4   replicas sent something that does not verify
  64  the command line is not valid
  70  a bug in synod
  74  an error of the disk, or of another part of the system
  78  keys, descriptor, settings or folders cannot be used
  130 ended at once by a second signal

SYNOD_LOG=debug makes every command log to standard error what it does.";

/// Byzantine fault-tolerant replication
///
/// A cluster of n replicas keeps one state. Up to f of them, with n at least 3f+1, may be hacked, broken or corrupted,
/// and clients still get correct results. Any number may crash, and no acknowledged write is lost.
#[derive(Debug, Parser)]
#[command(name = "synod", version, after_help = EXAMPLES, subcommand_required = true, arg_required_else_help = false)]
pub(crate) struct Cli {
    #[command(subcommand)]
    pub(crate) command: Command,
}

#[derive(Debug, Subcommand)]
pub(crate) enum Command {
    Demo(Demo),
    /// Make the keys, the descriptor and the folders of a cluster
    #[command(subcommand)]
    Genesis(GenesisCommand),
    Start(Start),
    Recover(Recover),
    Kv(Kv),
    Gateway(Gateway),
    Status(StatusArguments),
    Bench(Bench),
    Lab(Lab),
    Sim(Sim),
    Attacks(Attacks),
}

#[derive(Debug, Subcommand)]
pub(crate) enum GenesisCommand {
    /// Make the keys and folders of a development cluster
    Dev(DevGenesis),
}

/// Make the keys and folders of a development cluster
///
/// Writes one folder for every replica (replica-0, replica-1, ...), for every client and for the operator. All keys are
/// made on this machine, so the descriptor marks the cluster permanently as a development cluster. The replicas run on
/// this machine; with --address they run on machines of their own, to which you copy their folders.
#[derive(Args, Debug)]
#[command(after_help = "\
Examples:
  synod genesis dev --replicas 7 --faults 2 --dir cluster --base-port 7600
  synod genesis dev --address alpha,beta,10.0.0.3,'[fd00::4]:7700' --dir cluster")]
pub(crate) struct DevGenesis {
    /// The protocol: pbft or byzantine-paxos tolerate replicas that lie; paxos or guarded-paxos tolerate crashes only
    #[arg(long, value_name = "NAME", default_value_t = Protocol::Pbft, value_parser = protocol::parse)]
    pub(crate) protocol: Protocol,
    /// How many replicas: n, from 1 to 100 [default: one for each --address; without any, 4, or 3 with paxos]
    #[arg(long, value_name = "N", value_parser = clap::value_parser!(u16).range(1..=100))]
    pub(crate) replicas: Option<u16>,
    /// The address of each replica, from replica 0 on: a name or an IP address, with or without a port [default: all on
    /// this machine]
    #[arg(long, value_name = "HOST[:PORT]", num_args = 1.., value_delimiter = ',')]
    pub(crate) address: Vec<GivenAddress>,
    /// How many replicas may be faulty: f, with n at least 3f+1, or 2f+1 with paxos [default: as many as n allows]
    #[arg(long, value_name = "F")]
    pub(crate) faults: Option<u16>,
    /// What the replicas run: etcd for the store that `synod gateway` serves to etcd's clients, or the name of your own
    /// service, such as locks/1 [default: synod's key-value store]
    #[arg(long, value_name = "NAME", value_parser = ServiceName::new)]
    pub(crate) service: Option<ServiceName>,
    /// The size of the store at which all replicas refuse writes, e.g. 512MiB or 8GiB; it cannot be changed later
    /// [default: 2GiB with --service etcd, otherwise none]
    #[arg(long, value_name = "SIZE")]
    pub(crate) quota: Option<crate::quota::Quota>,
    /// How many clients; each gets its own folder and keys: client, client-2, client-3, ...
    #[arg(long, value_name = "N", default_value_t = 1, value_parser = clap::value_parser!(u16).range(1..=1000))]
    pub(crate) clients: u16,
    /// The folder to create; it may exist if it is empty
    #[arg(long)]
    pub(crate) dir: PathBuf,
    /// How many batches may be in progress after the last stable checkpoint: L, at least 2K [default: 256, less if n is
    /// large]
    #[arg(long, value_name = "L")]
    pub(crate) window: Option<u64>,
    /// How many batches lie between two checkpoints: K [default: 128, or half of --window]
    #[arg(long, value_name = "K")]
    pub(crate) checkpoint_interval: Option<u64>,
    /// How many batches the primary may have in progress at once [default: 8]
    #[arg(long, value_name = "N")]
    pub(crate) pipeline: Option<u64>,
    /// The maximum size of a batch, in bytes [default: 1048576]
    #[arg(long, value_name = "BYTES")]
    pub(crate) batch_bytes: Option<u32>,
    /// The port of replica 0; the other replicas get the next ports, and the admin pages those after them. With
    /// --address, the port of each replica whose address has none
    #[arg(long, value_name = "PORT", default_value_t = DEFAULT_BASE_PORT)]
    #[arg(value_parser = clap::value_parser!(u16).range(1..))]
    pub(crate) base_port: u16,
    /// Report as JSON
    #[arg(long)]
    pub(crate) json: bool,
}

/// Run one replica until it is told to end
///
/// Ctrl-C and SIGTERM end it in an orderly way. It logs to standard error; the variable SYNOD_LOG sets the level, e.g.
/// SYNOD_LOG=debug. The admin address in the descriptor serves /healthz, /readyz and /metrics.
#[derive(Args, Debug)]
#[command(after_help = "Example:\n  synod start --dir cluster/replica-0")]
pub(crate) struct Start {
    /// The replica's folder
    #[arg(long)]
    pub(crate) dir: PathBuf,
    /// Make this replica lie, to test the others, in one of the ways that `synod attacks` lists: silent, equivocate,
    /// lying-replies, ...; only in a development cluster
    #[arg(long, value_name = "NAME", value_parser = lie)]
    pub(crate) lie: Option<Attack>,
    /// The format of the log
    #[arg(long, value_name = "FORMAT", default_value_t = LogFormat::Text)]
    pub(crate) log_format: LogFormat,
    /// End also when standard input is closed
    #[arg(long, hide = true)]
    pub(crate) until_stdin_closes: bool,
}

/// Let a replica start whose data was lost, or restored from a copy
///
/// A replica must never contradict what it has signed, so it does not start without its log. This command notes that it
/// may have forgotten votes. From the next start on it fetches what is missing from the others, and votes again by
/// itself once it cannot contradict itself any more. Its keys and its descriptor must be in the folder.
#[derive(Args, Debug)]
#[command(after_help = "Example:\n  synod recover --dir cluster/replica-2\n  synod start --dir cluster/replica-2")]
pub(crate) struct Recover {
    /// The replica's folder
    #[arg(long)]
    pub(crate) dir: PathBuf,
}

/// The attack of this name. PBFT has all that any protocol withstands; which of them suit the cluster's protocol is
/// checked when that is known.
fn lie(name: &str) -> Result<Attack, UnknownName> {
    Attack::named(name, Protocol::Pbft)
}

/// The longest duration that the command line accepts.
const DURATION_MAX: Duration = Duration::from_secs(24 * 60 * 60);

/// Reads `500ms`, `30s`, `2m`.
pub(crate) fn parse_duration(text: &str) -> Result<Duration, String> {
    let split = text.find(|letter: char| !letter.is_ascii_digit()).unwrap_or(text.len());
    let (digits, unit) = text.split_at(split);
    let explain = || "write a number and a unit, like 500ms, 30s or 2m".to_owned();
    let number: u32 = digits.parse().map_err(|_| explain())?;
    let duration = match unit {
        "ms" => Duration::from_millis(number.into()),
        "s" => Duration::from_secs(number.into()),
        "m" => Duration::from_secs(60 * u64::from(number)),
        _ => return Err(explain()),
    };
    if duration.is_zero() || duration > DURATION_MAX {
        return Err("a time between 1ms and one day is needed".to_owned());
    }
    Ok(duration)
}

/// Reads whole seconds, `10`, `10s` or `2m`, and checks that they are in the range `allowed`.
pub(crate) fn parse_seconds(text: &str, allowed: RangeInclusive<u64>) -> Result<u64, String> {
    let (digits, unit) = match (text.strip_suffix('s'), text.strip_suffix('m')) {
        (Some(digits), _) => (digits, 1),
        (None, Some(digits)) => (digits, 60),
        (None, None) => (text, 1),
    };
    let number: u32 = digits.parse().map_err(|_| "write whole seconds or minutes, like 10, 10s or 2m".to_owned())?;
    let seconds = u64::from(number) * unit;
    if allowed.contains(&seconds) {
        return Ok(seconds);
    }
    Err(format!("between {} and {} seconds are possible", allowed.start(), allowed.end()))
}

#[cfg(test)]
mod tests;
