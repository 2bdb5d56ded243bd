//! Adds up the time in which a primary is late, because a faulty one can be slow on purpose and still keep the limit.
//!
//! A wait is *late* once it has taken longer than the network and the work of the service explain. [PRIME-11] Every
//! primary is late now and then, so an eighth of the time is free. The rest goes into an account, and the primary is
//! too slow when the account holds as much as the limit.
//!
//! The cause does not matter. So a cluster that serves promptly keeps its primary, and an overloaded cluster tries its
//! primaries in turn. The account cannot fill faster than time passes, which gives each of them at least the limit.

use super::limit::WaitLimit;
use super::waits::Wait;
use core::time::Duration;

/// A primary may be late for one part in this many of the time.
const FREE_PARTS: u32 = 8;
/// Clients show the backups a request at least every two seconds on average, and send the others to the primary alone.
/// So a wait also stands for the time before it in which nothing has waited, up to this many view timeouts.
const REPRESENTED_TIMEOUTS: u32 = 2;

/// The account of one primary, for waits of one kind.
#[derive(Clone, Copy, Debug, Default, Hash)]
pub(super) struct Lateness {
    /// The time up to this moment has been judged.
    judged_until: Duration,
    /// The late time beyond the part that is free.
    excess: Duration,
    is_excessive: bool,
}

impl Lateness {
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

    /// The oldest wait has ended now. It was allowed to take `allowance` besides what is excused.
    pub(super) fn judge(&mut self, wait: Wait, allowance: Duration, now: Duration, limit: &WaitLimit) {
        // An earlier wait may have covered the beginning of this one.
        let judged_from = wait.since.max(self.judged_until);
        let waited = now - judged_from;
        let late_from = wait.since.saturating_add(allowance).saturating_add(wait.excused);
        let late = now.saturating_sub(late_from.max(judged_from));

        // The requests that this replica has not seen are taken to be as late as this one.
        let unseen = (judged_from - self.judged_until).min(limit.view_timeout() * REPRESENTED_TIMEOUTS);
        let late_unseen = share(unseen, late, waited);

        self.judged_until = now;
        self.excess = limit.base().min(self.excess + late + late_unseen);
        if self.excess == limit.base() {
            self.is_excessive = true;
        }
    }
}

/// The share of `time` that `part` is of `whole`.
fn share(time: Duration, part: Duration, whole: Duration) -> Duration {
    let microseconds = time.as_micros() * part.as_micros() / whole.as_micros().max(1);
    Duration::from_micros(u64::try_from(microseconds).unwrap_or(u64::MAX)).min(time)
}
