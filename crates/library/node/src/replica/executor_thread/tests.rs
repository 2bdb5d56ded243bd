//! What is delayed by a slow, failing or blocked disk, and what is not.
#![allow(clippy::unwrap_used)]

use super::*;
use crate::fixture::{Counter, soon};
use crate::replica::read_ahead::{CORES_MIN, THRESHOLDS};
use bytes::Bytes;
use prometheus_client::metrics::counter::Counter as Counted;
use std::sync::{Condvar, Mutex};
use std::time::Duration;
use synod_driver::disk::FillRequests;
use synod_kernel::frame::Header;
use synod_kernel::process::{KeyRange, Transfer};
use synod_kernel::signature::Author;
use synod_kernel::{Batch, ClientId, Digest, Domain, Epoch, Faults, Membership, Seq};
use synod_kernel::{ReplicaId, Request, RequestId, SessionId};
use synod_state::{Context, Space};
use synod_storage::{DiskError, Identity, Opened, SerialExecutor, StateOptions};
use synod_testkit::disk::{MemoryDisk, MemoryFile, MemoryLock};
use synod_testkit::symbolic::Referee;

const IDENTITY: Identity = Identity { cluster: [1; 32], replica: 0, incarnation: 0 };

/// What happens to renames, of which there is one for each state that is saved.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Renames {
    Pass,
    Wait,
    Panic,
}

/// A disk on which renames can be blocked.
#[derive(Clone)]
struct SlowDisk {
    disk: MemoryDisk,
    /// What happens to renames, and how many have begun.
    renames: Arc<(Mutex<(Renames, u64)>, Condvar)>,
}

impl SlowDisk {
    fn new(renames: Renames) -> Self {
        Self { disk: MemoryDisk::new(), renames: Arc::new((Mutex::new((renames, 0)), Condvar::new())) }
    }

    fn pass(&self) {
        self.renames.0.lock().unwrap().0 = Renames::Pass;
        self.renames.1.notify_all();
    }

    fn wait_for_a_rename(&self) {
        drop(self.renames.1.wait_while(self.renames.0.lock().unwrap(), |(_, begun)| *begun == 0).unwrap());
    }
}

impl Disk for SlowDisk {
    type File = MemoryFile;
    type Lock = MemoryLock;

    fn rename(&self, from: &str, to: &str) -> Result<(), DiskError> {
        let mut renames = self.renames.0.lock().unwrap();
        renames.1 += 1;
        self.renames.1.notify_all();
        let renames = self.renames.1.wait_while(renames, |(renames, _)| *renames == Renames::Wait).unwrap();
        assert!(renames.0 == Renames::Pass, "as the test wants it");
        self.disk.rename(from, to)
    }
    fn create(&self, name: &str) -> Result<MemoryFile, DiskError> {
        self.disk.create(name)
    }
    fn open(&self, name: &str) -> Result<MemoryFile, DiskError> {
        self.disk.open(name)
    }
    fn remove(&self, name: &str) -> Result<(), DiskError> {
        self.disk.remove(name)
    }
    fn list(&self) -> Result<Vec<String>, DiskError> {
        self.disk.list()
    }
    fn sync_dir(&self) -> Result<(), DiskError> {
        self.disk.sync_dir()
    }
    fn lock(&self, name: &str) -> Result<MemoryLock, DiskError> {
        self.disk.lock(name)
    }
}

/// A service that panics when it executes anything.
struct Fragile;

impl StateMachine for Fragile {
    fn apply(&self, _: &mut Space<'_>, _: &Context, _: &Bytes) -> Bytes {
        panic!("as the test wants it")
    }
}

fn started_with<M: StateMachine>(disk: &SlowDisk, machine: M) -> (ExecutorThread, Arc<Metrics>) {
    started_from(Executor::open(disk.clone(), IDENTITY, Arc::new(machine)).unwrap())
}

fn started_from<M: StateMachine>(opened: Opened<M, SlowDisk>) -> (ExecutorThread, Arc<Metrics>) {
    let metrics = Arc::new(Metrics::default());
    (started_on(opened, &metrics, DiskSpace::unknown(&metrics)), metrics)
}

