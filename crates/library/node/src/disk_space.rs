//! The free space on the disk of a replica. When it gets short, the replica refuses requests that may grow its state,
//! and goes on with everything else.
//!
//! Replicas of one cluster hold the same data, so equal disks are full in the same hour, and replicas that ended then
//! would leave nobody who could read or delete anything. Three things prevent it:
//!
//! 1. The state is saved anew from time to time, beside the last full checkpoint and the changes since then, which are
//!    removed afterwards. When the disk is too small to hold all of that, and the log, the replica takes only requests
//!    that cannot grow its state. That depends on the size of the state, not on what happens to be on the disk now:
//!    otherwise a replica could stop just before the next checkpoint frees space, and then never take it. The replica
//!    also stops while the changes that are only in its log still fit into a checkpoint. A checkpoint that is due has
//!    to be saved as it is, whatever is deleted later.
//! 2. If a write finds no space nevertheless, because something else has filled the disk or a quota is smaller than it,
//!    the [reserve](Reserve) is given back. Until there is space for a new one, the disk counts as full.
//! 3. If not even that is enough, the write waits for space. A replica that waits is as good as one that is switched
//!    off, and goes on by itself.
//!
//! A deletion in a state on disk first needs space, and frees it only some checkpoints later. So merges between
//! checkpoints leave room to write all live records once more. And after a large deletion, a replica with a full disk
//! takes no further deletion until it has brought these checkpoints about.
//!
//! A replica also refuses requests that may grow the state while f+1 others say that their disks are full. They accept
//! what the rest orders, so their disks would fill up further, until too few replicas are left.
//!
//! Nothing here is part of a protocol: a request that is refused looks like one that was lost in the network.

mod estimate;
mod measure;
mod reserve;

use crate::erasure::ErasureProgress;
pub(crate) use estimate::Demand;
use estimate::{SEGMENT_SHARE, SpaceEstimate};
pub use measure::{Gauge, Measured, measure};
use reserve::Reserve;
use std::collections::BTreeMap;
use std::fmt;
use std::io;
use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::sync::{Arc, Condvar, Mutex, MutexGuard, PoisonError};
use std::thread::{self, JoinHandle};
use std::time::{Duration, Instant};
use synod_kernel::ReplicaId;
use synod_kernel::descriptor::{Cluster, Parameters};
use synod_net::metrics::Metrics;
use synod_net::status::DiskReport;
use synod_storage::Relief;
use tokio::sync::Notify;

/// How often the disk is measured, and how often a write that waits for space is repeated.
const INTERVAL: Duration = Duration::from_millis(250);
/// How long a replica still takes everything after it has begun to report a full disk, if there is space for that. So
/// clients that ask now and then learn of it before their requests are ignored.
const GRACE: Duration = Duration::from_secs(3);
/// How long a full disk needs an extra margin, although it has what it needs. Nothing may free that margin, because
/// nothing is written.
const PROBATION: Duration = Duration::from_secs(10);
/// How often a replica tells the others that its disk is full.
pub(crate) const REMIND: Duration = Duration::from_millis(500);
/// How long that counts unless it is repeated.
const REMEMBERED: Duration = Duration::from_secs(5);
/// How many times a checkpoint that is not expected to fit waits, before it is tried all the same.
const CHECKPOINT_WAITS: u32 = 40;
/// The disk is measured out of turn when the demand has changed by the margin divided by this number.
const STEPS_PER_MARGIN: u64 = 8;

/// What depends on the cluster of the replica.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Setting {
    /// How many other replicas have to say that their disks are full before that counts: f+1.
    pub(crate) weak_quorum: usize,
    /// Bytes of the log, at most, without faulty replicas.
    pub(crate) log_bytes_max: u64,
    /// Whether a retention keeps what is deleted, so that a deletion frees nothing until it has expired.
    pub(crate) has_retention: bool,
}

impl Setting {
    /// The setting of a cluster.
    pub(crate) fn of(cluster: &Cluster) -> Self {
        let Parameters { window, batch_bytes, .. } = cluster.contents().parameters;
        Self {
            weak_quorum: usize::from(cluster.scope().membership.tolerated()) + 1,
            // Two windows of batches, and one more while it is written anew.
            log_bytes_max: 3 * window * u64::from(batch_bytes),
            has_retention: cluster.contents().retention().is_some(),
        }
    }
}

