//! Replicas that lie: they run the protocol that their descriptor names, and an attacker decides what they send.

mod reads;

use bytes::Bytes;
use reads::LyingReads;
use std::sync::Arc;
use synod_attacks::paxos as on_paxos;
use synod_attacks::pbft::catalogue_of as pbft_attacks;
use synod_attacks::{Attack, Attacker};
use synod_folders::ReplicaFolder;
use synod_kernel::descriptor::Cluster;
use synod_kernel::ed25519::{Ed25519Signer, SecretKey};
use synod_kernel::{Process, Protocol, ReplicaId, Signer};
use synod_node::{Instance, MemoryPlan, OneService, ReplicaOptions, RunError, Services, Shutdown, run_member};
use synod_protocols::guard::Stance;
use synod_protocols::pbft;
use synod_replica as run;
use synod_state::StateMachine;
use synod_testkit::adversary::{ByzantineReplicas, Corrupted};

/// The attack that also falsifies the reads that are not ordered.
const LYING_REPLIES: &str = "lying-replies";

/// How a replica behaves.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Role {
    /// The attack that it carries out, by its name in `synod attacks`; `None` for an honest replica.
    pub attack: Option<String>,
    /// Whether it checks the statements of others, if its protocol has a guard.
    pub stance: Stance,
}

impl Role {
    /// A replica that follows its protocol.
    pub const HONEST: Self = Self { attack: None, stance: Stance::Guarding };

    /// A replica that carries out the attack of this name.
    pub fn of(attack: &str) -> Self {
        Self { attack: Some(attack.to_owned()), ..Self::HONEST }
    }

    /// Whether the attack exists for this protocol.
    pub fn suits(&self, protocol: Protocol) -> bool {
        fn is_in<P: Process>(attacks: &[Attack<P>], name: &str) -> bool {
            attacks.iter().any(|attack| attack.description().name == name)
        }
        self.attack.as_deref().is_none_or(|name| match protocol {
            Protocol::Pbft | Protocol::ByzantinePaxos | Protocol::SpeculativePbft | Protocol::LinearPbft => {
                is_in(&pbft_attacks(protocol), name)
            }
            Protocol::Paxos => is_in(&on_trusting(), name),
            Protocol::GuardedPaxos => is_in(&on_guarded(), name),
        })
    }
}

/// Like [`run_state_machine`](synod_replica::run_state_machine), for a replica that may lie. An attack that does not
/// exist for the protocol is none: see [`Role::suits`].
///
/// # Errors
/// As [`run_member`].
pub fn run_role(
    folder: &ReplicaFolder,
    role: &Role,
    machine: Box<dyn StateMachine>,
    options: ReplicaOptions,
    shutdown: Shutdown,
) -> Result<(), RunError> {
    run_role_knowing(folder, role, Vec::new(), machine, options, shutdown)
}

/// The same for a replica that knows which operations of its service would do harm. A replica that lies has every key
/// in its folder, and may sign these operations with them.
///
/// # Errors
/// As [`run_member`].
pub fn run_role_knowing(
    folder: &ReplicaFolder,
    role: &Role,
    harmful: Vec<Bytes>,
    machine: Box<dyn StateMachine>,
    options: ReplicaOptions,
    shutdown: Shutdown,
) -> Result<(), RunError> {
    let conduct = Conduct { role, harmful: &harmful };
    run_services_as(folder, conduct, OneService::of(folder, Arc::new(machine)), options, shutdown)
}

/// How a replica behaves.
#[derive(Clone, Copy, Debug)]
pub struct Conduct<'a> {
    /// Whether the replica is honest, or which attack it carries out.
    pub role: &'a Role,
    /// Operations that would harm the service, for attacks that forge requests.
    pub harmful: &'a [Bytes],
}

/// The same for a program that can run several services.
///
/// # Errors
/// As [`run_member`].
pub fn run_services_as(
    folder: &ReplicaFolder,
    conduct: Conduct<'_>,
    services: Arc<dyn Services>,
    options: ReplicaOptions,
    shutdown: Shutdown,
) -> Result<(), RunError> {
    let Conduct { role, harmful } = conduct;
    let services: Arc<dyn Services> = match role.attack.as_deref() {
        Some(LYING_REPLIES) => Arc::new(LyingReads(services)),
        _ => services,
    };
    run_member(folder, services, options, shutdown, &mut |instance| run_epoch(instance, role, harmful))
}

