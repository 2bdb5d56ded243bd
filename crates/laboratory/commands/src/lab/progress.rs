//! Searches for counterexamples, with a progress bar for each on a terminal.

use crate::sim::report::count;
use indicatif::{MultiProgress, ProgressBar, ProgressStyle};
use std::ops::ControlFlow;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use synod_lab::explore::Progress;
use synod_lessons::{Experiment, Finding, Search};

/// States of one model, at most: more than any lesson has.
pub(super) const STATES_MAX: usize = 1_000_000;
/// Full when the limit on states is reached; most searches end earlier.
const BAR: &str = "[{bar:30}] {msg}";

/// Searches a model until it is done or interrupted.
pub(super) fn search(
    design: &Experiment,
    states_max: usize,
    bars: &MultiProgress,
    interrupted: &Arc<AtomicBool>,
) -> Finding {
    let bar = bars.add(ProgressBar::new(states_max as u64));
    bar.set_style(ProgressStyle::with_template(BAR).expect("the template is right").progress_chars("=> "));
    let mut watch = |progress: Progress| {
        let states = progress.states as u64;
        bar.set_position(states);
        bar.set_message(format!("{} states, {} steps deep", count(states), progress.depth));
        if interrupted.load(Ordering::Relaxed) { ControlFlow::Break(()) } else { ControlFlow::Continue(()) }
    };
    let found = (design.model)(design.size, &mut Search { states_max, watch: &mut watch, route: &[] });
    bar.finish_and_clear();
    found
}
