//! Clients that take connections, turns and memory, and leave the others what they need.

use super::store::Memory;
use super::{Served, connect};
use crate::api::etcdserverpb as pb;
use crate::gateway::CALLS_MAX;
use crate::memory::{Account, CALL_BYTES, OWN_BYTES, Shared};
use crate::server::Capacity;
use crate::{MemoryShares, Options};
use hyper::http::uri::PathAndQuery;
use std::sync::Arc;
use std::time::Duration;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::TcpStream;
use tokio::task::JoinSet;
use tokio::time::timeout;
use tonic::client::Grpc;
use tonic::{Code, Request, Status};
use tonic_prost::ProstCodec;

const SHARED_BYTES: usize = MemoryShares::FULL.calls_bytes;

impl Served {
    pub(super) async fn within(capacity: Capacity) -> Self {
        let memory =
            MemoryShares { connections: capacity.connections, calls_bytes: capacity.bytes, ..MemoryShares::FULL };
        Self::with_options(Arc::new(Memory::default()), Options { memory, ..Options::default() }).await
    }

    /// Begins puts whose messages never come, on a connection of their own.
    async fn dawdle(&self, calls: usize) -> (Grpc<tonic::transport::Channel>, JoinSet<Status>) {
        let (client, mut tasks) = (Grpc::new(connect(self.address).await), JoinSet::new());
        for _ in 0..calls {
            let mut client = client.clone();
            tasks.spawn(async move {
                client.ready().await.unwrap();
                let (path, nothing) = (PathAndQuery::from_static("/etcdserverpb.KV/Put"), tokio_stream::pending());
                let codec = ProstCodec::<pb::PutRequest, pb::PutResponse>::default();
                client.client_streaming(Request::new(nothing), path, codec).await.unwrap_err()
            });
        }
        (client, tasks)
    }
}

async fn is_answered(socket: &mut TcpStream) -> bool {
    socket.write_all(b"GET /livez HTTP/1.1\r\nhost: here\r\n\r\n").await.unwrap();
    socket.read(&mut [0; 1000]).await.is_ok_and(|count| count > 0)
}

