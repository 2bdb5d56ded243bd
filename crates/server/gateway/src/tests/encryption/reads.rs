//! No kind of read hands ciphertext to a client, or an operand to the store.

use super::{Owner, has_seen, put, trusting};
use crate::api::v3electionpb::{LeaderRequest, LeaderResponse};
use crate::tests::Served;
use crate::tests::cluster::soon;
use crate::tests::store::CLIENT;
use crate::{BackendError, Store};
use synod_etcd::{
    Answer, Compare, CompareResult, CompareTarget, EventsRequest, KeyRange, Operation, Position, RangeRequest, Request,
    RequestOp, SortTarget, TxnRequest,
};
use tonic::Code;
use tonic_prost::ProstCodec;

/// A transaction that has only this step, in the branch that it does not take.
fn unless(step: RequestOp) -> TxnRequest {
    TxnRequest { failure: vec![step], ..TxnRequest::default() }
}

#[tokio::test]
async fn a_stale_read_is_decrypted_and_has_no_answer_while_the_gateway_does_not_know_its_prefix() {
    let owner = Owner::declared();
    owner.gateway().call(Operation::Put(put("s/a", "secret")).into()).await.unwrap();
    let gateway = owner.gateway();
    let get = Request::from(Operation::Range(RangeRequest { range: KeyRange::one("s/a"), ..RangeRequest::default() }));
    assert_eq!(gateway.call_stale(get.clone()).await, None);

    let fresh = gateway.call(get.clone()).await.unwrap();
    assert!(matches!(&fresh, Answer::Range(response) if response.kvs[0].value == "secret"), "{fresh:?}");
    assert_eq!(gateway.call_stale(get).await, Some(fresh));
}

#[tokio::test]
async fn a_stale_read_compares_no_value_at_any_depth() {
    let gateway = Owner::declared().gateway();
    let target = CompareTarget::Value("secret".into());
    let compare = vec![Compare { range: KeyRange::one("s/a"), result: CompareResult::Equal, target }];
    let comparing = TxnRequest { compare, ..TxnRequest::default() };
    for txn in [comparing.clone(), unless(RequestOp::Txn(comparing))] {
        assert_eq!(gateway.call_stale(Operation::Txn(txn).into()).await, None);
    }
    assert!(!has_seen(&gateway, "secret"));
}

#[tokio::test]
async fn events_are_decrypted_although_their_secret_is_newer_than_the_keyring() {
    let mut owner = Owner::declared();
    let gateway = owner.gateway();
    gateway.store().store.restrict(&["s/"]);
    // The first round finds the gateway without any declaration, and each later one with that before a rotation.
    for ask in [Operation::Events, Operation::ReadableEvents, Operation::RetainedEvents] {
        owner.rotate();
        let written = owner.gateway().call(Operation::Put(put("s/a", "secret")).into()).await.unwrap();
        let from = Position::first(written.revision().unwrap());
        let request = EventsRequest { range: KeyRange::one("s/a"), from, prev_kv: false };
        let (answer, _) = gateway.read(ask(request)).await.unwrap();
        let (Answer::Events(response) | Answer::ReadableEvents { response, .. }) = answer else { panic!("{answer:?}") };
        assert_eq!(response.events[0].kv.value, "secret");
    }
}

#[tokio::test]
async fn encrypted_values_are_sorted_neither_in_a_range_without_an_end_nor_in_a_transaction() {
    let gateway = Owner::declared().gateway();
    let range = KeyRange { key: "a".into(), range_end: "\0".into() };
    let sorted = RangeRequest { range, sort_target: SortTarget::Value, ..RangeRequest::default() };
    let txn = unless(RequestOp::Range(sorted.clone()));
    for operation in [
        Operation::Range(sorted.clone()),
        Operation::HeldRange(sorted),
        Operation::Txn(txn.clone()),
        Operation::Txn(unless(RequestOp::Txn(txn))),
    ] {
        assert_eq!(gateway.call(operation.clone().into()).await, Err(BackendError::SortsEncrypted), "{operation:?}");
    }
}

#[tokio::test]
async fn an_observer_is_not_told_an_unreadable_value_as_an_empty_one() {
    let owner = Owner::declared();
    let gateway = Served::with(trusting(owner.store.as_client(CLIENT)).encrypting).await;
    gateway.put("s/election/1", "first").await;
    let mut client = gateway.client();
    client.ready().await.unwrap();
    let request = tonic::Request::new(LeaderRequest { name: "s/election".into() });
    let path = "/v3electionpb.Election/Observe".parse().unwrap();
    let codec = ProstCodec::<_, LeaderResponse>::default();
    let mut said = client.server_streaming(request, path, codec).await.unwrap().into_inner();
    assert_eq!(soon(said.message()).await.unwrap().unwrap().kv.unwrap().value, "first");

    owner.store.execute(&Operation::Put(put("s/election/1", owner.forged_value())).into()).unwrap();
    assert_eq!(soon(said.message()).await.unwrap_err().code(), Code::DataLoss);
}
