//! Chooses for each request which kind of answers to ask for, by what that has gained or lost so far.
//!
//! One replica that is slow, silent or lying spoils speculation, and a faulty one may answer just before any timeout
//! that it knows of. So no timeout decides. The client keeps an account of time for a fast path instead: a request on
//! that path is credited with what it took less than a plain request usually does, and charged with what it took more.
//! While the account is overdrawn all requests are plain, and each repays a small part of its time.
//!
//! One account weighs speculative answers against the other two paths. The other account weighs answers when prepared
//! against signed answers, because a faulty primary or a replica of an earlier release can spoil them, too. So both
//! together cost a client about a sixteenth of its time at most, unless its results are so large that replicas ration
//! their repeated answers.
//!
//! A plain request right after a speculative one waits for the votes that were put off. So its time says nothing about
//! the usual time, and what it loses is charged to speculation.
//!
//! This choice does not affect which results are accepted. Here is no clock: the driver hands in what it has measured.

use core::time::Duration;
use synod_kernel::AnswerKind;

/// A plain request repays this fraction of its usual time.
const REPAID: i64 = 64;

/// An answer when prepared has to save this fraction of its time. It costs the replicas a copy of their state and saves
/// them no votes, so on busy processors a smaller gain of one client is a loss for all.
const PREPARED_PRICE: u32 = 8;

/// The balance counts in so many parts of the usual time. A debt from a slow period then shrinks with that time.
const PARTS: i64 = 1024;

/// The account holds the usual time of at most so many plain requests.
const SAVED_MAX: i64 = 16;

/// The first few of every so many requests are plain in any case, to learn what plain requests take by now.
const PLAIN_RUN: u32 = 4;
const PLAIN_EVERY: u32 = 256;

/// Microseconds that a client waits for early answers besides twice the usual time: timers are not finer.
const PATIENCE_MIN: i64 = 2_000;

/// No request counts as longer than this many microseconds, so that no sum overflows.
const TIME_MAX: i64 = 60_000_000;

/// The answers that a request asks for. It waits so long for early answers before it asks for signed answers.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Path {
    /// Signed answers, after five message delays.
    Signed,
    /// Answers when prepared, after four.
    Prepared(Duration),
    /// Speculative answers, after three.
    Speculative(Duration),
}

impl Path {
    pub(super) fn kind(self) -> AnswerKind {
        match self {
            Self::Signed => AnswerKind::Signed,
            Self::Prepared(_) => AnswerKind::Prepared,
            Self::Speculative(_) => AnswerKind::Speculative,
        }
    }

    pub(super) fn patience(self) -> Option<Duration> {
        match self {
            Self::Signed => None,
            Self::Prepared(patience) | Self::Speculative(patience) => Some(patience),
        }
    }
}

/// What a client knows of its three paths.
#[derive(Clone, Debug, Default)]
pub struct Paths {
    speculative: Account,
    prepared: Account,
}

impl Paths {
    /// The path of the next request. Speculation is tried only if all replicas are connected.
    pub fn choose(&mut self, are_all_connected: bool) -> Path {
        let speculative = are_all_connected.then(|| self.speculative.choose()).flatten().map(Path::Speculative);
        speculative.or_else(|| self.prepared.choose().map(Path::Prepared)).unwrap_or(Path::Signed)
    }

    /// A request that has asked for this kind of answers had its outcome after this time.
    pub fn note(&mut self, asked: AnswerKind, took: Duration) {
        let is_speculative = asked == AnswerKind::Speculative;
        if !is_speculative && self.speculative.follows_plain {
            let is_prepared = asked == AnswerKind::Prepared;
            let price = if is_prepared { took / PREPARED_PRICE } else { Duration::ZERO };
            self.prepared.note(is_prepared, took.saturating_add(price));
        }
        self.speculative.note(is_speculative, took);
    }
}

/// What a client knows of a fast path and the plain requests beside it.
#[derive(Clone, Debug, Default)]
struct Account {
    /// The moving average of the microseconds that plain requests took; none until two of them were answered in a row.
    usual: Option<i64>,
    balance: i64,
    /// Requests so far, modulo [`PLAIN_EVERY`].
    position: u32,
    /// Whether the last request that was answered was plain.
    follows_plain: bool,
}

impl Account {
    /// For how long the next request should wait for answers on the fast path; none if it should be plain.
    fn choose(&mut self) -> Option<Duration> {
        let usual = self.usual.filter(|_| self.balance >= 0 && self.position >= PLAIN_RUN);
        self.position = (self.position + 1) % PLAIN_EVERY;
        usual.map(|usual| Duration::from_micros(patience(usual).unsigned_abs()))
    }

    /// A request was answered after this time.
    fn note(&mut self, was_fast: bool, took: Duration) {
        let took = i64::try_from(took.as_micros()).unwrap_or(TIME_MAX).min(TIME_MAX);
        let is_usual = core::mem::replace(&mut self.follows_plain, !was_fast) && !was_fast;
        let Some(usual) = self.usual.or(is_usual.then_some(took)) else { return };
        // Once its patience is over, a request is like a plain one. What it takes then is no loss.
        let saved = (usual - took).max(-patience(usual));
        let gain = if is_usual { PARTS / REPAID } else { saved * PARTS / usual.max(1) };
        self.balance = (self.balance + gain).min(SAVED_MAX * PARTS);
        if is_usual {
            // A slow moment must not pass for the usual time, because the fast path would then seem to pay.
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
