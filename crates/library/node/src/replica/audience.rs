//! Limits for how long a protocol puts a decision off while clients read or watch.
//!
//! A decision that is put off costs less, because more batches share its votes. But watches and stale reads see only
//! what is decided, and a read may reach the primary just before a write and the backups just after it.

use super::notifier::Notifier;
use super::queries::Queries;
use std::sync::Arc;
use std::time::Duration;
use tokio::time::Instant;

/// For how long a decision may be put off then.
const PUT_OFF_MAX: Duration = Duration::from_millis(10);
/// For so long after a query, another one is expected.
const QUERIES_APART: Duration = Duration::from_millis(100);

/// Who may be waiting for decisions, and when the present one is due for them.
pub(super) struct Audience {
    queries: Arc<Queries>,
    notifier: Arc<Notifier>,
    due: Option<Instant>,
}

impl Audience {
    pub(super) fn new(queries: Arc<Queries>, notifier: Arc<Notifier>) -> Self {
        Self { queries, notifier, due: None }
    }

    /// When the protocol has to be hurried, given whether it puts a decision off now.
    pub(super) fn due(&mut self, is_put_off: bool) -> Option<Instant> {
        let is_present = || self.notifier.is_followed() || self.queries.idle_for() < QUERIES_APART;
        let due = self.due.or_else(|| (is_put_off && is_present()).then(|| Instant::now() + PUT_OFF_MAX));
        self.due = due.filter(|_| is_put_off);
        self.due
    }

    /// Whether that time has come. It comes once for each decision.
    pub(super) fn take_due(&mut self, now: Instant) -> bool {
        self.due.take_if(|due| *due <= now).is_some()
    }
}
