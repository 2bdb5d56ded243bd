//! Decides when a disk counts as full, and what the replica takes then.

use super::estimate::SpaceEstimate;
use super::{Demand, Intake, Measured};
use alloc::collections::BTreeMap;
use core::time::Duration;
use synod_kernel::descriptor::{Cluster, Parameters};
use synod_kernel::{ReplicaId, wire};

/// How often the disk is measured, and how often a write that waits for space is repeated.
pub const MEASURE_INTERVAL: Duration = Duration::from_millis(250);
/// How long a replica still takes everything after it has begun to report a full disk, if there is space for that. So
/// clients that ask now and then learn of it before their requests are ignored.
const GRACE: Duration = Duration::from_secs(3);
/// How long a full disk needs an extra margin, although it has what it needs. Nothing may free that margin, because
/// nothing is written.
const PROBATION: Duration = Duration::from_secs(10);
/// How often a replica tells the others that its disk is full.
pub const REMIND: Duration = Duration::from_millis(500);
/// How long that counts unless it is repeated.
const REMEMBERED: Duration = Duration::from_secs(5);
/// The pause after the reserve could not be made: a quota may be smaller than the disk.
const RESERVE_RETRY: Duration = Duration::from_secs(10);
/// The disk is measured out of turn when the demand has changed by the margin divided by this number.
const STEPS_PER_MARGIN: u64 = 8;

/// What depends on the cluster of the replica.
#[derive(Clone, Copy, Debug)]
pub struct Setting {
    /// How many other replicas have to say that their disks are full before that counts: f+1.
    pub weak_quorum: usize,
    /// Bytes of the log, at most, without faulty replicas.
    pub log_bytes_max: u64,
    /// Whether a retention keeps what is deleted, so that a deletion frees nothing until it has expired.
    pub has_retention: bool,
}

impl Setting {
    /// The setting of a cluster.
    pub fn of(cluster: &Cluster) -> Self {
        let Parameters { window, batch_bytes, .. } = cluster.contents().parameters;
        Self {
            weak_quorum: usize::from(cluster.scope().membership.tolerated()) + 1,
            // Two windows of batches, and one more while it is written anew.
            log_bytes_max: 3 * window * u64::from(batch_bytes),
            has_retention: cluster.contents().retention().is_some(),
        }
    }
}

/// How much space the disk of a replica has, as it reports itself.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct DiskReport {
    /// Bytes that the replica can still write, without its reserve.
    pub free_bytes: u64,
    /// With fewer free bytes it takes no requests that may grow its state.
    pub needed_bytes: u64,
    /// Whether that will soon be so if its state goes on growing, or is so.
    pub is_nearly_full: bool,
    /// Whether it takes none now, or will take none in a few seconds.
    pub is_full: bool,
}

wire!(struct DiskReport { free_bytes, needed_bytes, is_nearly_full, is_full });

/// What a replica learns about disks.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum DiskInput {
    /// The disk was measured. That has to happen once in each [`MEASURE_INTERVAL`].
    Measured(Measured),
    /// The coming checkpoints will have to hold this much.
    Demand(Demand),
    /// Whether checkpoints would free much of the disk, as the executor says.
    WantsCheckpoints(bool),
    /// Whether a replay would repeat a panic of the service or a denied switch, which the next checkpoint prevents.
    DefectInReplay(bool),
    /// The reserve was made.
    ReserveMade,
    /// The reserve could not be made, and takes up nothing.
    ReserveFailed,
    /// A write has found no space, and the reserve was given back for it.
    ReserveFreed,
    /// A write has found no space and no reserve, and waits.
    WriteWaits,
    /// Another replica says that its disk is full.
    PeerIsFull(ReplicaId),
    /// Another replica says that its disk has space again.
    PeerHasSpace(ReplicaId),
    /// Whether a checkpoint that this replica has asked for is overdue, although the service is idle.
    Overdue(bool),
}

