//! Seeded choices.

use synod_testkit::chooser::{Chooser, Seeded};

pub(crate) struct Dice(Seeded);

impl Dice {
    pub(crate) fn new(seed: u64) -> Self {
        Self(Seeded::new(seed))
    }

    pub(crate) fn below(&mut self, bound: u64) -> u64 {
        self.0.choose("pinned", usize::try_from(bound).unwrap()) as u64
    }

    pub(crate) fn once_in(&mut self, times: u64) -> bool {
        self.below(times) == 0
    }

    pub(crate) fn pick<T: Clone>(&mut self, from: &[T]) -> T {
        from[self.0.choose("pinned", from.len())].clone()
    }

    /// Draws something in one of so many cases.
    pub(crate) fn maybe<T>(&mut self, once_in: u64, draw: impl FnOnce(&mut Self) -> T) -> Option<T> {
        if self.once_in(once_in) { Some(draw(self)) } else { None }
    }

    /// Draws fewer things than `bound`.
    pub(crate) fn some<T>(&mut self, bound: u64, mut draw: impl FnMut(&mut Self) -> T) -> Vec<T> {
        (0..self.below(bound)).map(|_| draw(self)).collect()
    }
}