fn started_on<M: StateMachine>(
    opened: Opened<M, SlowDisk>,
    metrics: &Arc<Metrics>,
    space: Arc<DiskSpace>,
) -> ExecutorThread {
    let inspection = InspectionOptions { interval: Duration::from_millis(10), bytes_per_second: u32::MAX };
    let Opened { executor, saver, .. } = opened;
    let domain = Domain { cluster: Digest::ZERO, epoch: Epoch::new(0) };
    let notifier = Arc::new(Notifier::new(Header { domain, protocol: 1 }));
    let surroundings = Surroundings {
        clients: Default::default(),
        path: "here".into(),
        cores: CORES_MIN,
        checks: None,
        first_state: None,
        inspection,
        metrics: metrics.clone(),
        notifier,
        queries: Arc::new(Queries::new(domain, 1, ReplicaId::new(0))),
        privacy: Privacy::ByRights,
        space,
        observe: Box::new(|_| Ok(())),
    };
    ExecutorThread::start(executor, saver, surroundings).unwrap()
}

fn started(disk: &SlowDisk) -> ExecutorThread {
    started_with(disk, Counter).0
}

fn execution(seq: u64) -> Task {
    execution_of(seq, vec![Bytes::from_static(b"x")])
}

fn execution_of(seq: u64, operations: Vec<Bytes>) -> Task {
    let members = Membership::new(4, Faults::Byzantine(1)).unwrap();
    let client = ClientId::new([1; 32]);
    let signer = Referee::new(0, members, [client]).signer(Author::Client(client));
    let domain = Domain { cluster: Digest::ZERO, epoch: Epoch::new(0) };
    let (session, request) = (SessionId::new(1), RequestId::new(seq));
    let batch = Batch::new(vec![Request::sign(session, request, operations, &domain, &signer).unwrap()]);
    Task::Execute { seq: Seq::new(seq), batch }
}

/// Executes a batch and takes a checkpoint.
fn advance(seq: u64) -> [Task; 3] {
    [execution(seq), Task::Seal { seq: Seq::new(seq) }, Task::Checkpoint { seq: Seq::new(seq) }]
}

async fn next(thread: &mut ExecutorThread) -> Completion {
    loop {
        if let Some(completion) = soon(thread.done()).await.unwrap().completion {
            return completion;
        }
    }
}

async fn executed(thread: &mut ExecutorThread, expected: u64) {
    let completion = next(thread).await;
    assert!(matches!(&completion, Completion::Executed { seq, .. } if seq.get() == expected), "{completion:?}");
}

async fn taken(thread: &mut ExecutorThread, expected: u64) {
    let completion = next(thread).await;
    assert!(matches!(&completion, Completion::CheckpointTaken { seq, .. } if seq.get() == expected), "{completion:?}");
}

/// The error with which the thread ends by itself.
async fn failure(thread: &mut ExecutorThread) -> RunError {
    loop {
        if let Err(error) = soon(thread.done()).await {
            return error;
        }
    }
}

#[tokio::test]
async fn a_slow_disk_holds_up_neither_execution_nor_its_completions() {
    let disk = SlowDisk::new(Renames::Wait);
    let (mut thread, metrics) = started_with(&disk, Counter);
    advance(1).into_iter().chain((2..=50).map(execution)).for_each(|task| thread.ask(task));
    for seq in 1..=50 {
        executed(&mut thread, seq).await;
    }
    assert_eq!(thread.pending(), 1, "the checkpoint");
    disk.pass();
    taken(&mut thread, 1).await;
    assert_eq!(thread.pending(), 0);
    assert!(metrics.render().contains("synod_save_checkpoint_seconds_count 1"));
    thread.end().unwrap();
}

#[tokio::test]
async fn several_states_are_saved_in_order() {
    let disk = SlowDisk::new(Renames::Wait);
    let mut thread = started(&disk);
    (1..=3).flat_map(advance).for_each(|task| thread.ask(task));
    for seq in 1..=3 {
        executed(&mut thread, seq).await;
    }
    disk.pass();
    for seq in 1..=3 {
        taken(&mut thread, seq).await;
    }
    thread.end().unwrap();
    drop(thread);
    assert_eq!(Executor::open(disk, IDENTITY, Arc::new(Counter)).unwrap().executed, Seq::new(3));
}

