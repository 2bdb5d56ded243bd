//! Decides whether a replica keeps up: it does if it has ordered what the others had ordered a second ago.
//!
//! In a busy cluster every replica is some batches behind another, and a batch can be of any size. So the measure is
//! time, and not a number of batches. It decides only what the replica tells its operator.

use alloc::collections::VecDeque;
use synod_kernel::Seq;

/// By how many status intervals a replica may be behind the others: one second by default.
const INTERVALS_MAX: usize = 4;

/// How far some correct replica had come at the end of the last status intervals.
#[derive(Clone, Debug, Default, Hash)]
pub(super) struct RecentProgress {
    /// The oldest comes first. There is at most one more than [`INTERVALS_MAX`].
    vouched: VecDeque<Seq>,
}

impl RecentProgress {
    /// A status interval has ended, and some correct replica has come so far.
    pub(super) fn note(&mut self, vouched: Seq) {
        if self.vouched.len() > INTERVALS_MAX {
            self.vouched.pop_front();
        }
        self.vouched.push_back(vouched);
    }

    /// The batch that a replica which keeps up has ordered, if some correct replica is at `vouched` now. A replica that
    /// has just started gets no time for what it has missed before.
    pub(super) fn due(&self, vouched: Seq) -> Seq {
        // The others fall back when they restart, and have to order the end of their logs again.
        self.vouched.front().map_or(vouched, |earlier| vouched.min(*earlier))
    }
}
