//! Chooses for each request whether to ask for speculative answers, by what that has gained or lost so far.
//!
//! One replica that is slow, silent or lying spoils the fast path, and a faulty one may answer just before any timeout
//! that it knows of. So no timeout decides. The client keeps an account of time instead: a speculative request is
//! credited with what it took less than a plain one usually does, and charged with what it took more. While the account
//! is overdrawn all requests are plain, and each repays a sixteenth of its time. So speculation costs a client about
//! a sixteenth of its time at most, unless its results are so large that replicas ration their repeated answers.
//!
//! A plain request right after a speculative one waits for the votes that were put off. So its time says nothing about
//! the usual time, and what it loses is charged to speculation.
//!
//! This choice does not affect which results are accepted. Here is no clock: the driver hands in what it has measured.

use core::time::Duration;

/// A plain request repays this fraction of its usual time.
const REPAID: i64 = 16;

/// The account holds the usual time of at most so many plain requests.
const SAVED_MAX: i64 = 16;

/// The first few of every so many requests are plain in any case, to learn what plain requests take by now.
const PLAIN_RUN: u32 = 4;
const PLAIN_EVERY: u32 = 256;

/// Microseconds that a client waits for speculative answers besides twice the usual time: timers are not finer.
const PATIENCE_MIN: i64 = 2_000;

/// No request counts as longer than this many microseconds, so that no sum overflows.
const TIME_MAX: i64 = 60_000_000;

/// What a client knows of its two paths, in microseconds.
#[derive(Clone, Debug, Default)]
pub struct Paths {
    /// The moving average of what plain requests took; none until two of them were answered in a row.
    usual: Option<i64>,
    account: i64,
    /// Requests so far, modulo [`PLAIN_EVERY`].
    position: u32,
    /// Whether the last request that was answered was plain.
    follows_plain: bool,
}

impl Paths {
    /// For how long the next request should wait for speculative answers; none if it should not ask for any.
    pub fn choose(&mut self) -> Option<Duration> {
        let usual = self.usual.filter(|_| self.account >= 0 && self.position >= PLAIN_RUN);
        self.position = (self.position + 1) % PLAIN_EVERY;
        usual.map(|usual| Duration::from_micros(patience(usual).unsigned_abs()))
    }

    /// A request was answered after this time.
    pub fn note(&mut self, was_speculative: bool, took: Duration) {
        let took = i64::try_from(took.as_micros()).unwrap_or(TIME_MAX).min(TIME_MAX);
        let is_usual = core::mem::replace(&mut self.follows_plain, !was_speculative) && !was_speculative;
        let Some(usual) = self.usual.or(is_usual.then_some(took)) else { return };
        // Once its patience is over, a speculative request is like a plain one. What it takes then is no loss.
        let gain = if is_usual { usual / REPAID + 1 } else { (usual - took).max(-patience(usual)) };
        self.account = (self.account + gain).min(SAVED_MAX * usual);
        if is_usual {
            // A slow moment must not pass for the usual time, because speculation would then seem to pay.
            self.usual =
                Some(if took < usual { (usual + took) / 2 } else { (3 * usual + took.min(patience(usual))) / 4 });
        }
    }
}

fn patience(usual: i64) -> i64 {
    2 * usual + PATIENCE_MIN
}

#[cfg(test)]
mod tests;
