//! Estimates what checkpoints will have to hold. The exact changes are known only when they are written.
//!
//! For a state in memory, a batch is taken to change as many bytes as it has, or as it adds to the state if that is
//! more. In a state on disk, each entry that is written or removed rewrites the records around it.

use super::Demand;
use alloc::collections::BTreeMap;
use core::mem;
use synod_kernel::{Completion, Request, Seq, Task};
use synod_state::map::Snapshot;
use synod_state::map::stored::InStore;

/// Bytes that an entry takes in a checkpoint besides its key and its value.
const ENTRY_BYTES: usize = 9;
/// Bytes of records that the change of one entry on disk rewrites, about: a bucket and a share of its branches.
const REWRITTEN_BYTES: usize = 6 << 10;
/// Bytes for each entry on disk that count towards the state, because a store records each deletion before a compaction
/// frees anything.
const DELETION_BYTES: usize = 64;
/// The keys are measured anew when the entries or their bytes have changed by a fraction of `1 / MEASURED_SHARE`.
const MEASURED_SHARE: usize = 8;
/// A change of a state on disk is large if the entries that it adds or removes rewrite `1 / LARGE_SHARE` of the state.
const LARGE_SHARE: u64 = 8;
/// Entries that a request adds to the sessions or removes from them, as a rule. These do not count, or the empty
/// requests that settle a change would be a large change themselves.
const SESSION_ENTRIES: usize = 4;
/// The checkpoints after which the records that a large change has replaced are gone: one has the change, one moves
/// the records between them, three drop the earlier states, and one removes the files.
const CHECKPOINTS_TO_SETTLE: u32 = 6;

/// The changes that no durable checkpoint has.
#[derive(Debug, Default)]
pub struct Unsaved {
    /// The bytes of the changes up to each sealed state. The executor bounds the number of these states.
    sealed: BTreeMap<Seq, u64>,
    demand: Demand,
    /// Bytes of the batch that is being executed.
    batch: u64,
    /// What it takes to merge a state on disk now, and what it took when the last state was sealed.
    unmerged: u64,
    unmerged_at_seal: u64,
    /// The entries of the state, and how many of their additions and removals the last batch may owe to sessions.
    entries: usize,
    session_entries: usize,
    /// The entries, apart from those of sessions, that were added or removed since the last state was sealed.
    moved_entries: usize,
    /// The checkpoints that it still takes until the last large change has settled.
    checkpoints_left: u32,
    /// The mean length of the keys, and the entries and the bytes of the state in which it was measured.
    key_bytes: usize,
    measured: [usize; 2],
}

impl Unsaved {
    /// Starts counting from a state that is durable.
    pub fn after(state: &Snapshot) -> Self {
        let demand = Demand { state: size(state), ..Demand::default() };
        Self { demand, entries: state.len(), ..Self::default() }
    }

    /// What checkpoints will have to hold.
    pub fn demand(&self) -> Demand {
        Demand { sealed: self.sealed.values().sum(), is_settling: self.checkpoints_left > 0, ..self.demand }
    }

    /// This task is about to be performed.
    pub fn note(&mut self, task: &Task) {
        if let Task::Execute { batch, .. } = task {
            self.batch = batch.requests().iter().map(Request::size).sum::<usize>() as u64;
            self.session_entries = SESSION_ENTRIES * batch.requests().len();
        } else if let Task::Seal { seq } = task {
            self.unmerged_at_seal = self.unmerged;
            self.moved_entries = 0;
            *self.sealed.entry(*seq).or_default() += mem::take(&mut self.demand.written).min(self.demand.state);
        }
    }

    /// From now on the keys of this state count twice, because the record of a deletion repeats its key. Measuring them
    /// takes time, so this is only for a disk that is short of space.
    pub fn measure_keys(&mut self, state: &Snapshot) {
        let now = [state.len(), state.map().bytes()];
        if now.iter().zip(self.measured).any(|(now, then)| now.abs_diff(then) > then / MEASURED_SHARE) {
            let before = mem::replace(&mut self.key_bytes, state.map().mean_key_bytes());
            // Nothing was written for that.
            let state_bytes = self.demand.state + (self.key_bytes * self.entries) as u64;
            self.demand.state = state_bytes.saturating_sub((before * self.entries) as u64);
            self.measured = now;
        }
    }

    /// The service has this state now.
    pub fn see(&mut self, state: &Snapshot) {
        let bytes = size(state) + (self.key_bytes * state.len()) as u64;
        let growth = bytes.saturating_sub(self.demand.state);
        self.demand.state = bytes;
        self.demand.written += self.batch.max(growth);
        self.batch = 0;

        let moved = self.entries.abs_diff(state.len()).saturating_sub(self.session_entries);
        self.entries = state.len();
        self.session_entries = 0;
        self.moved_entries += moved;

        let map = state.map();
        if map.is_stored() {
            self.unmerged = (map.memory_bytes() + REWRITTEN_BYTES * map.unmerged_entries()) as u64;
            // The changes of a sealed state stay unmerged until that state is saved, unless a merge comes early.
            let sealed = if self.sealed.is_empty() { 0 } else { self.unmerged_at_seal };
            self.demand.written = self.unmerged.checked_sub(sealed).unwrap_or(self.unmerged);
            if moved > 0 && (self.moved_entries * REWRITTEN_BYTES) as u64 > self.demand.state / LARGE_SHARE {
                self.checkpoints_left = CHECKPOINTS_TO_SETTLE;
            }
        }
    }

    /// A save has ended with this completion, and the service has this state now.
    pub fn complete(&mut self, completion: &Completion, state: &Snapshot) {
        if let Completion::Installed { .. } = completion {
            *self = Self::after(state);
        } else if let Completion::CheckpointTaken { seq, .. } = completion {
            self.saved(*seq);
        }
    }

    /// The state after this batch is durable.
    fn saved(&mut self, seq: Seq) {
        self.sealed = self.sealed.split_off(&seq.next());
        self.checkpoints_left = self.checkpoints_left.saturating_sub(1);
    }
}

/// The bytes that it takes to save a state anew.
fn size(state: &Snapshot) -> u64 {
    let entries = (ENTRY_BYTES * state.len() + state.map().bytes()) as u64;
    match state.map().is_stored() {
        true => entries.max(state.map().stored_bytes().live) + (DELETION_BYTES * state.len()) as u64,
        false => entries,
    }
}

#[cfg(test)]
mod tests;
