//! Chooses for each request whether to ask for speculative answers, by what that has gained or lost so far.
//!
//! One replica that is slow, silent or lying spoils the fast path, and a faulty one may answer just before any timeout
//! that it knows of. So no timeout decides. The client keeps an account of time instead: a speculative request is
//! credited with what it took less than a plain one usually does, and charged with what it took more. While the account
//! is overdrawn all requests are plain, and each repays a sixteenth of its time. So speculation costs a client about
//! a sixteenth of its time at most, unless its results are so large that replicas ration their repeated answers.
//!
//! This choice does not affect which results are accepted. Here is no clock: the driver hands in what it has measured.

use core::time::Duration;

/// A plain request repays this fraction of its usual time.
const REPAID: i64 = 16;

/// The account holds the usual time of at most so many plain requests.
const SAVED_MAX: i64 = 16;

/// One request of so many is plain in any case, to learn what plain requests take by now.
const PLAIN_EVERY: u32 = 64;

/// Microseconds that a client waits for speculative answers besides twice the usual time: timers are not finer.
const PATIENCE_MIN: i64 = 2_000;

/// No request counts as longer than this many microseconds, so that no sum overflows.
const TIME_MAX: i64 = 60_000_000;

/// What a client knows of its two paths, in microseconds.
#[derive(Clone, Debug, Default)]
pub struct Paths {
    /// The moving average of what plain requests took; none before the first.
    usual: Option<i64>,
    account: i64,
    /// Speculative requests since the last plain one.
    streak: u32,
}

impl Paths {
    /// For how long the next request should wait for speculative answers; none if it should not ask for any.
    pub fn choose(&mut self) -> Option<Duration> {
        let usual = self.usual.filter(|_| self.account >= 0 && self.streak + 1 < PLAIN_EVERY);
        self.streak = usual.map_or(0, |_| self.streak + 1);
        usual.map(|usual| Duration::from_micros(patience(usual).unsigned_abs()))
    }

    /// A request was answered after this time.
    pub fn note(&mut self, was_speculative: bool, took: Duration) {
        let took = i64::try_from(took.as_micros()).unwrap_or(TIME_MAX).min(TIME_MAX);
        let usual = self.usual.unwrap_or(took);
        // Once its patience is over, a speculative request is like a plain one. What it takes then is no loss.
        let gain = if was_speculative { (usual - took).max(-patience(usual)) } else { usual / REPAID + 1 };
        self.account = (self.account + gain).min(SAVED_MAX * usual);
        if !was_speculative {
            // A single outage must not pass for the usual time.
            self.usual = Some((3 * usual + took.min(patience(usual))) / 4);
        }
    }
}

fn patience(usual: i64) -> i64 {
    2 * usual + PATIENCE_MIN
}

#[cfg(test)]
mod tests;