/// What has to be done after a step.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum DiskEffect {
    /// Measure the disk out of turn.
    Measure,
    /// Make a reserve of so many bytes. The next input has to say whether that has succeeded.
    MakeReserve(u64),
    /// Tell the operator.
    Tell(DiskNews),
}

/// What the operator has to know.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum DiskNews {
    /// The disk will soon be full.
    NearlyFull(Remedy),
    /// The disk is full, or the earlier remedy no longer helps.
    Full(Remedy),
    /// A write has got the reserve.
    ReserveFreed,
    /// The replica stands still until there is space.
    Waiting,
    /// The disk is no longer full.
    HasSpace,
}

/// What helps a disk, apart from more space.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Remedy {
    /// Deleting keys and compacting their history.
    Deletion,
    /// Shortening the retention.
    ShorterRetention,
    /// Nothing else.
    OnlySpace,
}

/// What one replica knows and decides about disks. Its answers hold for the time of the last step.
#[derive(Debug)]
pub struct DiskPolicy {
    setting: Setting,
    now: Duration,
    measured: Measured,
    demand: Demand,
    /// The demand when the disk was last measured.
    assessed: Demand,
    report: DiskReport,
    /// Since when the disk is full, if it is.
    full_since: Option<Duration>,
    /// Since when a full disk has had its reserve and what it needs.
    sufficient_since: Option<Duration>,
    has_reserve: bool,
    /// The earliest time at which a missing reserve is made.
    reserve_due: Duration,
    /// When each of the other replicas last said that its disk is full: at most one entry for each.
    full_peers: BTreeMap<ReplicaId, Duration>,
    /// When a write last waited for space, since the disk is full.
    waited: Option<Duration>,
    /// What the operator was last told would help the full disk.
    advised: Remedy,
    /// Whether the replica has asked for a checkpoint in vain, and none has come since.
    is_stalled: bool,
    wants_checkpoints: bool,
    has_defect_in_replay: bool,
}

impl DiskPolicy {
    /// The policy of a replica that starts, and may have found the reserve of an earlier process.
    pub fn new(setting: Setting, has_reserve: bool) -> Self {
        Self {
            setting,
            now: Duration::ZERO,
            measured: Measured::default(),
            demand: Demand::default(),
            assessed: Demand::default(),
            report: DiskReport::default(),
            full_since: None,
            sufficient_since: None,
            has_reserve,
            reserve_due: Duration::ZERO,
            full_peers: BTreeMap::new(),
            waited: None,
            advised: Remedy::OnlySpace,
            is_stalled: false,
            wants_checkpoints: false,
            has_defect_in_replay: false,
        }
    }

    /// Takes an input at the time `now`.
    pub fn step(&mut self, now: Duration, input: DiskInput) -> Option<DiskEffect> {
        self.now = self.now.max(now);
        match input {
            DiskInput::Measured(measured) => return self.on_measured(measured),
            DiskInput::Demand(demand) => return self.on_demand(demand),
            DiskInput::WantsCheckpoints(wants) => self.wants_checkpoints = wants,
            DiskInput::DefectInReplay(has_defect) => self.has_defect_in_replay = has_defect,
            DiskInput::ReserveMade => {
                self.has_reserve = true;
                // The last measurement was taken before the reserve was made, and still counts its bytes as free.
                return self.judge(self.estimate().margin());
            }
            DiskInput::ReserveFailed => {
                self.reserve_due = self.now + RESERVE_RETRY;
                return self.judge(0);
            }
            DiskInput::ReserveFreed => {
                self.has_reserve = false;
                self.report.is_full = true;
                return Some(DiskEffect::Tell(DiskNews::ReserveFreed));
            }
            DiskInput::WriteWaits => {
                let is_first = self.waited.is_none();
                self.waited = Some(self.now);
                return is_first.then_some(DiskEffect::Tell(DiskNews::Waiting));
            }
            DiskInput::PeerIsFull(replica) => {
                self.full_peers.insert(replica, self.now);
            }
            DiskInput::PeerHasSpace(replica) => {
                self.full_peers.remove(&replica);
            }
            // While a checkpoint is being saved, none is overdue.
            DiskInput::Overdue(is_overdue) => self.is_stalled = is_overdue && self.demand.sealed == 0,
        }
        None
    }

