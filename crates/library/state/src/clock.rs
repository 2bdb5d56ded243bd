//! Time for a replicated service: its timers, of which etcd's leases are one kind.
//!
//! A service has no clock. Each replica measures the time by its own [`Clock`], from when it learns that a timer was
//! set or renewed, and orders its vote that the timer has expired. f+1 such votes fire the timer, as [`Voters`] counts
//! them. So no faulty replica can fire a timer early, nor hold it back: a replica that lies about the time is one of f.
//!
//! A timer must not fire because its renewal could not be executed. So a vote waits for three things:
//!
//! * for the requests that its replica had when the timer was due, which a faulty primary may hold back: `hold`;
//! * for a read of the renewals after that, which also shows that the cluster works. If clients renew timers faster
//!   than a clock can read, it votes between its pages; a vote on a timer that was renewed meanwhile is void;
//! * for some seconds after an outage, in which clients connect again. While there are timers the clock reads every
//!   second, so a longer time without an answer is an outage, be it of the cluster or of this process.
//!
//! This module reads no clock and does no I/O. Its driver calls [`Clock::next`], and passes the results in. The service
//! stores the timers, and gives the [`Encoding`] of the operations that list them and vote on them.

mod hold;
mod schedule;
mod votes;

pub use votes::{Vote, Voters};

use alloc::collections::BTreeSet;
use alloc::vec::Vec;
use bytes::Bytes;
use core::fmt::Debug;
use core::mem;
use core::time::Duration;
use hold::Hold;
use schedule::Schedule;
use synod_kernel::RequestKey;

/// From one read to the next after news or a failure, at least.
const PAUSE: Duration = Duration::from_millis(100);
/// The same at most, while there are timers.
const TICK: Duration = Duration::from_secs(1);
/// The same without timers. A replica that fetched the state has had no news of what is in it.
const ROUND: Duration = Duration::from_secs(30);
/// A longer time from one answer to the next is an outage.
const OUTAGE: Duration = Duration::from_secs(2);
/// After an outage, and after a start, no timer is due for so long.
const GRACE: Duration = Duration::from_secs(5);
/// Votes in one request, at most.
const VOTES_MAX: usize = 1000;
/// Pages that a clock reads in a row, at most, before it votes and sweeps.
const PAGES_MAX: u32 = 4;

/// Names a timer of a service.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct TimerId(pub u64);

/// Numbers the starts and renewals of all timers of a service in order, from 1 on. A timer has that of its latest.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub struct Renewal(pub u64);

/// A timer, as its service lists it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Listed {
    /// The timer.
    pub id: TimerId,
    /// Its latest renewal.
    pub renewal: Renewal,
    /// How long it lasts from that renewal on.
    pub lasts: Duration,
}

/// Timers in the order of their renewals.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Page {
    /// The timers.
    pub timers: Vec<Listed>,
    /// Whether further timers follow.
    pub more: bool,
}

/// How a service encodes the operations of clocks, and their results.
pub trait Encoding: Debug + Sync {
    /// The operation that lists the timers whose latest renewal comes after this one.
    fn list(&self, after: Renewal) -> Bytes;
    /// Decodes the result of that operation.
    fn page(&self, result: &Bytes) -> Option<Page>;
    /// The operation with which a replica votes that a timer has expired since this renewal.
    fn vote(&self, id: TimerId, renewal: Renewal) -> Bytes;
    /// Whether a result says that the service has looked at a vote.
    fn is_vote(&self, result: &Bytes) -> bool;
}

/// What the driver of a clock does next.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Step {
    /// It has this operation executed, which changes nothing and need not be ordered. The answer must have everything
    /// that was executed before.
    Read(Bytes),
    /// It has these operations ordered, as one request.
    Vote(Vec<Bytes>),
    /// It waits until this time, or until there is [news](Clock::hear_of_news).
    Wait(Duration),
}

/// What one replica knows of timers. All times are read from one clock that never goes back.
#[derive(Clone, Debug)]
pub struct Clock {
    encoding: &'static dyn Encoding,
    /// The newest renewal of all timers that it knows.
    known: Renewal,
    schedule: Schedule,
    hold: Hold,
    phase: Phase,
    /// When it reads next.
    read_at: Duration,
    /// Timers that were due at this time were held back for long enough before the latest read.
    cleared: Duration,
    /// When it last had an answer.
    heard_at: Option<Duration>,
    /// Whether there was an outage for which the timers have not had their grace yet.
    owes_grace: bool,
    /// The end of that grace, for the timers on pages that are read after it was given. Zero after the last page.
    grace_ends: Duration,
    /// Pages that it has read since it was last informed.
    pages: u32,
    /// Whether there was news since the last complete read. The news may be of a batch that was not committed yet.
    has_news: bool,
}

/// What a clock has done last.
#[derive(Clone, Debug, Default)]
enum Phase {
    /// Nothing that counts for its next step.
    #[default]
    Idle,
    /// It has asked for new renewals.
    Reading,
    /// It has just learned of all renewals, or of as many as it reads in a row.
    Informed,
    /// Its votes were just counted.
    Voted,
    /// It has asked which of the timers that it knows still exist.
    Sweeping,
    /// It has voted on these timers.
    Voting(Vec<TimerId>),
}

