//! Shows the progress of a simulation on standard error: first how much there is to do, then a bar on a terminal, or
//! elsewhere a line now and then, with the rate and the remaining time.

use super::report::count;
use crate::stderr::tell;
use indicatif::{ProgressBar, ProgressDrawTarget, ProgressStyle};
use std::sync::{Mutex, PoisonError};
use std::time::{Duration, Instant};

const BAR: &str = "[{bar:20}] {msg}";
/// Steps of the bar.
const PARTS: u64 = 1000;
/// The bar is redrawn at most this often.
const REDRAW: Duration = Duration::from_millis(200);
/// When the first line is printed where there is no bar: early, because it has the remaining time.
const FIRST_LINE: Duration = Duration::from_secs(2);
/// How often a line is printed after that.
const LINE: Duration = Duration::from_secs(10);

/// Shows the progress.
pub(super) struct Progress {
    bar: ProgressBar,
    amount: Amount,
    /// What the runs are called, such as `seeds`.
    units: &'static str,
    begun: Instant,
    /// When the progress was last shown.
    told: Mutex<Option<Instant>>,
}

/// How much there is to do.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Amount {
    /// The number of runs, if there is a limit.
    pub(super) runs: Option<u64>,
    /// The time, if there is a limit.
    pub(super) time: Option<Duration>,
}

impl Amount {
    /// Describes the amount, before the first run.
    fn announced(self, units: &str, jobs: usize) -> String {
        let runs = match self.runs {
            Some(runs) => format!("{} {units}", count(runs)),
            None => format!("as many {units} as there is time for"),
        };
        let time = self.time.map_or_else(String::new, |time| format!(", for {} at most", lasting(time)));
        format!("{runs}{time}, {jobs} at once; Ctrl-C ends it early, with a result")
    }

    /// The remaining time at the current rate; `None` if there is no limit.
    fn left(self, done: u64, elapsed: Duration) -> Option<Duration> {
        let by_time = self.time.map(|time| time.saturating_sub(elapsed));
        // Before the first run has ended there is no rate.
        let by_runs = match self.runs {
            Some(runs) if done > 0 => {
                let milliseconds = elapsed.as_millis() * u128::from(runs.saturating_sub(done)) / u128::from(done);
                Some(Duration::from_millis(u64::try_from(milliseconds).unwrap_or(u64::MAX)))
            }
            _ => None,
        };
        by_time.into_iter().chain(by_runs).min()
    }
}

/// A duration in a suitable unit: `50 s`, `3 min`, `5 h`.
fn lasting(time: Duration) -> String {
    match time.as_secs() {
        seconds @ 0..100 => format!("{seconds} s"),
        seconds @ 100..6_000 => format!("{} min", (seconds + 30) / 60),
        seconds => format!("{} h", (seconds + 1800) / 3600),
    }
}

impl Progress {
    /// Prints how much there is to do, and starts the clock.
    pub(super) fn new(amount: Amount, units: &'static str, jobs: usize) -> Self {
        if amount.runs.is_none_or(|runs| runs > 1) {
            crate::unoptimised::mention();
            tell!("{}", amount.announced(units, jobs));
        }
        let bar = ProgressBar::with_draw_target(Some(PARTS), ProgressDrawTarget::stderr());
        bar.set_style(ProgressStyle::with_template(BAR).expect("the template is right").progress_chars("=> "));
        Self { bar, amount, units, begun: Instant::now(), told: Mutex::new(None) }
    }

    /// Shows the progress after `done` runs, of which `broken` broke a rule, unless it was shown just before.
    pub(super) fn hear(&self, done: u64, broken: u64) {
        let mut told = self.told.lock().unwrap_or_else(PoisonError::into_inner);
        let (since, every) = match *told {
            _ if !self.bar.is_hidden() => (told.unwrap_or(self.begun), REDRAW),
            None => (self.begun, FIRST_LINE),
            Some(last) => (last, LINE),
        };
        if since.elapsed() < every {
            return;
        }
        *told = Some(Instant::now());
        let elapsed = self.begun.elapsed();
        let left = self.amount.left(done, elapsed);
        let text = self.text(done, broken, elapsed, left);
        if self.bar.is_hidden() {
            tell!("{text}");
        } else {
            let whole = elapsed + left.unwrap_or(Duration::MAX / 2);
            let parts = elapsed.as_millis() * u128::from(PARTS) / whole.as_millis().max(1);
            self.bar.set_position(u64::try_from(parts).unwrap_or(PARTS));
            self.bar.set_message(text);
        }
    }

    /// Prints a message above the bar.
    pub(super) fn say(&self, text: &str) {
        self.bar.suspend(|| tell!("{text}"));
    }

    /// Removes the bar.
    pub(super) fn clear(&self) {
        self.bar.finish_and_clear();
    }

    /// The progress on one line, short enough to stand beside the bar.
    fn text(&self, done: u64, broken: u64, elapsed: Duration, left: Option<Duration>) -> String {
        let of = self.amount.runs.map_or_else(String::new, |runs| format!("/{}", count(runs)));
        let tenths = u128::from(done) * 10_000 / elapsed.as_millis().max(1);
        let left = left.map_or_else(String::new, |left| format!(", {} left", lasting(left)));
        let broke = if broken == 0 { String::new() } else { format!(", {broken} broke a rule") };
        format!("{}{of} {}, {}.{}/s{left}{broke}", count(done), self.units, tenths / 10, tenths % 10)
    }
}

#[cfg(test)]
mod tests;