/// After a change, a replica goes on lying only in a development cluster.
fn may_lie(folder: &ReplicaFolder) -> bool {
    folder.cluster().contents().dev || folder.chain().links().is_empty()
}

/// A replica is honest in an epoch whose protocol does not have its attack.
fn run_epoch(instance: Instance<'_>, role: &Role, harmful: &[Bytes]) -> Result<(), RunError> {
    let folder = instance.folder();
    let Role { attack, stance } = role;
    let protocol = folder.cluster().contents().protocol;
    let name = match attack.as_deref() {
        Some(name) if may_lie(folder) && role.suits(protocol) => name,
        _ => return run::run_epoch(instance, *stance),
    };
    run::log_start(folder);
    let plan = MemoryPlan::of(folder);
    tracing::warn!("THIS REPLICA LIES ({name}): what it says is not to be believed");
    let client = folder.own_client().ok().map(|client| client.signer().clone());
    let loot = Loot { client, harmful: harmful.to_vec() };
    match protocol {
        Protocol::Pbft | Protocol::SpeculativePbft | Protocol::LinearPbft | Protocol::ByzantinePaxos => {
            // A liar does not limit what its own client sends.
            let make = |cluster: &Cluster, signer| {
                pbft::Replica::new(run::pbft_config(cluster, &plan, signer).with_replica_clients([]))
            };
            instance.run(corrupted(make, pbft_attacks(protocol), name, loot))
        }
        Protocol::Paxos => {
            let make = |cluster: &Cluster, signer| run::paxos(cluster, &plan, signer);
            instance.run(corrupted(make, on_trusting(), name, loot))
        }
        Protocol::GuardedPaxos => {
            // A replica that carries out an attack does not check others.
            let make = |cluster: &Cluster, signer| run::guarded(cluster, &plan, signer, Stance::Trusting);
            instance.run(corrupted(make, on_guarded(), name, loot))
        }
    }
}

fn on_trusting() -> Vec<Attack<synod_protocols::paxos::Replica>> {
    on_paxos::catalogue().into_iter().chain(on_paxos::lies()).collect()
}

fn on_guarded() -> Vec<Attack<synod_protocols::guard::Guarded<synod_protocols::paxos::Replica>>> {
    synod_attacks::like_crashes().into_iter().chain(on_paxos::lies_to_guarded()).collect()
}

/// What an attacker has besides the replica itself.
struct Loot {
    /// The key of the replica's own client, if it has one.
    client: Option<Arc<dyn Signer>>,
    harmful: Vec<Bytes>,
}

/// Builds a replica that the attacker of this name controls.
fn corrupted<P: Process>(
    make: impl FnOnce(&Cluster, Arc<dyn Signer>) -> P,
    attacks: Vec<Attack<P>>,
    name: &str,
    loot: Loot,
) -> impl FnOnce(&Cluster, ReplicaId, Arc<dyn Signer>) -> Corrupted<P, Attacker<P>> {
    let attacker =
        attacks.into_iter().find(|attack| attack.description().name == name).map(|attack| attack.adversary());
    let attacker = attacker.expect("the caller has checked that the attack exists");
    move |cluster, id, signer| {
        let scope = cluster.scope();
        let mut byzantine = ByzantineReplicas::new(scope.domain, scope.membership);
        byzantine.teach(loot.harmful);
        byzantine.give_inventor(Arc::new(|seed| Arc::new(Ed25519Signer::client(SecretKey::from_seed(&seed.0.into())))));
        if let Some(client) = loot.client {
            byzantine.give_client(id, client);
        }
        let corrupted = Corrupted::new(id, byzantine, make(cluster, signer.clone()), signer, attacker);
        if name == LYING_REPLIES { corrupted.answering_reads() } else { corrupted }
    }
}
