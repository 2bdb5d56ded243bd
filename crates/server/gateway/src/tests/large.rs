//! Calls that are larger than one operation of the store, and the limits that remain.

use super::Served;
use super::maintenance::compare_stream;
use super::store::Memory;
use super::watches::{Watching, prefix};
use crate::api::{etcdserverpb as pb, mvccpb};
use crate::gateway::Gateway;
use crate::tests::fake::Fake;
use crate::{Answered, BackendError, MemoryShares, Options};
use bytes::Bytes;
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;
use synod_etcd::{Answer, LeaseId, Level, Operation, PutRequest, Request, Revision, USUAL_CHANGES};
use synod_net::http::Stop;
use tokio::time::timeout;
use tonic::client::Grpc;
use tonic::{Code, Status};

const MIB: usize = 1 << 20;

impl Memory {
    fn run(&self, operation: Operation) -> Answer {
        self.execute(&operation.into()).unwrap()
    }

    /// Writes so many keys that begin with `k`, with keys and values of these sizes.
    fn fill(&self, count: usize, key_bytes: usize, value_bytes: usize, lease: i64) {
        let value = Bytes::from(vec![7; value_bytes]);
        for number in 0..count {
            let (key, lease) = (format!("k{number:0key_bytes$}").into(), LeaseId::new(lease));
            let answer =
                self.run(Operation::Put(PutRequest { key, value: value.clone(), lease, ..Default::default() }));
            assert!(matches!(answer, Answer::Put(_)), "{answer:?}");
        }
    }

    /// The revision, and the bytes that the state takes.
    fn status(&self) -> (Revision, u64) {
        let Answer::Status { revision, bytes, .. } = self.run(Operation::Status) else { panic!() };
        (revision, bytes)
    }
}

fn with_long_answers(long_answers_bytes: usize) -> Options {
    Options { memory: MemoryShares { long_answers_bytes, ..MemoryShares::FULL }, ..Options::default() }
}

async fn list(gateway: &Served<impl Sized>, revision: i64) -> Result<pb::RangeResponse, Status> {
    let all = pb::RangeRequest { key: "k".into(), range_end: "l".into(), revision, ..Default::default() };
    gateway.call("KV/Range", all).await
}

async fn delete_all(gateway: &Served, prev_kv: bool) -> Result<pb::DeleteRangeResponse, Status> {
    gateway.call("KV/DeleteRange", pb::DeleteRangeRequest { key: "k".into(), range_end: "l".into(), prev_kv }).await
}

/// Why a stream ends that has only fragments left.
async fn end_after_fragments(mut watching: Watching) -> Status {
    loop {
        match watching.answers.message().await {
            Ok(answer) => assert!(answer.unwrap().fragment, "a client would take a part for the whole"),
            Err(status) => return status,
        }
    }
}

/// A store in which somebody overwrites the last key, compacts and sweeps after every piece of a range.
struct Churning(Memory);

impl Fake for Churning {
    fn call(&self, request: Request) -> Answered<'_, Result<Answer, BackendError>> {
        let answer = self.0.execute(&request);
        if matches!(request.operation, Operation::Range(_) | Operation::HeldRange(_)) {
            let value = format!("after {}", self.0.status().0.get()).into();
            self.0.run(Operation::Put(PutRequest { key: "kz".into(), value, ..PutRequest::default() }));
            self.0.run(Operation::Compact { revision: self.0.status().0 });
            self.0.run(Operation::Sweep);
        }
        Box::pin(async move { answer })
    }
}

#[tokio::test]
async fn a_long_list_outlasts_compactions_unless_it_names_a_revision() {
    let store = Memory::default();
    store.fill(12, 2, MIB, 0);
    let gateway = Served::with(Arc::new(Churning(store))).await;
    let listed = list(&gateway, 0).await.unwrap();
    let (revision, last) = (listed.header.unwrap().revision, listed.kvs.last().unwrap());
    assert_eq!((listed.kvs.len(), listed.count), (13, 13));
    assert_eq!(last.value, format!("after {}", revision - 1), "the value that the key had at that revision");
    let refused = list(&gateway, gateway.store.0.status().0.get()).await.unwrap_err();
    assert_eq!(refused.message(), "etcdserver: mvcc: required revision has been compacted");
}

