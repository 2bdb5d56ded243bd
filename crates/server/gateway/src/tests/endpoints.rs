//! A gateway with several addresses: what it serves at each, which it names as its own, and how it leaves them.

use super::cluster::soon;
use super::store::Memory;
use super::tls::{files, open};
use super::watches::{Watching, prefix};
use super::{Served, connect};
use crate::api::{etcdserverpb as pb, v3lockpb};
use crate::tests::fake::Fake;
use crate::{Address, Answered, BackendError, ClientCertificates, Endpoint, Endpoints, ListenUrl, Options};
use crate::{ServeError, TlsFiles, Url, UrlError, serve_until};
use std::future::pending;
use std::net::{Ipv4Addr, Ipv6Addr, SocketAddr};
use std::sync::Arc;
use std::time::Duration;
use synod_etcd::{Answer, KeyRange, Operation, RangeRequest, Request};
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::{TcpListener, TcpStream};
use tokio::sync::{Semaphore, oneshot, watch};
use tokio::task::{JoinSet, yield_now};
use tokio::time::Instant;
use tonic::{Code, Status};
use tonic_prost::ProstCodec;

/// Listens on a free port of this host, and returns the port's address on the loopback interface.
async fn bind(scheme_and_host: &str) -> (Endpoint, SocketAddr) {
    let endpoint = Endpoint::bind(&format!("{scheme_and_host}:0").parse().unwrap()).await.unwrap();
    let Address::Tcp(address) = endpoint.url().address else { panic!("it is a port") };
    (endpoint, SocketAddr::from(([127, 0, 0, 1], address.port())))
}

/// The whole response to a request without a body.
async fn fetch(address: SocketAddr, request: &str, headers: &str) -> String {
    let (mut socket, mut response) = (TcpStream::connect(address).await.unwrap(), Vec::new());
    socket.write_all(format!("{request} HTTP/1.0\r\n{headers}\r\n").as_bytes()).await.unwrap();
    // A refused connection may be reset.
    let _ = socket.read_to_end(&mut response).await;
    String::from_utf8_lossy(&response).into_owned()
}

fn serve(endpoints: Endpoints, options: Options) -> JoinSet<Result<(), ServeError>> {
    JoinSet::from_iter([serve_until(endpoints, Arc::new(Memory::default()).into(), options, Box::pin(pending()))])
}

#[test]
fn urls_are_read_as_etcd_reads_them() {
    for text in ["http://10.0.0.1:2379", "https://[::1]:1", "unix:///run/etcd", "unixs://localhost:2379"] {
        assert_eq!(text.parse::<ListenUrl>().unwrap().to_string(), text);
    }
    assert_eq!(" http://localhost:1".parse::<ListenUrl>().unwrap().to_string(), "http://127.0.0.1:1");
    assert_eq!("https://store.example:1".parse::<Url>().unwrap().to_string(), "https://store.example:1");
    assert_eq!("https://store.example:1".parse::<ListenUrl>(), Err(UrlError::Name));
    for text in
        ["", "a:1", "ftp://a:1", "http://a", "http://:1", "http://a:1/", "http://a:65536", "http://u@a:1", "unix://"]
    {
        assert_eq!(text.parse::<Url>(), Err(UrlError::Form), "{text}");
    }
}

#[tokio::test]
async fn each_address_speaks_as_its_url_says_and_monitoring_gets_no_calls() {
    let ((secure, secure_at), (plain, plain_at)) = (bind("https://127.0.0.1").await, bind("http://127.0.0.1").await);
    let (monitoring, monitoring_at) = bind("http://127.0.0.1").await;
    let authorities = files("authority.pem", "authority.pem").certificate;
    let clients = Some(ClientCertificates { authorities, name_users: false, revoked: None });
    let tls = Some(Arc::new(open(TlsFiles { clients, ..files("gateway.pem", "gateway.pem") }).unwrap()));
    let endpoints = Endpoints { clients: vec![secure, plain], monitoring: vec![monitoring] };
    let _served = serve(endpoints, Options { tls, ..Options::default() });

    assert_eq!(super::tls::read(secure_at, Some("ann.pem"), "YQ==").await.as_deref(), Some("200"));
    assert!(!fetch(secure_at, "GET /health", "").await.contains("HTTP"));
    assert_eq!(super::tls::read(plain_at, Some("ann.pem"), "YQ==").await, None);
    assert!(fetch(plain_at, "POST /v3/lease/leases", "").await.contains(" 200 "));
    for page in ["/health", "/livez", "/readyz", "/metrics"] {
        assert!(fetch(monitoring_at, &format!("GET {page}"), "").await.contains(" 200 "), "{page}");
    }
    for (path, headers) in [("/v3/lease/leases", ""), ("/etcdserverpb.KV/Put", "content-type: application/grpc\r\n")] {
        assert!(fetch(monitoring_at, &format!("POST {path}"), headers).await.contains(" 405 "), "{path}");
    }
}

