//! Decides when a replica brings checkpoints about, because they would free its disk, finish an erasure, or take a
//! defect of the service out of the replay.
//!
//! Checkpoints come only with batches, and there may be none: writes are refused, or nobody writes after a large
//! deletion. A replica with a client of its own sends empty requests. Any other asks the primary to fill the interval.

use super::{DiskPolicy, REMIND};
use bytes::Bytes;
use core::time::Duration;
use synod_governance::SystemOperation;
use synod_kernel::allowance::{self, Rate};
use synod_kernel::{ClientId, Seq};
use synod_storage::Erasing;

/// The number of checkpoints that it takes to free all possible space: one may be under way, one is full, and one
/// removes those before it.
const CHECKPOINTS_MAX: u64 = 3;
/// If checkpoints have not helped a full disk, further checkpoints follow after this time.
const RETRY: Duration = Duration::from_secs(30);
/// A checkpoint that the primary was asked for is overdue after this time without any batch.
const OVERDUE: Duration = Duration::from_secs(5);
/// A purge needs fewer checkpoints than this number plus one for each `PURGED_BYTES_PER_CHECKPOINT` of the state. If it
/// needs more, it waits for something else, such as room on the disk.
const PURGE_CHECKPOINTS: u64 = 64;
const PURGED_BYTES_PER_CHECKPOINT: u64 = 4 << 20;
/// The long-run pause between two intervals that a primary fills for its peers, and how many it fills in a burst. The
/// pause is shorter than [`OVERDUE`].
const FILLS_APART: Duration = Duration::from_secs(4);
const FILLS_IN_BURST: u32 = 32;
/// The pause between two requests to scrub the sessions, which have no effect until f+1 replicas send them.
const SCRUB_PAUSE: Duration = Duration::from_millis(50);
/// The requests that follow defects of the service. Whoever knows an operation that panics can cause them without end,
/// so they leave most of the allowance of a replica's client to its reports of the time and its votes.
const DEFECT_REQUESTS: Rate = Rate { burst: 2048, per_second: 5 };

/// When a replica without a client of its own asks the primary to fill the interval.
#[derive(Debug)]
pub struct FillRequests {
    allowance: Allowance,
    /// The last batch that was executed when this replica first asked in vain, and the time then.
    unanswered: Option<(Seq, Duration)>,
}

impl FillRequests {
    /// For a protocol that starts at `now`.
    pub fn new(now: Duration, disk: &DiskPolicy) -> Self {
        Self { allowance: Allowance::new(1, now, disk), unanswered: None }
    }

    /// Whether no batch has followed a request for too long. The policy has to learn that before each step.
    pub fn is_overdue(&self, now: Duration, executed: Seq) -> bool {
        self.unanswered.is_some_and(|(seq, since)| seq == executed && now >= since + OVERDUE)
    }

    /// Returns whether to ask all replicas now, any of which may be the primary. The next step follows after
    /// [`REMIND`], or when a checkpoint has become stable.
    pub fn step(&mut self, now: Duration, executed: Seq, disk: &DiskPolicy) -> bool {
        self.allowance.renew(now, disk);
        if self.unanswered.is_some_and(|(seq, _)| seq != executed) {
            self.unanswered = None;
        }
        if self.allowance.is_step_due(disk) || disk.has_defect_in_replay() {
            self.unanswered.get_or_insert((executed, now));
        }
        self.unanswered.is_some()
    }

    /// A checkpoint has become stable after a request.
    pub fn count_checkpoint(&mut self) {
        self.allowance.count_step();
    }
}

/// Limits the intervals that a primary fills for its peers, because a faulty replica may ask all the time.
#[derive(Debug, Default)]
pub struct FillLimit {
    /// When all earlier fills would have been done at the long-run rate.
    repaid: Duration,
}

impl FillLimit {
    /// Counts a fill, and returns the pause before the next one.
    pub fn pause_after_fill(&mut self, now: Duration) -> Duration {
        self.repaid = self.repaid.max(now) + FILLS_APART;
        let beyond_burst = (self.repaid - now).saturating_sub(FILLS_APART * FILLS_IN_BURST);
        beyond_burst.max(REMIND)
    }
}

