//! Clients that stop reading hold little memory, and lose it when others need it.

use super::Served;
use super::cluster::soon;
use super::store::Memory;
use super::watches::{Watching, prefix};
use crate::api::etcdserverpb as pb;
use crate::long::SHORT_READING_TIME;
use crate::server::Capacity;
use crate::{MemoryShares, Options};
use std::sync::Arc;
use tokio::time::{advance, pause, resume};
use tonic::client::Grpc;
use tonic::transport::{Channel, Endpoint};
use tonic::{Code, Request};
use tonic_prost::ProstCodec;

const MIB: usize = 1 << 20;

impl Served {
    /// A connection of its own, which takes only 64 KiB that its program has not read.
    async fn narrow_client(&self) -> Grpc<Channel> {
        let endpoint = Endpoint::from_shared(format!("http://{}", self.address)).unwrap();
        Grpc::new(endpoint.initial_stream_window_size(64 << 10).connect().await.unwrap())
    }

    async fn watcher(&self, request: pb::WatchCreateRequest) -> Watching {
        let mut watching = Watching::start_on(self.narrow_client().await, Request::new).await;
        watching.create(request).await;
        watching
    }
}

#[tokio::test]
async fn a_watcher_that_stops_reading_holds_one_answer_and_misses_nothing_afterwards() {
    for fragment in [false, true] {
        let gateway = Served::start().await;
        let mut stalled = gateway.watcher(pb::WatchCreateRequest { fragment, ..prefix("k", "l") }).await;
        let mut reading = gateway.watcher(prefix("k", "l")).await;
        let mut revisions = Vec::new();
        for _ in 0..8 {
            revisions.push(gateway.put("k", vec![7; MIB]).await);
            reading.events().await;
        }
        let encoded = gateway.metric("etcd_network_client_grpc_sent_bytes_total").await.unwrap();
        assert!(encoded < f64::from(10 << 20), "eight answers for one watcher, and one for the other: {encoded}");
        let mut told = Vec::new();
        while told.len() < revisions.len() {
            told.extend(stalled.events().await.1.into_iter().map(|(_, _, revision)| revision));
        }
        assert_eq!(told, revisions);
    }
}

#[tokio::test]
async fn watchers_that_stop_reading_delay_no_small_event_and_are_cut_off_when_others_need_the_memory() {
    let memory = MemoryShares { stream_answers_bytes: 8 * MIB, ..MemoryShares::FULL };
    let gateway = Served::with_options(Arc::new(Memory::default()), Options { memory, ..Options::default() }).await;
    let mut stalled = Vec::new();
    for _ in 0..7 {
        stalled.push(gateway.watcher(prefix("k", "l")).await);
    }
    let mut reading = gateway.watcher(prefix("a", "b")).await;
    gateway.put("k", vec![7; MIB]).await;
    let small = gateway.put("a", "small").await;
    assert_eq!(soon(reading.events()).await.1[0].2, small);

    pause();
    advance(SHORT_READING_TIME).await;
    resume();
    let large = gateway.put("a", vec![7; MIB]).await;
    assert_eq!(soon(reading.events()).await.1[0].2, large);
    for watching in &mut stalled {
        watching.end().await;
    }
}

#[tokio::test]
async fn an_answer_counts_until_it_is_read_although_its_call_has_ended() {
    let gateway = Served::within(Capacity { connections: 8, bytes: 4 * MIB }).await;
    gateway.put("k", vec![7; MIB]).await;
    let mut client = gateway.narrow_client().await;
    let mut get = async || {
        client.ready().await.unwrap();
        let request = Request::new(pb::RangeRequest { key: "k".into(), ..Default::default() });
        let codec = ProstCodec::<_, pb::RangeResponse>::default();
        client.server_streaming(request, "/etcdserverpb.KV/Range".parse().unwrap(), codec).await
    };
    let mut unread = Vec::new();
    let refusal = loop {
        match get().await {
            Ok(response) => unread.push(response.into_inner()),
            Err(status) => break status,
        }
        assert!(unread.len() <= 4, "more is unread than the gateway has memory for");
    };
    assert_eq!(refusal.code(), Code::ResourceExhausted);
    for mut answers in unread {
        answers.message().await.unwrap().unwrap();
    }
    get().await.unwrap();
}
