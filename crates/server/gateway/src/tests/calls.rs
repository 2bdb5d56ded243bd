//! What calls answer, and how invalid ones are refused.

use super::Served;
use crate::api::etcdserverpb as pb;
use crate::api::v3electionpb::{
    CampaignRequest, CampaignResponse, LeaderRequest, LeaderResponse, ProclaimRequest, ProclaimResponse, ResignRequest,
    ResignResponse,
};
use crate::api::v3lockpb::{LockRequest, LockResponse, UnlockRequest, UnlockResponse};
use crate::tests::fake::Fake;
use crate::{Options, ServeError, serve};
use pb::compare::{CompareResult, CompareTarget, TargetUnion};
use pb::request_op::Request as Op;
use pb::response_op::Response;
use std::time::Duration;
use tokio::net::TcpListener;
use tokio_stream::StreamExt;
use tonic::{Code, Request, Status};

fn get(key: &'static str) -> pb::RangeRequest {
    pb::RangeRequest { key: key.into(), ..pb::RangeRequest::default() }
}

fn put(key: &'static str, value: &'static str) -> pb::PutRequest {
    pb::PutRequest { key: key.into(), value: value.into(), ..pb::PutRequest::default() }
}

/// What clients make locks of: write a key if it does not exist, else read it.
fn acquire(key: &'static str, value: &'static str) -> pb::TxnRequest {
    let compare = pb::Compare {
        result: CompareResult::Equal.into(),
        target: CompareTarget::Create.into(),
        key: key.into(),
        range_end: bytes::Bytes::new(),
        target_union: Some(TargetUnion::CreateRevision(0)),
    };
    pb::TxnRequest {
        compare: vec![compare],
        success: vec![pb::RequestOp { request: Some(Op::RequestPut(put(key, value))) }],
        failure: vec![pb::RequestOp { request: Some(Op::RequestRange(get(key))) }],
    }
}

#[tokio::test]
async fn a_key_is_written_once_and_then_read_at_any_revision() {
    let gateway = Served::start().await;
    let first: pb::TxnResponse = gateway.call("KV/Txn", acquire("lock", "a")).await.unwrap();
    let second: pb::TxnResponse = gateway.call("KV/Txn", acquire("lock", "b")).await.unwrap();
    assert_eq!((first.succeeded, second.succeeded), (true, false));
    let Some(Response::ResponseRange(read)) = &second.responses[0].response else { panic!("{second:?}") };
    assert_eq!((&*read.kvs[0].value, read.kvs[0].create_revision), (&b"a"[..], 2));

    assert_eq!(gateway.put("lock", "c").await, 3);
    let old = pb::RangeRequest { revision: 2, ..get("lock") };
    let old: pb::RangeResponse = gateway.call("KV/Range", old).await.unwrap();
    let header = old.header.unwrap();
    assert_eq!((&*old.kvs[0].value, old.count, header.revision), (&b"a"[..], 1, 3));
    assert!(header.cluster_id != 0 && header.member_id != 0);
}

#[tokio::test]
async fn a_range_larger_than_an_answer_of_the_store_arrives_whole() {
    let gateway = Served::start().await;
    for key in ["a", "b", "c", "d", "e", "f"] {
        gateway.put(key, vec![7; 1 << 20]).await;
    }
    let all = pb::RangeRequest { range_end: "\0".into(), ..get("a") };
    let all: pb::RangeResponse = gateway.call("KV/Range", all).await.unwrap();
    assert_eq!(all.kvs.iter().map(|kv| kv.value.len()).sum::<usize>(), 6 << 20);
    assert_eq!((all.count, all.more), (6, false));
}

/// Clients know errors by these texts.
#[tokio::test]
async fn errors_are_those_of_etcd() {
    let gateway = Served::start().await;
    gateway.put("a", "1").await;
    let refused = |code: Code, text: &str, status: Result<(), Status>| {
        let status = status.unwrap_err();
        assert_eq!((status.code(), status.message()), (code, text));
    };
    let range = async |request| gateway.call::<pb::RangeResponse>("KV/Range", request).await.map(drop);
    let write = async |request| gateway.call::<pb::PutResponse>("KV/Put", request).await.map(drop);

    refused(Code::InvalidArgument, "etcdserver: key is not provided", range(get("")).await);
    let future = pb::RangeRequest { revision: 9, ..get("a") };
    refused(Code::OutOfRange, "etcdserver: mvcc: required revision is a future revision", range(future).await);
    let sorted = pb::RangeRequest { sort_order: 9, ..get("a") };
    refused(Code::InvalidArgument, "etcdserver: invalid sort option", range(sorted).await);
    let leased = pb::PutRequest { lease: 9, ..put("a", "1") };
    refused(Code::NotFound, "etcdserver: requested lease not found", write(leased).await);
    let large = pb::PutRequest { value: vec![7; 3 << 19].into(), ..put("a", "") };
    refused(Code::InvalidArgument, "etcdserver: request is too large", write(large).await);
    let larger = pb::PutRequest { value: vec![7; 4 << 19].into(), ..put("a", "") };
    let larger = write(larger).await.unwrap_err();
    assert_eq!(larger.code(), Code::ResourceExhausted, "{larger}");
    let operations = vec![pb::RequestOp { request: Some(Op::RequestRange(get("a"))) }; 129];
    let long = pb::TxnRequest { success: operations, ..pb::TxnRequest::default() };
    let long = gateway.call::<pb::TxnResponse>("KV/Txn", long).await.map(drop);
    refused(Code::InvalidArgument, "etcdserver: too many operations in txn request", long);
}

