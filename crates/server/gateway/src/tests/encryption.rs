//! Clients of an encrypting gateway get the same results as without encryption, and the store sees no value.

use super::store::{CLIENT, Memory};
use super::watches::{Watching, prefix};
use super::{Served, pb};
use crate::{Answered, Backend, BackendError, Encrypting};
use bytes::Bytes;
use std::path::Path;
use std::sync::{Arc, Mutex};
use synod_etcd::{
    Answer, Compare, CompareResult, CompareTarget, DeleteRangeRequest, KeyRange, Operation, PutRequest, RangeRequest,
    Request, RequestOp, SortTarget, TxnRequest,
};
use synod_kernel::{ClientId, Encode};
use synod_keyring::{Keyring, WatchedKeyring};
use synod_testkit::chooser::{Chooser, Seeded};
use tonic::Code;

const KEYS: [&str; 4] = ["open", "s/a", "s/b", "s/c"];
/// Those that must not be seen begin with `secret`.
const VALUES: [&str; 4] = ["", "secret 1", "secret 2", "secret 3, which is longer than one block of padding"];

fn keyring() -> Keyring {
    let mut keyring = Keyring::default();
    keyring.add("s/", true).unwrap();
    keyring
}

fn encrypting<B: Backend>(store: B, keyring: &Keyring) -> Encrypting<B> {
    Encrypting::new(store, WatchedKeyring::new(Path::new("/no such folder"), keyring.clone()))
}

fn put(key: &'static str, value: impl Into<Bytes>) -> PutRequest {
    PutRequest { key: key.into(), value: value.into(), ..PutRequest::default() }
}

fn if_value(key: &'static str, value: &'static str, then: PutRequest) -> Request {
    let target = CompareTarget::Value(value.into());
    let compare = vec![Compare { range: KeyRange::one(key), result: CompareResult::Equal, target }];
    Operation::Txn(TxnRequest { compare, success: vec![RequestOp::Put(then)], failure: Vec::new() }).into()
}

/// A store that notes all requests, and lets another client write before each of them.
#[derive(Default)]
struct Spied {
    store: Memory,
    seen: Mutex<Vec<u8>>,
    interruptions: Mutex<Vec<Option<PutRequest>>>,
}

impl Backend for Spied {
    fn call(&self, request: Request) -> Answered<'_, Result<Answer, BackendError>> {
        self.seen.lock().unwrap().extend(request.to_bytes());
        if let Some(Some(put)) = self.interruptions.lock().unwrap().pop() {
            self.store.execute(&Operation::Put(put).into()).unwrap();
        }
        self.store.call(request)
    }

    fn id(&self) -> u64 {
        1
    }

    fn client(&self) -> ClientId {
        CLIENT
    }

    fn secret(&self) -> [u8; 32] {
        [7; 32]
    }
}

/// A key and a value for it. Outside the prefix the value is no secret.
fn draw_entry(choose: &mut Seeded) -> (&'static str, &'static str) {
    let key = KEYS[choose.choose("key", KEYS.len())];
    let values: &[&str] = if key == "open" { &["", "public 1", "public 2"] } else { &VALUES };
    (key, values[choose.choose("value", values.len())])
}

fn draw_step(choose: &mut Seeded, depth: usize) -> RequestOp {
    let (key, value) = draw_entry(choose);
    let all = KeyRange { key: "a".into(), range_end: "z".into() };
    match choose.choose("step", if depth < 2 { 8 } else { 6 }) {
        0..=2 => RequestOp::Put(PutRequest { prev_kv: true, ..put(key, value) }),
        3 => RequestOp::Put(PutRequest { prev_kv: true, ignore_value: true, ..put(key, "") }),
        4 => RequestOp::DeleteRange(DeleteRangeRequest { range: KeyRange::one(key), prev_kv: true }),
        5 => RequestOp::Range(RangeRequest { range: all, ..RangeRequest::default() }),
        _ => RequestOp::Txn(draw_txn(choose, depth + 1)),
    }
}

fn draw_txn(choose: &mut Seeded, depth: usize) -> TxnRequest {
    let results = [CompareResult::Equal, CompareResult::NotEqual, CompareResult::Greater, CompareResult::Less];
    let mut txn = TxnRequest::default();
    for _ in 0..choose.choose("comparisons", 3) {
        let (key, value) = draw_entry(choose);
        let result = results[choose.choose("result", results.len())];
        txn.compare.push(Compare { range: KeyRange::one(key), result, target: CompareTarget::Value(value.into()) });
    }
    for branch in [&mut txn.success, &mut txn.failure] {
        for _ in 0..choose.choose("steps", 3) {
            branch.push(draw_step(choose, depth));
        }
    }
    txn
}

