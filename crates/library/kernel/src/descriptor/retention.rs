//! What descriptors of format 5 add: every change is recorded with its author, and can be undone for some time.

use crate::wire;

/// The longest retention: ten years.
pub const MAX_RETENTION_SECONDS: u64 = 3653 * 24 * 3600;
/// The largest budget. The file of a descriptor can hold no larger number.
pub const MAX_BUDGET_BYTES: u64 = 1 << 62;

/// The retention that the editions recommend.
const WEEK_SECONDS: u64 = 7 * 24 * 3600;
/// Its budget of history for each week of the retention.
const WEEKLY_HISTORY_BYTES: u64 = 32 << 30;

/// How long changes are retained, and the default budget of a client. Format 5 adds this term.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Retention {
    /// For how long a change is retained, at least.
    pub seconds: u64,
    /// The budget of each client whose rights name none.
    pub budget: Budget,
}

/// How much one client may store. At either limit that client alone is refused.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Budget {
    /// Bytes of the current keys that the client has written last, and of its leases.
    pub live_bytes: u64,
    /// Bytes of the client's records, and of the values that it has overwritten or deleted, while they are retained.
    pub history_bytes: u64,
}

wire!(struct Retention { seconds, budget });
wire!(struct Budget { live_bytes, history_bytes });

impl Budget {
    /// The budget that the editions recommend under a retention of so many seconds, for a store with this quota.
    pub fn recommended(seconds: u64, quota_bytes: u64) -> Self {
        Self { live_bytes: quota_bytes / 2, history_bytes: seconds.div_ceil(WEEK_SECONDS) * WEEKLY_HISTORY_BYTES }
    }

    pub(super) fn is_within_limits(self) -> bool {
        self.live_bytes.max(self.history_bytes) <= MAX_BUDGET_BYTES
    }
}

impl Retention {
    /// The length of the retention that the editions recommend.
    pub const RECOMMENDED_SECONDS: u64 = WEEK_SECONDS;

    pub(super) fn is_within_limits(self) -> bool {
        (1..=MAX_RETENTION_SECONDS).contains(&self.seconds) && self.budget.is_within_limits()
    }
}