#[tokio::test]
async fn a_range_beyond_the_memory_for_long_answers_is_refused_early_and_gives_it_back() {
    let options = with_long_answers(8 * MIB);
    let gateway = Served::with_options(Arc::new(Memory::default()), options).await;
    gateway.store.fill(6, 2, MIB, 0);
    for _ in 0..3 {
        assert_eq!(list(&gateway, 0).await.unwrap().kvs.len(), 6);
    }
    gateway.store.fill(60, 2, MIB, 0);
    let before = gateway.store.executed();
    let refused = list(&gateway, 0).await.unwrap_err();
    assert!(refused.code() == Code::ResourceExhausted && refused.message().contains("8 MiB"), "{refused}");
    assert!(gateway.store.executed() - before < 10, "it is not read to its end");
    assert_eq!(list(&gateway, 7).await.unwrap().kvs.len(), 6);
}

#[tokio::test]
async fn a_client_that_leaves_a_long_answer_unread_harms_no_short_one_and_is_cut_off_when_others_need_the_memory() {
    let options = with_long_answers(40 * MIB);
    let gateway = Served::with_options(Arc::new(Memory::default()), options).await;
    gateway.store.fill(39, 2, MIB, 0);
    let mut client = Grpc::new(super::connect(gateway.address).await).max_decoding_message_size(usize::MAX);
    client.ready().await.unwrap();
    let all = tonic::Request::new(pb::RangeRequest { key: "k".into(), range_end: "l".into(), ..Default::default() });
    let codec = tonic_prost::ProstCodec::<_, pb::RangeResponse>::default();
    let _unread = client.server_streaming(all, "/etcdserverpb.KV/Range".parse().unwrap(), codec).await.unwrap();
    gateway.store.fill(3000, 8, 500, 0);
    let short = pb::RangeRequest { key: "k000".into(), range_end: "k001".into(), ..Default::default() };
    assert_eq!(gateway.call::<pb::RangeResponse>("KV/Range", short).await.unwrap().kvs.len(), 3000);
    assert_eq!(list(&gateway, 10).await.unwrap_err().code(), Code::ResourceExhausted);
    tokio::time::pause();
    tokio::time::advance(crate::long::READING_TIME).await;
    tokio::time::resume();
    super::cluster::soon(async { while list(&gateway, 10).await.is_err() {} }).await;
}

#[tokio::test]
async fn a_watch_gets_a_large_revision_in_one_message_or_in_fragments() {
    let gateway = Served::start().await;
    gateway.store.fill(12, 2, MIB, 0);
    let (mut whole, mut fragmented) = (Watching::start(&gateway).await, Watching::start(&gateway).await);
    whole.create(pb::WatchCreateRequest { prev_kv: true, ..prefix("k", "l") }).await;
    fragmented.create(pb::WatchCreateRequest { prev_kv: true, fragment: true, ..prefix("k", "l") }).await;
    assert_eq!(delete_all(&gateway, false).await.unwrap().deleted, 12);
    let events = whole.next().await.events;
    assert!(events.len() == 12 && events.iter().all(|event| event.prev_kv.as_ref().unwrap().value.len() == MIB));
    for (index, event) in events.iter().enumerate() {
        let fragment = fragmented.next().await;
        assert!(fragment.events == [event.clone()] && fragment.fragment == (index < 11), "{index}");
    }
}

