//! Carries out what the [`Handover`] of a replica decides, on a thread that outlasts the epochs.
//!
//! The thread asks other replicas (`asking`) and answers visitors (`answering`). The threads of an epoch only publish
//! to it, and never wait for it. While the cluster does not change and is connected, it asks nobody.

mod answering;
mod asking;
mod backups;
mod ballots;

use super::machine::Machine;
use super::member::Services;
use crate::files::ReplicaFolder;
use crate::transport::{Connectivity, PeerDirectory, TlsIdentity, Visitors};
use std::collections::BTreeMap;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::UNIX_EPOCH;
use synod_kernel::ed25519::SecretKey;
use synod_kernel::{Digest, Epoch, Seq};
use synod_state::handover::{Duty, Handover, Objection, Trial};
use synod_state::map::Snapshot;
use synod_storage::{Executor, RealDisk};
use tokio::net::TcpStream;
use tokio::sync::{Notify, mpsc, watch};
use tokio_rustls::server::TlsStream;

/// Connections of visitors that wait to be served, at most.
const ARRIVALS_MAX: usize = 256;

/// Is told of the executor after each task, and whether that has saved a state.
pub(super) type Observer<M, D> = Box<dyn FnMut(&Executor<M, D>, bool) + Send>;

/// What the threads of a replica share about epochs.
pub(super) struct Desk {
    handover: Mutex<Handover>,
    /// The durable states, as the executor has published them last.
    states: watch::Sender<BTreeMap<Seq, Snapshot>>,
    /// The newest epoch that is known, and what this replica has to do in it.
    pub(super) duty: watch::Sender<(Epoch, Duty)>,
    /// A state that was fetched and is not durable yet.
    pub(super) fetched: watch::Sender<Option<(Seq, Snapshot)>>,
    /// The sequence number of the executor's state if that is closed, and otherwise 0.
    closed: AtomicU64,
    /// Whether a change is under way.
    is_announced: AtomicBool,
    /// When this replica has to say next that a ballot has expired, in milliseconds since 1970.
    next_expiry: watch::Sender<Option<u64>>,
    /// Somebody has sent a frame of a later epoch.
    pub(super) rumour: Arc<Notify>,
    pub(super) directory: Arc<PeerDirectory>,
    setting: Mutex<Setting>,
    services: Arc<dyn Services>,
    arrivals: mpsc::Sender<(TlsStream<TcpStream>, [u8; 32])>,
}

/// What changes with the epoch.
struct Setting {
    folder: Arc<ReplicaFolder>,
    /// The connections and the service of the protocol that runs.
    running: Option<(Connectivity, Arc<Machine>)>,
    /// A successor with another service, and the state in which it was announced, until its trial begins. All members
    /// have the same state there, so their trials can be compared.
    announced: Option<(Digest, (Seq, Snapshot))>,
    /// The trial of the migration to a successor.
    trial: Option<(Digest, Result<Trial, Objection>)>,
}

impl Desk {
    /// Starts to ask and to answer on the current runtime.
    pub(super) fn start(
        folder: Arc<ReplicaFolder>,
        states: BTreeMap<Seq, Snapshot>,
        services: Arc<dyn Services>,
    ) -> Arc<Self> {
        let handover = Handover::new(folder.chain().clone(), voting_keys(&folder), states.clone());
        let (arrivals, arrived) = mpsc::channel(ARRIVALS_MAX);
        let desk = Arc::new(Self {
            duty: watch::Sender::new((handover.chain().epoch(), handover.duty())),
            handover: Mutex::new(handover),
            states: watch::Sender::new(states),
            fetched: watch::Sender::new(None),
            closed: AtomicU64::new(0),
            is_announced: AtomicBool::new(false),
            next_expiry: watch::Sender::new(None),
            rumour: Arc::default(),
            directory: Arc::default(),
            setting: Mutex::new(Setting { folder, running: None, announced: None, trial: None }),
            services,
            arrivals,
        });
        tokio::spawn(asking::run(desk.clone()));
        tokio::spawn(ballots::run(desk.clone()));
        tokio::spawn(answering::run(desk.clone(), arrived));
        desk
    }

