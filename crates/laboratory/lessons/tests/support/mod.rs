//! Searches that take as long as a test may.

use std::ops::ControlFlow;
use synod_lessons::{Finding, Search};

/// States for which a test has the time, in each model.
pub(crate) const STATES_QUICK: usize = 3_500;
/// More than any lesson has.
pub(crate) const STATES_MAX: usize = 1_000_000;

/// Runs a search that visits so many states at most.
pub(crate) fn search(states_max: usize, run: impl FnOnce(&mut Search<'_>) -> Finding) -> Finding {
    run(&mut Search { states_max, watch: &mut |_| ControlFlow::Continue(()), route: &[] })
}
