//! Limits for how long a protocol puts a decision off while clients read or watch.
//!
//! A decision that is put off costs less, because more batches share its votes. But watches and stale reads see only
//! what is decided, and a read may reach the primary just before a write and the backups just after it.
//!
//! The time counts from the decision before. So a write after a pause is decided at once, and writes in quick
//! succession still share their votes.

use super::notifier::Notifier;
use super::queries::Queries;
use std::sync::Arc;
use std::time::Duration;
use tokio::time::Instant;

/// How long after the last decision the next decision may be put off while somebody may be waiting for it.
const PUT_OFF_MAX: Duration = Duration::from_millis(10);
/// How long after a query another query is expected.
const QUERIES_APART: Duration = Duration::from_millis(100);

/// Who may be waiting for decisions, and when the present one is due for them.
pub(super) struct Audience {
    queries: Arc<Queries>,
    notifier: Arc<Notifier>,
    schedule: Schedule,
}

/// When the decision that is put off is due, and when the last one stopped being put off.
#[derive(Default)]
struct Schedule {
    due: Option<Instant>,
    last: Option<Instant>,
}

impl Schedule {
    /// Somebody waits for a decision that is put off.
    fn begin(&mut self, now: Instant) {
        self.due = Some(self.last.map_or(now, |last| now.max(last + PUT_OFF_MAX)));
    }

    /// Notes that the decision that was put off is under way.
    fn end(&mut self, now: Instant) {
        *self = Self { due: None, last: Some(now) };
    }
}

impl Audience {
    pub(super) fn new(queries: Arc<Queries>, notifier: Arc<Notifier>) -> Self {
        Self { queries, notifier, schedule: Schedule::default() }
    }

    /// When the protocol has to be hurried, given whether it puts a decision off now.
    pub(super) fn due(&mut self, is_put_off: bool) -> Option<Instant> {
        let is_present = || self.notifier.is_followed() || self.queries.idle_for() < QUERIES_APART;
        match self.schedule.due {
            None if is_put_off && is_present() => self.schedule.begin(Instant::now()),
            Some(_) if !is_put_off => self.schedule.end(Instant::now()),
            None | Some(_) => {}
        }
        self.schedule.due
    }

    /// Whether the time has come to hurry the protocol. It comes once for each decision.
    pub(super) fn take_due(&mut self, now: Instant) -> bool {
        let is_due = self.schedule.due.is_some_and(|due| due <= now);
        if is_due {
            self.schedule.end(now);
        }
        is_due
    }
}

#[cfg(test)]
mod tests;
