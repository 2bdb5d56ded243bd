//! Connects the [`EpochCoordinator`] of a replica to its threads and sockets.
//! The only decisions here are the objections that concern this machine: its addresses and its program.
//!
//! One lock guards the coordinator, and its [`Situation`] is published whenever the lock is released. A thread that
//! outlasts the epochs asks other replicas (`asking`) and serves handover connections (`answering`). The threads of an
//! epoch take the lock only when governance changes, the cluster's clock ticks or a state is saved.
//!
//! A record that cannot be read fails only the question that needs it. The store remembers the failure, so the thread
//! that owns the states learns of it, and repairs them.

mod answering;
mod asking;

use super::machine::Machine;
use super::member::Services;
use crate::clock::now_ms;
use crate::status::Allowances;
use std::collections::BTreeMap;
use std::sync::atomic::AtomicBool;
use std::sync::{Arc, Mutex, PoisonError};
use synod_driver::{EpochCoordinator, Observation, Policy, Situation};
use synod_folders::ReplicaFolder;
use synod_kernel::Seq;
use synod_kernel::ed25519::SecretKey;
use synod_net::transport::{Connectivity, HandoverListener, PeerDirectory, TlsIdentity};
use synod_state::map::Snapshot;
use synod_storage::checkpoint::CheckpointError;
use tokio::net::TcpStream;
use tokio::runtime::Handle;
use tokio::sync::{Notify, mpsc, watch};
use tokio_rustls::server::TlsStream;

/// The maximum number of handover connections that wait to be served.
const ARRIVALS_MAX: usize = 256;

/// The coordinator of a replica, shared by its threads.
pub(super) struct SharedCoordinator {
    locked: Mutex<Locked>,
    situation: watch::Sender<Situation>,
    pub(super) directory: Arc<PeerDirectory>,
    /// Is notified when somebody has sent a frame of a later epoch.
    pub(super) later_epoch: Arc<Notify>,
    /// Whether the disk is full, so that no old state is kept there for a peer or a backup.
    pub(super) is_disk_full: Arc<AtomicBool>,
    /// Which peers have to wait for an allowance.
    pub(super) allowances: Arc<Allowances>,
    services: Arc<dyn Services>,
    arrivals: mpsc::Sender<(TlsStream<TcpStream>, [u8; 32])>,
    runtime: Handle,
}

/// The coordinator, and the resources of the epoch that it has.
struct Locked {
    coordinator: EpochCoordinator,
    folder: Arc<ReplicaFolder>,
    /// None while no protocol runs.
    running: Option<Running>,
}

#[derive(Clone)]
struct Running {
    connectivity: Connectivity,
    machine: Arc<Machine>,
}

impl SharedCoordinator {
    /// Starts to ask and to answer on the current runtime.
    pub(super) fn start(
        folder: Arc<ReplicaFolder>,
        states: BTreeMap<Seq, Snapshot>,
        services: Arc<dyn Services>,
    ) -> Result<Arc<Self>, CheckpointError> {
        let policy =
            Policy { shows_all_to_readers: services.shows_all_to_readers(), checks_migrations: services.is_checked() };
        let coordinator = EpochCoordinator::new(folder.chain().clone(), voting_keys(&folder), states, policy)?;
        let (arrivals, arrived) = mpsc::channel(ARRIVALS_MAX);
        let shared = Arc::new(Self {
            situation: watch::Sender::new(coordinator.situation()),
            locked: Mutex::new(Locked { coordinator, folder, running: None }),
            directory: Arc::default(),
            later_epoch: Arc::default(),
            is_disk_full: Arc::default(),
            allowances: Arc::default(),
            services,
            arrivals,
            runtime: Handle::current(),
        });
        tokio::spawn(asking::run(shared.clone()));
        tokio::spawn(answering::run(shared.clone(), arrived));
        Ok(shared)
    }

    /// Calls the coordinator.
    pub(super) fn with<T>(&self, call: impl FnOnce(&mut EpochCoordinator) -> T) -> T {
        self.locked(|locked| call(&mut locked.coordinator))
    }

    /// The situation, now and whenever it changes.
    pub(super) fn situations(&self) -> watch::Receiver<Situation> {
        self.situation.subscribe()
    }

    /// No protocol runs, and these are the folder and the durable states.
    pub(super) fn rest(
        &self,
        folder: Arc<ReplicaFolder>,
        states: BTreeMap<Seq, Snapshot>,
    ) -> Result<Situation, CheckpointError> {
        let keys = voting_keys(&folder);
        self.locked(|locked| {
            locked.coordinator.use_keys(keys);
            let rested = locked.coordinator.rest(folder.chain(), folder.entry().transport_key, states);
            locked.folder = folder;
            locked.running = None;
            rested.map(|()| locked.coordinator.situation())
        })
    }

    /// A protocol runs with these connections and this service.
    pub(super) fn run(&self, connectivity: Connectivity, machine: Arc<Machine>) {
        self.locked(|locked| {
            locked.coordinator.run(locked.folder.id());
            locked.running = Some(Running { connectivity, machine });
        });
    }

    /// Takes what the executor's thread has seen. States that nobody needs any more are freed on the other thread.
    pub(super) fn observe(&self, observation: Observation) -> Result<(), CheckpointError> {
        let replaced = self.with(|coordinator| coordinator.observe(observation))?;
        self.runtime.spawn(async move { drop(replaced) });
        Ok(())
    }

    /// Where an acceptor passes handover connections.
    pub(super) fn listener(&self, identity: &TlsIdentity) -> HandoverListener {
        let tls = identity.handover_server(self.directory.clone());
        let is_alone = self.locked(|locked| locked.running.is_none());
        HandoverListener { tls, connections: self.arrivals.clone(), is_alone }
    }

    fn folder(&self) -> Arc<ReplicaFolder> {
        self.locked(|locked| locked.folder.clone())
    }

    fn locked<T>(&self, call: impl FnOnce(&mut Locked) -> T) -> T {
        let mut locked = self.locked.lock().unwrap_or_else(PoisonError::into_inner);
        let result = call(&mut locked);
        self.directory.publish(locked.coordinator.directory());
        let situation = locked.coordinator.situation();
        self.situation.send_if_modified(|known| std::mem::replace(known, situation) != situation);
        result
    }
}

fn voting_keys(folder: &ReplicaFolder) -> Vec<SecretKey> {
    folder.voting_seeds().iter().map(SecretKey::from_seed).collect()
}