#[tokio::test]
async fn a_revision_beyond_the_memory_for_long_answers_reaches_the_watches_that_need_little_of_it_at_once() {
    let options = with_long_answers(48 * MIB);
    let gateway = Served::with_options(Arc::new(Memory::default()), options).await;
    gateway.store.fill(60, 2, MIB, 0);
    let start = async |request| {
        let mut watching = Watching::start(&gateway).await;
        watching.create(request).await;
        watching
    };
    let in_fragments = pb::WatchCreateRequest { prev_kv: true, fragment: true, ..prefix("k", "l") };
    let (mut fragmented, mut keys) = (start(in_fragments.clone()).await, start(prefix("k", "l")).await);
    let mut last = start(pb::WatchCreateRequest { prev_kv: true, ..prefix("k58", "l") }).await;
    let filters = vec![pb::watch_create_request::FilterType::Nodelete.into()];
    let mut puts = start(pb::WatchCreateRequest { prev_kv: true, filters, ..prefix("k", "l") }).await;
    let start_revision = delete_all(&gateway, false).await.unwrap().header.unwrap().revision;
    let later = gateway.put("k99", "later").await;
    let mut late = start(pb::WatchCreateRequest { start_revision, ..in_fragments }).await;
    let has_value = |event: &mvccpb::Event| event.prev_kv.as_ref().is_some_and(|kv| kv.value.len() == MIB);
    for watching in [&mut fragmented, &mut late] {
        for number in 0..60 {
            let answer = watching.next().await;
            assert!(
                has_value(&answer.events[0]) && answer.events[0].kv.as_ref().unwrap().key == format!("k{number:02}")
            );
            assert!(answer.events.len() == 1 && answer.fragment == (number < 59), "{number}");
        }
        assert_eq!(watching.events().await.1[0].2, later);
    }
    assert!(keys.next().await.events.len() >= 60);
    assert_eq!(last.next().await.events.iter().filter(|event| has_value(event)).count(), 2);
    assert_eq!(puts.events().await.1[0].2, later);
}

#[tokio::test]
async fn a_stream_ends_if_a_compaction_takes_the_rest_of_a_revision_of_which_it_has_had_fragments() {
    let gateway = Served::start().await;
    gateway.store.fill(60, 2, MIB, 0);
    let mut watching = Watching::start(&gateway).await;
    watching.create(pb::WatchCreateRequest { prev_kv: true, fragment: true, ..prefix("k", "l") }).await;
    delete_all(&gateway, false).await.unwrap();
    assert!(watching.next().await.fragment);
    gateway.store.run(Operation::Compact { revision: Revision::new(gateway.put("z", "").await) });
    gateway.store.run(Operation::Sweep);
    assert_eq!(end_after_fragments(watching).await.code(), Code::Unavailable);
}

#[tokio::test]
async fn a_stream_ends_if_the_rest_of_a_revision_of_which_it_has_had_fragments_may_not_be_read() {
    let gateway = Served::with_options(Arc::new(Memory::default()), with_long_answers(8 * MIB)).await;
    gateway.store.fill(20, 2, MIB, 0);
    let mut watching = Watching::start(&gateway).await;
    watching.create(pb::WatchCreateRequest { prev_kv: true, fragment: true, ..prefix("k", "l") }).await;
    delete_all(&gateway, false).await.unwrap();
    assert!(watching.next().await.fragment);
    gateway.store.restrict(&["other"]);
    let end = end_after_fragments(watching).await;
    assert!(end.message().contains("permission denied"), "{end}");
}

#[tokio::test]
async fn a_stream_says_so_if_a_revision_is_too_large_for_a_watch() {
    let options = with_long_answers(8 * MIB);
    let gateway = Served::with_options(Arc::new(Memory::default()), options).await;
    gateway.store.fill(10, 2, MIB, 0);
    let mut watching = Watching::start(&gateway).await;
    watching.create(pb::WatchCreateRequest { prev_kv: true, ..prefix("k", "l") }).await;
    delete_all(&gateway, false).await.unwrap();
    let end = watching.end().await;
    assert!(end.code() == Code::ResourceExhausted && end.message().contains("the watch of `k`"), "{end}");
}

