//! Rations the views that begin because a replica asks for one. After it has lost its log, it can vote only in a later
//! view.
//!
//! Nobody can check such a claim, so a faulty replica can use it to depose correct primaries until its own turn comes.
//! A primary that was replaced needs n-1 further views for that. A replica therefore grants n-2 such requests in a row,
//! and then one every two and a half minutes.
//!
//! It does not matter who has asked: a faulty replica can ask one correct replica after the other, and with f = 1 each
//! of them is enough to end a view together with it.

/// The status intervals after which one more request can be granted: two and a half minutes by default.
const INTERVALS_PER_GRANT: u32 = 600;

/// How many requests were granted lately.
#[derive(Clone, Copy, Debug, Hash)]
pub(super) struct ViewRequests {
    /// The status intervals until all grants are available again.
    used: u32,
    /// The requests that can be granted in a row.
    in_a_row: u32,
}

impl ViewRequests {
    /// Nothing was granted yet, in a cluster of so many replicas.
    pub(super) fn new(replicas: u16) -> Self {
        Self { used: 0, in_a_row: u32::from(replicas).saturating_sub(2).max(1) }
    }

    /// A status interval has passed.
    pub(super) fn pass_interval(&mut self) {
        self.used = self.used.saturating_sub(1);
    }

    /// Whether a grant is available.
    pub(super) fn may_grant(&self) -> bool {
        self.intervals_until_grant() == 0
    }

    /// The status intervals until a grant is available.
    pub(super) fn intervals_until_grant(&self) -> u32 {
        self.used.saturating_sub((self.in_a_row - 1) * INTERVALS_PER_GRANT)
    }

    /// Uses a grant up.
    pub(super) fn count(&mut self) {
        self.used = (self.used + INTERVALS_PER_GRANT).min(self.in_a_row * INTERVALS_PER_GRANT);
    }
}
