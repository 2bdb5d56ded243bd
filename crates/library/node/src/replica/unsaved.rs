//! Estimates what checkpoints will have to hold, from the batches that are executed.
//!
//! A batch is taken to change as many bytes as it has, or as it adds to the state if that is more. The exact changes
//! are known only when they are written. In a state on disk, each operation also rewrites the records around its keys.

use crate::disk_space::Demand;
use std::collections::BTreeMap;
use synod_kernel::{Request, Seq, Task};
use synod_state::map::Snapshot;

/// Bytes that an entry takes in a checkpoint besides its key and its value.
const ENTRY_BYTES: usize = 9;
/// Bytes of records that an operation on a state on disk has rewritten, about: two buckets and their branches.
const OPERATION_BYTES: usize = 12 << 10;

/// The changes that no durable checkpoint has.
#[derive(Debug)]
pub(super) struct Unsaved {
    /// Those up to each sealed state. The executor bounds the number of these states.
    sealed: BTreeMap<Seq, u64>,
    demand: Demand,
    /// Bytes of the batch that is being executed.
    batch: u64,
    /// What each operation adds to that.
    operation_bytes: usize,
}

impl Unsaved {
    /// This state is durable.
    pub(super) fn after(state: &Snapshot) -> Self {
        Self {
            sealed: BTreeMap::new(),
            demand: Demand { state: size(state), ..Demand::default() },
            batch: 0,
            operation_bytes: 0,
        }
    }

    /// What checkpoints will have to hold.
    pub(super) fn demand(&self) -> Demand {
        Demand { sealed: self.sealed.values().sum(), ..self.demand }
    }

    /// This task is about to be performed.
    pub(super) fn note(&mut self, task: &Task) {
        if let Task::Execute { batch, .. } = task {
            let bytes = |request: &Request| request.size() + self.operation_bytes * request.operations().len();
            self.batch = batch.requests().iter().map(bytes).sum::<usize>() as u64;
        } else if let Task::Seal { seq } = task {
            *self.sealed.entry(*seq).or_default() += std::mem::take(&mut self.demand.written).min(self.demand.state);
        }
    }

    /// The service has this state now.
    pub(super) fn see(&mut self, state: &Snapshot) {
        self.operation_bytes = if state.map().is_stored() { OPERATION_BYTES } else { 0 };
        let before = std::mem::replace(&mut self.demand.state, size(state));
        self.demand.written += std::mem::take(&mut self.batch).max(self.demand.state.saturating_sub(before));
    }

    /// The state after this batch is durable.
    pub(super) fn saved(&mut self, seq: Seq) {
        self.sealed = self.sealed.split_off(&seq.next());
    }
}

fn size(state: &Snapshot) -> u64 {
    (ENTRY_BYTES * state.len() + state.map().bytes()) as u64
}
