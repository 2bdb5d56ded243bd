//! Every nondeterministic decision, the adversary's included, is one call to `choose`.
//!
//! A random seed, a recorded trace, a script and a fuzzer's bytes are implementations of one trait. Each decision has a
//! name, so that traces can be read.
//!
//! The answer 0 always stands for the least trouble: the shortest delay, no loss, no crash. A trace or an input that is
//! used up goes on with 0, so shortening it gives a run in which less goes wrong.

mod record;

use rand_xoshiro::SplitMix64;
use rand_xoshiro::rand_core::{Rng, SeedableRng};

pub use record::{CHOICES_MAX, Choice, Divergence, Fit, Label, Recording, Replaying};

/// Makes decisions.
pub trait Chooser {
    /// Answers `question` with a number below `options`, which is at least 1.
    fn choose(&mut self, question: &'static str, options: usize) -> usize;
}

/// A small deterministic generator (SplitMix64). Good enough to explore schedules; never used for keys.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct Seeded(u64);

impl Seeded {
    /// One seed, one sequence of decisions, on every machine.
    pub const fn new(seed: u64) -> Self {
        Self(seed)
    }

    fn next(&mut self) -> u64 {
        // Only the state is kept, because `SplitMix64` has no `const` constructor and does not implement `Hash`.
        let mut generator = SplitMix64::seed_from_u64(self.0);
        let number = generator.next_u64();
        self.0 = u64::from_le_bytes(generator.state());
        number
    }
}

impl Chooser for Seeded {
    fn choose(&mut self, _: &'static str, options: usize) -> usize {
        assert!(options > 0, "a choice among nothing");
        let scaled = (u128::from(self.next()) * options as u128) >> 64;
        usize::try_from(scaled).expect("below `options`, which is a usize")
    }
}

/// A fuzzer's bytes as decisions: it learns from what the code under test does with them. When they are used up the
/// answer is 0.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Given<'a>(&'a [u8]);

impl<'a> Given<'a> {
    /// Decides by these bytes, from the first on.
    pub const fn new(bytes: &'a [u8]) -> Self {
        Self(bytes)
    }
}

impl Chooser for Given<'_> {
    fn choose(&mut self, _: &'static str, options: usize) -> usize {
        assert!(options > 0, "a choice among nothing");
        // As many bytes as the largest answer needs: a byte that changes one decision changes no other.
        let needed = (usize::BITS - (options - 1).leading_zeros()).div_ceil(8) as usize;
        let (now, later) = self.0.split_at(needed.min(self.0.len()));
        self.0 = later;
        now.iter().rev().fold(0, |sum, byte| (sum << 8) | usize::from(*byte)) % options
    }
}

#[cfg(test)]
mod tests;