#[tokio::test]
async fn a_stream_ends_if_the_store_stays_silent_about_the_rest_of_a_revision() {
    let gateway = Served::start().await;
    gateway.store.fill(60, 2, MIB, 0);
    let mut watching = Watching::start(&gateway).await;
    watching.create(pb::WatchCreateRequest { prev_kv: true, fragment: true, ..prefix("k", "l") }).await;
    delete_all(&gateway, false).await.unwrap();
    assert!(watching.next().await.fragment);
    gateway.store.loses_events.store(true, Ordering::Relaxed);
    tokio::time::pause();
    let status = tokio::time::timeout(Duration::from_secs(60), end_after_fragments(watching)).await.unwrap();
    assert!(status.code() == Code::Unavailable && status.message().contains("watch again"), "{status}");
}

#[tokio::test]
async fn a_sorted_range_with_a_limit_needs_memory_only_for_the_keys_that_stay() {
    let options = with_long_answers(8 * MIB);
    let gateway = Served::with_options(Arc::new(Memory::default()), options).await;
    gateway.store.fill(30, 2, MIB, 0);
    let (sort_order, sort_target) = (pb::range_request::SortOrder::Descend, pb::range_request::SortTarget::Mod);
    let (sort_order, sort_target) = (sort_order.into(), sort_target.into());
    let newest = pb::RangeRequest {
        key: "k".into(),
        range_end: "l".into(),
        limit: 5,
        sort_order,
        sort_target,
        ..Default::default()
    };
    let listed: pb::RangeResponse = gateway.call("KV/Range", newest).await.unwrap();
    assert!(listed.kvs.iter().map(|kv| &kv.key).eq(["k29", "k28", "k27", "k26", "k25"]));
}

#[tokio::test]
async fn a_list_of_keys_is_sorted_by_values_that_exceed_the_memory_for_long_answers() {
    let options = with_long_answers(70 * MIB);
    let gateway = Served::with_options(Arc::new(Memory::default()), options).await;
    let key = |number: u8| format!("k{:02}", u32::from(number) * 7 % 80);
    for number in 0..80 {
        let value = [&vec![7; MIB][..], &[number]].concat().into();
        gateway.store.run(Operation::Put(PutRequest { key: key(number).into(), value, ..PutRequest::default() }));
    }
    let (sort_order, sort_target) = (pb::range_request::SortOrder::Ascend, pb::range_request::SortTarget::Value);
    let all = pb::RangeRequest { key: "k".into(), range_end: "l".into(), keys_only: true, ..Default::default() };
    let by_value = pb::RangeRequest { sort_order: sort_order.into(), sort_target: sort_target.into(), ..all };
    let listed: pb::RangeResponse = gateway.call("KV/Range", by_value).await.unwrap();
    assert!(listed.kvs.iter().map(|kv| kv.key.clone()).eq((0..80).map(key)));
    assert!(listed.kvs.iter().all(|kv| kv.value.is_empty()) && listed.count == 80 && !listed.more);
}

#[tokio::test]
async fn a_lease_with_more_keys_than_one_answer_holds_is_listed_and_revoked() {
    let gateway = Served::start().await;
    let grant = pb::LeaseGrantRequest { id: 5, ttl: 600 };
    gateway.call::<pb::LeaseGrantResponse>("Lease/LeaseGrant", grant).await.unwrap();
    gateway.store.fill(USUAL_CHANGES + 1, 8, 0, 5);
    let ask = pb::LeaseTimeToLiveRequest { id: 5, keys: true };
    let told: pb::LeaseTimeToLiveResponse = gateway.call("Lease/LeaseTimeToLive", ask).await.unwrap();
    assert!(told.keys.len() == USUAL_CHANGES + 1 && told.keys.is_sorted_by(|a, b| a < b));
    gateway.call::<pb::LeaseRevokeResponse>("Lease/LeaseRevoke", pb::LeaseRevokeRequest { id: 5 }).await.unwrap();
    assert_eq!(list(&gateway, 0).await.unwrap().count, 0);
}

#[tokio::test]
async fn a_refusal_names_its_limit() {
    let gateway = Served::start().await;
    let put = pb::PutRequest { key: vec![b'k'; 1001].into(), ..pb::PutRequest::default() };
    let refused = gateway.call::<pb::PutResponse>("KV/Put", put).await.unwrap_err();
    assert_eq!(refused.message(), "etcdserver: request is too large: a key has at most 1000 bytes");
    gateway.store.fill(5, 2, MIB, 0);
    let refused = delete_all(&gateway, true).await.unwrap_err();
    assert!(refused.message().ends_with("a transaction or deletion returns at most 4 MiB"), "{refused}");
    assert_eq!(list(&gateway, 0).await.unwrap().count, 5);
}

