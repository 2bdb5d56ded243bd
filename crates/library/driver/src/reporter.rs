//! Decides when a replica reports the time, and what it says. Ballots expire by these reports. Under a retention they
//! also seal the records of the audit log, let seals expire, and keep an undo going. Ballots expire by the wall clock,
//! because downtime must not prolong a vote. Under an edition, the retention passes by the monotonic clock alone.
//!
//! The replicated state says what is due, so a restart forgets nothing. A replica that has nothing to report only
//! reads, and without a retention it does not even read.
//!
//! This module reads no clock and does no I/O. Its caller carries out each [`Step`] with the replica's own client, as
//! it does for the [`Clock`](synod_state::clock::Clock) of a service's timers.

mod legacy;

use alloc::vec::Vec;
use bytes::Bytes;
use core::mem;
use core::time::Duration;
use synod_governance::audit::{AuditAnswer, AuditIntervals, AuditQuestion, Sighting, Status, TickReport, Timing};
use synod_governance::{SystemAnswer, SystemOperation};
use synod_kernel::descriptor::{Cluster, Retention};
use synod_kernel::rulebook::{Rulebook, Steps};
use synod_kernel::{Digest, Epoch};
use synod_state::clock::Step;

/// The longest wait. The wall clock may have been set meanwhile.
const WAIT_MAX: Duration = Duration::from_secs(60);
/// The pause after a report on ballots, so that an operator's short-lived ballots cannot keep the replicas busy.
const BALLOT_PAUSE: Duration = Duration::from_secs(1);
/// The pause after a read that has not shown a tick which this replica has executed, perhaps only speculatively.
const TICK_PAUSE: Duration = Duration::from_millis(50);

/// Between two steps of an undo or an expiry, a replica pauses so many times as long as its last report has taken, for
/// each replica of the cluster. All steps together then take less than a quarter of the time.
const STEP_PAUSE_FACTOR: u32 = 4;
/// The longest such pause, for each replica of the cluster. That is many times as long as a step takes. A report that
/// takes much longer than a step has spent its time on the network, while no write had to wait.
const STEP_PAUSE_MAX: Duration = Duration::from_millis(25);

/// What the two clocks of a replica show at one moment.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Time {
    /// The monotonic clock, which measures all pauses.
    pub elapsed: Duration,
    /// The wall clock, in milliseconds since 1970.
    pub date_ms: u64,
}

/// What a replica's own state says about its reports.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Due {
    /// When the replica has to report that a ballot has expired, in milliseconds since 1970.
    pub expiry_ms: Option<u64>,
    /// The current tick of the cluster's clock. Time counts only from when a read has confirmed that tick.
    pub tick: u64,
}

/// Reports the time for one replica, while the protocol of one epoch runs.
#[derive(Clone, Debug)]
pub struct Reporter {
    retention: Option<Retention>,
    /// The number of replicas, each of which reports.
    replicas: u16,
    steps: Steps,
    /// The epoch, if it has an edition and so a clock of its own.
    clocked_epoch: Option<Epoch>,
    /// The tick that the last read has shown, and when a read has first shown it.
    seen_tick: Option<(u64, Duration)>,
    /// The tick of the last [`Due`].
    executed_tick: u64,
    phase: Phase,
    /// The earliest time of the next report on ballots, by the monotonic clock.
    ballots_at: Duration,
    /// The time of the next read of the audit log, by the monotonic clock.
    read_at: Duration,
    /// The end of the pause after the last step of an undo or an expiry, by the monotonic clock.
    paused_until: Duration,
    /// How many records there were at this replica's report for the last such step, and when that was sent.
    last_step: Option<(u64, Duration)>,
}

