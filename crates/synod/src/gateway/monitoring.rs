//! The pages for probes and for Prometheus, at the same paths as in the gateway for etcd.

use super::journal::Journal;
use super::reply::{self, Body, Reply};
use crate::replica::expect_service;
use crate::request::{Envelope, enveloped};
use crate::{Client, Failure, Service, service};
use http_body_util::{BodyExt, Full};
use hyper::{Response, StatusCode};
use prometheus_client::encoding::text;
use prometheus_client::metrics::counter::Counter;
use prometheus_client::metrics::family::Family;
use prometheus_client::metrics::gauge::ConstGauge;
use prometheus_client::metrics::histogram::{Histogram, exponential_buckets};
use prometheus_client::registry::Registry;
use serde_json::json;
use std::time::Duration;
use synod_client_logic::Outcome;
use tokio::sync::Mutex;
use tokio::time::{Instant, Interval, MissedTickBehavior, interval, timeout};

/// How long the replicas have to answer a probe.
const PROBE_MAX: Duration = Duration::from_secs(2);
/// The time from the start of one probe to the start of the next, however often the pages are asked for.
pub(super) const PROBE_INTERVAL: Duration = Duration::from_millis(100);

type Label = (&'static str, String);

/// Nothing if the replicas serve this client, and otherwise the reason.
type Probe = Result<(), &'static str>;

pub(super) struct Monitoring<S> {
    client: Client<S>,
    journal: Journal,
    responses: Family<[Label; 2], Counter>,
    durations: Family<[Label; 1], Histogram, fn() -> Histogram>,
    /// When the last probe has ended, and what it has found. All who ask meanwhile share a probe.
    probed: Mutex<Option<(Instant, Probe)>>,
    /// A probe uses up its tick even if its caller hangs up before the end.
    pace: Mutex<Interval>,
}

impl<S: Service> Monitoring<S> {
    pub(super) fn new(client: Client<S>, journal: Journal) -> Self {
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

    /// The monitoring page at a path; `None` if there is no such page. Liveness never depends on the replicas: a
    /// restart does not bring them back.
    pub(super) async fn page(&self, path: &str) -> Option<Response<Body>> {
        let obstacle = match path {
            "/metrics" => return Some(self.metrics().await),
            "/health" | "/readyz" => self.obstacle().await,
            "/livez" => None,
            _ => return None,
        };
        let status = if obstacle.is_none() { StatusCode::OK } else { StatusCode::SERVICE_UNAVAILABLE };
        let body = json!({ "health": obstacle.is_none().to_string(), "reason": obstacle.unwrap_or_default() });
        Some(Reply { status, body: format!("{body}\n").into() }.into())
    }

    /// Why calls would fail now, if they would.
    async fn obstacle(&self) -> Option<String> {
        if let Err(other) = expect_service::<S>(&self.client.client.cluster()) {
            Some(other.to_string())
        } else if self.client.client.is_shut_out() {
            Some("the replicas refuse this gateway's key".to_owned())
        } else {
            self.probe().await.err().map(str::to_owned)
        }
    }

    pub(super) async fn probe(&self) -> Probe {
        let asked = Instant::now();
        let mut probed = self.probed.lock().await;
        if let Some((_, found)) = probed.filter(|(ended, _)| *ended > asked) {
            return found;
        }
        self.pace.lock().await.tick().await;
        // Replicas refuse this without calling the service. They check the rights first.
        let client = &self.client.client;
        let probe = enveloped::<S>(Envelope::Timers { after: 0 });
        let ask = async {
            if let Some(found) = client.query(probe.clone()).await {
                return Some(found.result);
            }
            let Ok(Outcome::Committed { mut results, .. }) = client.read(vec![probe]).await else { return None };
            results.pop()
        };
        let result = timeout(PROBE_MAX, ask).await.ok().flatten();
        let found = match result.map(|result| service::decode::<Result<(), Failure>>(&result)) {
            None => Err("too few replicas answer"),
            Some(Some(Err(Failure::NotPermitted))) => Err("this gateway's client is suspended, or may not read"),
            Some(_) => Ok(()),
        };
        *probed = Some((Instant::now(), found));
        found
    }

    async fn metrics(&self) -> Response<Body> {
        let is_ready = self.obstacle().await.is_none();
        let mut registry = Registry::default();
        let mut page = String::new();
        synod_net::http::register_process(&mut registry);
        let own = registry.sub_registry_with_prefix("synod_service_gateway");
        own.register("responses", "Responses to calls, reads and followers", self.responses.clone());
        own.register("response_seconds", "Time until a response begins", self.durations.clone());
        synod_net::http::register_wrong_answers(own, &self.client.wrong_answers());
        for (name, help, value) in [
            ("ready", "Whether the replicas answer this gateway", u64::from(is_ready)),
            ("connected_replicas", "Replicas with a connection", self.client.client.connected().len() as u64),
            ("key_bytes", "Space that the keys of idempotency take", self.journal.bytes()),
            ("key_bytes_max", "Space from which on new keys are refused", self.journal.bytes_max()),
        ] {
            own.register(name, help, ConstGauge::new(value));
        }
        text::encode(&mut page, &registry).expect("a string takes any text");
        reply::response("application/openmetrics-text; version=1.0.0; charset=utf-8", Full::from(page).boxed())
    }
}
