//! Calls over WebSocket.

use super::Served;
use super::cluster::soon;
use futures_util::{SinkExt, StreamExt};
use serde_json::{Value, json};
use tokio::net::TcpStream;
use tokio_tungstenite::tungstenite::client::IntoClientRequest;
use tokio_tungstenite::tungstenite::{Error, Message};
use tokio_tungstenite::{WebSocketStream, client_async};

#[derive(Debug)]
pub(super) struct Socket(WebSocketStream<TcpStream>);

/// Opens a WebSocket with further headers. The error is the code of the response.
pub(super) async fn open<B>(gateway: &Served<B>, path: &str, headers: &[(&'static str, &str)]) -> Result<Socket, u16> {
    let mut request = format!("ws://{}{path}", gateway.address).into_client_request().unwrap();
    for (name, value) in headers {
        request.headers_mut().insert(*name, value.parse().unwrap());
    }
    match client_async(request, TcpStream::connect(gateway.address).await.unwrap()).await {
        Ok((socket, _)) => Ok(Socket(socket)),
        Err(Error::Http(response)) => Err(response.status().as_u16()),
        Err(error) => panic!("{error}"),
    }
}

impl Socket {
    /// The next answer; `None` once the gateway has closed the socket in order.
    pub(super) async fn receive(&mut self) -> Option<Value> {
        match soon(self.0.next()).await.unwrap().unwrap() {
            Message::Text(text) => Some(serde_json::from_str(&text).unwrap()),
            Message::Close(_) => self.0.flush().await.ok().and(None),
            other => panic!("{other:?}"),
        }
    }

    async fn ask(&mut self, request: impl ToString) -> Value {
        self.0.send(Message::text(request.to_string())).await.unwrap();
        self.receive().await.unwrap()
    }
}

/// The key is "a".
fn watch() -> Value {
    json!({ "create_request": { "key": "YQ==" } })
}

#[tokio::test]
async fn a_watch_goes_both_ways_and_ends_with_its_socket() {
    let gateway = Served::start().await;
    let mut socket = open(&gateway, "/v3/watch", &[]).await.unwrap();
    assert_eq!(socket.ask(watch()).await["result"]["created"], true);
    gateway.put("a", vec![0; 300_000]).await;
    assert_eq!(socket.receive().await.unwrap()["result"]["events"][0]["kv"]["value"], "A".repeat(400_000));
    assert_eq!(socket.ask(watch()).await["result"]["watch_id"], "1");
    assert_eq!(socket.ask(json!({ "cancel_request": { "watch_id": 1 } })).await["result"]["canceled"], true);
    socket.0.close(None).await.unwrap();
    assert_eq!(socket.receive().await, None);
    soon(async { while !gateway.fetch("GET /metrics", "").await.1.contains("synod_gateway_watches 0") {} }).await;
}

#[tokio::test]
async fn any_call_can_be_made_and_a_socket_ends_with_its_call() {
    let gateway = Served::start().await;
    let mut grant = open(&gateway, "/v3beta/lease/grant", &[]).await.unwrap();
    assert_eq!(grant.ask(json!({ "ID": 7, "TTL": 60 })).await["TTL"], "60");
    assert_eq!(grant.receive().await, None);
    let mut renewals = open(&gateway, "/v3/lease/keepalive", &[]).await.unwrap();
    for _ in 0..2 {
        assert_eq!(renewals.ask(json!({ "ID": 7 })).await["result"]["TTL"], "60");
    }
    let mut put = open(&gateway, "/v3/kv/put", &[]).await.unwrap();
    assert_eq!(put.ask("{}").await["message"], "etcdserver: key is not provided");
    assert_eq!(open(&gateway, "/v3/none", &[]).await.unwrap_err(), 404);
    assert_eq!(open(&gateway, "/v3/watch", &[("sec-websocket-version", "8")]).await.unwrap_err(), 400);
}

#[tokio::test]
async fn a_message_that_is_too_long_or_no_json_ends_the_call_with_its_cause() {
    let gateway = Served::start().await;
    for (message, cause) in [(" ".repeat(33 << 10), "at most 32768 bytes"), ("{".to_owned(), "EOF while parsing")] {
        let refusal = open(&gateway, "/v3/watch", &[]).await.unwrap().ask(message).await;
        assert!(refusal["error"]["message"].as_str().unwrap().contains(cause), "{refusal}");
    }
}

#[tokio::test]
async fn users_show_their_token_as_a_header_or_as_a_protocol() {
    let gateway = Served::start().await.with_users().await;
    let token = gateway.log_in("ann", "ann").await.unwrap();
    let protocols = format!("Bearer, {token}");
    for (headers, is_refused) in [
        (&[("authorization", &token[..])][..], Value::Null),
        (&[("sec-websocket-protocol", &protocols[..])], Value::Null),
        (&[], Value::Bool(true)),
    ] {
        let created = open(&gateway, "/v3/watch", headers).await.unwrap().ask(watch()).await;
        assert_eq!((&created["result"]["created"], &created["result"]["canceled"]), (&true.into(), &is_refused));
    }
}

/// Browsers let any page open a WebSocket to any address.
#[tokio::test]
async fn no_web_page_opens_a_socket() {
    let gateway = Served::start().await;
    let own = format!("http://{}", gateway.address);
    assert!(open(&gateway, "/v3/watch", &[("origin", &own)]).await.is_ok());
    for headers in [
        &[("origin", "http://example.org")][..],
        &[("origin", "null")],
        &[("origin", "http://127.0.0.1:1")],
        &[("origin", "http://forged.example:2379"), ("host", "forged.example:2379")],
    ] {
        assert_eq!(open(&gateway, "/v3/watch", headers).await.unwrap_err(), 403, "{headers:?}");
    }
}
