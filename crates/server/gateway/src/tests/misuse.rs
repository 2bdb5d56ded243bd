//! Clients that send nonsense, and clients that give up.

use super::Served;
use crate::api::etcdserverpb as pb;
use pb::request_op::Request as Op;
use std::future::{Future, poll_fn};
use std::pin::pin;
use std::task::Poll;
use tokio::task::yield_now;
use tonic::Code;

#[tokio::test]
async fn nonsense_has_a_clean_answer_and_harms_nobody() {
    let gateway = Served::start().await;
    let nested = format!("{}{}", r#"{"success":[{"request_txn":"#.repeat(10_000), "}]}".repeat(10_000));
    let long = format!("x: {}\r\n", "x".repeat(1 << 20));
    for (request, headers, body, code) in [
        ("POST /v3/kv/put", "", r#"{"key":"not base 64"}"#, 400),
        ("POST /v3/kv/put", "", r#"{"key":{}}"#, 400),
        ("POST /v3/kv/put", "", "[]", 400),
        ("POST /v3/kv/put", "", "\u{0}", 400),
        ("POST /v3/kv/txn", "", &nested[..], 400),
        ("GET /v3/kv/put", "", "", 405),
        ("POST /v3/kv/", "", "{}", 404),
        ("BREW /coffee", "", "", 405),
        ("GET /version", &long[..], "", 431),
    ] {
        let answer = gateway.fetch_with(request, headers, body).await;
        assert_eq!(answer.0, code, "{request} {}: {}", body.get(..20).unwrap_or(body), answer.1);
    }

    // A number where a key belongs, and bytes that are no text where a name belongs.
    let number = gateway.call::<pb::PutResponse>("KV/Put", pb::LeaseGrantRequest { ttl: 1, id: 1 }).await;
    let name = pb::PutRequest { key: vec![0xff].into(), ..pb::PutRequest::default() };
    let name = gateway.call::<pb::AuthUserAddResponse>("Auth/UserAdd", name).await;
    let unknown = gateway.call::<pb::PutResponse>("KV/Steal", pb::PutRequest::default()).await;
    let codes = [number.map(drop), name.map(drop), unknown.map(drop)].map(|answer| answer.unwrap_err().code());
    assert_eq!(codes, [Code::Internal, Code::Internal, Code::Unimplemented]);
    assert_eq!(gateway.put("a", (0..=u8::MAX).collect::<Vec<_>>()).await, 2);
}

/// Drops a call after it was polled so often, if it is not answered then.
async fn give_up_after(polls: usize, call: impl Future) {
    let mut call = pin!(call);
    for _ in 0..polls {
        if poll_fn(|context| Poll::Ready(call.as_mut().poll(context).is_ready())).await {
            return;
        }
        yield_now().await;
    }
}

#[tokio::test]
async fn a_transaction_that_is_given_up_is_carried_out_whole_or_not_at_all() {
    let gateway = Served::start().await;
    let mut carried_out = 0;
    for polls in 0..100 {
        let value = polls.to_string();
        let put = |key: &'static str| {
            let request = pb::PutRequest { key: key.into(), value: value.clone().into(), ..pb::PutRequest::default() };
            pb::RequestOp { request: Some(Op::RequestPut(request)) }
        };
        let request = pb::TxnRequest { success: vec![put("a"), put("b")], ..pb::TxnRequest::default() };
        give_up_after(polls, gateway.call::<pb::TxnResponse>("KV/Txn", request)).await;
        let both = pb::RangeRequest { key: "a".into(), range_end: "c".into(), ..pb::RangeRequest::default() };
        let read: pb::RangeResponse = gateway.call("KV/Range", both).await.unwrap();
        let values: Vec<_> = read.kvs.iter().map(|kv| (&kv.value, kv.mod_revision)).collect();
        assert!(values.is_empty() || (values.len() == 2 && values[0] == values[1]), "{values:?}");
        carried_out += usize::from(values.first().is_some_and(|(found, _)| **found == *value.as_bytes()));
    }
    assert!((1..100).contains(&carried_out), "{carried_out} of 100");
}