#[tokio::test]
async fn many_leases_are_renewed_on_one_stream() {
    let gateway = Served::start().await;
    for id in 1..=50 {
        let granted: pb::LeaseGrantResponse =
            gateway.call("Lease/LeaseGrant", pb::LeaseGrantRequest { ttl: 60, id }).await.unwrap();
        assert_eq!((granted.id, granted.ttl), (id, 60));
    }
    let mut client = gateway.client();
    client.ready().await.unwrap();
    let ids = tokio_stream::iter((1..=8000).map(|id| pb::LeaseKeepAliveRequest { id }));
    let path = "/etcdserverpb.Lease/LeaseKeepAlive".parse().unwrap();
    let codec = tonic_prost::ProstCodec::<_, pb::LeaseKeepAliveResponse>::default();
    let renewed = client.streaming(Request::new(ids), path, codec).await.unwrap().into_inner();
    let renewed: Vec<_> = renewed.map(|renewed| renewed.map(|it| (it.id, it.ttl)).unwrap()).collect().await;
    let expected: Vec<_> = (1..=8000).map(|id| (id, if id <= 50 { 60 } else { 0 })).collect();
    assert_eq!(renewed, expected);

    let asked = pb::LeaseTimeToLiveRequest { id: 7, keys: true };
    let left: pb::LeaseTimeToLiveResponse = gateway.call("Lease/LeaseTimeToLive", asked).await.unwrap();
    assert!((50..=60).contains(&left.ttl) && left.granted_ttl == 60, "{left:?}");
}

/// Whoever vanishes while it waits must not get the lock later.
#[tokio::test]
async fn a_lock_passes_to_the_next_that_still_waits() {
    let gateway = Served::start().await;
    let lock = async |lease| {
        let request = LockRequest { name: "l".into(), lease };
        gateway.call::<LockResponse>("v3lockpb.Lock/Lock", request).await.unwrap().key
    };
    for id in 1..=3 {
        let grant = pb::LeaseGrantRequest { ttl: 60, id };
        gateway.call::<pb::LeaseGrantResponse>("Lease/LeaseGrant", grant).await.unwrap();
    }
    let queue = pb::RangeRequest { range_end: "l0".into(), ..get("l/") };
    let wait_for = async |entries: i64| {
        while gateway.call::<pb::RangeResponse>("KV/Range", queue.clone()).await.unwrap().count != entries {}
    };
    let first = lock(1).await;
    assert_eq!(first, "l/1");
    tokio::select! {
        _ = lock(2) => panic!("two have the lock"),
        () = wait_for(2) => {}
    }
    wait_for(1).await;
    let unlock = async {
        wait_for(2).await;
        gateway.call::<UnlockResponse>("v3lockpb.Lock/Unlock", UnlockRequest { key: first }).await.unwrap();
    };
    let (third, ()) = tokio::join!(lock(3), unlock);
    assert_eq!(third, "l/3");
}

#[tokio::test]
async fn observers_hear_what_each_leader_says() {
    let gateway = Served::start().await;
    let mut client = gateway.client();
    client.ready().await.unwrap();
    let path = "/v3electionpb.Election/Observe".parse().unwrap();
    let codec = tonic_prost::ProstCodec::<LeaderRequest, LeaderResponse>::default();
    let observed = tokio_stream::once(LeaderRequest { name: "e".into() });
    let mut said = client.streaming(Request::new(observed), path, codec).await.unwrap().into_inner();
    let mut hear = async || said.message().await.unwrap().unwrap().kv.unwrap().value;

    for (lease, values) in [(1, ["a", "b"]), (2, ["c", "d"])] {
        let grant = pb::LeaseGrantRequest { ttl: 60, id: lease };
        gateway.call::<pb::LeaseGrantResponse>("Lease/LeaseGrant", grant).await.unwrap();
        let campaign = CampaignRequest { name: "e".into(), lease, value: values[0].into() };
        let won: CampaignResponse = gateway.call("v3electionpb.Election/Campaign", campaign).await.unwrap();
        assert_eq!(hear().await, values[0]);
        let (leader, value) = (won.leader.clone(), values[1].into());
        let proclaim = ProclaimRequest { leader, value };
        gateway.call::<ProclaimResponse>("v3electionpb.Election/Proclaim", proclaim.clone()).await.unwrap();
        assert_eq!(hear().await, values[1]);
        let resign = ResignRequest { leader: won.leader };
        gateway.call::<ResignResponse>("v3electionpb.Election/Resign", resign).await.unwrap();
        let late = gateway.call::<ProclaimResponse>("v3electionpb.Election/Proclaim", proclaim).await;
        assert_eq!(late.unwrap_err().message(), "election: not leader");
    }
}

