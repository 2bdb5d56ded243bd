//! What a shortcut has gained or lost beside the usual way.
//!
//! A request that takes the shortcut is credited with what it took less than the usual time, or charged with what it
//! took more. While the account is overdrawn, requests go the usual way, and each repays a part of its time. The
//! account begins full, and one request costs it only a part of that, so one late answer changes nothing for others.

use core::time::Duration;

/// The number of units of the balance that equal the usual time of one request. A debt from a slow period then shrinks
/// with that time.
const PARTS: i64 = 1024;
/// The most that one request can cost the account, as a multiple of the usual time.
const LOSS_MAX: i64 = 4;
/// Microseconds that a request waits for the shortcut besides twice the usual time: timers are not finer.
const PATIENCE_MIN: i64 = 2_000;
/// No request counts as longer than this many microseconds, so that no sum overflows.
const TIME_MAX: i64 = 60_000_000;

/// The account of one shortcut.
#[derive(Clone, Debug)]
pub(super) struct ShortcutAccount {
    /// The moving average of the microseconds that the usual way took; none until a request has gone that way.
    usual: Option<i64>,
    balance: i64,
    /// The highest balance.
    most: i64,
    /// What a request on the usual way adds to the balance.
    repaid: i64,
}

impl ShortcutAccount {
    /// Creates a full account that holds `requests` times the usual time of a request. A request on the usual way
    /// repays this `fraction` of its time.
    pub(super) fn new(requests: i64, fraction: u32) -> Self {
        Self { usual: None, balance: requests * PARTS, most: requests * PARTS, repaid: PARTS / i64::from(fraction) }
    }

    pub(super) fn is_overdrawn(&self) -> bool {
        self.balance < 0
    }

    /// For how long a request should wait for the shortcut; none if it should go the usual way.
    pub(super) fn patience(&self) -> Option<Duration> {
        if self.is_overdrawn() { None } else { self.wait() }
    }

    /// How long it is worth waiting for anything that should be no slower than the usual way; none until that is known.
    pub(super) fn wait(&self) -> Option<Duration> {
        let usual = self.usual?;
        Some(Duration::from_micros((2 * usual + PATIENCE_MIN).unsigned_abs()))
    }

    /// A request has taken the shortcut.
    pub(super) fn note_shortcut(&mut self, took: Duration) {
        let Some(usual) = self.usual else { return };
        let saved_micros = usual - counted(took, usual);
        let gain = saved_micros * PARTS / usual.max(1);
        self.add(gain.max(-LOSS_MAX * PARTS));
    }

    /// A request has gone the usual way.
    pub(super) fn note_usual(&mut self, took: Duration) {
        let took = counted(took, self.usual.unwrap_or(TIME_MAX));
        let average = (3 * self.usual.unwrap_or(took) + took) / 4;
        // A slow period is soon forgotten, or the shortcut would seem to pay after it.
        self.usual = Some(average.min(4 * took));
        self.add(self.repaid);
    }

    fn add(&mut self, gain: i64) {
        self.balance = (self.balance + gain).min(self.most);
    }
}

/// The microseconds that a request counts for on either way. When its patience is over, it goes the usual way, so what
/// it takes beyond the patience and the usual time together is no loss of the shortcut.
fn counted(took: Duration, usual: i64) -> i64 {
    let micros = i64::try_from(took.as_micros()).unwrap_or(TIME_MAX).min(TIME_MAX);
    micros.min(3 * usual + PATIENCE_MIN)
}
