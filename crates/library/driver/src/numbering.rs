//! Hides from a protocol that it is not the first instance of its cluster.
//!
//! Every instance numbers its batches from 1, and takes the state that it starts from for the empty one. Services,
//! checkpoints and clients see numbers that go on from epoch to epoch. The driver passes all inputs and tasks
//! through here.

use alloc::collections::BTreeSet;
use synod_kernel::{Completion, Input, Process, Seq, Status, Task};

/// Translates between the sequence numbers of one instance and those of the cluster.
#[derive(Clone, Debug)]
pub(crate) struct Numbering {
    start: Seq,
    /// The checkpoints that the protocol has asked for and not heard of. Its window bounds them.
    asked: BTreeSet<Seq>,
    /// The closed state that was to be saved last.
    closed: Option<Seq>,
}

impl Numbering {
    /// For the instance that starts from the state with this sequence number.
    pub(crate) fn new(start: Seq) -> Self {
        Self { start, asked: BTreeSet::new(), closed: None }
    }

    /// The cluster's number for a number of the instance.
    pub(crate) fn of_cluster(&self, seq: Seq) -> Seq {
        seq.plus(self.start.get())
    }

    /// The instance's number for a number of the cluster.
    pub(crate) fn of_instance(&self, seq: Seq) -> Seq {
        seq.minus(self.start.get())
    }

    /// The status of the instance with the cluster's numbers.
    pub(crate) fn status(&self, status: Status) -> Status {
        Status { executed: self.of_cluster(status.executed), checkpoint: self.of_cluster(status.checkpoint), ..status }
    }

    /// Translates a task of the protocol.
    pub(crate) fn task(&mut self, mut task: Task) -> Task {
        match &mut task {
            Task::Execute { seq, .. }
            | Task::Speculate { seq, .. }
            | Task::Seal { seq }
            | Task::Checkpoint { seq }
            | Task::Discard { before: seq }
            | Task::ReadChunk { seq, .. }
            | Task::BeginTransfer { seq, .. }
            | Task::StoreChunk { seq, .. }
            | Task::Install { seq, .. }
            | Task::Rollback { to: seq } => *seq = self.of_cluster(*seq),
            Task::Recall { .. } | Task::Release { .. } | Task::EndTransfer => {}
        }
        if let Task::Checkpoint { seq } = task {
            self.asked.insert(seq);
        }
        task
    }

    /// The task that makes a closed state durable, once for each such state. It has to pass the gate like a task of the
    /// protocol: a replica counts its own votes before they are durable, and must not sign what it may yet forget.
    pub(crate) fn close(&mut self, closed: Option<Seq>) -> Option<Task> {
        if self.closed == closed {
            return None;
        }
        self.closed = closed;
        closed.map(|seq| Task::Checkpoint { seq })
    }

    /// Translates an input for the protocol. None if it is a completion that the protocol has not asked for.
    pub(crate) fn input<P: Process>(&mut self, input: Input<P>) -> Option<Input<P>> {
        match input {
            Input::Start { records, executed, state } => {
                Some(Input::Start { records, executed: self.of_instance(executed), state })
            }
            Input::Done(completion) => self.completion(completion).map(Input::Done),
            Input::Deliver { .. } | Input::Request { .. } | Input::Timeout(_) => Some(input),
        }
    }

    fn completion(&mut self, mut completion: Completion) -> Option<Completion> {
        if let Completion::CheckpointTaken { seq, .. } = completion {
            let was_asked = self.asked.contains(&seq);
            self.asked = self.asked.split_off(&seq.next());
            // The driver saves a closed state by itself, which the protocol must not take for its own checkpoint.
            if !was_asked {
                return None;
            }
        }
        match &mut completion {
            Completion::Executed { seq, .. }
            | Completion::CheckpointTaken { seq, .. }
            | Completion::ChunkRead { seq, .. }
            | Completion::TransferBegun { seq, .. }
            | Completion::ChunkStored { seq, .. }
            | Completion::Installed { seq, .. }
            | Completion::RolledBack { to: seq } => *seq = self.of_instance(*seq),
            Completion::Recalled { .. } => {}
        }
        Some(completion)
    }
}

#[cfg(test)]
mod tests;
