//! Each batch that a backup has accepted or prepared has a deadline for its commit, whatever else commits meanwhile.
//!
//! A [stall](super::stall) ends with any commit. So a faulty primary could let clients believe batch after batch, and
//! commit one of them just before each timeout. Reads and watches would fall behind by a whole checkpoint interval.
//!
//! A correct primary meets the deadline unless its commits are so rare that they count as a stall:
//!
//! * Its next round has all batches that it has offered, and starts when the round before it is prepared. So a batch
//!   waits for that round and for its own, which makes less than three times the time from one commit to the next.
//! * Only full rounds leave batches out. So each [`MAX_ROUND`] batches that commit first add a status interval. Lost
//!   votes are repeated at that rate, too.
//! * The time that the primary earns by its [work](super::work) is added, as it is for a request.
//! * No deadline runs until the batches that the view began with, or that were in the log at the start, are committed.
//!   They may fill the window, and are not the primary's choice.
//!
//! Deviation: [PBFT-OSDI99 §4.4] has timers for requests only.

use crate::pbft::replica::Replica;
use alloc::collections::VecDeque;
use core::time::Duration;
use synod_kernel::Seq;
use synod_kernel::descriptor::MAX_ROUND;

/// View timeouts in which a batch has to commit, if nothing is added.
const TIMEOUTS: u32 = 3;

/// Since when a backup waits for each batch.
#[derive(Clone, Debug, Default, Hash)]
pub(crate) struct Deadlines {
    /// The last number that the log had at the start.
    inherited: Seq,
    /// The open waits in ascending order, so at most one for each slot.
    open: VecDeque<Wait>,
}

/// The wait for the batches that were accepted or prepared in one status interval.
#[derive(Clone, Copy, Debug, Hash)]
struct Wait {
    /// The last batch that this wait covers.
    last: Seq,
    /// Whole status intervals since the wait began.
    intervals: u32,
    /// How far the replica had ordered when the wait began, and the time that primaries had earned.
    ordered: Seq,
    earned: Duration,
}

impl Deadlines {
    /// The deadlines of a replica that starts with a log which ends at this number.
    pub(crate) fn after(inherited: Seq) -> Self {
        Self { inherited, open: VecDeque::new() }
    }
}

impl Replica {
    /// A status interval has passed. Returns a batch that has missed its deadline.
    pub(super) fn missed_deadline(&mut self) -> Option<Seq> {
        let (ordered, earned) = (self.execution.ordered(), self.work.earned());
        let is_primarys = ordered >= self.deadlines.inherited.max(self.view.max_s());
        let last = self.awaited_up_to().filter(|last| is_primarys && *last > ordered);
        let open = &mut self.deadlines.open;
        open.retain(|wait| last.is_some() && wait.last > ordered);
        open.iter_mut().for_each(|wait| wait.intervals = wait.intervals.saturating_add(1));
        let news = last.filter(|last| open.back().is_none_or(|wait| wait.last < *last));
        open.extend(news.map(|last| Wait { last, intervals: 0, ordered, earned }));
        // If others have ordered the batch, this replica has only to catch up.
        let known = ordered.plus(self.lag());
        self.deadlines.open.iter().find(|wait| wait.last > known).filter(|wait| self.is_over(wait)).map(|it| it.last)
    }

    fn is_over(&self, wait: &Wait) -> bool {
        let rounds = (self.execution.ordered().get().saturating_sub(wait.ordered.get())) / MAX_ROUND as u64;
        let intervals = wait.intervals.saturating_sub(u32::try_from(rounds).unwrap_or(u32::MAX));
        let allowed = self.view_timeout().saturating_mul(TIMEOUTS) + self.work.earned().saturating_sub(wait.earned);
        self.config.status_interval().saturating_mul(intervals) > allowed
    }
}
