//! Decides when a replica reports the time, and what it says. Ballots expire by these reports. Under a retention they
//! also seal the records of the audit log, let seals expire, and keep an undo going.
//!
//! The replicated state says what is due, so a restart forgets nothing. A replica that has nothing to report only
//! reads, and without a retention it does not even read.
//!
//! This module reads no clock and does no I/O. Its caller carries out each [`Step`] with the replica's own client, as
//! it does for the [`Clock`](synod_state::clock::Clock) of a service's timers.

use alloc::vec::Vec;
use bytes::Bytes;
use core::mem;
use core::time::Duration;
use synod_governance::audit::{AuditAnswer, AuditQuestion, Status};
use synod_governance::{SystemAnswer, SystemOperation};
use synod_kernel::Digest;
use synod_kernel::descriptor::Retention;
use synod_state::clock::Step;

/// The longest wait. The wall clock may have been set meanwhile.
const WAIT_MAX: Duration = Duration::from_secs(60);
/// The pause after a report on ballots, so that an operator's short-lived ballots cannot keep the replicas busy.
const BALLOT_PAUSE: Duration = Duration::from_secs(1);
/// The pause between two reads of the audit log, at most.
const LOG_PAUSE_MAX: Duration = Duration::from_secs(5);
/// A short retention has shorter pauses, so that at least this many of them fit into it.
const PAUSES_OF_RETENTION: u32 = 4;

/// What the two clocks of a replica show at one moment.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Time {
    /// The monotonic clock, which measures all pauses.
    pub elapsed: Duration,
    /// The wall clock, in milliseconds since 1970.
    pub date_ms: u64,
}

/// Reports the time for one replica, while the protocol of one epoch runs.
#[derive(Clone, Debug)]
pub struct Reporter {
    retention: Option<Retention>,
    phase: Phase,
    /// The earliest time of the next report on ballots, by the monotonic clock.
    ballots_at: Duration,
    /// The time of the next read of the audit log, by the monotonic clock.
    read_at: Duration,
}

/// What a reporter has done last.
#[derive(Clone, Debug, Default)]
enum Phase {
    /// Nothing that counts for its next step.
    #[default]
    Idle,
    /// It has asked where the audit log stands.
    Reading,
    /// It has just learned that the audit log needs a report.
    Informed(Seen),
    /// It has sent that report.
    ReportingLog(Seen),
    /// It has reported that a ballot has expired.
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
    /// A reporter for an epoch with this retention.
    pub fn new(retention: Option<Retention>) -> Self {
        Self { retention, phase: Phase::Idle, ballots_at: Duration::ZERO, read_at: Duration::ZERO }
    }

    /// What to do at `now`. `next_expiry_ms` is that of the [`Situation`](crate::Situation), and a wait ends early when
    /// it changes. A read or a report is followed by [`Reporter::hear`].
    pub fn next(&mut self, now: Time, next_expiry_ms: Option<u64>) -> Step {
        // The time is taken after the read, so the records existed when the clock showed it.
        if let Phase::Informed(seen) = mem::take(&mut self.phase) {
            self.phase = Phase::ReportingLog(seen);
            return report(&SystemOperation::Report { records: seen.records, now_ms: now.date_ms });
        }
        let left = next_expiry_ms.map(|expiry_ms| Duration::from_millis(expiry_ms.saturating_sub(now.date_ms)));
        let ballots_at = left.map(|left| now.elapsed.saturating_add(left).max(self.ballots_at));
        if ballots_at.is_some_and(|at| at <= now.elapsed) {
            self.phase = Phase::ReportingBallots;
            return report(&SystemOperation::Expire { now_ms: now.date_ms });
        }
        let read_at = self.retention.map(|_| self.read_at);
        if read_at.is_some_and(|at| at <= now.elapsed) {
            self.phase = Phase::Reading;
            return Step::Read(
                SystemOperation::Audit(AuditQuestion::Status { seal: 0, after: Digest::ZERO }).encoded(),
            );
        }
        Step::Wait(ballots_at.into_iter().chain(read_at).fold(now.elapsed.saturating_add(WAIT_MAX), Duration::min))
    }

    /// Takes the results of the last read or report, which came at `now`; none if it has failed. What has failed is
    /// still due after the next pause.
    pub fn hear(&mut self, results: &[Bytes], now: Time) {
        match mem::take(&mut self.phase) {
            Phase::Reading => {
                self.read_at = now.elapsed.saturating_add(self.log_pause());
                if let Some(status) = results.first().and_then(status).filter(|it| self.needs_report(it, now)) {
                    self.phase = Phase::Informed(Seen { records: status.records, is_busy: status.is_busy });
                }
            }
            Phase::ReportingLog(seen) if seen.is_busy && !results.is_empty() => self.read_at = now.elapsed,
            Phase::ReportingLog(_) => self.read_at = now.elapsed.saturating_add(self.log_pause()),
            Phase::ReportingBallots => self.ballots_at = now.elapsed.saturating_add(BALLOT_PAUSE),
            Phase::Idle | Phase::Informed(_) => {}
        }
    }

    /// Whether the log has work in progress, a seal whose time has passed, or records without a seal.
    fn needs_report(&self, status: &Status, now: Time) -> bool {
        let expiry_ms = status.oldest.zip(self.retention).map(|(seal, retention)| seal.expiry_ms(retention));
        status.is_busy
            || expiry_ms.is_some_and(|expiry_ms| expiry_ms <= now.date_ms)
            || status.sealed() < status.records
    }

    fn log_pause(&self) -> Duration {
        let share = |retention: Retention| Duration::from_secs(retention.seconds) / PAUSES_OF_RETENTION;
        self.retention.map_or(LOG_PAUSE_MAX, share).min(LOG_PAUSE_MAX)
    }
}

fn report(operation: &SystemOperation) -> Step {
    Step::Vote(Vec::from([operation.encoded()]))
}

fn status(result: &Bytes) -> Option<Status> {
    let SystemAnswer::Audit(AuditAnswer::Status(status)) = SystemAnswer::parse(result)? else { return None };
    Some(status)
}

#[cfg(test)]
mod tests;
