//! The operations that a task sends. They are reproducible: the seed is the index of the task.

use bytes::Bytes;
use rand_xoshiro::SplitMix64;
use rand_xoshiro::rand_core::{Rng, SeedableRng};
use synod_kernel::Encode;
use synod_kv::Operation;

/// An endless sequence of operations.
#[derive(Clone, Debug)]
pub(super) struct Workload {
    random: SplitMix64,
    keys: u32,
    read_percent: u8,
    value: Vec<u8>,
}

/// The kind of an operation, needed to check that an answer fits.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Sort {
    Put,
    Get,
}

impl Workload {
    pub(super) fn new(task: u64, keys: u32, read_percent: u8, value_size: u32) -> Self {
        let mut random = SplitMix64::seed_from_u64(task.wrapping_mul(0xa076_1d64_78bd_642f));
        // Random bytes, so that they cannot be compressed.
        let words = (0..value_size.div_ceil(8)).flat_map(|_| random.next_u64().to_le_bytes());
        let mut value: Vec<u8> = words.collect();
        value.truncate(value_size as usize);
        Self { random, keys, read_percent, value }
    }

    /// Encodes the next operation.
    pub(super) fn next(&mut self) -> (Sort, Bytes) {
        let key = Bytes::from(format!("bench-{:08}", self.random.next_u64() % u64::from(self.keys)));
        let (sort, operation) = if self.random.next_u64() % 100 < u64::from(self.read_percent) {
            (Sort::Get, Operation::Get { key })
        } else {
            let fresh = self.random.next_u64().to_le_bytes();
            let changed = fresh.len().min(self.value.len());
            self.value[..changed].copy_from_slice(&fresh[..changed]);
            (Sort::Put, Operation::Put { key, value: Bytes::copy_from_slice(&self.value) })
        };
        (sort, Bytes::from(operation.to_bytes()))
    }
}
