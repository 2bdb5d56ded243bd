//! Calls that compare and copy whole stores.

use super::Served;
use crate::api::etcdserverpb as pb;
use tokio_stream::StreamExt;
use tonic::{Code, Request};

pub(super) async fn hash<B>(gateway: &Served<B>, revision: i64) -> Result<pb::HashKvResponse, tonic::Status> {
    gateway.call("Maintenance/HashKV", pb::HashKvRequest { revision }).await
}

#[tokio::test]
async fn every_gateway_gives_the_checksum_that_etcd_gives() {
    let gateway = Served::start().await;
    let other = Served::with(gateway.store.clone()).await;
    gateway.put("a", "1").await;
    gateway.put("b", "22").await;
    gateway.put("a", "3").await;
    gateway.delete("b").await;
    for gateway in [&gateway, &other] {
        let response = hash(gateway, 5).await.unwrap();
        // As etcd 3.4.23 answers after the same calls.
        assert_eq!((response.hash, response.compact_revision, response.hash_revision), (230_836_867, -1, 5));
        let now: pb::HashResponse = gateway.call("Maintenance/Hash", pb::HashRequest {}).await.unwrap();
        assert_eq!((now.hash, now.header.unwrap().revision), (230_836_867, 5));
    }
    let future = hash(&gateway, 6).await.unwrap_err();
    assert_eq!(future.message(), "etcdserver: mvcc: required revision is a future revision");
    let compact = pb::CompactionRequest { revision: 4, physical: false };
    gateway.call::<pb::CompactionResponse>("KV/Compact", compact).await.unwrap();
    let old = hash(&gateway, 3).await.unwrap_err();
    assert_eq!(
        (old.code(), old.message()),
        (Code::OutOfRange, "etcdserver: mvcc: required revision has been compacted")
    );
    assert_eq!(hash(&gateway, 4).await.unwrap().compact_revision, 4);
}

pub(super) async fn stream(gateway: &Served<impl Sized>, request: pb::RangeRequest) -> Vec<pb::RangeResponse> {
    let mut client = gateway.client();
    client.ready().await.unwrap();
    let codec = tonic_prost::ProstCodec::<_, pb::RangeStreamResponse>::default();
    let path = "/etcdserverpb.KV/RangeStream".parse().unwrap();
    let parts = client.server_streaming(Request::new(request), path, codec).await.unwrap().into_inner();
    parts.map(|part| part.unwrap().range_response.unwrap()).collect().await
}

/// Checks that the parts of a streamed range have etcd's form and add up to the range. Returns their number.
pub(super) async fn compare_stream(gateway: &Served, request: pb::RangeRequest) -> usize {
    let parts = stream(gateway, request.clone()).await;
    let expected: pb::RangeResponse = gateway.call("KV/Range", request.clone()).await.unwrap();
    let (count, last) = (parts.len(), parts.last().unwrap().clone());
    assert!(count == 1 || parts.iter().all(|part| !part.kvs.is_empty()), "a part is empty: {request:?}");
    assert!(parts.iter().rev().skip(1).all(|part| part.header.is_none() && part.count == 0 && !part.more));
    let kvs = parts.into_iter().flat_map(|part| part.kvs).collect();
    assert!(pb::RangeResponse { kvs, ..last } == expected, "{request:?}");
    count
}

#[tokio::test]
async fn a_streamed_range_is_that_of_one_answer_in_parts() {
    let gateway = Served::start().await;
    for key in ["a", "b", "c", "d", "e", "f"] {
        gateway.put(key, vec![7; 1 << 20]).await;
    }
    let all = pb::RangeRequest { key: "a".into(), range_end: "\0".into(), ..pb::RangeRequest::default() };
    for limit in [0, 1, 3, 5, 6, 9] {
        let parts = compare_stream(&gateway, pb::RangeRequest { limit, ..all.clone() }).await;
        assert!(limit != 0 || parts > 1, "it is larger than one answer of the store");
    }
}
