//! A put into CometBFT's example store: a transaction `key=value`, which one node answers once it is in a block.

use crate::Problem;
use http_body_util::{BodyExt, Empty};
use hyper::Request;
use hyper::body::Bytes;
use hyper::client::conn::http1::{SendRequest, handshake};
use hyper_util::rt::TokioIo;
use serde_json::Value;
use tokio::net::TcpStream;

/// A connection to one node. It carries one call at a time.
pub(crate) struct Node(SendRequest<Empty<Bytes>>);

impl Node {
    /// Connects to a node at `host:port`.
    pub(crate) async fn connect(endpoint: &str) -> Result<Self, Problem> {
        let stream = TcpStream::connect(endpoint).await?;
        stream.set_nodelay(true)?;
        let (sender, connection) = handshake(TokioIo::new(stream)).await?;
        tokio::spawn(connection);
        Ok(Self(sender))
    }

    /// Puts a key. The value becomes as many letters, because the store refuses some other bytes.
    pub(crate) async fn put(&mut self, key: &[u8], value: &[u8]) -> Result<(), Problem> {
        let value: String = value.iter().map(|byte| char::from(b'a' + byte % 26)).collect();
        let path = format!("/broadcast_tx_commit?tx=%22{}%3D{value}%22", String::from_utf8_lossy(key));
        self.0.ready().await?;
        let response = self.0.send_request(Request::get(path).header("host", "localhost").body(Empty::new())?).await?;
        let answer: Value = serde_json::from_slice(&response.into_body().collect().await?.to_bytes())?;
        let is_committed = ["check_tx", "tx_result"].iter().all(|step| answer["result"][step]["code"] == 0);
        if is_committed { Ok(()) } else { Err(answer.to_string().into()) }
    }
}
