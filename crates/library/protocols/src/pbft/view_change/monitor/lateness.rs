//! Adds up the time in which a primary is late, because a faulty one can be slow on purpose and still keep the limit.
//!
//! A wait is *late* once it has taken longer than the network and the work of the service explain. [PRIME-11] Every
//! primary is late now and then, so an eighth of the time is free. The rest goes into an account, and the primary is
//! too slow when the account holds as much as the limit. One wait that is late by a whole view timeout fills the
//! account, or a primary could stop the service for seconds whenever its account is empty.
//!
//! The cause does not matter. So a cluster that serves promptly keeps its primary, and an overloaded cluster tries its
//! primaries in turn.

use super::limit::WaitLimit;
use super::waits::Waits;
use core::time::Duration;

/// A primary may be late for one part in this many of the time.
const FREE_PARTS: u32 = 8;
/// Clients show the backups a request at least every two seconds on average, and send the others to the primary alone.
/// So a wait also stands for the time before it in which nothing has waited, up to this many view timeouts.
const REPRESENTED_TIMEOUTS: u32 = 2;
/// The work of this many batches excuses a wait. At a correct primary that is not overloaded, a request comes after the
/// batch that is being executed and two that are under way, and then has a batch of its own.
const EXCUSING_BATCHES: u8 = 4;

/// One wait. Times are those of the clock of the view.
#[derive(Clone, Copy, Debug, Hash)]
struct Wait {
    since: Duration,
    /// The part of the wait that the work of the service explains, and how many batches have added to that part.
    excused: Duration,
    batches: u8,
}

/// The account of one primary, for waits of one kind.
#[derive(Clone, Debug, Hash)]
pub(super) struct Lateness<K> {
    waits: Waits<K, Wait>,
    /// The time up to this moment has been judged.
    judged_until: Duration,
    /// The late time beyond the part that is free, and the most that it may be.
    excess: Duration,
    excess_max: Duration,
    is_excessive: bool,
    /// The most time without waits that one wait stands for.
    represented_max: Duration,
    /// A wait that is so late fills the account.
    late_max: Duration,
}

impl<K: Copy + Ord> Lateness<K> {
    pub(super) fn new(limit: &WaitLimit) -> Self {
        Self {
            waits: Waits::default(),
            judged_until: Duration::ZERO,
            excess: Duration::ZERO,
            excess_max: limit.base(),
            is_excessive: false,
            represented_max: limit.view_timeout() * REPRESENTED_TIMEOUTS,
            late_max: limit.view_timeout(),
        }
    }

    /// Whether the primary is too slow.
    pub(super) fn is_excessive(&self) -> bool {
        self.is_excessive
    }

    /// Takes the free part of this time off the account.
    pub(super) fn pass_time(&mut self, elapsed: Duration) {
        self.excess = self.excess.saturating_sub(elapsed / FREE_PARTS);
        // The verdict stands until the account is empty. Otherwise a primary could delay one backup after the other,
        // and never have two of them suspect it at the same time.
        if self.excess.is_zero() {
            self.is_excessive = false;
        }
    }

    /// Begins to wait for something, unless that wait is open.
    pub(super) fn begin(&mut self, key: K, now: Duration) {
        self.waits.begin(key, Wait { since: now, excused: Duration::ZERO, batches: 0 });
    }

    /// The service has spent this time on a batch, which excuses the waits that have seen only few batches.
    pub(super) fn excuse(&mut self, work: Duration) {
        // The primary's service may be somewhat slower than this one.
        let time = work + work / 2;
        for wait in self.waits.newest_first() {
            if wait.batches == EXCUSING_BATCHES {
                // The earlier waits have seen at least as many.
                return;
            }
            wait.batches += 1;
            wait.excused += time;
        }
    }

    /// Ends a wait that was allowed to take `allowance` besides what is excused. Without an allowance it is not judged.
    pub(super) fn end(&mut self, key: K, allowance: Option<Duration>, now: Duration) {
        if let Some(wait) = self.waits.get(key)
            && let Some(allowance) = allowance
        {
            let late_from = wait.since.saturating_add(allowance).saturating_add(wait.excused);
            // The oldest wait covers the time of all others, so each moment is judged once.
            if self.waits.oldest().is_some_and(|(oldest, _)| oldest == key) {
                self.add_late_time(wait, late_from, now);
            }
            // This goes by every wait, or a primary could hide a stop behind an older wait that is never judged.
            if now.saturating_sub(late_from) >= self.late_max {
                self.excess = self.excess_max;
            }
            if self.excess == self.excess_max {
                self.is_excessive = true;
            }
        }
        self.waits.end(key);
    }

    fn add_late_time(&mut self, wait: Wait, late_from: Duration, now: Duration) {
        // An earlier wait may have covered the beginning of this one.
        let judged_from = wait.since.max(self.judged_until);
        let waited = now - judged_from;
        let late = now.saturating_sub(late_from.max(judged_from));

        // The requests that this replica has not seen are taken to be as late as this one.
        let unseen = (judged_from - self.judged_until).min(self.represented_max);
        let late_unseen = share(unseen, late, waited);

        self.judged_until = now;
        self.excess = self.excess_max.min(self.excess + late + late_unseen);
    }
}

/// The share of `time` that `part` is of `whole`.
fn share(time: Duration, part: Duration, whole: Duration) -> Duration {
    let microseconds = time.as_micros() * part.as_micros() / whole.as_micros().max(1);
    Duration::from_micros(u64::try_from(microseconds).unwrap_or(u64::MAX)).min(time)
}
