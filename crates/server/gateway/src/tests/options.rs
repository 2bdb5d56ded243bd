//! etcd's options for watches and for the size of requests.

use super::Served;
use super::cluster::soon;
use super::store::Memory;
use super::watches::{Watching, prefix};
use crate::Options;
use crate::api::{etcdserverpb as pb, v3lockpb};
use pb::request_op::Request as Op;
use std::sync::Arc;
use std::time::Duration;
use tonic::Code;

async fn with(options: Options) -> Served {
    Served::with_options(Arc::new(Memory::default()), options).await
}

#[tokio::test]
async fn a_quiet_watch_hears_of_progress_as_often_as_was_asked() {
    let gateway = with(Options { progress_interval: Duration::from_nanos(1), ..Options::default() }).await;
    let mut watching = Watching::start(&gateway).await;
    watching.create(prefix("a", "b")).await;
    let id = watching.create(pb::WatchCreateRequest { progress_notify: true, ..prefix("a", "b") }).await.watch_id;
    let revision = gateway.put("other", "1").await;
    loop {
        let notification = soon(watching.next()).await;
        assert_eq!((notification.watch_id, notification.events.len()), (id, 0));
        if notification.header.unwrap().revision == revision {
            break;
        }
    }
}

#[test]
fn options_beyond_the_limits_become_the_nearest_within() {
    let (txn_operations_max, request_bytes_max) = (usize::MAX, usize::MAX);
    let wanted =
        Options { txn_operations_max, request_bytes_max, progress_interval: Duration::ZERO, ..Options::default() };
    let kept = wanted.within_limits();
    assert_eq!(kept.txn_operations_max, synod_etcd::MAX_TXN_OPERATIONS);
    assert_eq!(kept.request_bytes_max, synod_kernel::request::MAX_REQUEST_BYTES);
    assert_eq!(kept.progress_interval, Duration::from_secs(600));
    let hasty = Options { progress_interval: Duration::from_nanos(1), ..Options::default() };
    assert_eq!(hasty.within_limits().progress_interval, Duration::from_millis(100));
}

#[tokio::test]
async fn transactions_of_clients_are_held_to_the_operators_limit_with_those_nested_in_them() {
    let gateway = with(Options { txn_operations_max: 3, ..Options::default() }).await;
    let read =
        pb::RequestOp { request: Some(Op::RequestRange(pb::RangeRequest { key: "a".into(), ..Default::default() })) };
    let reads = |count| pb::TxnRequest { failure: vec![read.clone(); count], ..pb::TxnRequest::default() };
    let nested = |count| {
        let success = vec![pb::RequestOp { request: Some(Op::RequestTxn(reads(count))) }];
        pb::TxnRequest { success, ..reads(2) }
    };
    for (request, fits) in [(reads(3), true), (reads(4), false), (nested(1), true), (nested(2), false)] {
        let refusal = gateway.call::<pb::TxnResponse>("KV/Txn", request).await.err();
        let expected = (!fits).then_some("etcdserver: too many operations in txn request");
        assert_eq!(refusal.as_ref().map(tonic::Status::message), expected);
    }
    let none = with(Options { txn_operations_max: 0, ..Options::default() }).await;
    let lock = v3lockpb::LockRequest { name: "l".into(), lease: 0 };
    none.call::<v3lockpb::LockResponse>("v3lockpb.Lock/Lock", lock).await.unwrap();
}

#[tokio::test]
async fn writes_are_held_to_the_operators_limit_and_all_messages_to_half_a_mebibyte_more() {
    let gateway = with(Options { request_bytes_max: 1000, ..Options::default() }).await;
    let put = async |bytes| {
        let request = pb::PutRequest { key: "a".into(), value: vec![0; bytes].into(), ..pb::PutRequest::default() };
        gateway.call::<pb::PutResponse>("KV/Put", request).await
    };
    put(900).await.unwrap();
    assert_eq!(put(1000).await.unwrap_err().message(), "etcdserver: request is too large");
    assert_eq!(put(600_000).await.unwrap_err().code(), Code::ResourceExhausted);
    let read = pb::RangeRequest { key: "a".into(), range_end: vec![b'z'; 2000].into(), ..pb::RangeRequest::default() };
    assert_eq!(gateway.call::<pb::RangeResponse>("KV/Range", read).await.unwrap().count, 1);
}
