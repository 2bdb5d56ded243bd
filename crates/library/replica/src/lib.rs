//! Puts a replica together: the protocol that its descriptor names, run by the node, with any state machine.
//!
//! The node knows no protocol and the protocols know no node, so this is where they meet. For the same reason
//! files with [`evidence`] are verified here.

pub mod evidence;

use std::sync::Arc;
use synod_folders::ReplicaFolder;
use synod_folders::genesis::replica_clients;
use synod_kernel::descriptor::Cluster;
use synod_kernel::{Protocol, Signer};
use synod_net::transport::Limits;
use synod_node::{
    Instance, OneService, ReplicaOptions, RunError, Services, Shutdown, group_memory, machine_memory, run_member,
};
pub use synod_protocols::guard::Stance;
use synod_protocols::guard::{self, Guarded};
use synod_protocols::{byzantine_paxos, paxos, pbft};
use synod_state::StateMachine;

/// Runs a replica with a state machine on this thread, until `shutdown` is triggered or something fails.
///
/// This is what `synod::Replica` does for a `synod::Service`. Use it for a state machine that encodes its operations
/// itself; nothing checks then that the cluster is one of that service.
///
/// # Errors
/// As [`run_member`].
pub fn run_state_machine(
    folder: &ReplicaFolder,
    machine: Box<dyn StateMachine>,
    options: ReplicaOptions,
    shutdown: Shutdown,
) -> Result<(), RunError> {
    run_with_stance(folder, Stance::Guarding, machine, options, shutdown)
}

/// The same. With [`Stance::Trusting`] a replica of guarded Paxos does not check what others say.
///
/// # Errors
/// As [`run_member`].
pub fn run_with_stance(
    folder: &ReplicaFolder,
    stance: Stance,
    machine: Box<dyn StateMachine>,
    options: ReplicaOptions,
    shutdown: Shutdown,
) -> Result<(), RunError> {
    run_services(folder, stance, OneService::of(folder, Arc::new(machine)), options, shutdown)
}

/// The same for a program that can run several services, so that a change can move the cluster from one to another.
///
/// # Errors
/// As [`run_member`].
pub fn run_services(
    folder: &ReplicaFolder,
    stance: Stance,
    services: Arc<dyn Services>,
    options: ReplicaOptions,
    shutdown: Shutdown,
) -> Result<(), RunError> {
    run_member(folder, services, options, shutdown, &mut |instance| run_epoch(instance, stance))
}

/// Runs the protocol that the descriptor of an epoch names.
///
/// # Errors
/// As [`Instance::run`].
pub fn run_epoch(instance: Instance<'_>, stance: Stance) -> Result<(), RunError> {
    log_start(instance.folder().cluster());
    match instance.folder().cluster().contents().protocol {
        Protocol::Pbft | Protocol::SpeculativePbft | Protocol::LinearPbft => {
            instance.run(|cluster, _, signer| pbft(cluster, signer))
        }
        Protocol::ByzantinePaxos => instance.run(|cluster, _, signer| byzantine_paxos(cluster, signer)),
        Protocol::Paxos => instance.run(|cluster, _, signer| paxos(cluster, signer)),
        Protocol::GuardedPaxos => instance.run(|cluster, _, signer| guarded(cluster, signer, stance)),
    }
}

/// An honest replica of PBFT in this cluster, in the mode that its descriptor names.
pub fn pbft(cluster: &Cluster, signer: Arc<dyn Signer>) -> pbft::Replica {
    let config =
        pbft::Config::of(*cluster.scope(), cluster.contents().parameters, signer).in_mode(cluster.contents().protocol);
    replica_of(cluster, config)
}

/// An honest replica of Byzantine Paxos in this cluster.
pub fn byzantine_paxos(cluster: &Cluster, signer: Arc<dyn Signer>) -> pbft::Replica {
    replica_of(cluster, byzantine_paxos::config(*cluster.scope(), cluster.contents().parameters, signer))
}

