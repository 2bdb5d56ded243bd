//! A server that speaks etcd's protocol.

use prost::Message;
use tonic::client::Grpc;
use tonic::codegen::http::uri::PathAndQuery;
use tonic::codegen::tokio_stream::{self, StreamExt};
use tonic::transport::{Channel, Endpoint};
use tonic::{Request, Status, Streaming};
use tonic_prost::ProstCodec;

use crate::api::etcdserverpb as pb;

/// Bytes that may be in flight to us. This also limits how many small answers can arrive at once.
const WINDOW: u32 = 16 << 20;

/// A connection. Clones share it.
#[derive(Clone)]
pub(crate) struct Store {
    grpc: Grpc<Channel>,
}

impl Store {
    /// Connects to a server at `host:port`.
    pub(crate) async fn connect(address: &str) -> Result<Self, tonic::transport::Error> {
        let endpoint = Endpoint::from_shared(format!("http://{address}"))?.initial_connection_window_size(WINDOW);
        let channel = endpoint.connect().await?;
        Ok(Self { grpc: Grpc::new(channel).max_decoding_message_size(usize::MAX) })
    }

    /// Makes a call that has one answer.
    pub(crate) async fn call<Q, A>(&self, method: &'static str, request: Q) -> Result<A, Status>
    where
        Q: Message + 'static,
        A: Message + Default + 'static,
    {
        let mut grpc = self.ready().await?;
        let codec = ProstCodec::<Q, A>::default();
        let answer = grpc.unary(Request::new(request), PathAndQuery::from_static(method), codec).await?;
        Ok(answer.into_inner())
    }

    /// Reads a range in parts, and joins them. Where they are parted is up to the server, but not their form.
    pub(crate) async fn range_stream(&self, request: pb::RangeRequest) -> Result<pb::RangeResponse, Status> {
        let mut grpc = self.ready().await?;
        let codec = ProstCodec::<_, pb::RangeStreamResponse>::default();
        let path = PathAndQuery::from_static("/etcdserverpb.KV/RangeStream");
        let mut parts = grpc.server_streaming(Request::new(request), path, codec).await?.into_inner();
        let mut whole = parts.message().await?.and_then(|part| part.range_response).unwrap_or_default();
        while let Some(part) = parts.message().await? {
            let part = part.range_response.unwrap_or_default();
            if whole.header.is_some() || whole.count != 0 || whole.more || whole.kvs.is_empty() || part.kvs.is_empty() {
                return Err(Status::unavailable("a part has no keys, or has what only the last part may have"));
            }
            whole = pb::RangeResponse { kvs: [whole.kvs, part.kvs].concat(), ..part };
        }
        Ok(whole)
    }

    /// Begins a watch, which ends when its answers are dropped.
    pub(crate) async fn watch(&self, request: pb::WatchCreateRequest) -> Result<Streaming<pb::WatchResponse>, Status> {
        let mut grpc = self.ready().await?;
        let codec = ProstCodec::default();
        let request_union = Some(pb::watch_request::RequestUnion::CreateRequest(request));
        let requests = tokio_stream::once(pb::WatchRequest { request_union }).chain(tokio_stream::pending());
        let path = PathAndQuery::from_static("/etcdserverpb.Watch/Watch");
        Ok(grpc.streaming(Request::new(requests), path, codec).await?.into_inner())
    }

    async fn ready(&self) -> Result<Grpc<Channel>, Status> {
        let mut grpc = self.grpc.clone();
        let closed = |error| Status::unavailable(format!("the connection is closed: {error}"));
        grpc.ready().await.map_err(closed)?;
        Ok(grpc)
    }
}
