//! Starts and ends all that surrounds the protocol: threads, connections and the admin pages. It knows no protocol.

use super::announce::announce;
use super::audience::Audience;
use super::checks::Checks;
use super::coordination::SharedCoordinator;
use super::data::{Data, States};
use super::error::RunError;
use super::executor_thread::{ExecutorThread, Surroundings};
use super::first_state::FirstStateFile;
use super::ingress::{Ingress, Returns, SharedParts};
use super::log_thread::LogThread;
use super::machine::Machine;
use super::member::Member;
use super::network::Network;
use super::notifier::Notifier;
use super::options::ReplicaOptions;
use super::outgoing::Outgoing;
use super::privacy::Privacy;
use super::queries::Queries;
use super::shortage::{
    ask_for_checkpoints, bring_checkpoints_about, fill_for_peers, own_client, show_shortage, tell_of_shortage,
};
use crate::admin::{self, Admin};
use crate::disk_space::{DiskSpace, Gauge, Watch, segment_bytes_max};
use crate::status::{ClientMetrics, Sources, StatusReporter};
use crate::{MemoryPlan, resources};
use bytes::Bytes;
use std::collections::BTreeMap;
use std::io;
use std::net::TcpListener as StdListener;
use std::pin::Pin;
use std::sync::Arc;
use std::time::Duration;
use synod_driver::disk::Setting;
use synod_folders::ReplicaFolder;
use synod_kernel::descriptor::Cluster;
use synod_kernel::frame::{Frame, HEADER_BYTES, Header};
use synod_kernel::{Address, ReplicaId, Status};
use synod_net::metrics::Metrics;
use synod_net::transport::{Acceptor, Connectivity, Dialer, Limits, MemberAddresses, Origin};
use synod_net::transport::{Roster, SendQueue, TlsIdentity, Weight, dial_until_finished};
use synod_net::verify::Pool;
use synod_storage::log::LogOptions;
use tokio::net::TcpListener;
use tokio::runtime::{Builder, Runtime};
use tokio::sync::{Semaphore, watch};
use tokio::task::{JoinHandle, JoinSet};
use tokio::time::timeout;

/// Bytes of queued messages that a replica receives when it reconnects. The newest messages let it follow again, and it
/// asks for what it has missed. More would only delay that, because it has to process them first.
const BACKLOG_BYTES: usize = 1 << 20;

/// File descriptors for everything except clients and handshakes: the log, checkpoints, 64 files of records, two
/// connections with each of up to 32 other replicas, the admin pages.
const RESERVED_FILES: usize = 192;

/// What the parts of a replica share, and what they run on. It has to outlive them.
pub(super) struct Base<'a> {
    pub(super) folder: &'a ReplicaFolder,
    pub(super) metrics: Arc<Metrics>,
    pub(super) space: Arc<DiskSpace>,
    pub(super) memory: MemoryPlan,
    pub(super) connectivity: Connectivity,
    pub(super) roster: Arc<Roster>,
    /// That of the protocol's thread. `None` only while this is dropped.
    runtime: Option<Runtime>,
    network: Network,
}

/// The parts with which the main loop performs effects.
pub(super) struct Parts {
    pub(super) log: LogThread,
    pub(super) executor: ExecutorThread,
    pub(super) queries: Arc<Queries>,
    pub(super) audience: Audience,
    pub(super) outgoing: Outgoing,
}

/// The parts that work by themselves.
pub(super) struct Tasks {
    acceptor: JoinHandle<()>,
    stop_accepting: watch::Sender<bool>,
    dialers: JoinSet<()>,
    /// Tasks that tell others of the state of this replica until they are dropped.
    _observers: JoinSet<()>,
    watch: Watch,
    /// Serves the admin pages until dropped.
    _admin: JoinSet<()>,
    /// Verifies frames until dropped.
    _pool: Pool,
}

pub(super) fn failed(action: &'static str) -> impl FnOnce(io::Error) -> RunError {
    move |source| RunError::System { action, source }
}

/// What a replica has opened for an epoch before its threads and connections start.
pub(super) struct EpochResources {
    pub(super) data: Data,
    pub(super) pool: Pool,
    pub(super) status: watch::Receiver<Status>,
    pub(super) machine: Arc<Machine>,
}

