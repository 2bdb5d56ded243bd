//! Watches see every change once, in order.

use super::Served;
use super::cluster::soon;
use super::store::CLIENT;
use crate::api::etcdserverpb as pb;
use crate::api::mvccpb::event::EventType;
use pb::watch_request::RequestUnion;
use std::sync::Arc;
use tokio::sync::mpsc;
use tokio_stream::wrappers::ReceiverStream;
use tonic::client::Grpc;
use tonic::transport::Channel;
use tonic::{Code, Request, Status, Streaming};

/// One stream of watches.
pub(super) struct Watching {
    requests: mpsc::Sender<pb::WatchRequest>,
    pub(super) answers: Streaming<pb::WatchResponse>,
}

impl Watching {
    pub(super) async fn start(gateway: &Served<impl Sized>) -> Self {
        Self::start_with(gateway, Request::new).await
    }

    /// The same, with something added to the request.
    pub(super) async fn start_with(
        gateway: &Served<impl Sized>,
        add: impl FnOnce(ReceiverStream<pb::WatchRequest>) -> Request<ReceiverStream<pb::WatchRequest>>,
    ) -> Self {
        Self::start_on(gateway.client(), add).await
    }

    /// The same on another connection.
    pub(super) async fn start_on(
        mut client: Grpc<Channel>,
        add: impl FnOnce(ReceiverStream<pb::WatchRequest>) -> Request<ReceiverStream<pb::WatchRequest>>,
    ) -> Self {
        let (requests, stream) = mpsc::channel(16);
        client.ready().await.unwrap();
        let path = "/etcdserverpb.Watch/Watch".parse().unwrap();
        let codec = tonic_prost::ProstCodec::<pb::WatchRequest, pb::WatchResponse>::default();
        let answers = client.streaming(add(ReceiverStream::new(stream)), path, codec).await.unwrap();
        Self { requests, answers: answers.into_inner() }
    }

    pub(super) async fn send(&mut self, request: RequestUnion) {
        self.requests.send(pb::WatchRequest { request_union: Some(request) }).await.unwrap();
    }

    pub(super) async fn ask(&mut self, request: RequestUnion) -> pb::WatchResponse {
        self.send(request).await;
        self.next().await
    }

    pub(super) async fn create(&mut self, request: pb::WatchCreateRequest) -> pb::WatchResponse {
        let created = self.ask(RequestUnion::CreateRequest(request)).await;
        assert!(created.created, "{created:?}");
        created
    }

    pub(super) async fn next(&mut self) -> pb::WatchResponse {
        self.answers.message().await.unwrap().unwrap()
    }

    /// Why the stream ends, without any further answer.
    pub(super) async fn end(&mut self) -> Status {
        soon(self.answers.message()).await.unwrap_err()
    }

    /// Expects the end after which etcd's clients resume their watches, and learn which of them is denied. Returns the
    /// revision that each watch was told to have come to.
    pub(super) async fn ends_with_denial(&mut self) -> Vec<(i64, i64)> {
        let mut positions = Vec::new();
        let end = loop {
            match soon(self.answers.message()).await.map(Option::unwrap) {
                Ok(answer) if answer.events.is_empty() && !answer.canceled => {
                    positions.push((answer.watch_id, answer.header.unwrap().revision));
                }
                other => break other.unwrap_err(),
            }
        };
        assert!(end.code() == Code::Unavailable && end.message().contains("permission denied"), "{end}");
        positions
    }

