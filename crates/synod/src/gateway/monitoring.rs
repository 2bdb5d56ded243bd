//! The pages for probes and for Prometheus, of both gateways, at the same paths as in the gateway for etcd.

use super::journal::Journal;
use super::reply::{self, Body, Reply};
use crate::replica::expect_service;
use crate::request::{Envelope, enveloped};
use crate::{CallError, Client, Failure, Service, service};
use http_body_util::{BodyExt, Full};
use hyper::body::Incoming;
use hyper::{Request, Response, StatusCode};
use prometheus_client::encoding::text;
use prometheus_client::metrics::counter::Counter;
use prometheus_client::metrics::family::Family;
use prometheus_client::metrics::gauge::ConstGauge;
use prometheus_client::metrics::histogram::{Histogram, exponential_buckets};
use prometheus_client::registry::Registry;
use serde_json::json;
use std::time::Duration;
use synod_client_logic::Outcome;
use synod_kernel::ReplicaId;
use synod_net::http::{SeenReplicas, register_process, register_refusals};
use tokio::sync::Mutex;
use tokio::task::JoinSet;
use tokio::time::{Instant, Interval, MissedTickBehavior, interval, timeout};

/// How long the replicas have to answer a probe.
const PROBE_MAX: Duration = Duration::from_secs(2);
/// The time from the start of one probe to the start of the next, however often the pages are asked for.
pub(super) const PROBE_INTERVAL: Duration = Duration::from_millis(100);

type Label = (&'static str, String);

/// Nothing if the replicas serve this client, and otherwise the reason.
type Probe = Result<(), Obstacle>;

/// Why the replicas do not serve a gateway.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub(super) enum Obstacle {
    #[error("{0}")]
    OtherService(String),
    #[error("the replicas refuse this gateway's key")]
    ShutOut,
    #[error("too few replicas answer")]
    NoQuorum,
    #[error("this gateway's client is suspended, or may not read")]
    NotPermitted,
    #[error(transparent)]
    FallenBehind(CallError),
}

pub(super) struct Monitoring<S> {
    client: Client<S>,
    /// The public gateway has none.
    journal: Option<Journal>,
    responses: Family<[Label; 2], Counter>,
    durations: Family<[Label; 1], Histogram, fn() -> Histogram>,
    /// When the last probe has ended, and what it has found. All who ask meanwhile share a probe.
    probed: Mutex<Option<(Instant, Probe)>>,
    /// A probe uses up its tick even if its caller hangs up before the end.
    pace: Mutex<Interval>,
}

impl<S: Service> Monitoring<S> {
    pub(super) fn new(client: Client<S>, journal: Option<Journal>) -> Self {
        let buckets: fn() -> Histogram = || Histogram::new(exponential_buckets(0.001, 2.0, 17));
        let responses = Family::default();
        let durations = Family::new_with_constructor(buckets);
        let mut pace = interval(PROBE_INTERVAL);
        pace.set_missed_tick_behavior(MissedTickBehavior::Delay);
        Self { client, journal, responses, durations, probed: Mutex::default(), pace: Mutex::new(pace) }
    }

    /// Counts a response. The route has to be one that exists, so that the number of series is bounded.
    pub(super) fn count(&self, route: &str, status: StatusCode, duration: Duration) {
        let route = ("route", route.to_owned());
        self.responses.get_or_create(&[route.clone(), ("status", status.as_str().to_owned())]).inc();
        self.durations.get_or_create(&[route]).observe(duration.as_secs_f64());
    }

    /// Answers a request for a monitoring page, and refuses any other one with this cause.
    pub(super) async fn answer(&self, request: Request<Incoming>, cause: &str) -> Response<Body> {
        let head = request.into_parts().0;
        let page = if head.method.is_safe() { self.page(head.uri.path()).await } else { None };
        page.unwrap_or_else(|| Reply::refusal(StatusCode::NOT_FOUND, cause).into())
    }

