//! What clients are told when the store hangs, fails or has fallen behind.

use super::Served;
use super::cluster::soon;
use super::store::Memory;
use super::watches::{Watching, prefix};
use crate::api::{etcdserverpb as pb, v3electionpb, v3lockpb};
use crate::leases::Leases;
use crate::tests::fake::Fake;
use crate::{Answered, BackendError};
use std::future::pending;
use std::sync::atomic::{AtomicBool, Ordering::Relaxed};
use std::sync::{Arc, Mutex};
use std::time::Duration;
use synod_etcd::{Answer, LeaseId, Operation, Seconds};
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::TcpStream;
use tokio::sync::watch;
use tokio::task::yield_now;
use tokio::time::timeout;
use tonic::{Code, Request, Streaming};

/// A store that hangs, fails or falls behind when a test tells it to.
#[derive(Default)]
struct Unreliable {
    store: Memory,
    hangs: AtomicBool,
    is_behind: watch::Sender<bool>,
    /// The next calls end so.
    errors: Mutex<Vec<BackendError>>,
    time_left: Mutex<Option<Duration>>,
}

impl Fake for Unreliable {
    fn call(&self, request: synod_etcd::Request) -> Answered<'_, Result<Answer, BackendError>> {
        match self.errors.lock().unwrap().pop() {
            Some(error) => Box::pin(async move { Err(error) }),
            None if self.hangs.load(Relaxed) => Box::pin(pending()),
            None => self.store.call(request),
        }
    }

    fn has_quorum(&self) -> bool {
        self.store.is_up() && !self.is_behind()
    }

    fn is_behind(&self) -> bool {
        *self.is_behind.borrow()
    }

    fn falls_behind(&self) -> Answered<'_, ()> {
        Box::pin(async { drop(self.is_behind.subscribe().wait_for(|is_behind| *is_behind).await) })
    }

    fn time_left(&self) -> Option<Duration> {
        *self.time_left.lock().unwrap()
    }
}

async fn unreliable() -> Served<Unreliable> {
    Served::with(Arc::default()).await
}

fn requiring_a_leader<T>(message: T) -> Request<T> {
    let mut request = Request::new(message);
    request.metadata_mut().insert("hasleader", "true".parse().unwrap());
    request
}

impl Served<Unreliable> {
    async fn observe(&self, request: Request<v3electionpb::LeaderRequest>) -> Streaming<v3electionpb::LeaderResponse> {
        let (mut client, path) = (self.client(), "/v3electionpb.Election/Observe".parse().unwrap());
        client.ready().await.unwrap();
        client.server_streaming(request, path, tonic_prost::ProstCodec::default()).await.unwrap().into_inner()
    }

    async fn page(&self, path: &str) -> String {
        let (mut socket, mut page) = (TcpStream::connect(self.address).await.unwrap(), String::new());
        socket.write_all(format!("GET {path} HTTP/1.0\r\nhost: x\r\n\r\n").as_bytes()).await.unwrap();
        socket.read_to_string(&mut page).await.unwrap();
        page
    }
}

fn election() -> v3electionpb::LeaderRequest {
    v3electionpb::LeaderRequest { name: "e".into() }
}

#[tokio::test]
async fn without_a_quorum_the_streams_end_that_require_a_leader() {
    let gateway = unreliable().await;
    let mut observed = gateway.observe(requiring_a_leader(election())).await;
    let mut hasty = Watching::start_with(&gateway, requiring_a_leader).await;
    let mut lenient = Watching::start(&gateway).await;
    hasty.create(prefix("a", "b")).await;
    lenient.create(prefix("a", "b")).await;
    gateway.store.hangs.store(true, Relaxed);
    gateway.store.store.stop();
    assert_eq!(soon(hasty.answers.message()).await.unwrap_err().message(), "etcdserver: no leader");
    assert_eq!(soon(observed.message()).await.unwrap_err().message(), "etcdserver: no leader");
    gateway.store.is_behind.send_replace(true);
    assert_eq!(soon(lenient.answers.message()).await.unwrap_err().code(), Code::DataLoss, "it was open until then");
}

#[tokio::test]
async fn when_the_store_falls_behind_all_that_wait_are_told_and_so_is_monitoring() {
    let gateway = unreliable().await;
    let lock = async || {
        gateway
            .call::<v3lockpb::LockResponse>("v3lockpb.Lock/Lock", v3lockpb::LockRequest { name: "l".into(), lease: 0 })
            .await
    };
    lock().await.unwrap();
    let mut observed = gateway.observe(Request::new(election())).await;
    let fall = async {
        while !gateway.page("/metrics").await.contains("synod_gateway_watches 2") {
            yield_now().await;
        }
        gateway.store.is_behind.send_replace(true);
    };
    let (waited, ()) = soon(async { tokio::join!(lock(), fall) }).await;
    assert_eq!(waited.unwrap_err().code(), Code::DataLoss);
    assert_eq!(soon(observed.message()).await.unwrap_err().code(), Code::DataLoss);
    let metrics = gateway.page("/metrics").await;
    assert!(metrics.contains("synod_gateway_behind 1") && metrics.contains("etcd_server_has_leader 0"), "{metrics}");
    assert!(gateway.page("/health").await.contains("fallen behind"));
}

#[tokio::test]
async fn pages_about_the_gateway_itself_do_not_wait_for_a_store_that_hangs() {
    let gateway = unreliable().await;
    gateway.store.hangs.store(true, Relaxed);
    let pages = async { tokio::join!(gateway.page("/health?serializable=true"), gateway.page("/metrics")) };
    // An operation is given up after 7 s.
    let (health, metrics) = timeout(Duration::from_secs(6), pages).await.unwrap();
    assert!(health.contains(r#""health":"true""#) && metrics.contains("etcd_server_has_leader"), "{health} {metrics}");
}

#[tokio::test]
async fn a_renewal_in_doubt_is_repeated() {
    let (store, id, ttl) = (Arc::new(Unreliable::default()), LeaseId::new(7), Seconds::new(60));
    store.call(Operation::LeaseGrant { id, ttl }.into()).await.unwrap();
    *store.errors.lock().unwrap() = vec![BackendError::Unknown, BackendError::NoQuorum];
    let renewed = Arc::new(Leases::new(store.into())).renew(None, id).await;
    assert_eq!(soon(renewed).await.unwrap().unwrap().1, ttl);
}

#[tokio::test]
async fn the_time_to_live_is_that_of_the_store_and_at_most_what_was_granted() {
    let gateway = unreliable().await;
    gateway.call::<pb::LeaseGrantResponse>("Lease/LeaseGrant", pb::LeaseGrantRequest { id: 7, ttl: 60 }).await.unwrap();
    for (milliseconds, seconds) in [(Some(0), 0), (Some(4200), 5), (Some(u64::MAX), 60), (None, 60)] {
        *gateway.store.time_left.lock().unwrap() = milliseconds.map(Duration::from_millis);
        let asked = pb::LeaseTimeToLiveRequest { id: 7, keys: false };
        let told: pb::LeaseTimeToLiveResponse = gateway.call("Lease/LeaseTimeToLive", asked).await.unwrap();
        assert_eq!((told.ttl, told.granted_ttl), (seconds, 60));
    }
}
