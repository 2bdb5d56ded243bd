//! Draws numbers and chances from a [`Chooser`], so that every decision of a run is one of its answers.
//!
//! Answer 0 always stands for the choice that causes the fewest faults. So ranges and lists begin with what harms
//! least.

use synod_testkit::chooser::Chooser;

/// A number from `low` to `high`, both included. `low` if the range is empty.
pub fn between(choose: &mut dyn Chooser, question: &'static str, low: u64, high: u64) -> u64 {
    let options = usize::try_from(high.saturating_sub(low)).unwrap_or(usize::MAX - 1) + 1;
    if options == 1 { low } else { low + choose.choose(question, options) as u64 }
}

/// True in `permille` of 1000 cases, and false for answer 0. The chooser is not asked if the result is certain.
pub fn chance(choose: &mut dyn Chooser, question: &'static str, permille: u64) -> bool {
    match permille {
        0 => false,
        1000.. => true,
        1..1000 => choose.choose(question, 1000) as u64 >= 1000 - permille,
    }
}

/// A number from `low` to `high`, both included. Answer 0 gives `high`: for faults, which harm less the later they
/// come.
pub fn between_late(choose: &mut dyn Chooser, question: &'static str, low: u64, high: u64) -> u64 {
    high.max(low) - between(choose, question, 0, high.saturating_sub(low))
}

/// One of `items`, which must not be empty.
pub fn pick<T: Copy>(choose: &mut dyn Chooser, question: &'static str, items: &[T]) -> T {
    if let [only] = items { *only } else { items[choose.choose(question, items.len())] }
}