    /// The monitoring page at a path; `None` if there is no such page. Liveness never depends on the replicas: a
    /// restart does not bring them back.
    pub(super) async fn page(&self, path: &str) -> Option<Response<Body>> {
        let obstacle = match path {
            "/metrics" => return Some(self.metrics().await),
            "/health" | "/readyz" => self.obstacle().await.map(|obstacle| obstacle.to_string()),
            "/livez" => None,
            _ => return None,
        };
        let status = if obstacle.is_none() { StatusCode::OK } else { StatusCode::SERVICE_UNAVAILABLE };
        let body = json!({ "health": obstacle.is_none().to_string(), "reason": obstacle.unwrap_or_default() });
        Some(Reply { status, body: format!("{body}\n").into() }.into())
    }

    /// Why calls would fail now, if they would.
    async fn obstacle(&self) -> Option<Obstacle> {
        if let Err(other) = expect_service::<S>(&self.client.client.cluster()) {
            Some(Obstacle::OtherService(other.to_string()))
        } else if self.client.client.is_shut_out() {
            Some(Obstacle::ShutOut)
        } else {
            let probed = self.probe().await;
            // The probe itself may have found the loss.
            self.client.history.begin().map_err(Obstacle::FallenBehind).and(probed).err()
        }
    }

    pub(super) async fn probe(&self) -> Probe {
        let asked = Instant::now();
        let mut probed = self.probed.lock().await;
        if let Some((_, found)) = probed.as_ref().filter(|(ended, _)| *ended > asked) {
            return found.clone();
        }
        self.pace.lock().await.tick().await;
        // Replicas refuse this without calling the service. They check the rights first.
        let client = &self.client.client;
        let probe = enveloped::<S>(Envelope::Timers { after: 0 });
        let ask = async {
            if let Ok(Some(found)) = self.client.query(probe.clone()).await {
                return Some(found.result);
            }
            let Ok(Outcome::Committed { mut results, .. }) = client.read(vec![probe]).await else { return None };
            results.pop()
        };
        let result = timeout(PROBE_MAX, ask).await.ok().flatten();
        let found = match result.map(|result| service::decode::<Result<(), Failure>>(&result)) {
            None => Err(Obstacle::NoQuorum),
            Some(Some(Err(Failure::NotPermitted))) => Err(Obstacle::NotPermitted),
            Some(_) => Ok(()),
        };
        *probed = Some((Instant::now(), found.clone()));
        found
    }

    /// The replicas that tell their status in time. An open connection says nothing of a frozen process.
    async fn answering(&self) -> Vec<ReplicaId> {
        let mut asked = JoinSet::new();
        for replica in self.client.client.cluster().scope().membership.replicas() {
            let client = self.client.client.clone();
            asked.spawn(async move { client.status(replica).await.ok().map(|_| replica) });
        }
        asked.join_all().await.into_iter().flatten().collect()
    }

    async fn metrics(&self) -> Response<Body> {
        let (obstacle, answering) = tokio::join!(self.obstacle(), self.answering());
        let client = &self.client.client;
        let mut registry = Registry::default();
        let mut page = String::new();
        register_process(&mut registry);
        let seen = SeenReplicas {
            cluster: &client.cluster(),
            has_quorum: !matches!(obstacle, Some(Obstacle::NoQuorum | Obstacle::ShutOut)),
            answering: &answering,
            wrong_answers: &client.wrong_answers(),
        };
        seen.register(&mut registry);
        register_refusals(&mut registry, [("key", client.is_shut_out()), ("suspension", client.is_suspended())]);
        let is_behind = ConstGauge::new(u64::from(self.client.history.begin().is_err()));
        registry.register("synod_gateway_behind", "Whether the cluster has lost acknowledged writes", is_behind);
        let own = registry.sub_registry_with_prefix("synod_service_gateway");
        own.register("responses", "Responses to calls, reads and followers", self.responses.clone());
        own.register("response_seconds", "Time until a response begins", self.durations.clone());
        let mut gauge = |name, help, value: u64| own.register(name, help, ConstGauge::new(value));
        gauge("ready", "Whether the replicas answer this gateway", obstacle.is_none().into());
        gauge("connected_replicas", "Replicas with a connection", client.connected().len() as u64);
        if let Some(journal) = &self.journal {
            gauge("key_bytes", "Space that the keys of idempotency take", journal.bytes());
            gauge("key_bytes_max", "Space from which on new keys are refused", journal.bytes_max());
        }
        text::encode(&mut page, &registry).expect("a string takes any text");
        reply::response("application/openmetrics-text; version=1.0.0; charset=utf-8", Full::from(page).boxed())
    }
}
