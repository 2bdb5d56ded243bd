//! Gives the [policy for full disks](synod_driver::disk) its measurements, its clock and its reserve, and lets the
//! threads of a replica wait for space.

mod measure;
mod reserve;

use crate::erasure::ErasureProgress;
pub use measure::{Gauge, measure};
use std::fmt;
use std::io;
use std::ops::Deref;
use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::sync::{Arc, Condvar, Mutex, MutexGuard, PoisonError};
use std::thread::{self, JoinHandle};
use std::time::{Duration, Instant};
pub use synod_driver::disk::Measured;
use synod_driver::disk::{
    DiskEffect, DiskInput, DiskNews, DiskPolicy, DiskReport, Intake, MEASURE_INTERVAL, Remedy, SEGMENT_SHARE, Setting,
};
use synod_net::metrics::Metrics;
use synod_storage::Relief;
use tokio::sync::Notify;

/// How many times a checkpoint that is not expected to fit waits, before it is tried all the same.
const CHECKPOINT_WAITS: u32 = 40;

/// Watches the disk of one replica.
pub(crate) struct DiskSpace {
    folder: PathBuf,
    gauge: Gauge,
    metrics: Arc<Metrics>,
    started: Instant,
    policy: Mutex<DiskPolicy>,
    /// A copy for the protocol's thread, which must not wait while the policy is locked and the reserve is made.
    intake: Mutex<Intake>,
    phase: Mutex<Phase>,
    ending: Condvar,
    /// Whether the log is only preparing for later, which need not succeed.
    is_preparing: AtomicBool,
    /// The number of the oldest checkpoint that the protocol needs, for a checkpoint that waits for space.
    pub(crate) keep_from: AtomicU64,
    /// The progress of an erasure, which also needs checkpoints.
    pub(crate) erasure: ErasureProgress,
    /// Tells the protocol to fill the checkpoint interval.
    pub(crate) fill: Notify,
    /// Signals that another replica has asked to fill the checkpoint interval.
    pub(crate) fill_for_peer: Notify,
}

/// Whether a write may wait for space.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Phase {
    /// Not yet: the operator waits, too, and should learn why the replica does not start.
    Starting,
    Running,
    /// Not any more.
    Ending,
}

impl DiskSpace {
    /// Watches the disk of the data folder `folder`, which may not exist yet.
    pub(crate) fn new(folder: PathBuf, gauge: Gauge, setting: Setting, metrics: Arc<Metrics>) -> Self {
        let policy = DiskPolicy::new(setting, reserve::exists(&folder));
        Self {
            folder,
            gauge,
            metrics,
            started: Instant::now(),
            intake: Mutex::new(policy.intake()),
            policy: Mutex::new(policy),
            phase: Mutex::new(Phase::Starting),
            ending: Condvar::new(),
            is_preparing: AtomicBool::new(false),
            keep_from: AtomicU64::new(0),
            erasure: ErasureProgress::default(),
            fill: Notify::new(),
            fill_for_peer: Notify::new(),
        }
    }

    /// The space on a disk that cannot be measured.
    #[cfg(test)]
    pub(crate) fn unknown(metrics: &Arc<Metrics>) -> Arc<Self> {
        let gauge = |_: &Path| Err(io::Error::other("as the test wants it"));
        let setting = Setting { weak_quorum: 1, log_bytes_max: 0, has_retention: false };
        Arc::new(Self::new(PathBuf::new(), Box::new(gauge), setting, metrics.clone()))
    }

    /// The time by which the policy goes.
    pub(crate) fn now(&self) -> Duration {
        self.started.elapsed()
    }

    /// Locks the policy for a question.
    pub(crate) fn policy(&self) -> impl Deref<Target = DiskPolicy> {
        lock(&self.policy)
    }

    /// The last measurement.
    pub(crate) fn report(&self) -> DiskReport {
        self.policy().report()
    }

    /// Which requests the replica takes.
    pub(crate) fn intake(&self) -> Intake {
        *lock(&self.intake)
    }

    /// Passes an input to the policy, and carries its effects out.
    pub(crate) fn step(&self, input: DiskInput) {
        self.step_locked(lock(&self.policy), input);
    }

    fn step_locked(&self, mut policy: MutexGuard<'_, DiskPolicy>, input: DiskInput) {
        match policy.step(self.now(), input) {
            Some(DiskEffect::MakeReserve(bytes)) => {
                let is_made = reserve::make(&self.folder, bytes);
                self.step_locked(policy, if is_made { DiskInput::ReserveMade } else { DiskInput::ReserveFailed });
            }
            Some(DiskEffect::Measure) => {
                drop(policy);
                self.update();
            }
            Some(DiskEffect::Tell(news)) => {
                self.tell(news, policy.report());
                self.show(&policy);
            }
            None => self.show(&policy),
        }
    }

    /// Notes whether a checkpoint that this replica has asked for is overdue. That is not so while the service is busy.
    pub(crate) fn note_overdue(&self, is_overdue: bool) {
        self.step(DiskInput::Overdue(is_overdue && self.metrics.task_queue.get() == 0));
    }

    /// Runs `prepare`, which writes what is needed later. It gets no space at the expense of what is needed now.
    pub(crate) fn preparing<T>(&self, prepare: impl FnOnce() -> T) -> T {
        self.is_preparing.store(true, Ordering::Relaxed);
        let result = prepare();
        self.is_preparing.store(false, Ordering::Relaxed);
        result
    }

