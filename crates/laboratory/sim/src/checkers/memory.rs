//! Memory is bounded: the state of a replica never takes more than a formula over the parameters of its cluster allows,
//! whatever it receives and however long it runs.
//!
//! The size of a state is the number of bytes that go into its hash. This ignores sharing and the overhead of the
//! allocator, but it does not rely on the replica's own word: whatever grows without a bound also grows here. A batch
//! counts as its digest, because batches are shared and their size has bounds of its own.

use super::{Rule, Violation};
use std::hash::{Hash, Hasher};
use synod_kernel::ReplicaId;

/// Checks the size of an honest replica's state.
///
/// # Errors
/// If it is above `max`.
pub fn weigh(at: ReplicaId, replica: &impl Hash, max: u64) -> Result<(), Violation> {
    let weight = weight(replica);
    if weight <= max {
        return Ok(());
    }
    let sentence = format!("the state of replica {at} takes {weight} bytes, and at most {max} are allowed");
    Err(Violation::of(Rule::BoundedMemory, sentence))
}

/// The number of bytes that go into the hash of a value.
pub fn weight(thing: &impl Hash) -> u64 {
    let mut scale = Scale(0);
    thing.hash(&mut scale);
    scale.0
}

/// Counts bytes.
struct Scale(u64);

impl Hasher for Scale {
    fn write(&mut self, bytes: &[u8]) {
        self.0 += bytes.len() as u64;
    }

    fn finish(&self) -> u64 {
        self.0
    }
}

#[cfg(test)]
mod tests;
