//! Puts a replica together: the protocol that its descriptor names, run by the node, with any state machine.
//!
//! The node knows no protocol and the protocols know no node, so this is where they meet. For the same reason
//! files with [`evidence`] are verified here.

pub mod evidence;

use std::sync::Arc;
use synod_folders::ReplicaFolder;
use synod_kernel::descriptor::{Cluster, Parameters};
use synod_kernel::rulebook::{Rulebook, Window};
use synod_kernel::{Membership, Protocol, Signer};
use synod_net::transport::Limits;
use synod_node::{Instance, MemoryPlan, OneService, ReplicaOptions, RunError, Services, Shutdown, run_member};
pub use synod_protocols::guard::Stance;
use synod_protocols::guard::{self, Guarded};
use synod_protocols::{Caches, byzantine_paxos, paxos, pbft};
use synod_state::StateMachine;

/// What honest loads were measured to need besides the budget of the state.
const HONEST_BYTES: u64 = 192 << 20;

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
    log_start(instance.folder());
    let plan = MemoryPlan::of(instance.folder());
    match instance.folder().cluster().contents().protocol {
        Protocol::Pbft | Protocol::SpeculativePbft | Protocol::LinearPbft | Protocol::ByzantinePaxos => {
            instance.run(|cluster, _, signer| pbft(cluster, &plan, signer))
        }
        Protocol::Paxos => instance.run(|cluster, _, signer| paxos(cluster, &plan, signer)),
        Protocol::GuardedPaxos => instance.run(|cluster, _, signer| guarded(cluster, &plan, signer, stance)),
    }
}

/// An honest replica of Byzantine Paxos or of a mode of PBFT, as the descriptor of this cluster says.
pub fn pbft(cluster: &Cluster, plan: &MemoryPlan, signer: Arc<dyn Signer>) -> pbft::Replica {
    pbft::Replica::new(pbft_config(cluster, plan, signer))
}

/// The configuration of such a replica.
pub fn pbft_config(cluster: &Cluster, plan: &MemoryPlan, signer: Arc<dyn Signer>) -> pbft::Config {
    let scope = *cluster.scope();
    let descriptor = cluster.contents();
    let config = if descriptor.protocol == Protocol::ByzantinePaxos {
        byzantine_paxos::config(scope, descriptor.parameters, signer)
    } else {
        pbft::Config::of(scope, descriptor.parameters, signer).in_mode(descriptor.protocol)
    };
    let bounds = match Rulebook::of(descriptor).window {
        Window::BatchesAndBytes => Some(pbft::ByteBounds::of(&descriptor.parameters)),
        Window::Legacy => None,
    };
    config.with_caches(caches(plan)).within(bounds).with_replica_clients(descriptor.replica_clients())
}

/// An honest replica of Paxos in this cluster.
pub fn paxos(cluster: &Cluster, plan: &MemoryPlan, signer: Arc<dyn Signer>) -> paxos::Replica {
    paxos::Replica::new(paxos_config(cluster, plan, signer))
}

/// An honest replica of Paxos behind its guard in this cluster.
pub fn guarded(
    cluster: &Cluster,
    plan: &MemoryPlan,
    signer: Arc<dyn Signer>,
    stance: Stance,
) -> Guarded<paxos::Replica> {
    let config = paxos_config(cluster, plan, signer);
    Guarded::new(paxos::Replica::new(config.clone()), config, stance)
}

fn paxos_config(cluster: &Cluster, plan: &MemoryPlan, signer: Arc<dyn Signer>) -> paxos::Config {
    paxos::Config::of(*cluster.scope(), cluster.contents().parameters, signer).with_caches(caches(plan))
}

fn caches(plan: &MemoryPlan) -> Caches {
    let Caches { history_bytes, reply_bytes } = Caches::FULL;
    Caches { history_bytes: plan.share(history_bytes), reply_bytes: plan.share_for_clients(reply_bytes) }
}

/// Logs what the operator of a replica should know before it starts.
pub fn log_start(folder: &ReplicaFolder) {
    let cluster = folder.cluster();
    if cluster.contents().dev && cluster.epoch().get() > 0 {
        tracing::warn!("DEVELOPMENT CLUSTER: {} of its keys were made on one machine", cluster.dev_keys().len());
    } else if cluster.contents().dev {
        tracing::warn!(
            "DEVELOPMENT CLUSTER: all its keys were made on one machine; never keep anything of value in it"
        );
    }
    let plan = MemoryPlan::of(folder);
    let terms = Terms::of(cluster);
    let worst = terms.memory_max(&plan).div_ceil(1 << 20);
    let state = plan.state_bytes() >> 20;
    tracing::info!(
        "memory: at most {worst} MiB even under attack, besides a budget of {state} MiB for the state, its \
         earlier checkpoints and the sessions of registered clients; {plan}"
    );
    if let Some(shortage) = terms.shortage(&plan) {
        tracing::warn!("{shortage}");
    }
}

/// All that the memory of a replica depends on in a descriptor.
struct Terms {
    protocol: Protocol,
    parameters: Parameters,
    members: Membership,
    clients: usize,
    has_edition: bool,
}

impl Terms {
    fn of(cluster: &Cluster) -> Self {
        let descriptor = cluster.contents();
        let members = cluster.scope().membership;
        let clients = descriptor.clients.len();
        let has_edition = descriptor.edition().is_some();
        Self { protocol: descriptor.protocol, parameters: descriptor.parameters, members, clients, has_edition }
    }

    /// Bytes of memory that a replica takes, at most, besides the state of the service.
    fn memory_max(&self, plan: &MemoryPlan) -> u64 {
        let Self { parameters, members, .. } = self;
        let with_full_caches = match self.protocol {
            Protocol::Pbft | Protocol::SpeculativePbft | Protocol::ByzantinePaxos | Protocol::LinearPbft
                if self.has_edition =>
            {
                pbft::bounded_memory_max(parameters, members)
            }
            Protocol::Pbft | Protocol::ByzantinePaxos | Protocol::LinearPbft => pbft::memory_max(parameters, members),
            Protocol::SpeculativePbft => {
                pbft::memory_max(parameters, members).saturating_add(pbft::speculation_memory_max(parameters, members))
            }
            Protocol::Paxos => paxos::memory_max(parameters, members),
            Protocol::GuardedPaxos => guard::memory_max(parameters, members),
        };
        let protocol = with_full_caches - (Caches::FULL.memory_max() - caches(plan).memory_max()) as u64;
        plan.memory_max(parameters, &Limits::default(), members, self.clients, protocol).total()
    }

    /// Says that the limit is too small for the worst case, if it is, and which limit would do.
    fn shortage(&self, plan: &MemoryPlan) -> Option<String> {
        let left = plan.limit_bytes()?.saturating_sub(plan.state_bytes());
        let who = match left {
            _ if left >= self.memory_max(plan) => return None,
            HONEST_BYTES.. => "faulty replicas and clients may be able to exceed that",
            _ => "that leaves so little besides the budget of the state that even honest loads may exceed it",
        };
        let least = plan.least_limit_bytes(|plan| self.memory_max(plan)) >> 20;
        let remedy = if self.has_edition { "a smaller `memory`" } else { "the edition or a smaller `memory`" };
        Some(format!("{plan}, and {who}; {least} MiB would do, or less with {remedy}"))
    }
}

#[cfg(test)]
mod tests;