impl<'a> Base<'a> {
    /// `gauge` says how much space the disk has.
    pub(super) fn new(
        folder: &'a ReplicaFolder,
        options: &ReplicaOptions,
        metrics: Arc<Metrics>,
        gauge: Gauge,
    ) -> Result<Self, RunError> {
        let cluster = folder.cluster();
        let space = Arc::new(DiskSpace::new(folder.data(), gauge, Setting::of(cluster), metrics.clone()));
        let memory = MemoryPlan::of(folder);
        metrics.memory_limit_bytes.set(memory.limit_bytes().unwrap_or(0).cast_signed());
        let limits =
            affordable(with_idle_timeout(memory.confine(&options.limits), cluster), resources::open_files_max());
        let connectivity = Connectivity::new(&cluster.scope().membership);
        let roster = Arc::new(Roster::new(limits, connectivity.clone(), metrics.clone()));
        let network = Network::start("network").map_err(failed("start the network thread"))?;
        let runtime = Builder::new_current_thread().enable_all().build().map_err(failed("start the runtime"))?;
        Ok(Self { folder, metrics, space, memory, connectivity, roster, runtime: Some(runtime), network })
    }

    /// The options of the log, with segments that the disk can afford.
    pub(super) fn log_options(&self, options: &ReplicaOptions) -> LogOptions {
        let mut log = options.log;
        log.segment_bytes = log.segment_bytes.min(segment_bytes_max(self.folder.path()));
        log
    }

    /// Listens, dials, and starts all threads.
    pub(super) fn start(&self, resources: EpochResources, member: &mut Member) -> Result<(Parts, Tasks), RunError> {
        if let Some(since_1970) = synod_folders::entered_at(self.folder.path(), self.folder.cluster().epoch()) {
            self.metrics.epoch_start_time_seconds.set(since_1970.as_secs().cast_signed());
        }
        let listener = member.listener()?;
        let started = self.network.enter(self.assemble(resources, member, listener))?;
        crate::systemd::notify_ready();
        let id = self.folder.id();
        let cluster = self.folder.cluster();
        tracing::info!(
            "replica {id} of {} runs: {} cluster {}, of which {} may {}",
            cluster.scope().membership.size(),
            if cluster.contents().dev { "development" } else { "production" },
            cluster.scope().domain.cluster,
            cluster.scope().membership.tolerated(),
            cluster.contents().protocol.harm(),
        );
        Ok(started)
    }

