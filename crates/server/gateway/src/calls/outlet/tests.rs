//! When a stream has room for a further answer.
#![allow(clippy::unwrap_used)]

use super::*;
use crate::api::mvccpb::KeyValue;
use tokio_stream::StreamExt;

#[tokio::test]
async fn an_answer_with_memory_from_elsewhere_leaves_no_room_for_another_until_it_is_written() {
    let (outlet, mut answers) = Outlet::open(Pool::for_streams(0));
    let room = outlet.try_reserve(0).unwrap();
    outlet.send_in(room, KeyValue { value: vec![7; UNSENT_BYTES_MAX].into(), ..KeyValue::default() }.into());
    let unwritten = answers.next().await;
    assert!(outlet.try_reserve(0).is_none());
    drop(unwritten);
    assert!(outlet.try_reserve(0).is_some());
}