#[tokio::test]
async fn more_states_than_may_wait_come_through() {
    let disk = SlowDisk::new(Renames::Wait);
    let mut thread = started(&disk);
    (1..=9).flat_map(advance).for_each(|task| thread.ask(task));
    disk.wait_for_a_rename();
    disk.pass();
    let mut completions = Vec::new();
    while thread.pending() > 0 {
        completions.extend(soon(thread.done()).await.unwrap().completion);
    }
    let seqs = |wanted: fn(&Completion) -> Option<Seq>| completions.iter().filter_map(wanted).map(Seq::get);
    assert!(
        seqs(|completion| if let Completion::Executed { seq, .. } = completion { Some(*seq) } else { None }).eq(1..=9)
    );
    assert!(
        seqs(|completion| if let Completion::CheckpointTaken { seq, .. } = completion { Some(*seq) } else { None })
            .eq(1..=9)
    );
    thread.end().unwrap();
}

#[tokio::test]
async fn an_installation_waits_for_what_is_being_saved_and_everything_waits_for_it() {
    let Opened { executor, saver, .. } = Executor::open(MemoryDisk::new(), IDENTITY, Arc::new(Counter)).unwrap();
    let mut source = SerialExecutor::new(executor, saver);
    let (seq, from, range) = (Seq::new(3), ReplicaId::new(1), KeyRange::all());
    let root = match (1..=2).map(execution).chain(advance(3)).map(|task| source.carry_out(task).unwrap()).last() {
        Some(Some(Completion::CheckpointTaken { state, .. })) => state,
        other => panic!("{other:?}"),
    };
    let chunk = match source.carry_out(Task::ReadChunk { to: from, seq, range: range.clone() }).unwrap() {
        Some(Completion::ChunkRead { chunk: Some(chunk), .. }) => chunk,
        other => panic!("{other:?}"),
    };

    let disk = SlowDisk::new(Renames::Wait);
    let mut thread = started(&disk);
    advance(1).into_iter().for_each(|task| thread.ask(task));
    thread.ask(Task::BeginTransfer { seq, root });
    thread.ask(Task::StoreChunk { from, seq, root, range, chunk });
    thread.ask(Task::Install { seq, root });
    thread.ask(execution(4));
    executed(&mut thread, 1).await;
    assert!(matches!(next(&mut thread).await, Completion::TransferBegun { .. }));
    let stored = next(&mut thread).await;
    assert!(matches!(stored, Completion::ChunkStored { transfer: Transfer::Complete, .. }), "{stored:?}");
    assert_eq!(thread.pending(), 3, "the checkpoint, the installation, and the execution");
    disk.pass();
    taken(&mut thread, 1).await;
    assert_eq!(next(&mut thread).await, Completion::Installed { seq, state: root });
    executed(&mut thread, 4).await;
    thread.end().unwrap();
}

#[tokio::test]
async fn a_failed_save_ends_the_replica() {
    let disk = SlowDisk::new(Renames::Pass);
    let mut thread = started(&disk);
    disk.disk.fail_next_sync(".");
    (1..=9).flat_map(advance).for_each(|task| thread.ask(task));
    let error = failure(&mut thread).await;
    assert!(matches!(&error, RunError::Executor { .. }), "{error}");
    assert!(error.to_string().starts_with("here: "), "the folder is named: {error}");
    assert_eq!(error.exit_code(), 74);
    assert!(thread.end().is_ok(), "it has ended already");
}

#[tokio::test]
async fn a_panic_of_the_service_is_counted_and_ends_nothing() {
    let (mut thread, metrics) = started_with(&SlowDisk::new(Renames::Pass), Fragile);
    (1..=2).map(execution).for_each(|task| thread.ask(task));
    executed(&mut thread, 1).await;
    executed(&mut thread, 2).await;
    assert_eq!(metrics.service_panics.get(), 2);
    thread.end().unwrap();
}

#[tokio::test]
async fn a_panic_on_either_thread_is_told() {
    let mut thread = started(&SlowDisk::new(Renames::Pass));
    // The first batch must be requested before the second.
    thread.ask(execution(2));
    assert!(matches!(failure(&mut thread).await, RunError::ThreadEnded("executor")));

    let mut thread = started(&SlowDisk::new(Renames::Panic));
    (1..=9).flat_map(advance).for_each(|task| thread.ask(task));
    assert!(matches!(failure(&mut thread).await, RunError::ThreadEnded("checkpoints")));
}