    /// Gives the reserve back for a write that finds no space, or waits a moment. Returns whether to write again: not
    /// while the replica starts or ends.
    pub(crate) fn find_space(&self) -> bool {
        let policy = lock(&self.policy);
        if policy.has_reserve() {
            reserve::remove(&self.folder);
            self.step_locked(policy, DiskInput::ReserveFreed);
            return true;
        }
        if *lock(&self.phase) != Phase::Running {
            return false;
        }
        self.step_locked(policy, DiskInput::WriteWaits);
        self.pause() == Phase::Running
    }

    /// Waits for space for a checkpoint, like `find_space`. Each attempt fills the disk for a moment, so this waits
    /// until the checkpoint is expected to fit, or for a while.
    pub(crate) fn find_space_for_checkpoint(&self) -> bool {
        for _ in 0..CHECKPOINT_WAITS {
            if !self.find_space() {
                return false;
            }
            if self.policy().holds_sealed() {
                break;
            }
        }
        true
    }

    /// Measures the disk, and decides what the replica takes.
    pub(crate) fn update(&self) {
        match (self.gauge)(&self.folder) {
            Ok(measured) => self.step(DiskInput::Measured(measured)),
            Err(error) => tracing::debug!("{}: cannot measure the disk: {error}", self.folder.display()),
        }
    }

    fn tell(&self, news: DiskNews, report: DiskReport) {
        let name = self.folder.display();
        let free = report.free_bytes >> 20;
        let needed = report.needed_bytes >> 20;
        match news {
            DiskNews::NearlyFull(remedy) => tracing::warn!(
                "{name}: the disk is nearly full: {free} MiB are free, and below {needed} MiB this replica takes no \
                 more writes: {}",
                advice(remedy)
            ),
            DiskNews::Full(remedy) => tracing::error!(
                "{name}: the disk is full: {free} MiB are free, and {needed} MiB are needed to save the state anew; \
                 this replica serves reads and deletions only, until there is space again: {}",
                advice(remedy)
            ),
            DiskNews::ReserveFreed => {
                tracing::error!("{name}: the disk is full; the reserve is given back for log and checkpoints");
            }
            DiskNews::Waiting => {
                tracing::error!("{name}: the disk is full, and this replica waits until there is space again");
            }
            DiskNews::HasSpace => {
                tracing::info!("{name}: the disk has space again, {free} MiB: this replica takes writes");
            }
        }
    }

    /// Sets what others read without waiting.
    fn show(&self, policy: &DiskPolicy) {
        let DiskReport { free_bytes, needed_bytes, is_full, .. } = policy.report();
        let intake = policy.intake();
        *lock(&self.intake) = intake;
        self.metrics.disk_free_bytes.set(i64::try_from(free_bytes).unwrap_or(i64::MAX));
        self.metrics.disk_needed_bytes.set(i64::try_from(needed_bytes).unwrap_or(i64::MAX));
        self.metrics.disk_full.set(i64::from(is_full));
        self.metrics.disk_settling.set(i64::from(intake.is_settling));
    }

    /// Waits until the next measurement is due or the replica ends, and returns the phase then.
    fn pause(&self) -> Phase {
        let is_running = |phase: &mut Phase| *phase == Phase::Running;
        let waited = self.ending.wait_timeout_while(lock(&self.phase), MEASURE_INTERVAL, is_running);
        *waited.unwrap_or_else(PoisonError::into_inner).0
    }

    fn enter(&self, phase: Phase) {
        *lock(&self.phase) = phase;
        self.ending.notify_all();
    }
}

fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}

fn advice(remedy: Remedy) -> &'static str {
    match remedy {
        Remedy::Deletion => "enlarge the disk, remove other files, or delete keys and compact their history",
        Remedy::ShorterRetention => "enlarge the disk, remove other files, or shorten the retention",
        Remedy::OnlySpace => "enlarge the disk or remove other files; deleting keys is not enough",
    }
}

/// The largest segment of a log that suits the disk of `folder`, in bytes: the log needs several of them, also if it
/// has little to hold.
pub(crate) fn segment_bytes_max(folder: &Path) -> u64 {
    measure::disk(folder).map_or(u64::MAX, |(total, _)| total / SEGMENT_SHARE)
}

/// The log may use the reserve, and wait.
impl Relief for DiskSpace {
    fn make_room(&self) -> bool {
        !self.is_preparing.load(Ordering::Relaxed) && self.find_space()
    }
}

impl fmt::Debug for DiskSpace {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("DiskSpace").field("folder", &self.folder).field("policy", &self.policy).finish_non_exhaustive()
    }
}

/// The thread that measures the disk. Ends when this is dropped.
pub(crate) struct Watch {
    space: Arc<DiskSpace>,
    thread: Option<JoinHandle<()>>,
}

impl Watch {
    /// Measures the disk from now on. Writes that find no space may wait.
    pub(crate) fn start(space: Arc<DiskSpace>) -> io::Result<Self> {
        space.update();
        space.enter(Phase::Running);
        let watched = space.clone();
        let thread = thread::Builder::new().name("disk-space".to_owned()).spawn(move || {
            while watched.pause() == Phase::Running {
                watched.update();
            }
        })?;
        Ok(Self { space, thread: Some(thread) })
    }

    /// Ends the thread. Writes that wait for space fail.
    pub(crate) fn end(&mut self) {
        self.space.enter(Phase::Ending);
        if self.thread.take().is_some_and(|thread| thread.join().is_err()) {
            tracing::error!("the thread that measures the disk panicked");
        }
    }
}

impl Drop for Watch {
    fn drop(&mut self) {
        self.end();
    }
}

#[cfg(test)]
mod tests;
