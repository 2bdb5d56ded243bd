//! Starts all parts of a replica, runs it, and shuts it down.

use super::admission::Admission;
use super::announce::announce;
use super::data::{self, Data};
use super::driver::Driver;
use super::error::RunError;
use super::executor_thread::ExecutorThread;
use super::ingress::{Ingress, Returns};
use super::leave::Successors;
use super::log_thread::LogThread;
use super::narration::Narration;
use super::network::Network;
use super::notifier::Notifier;
use super::options::ReplicaOptions;
use super::outgoing::Outgoing;
use super::queries::Progress;
use super::shortage::tell_of_shortage;
use super::shutdown::Shutdown;
use super::stages::Stages;
use crate::admin::{self, Admin};
use crate::disk_space::{DiskSpace, Gauge, Setting, Watch, measure, segment_bytes_max};
use crate::files::ReplicaFolder;
use crate::metrics::Metrics;
use crate::resources;
use crate::status::{Reporter, Sources};
use crate::timers::Timers;
use crate::transport::{Acceptor, Connectivity, Dialer, Limits, MemberAddresses, Origin, PeerDirectory};
use crate::transport::{Roster, SendQueue, TlsIdentity, Weight, dial_until_finished, warn_if_heard_here_only};
use crate::verify::{BatchVerifier, CountedSigner, Pool, inputs};
use bytes::Bytes;
use std::collections::BTreeMap;
use std::io;
use std::net::TcpListener as StdListener;
use std::sync::Arc;
use std::time::Duration;
use synod_kernel::descriptor::Cluster;
use synod_kernel::frame::{FrameKind, HEADER_BYTES, Header, PROCESS};
use synod_kernel::gate::Gate;
use synod_kernel::{Address, Input, Process, ReplicaId, Signer};
use synod_state::StateMachine;
use tokio::net::TcpListener;
use tokio::runtime::Handle;
use tokio::sync::{Semaphore, watch};
use tokio::task::{JoinHandle, JoinSet};
use tokio::time::timeout;

/// How long an orderly end waits until queued frames are sent.
const FAREWELL: Duration = Duration::from_secs(1);

/// Bytes of queued messages that a replica receives when it reconnects. The newest messages let it follow again, and it
/// asks for what it has missed. More would only delay that, because it has to process them first.
const BACKLOG_BYTES: usize = 1 << 20;

/// File descriptors for everything except clients and handshakes: the log, checkpoints, two connections with each of up
/// to 32 other replicas, the admin pages.
const RESERVED_FILES: usize = 128;

/// Runs the replica of a folder on this thread, until `shutdown` is triggered or something fails.
///
/// `build` creates the protocol with the given signer; `machine` is the service to replicate.
///
/// # Errors
/// Everything without which a replica cannot run: see [`RunError`], and [`exit_code`](RunError::exit_code) for the exit
/// code of the process. Even after a disk error, nothing was sent before it was durable.
pub fn run_replica<P, M, B>(
    folder: &ReplicaFolder,
    build: B,
    machine: Arc<M>,
    options: ReplicaOptions,
    shutdown: Shutdown,
) -> Result<(), RunError>
where
    P: Process,
    M: StateMachine,
    B: FnOnce(&Cluster, ReplicaId, Arc<dyn Signer>) -> P,
{
    run_measured(folder, build, machine, options, shutdown, Box::new(measure))
}

/// The same, where `gauge` says how much room the disk has.
pub(crate) fn run_measured<P, M, B>(
    folder: &ReplicaFolder,
    build: B,
    machine: Arc<M>,
    mut options: ReplicaOptions,
    mut shutdown: Shutdown,
    gauge: Gauge,
) -> Result<(), RunError>
where
    P: Process,
    M: StateMachine,
    B: FnOnce(&Cluster, ReplicaId, Arc<dyn Signer>) -> P,
{
    let metrics = Arc::new(Metrics::default());
    let space = Arc::new(DiskSpace::new(folder.data(), gauge, Setting::of(folder.cluster()), metrics.clone()));
    options.log.segment_bytes = options.log.segment_bytes.min(segment_bytes_max(folder.path()));
    let others = folder.cluster().scope().membership.replicas().filter(|id| *id != folder.id());
    metrics.begin(others, &P::rule_names());
    let signer = Arc::new(CountedSigner::new(folder.signer().clone(), &metrics));
    let mut core = build(folder.cluster(), folder.id(), signer);
    let nonce = nonce()?;
    let resume = |memory| core.resume(memory, nonce);
    let data = data::open::<P, M>(folder, machine.clone(), (options.log, &space), resume)?;
    let admission = Admission::new(machine, space, metrics.clone());
    // Dropped last, because the connections must outlive everything that uses them.
    let network = Network::start().map_err(failed("start the network thread"))?;
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build();
    let runtime = runtime.map_err(failed("start the runtime"))?;
    let assembled = assemble(folder, (core, metrics), (data, admission), options, runtime.handle());
    let (mut running, start) = network.enter(assembled)?;
    let ended = runtime.block_on(async {
        tracing::info!(
            "replica {} of {} runs: {} cluster {}, of which {} may {}",
            folder.id(),
            folder.cluster().scope().membership.size(),
            if folder.cluster().descriptor().dev { "development" } else { "production" },
            folder.cluster().scope().domain.cluster,
            folder.cluster().scope().membership.tolerated(),
            folder.cluster().descriptor().protocol.harm(),
        );
        let result = running.driver.run(start, &mut shutdown).await;
        let closed = running.close(if shutdown.is_crash() { Duration::ZERO } else { FAREWELL }).await;
        result.and(closed)
    });
    // Does not wait for name lookups in progress.
    runtime.shutdown_background();
    ended
}