#[test]
fn only_addresses_for_clients_have_to_be_shared_and_all_with_tls_need_a_certificate() {
    let [own, public, secure] = ["http://[::1]:1", "http://0.0.0.0:1", "unixs://s"].map(|url| url.parse().unwrap());
    let check = |clients: &[&ListenUrl], monitoring| {
        Options::default().check_urls(&clients.iter().copied().cloned().collect::<Vec<_>>(), [monitoring])
    };
    assert!(check(&[&own], &public).is_ok());
    assert!(matches!(check(&[&own, &public], &own), Err(ServeError::NotLoopback(_))));
    assert!(matches!(check(&[&own], &secure), Err(ServeError::NoCertificate(_))));
}

#[tokio::test]
async fn the_member_has_its_advertised_urls_or_one_that_the_client_reaches() {
    let (endpoint, at) = bind("http://0.0.0.0").await;
    let shared = Options { is_shared: true, allows_plaintext: true, ..Options::default() };
    let _served = serve(Endpoints { clients: vec![endpoint], ..Endpoints::default() }, shared);
    let own = at.to_string();
    for (host, expected) in [("store.example:80", "store.example:80"), ("store.example", &own), ("0.0.0.0:1", &own)] {
        let list = fetch(at, "POST /v3/cluster/member/list", &format!("host: {host}\r\n")).await;
        assert!(list.contains(&format!(r#""clientURLs":["http://{expected}"]"#)), "{host}: {list}");
    }
    let status = fetch(at, "POST /v3/maintenance/status", "").await;
    assert!(status.contains("leader") && !status.contains("errors"), "to be shared is no error: {status}");

    let urls = ["https://a.example:1", "unix:///run/etcd"];
    let options = Options { advertised_urls: urls.map(|url| url.parse().unwrap()).into(), ..Options::default() };
    let gateway = Served::with_options(Arc::new(Memory::default()), options).await;
    let list: pb::MemberListResponse =
        gateway.call("Cluster/MemberList", pb::MemberListRequest::default()).await.unwrap();
    assert_eq!(list.members[0].client_ur_ls, urls);
}

/// A free port at the loopback address of IPv6, unless the machine lacks that address.
async fn loopback_of_ipv6() -> Option<TcpListener> {
    let listener = TcpListener::bind((Ipv6Addr::LOCALHOST, 0)).await;
    listener.inspect_err(|error| eprintln!("skipped, because this machine has no IPv6: {error}")).ok()
}

#[tokio::test]
async fn either_wildcard_serves_both_families_and_keeps_its_name() {
    let Some(_) = loopback_of_ipv6().await else { return };
    for host in ["0.0.0.0", "[::]"] {
        let endpoint = Endpoint::bind_among(&format!("http://{host}:0").parse().unwrap(), &[]).await.unwrap();
        let Address::Tcp(address) = endpoint.url().address else { panic!("it is a port") };
        assert_eq!(endpoint.url().to_string(), format!("http://{host}:{}", address.port()));
        let shared = Options { is_shared: true, allows_plaintext: true, ..Options::default() };
        let _served = serve(Endpoints { clients: vec![endpoint], ..Endpoints::default() }, shared);
        for ip in [Ipv4Addr::LOCALHOST.into(), Ipv6Addr::LOCALHOST.into()] {
            let at = SocketAddr::new(ip, address.port());
            let list = fetch(at, "POST /v3/cluster/member/list", "").await;
            assert!(list.contains(&format!(r#""clientURLs":["http://{at}"]"#)), "{host}: {list}");
        }
    }
}

#[tokio::test]
async fn the_wildcard_of_ipv4_leaves_ipv6_to_whoever_else_has_the_port() {
    let Some(other_program) = loopback_of_ipv6().await else { return };
    let port = other_program.local_addr().unwrap().port();
    let [ipv4, ipv6, own] = ["0.0.0.0", "[::]", "[::1]"].map(|host| format!("http://{host}:{port}").parse().unwrap());
    assert!(Endpoint::bind_among(&ipv6, &[]).await.is_err());
    let endpoint = Endpoint::bind_among(&ipv4, &[]).await.unwrap();
    TcpStream::connect((Ipv4Addr::LOCALHOST, port)).await.unwrap();
    drop((other_program, endpoint));

    let all = [ipv4, own];
    let _first = Endpoint::bind_among(&all[0], &all).await.unwrap();
    Endpoint::bind_among(&all[1], &all).await.unwrap();
}

/// A store that carries puts out at once, and answers each when the test lets it.
struct Slow {
    store: Memory,
    puts: watch::Sender<usize>,
    answers: Semaphore,
}

impl Fake for Slow {
    fn call(&self, request: Request) -> Answered<'_, Result<Answer, BackendError>> {
        Box::pin(async move {
            // As with replicas, nothing is carried out for a task that is dropped before its turn.
            yield_now().await;
            let answer = self.store.execute(&request);
            if matches!(request.operation, Operation::Put(_)) {
                self.puts.send_modify(|puts| *puts += 1);
                self.answers.acquire().await.unwrap().forget();
            }
            answer
        })
    }
}

/// A gateway that stops when the sender is dropped. The set has its end.
async fn stoppable() -> (Served<Slow>, oneshot::Sender<()>, JoinSet<Result<(), ServeError>>) {
    let store = Arc::new(Slow { store: Memory::default(), puts: watch::Sender::new(0), answers: Semaphore::new(0) });
    let ((endpoint, address), (stop, told)) = (bind("http://127.0.0.1").await, oneshot::channel());
    let endpoints = Endpoints { clients: vec![endpoint], ..Endpoints::default() };
    let served = serve_until(endpoints, store.clone().into(), Options::default(), Box::pin(async { drop(told.await) }));
    let ended = JoinSet::from_iter([served]);
    (Served { address, store, channel: connect(address).await, _task: JoinSet::new() }, stop, ended)
}

#[track_caller]
fn assert_stopped(status: &Status) {
    assert_eq!((status.code(), status.message()), (Code::Unavailable, "etcdserver: server stopped"));
}

#[tokio::test]
async fn a_gateway_that_stops_ends_its_streams_at_once_and_answers_the_writes_in_flight() {
    let (gateway, stop, mut ended) = stoppable().await;
    let mut watching = Watching::start(&gateway).await;
    watching.create(prefix("x", "y")).await;
    let (mut client, path) = (gateway.client(), "/etcdserverpb.Lease/LeaseKeepAlive".parse().unwrap());
    client.ready().await.unwrap();
    let codec = ProstCodec::<pb::LeaseKeepAliveRequest, pb::LeaseKeepAliveResponse>::default();
    let mut renewals = client.streaming(tonic::Request::new(tokio_stream::pending()), path, codec).await.unwrap();
    let mut socket = super::websocket::open(&gateway, "/v3/watch", &[]).await.unwrap();
    let _silent = TcpStream::connect(gateway.address).await.unwrap();
    let stops = async {
        gateway.store.puts.subscribe().wait_for(|puts| *puts == 2).await.unwrap();
        drop(stop);
        assert_stopped(&watching.answers.message().await.unwrap_err());
        assert_stopped(&renewals.get_mut().message().await.unwrap_err());
        assert_eq!(socket.receive().await.unwrap()["error"]["message"], "etcdserver: server stopped");
        assert_eq!(socket.receive().await, None);
        assert!(ended.try_join_next().is_none());
        gateway.store.answers.add_permits(2);
    };
    let json = gateway.fetch("POST /v3/kv/put", r#"{"key":"Yg=="}"#);
    let (_, (code, _), ()) = soon(async { tokio::join!(gateway.put("a", "1"), json, stops) }).await;
    assert_eq!(code, 200);
    let answered = Instant::now();
    soon(ended.join_next()).await.unwrap().unwrap().unwrap();
    assert!(answered.elapsed() < Duration::from_secs(5), "nothing is left to wait for");
}

#[tokio::test]
async fn who_waits_for_a_lock_is_sent_elsewhere_and_leaves_the_queue() {
    let (gateway, stop, mut ended) = stoppable().await;
    let request = v3lockpb::LockRequest { name: "l".into(), lease: 0 };
    let lock = async || gateway.call::<v3lockpb::LockResponse>("v3lockpb.Lock/Lock", request.clone()).await;
    lock().await.unwrap();
    let stops = async {
        while !gateway.fetch("GET /metrics", "").await.1.contains("synod_gateway_watches 1") {}
        drop(stop);
        ended.join_next().await.unwrap().unwrap().unwrap();
        let range = KeyRange { key: "l/".into(), range_end: "l0".into() };
        gateway.store.store.execute(&Operation::Range(RangeRequest { range, ..RangeRequest::default() }).into())
    };
    let (waited, queue) = soon(async { tokio::join!(lock(), stops) }).await;
    assert_stopped(&waited.unwrap_err());
    assert!(matches!(&queue, Ok(Answer::Range(queue)) if queue.count == 1), "{queue:?}");
}

#[tokio::test]
async fn a_client_that_never_finishes_delays_the_end_by_nine_seconds() {
    let (gateway, stop, mut ended) = stoppable().await;
    let mut frozen = TcpStream::connect(gateway.address).await.unwrap();
    frozen.write_all(b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n\0\0\0\x04\0\0\0\0\0").await.unwrap();
    frozen.read_u8().await.unwrap();
    tokio::time::pause();
    let begun = Instant::now();
    drop(stop);
    ended.join_next().await.unwrap().unwrap().unwrap();
    assert_eq!(begun.elapsed().as_secs(), 9);
}
