//! The command-line arguments of `synod demo`.

use clap::{Args, ValueEnum};
use std::path::PathBuf;
use synod_lab::{Protocol, protocol};

/// Run a cluster on this machine, under load and under attack
///
/// Makes the keys of a cluster, starts its replicas as separate processes that speak TLS and write to disk, writes keys
/// through the verifying client, and reads everything back. With --attack the first primary lies from the start. If the
/// cluster tolerates one more fault, an honest replica is killed in the middle of the load and started again. Ends with
/// code 1 if any acknowledged write is lost or wrong.
///
/// Unless --exit is given, the cluster then stays up. A gateway serves etcd's clients at 127.0.0.1:2379, or at the next
/// free port, and on a terminal there is a prompt at which you write and read, kill replicas, cut them off, and let
/// them lie. A page for your browser shows the cluster, and has buttons that do the same.
#[derive(Args, Debug)]
#[command(after_help = "\
Examples:
  synod demo                              the cluster stays up for you to use and to break
  synod demo --attack equivocate --exit   the first primary makes contradictory proposals
  synod demo --replicas 7 --attack silent --input /etc/services --exit --json")]
pub struct Demo {
    /// Make the cluster in this folder and keep it [default: a temporary folder, removed at the end]
    #[arg(long)]
    pub(crate) dir: Option<PathBuf>,
    /// The protocol: pbft, speculative-pbft, linear-pbft or byzantine-paxos tolerate replicas that lie; paxos
    /// or guarded-paxos tolerate crashes only
    #[arg(long, value_name = "NAME", default_value_t = Protocol::SpeculativePbft, value_parser = protocol::parse)]
    pub(crate) protocol: Protocol,
    /// How many replicas: n, from 1 to 100 [default: 4, or 3 with paxos]
    #[arg(long, value_name = "N", value_parser = clap::value_parser!(u16).range(1..=100))]
    pub(crate) replicas: Option<u16>,
    /// How many replicas may be faulty: f [default: as many as n allows]
    #[arg(long, value_name = "F")]
    pub(crate) faults: Option<u16>,
    /// How many keys to write
    #[arg(long, value_name = "N", default_value_t = 20_000)]
    #[arg(value_parser = clap::value_parser!(u32).range(1..=1_000_000))]
    pub(crate) ops: u32,
    /// Write the lines of this file [default: lines of synod's own licence and source code]
    #[arg(long, value_name = "FILE")]
    pub(crate) input: Option<PathBuf>,
    /// How the first primary lies
    #[arg(long, value_name = "NAME", default_value = "none")]
    pub(crate) attack: Attack,
    /// End after the demonstration, rather than leave the cluster up for you to use
    #[arg(long)]
    pub(crate) exit: bool,
    /// Read the commands of the prompt from standard input, also if it is no terminal; `\help` lists them
    #[arg(long, conflicts_with_all = ["exit", "json"])]
    pub(crate) prompt: bool,
    /// Report as JSON
    #[arg(long)]
    pub(crate) json: bool,
    /// The port of replica 0; the other replicas get the next ports, and the admin pages those after them [default: any
    /// free ports]
    #[arg(long, value_name = "PORT", value_parser = clap::value_parser!(u16).range(1..))]
    pub(crate) base_port: Option<u16>,
    /// The port at which the gateway serves etcd's clients [default: 2379, or the next free port]
    #[arg(long, value_name = "PORT", value_parser = clap::value_parser!(u16).range(1..), conflicts_with = "exit")]
    pub(crate) gateway_port: Option<u16>,
    /// The port of the page for your browser [default: 7800, or any that is free]
    #[arg(long, value_name = "PORT", conflicts_with = "exit")]
    pub(crate) page_port: Option<u16>,
}

/// How the first primary lies.
#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
pub(crate) enum Attack {
    /// It is honest
    None,
    /// It sends nothing to anybody
    Silent,
    /// It proposes different batches to different replicas
    Equivocate,
}

impl Attack {
    /// The `--attack` that the first primary is started with.
    pub(crate) fn lie(self) -> Option<&'static str> {
        match self {
            Self::None => None,
            Self::Silent => Some("silent"),
            Self::Equivocate => Some("equivocate"),
        }
    }
}
