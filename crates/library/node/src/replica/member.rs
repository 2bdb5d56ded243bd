//! The life of a replica across epochs: it runs the protocol of each epoch in which it is a member, and in between
//! fetches a state or serves one.
//!
//! This is the I/O for the last two steps of a [change](synod_driver::EpochCoordinator):
//!
//! 1. The [main loop](super::main_loop) returns when the coordinator knows a later epoch. [`Instance::run`] ends the
//!    threads of the old protocol, and takes the state back from them.
//! 2. [`Member::live`] makes the chain durable, saves a state that was fetched, and starts the service.
//! 3. It calls the function that was given to [`run_member`]. That is `run_epoch` of the crate `synod-replica`, which
//!    builds the protocol that the new descriptor names, and passes it to [`Instance::run`].
//! 4. That opens the log ([`data::open`]), makes the driver, and starts threads and connections ([`super::parts`]).
//! 5. The new main loop gives the protocol its first input. The first vote follows the first request, as in any epoch.
//!
//! The state stays in memory and the socket stays open throughout. The chain is durable before a new epoch runs, and
//! before a key is destroyed.

use super::coordination::SharedCoordinator;
use super::data::{self, States, unreadable, without_advice};
use super::error::RunError;
use super::network::Network;
use super::options::ReplicaOptions;
use super::parts::{failed, listen};
use super::run::Instance;
use super::shutdown::Shutdown;
use crate::clock::Timekeeper;
use crate::disk_space::{Gauge, measure};
use bytes::Bytes;
use std::net::TcpListener;
use std::sync::Arc;
use std::time::Duration;
use synod_driver::{EpochCoordinator, Situation};
use synod_folders::{FIRST_STATE_FILE, FileError, FileProblem, ReplicaFolder};
use synod_handover::Duty;
use synod_kernel::descriptor::ServiceName;
use synod_net::metrics::Metrics;
use synod_net::transport::warn_if_heard_here_only;
use synod_net::transport::{Acceptor, Connectivity, Origin, Permits, Refusal, Roster, Sink, TlsIdentity};
use synod_state::StateMachine;
use tokio::runtime::Handle;
use tokio::sync::watch;
use tokio::time::sleep;

/// How long a replica that nobody needs any more stays, for clients that know no other address.
const LINGER: Duration = Duration::from_secs(5);
/// How often one process opens its folder anew because of damaged records. A disk that fails more often needs an
/// operator.
const REOPENINGS_MAX: u32 = 8;
/// How often a replica without a protocol looks whether a record could not be read.
const CHECK_INTERVAL: Duration = Duration::from_secs(1);

/// The services that a program can run.
pub trait Services: Send + Sync {
    /// Whether it can run the service of this name.
    fn can_run(&self, name: Option<&ServiceName>) -> bool;

    /// Whether this program computes the switch to the named service as every other program does, even if it cannot run
    /// the service.
    fn can_switch_to(&self, name: Option<&ServiceName>) -> bool {
        self.can_run(name)
    }

    /// Whether the named service runs only if each replica has a client of its own.
    fn needs_clocks(&self, name: Option<&ServiceName>) -> bool {
        let _ = name;
        false
    }

    /// Whether a client that may read everything may also fetch the whole state, and see the calls in the audit log.
    /// Otherwise that takes further rights, because a service can keep secrets from its clients.
    fn shows_all_to_readers(&self) -> bool {
        false
    }

    /// The bytes at which the service with this name refuses writes, if it has such a limit.
    fn quota_bytes(&self, _: Option<&ServiceName>) -> Option<u64> {
        None
    }

    /// Whether replicas guard against mistakes of the service. They try a migration twice, and stop if their replay
    /// differs from what they computed before, or if the cluster switches to a service that they do not know.
    fn is_checked(&self) -> bool {
        false
    }

    /// The state machine for the newest epoch in this folder. Whatever is started for it should end with the
    /// [questions](ReplicaOptions::questions) of the epoch.
    ///
    /// # Errors
    /// If the replica cannot run.
    fn start(&self, folder: &ReplicaFolder, options: &mut ReplicaOptions) -> Result<Arc<dyn StateMachine>, RunError>;
}

/// One state machine, which runs in every epoch.
pub struct OneService {
    name: Option<ServiceName>,
    machine: Arc<dyn StateMachine>,
}

