//! A long answer is paid for as long as it is in memory.
#![allow(clippy::unwrap_used)]

use super::*;
use crate::api::{etcdserverpb as pb, mvccpb};
use crate::long::Pool;
use tokio_stream::StreamExt;

/// The number of the field `kvs` in the response to a range.
const KVS: u32 = 2;

#[tokio::test]
async fn a_long_message_that_is_joined_for_its_translation_keeps_its_share() {
    let pool = Pool::new(1);
    let has_room = || pool.add(&mut Share::default(), 1).is_ok();
    let share = pool.wait_for(1).await.unwrap();
    let kvs = vec![mvccpb::KeyValue { value: vec![7; CHUNK_BYTES].into(), ..mvccpb::KeyValue::default() }; 2];
    let encoded = Encoded::long(pb::RangeResponse::default(), KVS, kvs.iter().cloned(), share).await.unwrap();
    let counted = crate::metrics::Metrics::default().calls.begin("");
    let body = respond(Ok(Answers::One(encoded)), counted).into_body();

    let joined: Vec<Bytes> = messages(body).map(Result::unwrap).collect().await;
    assert!(pb::RangeResponse::decode(&joined[0][..]).unwrap().kvs == kvs);
    assert!(!has_room());
    drop(joined);
    assert!(has_room());
}