fn replica_of(cluster: &Cluster, config: pbft::Config) -> pbft::Replica {
    let bounds = cluster.contents().edition().map(|_| pbft::ByteBounds::of(&cluster.contents().parameters));
    pbft::Replica::new(config.with_replica_clients(&replica_clients(cluster.contents())).within(bounds))
}

/// An honest replica of Paxos in this cluster.
pub fn paxos(cluster: &Cluster, signer: Arc<dyn Signer>) -> paxos::Replica {
    paxos::Replica::new(paxos_config(cluster, signer))
}

/// An honest replica of Paxos behind its guard in this cluster.
pub fn guarded(cluster: &Cluster, signer: Arc<dyn Signer>, stance: Stance) -> Guarded<paxos::Replica> {
    let config = paxos_config(cluster, signer);
    Guarded::new(paxos::Replica::new(config.clone()), config, stance)
}

fn paxos_config(cluster: &Cluster, signer: Arc<dyn Signer>) -> paxos::Config {
    paxos::Config::of(*cluster.scope(), cluster.contents().parameters, signer)
}

/// Logs what the operator of a replica should know before it starts.
pub fn log_start(cluster: &Cluster) {
    if cluster.contents().dev && cluster.epoch().get() > 0 {
        tracing::warn!("DEVELOPMENT CLUSTER: {} of its keys were made on one machine", cluster.dev_keys().len());
    } else if cluster.contents().dev {
        tracing::warn!(
            "DEVELOPMENT CLUSTER: all its keys were made on one machine; never keep anything of value in it"
        );
    }
    let max = memory_max(cluster);
    let needed = max.div_ceil(1 << 20);
    tracing::info!("memory: at most {needed} MiB even under attack, in addition to the data of the service");
    if let Some(less) = less_memory(max, machine_memory(), group_memory()) {
        tracing::warn!("{less}; a smaller window or batch_bytes in the descriptor takes less");
    }
}

/// Bytes of memory that a replica takes, at most, besides the state of the service.
fn memory_max(cluster: &Cluster) -> u64 {
    let (descriptor, members) = (cluster.contents(), &cluster.scope().membership);
    let protocol = match descriptor.protocol {
        Protocol::Pbft | Protocol::SpeculativePbft | Protocol::ByzantinePaxos | Protocol::LinearPbft
            if descriptor.edition().is_some() =>
        {
            pbft::bounded_memory_max(&descriptor.parameters, members)
        }
        Protocol::Pbft | Protocol::ByzantinePaxos | Protocol::LinearPbft => {
            pbft::memory_max(&descriptor.parameters, members)
        }
        Protocol::SpeculativePbft => pbft::memory_max(&descriptor.parameters, members)
            .saturating_add(pbft::speculation_memory_max(&descriptor.parameters, members)),
        Protocol::Paxos => paxos::memory_max(&descriptor.parameters, members),
        Protocol::GuardedPaxos => guard::memory_max(&descriptor.parameters, members),
    };
    let (limits, clients) = (Limits::default(), descriptor.clients.len());
    synod_node::memory_max(&descriptor.parameters, &limits, members, clients, protocol).total()
}

/// Describes what limits the memory to less than `max`, if anything does: the machine, or the control group of this
/// process, whose processes the system kills when they exceed their limit.
fn less_memory(max: u64, machine: Option<u64>, group: Option<u64>) -> Option<String> {
    let (machine, group) = (machine.unwrap_or(u64::MAX), group.unwrap_or(u64::MAX));
    let mebibytes = machine.min(group) >> 20;
    match machine.min(group) {
        least if least >= max => None,
        least if least == machine => Some(format!("this machine has {mebibytes} MiB of memory")),
        _ => Some(format!("this container or service is allowed {mebibytes} MiB of memory")),
    }
}

#[cfg(test)]
mod tests;
