//! Clients against a gateway whose store is in this process.
#![allow(clippy::unwrap_used)]

mod auth;
mod calls;
mod capacity;
mod cluster;
mod compaction;
mod costs;
mod crowd;
mod encryption;
mod endpoints;
mod environment;
mod epochs;
mod etcdctl;
pub(crate) mod fake;
mod json;
mod large;
mod locks;
mod maintenance;
mod members;
mod misuse;
mod monitoring;
mod options;
mod overtaken;
mod pages;
mod queues;
mod restricted;
mod shared_reads;
mod stalled;
pub(crate) mod store;
mod strangers;
mod tls;
mod vouching;
mod watches;
mod websocket;
mod wire;

use crate::api::etcdserverpb as pb;
use crate::{Administration, Answered, Backend, BackendError, Health, Identity, News, Options, Store, serve};
use fake::Fake;
use hyper::http::uri::PathAndQuery;
use prost::Message;
use std::net::SocketAddr;
use std::sync::Arc;
use store::Memory;
use synod_etcd::Operation;
use tokio::net::TcpListener;
use tokio::task::JoinSet;
use tonic::client::Grpc;
use tonic::transport::{Channel, Endpoint};
use tonic::{Request, Status};
use tonic_prost::ProstCodec;

/// A gateway, until it is dropped.
struct Served<B = Memory> {
    address: SocketAddr,
    store: Arc<B>,
    channel: Channel,
    _task: JoinSet<()>,
}

impl Served {
    async fn start() -> Self {
        Self::with(Arc::new(Memory::default())).await
    }
}

impl<F: Fake> From<Arc<F>> for Backend {
    fn from(fake: Arc<F>) -> Self {
        fake.backend()
    }
}

impl<B> Served<B>
where
    Arc<B>: Into<Backend>,
{
    async fn with(store: Arc<B>) -> Self {
        Self::with_options(store, Options::default()).await
    }

    async fn with_options(store: Arc<B>, options: Options) -> Self {
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let address = listener.local_addr().unwrap();
        let (mut task, backend) = (JoinSet::new(), store.clone().into());
        task.spawn(async move { serve(listener, backend, options).await.unwrap() });
        Self { address, store, channel: connect(address).await, _task: task }
    }
}

impl<B> Served<B> {
    fn client(&self) -> Grpc<Channel> {
        Grpc::new(self.channel.clone()).max_decoding_message_size(usize::MAX)
    }

    /// Makes one call. `method` is a service and a method; the package may be left out if it is the usual one.
    async fn call<A: Message + Default + 'static>(
        &self,
        method: &str,
        request: impl Message + 'static,
    ) -> Result<A, Status> {
        self.request(method, Request::new(request)).await
    }

    async fn request<Q: Message + 'static, A: Message + Default + 'static>(
        &self,
        method: &str,
        request: Request<Q>,
    ) -> Result<A, Status> {
        let mut client = self.client();
        client.ready().await.unwrap();
        let package = if method.contains('.') { "" } else { "etcdserverpb." };
        let path = PathAndQuery::try_from(format!("/{package}{method}")).unwrap();
        client.unary(request, path, ProstCodec::<Q, A>::default()).await.map(tonic::Response::into_inner)
    }

    async fn member_id(&self) -> u64 {
        let listed = self.call::<pb::MemberListResponse>("Cluster/MemberList", pb::MemberListRequest::default()).await;
        listed.unwrap().header.unwrap().member_id
    }

    /// Writes a key, and returns the new revision.
    async fn put(&self, key: &'static str, value: impl Into<bytes::Bytes>) -> i64 {
        let request = pb::PutRequest { key: key.into(), value: value.into(), ..pb::PutRequest::default() };
        let response: pb::PutResponse = self.call("KV/Put", request).await.unwrap();
        response.header.unwrap().revision
    }

    async fn delete(&self, key: &'static str) -> i64 {
        let request = pb::DeleteRangeRequest { key: key.into(), ..pb::DeleteRangeRequest::default() };
        let response: pb::DeleteRangeResponse = self.call("KV/DeleteRange", request).await.unwrap();
        response.header.unwrap().revision
    }
}

async fn connect(address: SocketAddr) -> Channel {
    Endpoint::from_shared(format!("http://{address}")).unwrap().connect().await.unwrap()
}

impl Fake for Memory {
    fn call(&self, request: synod_etcd::Request) -> Answered<'_, Result<synod_etcd::Answer, BackendError>> {
        Box::pin(async move {
            if let Operation::Events(events) | Operation::RetainedEvents(events) = &request.operation {
                self.event_reads.send_modify(|reads| reads.push(events.from.revision.get()));
                self.event_reads_left.acquire().await.unwrap().forget();
            }
            self.execute(&request)
        })
    }

    fn has_quorum(&self) -> bool {
        self.is_up() && !self.is_shut_out()
    }

    fn is_shut_out(&self) -> bool {
        *self.is_shut_out.borrow()
    }

    fn gets_shut_out(&self) -> Answered<'_, ()> {
        Box::pin(async { drop(self.is_shut_out.subscribe().wait_for(|is_shut_out| *is_shut_out).await) })
    }

    fn client(&self) -> synod_kernel::ClientId {
        self.client
    }
}
