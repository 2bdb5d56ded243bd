//! A task that takes the service long is not the primary's fault.
//!
//! One batch may take seconds to execute, and the checkpoint after it seconds to save. Meanwhile a correct primary
//! cannot look up requests that are forwarded to it, or has no space in its window. Its successor would have to do the
//! same work. A backup knows of such a task because it has that task itself. So the primary is excused while the task
//! lasts at the backup, and for as long again, because the primary's machine may be slower.
//!
//! An excuse only puts a suspicion off, so it cannot make anything wrong. A faulty primary gains no more than a bounded
//! number of excuses for one request ([`timeout`](crate::pbft::clients::timeout)), and needs a client for them: what
//! the key of a replica may ask for is done at once. Deviation: in [PBFT-OSDI99 §4.4] execution takes no time.

use crate::pbft::replica::Replica;
use synod_kernel::Seq;

/// The long tasks of this replica's own service.
#[derive(Clone, Copy, Debug, Default, Hash)]
pub(crate) struct Excuses {
    batches: Tasks,
    checkpoints: Tasks,
}

/// Tasks of one kind, each named by its sequence number.
#[derive(Clone, Copy, Debug, Default, Hash)]
struct Tasks {
    /// The task that was running at the end of the last status interval.
    current: Option<Seq>,
    /// The last task that has lasted for a whole status interval.
    long: Seq,
    /// For how many more status intervals that task is an excuse.
    intervals: u32,
}

impl Tasks {
    /// A status interval has passed, and this task is running.
    fn pass(&mut self, current: Option<Seq>) {
        match current.filter(|_| current == self.current) {
            Some(long) => (self.long, self.intervals) = (long, self.intervals_after(long)),
            None => self.intervals = self.intervals.saturating_sub(1),
        }
        self.current = current;
    }

    /// A task begins its own count, so that many tasks do not add up to a long excuse.
    fn intervals_after(&self, long: Seq) -> u32 {
        if long == self.long { self.intervals.saturating_add(1) } else { 2 }
    }

    fn excuse(&self) -> Option<Seq> {
        (self.intervals > 0).then_some(self.long)
    }
}

impl Replica {
    /// A status interval has passed.
    pub(super) fn note_long_tasks(&mut self) {
        let next = self.execution.executed().next();
        self.excuses.batches.pass(Some(next).filter(|next| *next <= self.execution.ordered()));
        self.excuses.checkpoints.pass(self.checkpoint_being_saved());
    }

    /// The long task for which the primary is excused now, if there is one.
    pub(crate) fn excuse(&self) -> Option<Seq> {
        self.excuses.batches.excuse().or(self.excuses.checkpoints.excuse().filter(|it| self.fills_window(*it)))
    }

    /// Whether clients wait for the service at this moment: for a batch with their requests, or for a checkpoint.
    pub(super) fn is_service_working(&self) -> bool {
        let next = Some(self.execution.executed().next()).filter(|next| *next <= self.execution.ordered());
        let committed = next.and_then(|next| self.batches.get(self.slots.get(next)?.decided()?));
        committed.iter().chain(self.speculation.pending()).any(|batch| self.config.has_work(batch))
            || self.checkpoint_being_saved().is_some_and(|checkpoint| self.fills_window(checkpoint))
    }

    fn checkpoint_being_saved(&self) -> Option<Seq> {
        let checkpoint = self.slots.low().plus(self.config.checkpoint_interval());
        (checkpoint <= self.execution.executed() && self.checkpoints.durable(checkpoint).is_none())
            .then_some(checkpoint)
    }

    /// A checkpoint counts only if it keeps a primary that is still saving it from proposing.
    fn fills_window(&self, checkpoint: Seq) -> bool {
        self.execution.ordered() >= checkpoint.plus(self.config.window() - self.config.checkpoint_interval())
    }
}