/// When a replica's own client submits requests that change nothing.
#[derive(Debug)]
pub struct EmptyRequests {
    checkpoint_interval: u64,
    allowance: Allowance,
    /// The batch that has led to the last purge, and the requests that this purge has got.
    purge: Seq,
    purge_requests: u64,
    /// What the requests after defects have used, at the time of the last one.
    defect_requests: allowance::Allowance,
    last_defect_request: Duration,
}

impl EmptyRequests {
    /// For a protocol that starts at `now`.
    pub fn new(checkpoint_interval: u64, now: Duration, disk: &DiskPolicy) -> Self {
        let allowance = Allowance::new(checkpoint_interval, now, disk);
        Self {
            checkpoint_interval,
            allowance,
            purge: Seq::default(),
            purge_requests: 0,
            defect_requests: allowance::Allowance::default(),
            last_defect_request: now,
        }
    }

    /// Comes once in each [`REMIND`] while no request is due. Returns whether the disk or a defect needs requests.
    pub fn renew(&mut self, now: Duration, disk: &DiskPolicy) -> bool {
        self.allowance.renew(now, disk);
        self.allowance.is_step_due(disk) || disk.has_defect_in_replay()
    }

    /// The next operation and the pause after it, if the disk, an erasure or a defect needs one.
    pub fn next(&mut self, now: Duration, disk: &DiskPolicy, erasing: Option<Erasing>) -> Option<(Bytes, Duration)> {
        // The page after the last client is empty. Whether this client may see it does not matter.
        let nothing = SystemOperation::Clients { after: Some(ClientId::new([u8::MAX; 32])) }.encoded();
        if self.allowance.is_step_due(disk) {
            return Some((nothing, Duration::ZERO));
        }
        // An erasure comes first, because defects may never end. Its requests lead to a checkpoint as well.
        let Some(erasing) = erasing else {
            return disk.has_defect_in_replay().then(|| (nothing, self.pause_after_defect_request(now)));
        };
        match erasing {
            Erasing::Sessions(erasure) => Some((SystemOperation::Scrub { erasure }.encoded(), SCRUB_PAUSE)),
            Erasing::Files(purge) => {
                if self.purge != purge {
                    self.purge = purge;
                    self.purge_requests = 0;
                }
                self.purge_requests += 1;
                // A purge that does not end goes on slowly.
                let checkpoints_max = PURGE_CHECKPOINTS + disk.state_bytes() / PURGED_BYTES_PER_CHECKPOINT;
                let is_overdue = self.purge_requests / self.checkpoint_interval > checkpoints_max;
                let pause = if is_overdue || disk.report().is_full { REMIND } else { Duration::ZERO };
                Some((nothing, pause))
            }
        }
    }

    /// The last request was committed.
    pub fn count_batch(&mut self) {
        self.allowance.count_step();
    }

    /// Counts a request that follows a defect, and returns the pause before the next one.
    fn pause_after_defect_request(&mut self, now: Duration) -> Duration {
        self.defect_requests.pass_time(now.saturating_sub(self.last_defect_request));
        self.last_defect_request = now;
        self.defect_requests.charge(DEFECT_REQUESTS, 1);
        self.defect_requests.wait(DEFECT_REQUESTS)
    }
}

/// How many more steps towards checkpoints a full disk gets.
#[derive(Debug)]
struct Allowance {
    steps_per_checkpoint: u64,
    left: u64,
    /// When the allowance has begun, and the bytes of the state then.
    since: Duration,
    state_bytes: u64,
}

impl Allowance {
    fn new(steps_per_checkpoint: u64, now: Duration, disk: &DiskPolicy) -> Self {
        let left = CHECKPOINTS_MAX * steps_per_checkpoint;
        Self { steps_per_checkpoint, left, since: now, state_bytes: disk.state_bytes() }
    }

    fn renew(&mut self, now: Duration, disk: &DiskPolicy) {
        // Checkpoints that have not helped may help once the state has lost a quarter.
        let has_shrunk = disk.state_bytes() < self.state_bytes / 4 * 3;
        if !disk.report().is_full || has_shrunk || now >= self.since + RETRY {
            *self = Self::new(self.steps_per_checkpoint, now, disk);
        }
    }

    /// Whether the disk is full only of what checkpoints remove, or the files are far larger than the state.
    fn is_step_due(&self, disk: &DiskPolicy) -> bool {
        (self.left > 0 && disk.awaits_checkpoints()) || disk.wants_checkpoints()
    }

    fn count_step(&mut self) {
        self.left = self.left.saturating_sub(1);
    }
}
