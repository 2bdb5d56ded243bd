//! The gateway's metrics, under the names that etcd's dashboards and alerts read.

mod replicas;

pub use replicas::Probes;

use crate::gateway::{GLANCE, Gateway};
use prometheus_client::encoding::{EncodeLabelSet, text};
use prometheus_client::metrics::counter::Counter;
use prometheus_client::metrics::family::Family;
use prometheus_client::metrics::gauge::ConstGauge;
use prometheus_client::metrics::histogram::{Histogram, exponential_buckets};
use prometheus_client::registry::Registry;
use std::time::Duration;
use synod_etcd::{Answer, Operation};
use tokio::time::timeout;
use tonic::Code;

/// What the calls were, and how they ended. Clones count together.
#[derive(Clone)]
pub(crate) struct Metrics {
    answered: Family<Answered, Counter>,
    seconds: Family<Method, Histogram, fn() -> Histogram>,
}

#[derive(Clone, Debug, PartialEq, Eq, Hash, EncodeLabelSet)]
struct Answered {
    grpc_service: String,
    grpc_method: String,
    grpc_type: &'static str,
    grpc_code: String,
}

#[derive(Clone, Debug, PartialEq, Eq, Hash, EncodeLabelSet)]
struct Method {
    grpc_service: String,
    grpc_method: String,
    grpc_type: &'static str,
}

impl Default for Metrics {
    fn default() -> Self {
        Self { answered: Family::default(), seconds: Family::new_with_constructor(buckets) }
    }
}

impl Metrics {
    /// Counts a call of a method that exists.
    pub(crate) fn answered(&self, path: &str, code: Code, after: Duration) {
        let (service, method) = path.trim_start_matches('/').split_once('/').unwrap_or_default();
        let (grpc_service, grpc_method, grpc_type) = (service.to_owned(), method.to_owned(), "unary");
        let label = Method { grpc_service, grpc_method, grpc_type };
        self.seconds.get_or_create(&label).observe(after.as_secs_f64());
        let Method { grpc_service, grpc_method, grpc_type } = label;
        // etcd's names of the codes are those of their variants.
        let grpc_code = if code == Code::Ok { "OK".to_owned() } else { format!("{code:?}") };
        self.answered.get_or_create(&Answered { grpc_service, grpc_method, grpc_type, grpc_code }).inc();
    }
}

/// All metrics, in Prometheus' text format.
pub(crate) async fn page(gateway: &Gateway) -> String {
    let mut registry = Registry::default();
    let Metrics { answered, seconds } = &gateway.metrics;
    registry.register("grpc_server_handled", "Calls that were answered", answered.clone());
    registry.register("grpc_server_handling_seconds", "How long calls took", seconds.clone());
    gateway.backend.probes().inspect(|probes| probes.register(&mut registry));
    let mut gauge = |name: &str, help: &str, value: u64| registry.register(name, help, ConstGauge::new(value));
    let has_quorum = gateway.backend.has_quorum();
    gauge("etcd_server_has_leader", "Whether enough replicas take part to order a write", has_quorum.into());
    gauge(
        "synod_gateway_behind",
        "Whether the cluster has lost acknowledged writes",
        gateway.backend.is_behind().into(),
    );
    gauge("synod_gateway_watches", "Watches of all clients", gateway.feed.watches() as u64);
    if has_quorum
        && let Ok(Ok(Answer::Status { revision, bytes, quota, .. })) =
            timeout(GLANCE, gateway.call(Operation::Status)).await
    {
        let revision = u64::try_from(revision.get()).unwrap_or_default();
        gauge("etcd_debugging_mvcc_current_revision", "The revision of the store", revision);
        gauge("etcd_mvcc_db_total_size_in_bytes", "Bytes that the store takes", bytes);
        gauge("etcd_mvcc_db_total_size_in_use_in_bytes", "Bytes that the store takes", bytes);
        gauge("etcd_server_quota_backend_bytes", "Bytes that the store may take", quota);
    }
    let mut page = String::new();
    text::encode(&mut page, &registry).expect("writing to a string succeeds");
    page
}

fn buckets() -> Histogram {
    Histogram::new(exponential_buckets(0.001, 2.0, 14))
}
