//! Where the window is bounded in bytes, the batches that are decided in a checkpoint interval keep to that bound.
//!
//! Some correct replica has voted for each batch before it knew the interval to be full. So the further a batch lies
//! behind the one that has filled the interval, the smaller it has to be.

use super::{Rule, Violation};
use synod_kernel::request::REQUEST_MEMORY;
use synod_kernel::{Batch, Seq};

/// The bounds of a protocol for its checkpoint intervals.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct IntervalBounds {
    /// The sequence numbers in an interval.
    pub batches: u64,
    /// The sequence numbers in a window.
    pub window: u64,
    /// The bytes with which an interval is full.
    pub bytes: u64,
    /// The bytes of a batch times its distance from the last batch that its voters have ordered, at most.
    pub reach: u64,
}

/// The bytes of memory with which a batch counts.
pub fn bytes_of(batch: &Batch) -> u64 {
    batch.requests().iter().map(|request| (request.size() + REQUEST_MEMORY) as u64).sum()
}

/// The checker, which follows the decided batches in order.
#[derive(Clone, Debug)]
pub struct Intervals {
    bounds: Option<IntervalBounds>,
    /// The bytes of the batches in the current interval.
    bytes: u64,
    /// The last batch of the current interval before it was full.
    last_with_room: Seq,
}

impl Intervals {
    /// The checker before anything is decided. Without bounds it finds nothing.
    pub fn new(bounds: Option<IntervalBounds>) -> Self {
        Self { bounds, bytes: 0, last_with_room: Seq::default() }
    }

    /// The next batch is decided.
    ///
    /// # Errors
    /// If no correct replica can have voted for so large a batch there.
    pub fn decided(&mut self, seq: Seq, batch: &Batch) -> Result<(), Violation> {
        let Some(bounds) = self.bounds else { return Ok(()) };
        let bytes = bytes_of(batch);
        let before = if seq.minus(1).get().is_multiple_of(bounds.batches) { 0 } else { self.bytes };
        self.bytes = before + bytes;
        if before < bounds.bytes {
            self.last_with_room = seq.minus(1);
        } else if bytes * (seq.get() - self.last_with_room.get()) > bounds.reach {
            let sentence = format!("batch {seq} has {bytes} bytes, and follows {before} bytes in its interval");
            return Err(Violation::of(Rule::BoundedMemory, sentence));
        }
        Ok(())
    }
}
