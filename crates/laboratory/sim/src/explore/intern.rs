//! Stores each distinct value once, under a number.
//!
//! Two values are the same if their 128-bit fingerprints are: a protocol's state can be hashed, but need not be
//! comparable. Among 10^7 values, two different ones share a fingerprint with a probability below 10^-24.

use std::collections::HashMap;
use std::hash::{Hash, Hasher};

/// A fingerprint that is wide enough to stand for the value.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub(super) struct Fingerprint(u128);

/// Hashes into a [`Fingerprint`].
struct Wide(blake3::Hasher);

impl Hasher for Wide {
    fn write(&mut self, bytes: &[u8]) {
        self.0.update(bytes);
    }

    fn finish(&self) -> u64 {
        let half = self.0.finalize().as_bytes()[..8].try_into().expect("eight of 32 bytes");
        u64::from_le_bytes(half)
    }
}

/// The fingerprint of a value.
pub(super) fn fingerprint(value: &impl Hash) -> Fingerprint {
    let mut wide = Wide(blake3::Hasher::new());
    value.hash(&mut wide);
    let half = wide.0.finalize().as_bytes()[..16].try_into().expect("16 of 32 bytes");
    Fingerprint(u128::from_le_bytes(half))
}

/// Distinct values by number.
#[derive(Clone, Debug)]
pub struct Interned<T> {
    values: Vec<T>,
    numbers: HashMap<Fingerprint, u32>,
}

impl<T> Default for Interned<T> {
    fn default() -> Self {
        Self { values: Vec::new(), numbers: HashMap::new() }
    }
}

impl<T: Hash> Interned<T> {
    /// The number of a value, and whether the value is new.
    pub fn intern(&mut self, value: T) -> (u32, bool) {
        let next = u32::try_from(self.values.len()).expect("fewer than 2^32 values");
        let number = *self.numbers.entry(fingerprint(&value)).or_insert(next);
        if number == next {
            self.values.push(value);
        }
        (number, number == next)
    }
}

impl<T> Interned<T> {
    /// The value with this number.
    pub fn get(&self, number: u32) -> &T {
        &self.values[number as usize]
    }

    /// How many distinct values there are.
    pub fn count(&self) -> usize {
        self.values.len()
    }
}

#[cfg(test)]
mod tests;
