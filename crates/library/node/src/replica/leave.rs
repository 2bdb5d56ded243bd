//! The orderly end of a replica: it stays for a short time until the others can go on without it.

use std::time::Duration;
use synod_kernel::Membership;
use synod_net::transport::Connectivity;
use tokio::time::Instant;

/// How long it stays, at most. A view change takes a fraction of this, unless the others are in trouble.
const STAY_MAX: Duration = Duration::from_secs(2);

/// An orderly end in progress.
#[derive(Debug)]
pub(super) struct Leave {
    until: Instant,
    /// The number of log commands when the protocol reported that its leadership transfer was done; `None` before.
    pub(super) handed_over: Option<u64>,
}

impl Leave {
    /// Begins the orderly end.
    pub(super) fn begin(now: Instant) -> Self {
        Self { until: now + STAY_MAX, handed_over: None }
    }

    /// The time at which the replica ends in any case.
    pub(super) fn until(&self) -> Instant {
        self.until
    }

    /// Whether that time has come.
    pub(super) fn is_over(&self, now: Instant) -> bool {
        now >= self.until
    }
}

/// The replicas that would go on.
#[derive(Debug)]
pub(super) struct Successors {
    connectivity: Connectivity,
    /// The size of the quorum for a view change, this replica included.
    quorum: usize,
}

impl Successors {
    /// The other replicas of a cluster.
    pub(super) fn new(connectivity: Connectivity, members: &Membership) -> Self {
        Self { connectivity, quorum: members.strong() }
    }

    /// Whether enough of them are connected for a view change.
    pub(super) fn can_take_over(&self) -> bool {
        self.connectivity.connected().len() + 1 >= self.quorum
    }
}