/// What a reporter has done last.
#[derive(Clone, Debug, Default)]
enum Phase {
    /// Nothing that counts for its next step.
    #[default]
    Idle,
    /// The reporter has asked where the audit log stands.
    Reading,
    /// The reporter has just learned that the audit log needs a report.
    Informed(Seen),
    /// The reporter has sent a report on the audit log at this time.
    ReportingLog(Seen, Duration),
    /// The reporter has reported that a ballot has expired.
    ReportingBallots,
}

/// What a reporter has read of the audit log.
#[derive(Clone, Copy, Debug)]
struct Seen {
    records: u64,
    /// Whether an undo or a removal of records waits for further reports.
    is_busy: bool,
}

impl Reporter {
    /// A reporter for the epoch of this descriptor.
    pub fn new(cluster: &Cluster) -> Self {
        let clocked_epoch = cluster.contents().edition().map(|_| cluster.epoch());
        Self {
            replicas: cluster.scope().membership.size(),
            steps: Rulebook::of(cluster.contents()).steps,
            ..Self::with(cluster.contents().retention(), clocked_epoch)
        }
    }

    fn with(retention: Option<Retention>, clocked_epoch: Option<Epoch>) -> Self {
        Self {
            retention,
            replicas: 1,
            steps: Steps::Legacy,
            clocked_epoch,
            seen_tick: None,
            executed_tick: 0,
            phase: Phase::Idle,
            ballots_at: Duration::ZERO,
            read_at: Duration::ZERO,
            paused_until: Duration::ZERO,
            last_step: None,
        }
    }

    /// What to do at `now`. `due` is that of the [`Situation`](crate::Situation), and a wait ends early when it
    /// changes. A read or a report is followed by [`Reporter::hear`].
    pub fn next(&mut self, now: Time, due: Due) -> Step {
        // The time is taken after the read, so the records existed when the clock showed it.
        if let Phase::Informed(seen) = mem::take(&mut self.phase) {
            self.phase = Phase::ReportingLog(seen, now.elapsed);
            return report(&self.report_on_log(seen.records, now));
        }
        // The time between the end of a tick and this read counts for no tick.
        let has_ticked = self.executed_tick != due.tick;
        self.executed_tick = due.tick;
        if has_ticked && self.has_unseen_tick() {
            self.read_at = now.elapsed;
        }
        let left = due.expiry_ms.map(|expiry_ms| Duration::from_millis(expiry_ms.saturating_sub(now.date_ms)));
        let ballots_at = left.map(|left| now.elapsed.saturating_add(left).max(self.ballots_at));
        if ballots_at.is_some_and(|at| at <= now.elapsed) {
            self.phase = Phase::ReportingBallots;
            return report(&SystemOperation::Expire { now_ms: now.date_ms });
        }
        let read_at = self.retention.map(|_| self.read_at);
        if read_at.is_some_and(|at| at <= now.elapsed) {
            self.phase = Phase::Reading;
            let question = match self.clocked_epoch {
                Some(_) => AuditQuestion::Timed { seal: 0, after: Digest::ZERO, sighting: Sighting::default() },
                None => AuditQuestion::Status { seal: 0, after: Digest::ZERO },
            };
            return Step::Read(SystemOperation::Audit(question).encoded());
        }
        Step::Wait(ballots_at.into_iter().chain(read_at).fold(now.elapsed.saturating_add(WAIT_MAX), Duration::min))
    }