#[tokio::test]
async fn random_operations_have_their_plain_results_during_a_rotation_and_the_store_sees_no_secret() {
    let before = keyring();
    let mut rotated = before.clone();
    rotated.rotate("s/").unwrap();
    let mut activated = rotated.clone();
    activated.activate();

    let plain = Memory::default();
    let shared = Memory::default();
    let gateways = [&rotated, &activated]
        .map(|keyring| encrypting(Spied { store: shared.as_client(CLIENT), ..Spied::default() }, keyring));
    let choose = &mut Seeded::new(1);
    let mut outcomes = [0, 0];
    for _ in 0..2000 {
        let request = Request::from(match draw_step(choose, 0) {
            RequestOp::Put(put) => Operation::Put(put),
            RequestOp::DeleteRange(delete) => Operation::DeleteRange(delete),
            RequestOp::Range(range) => Operation::Range(range),
            RequestOp::Txn(_) | RequestOp::Empty => Operation::Txn(draw_txn(choose, 0)),
        });
        let answer = gateways[choose.choose("gateway", 2)].call(request.clone()).await;
        assert_eq!(answer, plain.execute(&request), "{request:?}");
        if let Ok(Answer::Txn(response)) = answer {
            outcomes[usize::from(response.succeeded)] += 1;
        }
    }
    assert!(outcomes.iter().all(|count| *count > 100), "{outcomes:?}");
    for gateway in &gateways {
        let seen = String::from_utf8_lossy(&gateway.store().seen.lock().unwrap()).into_owned();
        assert!(seen.contains("public") && !seen.contains("secret"));
    }
}

#[tokio::test]
async fn a_comparison_starts_over_if_its_key_changes_between_the_read_and_the_write() {
    for (between, succeeds) in [("theirs", false), ("mine", true)] {
        let gateway = encrypting(Spied::default(), &keyring());
        gateway.call(Operation::Put(put("s/a", "mine")).into()).await.unwrap();
        *gateway.store().interruptions.lock().unwrap() = vec![Some(put("s/a", between)), None];
        let answer = gateway.call(if_value("s/a", "mine", put("s/b", "won"))).await;
        assert!(matches!(answer, Ok(Answer::Txn(response)) if response.succeeded == succeeds), "{between}");
    }
}

#[tokio::test]
async fn what_cannot_work_is_refused_with_its_cause() {
    let whole = keyring();
    let gateway = encrypting(Memory::default(), &whole);
    let sorted = |end: &'static str| {
        let range = KeyRange { key: "a".into(), range_end: end.into() };
        gateway
            .call(Operation::Range(RangeRequest { range, sort_target: SortTarget::Value, ..Default::default() }).into())
    };
    assert_eq!(sorted("z").await, Err(BackendError::SortsEncrypted));
    assert!(sorted("s/").await.is_ok());

    let range = KeyRange { key: "a".into(), range_end: "\0".into() };
    let compare = vec![Compare { range, result: CompareResult::Equal, target: CompareTarget::Value("v".into()) }];
    let compared = gateway.call(Operation::Txn(TxnRequest { compare, ..TxnRequest::default() }).into()).await;
    assert_eq!(compared, Err(BackendError::ComparesEncryptedRange));

    let restricted = encrypting(Memory::default(), &whole.restricted_to(&[]).unwrap());
    assert_eq!(restricted.call(Operation::Put(put("s/a", "v")).into()).await, Err(BackendError::NoSecret));
}

#[tokio::test]
async fn an_unreadable_value_fails_only_the_calls_and_watches_that_need_it() {
    let shared = Memory::default();
    let gateway = Served::with(Arc::new(encrypting(shared.as_client(CLIENT), &keyring()))).await;
    let stranger = encrypting(shared, &keyring());
    let mut watching = Watching::start(&gateway).await;
    let of_all = watching.create(prefix("s/", "s0")).await.watch_id;
    let mut other = Watching::start(&gateway).await;
    other.create(prefix("s/b", "")).await;

    let first = gateway.put("s/a", "first").await;
    stranger.call(Operation::Put(put("s/a", "foreign")).into()).await.unwrap();
    gateway.put("s/b", "second").await;
    assert_eq!(watching.next().await.events[0].kv.as_ref().unwrap().value, "first");
    let ended = watching.next().await;
    assert!(ended.canceled && ended.watch_id == of_all && ended.cancel_reason.contains("decrypted"), "{ended:?}");
    assert_eq!(other.next().await.events[0].kv.as_ref().unwrap().value, "second");

    // A watch of the past gets all that comes before that value, too.
    watching.create(pb::WatchCreateRequest { start_revision: first, ..prefix("s/", "s0") }).await;
    assert_eq!(watching.next().await.events.len(), 1);
    assert!(watching.next().await.canceled);

    let get = |key: &'static str, keys_only| {
        let request = pb::RangeRequest { key: key.into(), keys_only, ..pb::RangeRequest::default() };
        gateway.call::<pb::RangeResponse>("KV/Range", request)
    };
    assert_eq!(get("s/a", false).await.unwrap_err().code(), Code::DataLoss);
    assert_eq!(get("s/a", true).await.unwrap().count, 1);
    assert_eq!(get("s/b", false).await.unwrap().kvs[0].value, "second");

    // The repair gets through to a watch that wants previous values, and its own error says that it was executed.
    watching.create(pb::WatchCreateRequest { prev_kv: true, ..prefix("s/", "s0") }).await;
    let repair = pb::PutRequest { key: "s/a".into(), value: "repaired".into(), prev_kv: true, ..Default::default() };
    let refusal = gateway.call::<pb::PutResponse>("KV/Put", repair).await.unwrap_err();
    assert!(refusal.code() == Code::DataLoss && refusal.message().contains("WAS executed"), "{refusal}");
    let event = watching.next().await.events.remove(0);
    assert_eq!((event.kv.unwrap().value, event.prev_kv), ("repaired".into(), None));
}