fn failed(action: &'static str) -> impl FnOnce(io::Error) -> RunError {
    move |source| RunError::System { action, source }
}

/// A number that no process of this replica was given before.
fn nonce() -> Result<u64, RunError> {
    let mut bytes = [0; 8];
    let drawn = getrandom::fill(&mut bytes).map(|()| u64::from_le_bytes(bytes));
    drawn.map_err(|error| RunError::System { action: "get a random number", source: io::Error::other(error) })
}

/// A running replica with all its parts.
struct Running<P: Process> {
    driver: Driver<P>,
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

async fn assemble<P: Process, M: StateMachine>(
    folder: &ReplicaFolder,
    (core, metrics): (P, Arc<Metrics>),
    (data, admission): (Data<P, M>, Admission),
    options: ReplicaOptions,
    main: &Handle,
) -> Result<(Running<P>, Input<P>), RunError> {
    let ReplicaOptions { protocol, verify_threads, limits, listener, admin_listener, inspection, .. } = options;
    let (cluster, scope) = (folder.cluster(), *folder.cluster().scope());
    let listener = listen(listener, folder.listen_address()).await?;
    warn_if_heard_here_only(folder.listen_address(), &listener);
    let admin_listener = listen(admin_listener, folder.admin_address()).await?;
    let limits = affordable(patient(limits, cluster), resources::open_files_max());
    let connectivity = Connectivity::new(&scope.membership);
    let roster = Arc::new(Roster::new(limits.clone(), connectivity.clone(), metrics.clone()));
    let ((verified, inputs), verifier) = (inputs(), BatchVerifier::with_tables(cluster));
    let pool = Pool::start::<P>(verify_threads.get(), scope, &verifier, (&roster, &metrics), &verified);
    let (pool, in_place) = pool.map_err(failed("start the verification threads"))?;
    let status = watch::Sender::new(core.status());
    metrics.show(&status.borrow());
    let Data { log, records, executor, saver, executed, state, log_syncs, checkpoint_syncs, memory, marker } = data;
    let space = admission.space().clone();
    let reporter = Reporter::new(Sources {
        id: folder.id(),
        membership: scope.membership,
        status: status.subscribe(),
        connectivity: connectivity.clone(),
        metrics: metrics.clone(),
        disk: space.clone(),
        log_syncs,
        checkpoint_syncs,
    });
    let sink = Ingress::new(scope.domain, protocol, &limits, pool.handle(), &reporter, &metrics, &roster);
    let (notifier, queries) = (sink.notifier(), sink.queries());

    let identity = TlsIdentity::new(folder.transport());
    let (stop_accepting, stopped) = watch::channel(false);
    let members = Arc::new(MemberAddresses::default());
    let acceptor = acceptor(folder, &identity, &limits, &roster, &metrics, members.clone(), (sink, main));
    let acceptor = tokio::spawn(acceptor.run(listener, stopped));
    let header = Header { domain: scope.domain, protocol, kind: FrameKind::Status };
    let (dialers, origins) =
        dial_others(folder, &identity, &limits, (&connectivity, &metrics), (header, &reporter), main);
    let mut observers = observe(folder, members, connectivity.clone(), notifier.clone());
    observers.spawn(tell_of_shortage(space.clone(), origins.values().cloned().collect(), header));
    let admin = Admin::new(folder.id(), scope.membership, reporter, connectivity.clone(), metrics.clone());
    let admin = admin::serve(admin_listener, Arc::new(admin));

    let watch = Watch::start(space.clone()).map_err(failed("start the thread that measures the disk"))?;
    let (executor, others) = ((executor, saver), (notifier, queries.clone(), space.clone()));
    let driver = Driver {
        core,
        gate: Gate::new(&records),
        log: LogThread::start(log, folder.data(), metrics.clone(), space).map_err(failed("start the log thread"))?,
        executor: ExecutorThread::start(executor, folder.data(), inspection, metrics.clone(), others)
            .map_err(failed("start the threads of the service"))?,
        queries: Progress::new(queries),
        outgoing: Outgoing::new(scope.domain, protocol, origins, roster),
        inputs,
        in_place,
        admission,
        status,
        stages: Stages::new(&metrics),
        metrics,
        timers: Timers::new(),
        rules: BTreeMap::new(),
        narration: Narration::default(),
        has_told: false,
        durable: 0,
        memory,
        marker,
        successors: Successors::new(connectivity, &scope.membership),
        questions: options.questions,
    };
    let running =
        Running { driver, acceptor, stop_accepting, dialers, _observers: observers, watch, _admin: admin, _pool: pool };
    Ok((running, Input::Start { records, executed, state }))
}

fn observe(
    folder: &ReplicaFolder,
    members: Arc<MemberAddresses>,
    connectivity: Connectivity,
    notifier: Arc<Notifier>,
) -> JoinSet<()> {
    let (cluster, mut observers) = (folder.cluster(), JoinSet::new());
    let names = members_named(cluster);
    observers.spawn(async move { members.keep_looking_up(names).await });
    observers.spawn(announce(connectivity, folder.id(), cluster.clone()));
    observers.spawn(async move { notifier.run().await });
    observers
}

fn acceptor(
    folder: &ReplicaFolder,
    identity: &TlsIdentity,
    limits: &Limits,
    roster: &Arc<Roster>,
    metrics: &Arc<Metrics>,
    members: Arc<MemberAddresses>,
    (sink, main): (Ingress, &Handle),
) -> Acceptor<Ingress> {
    let cluster = folder.cluster();
    let directory = Arc::new(PeerDirectory::new(cluster, folder.id()));
    Acceptor {
        tls: identity.server(directory.clone()),
        directory,
        limits: limits.clone(),
        roster: roster.clone(),
        metrics: metrics.clone(),
        members,
        replica_frame_max: cluster.descriptor().parameters.frame_max(&cluster.scope().membership),
        for_replicas: main.clone(),
        sink,
    }
}

/// The id and the address of every replica.
fn members_named(cluster: &Cluster) -> Vec<(ReplicaId, String)> {
    let entries = (0..).map(ReplicaId::new).zip(&cluster.descriptor().replicas);
    entries.map(|(id, entry)| (id, entry.address.clone())).collect()
}

/// Replicas may send nothing but a status now and then, so a connection may be idle for several status intervals.
fn patient(mut limits: Limits, cluster: &Cluster) -> Limits {
    let interval = Duration::from_millis(cluster.descriptor().parameters.status_interval_ms.into());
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
    let clients = left.saturating_sub(2 * limits.handshakes_max).max(1);
    if clients < limits.client_connections_max {
        tracing::info!("at most {clients} client connections: this process may have {open_files} files open");
        limits.client_connections_max = clients;
    }
    limits
}

async fn listen(given: Option<StdListener>, address: &str) -> Result<TcpListener, RunError> {
    let listener = match given {
        Some(listener) => listener.set_nonblocking(true).and_then(|()| TcpListener::from_std(listener)),
        None => TcpListener::bind(address).await,
    };
    listener.map_err(|source| RunError::Listen { address: address.to_owned(), source })
}

fn dial_others(
    folder: &ReplicaFolder,
    identity: &TlsIdentity,
    limits: &Limits,
    (connectivity, metrics): (&Connectivity, &Metrics),
    (header, reporter): (Header, &Reporter),
    main: &Handle,
) -> (JoinSet<()>, BTreeMap<ReplicaId, Arc<Origin>>) {
    let (mut dialers, mut origins) = (JoinSet::new(), BTreeMap::new());
    let process = Bytes::from(header.frame_of(PROCESS, &reporter.twins().own()));
    let entries = (0..).map(ReplicaId::new).zip(&folder.cluster().descriptor().replicas);
    for (id, entry) in entries.filter(|(id, _)| *id != folder.id()) {
        let origin = Arc::new(Origin::new(
            Address::Replica(id),
            Arc::new(SendQueue::dropping(limits.replica_queue_bytes, limits.replica_queue_frames)),
            Arc::new(Semaphore::new(0)),
            metrics.peer(Address::Replica(id)),
        ));
        origins.insert(id, origin.clone());
        let (queue, process) = (origin.queue.clone(), process.clone());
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
            on_up: move || {
                queue.push(process.clone(), Weight::Essential);
            },
        };
        dialers.spawn_on(dial_until_finished(dialer), main);
    }
    (dialers, origins)
}

impl<P: Process> Running<P> {
    /// Sends queued frames for `farewell_max`, finishes the log, and ends all threads.
    async fn close(mut self, farewell_max: Duration) -> Result<(), RunError> {
        self.driver.outgoing.finish();
        self.stop_accepting.send_replace(true);
        let farewell = async {
            let _ = (&mut self.acceptor).await;
            while self.dialers.join_next().await.is_some() {}
        };
        if timeout(farewell_max, farewell).await.is_err() {
            tracing::info!("some of what was queued could not be sent in time");
        }
        self.acceptor.abort();
        // Before the threads that may wait for room.
        self.watch.end();
        let executed = self.driver.executor.end();
        let logged = self.driver.log.end();
        tracing::info!("replica ended");
        logged.and(executed)
    }
}

#[cfg(test)]
mod tests;
