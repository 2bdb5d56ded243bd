//! The arguments of the coordinator, of a node and of the demonstration.

use crate::classroom::attacks::attack_by_nodes;
use crate::classroom::channel::PeerKey;
use clap::Args;
use std::fmt;
use std::net::IpAddr;
use synod_kernel::{Membership, Protocol};
use synod_lab::{Attack, protocol};
use synod_protocols::guard::Stance;
use synod_terminal::failure::{Cause, Failure};
use synod_terminal::logging::LogFormat;

/// Start the coordinator of a cluster whose nodes know only its address
///
/// Each node registers with the public keys of its replica. When all nodes are there, the coordinator sends them the
/// cluster's descriptor, shows what they report, and reads commands from standard input: `propagate NODE POSITION
/// VALUE`, `exit [NODE]`, `help`. Nodes take commands from the key of this coordinator only.
#[derive(Args, Debug)]
#[command(after_help = "\
Example, each line in a terminal of its own:
  synod lab coordinator 127.0.0.1 9000 --replicas 3
  synod lab node 127.0.0.1 9001 --coord-ip 127.0.0.1 --coord-port 9000
  synod lab node 127.0.0.1 9002 --coord-ip 127.0.0.1 --coord-port 9000
  synod lab node 127.0.0.1 9003 --coord-ip 127.0.0.1 --coord-port 9000 --attack safety")]
pub(crate) struct CoordinatorArguments {
    /// The address to listen on
    pub(crate) ip: IpAddr,
    /// The port to listen on
    pub(crate) port: u16,
    /// How many nodes the cluster has [default: as few as tolerate a faulty one: 3, or 4 if they may lie]
    #[arg(long = "replicas", value_name = "N", value_parser = clap::value_parser!(u16).range(1..=100))]
    pub(crate) nodes: Option<u16>,
    /// The protocol that they run
    #[arg(long, value_name = "NAME", default_value_t = Protocol::Paxos, value_parser = protocol::parse)]
    pub(crate) protocol: Protocol,
    /// Let Paxos sign its messages, so that nodes can guard themselves against attacks
    #[arg(long, alias = "enable-middleware")]
    pub(crate) guard: bool,
}

/// Start a node that knows only the address of the coordinator
#[derive(Args, Debug)]
#[command(after_help = "\
Example:
  synod lab node 127.0.0.1 9001 --coord-ip 127.0.0.1 --coord-port 9000 --attack liveness --guard")]
pub(crate) struct NodeArguments {
    /// The address of this node
    pub(crate) ip: IpAddr,
    /// The port of this node
    pub(crate) port: u16,
    /// The address of the coordinator
    #[arg(long, alias = "coordip", value_name = "IP")]
    pub(crate) coord_ip: IpAddr,
    /// The port of the coordinator
    #[arg(long, alias = "coordport", value_name = "PORT")]
    pub(crate) coord_port: u16,
    /// The key that the coordinator printed: accept no other coordinator
    #[arg(long, value_name = "KEY")]
    pub(crate) coord_key: Option<PeerKey>,
    /// Attack the others: SAFETY, LIVENESS, IGNORE_PREPARED, or another attack of `synod attacks`
    #[arg(long, value_name = "NAME")]
    pub(crate) attack: Option<String>,
    /// Guard this node against attacks
    #[arg(long, alias = "enable-middleware")]
    pub(crate) guard: bool,
    /// The format of the log
    #[arg(long, value_name = "FORMAT", default_value_t = LogFormat::Text)]
    pub(crate) log_format: LogFormat,
}

/// The variant of the protocol with a guard.
///
/// # Errors
/// If there is none, because the protocol needs none.
pub(crate) fn guarded(protocol: Protocol) -> Result<Protocol, Failure> {
    match protocol {
        Protocol::Paxos | Protocol::GuardedPaxos => Ok(Protocol::GuardedPaxos),
        Protocol::Pbft | Protocol::ByzantinePaxos | Protocol::SpeculativePbft | Protocol::LinearPbft => {
            let sentence = format!("--guard: {protocol} tolerates replicas that lie, so there is nothing to guard");
            Err(Failure::new(Cause::Usage, sentence))
        }
    }
}