    async fn assemble(
        &self,
        resources: EpochResources,
        member: &Member,
        listener: StdListener,
    ) -> Result<(Parts, Tasks), RunError> {
        let EpochResources { data, pool, status, machine } = resources;
        let Self { folder, metrics, space, connectivity, roster, .. } = self;
        let protocol = member.folder.cluster().contents().protocol.number();
        let coordinator = member.coordinator.clone();
        let Data { log, states: States { executor, saver, syncs: checkpoint_syncs }, log_syncs } = data;
        let scope = *folder.cluster().scope();
        let limits = roster.limits();
        let listener = listen(Some(listener), folder.listen_address()).await?;
        let given = member.options.admin_listener.as_ref().map(StdListener::try_clone).transpose();
        let admin_listener = listen(given.map_err(failed("keep a socket open"))?, folder.admin_address()).await?;
        // This precedes the acceptor, which drops the connections of peers if it was made while no protocol ran.
        coordinator.run(connectivity.clone(), machine.clone());
        let reporter = StatusReporter::new(Sources {
            id: folder.id(),
            membership: scope.membership,
            status: status.clone(),
            connectivity: connectivity.clone(),
            metrics: metrics.clone(),
            disk: space.clone(),
            allowances: coordinator.allowances.clone(),
            log_syncs,
            checkpoint_syncs,
        });
        let shared = SharedParts { limits, reporter: &reporter, metrics, roster, directory: &coordinator.directory };
        let sink = Ingress::new(scope.domain, protocol, pool.handle(), machine, shared);
        let sink = sink.reporting_later_epochs_to(coordinator.later_epoch.clone());
        let notifier = sink.notifier();
        let queries = sink.queries();
        let audience = Audience::new(queries.clone(), notifier.clone());

        let identity = TlsIdentity::new(folder.transport());
        let (stop_accepting, stopped) = watch::channel(false);
        let members = Arc::new(MemberAddresses::default());
        let acceptor = self.acceptor(&identity, &coordinator, members.clone(), sink);
        let acceptor = tokio::spawn(acceptor.run(listener, stopped));
        let header = Header { domain: scope.domain, protocol };
        let (dialers, origins) = self.dial_others(&identity, header, &reporter);
        let mut observers = observe(folder, members, connectivity.clone(), notifier.clone());
        let others: Vec<_> = origins.values().cloned().collect();
        observers.spawn(tell_of_shortage(space.clone(), others.clone(), header));
        observers.spawn(show_shortage(space.clone(), coordinator.is_disk_full.clone()));
        if let Some(client) = own_client(folder) {
            observers.spawn(bring_checkpoints_about(space.clone(), client));
        } else {
            observers.spawn(ask_for_checkpoints(space.clone(), status, others, header));
            observers.spawn(fill_for_peers(space.clone()));
        }
        let admin = Admin::new(folder.id(), scope.membership, reporter, connectivity.clone(), metrics.clone());
        let admin = admin::serve(admin_listener, Arc::new(admin));

        let watch = Watch::start(space.clone()).map_err(failed("start the thread that measures the disk"))?;
        let surroundings = Surroundings {
            path: folder.data(),
            cores: std::thread::available_parallelism().map_or(1, std::num::NonZero::get),
            checks: Checks::of(folder, &member.services)?,
            first_state: FirstStateFile::of(folder),
            inspection: member.options.inspection,
            metrics: metrics.clone(),
            clients: ClientMetrics::new(folder.cluster(), member.services.quota_bytes(folder.cluster().service())),
            notifier,
            queries: queries.clone(),
            privacy: Privacy::of(folder.cluster(), &*member.services),
            space: space.clone(),
            observe: Box::new(move |observation| coordinator.observe(observation)),
        };
        let parts = Parts {
            audience,
            log: LogThread::start(log, folder.data(), metrics.clone(), space.clone())
                .map_err(failed("start the log thread"))?,
            executor: ExecutorThread::start(executor, saver.with_log_of(folder.log_identity()), surroundings)?,
            queries,
            outgoing: Outgoing::new(scope.domain, protocol, origins, roster.clone()),
        };
        Ok((
            parts,
            Tasks { acceptor, stop_accepting, dialers, _observers: observers, watch, _admin: admin, _pool: pool },
        ))
    }

    /// Runs the main loop on this thread, in turns with the connections to other replicas.
    pub(super) fn block_on(&self, main_loop: Pin<Box<dyn Future<Output = Ended> + '_>>) -> Ended {
        self.runtime().block_on(main_loop)
    }

    /// Sends queued frames for `farewell_max`, finishes the log, and ends all threads.
    pub(super) fn close(
        &self,
        mut tasks: Tasks,
        farewell_max: Duration,
        executor: &mut ExecutorThread,
        log: &mut LogThread,
    ) -> Ended {
        tasks.stop_accepting.send_replace(true);
        let farewell = async {
            let _ = (&mut tasks.acceptor).await;
            while tasks.dialers.join_next().await.is_some() {}
        };
        if self.runtime().block_on(async { timeout(farewell_max, farewell).await }).is_err() {
            tracing::debug!("some of what was queued could not be sent in time");
        }
        tasks.acceptor.abort();
        // Before the threads that may wait for space.
        tasks.watch.end();
        // The log is finished even if the executor has failed.
        let executed = executor.end();
        let logged = log.end();
        logged.and(executed)
    }

    fn acceptor(
        &self,
        identity: &TlsIdentity,
        coordinator: &SharedCoordinator,
        members: Arc<MemberAddresses>,
        sink: Ingress,
    ) -> Acceptor<Ingress> {
        let cluster = self.folder.cluster();
        let directory = coordinator.directory.clone();
        Acceptor {
            tls: identity.server(directory.clone()),
            directory,
            handover: Some(coordinator.listener(identity)),
            limits: self.roster.limits().clone(),
            roster: self.roster.clone(),
            metrics: self.metrics.clone(),
            members,
            replica_frame_max: cluster.contents().parameters.frame_max(&cluster.scope().membership),
            for_replicas: self.runtime().handle().clone(),
            sink,
        }
    }

