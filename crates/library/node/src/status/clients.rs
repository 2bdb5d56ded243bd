//! Shows in the metrics what the state says of clients: their budgets, their suspensions, and the disk that they may
//! still fill. It also counts the proposals that wait for a vote.

use crate::disk_plan::growth_left_bytes;
use std::cmp::Reverse;
use std::time::{Duration, Instant, UNIX_EPOCH};
use synod_kernel::descriptor::Cluster;
use synod_net::metrics::{BudgetLabel, Metrics};
use synod_state::{Service, StateMachine};

/// The maximum number of clients whose budgets have time series. Those under the most pressure come first.
const SHOWN_MAX: usize = 100;
/// The pause between two looks at the state, at least.
const PAUSE_MIN: Duration = Duration::from_secs(1);
/// A pause is this many times as long as the look before it, so that thousands of clients do not slow the executor
/// down.
const PAUSE_PER_LOOK: u32 = 200;

/// Looks at the state from time to time. Forecasts change with the time, so it does so in an idle cluster, too.
#[derive(Default)]
pub(crate) struct ClientMetrics {
    quota_bytes: Option<u64>,
    /// When to look next. None without joint governance, where there is nothing to show.
    due: Option<Instant>,
    /// The time series that exist.
    shown: Vec<BudgetLabel>,
}

impl ClientMetrics {
    /// Creates the metrics for a cluster whose service has this quota.
    pub(crate) fn new(cluster: &Cluster, quota_bytes: Option<u64>) -> Self {
        Self { quota_bytes, due: cluster.contents().is_joint().then(Instant::now), shown: Vec::new() }
    }

    /// The time until the next look at the state is due. None if none ever will be.
    pub(crate) fn idle_for(&self) -> Option<Duration> {
        self.due.map(|due| due.saturating_duration_since(Instant::now()))
    }

    /// Looks at the state of a service, if that is due.
    pub(crate) fn look<M: StateMachine>(&mut self, service: &Service<M>, metrics: &Metrics) {
        let Some(begun) = self.due.and_then(|due| Some(Instant::now()).filter(|now| *now >= due)) else { return };
        let now_ms = UNIX_EPOCH.elapsed().unwrap_or_default().as_millis().try_into().unwrap_or(u64::MAX);
        let mut usages = service.usages(now_ms);
        let gauge = |number: u64| i64::try_from(number).unwrap_or(i64::MAX);
        metrics.suspended_clients.set(gauge(service.system_tables().suspended().len() as u64));
        metrics.waiting_proposals.set(gauge(service.system_tables().proposals().count() as u64));
        if !usages.is_empty() {
            metrics.disk_growth_bytes.set(gauge(growth_left_bytes(&usages, self.quota_bytes)));
        }
        usages.retain(|usage| usage.writes || usage.history.used_bytes > 0);
        usages.sort_by_key(|usage| Reverse((usage.pressure(), usage.live.percent().max(usage.history.percent()))));
        let mut shown = Vec::new();
        for usage in usages.iter().take(SHOWN_MAX) {
            // A service without a quota charges no live bytes.
            let budgets = usage.budgets().into_iter().filter(|(kind, _)| *kind != "live" || self.quota_bytes.is_some());
            for (kind, budget) in budgets {
                let label = BudgetLabel::new(&usage.client.name, kind);
                // Of two clients with one name, the fuller one keeps the series.
                if !shown.contains(&label) {
                    metrics.budget_bytes.get_or_create(&label).set(gauge(budget.budget_bytes));
                    metrics.budget_used_bytes.get_or_create(&label).set(gauge(budget.used_bytes));
                    let seconds = budget.full_in_seconds.map_or(f64::INFINITY, |seconds| seconds as f64);
                    metrics.budget_full_in_seconds.get_or_create(&label).set(seconds);
                    shown.push(label);
                }
            }
        }
        for obsolete in self.shown.iter().filter(|label| !shown.contains(label)) {
            metrics.budget_bytes.remove(obsolete);
            metrics.budget_used_bytes.remove(obsolete);
            metrics.budget_full_in_seconds.remove(obsolete);
        }
        self.shown = shown;
        // The pause grows with the time that a look takes, which is lost to the service.
        self.due = Some(Instant::now() + PAUSE_MIN.max(PAUSE_PER_LOOK * begun.elapsed()));
    }
}
