//! Measures for one replica how long leases last, and says when they have expired.
//!
//! The store has no clock. Each replica measures the time by its own, from when it learns of a grant or renewal, and
//! orders its vote that the lease has expired. f+1 such votes end a lease, so no faulty replica can end one early, nor
//! keep one for ever: a replica that lies about the time is one of f.
//!
//! A lease must not end because its renewal could not be executed. So a vote waits for three things:
//!
//! * for the requests that its replica had when the lease was due, which a faulty primary may hold back: `hold`;
//! * for a read of all renewals after that, which also shows that the cluster works;
//! * for some seconds after an outage, in which holders connect again. While there are leases the clock reads every
//!   second, so a longer time without an answer is an outage, be it of the cluster or of this process.
//!
//! This module reads no clock and does no I/O. Its driver calls [`LeaseClock::next`], and passes the answers in.

mod hold;
mod schedule;

use crate::answer::{Answer, LeaseStatus};
use crate::number::{LeaseId, Renewal};
use crate::operation::Operation;
use alloc::collections::BTreeSet;
use alloc::vec::Vec;
use core::mem;
use core::time::Duration;
use hold::Hold;
use schedule::Schedule;
use synod_kernel::RequestKey;

/// A lease has this much more time than was granted, because clocks deviate and a renewal may be in flight.
const MARGIN: Duration = Duration::from_secs(1);
/// From one read to the next after news or a failure, at least.
const PAUSE: Duration = Duration::from_millis(100);
/// The same at most, while there are leases.
const TICK: Duration = Duration::from_secs(1);
/// The same without leases. A replica that fetched the state has had no news of what is in it.
const ROUND: Duration = Duration::from_secs(30);
/// A longer time from one answer to the next is an outage.
const OUTAGE: Duration = Duration::from_secs(2);
/// After an outage, and after a start, no lease is due for so long.
const GRACE: Duration = Duration::from_secs(5);
/// Votes in one request, at most.
const VOTES_MAX: usize = 1000;

/// What the driver of a clock does next.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum ClockStep {
    /// It has this operation executed, which changes nothing and need not be ordered. The answer must have everything
    /// that was executed before.
    Read(Operation),
    /// It has these operations ordered, as one request.
    Vote(Vec<Operation>),
    /// It waits until this time, or until there is [news](LeaseClock::hear_of_news).
    Wait(Duration),
}

/// What one replica knows of leases. All times are read from one clock that never goes back.
#[derive(Clone, Debug, Default)]
pub struct LeaseClock {
    /// The newest renewal of all leases that it knows.
    known: Renewal,
    schedule: Schedule,
    hold: Hold,
    phase: Phase,
    /// When it reads next.
    read_at: Duration,
    /// Leases that were due at this time were held back for long enough before the latest read.
    cleared: Duration,
    /// When it last had an answer.
    heard_at: Option<Duration>,
    /// Whether there was an outage for which the leases have not had their grace yet.
    owes_grace: bool,
}

/// What a clock has done last.
#[derive(Clone, Debug, Default)]
enum Phase {
    /// Nothing that counts for its next step.
    #[default]
    Idle,
    /// It has asked for new renewals.
    Reading,
    /// It has just learned of all renewals.
    Informed,
    /// It has asked which of the leases that it knows still exist.
    Sweeping,
    /// It has voted on these leases.
    Voting(Vec<LeaseId>),
}

impl LeaseClock {
    /// What to do at `now`. `waiting` are the requests that wait at its replica, at that time or later. A read or vote
    /// is followed by [`LeaseClock::hear`].
    pub fn next(&mut self, waiting: &BTreeSet<RequestKey>, now: Duration) -> ClockStep {
        if self.hold.look(&self.schedule, waiting, now) {
            self.read_at = now;
        }
        if let Phase::Informed = mem::take(&mut self.phase) {
            let expired = self.schedule.expired(self.cleared, VOTES_MAX);
            if !expired.is_empty() {
                self.phase = Phase::Voting(expired.iter().map(|(id, _)| *id).collect());
                let vote = |(id, renewal)| Operation::LeaseExpired { id, renewal };
                return ClockStep::Vote(expired.into_iter().map(vote).collect());
            }
            if let Some(after) = self.schedule.sweep(self.known) {
                self.phase = Phase::Sweeping;
                return ClockStep::Read(Operation::Leases { after });
            }
        }
        if self.read_at <= now {
            (self.phase, self.cleared) = (Phase::Reading, self.hold.cleared_until());
            return ClockStep::Read(Operation::Leases { after: self.known });
        }
        ClockStep::Wait(self.hold.next_look(&self.schedule, now).map_or(self.read_at, |look| look.min(self.read_at)))
    }

    /// Takes the answers to the last read or vote, which came at `now`; none if it has failed. Returns `None` if they
    /// do not answer it. What has failed is tried again.
    pub fn hear(&mut self, answers: &[Answer], now: Duration) -> Option<()> {
        let is_outage = |heard_at| !self.schedule.is_empty() && now.saturating_sub(heard_at) > OUTAGE;
        self.owes_grace |= self.heard_at.is_none_or(is_outage);
        let is_vote = |answer: &Answer| matches!(answer, Answer::LeaseExpired { .. });
        match (mem::take(&mut self.phase), answers) {
            (Phase::Reading, [Answer::Leases { leases, more, .. }]) => {
                leases.iter().for_each(|lease| self.learn(lease, now));
                if !more {
                    self.on_informed(now);
                }
            }
            (Phase::Sweeping, [Answer::Leases { leases, more, .. }]) => {
                self.schedule.mark(leases);
                if !more {
                    self.schedule.end_sweep();
                }
            }
            (Phase::Voting(ids), _) if ids.len() == answers.len() && answers.iter().all(is_vote) => {
                ids.into_iter().for_each(|id| self.schedule.remove(id));
                self.read_at = now;
            }
            (Phase::Idle | Phase::Reading | Phase::Informed | Phase::Sweeping | Phase::Voting(_), _) => {
                self.read_at = now.saturating_add(PAUSE);
                return None;
            }
        }
        self.heard_at = Some(now);
        Some(())
    }

    /// Its replica has executed a grant or a renewal. Returns when the clock reads next.
    pub fn hear_of_news(&mut self) -> Duration {
        self.read_at = self.heard_at.map_or(self.read_at, |heard_at| self.read_at.min(heard_at.saturating_add(PAUSE)));
        self.read_at
    }

    /// How much of its time a lease has left at `now`, since this renewal or a later one. `None` if this clock has not
    /// begun to measure that.
    pub fn time_left(&self, id: LeaseId, renewal: Renewal, now: Duration) -> Option<Duration> {
        match self.schedule.due(id, renewal) {
            Some(due) => Some(due.saturating_sub(MARGIN).saturating_sub(now)),
            None => (renewal <= self.known).then_some(Duration::ZERO),
        }
    }

    fn learn(&mut self, lease: &LeaseStatus, now: Duration) {
        let lasts = Duration::from_secs(u64::try_from(lease.ttl.get()).unwrap_or(0)) + MARGIN;
        self.schedule.insert(lease.id, lease.renewal, now.saturating_add(lasts));
        self.known = self.known.max(lease.renewal);
    }

    fn on_informed(&mut self, now: Duration) {
        if mem::take(&mut self.owes_grace) {
            self.schedule.postpone(now.saturating_add(GRACE));
        }
        self.phase = Phase::Informed;
        self.read_at = now.saturating_add(if self.schedule.is_empty() { ROUND } else { TICK });
    }
}

#[cfg(test)]
mod tests;
