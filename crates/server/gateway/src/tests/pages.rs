//! Lists in pages, as Kubernetes makes them.

use super::Served;
use crate::api::etcdserverpb as pb;
use bytes::Bytes;
use synod_etcd::{Answer, Operation, PutRequest, Request, RequestOp, TxnRequest};
use tonic::Code;

const KEYS: usize = 6000;
const PAGE: usize = 250;

fn key(number: usize) -> Bytes {
    format!("k/{number:05}").into()
}

async fn filled() -> Served {
    let gateway = Served::start().await;
    let put = |number| RequestOp::Put(PutRequest { key: key(number), value: "v".into(), ..PutRequest::default() });
    for first in (0..KEYS).step_by(100) {
        let txn = TxnRequest { success: (first..first + 100).map(put).collect(), ..TxnRequest::default() };
        assert!(matches!(gateway.store.execute(&Request::from(Operation::Txn(txn))), Ok(Answer::Txn(_))));
    }
    gateway
}

fn first_page() -> pb::RangeRequest {
    pb::RangeRequest { key: "k/".into(), range_end: "k0".into(), limit: PAGE as i64, ..pb::RangeRequest::default() }
}

/// Reads a page, and turns the request into that for the next one.
async fn turn(gateway: &Served, request: &mut pb::RangeRequest) -> pb::RangeResponse {
    let page: pb::RangeResponse = gateway.call("KV/Range", request.clone()).await.unwrap();
    request.key = [&page.kvs.last().unwrap().key[..], &[0]].concat().into();
    if request.revision == 0 {
        request.revision = page.header.as_ref().unwrap().revision;
    }
    page
}

#[tokio::test]
async fn each_page_has_the_keys_and_the_count_of_its_revision_and_the_replicas_count_them_only_once() {
    let gateway = filled().await;
    let mut request = first_page();
    for first in (0..KEYS).step_by(PAGE) {
        let page = turn(&gateway, &mut request).await;
        let keys: Vec<Bytes> = page.kvs.iter().map(|kv| kv.key.clone()).collect();
        assert_eq!(keys, (first..first + PAGE).map(key).collect::<Vec<_>>());
        assert!(page.kvs.iter().all(|kv| kv.value == "v"));
        assert_eq!((page.count, page.more), ((KEYS - first) as i64, first + PAGE < KEYS));
        if first == 0 {
            gateway.delete("k/03000").await;
            gateway.put("k/04000a", "new").await;
            gateway.put("k/01000", "new").await;
        }
    }
    // To count the rest for each page would make it 75,000.
    let counted = gateway.store.counted_keys();
    assert!(counted < 5 * KEYS as u64, "{counted}");
}

#[tokio::test]
async fn a_later_page_needs_the_right_to_the_whole_rest_and_a_revision_that_is_not_compacted() {
    let gateway = filled().await;
    let mut request = first_page();
    turn(&gateway, &mut request).await;
    turn(&gateway, &mut request).await;
    gateway.store.restrict(&["k/00"]);
    let refused = gateway.call::<pb::RangeResponse>("KV/Range", request.clone()).await.unwrap_err();
    assert_eq!(refused.code(), Code::PermissionDenied);

    gateway.store.restrict(&[""]);
    turn(&gateway, &mut request).await;
    turn(&gateway, &mut request).await;
    let revision = gateway.put("other", "").await;
    let compaction = pb::CompactionRequest { revision, physical: false };
    gateway.call::<pb::CompactionResponse>("KV/Compact", compaction).await.unwrap();
    let refused = gateway.call::<pb::RangeResponse>("KV/Range", request).await.unwrap_err();
    assert_eq!(refused.code(), Code::OutOfRange);
}

#[tokio::test]
async fn two_lists_whose_pages_end_alike_keep_the_counts_of_their_own_revisions() {
    let gateway = filled().await;
    let mut earlier = first_page();
    turn(&gateway, &mut earlier).await;
    gateway.delete("k/05999").await;
    let mut later = first_page();
    turn(&gateway, &mut later).await;
    assert_eq!(turn(&gateway, &mut earlier).await.count, (KEYS - PAGE) as i64);
    assert_eq!(turn(&gateway, &mut later).await.count, (KEYS - PAGE - 1) as i64);
}