    /// Takes the results of the last read or report, which came at `now`; none if it has failed. What has failed is
    /// still due after the next pause.
    pub fn hear(&mut self, results: &[Bytes], now: Time) {
        match (mem::take(&mut self.phase), self.retention) {
            (Phase::Reading, Some(retention)) => {
                self.read_at = now.elapsed.saturating_add(AuditIntervals::of(retention).pause);
                let due = match results.first().and_then(SystemAnswer::parse) {
                    Some(SystemAnswer::Audit(AuditAnswer::Status(status))) => {
                        needs_date(&status, retention, now).then_some(status)
                    }
                    Some(SystemAnswer::Audit(AuditAnswer::Timed(status, timing))) => {
                        self.see_tick(&status, &timing, AuditIntervals::of(retention), now.elapsed).then_some(status)
                    }
                    Some(_) | None => None,
                };
                if now.elapsed < self.paused_until {
                    // A new tick is read at once, but a report would have the next step carried out too early.
                    self.read_at = self.read_at.min(self.paused_until);
                } else if let Some(status) = due {
                    self.phase = Phase::Informed(Seen { records: status.records, is_busy: status.is_busy });
                }
            }
            (Phase::ReportingLog(seen, sent_at), Some(retention)) if seen.is_busy && !results.is_empty() => {
                // Each report has a step carried out, during which all writes wait.
                let taken = now.elapsed.saturating_sub(sent_at);
                let pause = taken.saturating_mul(STEP_PAUSE_FACTOR * u32::from(self.replicas));
                let pause_max = match self.steps {
                    Steps::Small => STEP_PAUSE_MAX * u32::from(self.replicas),
                    Steps::Legacy => legacy::longest_pause(retention, self.last_step, (seen.records, sent_at)),
                };
                self.last_step = Some((seen.records, sent_at));
                self.paused_until = now.elapsed.saturating_add(pause.min(pause_max));
                self.read_at = self.paused_until;
            }
            // All replicas keep to the moments at which they have seen the tick, so that their reports come together.
            (Phase::ReportingLog(..), _) if self.clocked_epoch.is_some() => {}
            (Phase::ReportingLog(..), Some(retention)) => {
                self.read_at = now.elapsed.saturating_add(AuditIntervals::of(retention).pause)
            }
            (Phase::ReportingBallots, _) => self.ballots_at = now.elapsed.saturating_add(BALLOT_PAUSE),
            (Phase::Idle | Phase::Informed(_) | Phase::Reading | Phase::ReportingLog(..), _) => {}
        }
    }

    /// Takes note of the tick that a read has shown at `now`, and returns whether the log needs a report.
    fn see_tick(&mut self, status: &Status, timing: &Timing, intervals: AuditIntervals, now: Duration) -> bool {
        // A tick counts from the first read that has shown it. Otherwise every read would set its time back to zero.
        let since = self.seen_tick.filter(|(tick, _)| *tick == timing.tick).map_or(now, |(_, since)| since);
        self.seen_tick = Some((timing.tick, since));
        if self.has_unseen_tick() {
            self.read_at = now.saturating_add(TICK_PAUSE);
        }
        let needs_date = timing.dated < status.records || timing.is_seal_wanted;
        let length = if needs_date { intervals.pause } else { intervals.idle_tick.max(intervals.pause) };
        status.is_busy || status.expired < status.records && now.saturating_sub(since) >= length
    }

    fn has_unseen_tick(&self) -> bool {
        self.seen_tick.is_none_or(|(seen, _)| seen < self.executed_tick)
    }

    fn report_on_log(&self, records: u64, now: Time) -> SystemOperation {
        let Some((epoch, (tick, since))) = self.clocked_epoch.zip(self.seen_tick) else {
            return SystemOperation::Report { records, now_ms: now.date_ms };
        };
        let elapsed_ms = now.elapsed.saturating_sub(since).as_millis().try_into().unwrap_or(u64::MAX);
        SystemOperation::Tick(TickReport { epoch, tick, elapsed_ms, records, date_ms: now.date_ms })
    }
}

/// Whether a log without an edition has work in progress, a seal whose time has passed, or records without a seal.
fn needs_date(status: &Status, retention: Retention, now: Time) -> bool {
    status.is_busy
        || status.oldest.is_some_and(|seal| seal.expiry_ms(retention) <= now.date_ms)
        || status.sealed() < status.records
}

fn report(operation: &SystemOperation) -> Step {
    Step::Vote(Vec::from([operation.encoded()]))
}

#[cfg(test)]
mod tests;
