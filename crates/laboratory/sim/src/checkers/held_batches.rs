//! Where the window is bounded in bytes, the batches in a replica's memory and in its log keep to the formulas of
//! docs/auditing/bounds.md.
//!
//! A replica writes each batch to its log when it takes it, and a new log has exactly the batches that are in memory.
//! So this checker needs only the records. The largest batch in the formulas is the largest that any replica has taken.

use super::{IntervalBounds, Rule, Violation};
use synod_kernel::ReplicaId;

/// The bytes of the batches in the log of each replica.
#[derive(Clone, Debug)]
pub struct HeldBatches {
    bounds: Option<IntervalBounds>,
    logs: Vec<u64>,
    largest: u64,
}

impl HeldBatches {
    /// The checker before anything was written, for this many replicas. Without bounds it finds nothing.
    pub fn new(bounds: Option<IntervalBounds>, replicas: usize) -> Self {
        Self { bounds, logs: vec![0; replicas], largest: 0 }
    }

    /// Batches of these sizes were appended to the log.
    ///
    /// # Errors
    /// If the log has more than the memory may hold, and the forgotten batches that call for a new log.
    pub fn written(&mut self, at: ReplicaId, batches: &[u64]) -> Result<(), Violation> {
        let Some(bounds) = self.bounds else { return Ok(()) };
        if batches.is_empty() {
            return Ok(());
        }
        self.add(at, batches);
        let bytes = self.logs[at.index()];
        let max = self.memory_max(bounds) + bounds.bytes;
        let sentence =
            || format!("the log of replica {at} has {bytes} bytes of batches, and at most {max} are allowed");
        if bytes <= max { Ok(()) } else { Err(Violation::of(Rule::BoundedDisk, sentence())) }
    }

    /// The log was replaced by one with batches of these sizes.
    ///
    /// # Errors
    /// If the memory may not hold that much.
    pub fn replaced(&mut self, at: ReplicaId, batches: &[u64]) -> Result<(), Violation> {
        let Some(bounds) = self.bounds else { return Ok(()) };
        self.recovered(at, batches);
        let bytes = self.logs[at.index()];
        let max = self.memory_max(bounds);
        let sentence = || format!("replica {at} holds {bytes} bytes of batches, and at most {max} are allowed");
        if bytes <= max { Ok(()) } else { Err(Violation::of(Rule::BoundedMemory, sentence())) }
    }

    /// The replica restarted with batches of these sizes in its log.
    pub fn recovered(&mut self, at: ReplicaId, batches: &[u64]) {
        self.logs[at.index()] = 0;
        self.add(at, batches);
    }

    fn add(&mut self, at: ReplicaId, batches: &[u64]) {
        self.logs[at.index()] += batches.iter().sum::<u64>();
        self.largest = batches.iter().copied().fold(self.largest, u64::max);
    }

    /// 2L/K × (4P + H) + (4 + n) × H.
    fn memory_max(&self, IntervalBounds { batches, window, bytes, reach }: IntervalBounds) -> u64 {
        let undecided = self.largest + (2..=window).map(|distance| self.largest.min(reach / distance)).sum::<u64>();
        (2 * window).div_ceil(batches) * (bytes + undecided) + (4 + self.logs.len() as u64) * undecided
    }
}

#[cfg(test)]
mod tests;