    /// The next events: their watch, and the kind, key and revision of each.
    pub(super) async fn events(&mut self) -> (i64, Vec<(EventType, String, i64)>) {
        let answer = self.next().await;
        assert!(!answer.events.is_empty(), "{answer:?}");
        let events = answer.events.into_iter().map(|event| {
            let (kind, kv) = (event.r#type(), event.kv.unwrap());
            (kind, String::from_utf8(kv.key.to_vec()).unwrap(), kv.mod_revision)
        });
        (answer.watch_id, events.collect())
    }
}

pub(super) fn prefix(key: &'static str, end: &'static str) -> pb::WatchCreateRequest {
    pb::WatchCreateRequest { key: key.into(), range_end: end.into(), ..pb::WatchCreateRequest::default() }
}

#[tokio::test]
async fn watches_of_one_stream_see_the_present_and_the_past() {
    use EventType::{Delete, Put};
    let gateway = Served::start().await;
    gateway.put("a/1", "old").await;
    gateway.put("b/1", "old").await;

    let mut watching = Watching::start(&gateway).await;
    let now = watching.create(prefix("a/", "a0")).await;
    assert_eq!((now.watch_id, now.header.unwrap().revision), (0, 3));
    let past = pb::WatchCreateRequest { start_revision: 2, prev_kv: true, ..prefix("a", "c") };
    assert_eq!(watching.create(past).await.watch_id, 1);
    let past = [(Put, "a/1".to_owned(), 2), (Put, "b/1".to_owned(), 3)];
    assert_eq!(watching.events().await, (1, past.to_vec()));

    gateway.delete("a/1").await;
    let deleted = vec![(Delete, "a/1".to_owned(), 4)];
    assert_eq!(watching.events().await, (0, deleted));
    let with_old = watching.next().await;
    assert_eq!(&*with_old.events[0].prev_kv.as_ref().unwrap().value, b"old");

    let cancelled = watching.ask(RequestUnion::CancelRequest(pb::WatchCancelRequest { watch_id: 1 })).await;
    assert!(cancelled.canceled && cancelled.watch_id == 1, "{cancelled:?}");
    gateway.put("b/2", "unseen").await;
    gateway.put("a/2", "seen").await;
    assert_eq!(watching.events().await, (0, vec![(Put, "a/2".to_owned(), 6)]));
}

#[tokio::test]
async fn a_watch_that_begins_in_the_future_gets_no_earlier_event() {
    let gateway = Served::start().await;
    let mut watching = Watching::start(&gateway).await;
    watching.create(pb::WatchCreateRequest { start_revision: 4, ..prefix("a", "") }).await;
    for value in ["2", "3", "4"] {
        gateway.put("a", value).await;
    }
    assert_eq!(soon(watching.events()).await.1, [(EventType::Put, "a".to_owned(), 4)]);
}

/// Kubernetes reads from its cache once this has told it how old the cache is.
#[tokio::test]
async fn progress_is_told_after_all_events() {
    let gateway = Served::start().await;
    let mut watching = Watching::start(&gateway).await;
    watching.create(prefix("a", "b")).await;
    gateway.put("a", "1").await;
    let revision = gateway.put("z", "elsewhere").await;
    let event = watching.ask(RequestUnion::ProgressRequest(pb::WatchProgressRequest {})).await;
    assert_eq!((event.watch_id, event.events.len()), (0, 1));
    let progress = watching.next().await;
    assert_eq!((progress.watch_id, progress.header.unwrap().revision), (-1, revision));
}

#[tokio::test]
async fn a_watch_that_cannot_be_served_is_cancelled() {
    let gateway = Served::start().await;
    for value in ["1", "2", "3"] {
        gateway.put("a", value).await;
    }
    let compact = pb::CompactionRequest { revision: 4, physical: false };
    gateway.call::<pb::CompactionResponse>("KV/Compact", compact).await.unwrap();

    let mut watching = Watching::start(&gateway).await;
    let compacted = pb::WatchCreateRequest { start_revision: 2, ..prefix("a", "") };
    watching.create(compacted).await;
    let compacted = watching.next().await;
    assert!(compacted.canceled && compacted.compact_revision == 4, "{compacted:?}");
    let empty = watching.create(prefix("b", "a")).await;
    assert!(empty.canceled && empty.cancel_reason == "mvcc: watcher range is empty", "{empty:?}");
}

#[tokio::test]
async fn the_answer_to_a_cancellation_has_the_latest_revision() {
    let gateway = Served::start().await;
    let mut watching = Watching::start(&gateway).await;
    let watch_id = watching.create(prefix("a", "")).await.watch_id;
    gateway.store.hold_event_reads();
    let revision = gateway.put("other", "").await;
    let cancelled = watching.ask(RequestUnion::CancelRequest(pb::WatchCancelRequest { watch_id })).await;
    assert_eq!((cancelled.canceled, cancelled.header.unwrap().revision), (true, revision));
}

#[tokio::test]
async fn a_negative_revision_is_refused_before_a_missing_right() {
    let gateway = Served::start().await;
    gateway.store.restrict(&["b"]);
    let negative = pb::WatchCreateRequest { start_revision: -1, ..prefix("a", "") };
    let refused = Watching::start(&gateway).await.create(negative).await;
    assert_eq!(refused.cancel_reason, "etcdserver: mvcc: required revision has been compacted");
}

#[tokio::test]
async fn a_compacted_revision_is_not_served_from_what_another_watch_has_seen() {
    let gateway = Served::start().await;
    let mut first = Watching::start(&gateway).await;
    first.create(prefix("a", "")).await;
    for value in ["1", "2", "3"] {
        gateway.put("a", value).await;
        first.next().await;
    }
    let compact = pb::CompactionRequest { revision: 4, physical: false };
    gateway.call::<pb::CompactionResponse>("KV/Compact", compact).await.unwrap();

    let mut second = Watching::start(&gateway).await;
    second.create(pb::WatchCreateRequest { start_revision: 2, ..prefix("a", "") }).await;
    let compacted = second.next().await;
    assert!(compacted.canceled && compacted.compact_revision == 4, "{compacted:?}");
}

/// More is written than the gateway keeps, while the client takes nothing.
#[tokio::test]
async fn a_slow_client_misses_nothing() {
    const WRITES: i64 = 60;
    let gateway = Served::start().await;
    let mut watching = Watching::start(&gateway).await;
    watching.create(prefix("a", "")).await;
    for _ in 0..WRITES {
        gateway.put("a", vec![7; 1 << 20]).await;
    }
    let mut seen = Vec::new();
    while seen.last() != Some(&(WRITES + 1)) {
        seen.extend(watching.events().await.1.into_iter().map(|(_, _, revision)| revision));
    }
    assert_eq!(seen, (2..=WRITES + 1).collect::<Vec<_>>());
}

/// Kubernetes asks every 100 ms, also when a read of the replicas takes longer than that.
#[tokio::test]
async fn a_request_for_progress_is_answered_although_each_read_is_overtaken_by_another_request() {
    let gateway = Served::start().await;
    let mut watching = Watching::start(&gateway).await;
    watching.create(prefix("a", "b")).await;
    gateway.store.hold_event_reads();
    let mut reads = gateway.store.event_reads.subscribe();
    // This request is refused without a read, and its answer shows that the gateway has had the requests before it.
    let marker = pb::WatchCreateRequest { key: vec![b'k'; 5000].into(), ..pb::WatchCreateRequest::default() };

    let mut answered = 0;
    for _ in 0..20 {
        reads.changed().await.unwrap();
        watching.send(RequestUnion::ProgressRequest(pb::WatchProgressRequest {})).await;
        watching.send(RequestUnion::CreateRequest(marker.clone())).await;
        while !watching.next().await.canceled {
            answered += 1;
        }
        gateway.store.event_reads_left.add_permits(1);
    }
    assert!(answered >= 17, "{answered} answers");

    gateway.store.release_event_reads();
    for _ in answered..20 {
        assert_eq!(watching.next().await.watch_id, -1);
    }
}

#[tokio::test]
async fn a_compaction_does_not_overtake_a_watch_that_keeps_up() {
    let gateway = Served::start().await;
    let mut watching = Watching::start(&gateway).await;
    watching.create(pb::WatchCreateRequest { prev_kv: true, ..prefix("a", "") }).await;
    gateway.store.hold_event_reads();
    for value in ["1", "2", "3"] {
        gateway.put("a", value).await;
    }

    let compact =
        gateway.call::<pb::CompactionResponse>("KV/Compact", pb::CompactionRequest { revision: 4, physical: true });
    let let_events_pass = async {
        // This read was made after the compaction was sent, on the same connection.
        gateway
            .call::<pb::RangeResponse>("KV/Range", pb::RangeRequest { key: "a".into(), ..Default::default() })
            .await
            .unwrap();
        gateway.store.release_event_reads();
    };
    tokio::join!(compact, let_events_pass).0.unwrap();

    let events = watching.next().await.events;
    let before: Vec<_> = events.iter().map(|event| event.prev_kv.as_ref().map(|kv| kv.value.to_vec())).collect();
    assert_eq!(before, [None, Some(b"1".to_vec()), Some(b"2".to_vec())]);
}

#[tokio::test]
async fn a_compaction_leaves_the_watches_of_other_gateways_time() {
    let near = Served::start().await;
    let far = Served::with(Arc::new(near.store.as_client(CLIENT))).await;
    let mut watching = Watching::start(&far).await;
    watching.create(prefix("a", "")).await;
    far.store.hold_event_reads();
    for value in ["1", "2", "3"] {
        near.put("a", value).await;
    }

    let compact =
        near.call::<pb::CompactionResponse>("KV/Compact", pb::CompactionRequest { revision: 4, physical: true });
    let let_events_pass = async {
        near.call::<pb::RangeResponse>("KV/Range", pb::RangeRequest { key: "a".into(), ..Default::default() })
            .await
            .unwrap();
        far.store.release_event_reads();
    };
    tokio::join!(compact, let_events_pass).0.unwrap();
    assert_eq!(watching.events().await.1.len(), 3);
}

#[tokio::test]
async fn new_watches_on_a_busy_store_do_not_postpone_the_answer_to_a_request_for_progress() {
    let gateway = Served::start().await;
    let mut watching = Watching::start(&gateway).await;
    watching.create(prefix("a", "b")).await;
    gateway.store.hold_event_reads();
    gateway.put("other", "1").await;
    watching.send(RequestUnion::ProgressRequest(pb::WatchProgressRequest {})).await;
    watching.send(RequestUnion::CreateRequest(prefix("a", "b"))).await;
    // sleep: no event shows that a watch has not begun.
    let early = tokio::time::timeout(std::time::Duration::from_millis(200), watching.next()).await;
    assert!(early.is_err(), "a watch has begun ahead of the feed");
    gateway.store.release_event_reads();
    let answers = [watching.next().await, watching.next().await];
    assert!(answers.iter().any(|answer| answer.created) && answers.iter().any(|answer| answer.watch_id == -1));
}

#[tokio::test]
async fn new_watches_of_the_past_do_not_postpone_the_answer_to_a_request_for_progress() {
    let gateway = Served::start().await;
    let revision = gateway.put("b", "1").await;
    let mut watching = Watching::start(&gateway).await;
    watching.create(prefix("a", "c")).await;
    gateway.store.hold_event_reads();
    watching.create(pb::WatchCreateRequest { start_revision: revision, ..prefix("a", "") }).await;
    watching.send(RequestUnion::ProgressRequest(pb::WatchProgressRequest {})).await;
    // This request would be refused at once, without a read.
    let marker = pb::WatchCreateRequest { key: vec![b'k'; 5000].into(), ..pb::WatchCreateRequest::default() };
    watching.send(RequestUnion::CreateRequest(marker)).await;
    // sleep: no event shows that a request has not been taken.
    let early = tokio::time::timeout(std::time::Duration::from_millis(200), watching.next()).await;
    assert!(early.is_err(), "a later request was taken while a watch was catching up");
    gateway.store.release_event_reads();
    let answers = [watching.next().await, watching.next().await];
    assert!(answers.iter().any(|answer| answer.canceled) && answers.iter().any(|answer| !answer.canceled));
}