impl OneService {
    /// The service that the descriptor in this folder names.
    pub fn of(folder: &ReplicaFolder, machine: Arc<dyn StateMachine>) -> Arc<dyn Services> {
        Arc::new(Self { name: folder.cluster().service().cloned(), machine })
    }
}

impl Services for OneService {
    fn can_run(&self, name: Option<&ServiceName>) -> bool {
        name == self.name.as_ref()
    }

    fn start(&self, _: &ReplicaFolder, _: &mut ReplicaOptions) -> Result<Arc<dyn StateMachine>, RunError> {
        Ok(self.machine.clone())
    }
}

/// Runs the replica of a folder on this thread through all epochs, until `shutdown` is triggered, the replica has left
/// the cluster, or something fails. `run` runs the protocol of one epoch.
///
/// # Errors
/// Everything without which a replica cannot run: see [`RunError`]. Even after a disk error, nothing was sent before it
/// was durable.
pub fn run_member(
    folder: &ReplicaFolder,
    services: Arc<dyn Services>,
    options: ReplicaOptions,
    shutdown: Shutdown,
    run: &mut dyn FnMut(Instance<'_>) -> Result<(), RunError>,
) -> Result<(), RunError> {
    Member::open(folder, services, options, shutdown)?.live(Box::new(measure), run)
}

/// What outlasts the epochs.
pub(super) struct Member {
    pub(super) folder: Arc<ReplicaFolder>,
    pub(super) options: ReplicaOptions,
    pub(super) shutdown: Shutdown,
    pub(super) coordinator: Arc<SharedCoordinator>,
    /// `None` while the threads of an epoch have them.
    pub(super) states: Option<States>,
    pub(super) services: Arc<dyn Services>,
    /// The address for which `options.listener` was opened.
    address: String,
    thread: Network,
}

impl Member {
    pub(super) fn open(
        folder: &ReplicaFolder,
        services: Arc<dyn Services>,
        options: ReplicaOptions,
        shutdown: Shutdown,
    ) -> Result<Self, RunError> {
        // Not an error of the compiler, because clients and the simulator for browsers may abort.
        if cfg!(panic = "abort") {
            let place = "this program is built with `panic = \"abort\"`".to_owned();
            let why = "one operation that panics would end every replica, and again after each restart; remove that \
                       line from the program's profile";
            return Err(FileError { path: folder.path().to_owned(), problem: FileProblem::Value { place, why } }.into());
        }
        // The first reads may come to a damaged record. The second start then reads all records first.
        let open = || Self::start_coordinator(folder, &services);
        let (states, thread, coordinator) = match open() {
            Err(error) if error.is_damaged_record() => {
                tell_of_damage(&error);
                open()?
            }
            opened => opened?,
        };
        let address = folder.listen_address().to_owned();
        let folder = Arc::new(folder.clone());
        Ok(Self { folder, options, shutdown, coordinator, states: Some(states), services, address, thread })
    }

    fn start_coordinator(
        folder: &ReplicaFolder,
        services: &Arc<dyn Services>,
    ) -> Result<(States, Network, Arc<SharedCoordinator>), RunError> {
        let states = data::open_states(folder)?;
        let folder = Arc::new(folder.clone());
        let thread = Network::start("epochs").map_err(failed("start a thread"))?;
        let held = states.executor.durable_states();
        let start = || thread.enter(async { SharedCoordinator::start(folder.clone(), held, services.clone()) });
        let coordinator = start().map_err(unreadable(&folder))?;
        coordinator.with(|coordinator| states.show_to(coordinator)).map_err(unreadable(&folder))?;
        Ok((states, thread, coordinator))
    }

    /// `gauge` says how much space the disk has in the first epoch that runs.
    pub(super) fn live(
        mut self,
        gauge: Gauge,
        run: &mut dyn FnMut(Instance<'_>) -> Result<(), RunError>,
    ) -> Result<(), RunError> {
        let mut gauge = Some(gauge);
        let mut reopenings = 0;
        loop {
            match self.live_with_states(&mut gauge, run) {
                Err(error) if error.is_damaged_record() && reopenings < REOPENINGS_MAX => {
                    tell_of_damage(&error);
                    reopenings += 1;
                }
                ended => return ended,
            }
            if self.shutdown.is_requested() {
                return Ok(());
            }
            // The old states have the lock of the folder.
            self.states = None;
            let states = self.states.insert(data::open_states(&self.folder)?);
            self.coordinator.with(|coordinator| states.show_to(coordinator)).map_err(unreadable(&self.folder))?;
        }
    }

    fn live_with_states(
        &mut self,
        gauge: &mut Option<Gauge>,
        run: &mut dyn FnMut(Instance<'_>) -> Result<(), RunError>,
    ) -> Result<(), RunError> {
        let mut told = None;
        loop {
            let states = self.states.as_ref().ok_or(RunError::ThreadEnded("executor"))?;
            // A handover connection may have met a damaged record, which has failed only its own question.
            states.saver.check_records().map_err(unreadable(&self.folder))?;
            let duty = self.settle()?;
            let situation = Some((self.folder.chain().epoch(), duty));
            let is_news = told != situation;
            told = situation;
            match duty {
                Duty::Run(_) => {
                    let machine = self.start_service()?;
                    let _timekeeper =
                        Timekeeper::start(&self.folder, &mut self.options, self.coordinator.situations())?;
                    let gauge = gauge.take().unwrap_or_else(|| Box::new(measure));
                    run(Instance { member: self, machine, gauge })?;
                }
                Duty::Fetch | Duty::Serve | Duty::Leave => {
                    if is_news {
                        self.tell(duty);
                    }
                    if self.wait(duty)? {
                        tracing::info!("this replica has left the cluster: its keys are destroyed");
                        return Ok(self.folder.leave()?);
                    }
                }
            }
            if self.shutdown.is_requested() {
                return Ok(());
            }
        }
    }

    /// Makes durable what the coordinator has found, and returns what to do with it.
    fn settle(&mut self) -> Result<Duty, RunError> {
        loop {
            let (chain, has_seen_switch) =
                self.coordinator.with(|coordinator| (coordinator.chain().clone(), coordinator.has_seen_switch()));
            let seen_switch_to = has_seen_switch.then(|| chain.epoch());
            let before = self.folder.chain().epoch();
            self.folder = Arc::new(self.folder.follow(chain, seen_switch_to)?);
            let cluster = self.folder.cluster().clone();
            let path = self.folder.data();
            if cluster.epoch() > before {
                tracing::info!("epoch {} begins after batch {}", cluster.epoch(), cluster.start());
            }
            let States { executor, saver, .. } = self.states.as_mut().ok_or(RunError::ThreadEnded("executor"))?;
            let fetched = self.coordinator.with(EpochCoordinator::take_fetched);
            executor.note_fetched(self.coordinator.with(|coordinator| coordinator.earliest_fetched()));
            if let Some((seq, state)) = fetched {
                let entries = state.len();
                let is_member = cluster.contents().replicas.contains(self.folder.entry());
                // Clients may be waiting for a member, so it leaves the renewal of its base to the next checkpoint.
                let adopted =
                    executor.adopt(saver, seq, state).and_then(|()| if is_member { Ok(()) } else { saver.renew() });
                adopted.map_err(|error| RunError::executor(path, error))?;
                tracing::info!("fetched the state at {seq}: {entries} entries");
            }
            let rested = self.coordinator.rest(self.folder.clone(), executor.durable_states());
            let Situation { epoch, duty, .. } = rested.map_err(unreadable(&self.folder))?;
            // The coordinator may have learned of a later epoch meanwhile, whose chain is not durable yet.
            if epoch == cluster.epoch() {
                return Ok(duty);
            }
        }
    }

    fn start_service(&mut self) -> Result<Arc<dyn StateMachine>, RunError> {
        let cluster = self.folder.cluster();
        if !self.services.can_run(cluster.service()) {
            let why = "this program cannot run it; start the program of that service";
            let place = format!("epoch {} has another service", cluster.epoch());
            let problem = synod_folders::FileProblem::Value { place, why };
            return Err(synod_folders::FileError { path: self.folder.path().to_owned(), problem }.into());
        }
        self.services.start(&self.folder, &mut self.options)
    }

    /// Another handle of the socket on which replicas and clients connect. It is opened anew when its address changes.
    pub(super) fn listener(&mut self) -> Result<TcpListener, RunError> {
        let address = self.folder.listen_address();
        let is_moved = std::mem::replace(&mut self.address, address.to_owned()) != address;
        if is_moved {
            self.options.listener = None;
        }
        let given = self.options.listener.take();
        let is_new = given.is_none();
        let listener = self.thread.enter(listen(given, address))?;
        if is_new {
            warn_if_heard_here_only(address, &listener);
        }
        let listener = listener.into_std().map_err(failed("keep a socket open"))?;
        // This handle keeps the port open between epochs, so that connections wait instead of being refused.
        self.options.listener = Some(listener.try_clone().map_err(failed("keep a socket open"))?);
        Ok(listener)
    }

    fn tell(&self, duty: Duty) {
        let cluster = self.folder.cluster();
        let key = self.folder.entry().voting_key;
        let is_member = cluster.contents().replicas.iter().any(|entry| entry.voting_key == key);
        match duty {
            Duty::Fetch if is_member && cluster.contents().origin().is_some() => tracing::info!(
                "fetching the first state from the others; at least one replica has to be started with the file \
                 {FIRST_STATE_FILE} in its folder"
            ),
            Duty::Fetch if is_member => tracing::info!("fetching a state of epoch {}", cluster.epoch()),
            Duty::Fetch => tracing::info!(
                "waiting at {} as a newcomer to cluster {}: once the change that names this replica is applied, it \
                 fetches the state and joins",
                self.folder.listen_address(),
                cluster.scope().domain.cluster
            ),
            Duty::Serve => tracing::info!(
                "this replica is no member of epoch {}; it serves its state until the members have one",
                cluster.epoch()
            ),
            Duty::Run(_) | Duty::Leave => {}
        }
    }

    /// Serves handover connections until there is something else to do. Returns whether the replica may leave.
    fn wait(&mut self, duty: Duty) -> Result<bool, RunError> {
        let listener = self.listener()?;
        let cluster = self.folder.cluster();
        let States { saver, .. } = self.states.as_mut().ok_or(RunError::ThreadEnded("executor"))?;
        // This ends only if the disk fails.
        let keep_progress = async {
            while saver.check_records().is_ok() {
                sleep(CHECK_INTERVAL).await;
                // Without this, a restart would begin the fetch of a large state anew.
                let part = self.coordinator.with(|coordinator| coordinator.partly_fetched());
                let kept = part.map_or(Ok(()), |part| saver.keep_partly_fetched(part));
                kept.map_err(|error| RunError::executor(self.folder.data(), error))?;
            }
            Ok(false)
        };
        let identity = TlsIdentity::new(self.folder.transport());
        let metrics = Arc::new(Metrics::default());
        let limits = self.options.limits.clone();
        let connectivity = Connectivity::new(&cluster.scope().membership);
        let coordinator = &self.coordinator;
        let shutdown = &mut self.shutdown;
        let address = &self.address;
        let mut situations = coordinator.situations();
        let has_changed = |now: &Situation| now.epoch != cluster.epoch() || now.duty != duty || now.has_fetched;
        crate::systemd::notify_ready();
        self.thread.enter(async {
            let acceptor = Acceptor {
                tls: identity.server(Arc::default()),
                directory: Arc::default(),
                handover: Some(coordinator.listener(&identity)),
                roster: Arc::new(Roster::new(limits.clone(), connectivity, metrics.clone())),
                limits,
                metrics,
                members: Arc::default(),
                replica_frame_max: 0,
                for_replicas: Handle::current(),
                sink: Nobody,
            };
            let (_stop, stopped) = watch::channel(false);
            tokio::select! {
                () = acceptor.run(listen(Some(listener), address).await?, stopped) => Ok(false),
                () = sleep(LINGER), if duty == Duty::Leave => Ok(true),
                _ = situations.wait_for(has_changed) => Ok(false),
                () = shutdown.requested() => Ok(false),
                ended = keep_progress => ended,
            }
        })
    }
}

fn tell_of_damage(error: &RunError) {
    tracing::error!("{}; this replica reads its whole state now; check the disk", without_advice(error));
}

/// Takes the frames of peers while no protocol runs. No peer is admitted then.
#[derive(Clone)]
struct Nobody;

impl Sink for Nobody {
    async fn take(&self, _: &Arc<Origin>, _: Bytes, _: Permits) -> Result<(), Refusal> {
        Err(Refusal("an answer that nobody asked for"))
    }
}