/// A cluster of this size, or of the usual one, that tolerates as many faulty nodes as possible.
///
/// # Errors
/// If the protocol cannot have so many.
pub(crate) fn cluster(protocol: Protocol, nodes: Option<u16>) -> Result<Membership, Failure> {
    let nodes = nodes.unwrap_or(protocol.usual_replicas());
    let membership = protocol.membership(nodes, protocol.most_faults(nodes));
    membership.map_err(|error| Failure::new(Cause::Usage, format_args!("--replicas {nodes}: {error}")))
}

/// Refuses an attack on a cluster that tolerates no faulty replica, because its result would show nothing. `option` is
/// the argument to blame.
///
/// # Errors
/// If it is such an attack.
pub(crate) fn check_victims(
    protocol: Protocol,
    tolerated: u16,
    attack: Attack,
    option: impl fmt::Display,
) -> Result<(), Failure> {
    if tolerated > 0 || attack == Attack::NONE {
        return Ok(());
    }
    let enough = protocol.usual_replicas();
    let sentence = format!(
        "{option}: so few replicas tolerate no faulty one, so an attack shows nothing; {protocol} needs {enough}"
    );
    Err(Failure::new(Cause::Usage, sentence))
}

impl NodeArguments {
    /// The name of the node's attack, if it makes one, and whether it guards itself, in a cluster of this protocol that
    /// tolerates so many faulty nodes.
    pub(crate) fn behaviour(&self, protocol: Protocol, tolerated: u16) -> Result<(Option<String>, Stance), Failure> {
        if self.guard && protocol != Protocol::GuardedPaxos {
            let sentence =
                format!("--guard: the nodes of this cluster run {protocol}; give --guard to its coordinator, too");
            return Err(Failure::new(Cause::Usage, sentence));
        }
        let stance = if self.guard { Stance::Guarding } else { Stance::Trusting };
        let attack = attack_by_nodes(protocol, self.attack.as_deref())?;
        check_victims(protocol, tolerated, attack, "--attack")?;
        Ok((attack.description().map(|description| description.name.to_owned()), stance))
    }
}

/// Run a coordinator and its nodes on this machine, attack them, and check the result
#[derive(Args, Debug)]
#[command(after_help = "\
Examples:
  synod lab demo                              # three nodes agree on six values
  synod lab demo --attack safety --exit       # the first leader proposes different values
  synod lab demo --attack safety --guard --exit

Exit codes:
  0   safe, or detected: the faulty node was proved to be faulty
  1   stuck, or violated: nodes differ
  64  the command line makes no sense")]
pub(crate) struct DemoArguments {
    /// How many nodes [default: as few as tolerate a faulty one: 3, or 4 if they may lie]
    #[arg(long = "replicas", value_name = "N", value_parser = clap::value_parser!(u16).range(1..=25))]
    pub(crate) nodes: Option<u16>,
    /// The protocol that they run
    #[arg(long, value_name = "NAME", default_value_t = Protocol::Paxos, value_parser = protocol::parse)]
    pub(crate) protocol: Protocol,
    /// Let the first node attack the others: SAFETY, LIVENESS, IGNORE_PREPARED, or another attack of `synod attacks`
    #[arg(long, value_name = "NAME")]
    pub(crate) attack: Option<String>,
    /// Guard the other nodes against attacks
    #[arg(long, alias = "enable-middleware")]
    pub(crate) guard: bool,
    /// End after the verdict, and do not wait for Ctrl-C
    #[arg(long)]
    pub(crate) exit: bool,
    /// Report as JSON, and end
    #[arg(long)]
    pub(crate) json: bool,
}
