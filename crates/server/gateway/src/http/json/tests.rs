//! How a download ends.
#![allow(clippy::unwrap_used)]

use super::*;
use crate::api::etcdserverpb::SnapshotResponse;

#[tokio::test]
async fn a_snapshot_that_fails_midway_does_not_end_like_a_whole_one() {
    let method = method_of(&Uri::from_static("/v3/maintenance/snapshot")).unwrap();
    let part = || Ok(SnapshotResponse { blob: "ab".into(), ..SnapshotResponse::default() }.encode_to_vec().into());
    let body = async |answers: Vec<Result<Bytes, Status>>| {
        let body = download(method.clone(), tokio_stream::iter(answers), Pool::new(0)).await.unwrap();
        body.collect().await.map(|whole| whole.to_bytes())
    };
    assert_eq!(body(vec![part(), part()]).await.unwrap(), "{\"result\":{\"blob\":\"YWI=\"}}\n".repeat(2));
    assert!(body(vec![part(), Err(Status::unavailable("the replicas are gone"))]).await.is_err());
}
