//! Starts a replica, runs it, and shuts it down.
//!
//! This file is compiled anew for each protocol. All that is the same for all of them is in [`super::parts`].

use super::admission::Admission;
use super::data::{self, Data, Past};
use super::error::RunError;
use super::evidence_writer::EvidenceWriter;
use super::leave::Successors;
use super::machine::Machine;
use super::main_loop::MainLoop;
use super::member::{Member, OneService};
use super::narration::Narration;
use super::options::ReplicaOptions;
use super::parts::{Base, EpochResources, Parts, failed};
use super::privacy::Privacy;
use super::shutdown::Shutdown;
use super::stages::Stages;
use super::trace_writer::TraceWriter;
use crate::disk_space::Gauge;
use std::collections::BTreeMap;
use std::io;
use std::sync::Arc;
use std::time::Duration;
use synod_driver::{Driver, Recovered};
use synod_folders::{RecoveringMarker, ReplicaFolder};
use synod_kernel::descriptor::Cluster;
use synod_kernel::process::Memory;
use synod_kernel::{Input, Process, ReplicaId, Signer};
use synod_net::metrics::Metrics;
use synod_net::timers::Timers;
use synod_net::verify::{BatchVerifier, CountedSigner, Pool, PoolContext, inputs};
use synod_state::StateMachine;
use tokio::sync::watch;

/// How long an orderly end waits until queued frames are sent.
const FAREWELL: Duration = Duration::from_secs(1);
/// The same at the end of an epoch, while clients wait for the next one.
const FAREWELL_AT_SWITCH: Duration = Duration::from_millis(20);

/// Runs one epoch of a replica on this thread, for tests of a protocol or a disk of their own.
///
/// `build` creates the protocol with the given signer, and `gauge` says how much space the disk has.
///
/// # Errors
/// As [`run_member`](super::run_member).
pub fn run_measured<P: Process>(
    folder: &ReplicaFolder,
    build: impl FnOnce(&Cluster, ReplicaId, Arc<dyn Signer>) -> P,
    machine: Arc<dyn StateMachine>,
    options: ReplicaOptions,
    shutdown: Shutdown,
    gauge: Gauge,
) -> Result<(), RunError> {
    let mut build = Some(build);
    let member = Member::open(folder, OneService::of(folder, machine), options, shutdown)?;
    member.live(gauge, &mut |instance| match build.take() {
        Some(build) => instance.run(build),
        None => {
            instance.member.shutdown = super::shutdown().1;
            Ok(())
        }
    })
}

/// A member that is about to run the protocol of one epoch.
pub struct Instance<'a> {
    pub(super) member: &'a mut Member,
    pub(super) machine: Arc<dyn StateMachine>,
    pub(super) gauge: Gauge,
}

impl Instance<'_> {
    /// The replica's folder in this epoch.
    pub fn folder(&self) -> &ReplicaFolder {
        &self.member.folder
    }

    /// Runs the protocol that `build` creates, until the epoch ends or the replica is told to.
    ///
    /// # Errors
    /// As [`run_member`](super::run_member).
    pub fn run<P: Process>(
        self,
        build: impl FnOnce(&Cluster, ReplicaId, Arc<dyn Signer>) -> P,
    ) -> Result<(), RunError> {
        let folder = self.member.folder.clone();
        let metrics = Arc::new(Metrics::default());
        let others = folder.cluster().scope().membership.replicas().filter(|id| *id != folder.id());
        metrics.begin(others, &P::rule_names());
        metrics.epoch.set(folder.cluster().epoch().get().cast_signed());
        let signer = Arc::new(CountedSigner::new(folder.signer().clone(), &metrics));
        let core = build(folder.cluster(), folder.id(), signer);
        let base = Base::new(&folder, &self.member.options, metrics, self.gauge)?;
        run_core(&base, core, Arc::new(Machine(self.machine)), self.member)
    }
}

