//! Holds votes back while a renewal may wait at the replica.
//!
//! A faulty primary can hold a renewal back, but not a vote. So a replica does not vote while a request waits there
//! that it had when the lease was due: a client whose renewal is not executed sends it to all replicas. Then no correct
//! replica votes before the renewal has counted. A primary that does not have requests executed is replaced, so they do
//! not wait long. If they do, because all disks are full for instance, leases have to end nevertheless.
//!
//! One look at the requests serves all leases that are due by then, and nothing else waits for it.

use super::schedule::Schedule;
use alloc::collections::{BTreeSet, VecDeque};
use core::mem;
use core::time::Duration;
use synod_kernel::RequestKey;

/// From one look at the requests to the next, while a lease is due.
const LOOK: Duration = Duration::from_millis(50);
/// How long requests that wait hold a vote back, at most.
const HOLD_MAX: Duration = Duration::from_secs(60);
/// How long a vote waits after they are gone. A client has few requests under way at a time, so it may send a renewal
/// only when those that were held up have been executed.
const AFTER_HOLDING: Duration = Duration::from_millis(500);

/// Up to which time leases were held back for long enough.
#[derive(Clone, Debug, Default)]
pub(super) struct Hold {
    /// When it last took note of the requests that wait.
    noted_at: Duration,
    /// Those of them that still wait.
    awaited: BTreeSet<RequestKey>,
    /// Notes whose requests are gone, oldest first. They are [`LOOK`] apart, and each stays for [`AFTER_HOLDING`].
    released: VecDeque<Released>,
    settled: Duration,
}

#[derive(Clone, Copy, Debug)]
struct Released {
    noted_at: Duration,
    settles_at: Duration,
}

impl Hold {
    /// Nothing holds back the leases that were due at this time.
    pub(super) fn settled(&self) -> Duration {
        self.settled
    }

    /// Looks at the requests that wait. Returns whether a later time is settled now.
    pub(super) fn look(&mut self, schedule: &Schedule, waiting: &BTreeSet<RequestKey>, now: Duration) -> bool {
        if !self.awaited.is_empty() {
            let is_overdue = now.saturating_sub(self.noted_at) >= HOLD_MAX;
            self.awaited.retain(|key| !is_overdue && waiting.contains(key));
            self.release(now.saturating_add(AFTER_HOLDING));
        }
        if self.awaited.is_empty() && self.next_note(schedule).is_some_and(|at| at <= now) {
            (self.noted_at, self.awaited) = (now, waiting.clone());
            self.release(now);
        }
        let mut settled = self.settled;
        while let Some(oldest) = self.released.front().filter(|oldest| oldest.settles_at <= now) {
            settled = oldest.noted_at;
            self.released.pop_front();
        }
        mem::replace(&mut self.settled, settled) != settled
    }

    /// When [`Hold::look`] may have something to do.
    pub(super) fn next_look(&self, schedule: &Schedule, now: Duration) -> Option<Duration> {
        let look = if self.awaited.is_empty() { self.next_note(schedule) } else { Some(now.saturating_add(LOOK)) };
        look.into_iter().chain(self.released.front().map(|oldest| oldest.settles_at)).min()
    }

    fn next_note(&self, schedule: &Schedule) -> Option<Duration> {
        Some(schedule.due_after(self.noted_at)?.max(self.noted_at.saturating_add(LOOK)))
    }

    /// Lets the latest note settle at this time, if none of its requests waits.
    fn release(&mut self, settles_at: Duration) {
        if self.awaited.is_empty() {
            self.released.push_back(Released { noted_at: self.noted_at, settles_at });
        }
    }
}