    pub(super) fn handover(&self) -> MutexGuard<'_, Handover> {
        self.handover.lock().unwrap_or_else(PoisonError::into_inner)
    }

    fn setting(&self) -> MutexGuard<'_, Setting> {
        self.setting.lock().unwrap_or_else(PoisonError::into_inner)
    }

    fn folder(&self) -> Arc<ReplicaFolder> {
        self.setting().folder.clone()
    }

    /// No protocol runs, and these are the folder and the states.
    pub(super) fn rest(&self, folder: Arc<ReplicaFolder>, executor: &Executor<Machine, RealDisk>) {
        self.directory.refresh(folder.chain(), executor.service().seal().map(), folder.entry().transport_key);
        let mut handover = self.handover();
        handover.use_keys(voting_keys(&folder));
        self.states.send_replace(executor.durable_states());
        self.update(&mut handover);
        self.next_expiry.send_replace(None);
        *self.setting() = Setting { folder, running: None, announced: None, trial: None };
    }

    /// A protocol runs with these connections and this service. Returns what has to observe its executor.
    pub(super) fn run(
        self: &Arc<Self>,
        connectivity: Connectivity,
        machine: Arc<Machine>,
    ) -> Observer<Machine, RealDisk> {
        self.setting().running = Some((connectivity, machine));
        self.closed.store(0, Ordering::SeqCst);
        let (desk, folder, mut version, mut migrates_to) = (self.clone(), self.folder(), None, None);
        let own = folder.cluster().contents().replica_clients().get(folder.id().index()).copied();
        Box::new(move |executor, has_saved| {
            desk.closed.store(executor.closed().unwrap_or_default().get(), Ordering::SeqCst);
            let records = executor.service().records();
            // A client that leaves with the switch still gets its answers.
            if version.replace(records.version()) != version && executor.closed().is_none() {
                let (state, announced) = (executor.service().seal(), records.announced());
                desk.directory.refresh(folder.chain(), state.map(), folder.entry().transport_key);
                desk.is_announced.store(announced.is_some(), Ordering::SeqCst);
                desk.next_expiry.send_replace(own.and_then(|own| records.next_expiry(own)));
                let migrating = announced.filter(|it| it.draft.service.as_ref() != folder.cluster().service());
                let digest = migrating.map(|it| it.draft.digest());
                if std::mem::replace(&mut migrates_to, digest) != digest {
                    desk.setting().announced = digest.map(|digest| (digest, (executor.executed(), state)));
                }
            }
            if has_saved {
                desk.states.send_replace(executor.durable_states());
            }
        })
    }

    /// The protocol of this epoch has found enough other members to take part.
    pub(super) fn witness(&self, epoch: Epoch) {
        let mut handover = self.handover();
        if handover.chain().epoch() == epoch {
            handover.witness();
        }
    }

    /// The sequence number of the executor's state, if that has closed the epoch.
    pub(super) fn closed(&self) -> Option<Seq> {
        Some(self.closed.load(Ordering::SeqCst)).filter(|seq| *seq > 0).map(Seq::new)
    }

    /// Where an acceptor passes the connections of visitors.
    pub(super) fn visitors(&self, identity: &TlsIdentity) -> Visitors {
        let tls = identity.server_for_visitors(self.directory.clone());
        Visitors { tls, connections: self.arrivals.clone(), are_alone: self.setting().running.is_none() }
    }

    /// Tells the handover what was published, and publishes what it has decided.
    fn update(&self, handover: &mut Handover) {
        handover.hold(self.states.borrow().clone());
        self.publish(handover);
    }

    fn publish(&self, handover: &mut Handover) {
        if let Some(fetched) = handover.take_fetched() {
            self.fetched.send_replace(Some(fetched));
        }
        let duty = (handover.chain().epoch(), handover.duty());
        self.duty.send_if_modified(|known| std::mem::replace(known, duty) != duty);
    }
}

fn voting_keys(folder: &ReplicaFolder) -> Vec<SecretKey> {
    folder.voting_seeds().iter().map(SecretKey::from_seed).collect()
}

/// Milliseconds since 1970.
fn now_ms() -> u64 {
    UNIX_EPOCH.elapsed().unwrap_or_default().as_millis().try_into().unwrap_or(u64::MAX)
}