/// Watches the disk of one replica.
pub(crate) struct DiskSpace {
    folder: PathBuf,
    gauge: Gauge,
    metrics: Arc<Metrics>,
    state: Mutex<State>,
    ending: Condvar,
    /// Whether requests that may grow the state are taken.
    takes_growth: AtomicBool,
    /// Whether no deletion is taken, until checkpoints have freed space.
    is_settling: AtomicBool,
    /// Whether the log is only preparing for later, which need not succeed.
    is_preparing: AtomicBool,
    /// Whether checkpoints would free much of the disk.
    wants_checkpoints: AtomicBool,
    /// The number of the oldest checkpoint that the protocol needs, for a checkpoint that waits for space.
    pub(crate) keep_from: AtomicU64,
    /// The progress of an erasure, which also needs checkpoints.
    pub(crate) erasure: ErasureProgress,
    /// Tells the protocol to fill the checkpoint interval.
    pub(crate) fill: Notify,
    /// Signals that another replica has asked to fill the checkpoint interval.
    pub(crate) fill_for_peer: Notify,
}

#[derive(Debug)]
struct State {
    measured: Measured,
    demand: Demand,
    /// The demand when the disk was last measured.
    assessed: Demand,
    setting: Setting,
    report: DiskReport,
    /// Since when the disk is full, if it is.
    full_since: Option<Instant>,
    /// Since when a full disk has had its reserve and what it needs.
    sufficient_since: Option<Instant>,
    reserve: Reserve,
    /// When each of the other replicas last said that its disk is full: at most one entry for each.
    others: BTreeMap<ReplicaId, Instant>,
    phase: Phase,
    /// When a write last waited for space, since the disk is full.
    waited: Option<Instant>,
    /// Whether the log has last advised deleting keys.
    advised_deletion: bool,
    /// Whether the replica has asked for a checkpoint in vain, and none has come since.
    is_stalled: bool,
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
        let state = State {
            measured: Measured::default(),
            demand: Demand::default(),
            assessed: Demand::default(),
            setting,
            report: DiskReport::default(),
            full_since: None,
            sufficient_since: None,
            reserve: Reserve::find(&folder),
            others: BTreeMap::new(),
            phase: Phase::Starting,
            waited: None,
            advised_deletion: false,
            is_stalled: false,
        };
        Self {
            folder,
            gauge,
            metrics,
            state: Mutex::new(state),
            ending: Condvar::new(),
            takes_growth: AtomicBool::new(true),
            is_settling: AtomicBool::new(false),
            is_preparing: AtomicBool::new(false),
            wants_checkpoints: AtomicBool::new(false),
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

    fn state(&self) -> MutexGuard<'_, State> {
        self.state.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// The last measurement.
    pub(crate) fn report(&self) -> DiskReport {
        self.state().report
    }

    /// Whether the others should stop growing the state, too: there is not even space to save it anew. A disk that is
    /// only smaller than theirs, and a faulty replica beside it, must not stop all writes.
    pub(crate) fn needs_help(&self) -> bool {
        let state = self.state();
        let estimate = state.estimate();
        let is_tight = estimate.measured.free < estimate.demand.state.max(estimate.unsaved()) + estimate.margin();
        state.has_no_space() && (!estimate.has_reserve || is_tight)
    }

    /// Whether requests that may grow the state are taken.
    pub(crate) fn takes_growth(&self) -> bool {
        self.takes_growth.load(Ordering::Relaxed)
    }

    /// Whether even deletions have to wait, because the next checkpoints free the space that they would need.
    pub(crate) fn is_settling(&self) -> bool {
        self.is_settling.load(Ordering::Relaxed)
    }

    /// The bytes that all records may take before merges have to wait for a checkpoint.
    pub(crate) fn early_record_bytes_max(&self) -> u64 {
        let state = self.state();
        if state.measured.total > 0 { state.estimate().early_record_bytes_max() } else { u64::MAX }
    }

    /// Whether the disk would stop being full if enough keys were deleted, and any retention had passed.
    pub(crate) fn can_deletion_help(&self) -> bool {
        self.state().can_deletion_help()
    }

    /// Whether the disk is full only of what the next checkpoints remove.
    pub(crate) fn awaits_checkpoints(&self) -> bool {
        let state = self.state();
        state.report.is_full && state.estimate().suffices_after_checkpoints()
    }

    /// Whether checkpoints would free much of the disk, however full the disk is.
    pub(crate) fn wants_checkpoints(&self) -> bool {
        self.wants_checkpoints.load(Ordering::Relaxed) || self.is_settling()
    }

    /// Whether this replica is bringing about checkpoints that free the disk.
    pub(crate) fn is_cleaning(&self) -> bool {
        self.wants_checkpoints() && !self.state().is_stalled
    }

    /// Notes whether a checkpoint that this replica has asked for is overdue. That is not so while the service is busy,
    /// or a checkpoint is being saved.
    pub(crate) fn set_stalled(&self, is_overdue: bool) {
        let mut state = self.state();
        state.is_stalled = is_overdue && state.demand.sealed == 0 && self.metrics.task_queue.get() == 0;
        self.show(&state);
    }

    /// Sets [`DiskSpace::wants_checkpoints`].
    pub(crate) fn set_wants_checkpoints(&self, wants: bool) {
        self.wants_checkpoints.store(wants, Ordering::Relaxed);
    }

    /// Bytes of the current state as a full checkpoint.
    pub(crate) fn state_bytes(&self) -> u64 {
        self.state().demand.state
    }

    /// Notes how much the coming checkpoints will have to hold. Clients can write more than the margin between two
    /// measurements.
    pub(crate) fn expect(&self, demand: Demand) {
        let mut state = self.state();
        state.demand = demand;
        let (before, step) = (state.assessed, state.estimate().margin() / STEPS_PER_MARGIN);
        let has_moved = demand.state.abs_diff(before.state).max(demand.written.abs_diff(before.written)) > step;
        let is_measured = state.measured.total > 0;
        drop(state);
        if is_measured && (has_moved || (demand.sealed, demand.is_settling) != (before.sealed, before.is_settling)) {
            self.update();
        }
    }

    /// Another replica says that its disk is full.
    pub(crate) fn hear_of_full(&self, replica: ReplicaId) {
        let mut state = self.state();
        state.others.insert(replica, Instant::now());
        self.show(&state);
    }

    /// Another replica says that its disk has space again.
    pub(crate) fn hear_of_free_space(&self, replica: ReplicaId) {
        let mut state = self.state();
        state.others.remove(&replica);
        self.show(&state);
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
        let mut state = self.state();
        let was_given_back = state.reserve.give_back();
        if was_given_back {
            tracing::error!("{}: the disk is full; the reserve is given back for log and checkpoints", self.name());
            state.report.is_full = true;
            self.show(&state);
        }
        if was_given_back || state.phase != Phase::Running {
            return was_given_back;
        }
        if state.waited.replace(Instant::now()).is_none() {
            tracing::error!("{}: the disk is full, and this replica waits until there is space again", self.name());
        }
        let waited = self.ending.wait_timeout_while(state, INTERVAL, |state| state.phase == Phase::Running);
        waited.unwrap_or_else(PoisonError::into_inner).0.phase == Phase::Running
    }

    /// Waits for space for a checkpoint, like `find_space`. Each attempt fills the disk for a moment, so this waits
    /// until the checkpoint is expected to fit, or for a while.
    pub(crate) fn find_space_for_checkpoint(&self) -> bool {
        for _ in 0..CHECKPOINT_WAITS {
            if !self.find_space() {
                return false;
            }
            if self.state().estimate().holds_sealed() {
                break;
            }
        }
        true
    }

    /// Measures the disk, and decides what the replica takes.
    pub(crate) fn update(&self) {
        let measured = match (self.gauge)(&self.folder) {
            Ok(measured) => measured,
            Err(error) => {
                tracing::debug!("{}: cannot measure the disk: {error}", self.name());
                return;
            }
        };
        let mut state = self.state();
        let before = state.report;
        state.report = state.assess(measured);
        if state.report.is_full {
            state.full_since.get_or_insert_with(Instant::now);
        } else {
            (state.full_since, state.waited) = (None, None);
        }
        state.others.retain(|_, said| said.elapsed() < REMEMBERED);
        self.tell(before, &mut state);
        self.show(&state);
    }

    /// Logs what has changed.
    fn tell(&self, before: DiskReport, state: &mut State) {
        let (now, can_deletion_help) = (state.report, state.can_deletion_help());
        let (name, free, needed) = (self.name(), now.free_bytes >> 20, now.needed_bytes >> 20);
        let remedy = match (can_deletion_help, state.setting.has_retention) {
            (true, false) => "enlarge the disk, remove other files, or delete keys and compact their history",
            (true, true) => "enlarge the disk, remove other files, or shorten the retention",
            (false, _) => "enlarge the disk or remove other files; deleting keys is not enough",
        };
        let is_advice_outdated = state.advised_deletion && !can_deletion_help;
        if now.is_full && (!before.is_full || is_advice_outdated) {
            state.advised_deletion = can_deletion_help;
            tracing::error!(
                "{name}: the disk is full: {free} MiB are free, and {needed} MiB are needed to save the state anew; \
                 this replica serves reads and deletions only, until there is space again: {remedy}"
            );
        } else if before.is_full && !now.is_full {
            tracing::info!("{name}: the disk has space again, {free} MiB: this replica takes writes");
        } else if now.is_nearly_full && !before.is_nearly_full {
            tracing::warn!(
                "{name}: the disk is nearly full: {free} MiB are free, and below {needed} MiB this replica takes no \
                 more writes: {remedy}"
            );
        }
    }

    /// Sets what others read without waiting.
    fn show(&self, state: &State) {
        let DiskReport { free_bytes, needed_bytes, is_full, .. } = state.report;
        let others_are_full = state.others.len() >= state.setting.weak_quorum;
        self.takes_growth.store(!state.has_no_space() && !others_are_full, Ordering::Relaxed);
        self.is_settling.store(state.is_settling(), Ordering::Relaxed);
        self.metrics.disk_free_bytes.set(i64::try_from(free_bytes).unwrap_or(i64::MAX));
        self.metrics.disk_needed_bytes.set(i64::try_from(needed_bytes).unwrap_or(i64::MAX));
        self.metrics.disk_full.set(i64::from(is_full));
        self.metrics.disk_settling.set(i64::from(state.is_settling()));
    }

    fn name(&self) -> std::path::Display<'_> {
        self.folder.display()
    }