/// Some clients replace the addresses they were given by those of the members.
#[tokio::test]
async fn the_only_member_is_the_gateway() {
    let gateway = Served::start().await;
    let list: pb::MemberListResponse =
        gateway.call("Cluster/MemberList", pb::MemberListRequest::default()).await.unwrap();
    let urls: Vec<_> = list.members.iter().flat_map(|member| &member.client_ur_ls).collect();
    assert_eq!(urls, [&format!("http://{}", gateway.address)]);
    let added = gateway.call::<pb::MemberAddResponse>("Cluster/MemberAdd", pb::MemberAddRequest::default()).await;
    assert_eq!(added.unwrap_err().code(), Code::FailedPrecondition);
}

#[tokio::test]
async fn without_a_quorum_clients_hear_so_at_once() {
    let gateway = Served::start().await;
    gateway.store.stop();
    let mut request = Request::new(get("a"));
    request.metadata_mut().insert("hasleader", "true".parse().unwrap());
    request.set_timeout(Duration::from_secs(30));
    let refused = gateway.request::<_, pb::RangeResponse>("KV/Range", request).await.unwrap_err();
    assert_eq!((refused.code(), refused.message()), (Code::Unavailable, "etcdserver: no leader"));
    let status: pb::StatusResponse = gateway.call("Maintenance/Status", pb::StatusRequest {}).await.unwrap();
    assert_eq!((status.leader, status.errors), (0, vec!["etcdserver: no leader".to_owned()]));
}

#[tokio::test]
async fn only_a_shared_gateway_listens_to_other_machines() {
    let listener = TcpListener::bind("0.0.0.0:0").await.unwrap();
    let store = std::sync::Arc::new(super::store::Memory::default());
    let refused = serve(listener, store, Options::default()).await;
    assert!(matches!(refused, Err(ServeError::NotLoopback(_))), "{refused:?}");
}

/// Replicas that go out of reach with the first put that is sent to them.
#[derive(Default)]
struct Vanishing(std::sync::atomic::AtomicU32);

impl Vanishing {
    fn writes(&self) -> u32 {
        self.0.load(std::sync::atomic::Ordering::Relaxed)
    }
}

impl Fake for Vanishing {
    fn call(
        &self,
        request: synod_etcd::Request,
    ) -> crate::Answered<'_, Result<synod_etcd::Answer, crate::BackendError>> {
        self.0.fetch_add(
            matches!(request.operation, synod_etcd::Operation::Put(_)).into(),
            std::sync::atomic::Ordering::Relaxed,
        );
        Box::pin(std::future::pending())
    }

    fn has_quorum(&self) -> bool {
        self.writes() == 0
    }
}

#[tokio::test]
async fn no_leader_means_that_a_write_was_not_sent() {
    let gateway = Served::with(std::sync::Arc::new(Vanishing::default())).await;
    for text in ["etcdserver: request timed out, possibly due to connection lost", "etcdserver: no leader"] {
        let put = pb::PutRequest { key: "a".into(), ..pb::PutRequest::default() };
        let refused = gateway.call::<pb::PutResponse>("KV/Put", put).await.unwrap_err();
        assert_eq!((refused.message(), gateway.store.writes()), (text, 1));
    }
}

#[tokio::test]
async fn who_watches_the_health_hears_when_it_changes() {
    use crate::api::health::health_check_response::ServingStatus;
    use crate::api::health::{HealthCheckRequest, HealthCheckResponse};
    let gateway = Served::start().await;
    let (mut client, path) = (gateway.client(), "/grpc.health.v1.Health/Watch".try_into().unwrap());
    client.ready().await.unwrap();
    let codec = tonic_prost::ProstCodec::<HealthCheckRequest, HealthCheckResponse>::default();
    let watching = client.server_streaming(Request::new(HealthCheckRequest::default()), path, codec).await;
    let mut health = watching.unwrap().into_inner();
    assert_eq!(health.message().await.unwrap().unwrap().status(), ServingStatus::Serving);
    gateway.store.stop();
    assert_eq!(health.message().await.unwrap().unwrap().status(), ServingStatus::NotServing);
}
