//! What probes, `etcdctl` and Prometheus are told. The texts are those of etcd 3.6.11 in the same situations.

use super::Served;
use super::cluster::soon;
use super::store::Memory;
use super::watches::{Watching, prefix};
use crate::api::etcdserverpb as pb;
use crate::tests::fake::Fake;
use crate::{Answered, BackendError};
use std::sync::{Arc, Mutex};
use synod_etcd::{Answer, Request};
use synod_governance::audit::{BudgetUsage, Usage};
use synod_kernel::descriptor::ClientEntry;

impl<B> Served<B> {
    pub(super) async fn get(&self, path: &str) -> (u16, String) {
        self.fetch(&format!("GET {path}"), "").await
    }

    async fn status(&self) -> pb::StatusResponse {
        self.call("Maintenance/Status", pb::StatusRequest {}).await.unwrap()
    }

    /// The value of a series, given by its name and its labels.
    pub(super) async fn metric(&self, series: &str) -> Option<f64> {
        let (_, page) = self.get("/metrics").await;
        page.lines().find_map(|line| line.strip_prefix(series)?.strip_prefix(' ')?.parse().ok())
    }
}

fn unhealthy(reason: &str) -> (u16, String) {
    (503, format!(r#"{{"health":"false","reason":"{reason}"}}"#))
}

#[tokio::test]
async fn a_full_store_is_unhealthy_but_ready_and_is_known_as_full_without_a_quorum() {
    let gateway = Served::with(Arc::new(Memory::with_quota(10_000))).await;
    assert!(gateway.status().await.db_size > 0, "etcdctl divides by the size of an empty store, too");
    gateway.put("a", vec![0; 10_000]).await;
    for path in ["/health", "/health?serializable=true", "/health?exclude=CORRUPT"] {
        assert_eq!(gateway.get(path).await, unhealthy("ALARM NOSPACE"), "{path}");
    }
    for path in ["/health?exclude=CORRUPT&exclude=NOSPACE", "/readyz", "/livez"] {
        assert_eq!(gateway.get(path).await.0, 200, "{path}");
    }
    let (full, alarm) = (gateway.status().await, format!("memberID:{} alarm:NOSPACE ", gateway.member_id().await));
    assert_eq!(full.errors, [alarm.as_str()]);

    gateway.store.stop();
    let errors = vec!["etcdserver: no leader".to_owned(), alarm];
    assert_eq!(gateway.status().await, pb::StatusResponse { leader: 0, errors, ..full });
    assert_eq!(gateway.get("/health?exclude=NOSPACE").await, unhealthy("RAFT NO LEADER"));
    assert_eq!(gateway.get("/health?exclude=NOSPACE&serializable=true").await.0, 200);
    assert_eq!(gateway.metric("etcd_server_quota_backend_bytes").await, Some(10_000.0));
}

/// A store in which the gateway's key has used 1,000 bytes of this live budget.
pub(super) struct Budgeted(pub(super) Memory, pub(super) Mutex<u64>);

impl Fake for Budgeted {
    fn call(&self, request: Request) -> Answered<'_, Result<Answer, BackendError>> {
        self.0.call(request)
    }

    fn usage(&self) -> Option<Usage> {
        let budget_bytes = *self.1.lock().unwrap();
        let live = BudgetUsage { used_bytes: 1000, budget_bytes, growth_bytes_per_day: 0, full_in_seconds: None };
        let client = ClientEntry { name: "shop".to_owned(), key: [1; 32], transport_key: [2; 32] };
        Some(Usage { client, account: None, writes: true, is_suspended: false, live, history: live, displacer: None })
    }
}

#[tokio::test]
async fn etcds_tools_are_told_the_limit_that_the_writes_of_the_gateway_reach_first() {
    let gateway = Served::with(Arc::new(Budgeted(Memory::with_quota(10_000), Mutex::new(5000)))).await;
    let status = gateway.status().await;
    assert_eq!((status.db_size, status.db_size_in_use, status.db_size_quota), (1000, 1000, 5000));
    assert_eq!(gateway.metric("etcd_mvcc_db_total_size_in_bytes").await, Some(1000.0));
    assert_eq!(gateway.metric("etcd_server_quota_backend_bytes").await, Some(5000.0));
    assert_eq!(gateway.metric("synod_gateway_store_quota_bytes").await, Some(10_000.0));

    *gateway.store.1.lock().unwrap() = 6000;
    assert_eq!(gateway.status().await.db_size_quota, 6000, "a budget that was raised");
    gateway.put("a", vec![0; 7000]).await;
    let status = gateway.status().await;
    assert!(status.db_size > 7000 && status.db_size_quota == 10_000, "others have filled the store: {status:?}");
}

#[tokio::test]
async fn a_gateway_that_has_never_heard_the_replicas_tells_a_size_above_zero() {
    let store = Arc::new(Memory::default());
    store.stop();
    assert!(Served::with(store).await.status().await.db_size > 0);
}

#[tokio::test]
async fn each_check_has_a_page_and_can_be_excluded_and_none_needs_a_login() {
    let gateway = Served::start().await.with_users().await;
    let others = "[+]serializable_read ok\n[+]linearizable_read ok\n[+]non_learner ok\n";
    assert_eq!(gateway.get("/readyz?verbose").await, (200, format!("[+]data_corruption ok\n{others}ok\n")));
    assert_eq!(gateway.get("/livez?verbose=0").await, (200, "[+]serializable_read ok\nok\n".to_owned()));
    let root = format!("authorization: {}\r\n", gateway.log_in("root", "root").await.unwrap());
    gateway.fetch_with("POST /v3/maintenance/alarm", &root, r#"{"action":"ACTIVATE","alarm":"CORRUPT"}"#).await;
    let corrupt = "[-]data_corruption failed: alarm activated: CORRUPT\n";
    assert_eq!(gateway.get("/readyz").await, (503, format!("{corrupt}{others}\n")));
    assert_eq!(gateway.get("/readyz?exclude=data_corruption&exclude=none").await, (200, "ok\n".to_owned()));
    assert_eq!(gateway.get("/health").await, unhealthy("ALARM CORRUPT"));
    let (_, status) = gateway.fetch_with("POST /v3/maintenance/status", &root, "").await;
    assert!(status.contains(r#""errors":["alarm:CORRUPT "]"#), "{status}");
    assert_eq!(gateway.metric(r#"etcd_server_healthcheck{type="readyz",name="data_corruption"}"#).await, Some(0.0));

    gateway.store.stop();
    for (path, code) in [
        ("/readyz/data_corruption?exclude=data_corruption", 503),
        ("/readyz/linearizable_read", 503),
        ("/readyz/serializable_read", 503),
        ("/readyz/non_learner", 200),
        ("/livez/serializable_read", 200),
        ("/livez/non_learner", 404),
        ("/livez/", 404),
    ] {
        assert_eq!(gateway.get(path).await.0, code, "{path}");
    }
}

#[tokio::test]
async fn every_call_that_begins_is_counted_once_when_it_ends() {
    let gateway = Served::start().await;
    gateway.put("a", "1").await;
    gateway.fetch("POST /v3/kv/put", r#"{"key":"YQ=="}"#).await;
    gateway.fetch("POST /v3/kv/put", "{}").await;
    gateway.call::<pb::PutResponse>("KV/Invented", pb::PutRequest::default()).await.unwrap_err();
    let mut watching = Watching::start(&gateway).await;
    watching.create(prefix("a", "b")).await;
    let put = r#"grpc_service="etcdserverpb.KV",grpc_method="Put",grpc_type="unary""#;
    let watch = r#"grpc_service="etcdserverpb.Watch",grpc_method="Watch",grpc_type="bidi_stream""#;
    let cancelled = format!(r#"grpc_server_handled_total{{{watch},grpc_code="Canceled"}}"#);
    for (series, value) in [
        (format!("grpc_server_started_total{{{put}}}"), Some(3.0)),
        (format!(r#"grpc_server_handled_total{{{put},grpc_code="OK"}}"#), Some(2.0)),
        (format!(r#"grpc_server_handled_total{{{put},grpc_code="InvalidArgument"}}"#), Some(1.0)),
        (format!("grpc_server_handling_seconds_count{{{put}}}"), Some(3.0)),
        (format!("grpc_server_started_total{{{watch}}}"), Some(1.0)),
        (cancelled.clone(), Some(0.0)),
    ] {
        assert_eq!(gateway.metric(&series).await, value, "{series}");
    }
    assert!(!gateway.get("/metrics").await.1.contains("Invented"));
    drop(watching);
    soon(async { while gateway.metric(&cancelled).await != Some(1.0) {} }).await;
}

#[tokio::test]
async fn writes_and_the_process_have_the_metrics_that_etcds_tools_read() {
    let gateway = Served::start().await;
    gateway.put("a", vec![0; 1000]).await;
    gateway.store.stop();
    gateway.fetch("POST /v3/kv/put", r#"{"key":"YQ=="}"#).await;
    for (series, value) in [("applied_total", 1.0), ("failed_total", 1.0), ("pending", 0.0)] {
        assert_eq!(gateway.metric(&format!("etcd_server_proposals_{series}")).await, Some(value), "{series}");
    }
    for (series, least) in [
        ("etcd_network_client_grpc_received_bytes_total", 1000.0),
        ("etcd_network_client_grpc_sent_bytes_total", 10.0),
        (r#"etcd_server_version{server_version="3.6.11"}"#, 1.0),
        ("process_resident_memory_bytes", 1e6),
        ("process_cpu_seconds_total", 1e-6),
        ("process_open_fds", 3.0),
        ("process_max_fds", 3.0),
    ] {
        assert!(gateway.metric(series).await >= Some(least), "{series}");
    }
}

#[tokio::test]
async fn the_counters_of_calls_exist_before_the_first_call() {
    let gateway = Served::start().await;
    let renewals = r#"grpc_service="etcdserverpb.Lease",grpc_method="LeaseKeepAlive",grpc_type="bidi_stream""#;
    for series in [
        format!("grpc_server_started_total{{{renewals}}}"),
        format!(r#"grpc_server_handled_total{{{renewals},grpc_code="OK"}}"#),
        format!(r#"grpc_server_handled_total{{{renewals},grpc_code="Unauthenticated"}}"#),
    ] {
        assert_eq!(gateway.metric(&series).await, Some(0.0), "{series}");
    }
}

#[tokio::test]
async fn every_sample_has_its_help_and_its_type_as_the_text_format_of_prometheus_names_them() {
    let gateway = Served::start().await;
    gateway.put("a", "1").await;
    let (_, page) = gateway.get("/metrics").await;
    let (mut described, mut samples) = ("", Vec::new());
    for line in page.lines() {
        match line.split([' ', '{']).collect::<Vec<_>>()[..] {
            ["#", "HELP", name, ..] => described = name,
            ["#", "TYPE", name, kind] => {
                assert_eq!(name, described);
                let endings = if kind == "histogram" { &["_bucket", "_sum", "_count"][..] } else { &[""] };
                samples = endings.iter().map(|ending| format!("{name}{ending}")).collect();
            }
            ref words => assert!(samples.iter().any(|sample| sample == words[0]), "{line}"),
        }
    }
    assert!(page.contains("\n# TYPE grpc_server_started_total counter\n"));
}
