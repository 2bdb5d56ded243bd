//! What a correct replica sends to a faulty one is bounded by what the cluster has ordered, and an allowance.
//!
//! This checker knows no kinds of messages. It adds up all that is sent to the faulty replica alone, whatever that has
//! asked for, and whatever the sender has counted.

use super::{Rule, Violation};
use crate::options::SECOND;
use std::collections::BTreeMap;
use synod_kernel::{Batch, ReplicaId, Request};

/// The manual's six allowances together: the bytes at once, and the bytes a second.
const BURST: u64 = 6 * (8 << 20);
const RATE: u64 = 6 * (256 << 10);
/// A peer may get each batch four times, and three states, which can be larger than the batches that made them.
const COPIES: u64 = 10;
/// The bytes of the votes and proofs for one batch, at most.
const PROOF_BYTES: u64 = 2048;

/// How much was ordered, and how much was sent.
#[derive(Clone, Debug, Default)]
pub struct Help {
    ordered: u64,
    /// The bytes by their sender and their receiver.
    sent: BTreeMap<(ReplicaId, ReplicaId), u64>,
}

impl Help {
    /// The cluster has ordered a batch.
    pub fn ordered(&mut self, batch: &Batch) {
        let bytes: usize = batch.requests().iter().map(Request::size).sum();
        self.ordered += bytes as u64 + PROOF_BYTES;
    }

    /// All bytes that correct replicas have sent to a faulty one alone.
    pub fn total(&self) -> u64 {
        self.sent.values().sum()
    }

    /// The correct replica `from` sends so many bytes to the faulty replica `to` alone, at `now` microseconds.
    ///
    /// # Errors
    /// If it has sent too much by now.
    pub fn sent(&mut self, (from, to): (ReplicaId, ReplicaId), bytes: usize, now: u64) -> Result<(), Violation> {
        let sent = self.sent.entry((from, to)).or_default();
        *sent += bytes as u64;
        if *sent <= BURST + RATE * now.div_ceil(SECOND) + COPIES * self.ordered {
            return Ok(());
        }
        let sentence = format!(
            "replica {from} has sent {} KiB to the faulty replica {to} in {} ms, in which {} KiB were ordered",
            *sent >> 10,
            now / 1000,
            self.ordered >> 10
        );
        Err(Violation::of(Rule::BoundedHelp, sentence))
    }
}

#[cfg(test)]
mod tests;
