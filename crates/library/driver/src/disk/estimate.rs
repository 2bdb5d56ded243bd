//! How much of a disk has to be free, and what would help if less is. This only computes.

/// The reserve takes at most `1 / RESERVE_SHARE` of a disk.
const RESERVE_SHARE: u64 = 16;
/// A segment of the log takes at most `1 / SEGMENT_SHARE` of a disk.
pub const SEGMENT_SHARE: u64 = 32;
/// The reserve on a large disk, in bytes: space for two segments of the log, and as much for checkpoints.
const RESERVE_MAX: u64 = 48 << 20;
/// Thirds of the size of the state that checkpoints take, at most, on a disk that is short of space: the last full one,
/// changes of a third of it, and a new full one.
const CHECKPOINT_THIRDS: u64 = 7;
/// Thirds of the size of the state that checkpoints take on a disk with enough space, where there may be as many
/// changes as there was state, and one more state in addition. With less room the disk counts as short of space,
/// so that the changes can still be replaced with a full checkpoint.
const COMFORTABLE_THIRDS: u64 = 12;
/// The log is expected to take `1 / LOG_SHARE` of the disk.
const LOG_SHARE: u64 = 4;
/// The space that an empty log may take, as a multiple of the reserve: one segment and its spares.
const EMPTY_LOG_RESERVES: u64 = 3;

/// What there is on a disk, in bytes.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Measured {
    /// The size of the disk, or of the quota of this folder if the file system has one.
    pub total: u64,
    /// What everybody may still write. The part that a file system keeps for root does not count, even if we are root.
    pub free: u64,
    /// What log and checkpoints take.
    pub data: u64,
    /// The part of `data` that belongs to the checkpoint that is being saved.
    pub unfinished: u64,
    /// The part of the data that the records of a state on disk take.
    pub records: u64,
}

/// What checkpoints will have to hold, in bytes.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Demand {
    /// The current state as a full checkpoint.
    pub state: u64,
    /// The changes in checkpoints that are sealed, and not durable yet. No deletion makes these smaller.
    pub sealed: u64,
    /// What was written since the last sealed checkpoint. The next checkpoint takes that much, or `state` if that is
    /// less.
    pub written: u64,
    /// Whether a state on disk has had a large change, whose obsolete records only the next checkpoints remove.
    pub is_settling: bool,
}

/// A disk, and what is to be stored on it.
#[derive(Clone, Copy, Debug)]
pub(super) struct SpaceEstimate {
    pub(super) measured: Measured,
    pub(super) demand: Demand,
    /// Bytes of the log, at most, without faulty replicas.
    pub(super) log_bytes_max: u64,
    pub(super) has_reserve: bool,
}

impl SpaceEstimate {
    /// The size of the reserve, and of the distance that is kept from each limit.
    pub(super) fn margin(&self) -> u64 {
        RESERVE_MAX.min(self.measured.total / RESERVE_SHARE)
    }

    /// Bytes that the checkpoints up to the next one have yet to write. The log is shortened only after that.
    pub(super) fn unsaved(&self) -> u64 {
        let Demand { state, sealed, written, .. } = self.demand;
        sealed.saturating_sub(self.measured.unfinished) + written.min(state)
    }

    /// The number of free bytes below which the disk counts as full.
    pub(super) fn needed(&self) -> u64 {
        self.lacking(CHECKPOINT_THIRDS).max(self.unsaved()) + self.margin()
    }

    /// The number of free bytes below which the disk counts as short of space.
    pub(super) fn comfortable(&self) -> u64 {
        self.lacking(COMFORTABLE_THIRDS).max(self.unsaved()) + 2 * self.margin()
    }

    /// The bytes that all records may take before merges have to wait for a checkpoint. However much is deleted then,
    /// that checkpoint writes each live record at most once, and finds room for that.
    pub(super) fn early_record_bytes_max(&self) -> u64 {
        let kept = self.demand.state + self.demand.sealed + self.margin() + self.slack();
        (self.measured.records + self.measured.free).saturating_sub(kept)
    }

    /// Whether a further deletion has to wait until checkpoints have removed what the last large change has replaced.
    /// A deletion can rewrite all records, and frees nothing before the checkpoints after it.
    pub(super) fn must_settle(&self) -> bool {
        self.demand.is_settling && self.usable() < self.unsaved() + self.demand.state + self.margin()
    }

    /// Whether there is space for the checkpoints that are sealed, if the reserve is given back.
    pub(super) fn holds_sealed(&self) -> bool {
        self.demand.sealed <= self.usable() + self.measured.unfinished
    }

    /// Whether the next checkpoints fit, and leave enough space when they have replaced the log and the older ones.
    pub(super) fn suffices_after_checkpoints(&self) -> bool {
        let log = self.log().max(EMPTY_LOG_RESERVES * self.margin());
        let kept = self.demand.state / 3 * CHECKPOINT_THIRDS + log;
        self.unsaved() <= self.usable() && kept + self.margin() + self.slack() <= self.usable() + self.measured.data
    }

    /// Whether there would be enough space at once if the state were empty, even after one more checkpoint of it.
    pub(super) fn suffices_at_once_if_emptied(&self) -> bool {
        self.emptied().needed() + self.unsaved() + self.slack() <= self.usable()
    }

    /// This estimate as it would be after all keys were deleted.
    pub(super) fn emptied(&self) -> Self {
        Self { demand: Demand { state: 0, ..self.demand }, ..*self }
    }

    /// The free bytes that the disk needs to hold the log and `thirds` thirds of the state.
    fn lacking(&self, thirds: u64) -> u64 {
        (self.demand.state / 3 * thirds + self.log()).saturating_sub(self.measured.data)
    }

    fn log(&self) -> u64 {
        self.log_bytes_max.min((self.measured.free + self.measured.data) / LOG_SHARE)
    }

    /// The free bytes, including the reserve.
    fn usable(&self) -> u64 {
        self.measured.free + if self.has_reserve { self.margin() } else { 0 }
    }

    /// What a disk has to leave free beyond what is needed, before it stops counting as full: the reserve and a margin.
    fn slack(&self) -> u64 {
        2 * self.margin()
    }
}