    /// Which requests the replica takes.
    pub fn intake(&self) -> Intake {
        // One of f+1 peers is correct, so no liar can stop the writes.
        let are_peers_full = self.full_peers.len() >= self.setting.weak_quorum;
        Intake { takes_growth: !self.has_no_space() && !are_peers_full, is_settling: self.is_settling() }
    }

    /// The last measurement.
    pub fn report(&self) -> DiskReport {
        self.report
    }

    /// Whether there is a reserve for a write that finds no space.
    pub fn has_reserve(&self) -> bool {
        self.has_reserve
    }

    /// Whether the others should stop growing the state, too: there is not even space to save it anew. A disk that is
    /// only smaller than theirs, and a faulty replica beside it, must not stop all writes.
    pub fn needs_help(&self) -> bool {
        let estimate = self.estimate();
        let is_tight = self.measured.free < self.demand.state.max(estimate.unsaved()) + estimate.margin();
        self.has_no_space() && (!self.has_reserve || is_tight)
    }

    /// The bytes that all records may take before merges have to wait for a checkpoint.
    pub fn early_record_bytes_max(&self) -> u64 {
        if self.is_measured() { self.estimate().early_record_bytes_max() } else { u64::MAX }
    }

    /// Whether the checkpoints that wait for space are expected to fit.
    pub fn holds_sealed(&self) -> bool {
        self.estimate().holds_sealed()
    }

    /// Whether the disk would stop being full if enough keys were deleted, and any retention had passed.
    pub fn can_deletion_help(&self) -> bool {
        // A replica whose log waits executes no deletion, and a checkpoint that waits does not shrink.
        let estimate = self.estimate();
        let helps_later = !self.is_stalled && estimate.emptied().suffices_after_checkpoints();
        !self.is_waiting() && (helps_later || estimate.suffices_at_once_if_emptied())
    }

    /// Whether this replica is bringing about checkpoints that free the disk.
    pub fn is_cleaning(&self) -> bool {
        self.wants_checkpoints() && !self.is_stalled
    }

    /// Whether the disk is full only of what the next checkpoints remove.
    pub(super) fn awaits_checkpoints(&self) -> bool {
        self.report.is_full && self.estimate().suffices_after_checkpoints()
    }

    /// Whether checkpoints would free much of the disk, however full the disk is.
    pub(super) fn wants_checkpoints(&self) -> bool {
        self.wants_checkpoints || self.is_settling()
    }

    /// Whether the next checkpoint is needed, so that a corrected program does not undo later writes by its replay.
    pub(super) fn has_defect_in_replay(&self) -> bool {
        self.has_defect_in_replay
    }

    /// Bytes of the current state as a full checkpoint.
    pub(super) fn state_bytes(&self) -> u64 {
        self.demand.state
    }

    fn on_demand(&mut self, demand: Demand) -> Option<DiskEffect> {
        self.demand = demand;
        // Clients can write more than the margin between two regular measurements.
        let before = self.assessed;
        let moved = demand.state.abs_diff(before.state).max(demand.written.abs_diff(before.written));
        let has_changed = moved > self.estimate().margin() / STEPS_PER_MARGIN
            || demand.sealed != before.sealed
            || demand.is_settling != before.is_settling;
        (self.is_measured() && has_changed).then_some(DiskEffect::Measure)
    }

