//! The gateway's metrics, under the names that etcd's dashboards and alerts read.
//!
//! Those about disks are missing, because a gateway has none. Replicas have their own metrics.

mod calls;
mod replicas;

pub(crate) use calls::Counted;
pub(crate) use replicas::Probes;

use crate::ETCD_VERSION;
use crate::condition::Condition;
use crate::gateway::Gateway;
use crate::obstacles::Obstacle;
use calls::Calls;
use hyper::StatusCode;
use prometheus_client::encoding::text;
use prometheus_client::metrics::counter::Counter;
use prometheus_client::metrics::family::Family;
use prometheus_client::metrics::gauge::{ConstGauge, Gauge};
use prometheus_client::metrics::histogram::{Histogram, exponential_buckets};
use prometheus_client::registry::Registry;
use std::collections::BTreeSet;
use std::sync::Arc;
use synod_etcd::Revision;
use synod_net::http::{register_process, register_refusals};

type Label = (&'static str, &'static str);

/// What the gateway counts.
#[derive(Default)]
pub(crate) struct Metrics {
    pub(crate) calls: Arc<Calls>,
    pending: Gauge,
    executed: Counter,
    failed: Counter,
    /// Gauges, because the library would give the names of counters a suffix that etcd's do not have.
    healthy: Gauge,
    unhealthy: Gauge,
    last_checks: Family<[Label; 2], Gauge>,
    checks: Family<[Label; 3], Counter>,
}

/// A write that waits for the replicas. As in etcd, it counts as failed unless their answer is seen.
pub(crate) struct Proposal<'a> {
    metrics: &'a Metrics,
    outcome: &'a Counter,
}

impl Metrics {
    pub(crate) fn propose(&self) -> Proposal<'_> {
        self.pending.inc();
        Proposal { metrics: self, outcome: &self.failed }
    }

    /// Counts an answer of `/health`.
    pub(crate) fn count_health(&self, code: StatusCode) {
        if code.is_success() { &self.healthy } else { &self.unhealthy }.inc();
    }

    /// Counts a check of `/livez` or `/readyz`.
    pub(crate) fn count_check(&self, check @ [kind, name]: [Label; 2], outcome: &Result<(), String>) {
        self.last_checks.get_or_create(&check).set(outcome.is_ok().into());
        self.checks.get_or_create(&[kind, name, ("status", if outcome.is_ok() { "success" } else { "error" })]).inc();
    }

    fn register(&self, registry: &mut Registry) {
        self.calls.register(registry);
        let server = registry.sub_registry_with_prefix("etcd_server");
        server.register("proposals_pending", "Writes of this gateway that wait for the replicas", self.pending.clone());
        for name in ["proposals_committed", "proposals_applied"] {
            server.register(name, "Writes of this gateway that the replicas have answered", self.executed.clone());
        }
        server.register("proposals_failed", "Writes of this gateway that got no answer", self.failed.clone());
        server.register("health_success", "Good answers of /health so far", self.healthy.clone());
        server.register("health_failures", "Bad answers of /health so far", self.unhealthy.clone());
        server.register("healthcheck", "Whether a check has passed the last time", self.last_checks.clone());
        server.register("healthchecks", "Checks of /livez and /readyz", self.checks.clone());
        let version = server.sub_registry_with_label(("server_version".into(), ETCD_VERSION.into()));
        version.register("version", "The release of etcd that the gateway behaves like", ConstGauge::new(1));
    }
}

impl Proposal<'_> {
    pub(crate) fn executed(mut self) {
        self.outcome = &self.metrics.executed;
    }
}

impl Drop for Proposal<'_> {
    fn drop(&mut self) {
        self.metrics.pending.dec();
        self.outcome.inc();
    }
}

