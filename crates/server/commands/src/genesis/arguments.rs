//! The arguments of `synod genesis`, and their help.

use super::{DEFAULT_BASE_PORT, DraftGenesis, GivenAddress, SignGenesis};
use crate::arguments::{parse_quota, parse_size};
use crate::ceremony::safeguards::Safeguards;
use crate::ceremony::terms::Terms;
use clap::builder::{PossibleValuesParser, TypedValueParser};
use clap::{Args, Subcommand};
use std::path::PathBuf;
use synod_kernel::Protocol;
use synod_kernel::descriptor::ServiceName;
use synod_stores::quota::Quota;

/// Make the keys, the descriptor and the folders of a cluster
#[derive(Debug, Subcommand)]
pub enum GenesisCommand {
    /// Make the keys and folders of a development cluster
    Dev(DevGenesis),
    /// Put the operators' cards together into the draft of a cluster
    Draft(DraftGenesis),
    /// Review the draft of a cluster, and sign it
    Sign(SignGenesis),
}

/// Make the keys and folders of a development cluster
///
/// Writes one folder for every replica (replica-0, replica-1, ...), for every client, and for each of four operators,
/// who vote as in production. All keys are made on this machine, so it is a development cluster until changes have
/// replaced them all. The replicas run on this machine; with --address they run on machines of their own, to which you
/// copy their folders.
#[derive(Args, Debug)]
#[command(after_help = "\
Examples:
  synod genesis dev --dir cluster
  synod genesis dev --replicas 7 --dir cluster --base-port 7700
  synod genesis dev --dir cluster \\
    --address alpha,beta,10.0.0.3,'[fd00::4]:7700'")]
pub struct DevGenesis {
    #[command(flatten)]
    pub(crate) safeguards: Safeguards,
    /// The protocol: pbft, speculative-pbft, linear-pbft or byzantine-paxos tolerate replicas that lie; paxos
    /// or guarded-paxos tolerate crashes only [default: speculative-pbft]
    #[arg(long, value_name = "NAME", value_parser = protocols(), hide_possible_values = true)]
    protocol: Option<Protocol>,
    /// How many replicas: n, from 1 to 100 [default: one for each --address; without any, 4, or 3 with paxos]
    #[arg(long, value_name = "N", value_parser = clap::value_parser!(u16).range(1..=100))]
    pub(crate) replicas: Option<u16>,
    /// The address of each replica, from replica 0 on: a name or an IP address, with or without a port [default: all on
    /// this machine]
    #[arg(long, value_name = "HOST[:PORT]", num_args = 1.., value_delimiter = ',')]
    pub(super) address: Vec<GivenAddress>,
    /// How many replicas may be faulty: f, with n at least 3f+1, or 2f+1 with paxos [default: as many as n allows]
    #[arg(long, value_name = "F")]
    pub(crate) faults: Option<u16>,
    /// What the replicas run: etcd for the store that `synod gateway` serves to etcd's clients, or the name of your own
    /// service, such as locks/1 [default: etcd]
    #[arg(long, value_name = "NAME", value_parser = ServiceName::new)]
    pub(crate) service: Option<ServiceName>,
    /// The size of the store at which all replicas refuse writes, e.g. 512MiB or 8GiB
    /// [default: 2GiB for the service etcd; a service of your own has its QUOTA_BYTES]
    #[arg(long, value_name = "SIZE", value_parser = parse_quota)]
    pub(crate) quota: Option<Quota>,
    /// The state to start from, which `synod snapshot restore`, `synod snapshot import` or the program of a service has
    /// made. It names the service [default: the empty state]
    #[arg(long, value_name = "FILE", conflicts_with = "service")]
    pub(crate) from: Option<PathBuf>,
    /// How many clients; each gets its own folder and keys: client, client-2, client-3, ... The first one may also
    /// save snapshots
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
    /// The maximum size of a batch, e.g. 64KiB [default: 1048576]
    #[arg(long = "batch-size", value_name = "SIZE")]
    #[arg(value_parser = |text: &str| parse_size(text, u32::MAX))]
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

impl DevGenesis {
    /// The terms that were given.
    pub(super) fn terms(&self) -> Terms {
        Terms {
            safeguards: self.safeguards.clone(),
            protocol: self.protocol,
            faults: self.faults,
            service: self.service.clone(),
            quota: self.quota,
            window: self.window,
            checkpoint_interval: self.checkpoint_interval,
            pipeline: self.pipeline,
            batch_bytes: self.batch_bytes,
            ..Terms::default()
        }
    }
}

/// Takes the name of any protocol.
pub(crate) fn protocols() -> impl TypedValueParser<Value = Protocol> {
    PossibleValuesParser::new(Protocol::ALL.map(Protocol::name)).try_map(|name| Protocol::named(&name).ok_or(name))
}