    fn dial_others(
        &self,
        identity: &TlsIdentity,
        header: Header,
        reporter: &StatusReporter,
    ) -> (JoinSet<()>, BTreeMap<ReplicaId, Arc<Origin>>) {
        let Self { folder, metrics, connectivity, .. } = self;
        let limits = self.roster.limits();
        let main = self.runtime().handle();
        let mut dialers = JoinSet::new();
        let mut origins = BTreeMap::new();
        let process = Bytes::from(header.frame(Frame::Process, &reporter.twins().own()));
        let entries = (0..).map(ReplicaId::new).zip(&folder.cluster().contents().replicas);
        for (id, entry) in entries.filter(|(id, _)| *id != folder.id()) {
            let origin = Arc::new(Origin::new(
                Address::Replica(id),
                Arc::new(SendQueue::dropping(limits.replica_queue_bytes, limits.replica_queue_frames)),
                Arc::new(Semaphore::new(0)),
                metrics.peer(Address::Replica(id)),
            ));
            origins.insert(id, origin.clone());
            let queue = origin.queue.clone();
            let process = process.clone();
            let dialer = Dialer {
                id,
                address: entry.address.clone(),
                source: folder.outgoing_address(),
                tls: identity.client(entry.transport_key),
                limits: limits.clone(),
                origin,
                backlog_max: BACKLOG_BYTES,
                frame_max: HEADER_BYTES,
                sink: Returns { header, reporter: reporter.clone() },
                connectivity: connectivity.clone(),
                // Every connection names this process, so that the peer notices if two processes run with our key.
                on_up: move || {
                    queue.push(process.clone(), Weight::Essential);
                },
            };
            dialers.spawn_on(dial_until_finished(dialer), main);
        }
        (dialers, origins)
    }

    fn runtime(&self) -> &Runtime {
        self.runtime.as_ref().expect("it is there until this is dropped")
    }
}

impl Drop for Base<'_> {
    /// Does not wait for name lookups in progress.
    fn drop(&mut self) {
        if let Some(runtime) = self.runtime.take() {
            runtime.shutdown_background();
        }
    }
}

type Ended = Result<(), RunError>;

fn observe(
    folder: &ReplicaFolder,
    members: Arc<MemberAddresses>,
    connectivity: Connectivity,
    notifier: Arc<Notifier>,
) -> JoinSet<()> {
    let cluster = folder.cluster();
    let mut observers = JoinSet::new();
    let names = members_named(cluster);
    observers.spawn(async move { members.keep_looking_up(names).await });
    observers.spawn(announce(connectivity, folder.id(), cluster.clone()));
    observers.spawn(async move { notifier.run().await });
    observers
}

/// The id and the address of every replica.
fn members_named(cluster: &Cluster) -> Vec<(ReplicaId, String)> {
    let entries = (0..).map(ReplicaId::new).zip(&cluster.contents().replicas);
    entries.map(|(id, entry)| (id, entry.address.clone())).collect()
}

/// Replicas may send nothing but a status now and then, so a connection may be idle for several status intervals.
fn with_idle_timeout(mut limits: Limits, cluster: &Cluster) -> Limits {
    let interval = Duration::from_millis(cluster.contents().parameters.status_interval_ms.into());
    limits.replica_idle = limits.replica_idle.max(3 * interval);
    limits
}

/// Reduces the number of connections to what the system's limit on file descriptors allows. Connections of members,
/// files and the admin pages come first. The rest is shared equally between handshakes and clients, up to the
/// configured numbers.
fn affordable(mut limits: Limits, open_files_max: Option<usize>) -> Limits {
    let Some(open_files) = open_files_max else { return limits };
    let left = open_files.saturating_sub(RESERVED_FILES);
    limits.handshakes_max = limits.handshakes_max.min(left / 4).max(1);
    // The limit on handshakes holds once for the addresses of members, and once more for all others.
    let clients = left.saturating_sub(2 * limits.handshakes_max).max(1);
    if clients < limits.client_connections_max {
        tracing::info!("at most {clients} client connections: this process may have {open_files} files open");
        limits.client_connections_max = clients;
    }
    limits
}

pub(super) async fn listen(given: Option<StdListener>, address: &str) -> Result<TcpListener, RunError> {
    let listener = match given {
        Some(listener) => listener.set_nonblocking(true).and_then(|()| TcpListener::from_std(listener)),
        None => TcpListener::bind(address).await,
    };
    listener.map_err(|source| RunError::Listen { address: address.to_owned(), source })
}

#[cfg(test)]
mod tests;