/// All metrics, in Prometheus' text format.
pub(crate) async fn page(gateway: &Gateway) -> String {
    let condition = gateway.glance().await;
    let mut registry = Registry::default();
    gateway.metrics.register(&mut registry);
    for part in &gateway.backend.metrics {
        part.register_metrics(&mut registry);
    }
    register_process(&mut registry);
    register_refusals(&mut registry, refusals(gateway, condition.as_ref()));
    let mut gauge = |name: &str, help: &str, value: u64| registry.register(name, help, ConstGauge::new(value));
    let has_quorum = gateway.backend.health.has_quorum().into();
    let is_leader = has_quorum * u64::from(gateway.members.leader() == gateway.members.own.id);
    gauge("etcd_server_has_leader", "Whether enough replicas take part to order a write", has_quorum);
    gauge("etcd_server_is_leader", "Whether this gateway is the member that counts as the leader", is_leader);
    gauge(
        "synod_gateway_behind",
        "Whether the cluster has lost acknowledged writes",
        gateway.backend.health.is_behind().into(),
    );
    for name in ["synod_gateway_watches", "etcd_debugging_mvcc_watcher_total"] {
        gauge(name, "Watches of all clients", gateway.feed.watches() as u64);
    }
    if let Some(store) = condition {
        let number = |revision: Revision| u64::try_from(revision.get()).unwrap_or_default();
        gauge("etcd_debugging_mvcc_current_revision", "The revision of the store", number(store.revision));
        gauge("etcd_debugging_mvcc_compact_revision", "The last compaction", number(store.compact_revision));
        let space = store.space_in_force();
        for name in ["etcd_mvcc_db_total_size_in_bytes", "etcd_mvcc_db_total_size_in_use_in_bytes"] {
            gauge(name, "Bytes that count towards `etcd_server_quota_backend_bytes`", space.used_bytes());
        }
        let help = "The store's quota or the live budget of the gateway's key, whichever has less room left";
        gauge("etcd_server_quota_backend_bytes", help, space.quota_bytes);
        gauge("synod_gateway_store_bytes", "Bytes that the store takes", store.store.used_bytes());
        gauge("synod_gateway_store_quota_bytes", "Bytes that the store may take", store.store.quota_bytes);
        if let Some(usage) = &store.obstacles.usage {
            let may_write = usage.writes && !gateway.last_condition.was_suspended();
            gauge("synod_gateway_may_write", "Whether the gateway's key has the right to write", may_write.into());
        }
    }
    let mut page = String::new();
    text::encode(&mut page, &registry).expect("writing to a string succeeds");
    as_prometheus_text(&page)
}

/// Turns the OpenMetrics that the library writes into Prometheus' text format 0.0.4, which etcd serves. In that format
/// the lines HELP and TYPE name a counter as its samples do, and there are no lines UNIT and EOF.
fn as_prometheus_text(open_metrics: &str) -> String {
    let counters: BTreeSet<&str> =
        open_metrics.lines().filter_map(|line| line.strip_prefix("# TYPE ")?.strip_suffix(" counter")).collect();
    let mut page = String::with_capacity(open_metrics.len());
    for line in open_metrics.lines() {
        let mut words = line.splitn(4, ' ');
        match [(); 4].map(|()| words.next().unwrap_or_default()) {
            ["#", "UNIT" | "EOF", ..] => {}
            ["#", keyword, name, rest] if counters.contains(name) => {
                page += &format!("# {keyword} {name}_total {rest}\n");
            }
            _ => page.extend([line, "\n"]),
        }
    }
    page
}

/// Why the store refuses the gateway's writes, as far as the gateway has heard.
fn refusals(gateway: &Gateway, condition: Option<&Condition>) -> Vec<(&'static str, bool)> {
    let is_present = |obstacle| condition.is_some_and(|condition| condition.obstacles.contains(obstacle));
    let obstacles = Obstacle::ALL.map(|obstacle| (obstacle.label(), is_present(obstacle)));
    let of_key =
        [("key", gateway.backend.health.is_shut_out()), ("suspension", gateway.last_condition.was_suspended())];
    obstacles.into_iter().chain(of_key).collect()
}

fn buckets() -> Histogram {
    Histogram::new(exponential_buckets(0.001, 2.0, 14))
}
