//! For how long a request or a batch may wait in one view.
//!
//! The limit is five view timeouts. It doubles only with a proof that it is too short for a correct primary: f+1
//! different primaries have exceeded it, and none of them has had a single batch ordered. The first batch that is
//! ordered takes all doublings back.

use alloc::collections::BTreeSet;
use core::time::Duration;
use synod_kernel::ReplicaId;

/// The limit before any doubling, in view timeouts.
const VIEW_TIMEOUTS: u32 = 5;
/// The limit doubles at most this often, as the view timeout does.
const DOUBLINGS_MAX: u32 = 10;

/// The limit, and what has happened since a batch was last ordered.
#[derive(Clone, Debug, Hash)]
pub(super) struct WaitLimit {
    view_timeout: Duration,
    /// f+1.
    weak_quorum: usize,
    doublings: u32,
    /// The primaries that have exceeded the limit at its present length: at most f.
    exceeded_by: BTreeSet<ReplicaId>,
}

impl WaitLimit {
    pub(super) fn new(view_timeout: Duration, weak_quorum: usize) -> Self {
        Self { view_timeout, weak_quorum, doublings: 0, exceeded_by: BTreeSet::new() }
    }

    /// The view timeout before any doubling.
    pub(super) fn view_timeout(&self) -> Duration {
        self.view_timeout
    }

    /// The limit before any doubling.
    pub(super) fn base(&self) -> Duration {
        self.view_timeout * VIEW_TIMEOUTS
    }

    /// The limit as it is now.
    pub(super) fn length(&self) -> Duration {
        self.base() * 2_u32.pow(self.doublings)
    }

    /// The view of this primary has ended while something was overdue, and no batch was ordered in it.
    pub(super) fn note_exceeded(&mut self, primary: ReplicaId) {
        self.exceeded_by.insert(primary);
        if self.exceeded_by.len() >= self.weak_quorum {
            self.exceeded_by.clear();
            self.doublings = DOUBLINGS_MAX.min(self.doublings + 1);
        }
    }

    /// A batch was ordered.
    pub(super) fn reset(&mut self) {
        self.exceeded_by.clear();
        self.doublings = 0;
    }
}