#[tokio::test]
async fn a_compaction_frees_its_space_although_nobody_writes() {
    for physical in [true, false] {
        let gateway = Served::start().await;
        let (_, empty) = gateway.store.status();
        gateway.store.fill(3000, 8, 100, 0);
        let revision = delete_all(&gateway, false).await.unwrap().header.unwrap().revision;
        let compact = pb::CompactionRequest { revision, physical };
        gateway.call::<pb::CompactionResponse>("KV/Compact", compact).await.unwrap();
        let is_freed = || gateway.store.status().1 < empty + 2000;
        assert!(!physical || is_freed(), "{:?}", gateway.store.status());
        super::cluster::soon(async {
            while !is_freed() {
                tokio::task::yield_now().await;
            }
        })
        .await;
    }
}

/// A store in which each step of a sweep takes a tenth of a second.
struct SlowSweeps(Memory);

impl Fake for SlowSweeps {
    fn call(&self, request: Request) -> Answered<'_, Result<Answer, BackendError>> {
        Box::pin(async move {
            if request.operation == Operation::Sweep {
                tokio::time::advance(Duration::from_millis(100)).await;
            }
            self.0.execute(&request)
        })
    }
}

#[tokio::test(start_paused = true)]
async fn a_sweep_in_the_background_leaves_most_of_the_time_to_clients() {
    let store = Arc::new(SlowSweeps(Memory::default()));
    store.0.fill(6000, 8, 1, 0);
    store.0.fill(6000, 8, 1, 0);
    store.0.run(Operation::Compact { revision: store.0.status().0 });
    let is_swept = || matches!(store.0.run(Operation::Status), Answer::Status { unswept: 0, .. });
    let gateway = Gateway::new(store.clone(), &[], Options::default(), Stop::default().signal());
    let mut sweeping = Box::pin(gateway.follow_compactions());
    timeout(Duration::from_secs(1), &mut sweeping).await.unwrap_err();
    assert!(!is_swept());
    timeout(Duration::from_secs(5), &mut sweeping).await.unwrap_err();
    assert!(is_swept());
}

#[tokio::test]
async fn a_store_whose_upgrade_is_not_finished_is_served_within_its_own_limits() {
    let gateway = Served::with(Arc::new(Memory::default().at(Level::REPLICAS_RESTRICTED))).await;
    gateway.store.fill(6, 2, MIB, 0);
    assert_eq!(list(&gateway, 0).await.unwrap().kvs.len(), 6);
    let compact = pb::CompactionRequest { revision: gateway.put("k00", "").await, physical: true };
    gateway.call::<pb::CompactionResponse>("KV/Compact", compact).await.unwrap();
    let listed: pb::MemberListResponse =
        gateway.call("Cluster/MemberList", pb::MemberListRequest::default()).await.unwrap();
    assert_eq!(listed.members.len(), 1);
}

#[tokio::test]
async fn a_streamed_range_has_no_empty_part_while_keys_are_only_counted_or_skipped() {
    let gateway = Served::start().await;
    gateway.put("k", "first").await;
    let revision = gateway.put("kz", "last").await;
    gateway.store.fill(25_000, 8, 0, 0);
    let all = pb::RangeRequest { key: "k".into(), range_end: "l".into(), ..Default::default() };
    for request in [
        pb::RangeRequest { limit: 500, ..all.clone() },
        pb::RangeRequest { count_only: true, ..all.clone() },
        pb::RangeRequest { revision, ..all.clone() },
        pb::RangeRequest { revision, limit: 1, ..all.clone() },
        pb::RangeRequest { revision, key: "k0".into(), range_end: "k1".into(), ..all },
    ] {
        compare_stream(&gateway, request).await;
    }
}
