//! Which puts a task asks for: the same keys and sizes as those of `synod bench`.

use prost::bytes::Bytes;
use rand_xoshiro::SplitMix64;
use rand_xoshiro::rand_core::{Rng, SeedableRng};

/// An endless sequence of puts.
pub(crate) struct Workload {
    random: SplitMix64,
    keys: u32,
    value: Vec<u8>,
}

/// The name of a key.
pub(crate) fn key(number: usize) -> Bytes {
    format!("bench-{number:08}").into()
}

impl Workload {
    pub(crate) fn new(task: u64, keys: u32, value_size: u32) -> Self {
        let mut random = SplitMix64::seed_from_u64(task.wrapping_mul(0xa076_1d64_78bd_642f));
        let words = (0..value_size.div_ceil(8)).flat_map(|_| random.next_u64().to_le_bytes());
        let mut value: Vec<u8> = words.collect();
        value.truncate(value_size as usize);
        Self { random, keys, value }
    }

    /// The number of the next key, and its value.
    pub(crate) fn next(&mut self) -> (usize, Vec<u8>) {
        let number = self.random.next_u64() % u64::from(self.keys);
        let number = usize::try_from(number).expect("less than a number of 32 bits");
        let fresh = self.random.next_u64().to_le_bytes();
        let changed = fresh.len().min(self.value.len());
        self.value[..changed].copy_from_slice(&fresh[..changed]);
        (number, self.value.clone())
    }
}
