//! Reads the entries which a batch will need from a state on disk, while the batch waits for the executor.
//!
//! It only fills caches, from a copy of the state, so no result depends on whether a batch is read ahead, or how far.
//! This module decides which batches are worth it, and reads them. The caller chooses the thread and the moment.

use crate::records::sharing_lookups;
use crate::survive;
use synod_kernel::{Batch, Request, Seq};
use synod_state::map::Snapshot;
use synod_state::map::stored::InStore;
use synod_state::{Space, StateMachine};

/// The numbers by which a [`Selector`] decides.
#[derive(Clone, Copy, Debug)]
pub struct Thresholds {
    /// A batch with fewer operations is not read ahead.
    pub operations_min: u64,
    /// The misses of the cache are counted over this many operations at a time.
    pub sample_operations: u64,
}

/// Selects the batches that are read ahead. That pays only while operations need records that are not cached.
/// Otherwise it repeats the executor's work.
#[derive(Debug)]
pub struct Selector {
    thresholds: Thresholds,
    /// The highest batch that was offered. A speculative batch is offered again when it is decided.
    offered: Seq,
    /// The operations of the sample that is being counted.
    operations: u64,
    /// The misses of the cache before that sample.
    misses_before: u64,
    /// Whether the last whole sample had a miss for every second operation.
    is_cold: bool,
}

impl Selector {
    /// A selector that selects nothing before its first sample is whole.
    pub fn new(thresholds: Thresholds) -> Self {
        Self { thresholds, offered: Seq::default(), operations: 0, misses_before: 0, is_cold: false }
    }

    /// Counts a batch that the executor is asked for, and says whether to read it ahead. `misses` are the
    /// [misses of the cache](cache_misses) so far.
    pub fn offer(&mut self, seq: Seq, batch: &Batch, misses: Option<u64>) -> bool {
        if seq <= self.offered {
            return false;
        }
        self.offered = seq;
        let Some(misses) = misses else { return false };
        let operations = batch.requests().iter().map(|request| request.operations().len() as u64).sum();
        self.count(operations, misses);
        self.is_cold && operations >= self.thresholds.operations_min
    }

    fn count(&mut self, operations: u64, misses: u64) {
        self.operations += operations;
        if self.operations >= self.thresholds.sample_operations {
            self.is_cold = misses.saturating_sub(self.misses_before) >= self.operations / 2;
            self.operations = 0;
            self.misses_before = misses;
        }
    }
}

/// How many reads have missed the cache of a state's store so far. `None` if the state is in memory.
pub fn cache_misses(state: &Snapshot) -> Option<u64> {
    if !state.map().is_stored() {
        return None;
    }
    Some(state.map().store()?.cache_misses())
}

/// Reads what the operations of a batch will need, one after the other, for as long as `is_waiting` says that the
/// executor is not done with the batch. A panic of the service only ends the reading.
pub fn read(machine: &dyn StateMachine, state: &Snapshot, batch: &Batch, is_waiting: impl Fn() -> bool) {
    let mut map = state.to_map();
    let operations = batch.requests().iter().flat_map(Request::operations).take_while(|_| is_waiting());
    let read_all = || {
        for operation in operations {
            machine.read_ahead(&mut Space::new(&mut map), &operation);
        }
    };
    // The store remembers a record that cannot be read, so the executor reports it.
    survive(|| sharing_lookups(read_all));
}

#[cfg(test)]
mod tests;
