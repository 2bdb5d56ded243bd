//! The two calls of etcd's interface that are needed, and their messages.

use prost::Message;
use prost::bytes::Bytes;
use tonic::client::Grpc;
use tonic::codegen::http::uri::PathAndQuery;
use tonic::transport::{Channel, Endpoint};
use tonic::{Request, Status};
use tonic_prost::ProstCodec;

/// `etcdserverpb.PutRequest`, as far as we use it.
#[derive(Clone, PartialEq, Message)]
pub(crate) struct PutRequest {
    #[prost(bytes = "vec", tag = "1")]
    pub(crate) key: Vec<u8>,
    #[prost(bytes = "vec", tag = "2")]
    pub(crate) value: Vec<u8>,
}

/// `etcdserverpb.RangeRequest`, as far as we use it: a linearizable read of one key.
#[derive(Clone, PartialEq, Message)]
pub(crate) struct RangeRequest {
    #[prost(bytes = "vec", tag = "1")]
    pub(crate) key: Vec<u8>,
}

/// `etcdserverpb.PutResponse` and `RangeResponse`, as far as we use them.
#[derive(Clone, PartialEq, Message)]
pub(crate) struct Response {
    #[prost(message, optional, tag = "1")]
    pub(crate) header: Option<ResponseHeader>,
    /// What was read. Its content is not looked at.
    #[prost(bytes = "bytes", repeated, tag = "2")]
    pub(crate) kvs: Vec<Bytes>,
}

/// `etcdserverpb.ResponseHeader`, as far as we use it.
#[derive(Clone, PartialEq, Message)]
pub(crate) struct ResponseHeader {
    #[prost(int64, tag = "3")]
    pub(crate) revision: i64,
}

/// One connection. Clones share it.
#[derive(Clone)]
pub(crate) struct Kv {
    grpc: Grpc<Channel>,
}

impl Kv {
    /// Connects to a member at `host:port`.
    pub(crate) async fn connect(endpoint: &str) -> Result<Self, tonic::transport::Error> {
        let channel = Endpoint::from_shared(format!("http://{endpoint}"))?.connect().await?;
        Ok(Self { grpc: Grpc::new(channel) })
    }

    /// Puts a key and returns the store's revision after it.
    pub(crate) async fn put(&mut self, key: Vec<u8>, value: Vec<u8>) -> Result<i64, Status> {
        self.call("/etcdserverpb.KV/Put", PutRequest { key, value }).await
    }

    /// Reads a key and returns the store's revision.
    pub(crate) async fn get(&mut self, key: Vec<u8>) -> Result<i64, Status> {
        self.call("/etcdserverpb.KV/Range", RangeRequest { key }).await
    }

    async fn call<R: Message + 'static>(&mut self, path: &'static str, request: R) -> Result<i64, Status> {
        let closed = |error| Status::unavailable(format!("the connection is closed: {error}"));
        self.grpc.ready().await.map_err(closed)?;
        let codec: ProstCodec<R, Response> = ProstCodec::default();
        let response = self.grpc.unary(Request::new(request), PathAndQuery::from_static(path), codec).await?;
        let header = response.into_inner().header.ok_or_else(|| Status::internal("an answer without a header"))?;
        Ok(header.revision)
    }
}
