//! Notices a standstill, so that a silent primary is replaced long before the limit.
//!
//! A batch that is ordered counts as *activity*, and so does whatever keeps this replica from ordering one. For a
//! request, its own timer measures the time without activity, as in the paper. So the primary is suspected without
//! waiting for the next status interval, and a model checker without a clock reaches every view change.

use alloc::collections::BTreeMap;
use core::time::Duration;
use synod_kernel::RequestKey;

/// When the cluster was last active. Times are those of the clock of the view.
#[derive(Clone, Debug, Default, Hash)]
pub(super) struct Activity {
    last: Duration,
    /// A number that grows with each activity. The clock cannot tell activities apart while it stands still.
    count: u64,
    /// That number at the start of each request's timer.
    counts_at_start: BTreeMap<RequestKey, u64>,
    /// A request whose timer has run out since the last activity.
    timed_out: Option<RequestKey>,
}

impl Activity {
    /// Something has happened.
    pub(super) fn note(&mut self, now: Duration) {
        self.last = now;
        self.count += 1;
        self.timed_out = None;
    }

    /// For how long nothing has happened.
    pub(super) fn quiet_for(&self, now: Duration) -> Duration {
        now - self.last
    }

    /// The request that has waited through a standstill, if there is one.
    pub(super) fn timed_out(&self) -> Option<RequestKey> {
        self.timed_out
    }

    /// The timer of a request starts, and runs until a standstill would be complete.
    pub(super) fn start_timer(&mut self, key: RequestKey) {
        self.counts_at_start.insert(key, self.count);
    }

    /// The timer of a request has fired.
    pub(super) fn time_out(&mut self, key: RequestKey, view_timeout: Duration, now: Duration) {
        let was_quiet_throughout = self.counts_at_start.get(&key) == Some(&self.count);
        if was_quiet_throughout || self.quiet_for(now) >= view_timeout {
            self.timed_out = Some(key);
        }
    }

    /// A request waits no longer.
    pub(super) fn forget(&mut self, key: RequestKey) {
        self.counts_at_start.remove(&key);
        if self.timed_out == Some(key) {
            self.timed_out = None;
        }
    }

    /// The same timers, as if nothing had ever happened.
    pub(super) fn without_times(self) -> Self {
        let counts_at_start = self.counts_at_start.into_keys().map(|key| (key, 0)).collect();
        Self { counts_at_start, timed_out: self.timed_out, ..Self::default() }
    }
}
