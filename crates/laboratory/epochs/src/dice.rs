//! Draws every decision of a run from its seed.

use synod_sim::draw;
use synod_testkit::chooser::{Chooser, Seeded};

/// The source of all decisions.
pub(crate) struct Dice(Seeded);

impl Dice {
    pub(crate) fn new(seed: u64) -> Self {
        Self(Seeded::new(seed))
    }

    pub(crate) fn chooser(&mut self) -> &mut dyn Chooser {
        &mut self.0
    }

    /// A number below `bound`, which is at least 1.
    pub(crate) fn below(&mut self, bound: usize) -> usize {
        self.0.choose("epochs", bound)
    }

    /// A number from `low` to `high`, both included.
    pub(crate) fn between(&mut self, low: u64, high: u64) -> u64 {
        draw::between(&mut self.0, "epochs", low, high)
    }

    /// True in so many of 100 cases.
    pub(crate) fn percent(&mut self, cases: usize) -> bool {
        self.below(100) < cases
    }

    pub(crate) fn pick<T: Copy>(&mut self, items: &[T]) -> T {
        draw::pick(&mut self.0, "epochs", items)
    }
}
