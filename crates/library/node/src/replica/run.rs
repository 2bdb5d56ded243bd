//! Starts a replica, runs it, and shuts it down.
//!
//! This file is compiled anew for each protocol. All that is the same for all of them is in [`super::parts`].

use super::admission::Admission;
use super::data;
use super::driver::Driver;
use super::error::RunError;
use super::leave::Successors;
use super::machine::Machine;
use super::narration::Narration;
use super::options::ReplicaOptions;
use super::parts::{Base, Parts, failed};
use super::shutdown::Shutdown;
use super::stages::Stages;
use crate::disk_space::{Gauge, measure};
use crate::files::ReplicaFolder;
use crate::metrics::Metrics;
use crate::timers::Timers;
use crate::verify::{BatchVerifier, CountedSigner, Pool, inputs};
use std::collections::BTreeMap;
use std::io;
use std::sync::Arc;
use std::time::Duration;
use synod_kernel::descriptor::Cluster;
use synod_kernel::gate::Gate;
use synod_kernel::{Input, Process, ReplicaId, Signer};
use synod_state::StateMachine;
use tokio::sync::watch;

/// How long an orderly end waits until queued frames are sent.
const FAREWELL: Duration = Duration::from_secs(1);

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

/// The same, where `gauge` says how much space the disk has.
pub(crate) fn run_measured<P: Process>(
    folder: &ReplicaFolder,
    build: impl FnOnce(&Cluster, ReplicaId, Arc<dyn Signer>) -> P,
    machine: Arc<dyn StateMachine>,
    options: ReplicaOptions,
    shutdown: Shutdown,
    gauge: Gauge,
) -> Result<(), RunError> {
    let metrics = Arc::new(Metrics::default());
    let others = folder.cluster().scope().membership.replicas().filter(|id| *id != folder.id());
    metrics.begin(others, &P::rule_names());
    let signer = Arc::new(CountedSigner::new(folder.signer().clone(), &metrics));
    let core = build(folder.cluster(), folder.id(), signer);
    let base = Base::new(folder, &options, metrics, gauge)?;
    run_core(&base, core, machine, options, shutdown)
}

fn run_core<P: Process>(
    base: &Base<'_>,
    mut core: P,
    machine: Arc<dyn StateMachine>,
    mut options: ReplicaOptions,
    mut shutdown: Shutdown,
) -> Result<(), RunError> {
    let Base { folder, metrics, space, roster, .. } = base;
    let (scope, nonce) = (*folder.cluster().scope(), nonce()?);
    let admission = Admission::new(machine.clone(), space.clone(), metrics.clone());
    let resume = &mut |memory| core.resume(memory, nonce);
    let service = Arc::new(Machine(machine));
    let (data, past) = data::open(folder, service.clone(), (base.log_options(&options), space), resume)?;
    let start = past.start::<P>(folder)?;
    let Input::Start { records, .. } = &start else { unreachable!("that is the first input") };

    let ((verified, inputs), verifier) = (inputs(), BatchVerifier::with_tables(folder.cluster()));
    let pool = Pool::start::<P>(options.verify_threads.get(), scope, &verifier, (roster, metrics), &verified);
    let (pool, inline) = pool.map_err(failed("start the verification threads"))?;
    drop(verified);
    let status = watch::Sender::new(core.status());
    metrics.show(&status.borrow());
    let questions = std::mem::take(&mut options.questions);
    let (parts, tasks) = base.start(data, options, pool, status.subscribe(), service)?;
    let Parts { log, executor, queries, outgoing, memory, marker } = parts;
    let mut driver = Driver {
        core,
        gate: Gate::new(records),
        log,
        executor,
        queries,
        outgoing,
        inputs,
        inline,
        admission,
        status,
        stages: Stages::new(metrics),
        metrics: metrics.clone(),
        timers: Timers::new(),
        rules: BTreeMap::new(),
        narration: Narration::default(),
        has_told: false,
        durable: 0,
        memory,
        marker,
        successors: Successors::new(base.connectivity.clone(), &scope.membership),
        questions,
    };
    let result = base.block_on(Box::pin(driver.run(start, &mut shutdown)));
    driver.outgoing.finish();
    let farewell_max = if shutdown.is_crash() { Duration::ZERO } else { FAREWELL };
    result.and(base.close(tasks, farewell_max, &mut driver.executor, &mut driver.log))
}

/// A number that no process of this replica was given before.
fn nonce() -> Result<u64, RunError> {
    let mut bytes = [0; 8];
    let drawn = getrandom::fill(&mut bytes).map(|()| u64::from_le_bytes(bytes));
    drawn.map_err(|error| RunError::System { action: "get a random number", source: io::Error::other(error) })
}
