//! Clients without gRPC.

use super::Served;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::TcpStream;

impl<B> Served<B> {
    /// Sends a request, and returns the connection.
    async fn http(&self, request: &str, headers: &str, body: &str) -> TcpStream {
        let mut socket = TcpStream::connect(self.address).await.unwrap();
        let length = body.len();
        let text = format!(
            "{request} HTTP/1.1\r\nhost: {}\r\ncontent-length: {length}\r\nconnection: close\r\n{headers}\r\n{body}",
            self.address
        );
        socket.write_all(text.as_bytes()).await.unwrap();
        socket
    }

    /// The code and the body of the response.
    pub(super) async fn fetch(&self, request: &str, body: &str) -> (u16, String) {
        self.fetch_with(request, "", body).await
    }

    /// The same with further headers.
    pub(super) async fn fetch_with(&self, request: &str, headers: &str, body: &str) -> (u16, String) {
        let mut text = String::new();
        self.http(request, headers, body).await.read_to_string(&mut text).await.unwrap();
        let (head, body) = text.split_once("\r\n\r\n").unwrap();
        (head.split(' ').nth(1).unwrap().parse().unwrap(), body.to_owned())
    }
}

#[tokio::test]
async fn calls_as_json_have_etcds_form() {
    let gateway = Served::start().await;
    let ids = format!(r#""cluster_id":"1311768467463790320","member_id":"{}""#, gateway.member_id().await);
    let header = format!(r#""header":{{{ids},"revision":"2","raft_term":"1"}}"#);
    // The key is "foo", and the value "bar".
    let put = gateway.fetch("POST /v3/kv/put", r#"{"key": "Zm9v", "value": "YmFy"}"#).await;
    assert_eq!(put, (200, format!("{{{header}}}")));
    let kv = r#"{"key":"Zm9v","create_revision":"2","mod_revision":"2","version":"1","value":"YmFy"}"#;
    let range = gateway.fetch("POST /v3/kv/range", r#"{"key": "Zm9v", "serializable": true}"#).await;
    assert_eq!(range, (200, format!(r#"{{{header},"kvs":[{kv}],"count":"1"}}"#)));

    let (code, error) = gateway.fetch("POST /v3/kv/put", r#"{"key": "Zm9v", "lease": "5"}"#).await;
    assert_eq!(code, 404);
    assert!(error.contains(r#""error":"etcdserver: requested lease not found""#) && error.contains(r#""code":5"#));
    assert_eq!(gateway.fetch("POST /v3/kv/range", "{").await.0, 400);
    assert_eq!(gateway.fetch("POST /v3/no/such", "{}").await.0, 404);
    assert_eq!(gateway.fetch("POST /v3/cluster/member/add", "{}").await.0, 400);
}

#[tokio::test]
async fn a_watch_as_json_is_a_line_for_each_answer() {
    let gateway = Served::start().await;
    let request = r#"{"create_request": {"key": "Zm9v"}}"#;
    let mut socket = gateway.http("POST /v3/watch", "", request).await;
    let mut text = String::new();
    for wanted in [r#""created":true"#, r#""events":[{"kv":{"key":"Zm9v""#] {
        while !text.contains(wanted) {
            let mut buffer = [0; 4096];
            let read = socket.read(&mut buffer).await.unwrap();
            assert!(read > 0, "{text}");
            text.push_str(std::str::from_utf8(&buffer[..read]).unwrap());
        }
        gateway.put("foo", "bar").await;
    }
    assert!(text.contains(r#"{"result":{"header":{"#), "{text}");
}

#[tokio::test]
async fn pages_tell_the_version_and_the_health() {
    let gateway = Served::start().await;
    let (code, version) = gateway.fetch("GET /version", "").await;
    assert!(code == 200 && version.contains(r#""etcdserver":"3."#), "{version}");
    assert_eq!(gateway.fetch("GET /health", "").await, (200, r#"{"health":"true","reason":""}"#.to_owned()));
    let (code, metrics) = gateway.fetch("GET /metrics", "").await;
    assert!(code == 200 && metrics.contains("etcd_server_has_leader 1"), "{metrics}");
    gateway.store.stop();
    assert_eq!(gateway.fetch("GET /health", "").await.0, 503);
    assert_eq!(gateway.fetch("GET /readyz", "").await.0, 503);
    assert_eq!(gateway.fetch("GET /livez", "").await.0, 200);
}

/// A browser on this machine would otherwise let every page that it shows use the store.
#[tokio::test]
async fn web_pages_are_refused() {
    let gateway = Served::start().await;
    let mut text = String::new();
    let body = r#"{"key": "Zm9v", "value": "YmFy"}"#;
    let mut socket = gateway.http("POST /v3/kv/put", "origin: http://example.org\r\n", body).await;
    socket.read_to_string(&mut text).await.unwrap();
    assert!(text.starts_with("HTTP/1.1 403"), "{text}");
}

#[tokio::test]
async fn a_unix_socket_is_served_and_replaces_only_a_dead_one() {
    use crate::{Address, Listener};
    let folder = tempfile::tempdir().unwrap();
    let (path, precious) = (folder.path().join("socket"), folder.path().join("precious"));
    std::fs::write(&precious, "data").unwrap();
    assert!(Listener::bind(&Address::Unix(precious)).await.is_err());
    let address: Address = format!("unix://{}", path.display()).parse().unwrap();
    // It never listens, so it refuses connections even while a child of another test has inherited it.
    tokio::net::UnixSocket::new_stream().unwrap().bind(&path).unwrap();
    let listener = Listener::bind(&address).await.unwrap();
    assert!(Listener::bind(&address).await.is_err());

    tokio::spawn(crate::serve(listener, std::sync::Arc::new(super::Memory::default()), crate::Options::default()));
    let (mut socket, mut answer) = (tokio::net::UnixStream::connect(&path).await.unwrap(), String::new());
    socket.write_all(b"POST /v3/cluster/member/list HTTP/1.0\r\nContent-Length: 2\r\n\r\n{}").await.unwrap();
    socket.read_to_string(&mut answer).await.unwrap();
    assert!(answer.contains(&format!(r#""clientURLs":["{address}"]"#)), "{answer}");
}

#[tokio::test]
async fn an_alarm_stops_puts_and_shows_in_the_health_until_it_is_disarmed() {
    let gateway = Served::start().await;
    let alarm = |action| format!(r#"{{"action":"{action}","memberID":"5","alarm":"NOSPACE"}}"#);
    gateway.fetch("POST /v3/maintenance/alarm", &alarm("ACTIVATE")).await;
    let listed = gateway.fetch("POST /v3/maintenance/alarm", "").await.1;
    assert!(listed.contains(r#""alarms":[{"memberID":"5","alarm":"NOSPACE"}]"#), "{listed}");
    assert!(gateway.fetch("POST /v3/kv/put", r#"{"key":"YQ=="}"#).await.1.contains("database space exceeded"));
    assert!(gateway.fetch("POST /v3/maintenance/status", "").await.1.contains("alarm:NOSPACE"));
    assert_eq!(gateway.fetch("GET /health", "").await, (503, r#"{"health":"false","reason":"ALARM NOSPACE"}"#.into()));
    assert_eq!(gateway.fetch("GET /health?exclude=NOSPACE", "").await.0, 200);
    gateway.fetch("POST /v3/maintenance/alarm", &alarm("DEACTIVATE")).await;
    assert_eq!((gateway.put("a", "1").await, gateway.fetch("GET /health", "").await.0), (2, 200));
}