#[test]
fn the_end_waits_for_the_save_in_progress_and_for_no_other() {
    for checkpoints in [1, 2, 9] {
        let disk = SlowDisk::new(Renames::Wait);
        let mut thread = started(&disk);
        (1..=checkpoints).flat_map(advance).for_each(|task| thread.ask(task));
        // Completions are received, so that the executor goes on as far as it can.
        let runtime = tokio::runtime::Builder::new_current_thread().enable_time().build().unwrap();
        runtime.block_on(executed(&mut thread, 1));
        disk.wait_for_a_rename();
        let stop = thread.stop.clone();
        let ending = thread::spawn(move || thread.end());
        while !stop.load(Ordering::Relaxed) {
            thread::yield_now();
        }
        assert!(!ending.is_finished(), "a save is in progress");
        disk.pass();
        ending.join().unwrap().unwrap();
        assert_eq!(Executor::open(disk, IDENTITY, Arc::new(Counter)).unwrap().executed, Seq::new(1));
    }
}

#[tokio::test]
async fn a_checkpoint_that_is_damaged_while_it_is_in_use_is_saved_anew() {
    let disk = SlowDisk::new(Renames::Pass);
    let (mut thread, metrics) = started_with(&disk, Counter);
    advance(1).into_iter().for_each(|task| thread.ask(task));
    executed(&mut thread, 1).await;
    taken(&mut thread, 1).await;
    let counted = async |counter: &Counted| {
        while counter.get() == 0 {
            tokio::task::yield_now().await;
        }
    };
    soon(counted(&metrics.inspected_bytes)).await;
    assert!(disk.disk.edit("checkpoint-00000000000000000001", |bytes| bytes[100] ^= 1));
    soon(counted(&metrics.damaged_files)).await;
    thread.end().unwrap();
    drop(thread);
    let opened = Executor::open(disk.disk.clone(), IDENTITY, Arc::new(Counter)).unwrap();
    assert_eq!(opened.executed, Seq::new(1));
}

/// A counter that executes the operation `wait` only when that has been read ahead.
#[derive(Default)]
struct Waiting {
    is_read: Mutex<bool>,
    was_read: Condvar,
}

impl StateMachine for Waiting {
    fn apply(&self, space: &mut Space<'_>, context: &Context, operation: &Bytes) -> Bytes {
        if operation == "wait" {
            let is_read = self.is_read.lock().unwrap();
            // Without a limit, a test that fails would leave a thread that nobody can end.
            drop(self.was_read.wait_timeout_while(is_read, Duration::from_secs(60), |is_read| !*is_read));
        }
        Counter.apply(space, context, operation)
    }

    fn read_ahead(&self, _: &mut Space<'_>, operation: &Bytes) {
        *self.is_read.lock().unwrap() |= operation == "wait";
        self.was_read.notify_all();
    }
}

#[tokio::test]
async fn a_batch_is_read_ahead_beside_the_executor_once_a_state_on_disk_misses_its_cache() {
    let machine = Arc::new(Waiting::default());
    let without_memory = StateOptions::within(0, 2);
    let opened = Executor::open_within(SlowDisk::new(Renames::Pass), IDENTITY, machine.clone(), without_memory);
    let (mut thread, _) = started_from(opened.unwrap());
    let operations = |text, count| (0..count).map(|_| Bytes::from_static(text)).collect();
    // The first batch moves the state to the disk, and the misses of the second show in the sample of the third.
    thread.ask(execution(1));
    executed(&mut thread, 1).await;
    thread.ask(execution_of(2, operations(b"x", THRESHOLDS.sample_operations - 1)));
    executed(&mut thread, 2).await;
    thread.ask(execution_of(3, operations(b"wait", THRESHOLDS.operations_min)));
    executed(&mut thread, 3).await;
    assert!(*machine.is_read.lock().unwrap());
    thread.end().unwrap();
}

#[tokio::test]
async fn a_panic_of_the_service_has_the_next_checkpoint_asked_for() {
    let metrics = Arc::new(Metrics::default());
    let space = DiskSpace::unknown(&metrics);
    let opened = Executor::open(SlowDisk::new(Renames::Pass), IDENTITY, Arc::new(Counter)).unwrap();
    let mut thread = started_on(opened, &metrics, space.clone());
    let mut fills = FillRequests::new(Duration::ZERO, &space.policy());
    for (seq, operation, is_asked_for) in [(1, "count", false), (2, "panic", true), (3, "count", true)] {
        thread.ask(execution_of(seq, vec![Bytes::from(operation)]));
        executed(&mut thread, seq).await;
        assert_eq!(fills.step(Duration::ZERO, Seq::new(seq), &space.policy()), is_asked_for, "after batch {seq}");
    }
    thread.end().unwrap();
}