#[tokio::test]
async fn idle_connections_are_closed_for_new_ones_and_those_that_never_called_go_first() {
    let gateway = Served::within(Capacity { connections: 9, bytes: SHARED_BYTES }).await;
    let mut used = TcpStream::connect(gateway.address).await.unwrap();
    assert!(is_answered(&mut used).await);
    let mut watching = super::watches::Watching::start(&gateway).await;
    watching.create(super::watches::prefix("a", "b")).await;
    let mut silent = Vec::new();
    for _ in 0..12 {
        silent.push(TcpStream::connect(gateway.address).await.unwrap());
    }
    assert_eq!(gateway.fetch_with("POST /v3/kv/put", "", r#"{"key":"YQ=="}"#).await.0, 200);
    assert_eq!(watching.events().await.1.len(), 1, "a connection with a call in flight stays");
    assert!(is_answered(&mut used).await, "one that was used stays");
    for socket in &mut silent[..6] {
        assert_eq!(socket.read(&mut [0]).await.unwrap(), 0);
    }
}

#[tokio::test]
async fn calls_that_send_nothing_take_nobodys_turn_and_are_bounded() {
    let gateway = Served::within(Capacity { connections: 8, bytes: (CALLS_MAX + 50) * CALL_BYTES }).await;
    let (_client, mut calls) = gateway.dawdle(CALLS_MAX + 100).await;
    let refused = calls.join_next().await.unwrap().unwrap();
    assert_eq!((refused.code(), refused.message()), (Code::ResourceExhausted, "etcdserver: too many requests"));
    // Sooner than the others are given up.
    assert_eq!(timeout(Duration::from_secs(5), gateway.put("a", "1")).await.unwrap(), 2);
}

#[tokio::test]
async fn long_requests_and_answers_need_memory_and_give_it_back() {
    let gateway = Served::within(Capacity { connections: 8, bytes: 1 << 20 }).await;
    let put = pb::PutRequest { key: "z".into(), value: vec![0; 1 << 20].into(), ..pb::PutRequest::default() };
    assert_eq!(gateway.call::<pb::PutResponse>("KV/Put", put).await.unwrap_err().code(), Code::ResourceExhausted);
    for key in ["a", "b", "c", "d", "e"] {
        gateway.put(key, vec![0; 300_000]).await;
    }
    let range = |end: &'static str| pb::RangeRequest { key: "a".into(), range_end: end.into(), ..Default::default() };
    let all = gateway.call::<pb::RangeResponse>("KV/Range", range("z")).await;
    assert_eq!(all.unwrap_err().code(), Code::ResourceExhausted);
    assert_eq!(gateway.fetch_with("POST /v3/kv/range", "", r#"{"key":"YQ==","range_end":"eg=="}"#).await.0, 429);
    assert_eq!(gateway.call::<pb::RangeResponse>("KV/Range", range("c")).await.unwrap().kvs.len(), 2);
}

#[tokio::test]
async fn a_packed_message_is_taken_and_counts_as_what_it_unpacks_to() {
    let gateway = Served::within(Capacity { connections: 8, bytes: 1 << 20 }).await;
    let put = async |bytes| {
        let mut client = gateway.client().send_compressed(tonic::codec::CompressionEncoding::Gzip);
        client.ready().await.unwrap();
        let put = pb::PutRequest { key: "z".into(), value: vec![0; bytes].into(), ..pb::PutRequest::default() };
        let (path, codec) =
            (PathAndQuery::from_static("/etcdserverpb.KV/Put"), ProstCodec::<_, pb::PutResponse>::default());
        client.unary(Request::new(put), path, codec).await
    };
    put(100_000).await.unwrap();
    assert_eq!(put(1 << 20).await.unwrap_err().message(), "etcdserver: too many requests");
    let bomb = put(3 << 20).await.unwrap_err();
    assert!(bomb.code() == Code::ResourceExhausted && bomb.message().contains("2097152"), "{bomb}");
}

#[tokio::test]
async fn a_streamed_range_without_memory_is_refused() {
    let gateway = Served::within(Capacity { connections: 8, bytes: 3 << 20 }).await;
    for key in ["a", "b", "c", "d", "e", "f", "g", "h", "i", "j", "k", "l", "m", "n", "o", "p", "q", "r", "s", "t"] {
        gateway.put(key, vec![0; 1 << 20]).await;
    }
    let mut client = Grpc::new(connect(gateway.address).await);
    client.ready().await.unwrap();
    let all = Request::new(pb::RangeRequest { key: "a".into(), range_end: "z".into(), ..Default::default() });
    let (path, codec) = (PathAndQuery::from_static("/etcdserverpb.KV/RangeStream"), ProstCodec::default());
    let mut parts =
        client.max_decoding_message_size(usize::MAX).server_streaming(all, path, codec).await.unwrap().into_inner();
    let ended = loop {
        match parts.message().await {
            Ok(Some(pb::RangeStreamResponse { .. })) => {}
            ended => break ended,
        }
    };
    assert_eq!(ended.unwrap_err().code(), Code::ResourceExhausted);
}

#[test]
fn a_connection_with_unread_answers_beyond_the_capacity_gets_no_more_until_they_are_read() {
    let shared = Shared::new(10 * CALL_BYTES);
    let (greedy, other) = (Account::new(shared.clone()), Account::new(shared));
    let (answered, waiting) = (greedy.begin_call().unwrap(), greedy.begin_call().unwrap());
    answered.overdraw(20 * CALL_BYTES).unwrap();
    assert!(waiting.may_overdraw().is_err() && greedy.begin_call().is_err());
    assert!(other.begin_call().unwrap().may_overdraw().is_ok(), "within its own share");
    answered.overdraw(10 * CALL_BYTES).unwrap();
    assert!(other.begin_call().unwrap().may_overdraw().is_err(), "beyond twice the capacity");
    drop(answered);
    assert!(waiting.may_overdraw().is_ok());
}

#[test]
fn each_connection_has_some_memory_when_all_else_is_taken() {
    let shared = Shared::new(10 * CALL_BYTES);
    let fill = |account: Arc<Account>| std::iter::from_fn(|| account.begin_call().ok()).collect::<Vec<_>>();
    let (own, greedy) = (OWN_BYTES / CALL_BYTES, fill(Account::new(shared.clone())));
    assert_eq!((greedy.len(), fill(Account::new(shared.clone())).len()), (own + 10, own));
    drop(greedy);
    assert_eq!(fill(Account::new(shared)).len(), own + 10);
}

#[tokio::test]
async fn json_with_more_parts_than_any_transaction_is_refused_unread() {
    let gateway = Served::start().await;
    let (code, body) =
        gateway.fetch_with("POST /v3/kv/txn", "", &format!("{{\"compare\":[{}", "{},".repeat(20_000))).await;
    assert!(code == 400 && body.contains("too many operations"), "{code} {body}");
}

#[tokio::test]
async fn newcomers_that_compete_for_the_last_connection_each_get_their_turn() {
    let gateway = Served::within(Capacity { connections: 2, bytes: SHARED_BYTES }).await;
    let mut watching = super::watches::Watching::start(&gateway).await;
    watching.create(super::watches::prefix("a", "b")).await;
    let mut first = TcpStream::connect(gateway.address).await.unwrap();
    let mut second = TcpStream::connect(gateway.address).await.unwrap();
    assert!(is_answered(&mut first).await && is_answered(&mut second).await);
}

#[test]
fn streams_leave_a_quarter_to_other_calls() {
    let account = Account::new(Shared::new(100 * CALL_BYTES));
    let stream = || account.begin_call().ok().filter(|charge| charge.may_stream().is_ok());
    let streams: Vec<_> = std::iter::from_fn(stream).collect();
    let calls: Vec<_> = std::iter::from_fn(|| account.begin_call().ok()).collect();
    assert_eq!((streams.len(), calls.len()), (75 + OWN_BYTES / CALL_BYTES, 25));
}
