//! Shows the progress of an exploration on standard error: as a bar on a terminal, elsewhere as a line now and then.

use super::report::who;
use crate::sim::report::count;
use crate::stderr::tell;
use indicatif::{ProgressBar, ProgressDrawTarget, ProgressStyle};
use std::time::{Duration, Instant};
use synod_lab::Exploration;
use synod_lab::explore::{self, Choice};

/// The bar is full when the limit on states is reached; an exploration may end earlier.
const BAR: &str = "[{bar:30}] {msg}";
/// The bar is redrawn at most this often.
const REDRAW: Duration = Duration::from_millis(200);
/// How often a line is printed where there is no bar.
const LINE: Duration = Duration::from_secs(10);

/// Shows the progress.
pub(super) struct Progress {
    bar: ProgressBar,
    /// When the progress was last shown; `states` is the number of states then.
    told: Instant,
    states: usize,
}

impl Progress {
    /// Starts the clock.
    pub(super) fn new(exploration: &Exploration) -> Self {
        let bar = ProgressBar::with_draw_target(Some(exploration.limits.states as u64), ProgressDrawTarget::stderr());
        bar.set_style(ProgressStyle::with_template(BAR).expect("the template is right").progress_chars("=> "));
        Self { bar, told: Instant::now(), states: 0 }
    }

    /// Shows the progress for this choice of lying replicas, unless it was shown just before.
    pub(super) fn hear(&mut self, choice: &Choice, progress: explore::Progress) {
        let every = if self.bar.is_hidden() { LINE } else { REDRAW };
        let elapsed = self.told.elapsed();
        if elapsed < every {
            return;
        }
        // The number of states starts anew with the next choice of lying replicas.
        let news = progress.states.checked_sub(self.states).unwrap_or(progress.states) as u64;
        self.told = Instant::now();
        self.states = progress.states;
        let rate = news * 1000 / u64::try_from(elapsed.as_millis()).unwrap_or(u64::MAX).max(1);
        let liars: Vec<u16> = choice.liars.iter().map(|id| id.get()).collect();
        let text = format!(
            "{}: {} states, {}/s, {} steps deep",
            who(&liars),
            count(progress.states as u64),
            count(rate),
            progress.depth
        );
        if self.bar.is_hidden() {
            tell!("{text}");
        } else {
            self.bar.set_position(progress.states as u64);
            self.bar.set_message(text);
        }
    }

    /// Removes the bar.
    pub(super) fn clear(&self) {
        self.bar.finish_and_clear();
    }
}
