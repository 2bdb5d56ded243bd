//! Signatures that were found good lately, so that none is checked twice.
//!
//! The replies of one replica to the requests of one batch share a signature, a request that a client sent comes again
//! in a batch, certificates are made of votes that came alone, and a message that is repeated costs a look-up. What is
//! remembered is author, digest and signature together, and only after they were found good together: so nothing that a
//! faulty replica sends can make a bad signature pass. A signature that was forgotten is checked again.

use super::{Author, Check, Signature};
use crate::digest::Digest;
use alloc::collections::{BTreeSet, VecDeque};
use alloc::vec::Vec;

type Known = (Author, Digest, Signature);

/// Signatures that were found good, up to a number of them. The oldest are forgotten first.
#[derive(Clone, Debug)]
pub struct KnownGood {
    known: BTreeSet<Known>,
    /// Oldest first.
    order: VecDeque<Known>,
    capacity: usize,
}

impl KnownGood {
    /// Bytes that one signature takes while it is remembered, at most: twice what it is, and its entry in a tree.
    pub const BYTES_EACH: usize = 4 * size_of::<Known>();

    /// Remembers nothing yet, and `capacity` signatures at most.
    pub const fn new(capacity: usize) -> Self {
        Self { known: BTreeSet::new(), order: VecDeque::new(), capacity }
    }

    /// Those of the checks that have to be made.
    pub fn unknown(&self, checks: &[Check]) -> Vec<Check> {
        checks.iter().filter(|check| !self.known.contains(&known(check))).copied().collect()
    }

    /// Remembers checks that were made, and held.
    pub fn remember(&mut self, checks: &[Check]) {
        for known in checks.iter().map(known) {
            if self.known.insert(known) {
                self.order.push_back(known);
            }
            if self.order.len() > self.capacity {
                let oldest = self.order.pop_front();
                oldest.map(|oldest| self.known.remove(&oldest));
            }
        }
    }
}

fn known(check: &Check) -> Known {
    (check.author, check.digest, check.signature)
}

#[cfg(test)]
mod tests;
