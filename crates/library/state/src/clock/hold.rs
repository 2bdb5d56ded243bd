//! Holds votes back while a renewal may wait at the replica.
//!
//! A faulty primary can hold a renewal back, but not a vote. So a replica does not vote while a request waits there
//! that it had when the timer was due: a client whose renewal is not executed sends it to all replicas. Then no correct
//! replica votes before the renewal has counted. A primary that does not have requests executed is replaced, so they do
//! not wait long. If they do, because all disks are full for instance, timers have to end nevertheless.
//!
//! One look at the requests serves all timers that are due by then, and nothing else waits for it.

use super::schedule::Schedule;
use alloc::collections::{BTreeSet, VecDeque};
use core::mem;
use core::time::Duration;
use synod_kernel::RequestKey;

/// From one look at the requests to the next, while a timer is due.
const LOOK: Duration = Duration::from_millis(50);
/// How long requests that wait hold a vote back, at most.
const HOLD_MAX: Duration = Duration::from_secs(60);
/// How long a vote waits after they are gone. A client has few requests in flight at a time, so it may send a renewal
/// only when those that were held up have been executed.
const AFTER_HOLDING: Duration = Duration::from_millis(500);

/// Up to which time timers were held back for long enough.
#[derive(Clone, Debug, Default)]
pub(super) struct Hold {
    /// When it last took note of the requests that wait.
    noted_at: Duration,
    /// Those of them that still wait.
    awaited: BTreeSet<RequestKey>,
    /// Notes whose requests are gone, oldest first. They are [`LOOK`] apart, and each stays for [`AFTER_HOLDING`].
    released: VecDeque<Released>,
    cleared_until: Duration,
}

#[derive(Clone, Copy, Debug)]
struct Released {
    noted_at: Duration,
    ends_at: Duration,
}

impl Hold {
    /// The time up to which timers that were due are no longer held back.
    pub(super) fn cleared_until(&self) -> Duration {
        self.cleared_until
    }

    /// Looks at the requests that wait. Returns whether [`Hold::cleared_until`] has advanced.
    pub(super) fn look(&mut self, schedule: &Schedule, waiting: &BTreeSet<RequestKey>, now: Duration) -> bool {
        if !self.awaited.is_empty() {
            let is_overdue = now.saturating_sub(self.noted_at) >= HOLD_MAX;
            self.awaited.retain(|key| !is_overdue && waiting.contains(key));
            self.release(now.saturating_add(AFTER_HOLDING));
        }
        if self.awaited.is_empty() && self.next_note(schedule).is_some_and(|at| at <= now) {
            self.noted_at = now;
            self.awaited = waiting.clone();
            self.release(now);
        }
        let mut cleared_until = self.cleared_until;
        while let Some(oldest) = self.released.front().filter(|oldest| oldest.ends_at <= now) {
            cleared_until = oldest.noted_at;
            self.released.pop_front();
        }
        mem::replace(&mut self.cleared_until, cleared_until) != cleared_until
    }

    /// When [`Hold::look`] may have something to do.
    pub(super) fn next_look(&self, schedule: &Schedule, now: Duration) -> Option<Duration> {
        let look = if self.awaited.is_empty() { self.next_note(schedule) } else { Some(now.saturating_add(LOOK)) };
        look.into_iter().chain(self.released.front().map(|oldest| oldest.ends_at)).min()
    }

    fn next_note(&self, schedule: &Schedule) -> Option<Duration> {
        Some(schedule.due_after(self.noted_at)?.max(self.noted_at.saturating_add(LOOK)))
    }

    /// Schedules the hold of the latest note to end at `ends_at`, if none of its requests still waits.
    fn release(&mut self, ends_at: Duration) {
        if self.awaited.is_empty() {
            self.released.push_back(Released { noted_at: self.noted_at, ends_at });
        }
    }
}