impl Clock {
    /// A clock that knows no timer yet.
    pub fn new(encoding: &'static dyn Encoding) -> Self {
        Self {
            encoding,
            known: Renewal::default(),
            schedule: Schedule::default(),
            hold: Hold::default(),
            phase: Phase::Idle,
            read_at: Duration::ZERO,
            cleared: Duration::ZERO,
            heard_at: None,
            owes_grace: false,
            grace_ends: Duration::ZERO,
            pages: 0,
            has_news: false,
        }
    }

    /// What to do at `now`. `waiting` are the requests that wait at its replica, at that time or later. A read or vote
    /// is followed by [`Clock::hear`].
    pub fn next(&mut self, waiting: &BTreeSet<RequestKey>, now: Duration) -> Step {
        // A timer is no longer held back. Its vote needs a read that begins after that, so one is due at once.
        if self.hold.look(&self.schedule, waiting, now) {
            self.read_at = now;
        }
        let phase = mem::take(&mut self.phase);
        if let Phase::Informed = phase {
            let expired = self.schedule.expired(self.cleared, VOTES_MAX);
            if !expired.is_empty() {
                self.phase = Phase::Voting(expired.iter().map(|(id, _)| *id).collect());
                let vote = |(id, renewal)| self.encoding.vote(id, renewal);
                return Step::Vote(expired.into_iter().map(vote).collect());
            }
        }
        if let Phase::Informed | Phase::Voted = phase
            && let Some(after) = self.schedule.sweep(self.known)
        {
            self.phase = Phase::Sweeping;
            return Step::Read(self.encoding.list(after));
        }
        if self.read_at <= now {
            self.phase = Phase::Reading;
            // This is fixed before the read. A timer that is cleared later may have a renewal that the read does not
            // show.
            self.cleared = self.hold.cleared_until();
            return Step::Read(self.encoding.list(self.known));
        }
        Step::Wait(self.hold.next_look(&self.schedule, now).map_or(self.read_at, |look| look.min(self.read_at)))
    }

    /// Takes the results of the last read or vote, which came at `now`; none if it has failed. Returns `None` if they
    /// do not answer it. What has failed is tried again.
    pub fn hear(&mut self, results: &[Bytes], now: Duration) -> Option<()> {
        let is_outage = |heard_at| !self.schedule.is_empty() && now.saturating_sub(heard_at) > OUTAGE;
        self.owes_grace |= self.heard_at.is_none_or(is_outage);
        let is_vote = |result| self.encoding.is_vote(result);
        let page = results.first().and_then(|result| self.encoding.page(result));
        match (mem::take(&mut self.phase), page) {
            (Phase::Reading, Some(Page { timers, more })) => {
                for timer in &timers {
                    self.learn(timer, now);
                }
                self.pages += 1;
                if !more || self.pages == PAGES_MAX {
                    self.on_informed(now, more);
                }
            }
            (Phase::Sweeping, Some(Page { timers, more })) => {
                self.schedule.mark(&timers);
                if !more {
                    self.schedule.end_sweep();
                }
            }
            (Phase::Voting(ids), _) if ids.len() == results.len() && results.iter().all(is_vote) => {
                for id in ids {
                    // This replica has voted, whether the timer has fired or not. If it was renewed, a later read
                    // brings it back.
                    self.schedule.remove(id);
                }
                self.phase = Phase::Voted;
                self.read_at = now;
            }
            (Phase::Idle | Phase::Reading | Phase::Informed | Phase::Voted | Phase::Sweeping | Phase::Voting(_), _) => {
                self.read_at = now.saturating_add(PAUSE);
                return None;
            }
        }
        self.heard_at = Some(now);
        Some(())
    }

    /// Its replica has executed an operation that sets or renews a timer. Returns when the clock reads next.
    pub fn hear_of_news(&mut self) -> Duration {
        self.has_news = true;
        self.read_at = self.heard_at.map_or(self.read_at, |heard_at| self.read_at.min(heard_at.saturating_add(PAUSE)));
        self.read_at
    }

    /// How much of its time a timer has left at `now`, since this renewal or a later one. `None` if this clock has not
    /// begun to measure that.
    pub fn time_left(&self, id: TimerId, renewal: Renewal, now: Duration) -> Option<Duration> {
        match self.schedule.due(id, renewal) {
            Some(due) => Some(due.saturating_sub(now)),
            None => (renewal <= self.known).then_some(Duration::ZERO),
        }
    }

    fn learn(&mut self, timer: &Listed, now: Duration) {
        self.schedule.insert(timer.id, timer.renewal, now.saturating_add(timer.lasts).max(self.grace_ends));
        self.known = self.known.max(timer.renewal);
    }

    fn on_informed(&mut self, now: Duration, more: bool) {
        if mem::take(&mut self.owes_grace) {
            self.grace_ends = now.saturating_add(GRACE);
            self.schedule.postpone(self.grace_ends);
        }
        self.phase = Phase::Informed;
        self.pages = 0;
        if more {
            return;
        }
        self.grace_ends = Duration::ZERO;
        let is_idle = !mem::take(&mut self.has_news) && self.schedule.is_empty();
        self.read_at = now.saturating_add(if is_idle { ROUND } else { TICK });
    }
}

#[cfg(test)]
mod tests;