/// Opens the log of the epoch, and puts the state into it.
fn open_data(
    base: &Base<'_>,
    member: &mut Member,
    service: Arc<Machine>,
    resume: &mut dyn FnMut(Memory) -> bool,
) -> Result<(Data, Past), RunError> {
    let mut states = member.states.take().ok_or(RunError::ThreadEnded("executor"))?;
    states.executor.enter(base.folder.cluster().clone(), service).map_err(data::unreadable(base.folder))?;
    let has_seen_switch = member.coordinator.with(|coordinator| coordinator.has_seen_switch());
    let setup = data::LogSetup { options: base.log_options(&member.options), space: &base.space };
    data::open(base.folder, states, has_seen_switch, setup, resume)
}

fn run_core<P: Process>(
    base: &Base<'_>,
    mut core: P,
    service: Arc<Machine>,
    member: &mut Member,
) -> Result<(), RunError> {
    let Base { folder, metrics, space, roster, .. } = base;
    let scope = *folder.cluster().scope();
    let nonce = nonce()?;
    let coordinator = member.coordinator.clone();
    let privacy = Privacy::of(folder.cluster(), &*member.services);
    let admission =
        Admission::new(service.clone(), space.clone(), coordinator.directory.clone(), privacy, metrics.clone());
    let (data, mut past) = open_data(base, member, service.clone(), &mut |memory| core.resume(memory, nonce))?;
    let records = past.decode::<P>(folder)?;
    let syncs = data.states.syncs.clone();
    let Past { executed, state, memory, .. } = past;
    let mut driver = Driver::new(core, folder.cluster().start(), &Recovered { records: &records, executed, memory });
    let trace = TraceWriter::open(folder)?;
    if trace.is_open() {
        driver.begin_trace();
    }

    let (verified, inputs) = inputs();
    let verifier = BatchVerifier::new(folder.cluster());
    let context = PoolContext { scope, verifier: &verifier, roster, metrics };
    let pool = Pool::start::<P>(member.options.verify_threads.get(), context, &verified);
    let (pool, inline) = pool.map_err(failed("start the verification threads"))?;
    drop(verified);
    let status = watch::Sender::new(driver.status());
    metrics.show(&status.borrow());
    let questions = std::mem::take(&mut member.options.questions);
    let resources = EpochResources { data, pool, status: status.subscribe(), machine: service };
    let (parts, tasks) = base.start(resources, member)?;
    let Parts { log, executor, queries, audience, outgoing } = parts;
    let mut main_loop = MainLoop {
        driver,
        began: tokio::time::Instant::now(),
        log,
        executor,
        queries,
        audience,
        outgoing,
        inputs,
        inline,
        admission,
        memory: base.memory,
        space: space.clone(),
        status,
        allowances: member.coordinator.allowances.clone(),
        stages: Stages::new(metrics),
        metrics: metrics.clone(),
        timers: Timers::default(),
        rules: BTreeMap::new(),
        narration: Narration::default(),
        has_told: false,
        marker: RecoveringMarker::of(folder.path()),
        successors: Successors::new(base.connectivity.clone(), &scope.membership),
        questions,
        epoch: scope.domain.epoch,
        coordinator,
        evidence: EvidenceWriter::new(member.folder.clone()),
        trace,
    };
    let result =
        base.block_on(Box::pin(main_loop.run(Input::Start { records, executed, state }, &mut member.shutdown)));
    // The connections end when their closed queues are empty, which is what `close` waits for.
    main_loop.outgoing.finish();
    member.options.questions = std::mem::take(&mut main_loop.questions);
    let farewell_max = if member.shutdown.is_crash() {
        Duration::ZERO
    } else if member.shutdown.is_requested() {
        FAREWELL
    } else {
        FAREWELL_AT_SWITCH
    };
    // The threads are ended after a failure, too, and the error of the main loop is the one to report.
    let closed = base.close(tasks, farewell_max, &mut main_loop.executor, &mut main_loop.log);
    result.and(closed)?;
    if member.shutdown.is_requested() {
        tracing::info!("replica ended");
    } else {
        member.states = Some(data::take_back(folder, &mut main_loop.executor, syncs)?);
    }
    Ok(())
}

/// A number that no process of this replica was given before.
fn nonce() -> Result<u64, RunError> {
    let mut bytes = [0; 8];
    let drawn = getrandom::fill(&mut bytes).map(|()| u64::from_le_bytes(bytes));
    drawn.map_err(|error| RunError::System { action: "get a random number", source: io::Error::other(error) })
}