    fn enter(&self, phase: Phase) {
        self.state().phase = phase;
        self.ending.notify_all();
    }
}

impl State {
    fn estimate(&self) -> SpaceEstimate {
        let Self { measured, demand, setting, .. } = *self;
        SpaceEstimate { measured, demand, log_bytes_max: setting.log_bytes_max, has_reserve: self.reserve.is_made() }
    }

    /// Whether this disk alone is reason enough to take no requests that may grow the state.
    fn has_no_space(&self) -> bool {
        let is_over = || self.full_since.is_none_or(|since| since.elapsed() >= GRACE);
        let estimate = self.estimate();
        // What is taken meanwhile goes into the log, and once more into a checkpoint.
        let is_tight = self.report.free_bytes < 2 * estimate.unsaved() + estimate.margin();
        self.report.is_full && (is_over() || !estimate.has_reserve || is_tight)
    }

    /// Whether a write waits for space.
    fn is_waiting(&self) -> bool {
        self.waited.is_some_and(|waited| waited.elapsed() < 4 * INTERVAL)
    }

    /// Whether deletions have to wait for checkpoints. Where no checkpoint can come, nothing is gained by waiting. Only
    /// a request gets a silent primary replaced.
    fn is_settling(&self) -> bool {
        self.report.is_full && !self.is_stalled && !self.is_waiting() && self.estimate().must_settle()
    }