    fn on_measured(&mut self, measured: Measured) -> Option<DiskEffect> {
        self.measured = measured;
        self.assessed = self.demand;
        self.full_peers.retain(|_, said| self.now < *said + REMEMBERED);

        let estimate = self.estimate();
        let missing_reserve = if self.has_reserve { 0 } else { estimate.margin() };
        if self.report.is_full && measured.free >= estimate.needed() + missing_reserve {
            self.sufficient_since.get_or_insert(self.now);
        } else {
            self.sufficient_since = None;
        }
        // The reserve is made only if enough is left beside it, or it would take the space that writes still need.
        if !self.has_reserve && self.now >= self.reserve_due && measured.free >= self.enough() + missing_reserve {
            return Some(DiskEffect::MakeReserve(missing_reserve));
        }
        self.judge(0)
    }

    /// The free bytes with which the disk does not count as full.
    fn enough(&self) -> u64 {
        let estimate = self.estimate();
        // A full disk needs an extra margin before it stops counting as full, or its state would change all the time.
        let has_passed = self.sufficient_since.is_some_and(|since| self.now >= since + PROBATION);
        if self.report.is_full && !has_passed { estimate.needed() + estimate.margin() } else { estimate.needed() }
    }

    /// Decides whether the disk is full. A new reserve has taken `reserved` bytes since the measurement.
    fn judge(&mut self, reserved: u64) -> Option<DiskEffect> {
        let estimate = self.estimate();
        let free_bytes = self.measured.free.saturating_sub(reserved);
        let is_full = !self.has_reserve || free_bytes < self.enough();
        let is_nearly_full = is_full || free_bytes < estimate.comfortable();

        let before = self.report;
        self.measured.free = free_bytes;
        self.report = DiskReport { free_bytes, needed_bytes: estimate.needed(), is_nearly_full, is_full };
        if is_full {
            self.full_since.get_or_insert(self.now);
        } else {
            self.full_since = None;
            self.waited = None;
        }
        let news = self.news_since(before)?;
        if let DiskNews::Full(remedy) = news {
            self.advised = remedy;
        }
        Some(DiskEffect::Tell(news))
    }

    fn news_since(&self, before: DiskReport) -> Option<DiskNews> {
        let remedy = if !self.can_deletion_help() {
            Remedy::OnlySpace
        } else if self.setting.has_retention {
            Remedy::ShorterRetention
        } else {
            Remedy::Deletion
        };
        let is_advice_outdated = remedy == Remedy::OnlySpace && self.advised != remedy;
        if self.report.is_full && (!before.is_full || is_advice_outdated) {
            Some(DiskNews::Full(remedy))
        } else if before.is_full && !self.report.is_full {
            Some(DiskNews::HasSpace)
        } else if self.report.is_nearly_full && !before.is_nearly_full {
            Some(DiskNews::NearlyFull(remedy))
        } else {
            None
        }
    }

    fn estimate(&self) -> SpaceEstimate {
        let Self { measured, demand, setting, has_reserve, .. } = *self;
        SpaceEstimate { measured, demand, log_bytes_max: setting.log_bytes_max, has_reserve }
    }

    fn is_measured(&self) -> bool {
        self.measured.total > 0
    }

    /// Whether this disk alone is reason enough to take no requests that may grow the state.
    fn has_no_space(&self) -> bool {
        let is_grace_over = self.full_since.is_none_or(|since| self.now >= since + GRACE);
        let estimate = self.estimate();
        // What is taken meanwhile goes into the log, and once more into a checkpoint.
        let is_tight = self.report.free_bytes < 2 * estimate.unsaved() + estimate.margin();
        self.report.is_full && (is_grace_over || !self.has_reserve || is_tight)
    }

    /// Whether a write waits for space.
    fn is_waiting(&self) -> bool {
        self.waited.is_some_and(|waited| self.now < waited + 4 * MEASURE_INTERVAL)
    }

    /// Whether deletions have to wait for checkpoints. Where no checkpoint can come, nothing is gained by waiting. Only
    /// a request gets a silent primary replaced.
    fn is_settling(&self) -> bool {
        self.report.is_full && !self.is_stalled && !self.is_waiting() && self.estimate().must_settle()
    }
}

#[cfg(test)]
mod tests;