    fn can_deletion_help(&self) -> bool {
        // A replica whose log waits executes no deletion, and a checkpoint that waits does not shrink.
        let estimate = self.estimate();
        let helps_later = !self.is_stalled && estimate.emptied().suffices_after_checkpoints();
        !self.is_waiting() && (helps_later || estimate.suffices_at_once_if_emptied())
    }

    /// Assesses a measurement. Makes the reserve if it is missing and there is plenty of space.
    fn assess(&mut self, measured: Measured) -> DiskReport {
        (self.measured, self.assessed) = (measured, self.demand);
        let estimate = self.estimate();
        let (needed, margin) = (estimate.needed(), estimate.margin());
        // A full disk needs an extra margin before it stops counting as full, or its state would change all the time.
        let for_reserve = if self.reserve.is_made() { 0 } else { margin };
        let is_sufficient = self.report.is_full && measured.free >= needed + for_reserve;
        self.sufficient_since = is_sufficient.then(|| self.sufficient_since.unwrap_or_else(Instant::now));
        let has_passed = self.sufficient_since.is_some_and(|since| since.elapsed() >= PROBATION);
        let enough = if self.report.is_full && !has_passed { needed + margin } else { needed };
        if !self.reserve.is_made() && measured.free >= enough + margin && self.reserve.make(margin) {
            self.measured.free -= margin;
        }
        let free = self.measured.free;
        let is_full = !self.reserve.is_made() || free < enough;
        let is_nearly_full = is_full || free < estimate.comfortable();
        DiskReport { free_bytes: free, needed_bytes: needed, is_nearly_full, is_full }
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
        f.debug_struct("DiskSpace").field("folder", &self.folder).field("state", &self.state()).finish_non_exhaustive()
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
            let is_running = |state: &mut State| state.phase == Phase::Running;
            loop {
                let waited = watched.ending.wait_timeout_while(watched.state(), INTERVAL, is_running);
                if !waited.unwrap_or_else(PoisonError::into_inner).1.timed_out() {
                    return;
                }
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
