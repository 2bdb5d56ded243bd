//! Clients of an encrypting gateway get the same results as without encryption, and the store sees no value.

mod guards;
mod reads;

use super::store::{CLIENT, Memory};
use super::watches::{Watching, prefix};
use super::{Served, pb};
use crate::encryption::Mailbox;
use crate::tests::fake::Fake;
use crate::{Answered, BackendError, Encrypting, Store};
use bytes::Bytes;
use futures_util::future::join_all;
use std::path::Path;
use std::sync::atomic::Ordering;
use std::sync::{Arc, Mutex};
use synod_etcd::encryption::{Declaration, EncryptionRequest, EncryptionResponse, Succession};
use synod_etcd::{
    Answer, Compare, CompareResult, CompareTarget, DeleteRangeRequest, KeyRange, Operation, PutRequest, RangeRequest,
    Request, RequestOp, SortTarget, TxnRequest,
};
use synod_kernel::ed25519::{Ed25519Signer, SecretKey};
use synod_kernel::{ClientId, Encode};
use synod_keyring::{AGE_MAX, Draft, Follower, Identity, KeyringFile, RecoveryKey};
use synod_testkit::chooser::{Chooser, Seeded};
use tonic::Code;

const KEYS: [&str; 4] = ["open", "s/a", "s/b", "s/c"];
/// Those that must not be seen begin with `secret`.
const VALUES: [&str; 4] = ["", "secret 1", "secret 2", "secret 3, which is longer than one block of padding"];

/// The owner of `s/`, with its store.
struct Owner {
    store: Memory,
    declaration: Option<Declaration>,
}

fn key_of_owner() -> SecretKey {
    SecretKey::from_seed(&[2; 32].into())
}

fn owner_identity() -> Identity {
    Identity::new(ClientId::new(key_of_owner().public().to_bytes()), [3; 32].into())
}

fn reader() -> Identity {
    Identity::new(CLIENT, [4; 32].into())
}

impl Owner {
    fn of_new_store() -> Self {
        Self { store: Memory::default().as_client(owner_identity().keys().client), declaration: None }
    }

    fn declared() -> Self {
        let mut owner = Self::of_new_store();
        owner.rotate();
        owner
    }

    /// Declares the prefix, or gives it a new secret.
    fn rotate(&mut self) {
        let signer = Ed25519Signer::client(key_of_owner());
        let identity = owner_identity();
        let mut draft = match &self.declaration {
            Some(earlier) => Draft::following(earlier, &identity).unwrap(),
            None => {
                let succession = Succession::found(identity.keys(), &signer, &RecoveryKey::generate().for_signing());
                Draft::first("s/".into(), succession)
            }
        };
        draft.admit(reader().keys());
        draft.rotate();
        let declaration = draft.sign(&signer, 0).unwrap();
        let replaces = self.declaration.replace(declaration.clone()).map(|earlier| earlier.digest());
        let answer = self.store.execute(&Operation::from(EncryptionRequest::Declare { declaration, replaces }).into());
        assert!(matches!(answer, Ok(Answer::Encryption { response, .. }) if *response == EncryptionResponse::Done));
    }

    /// A gateway that trusts this owner.
    fn gateway(&self) -> Keyed<Spied> {
        trusting(self.spied())
    }

    /// A put as another gateway would send it.
    async fn encrypted_put(&self, key: &'static str, value: &'static str) -> Operation {
        let mut memory = synod_keyring::Memory::default();
        memory.insist_on(self.declaration.clone().unwrap());
        let follower = Follower::new(KeyringFile::in_folder(Path::new("/no such folder")), reader(), memory);
        let backend = Arc::new(self.store.as_client(self.store.client)).backend();
        let known = follower.newest(&Mailbox(&*backend.store)).await.unwrap();
        Operation::Put(put(key, known.keyring.encrypt(key.as_bytes(), value.into()).unwrap()))
    }

    /// A value that the store accepts, and that nobody can decrypt.
    fn forged_value(&self) -> Vec<u8> {
        let generation = self.declaration.as_ref().unwrap().terms.accepted[0];
        [&b"\0synod\x01"[..], &generation.0, &[0; 60]].concat()
    }

    fn spied(&self) -> Spied {
        Spied { store: self.store.as_client(CLIENT), ..Spied::default() }
    }
}

/// A store that encrypts, and the store behind it.
struct Keyed<F> {
    encrypting: Arc<Encrypting>,
    store: Arc<F>,
}

impl<F> Keyed<F> {
    fn store(&self) -> &F {
        &self.store
    }
}

impl<F> std::ops::Deref for Keyed<F> {
    type Target = Encrypting;

    fn deref(&self) -> &Encrypting {
        &self.encrypting
    }
}

fn trusting<F: Fake>(store: F) -> Keyed<F> {
    let mut memory = synod_keyring::Memory::default();
    memory.trust(owner_identity().keys().fingerprint()).unwrap();
    encrypting(store, memory)
}

fn encrypting<F: Fake>(store: F, memory: synod_keyring::Memory) -> Keyed<F> {
    let store = Arc::new(store);
    let follower = Follower::new(KeyringFile::in_folder(Path::new("/no such folder")), reader(), memory);
    Keyed { encrypting: Arc::new(Encrypting::new(store.clone().backend(), follower)), store }
}

fn has_seen(gateway: &Keyed<Spied>, text: &str) -> bool {
    String::from_utf8_lossy(&gateway.store().seen.lock().unwrap()).contains(text)
}

fn put(key: &'static str, value: impl Into<Bytes>) -> PutRequest {
    PutRequest { key: key.into(), value: value.into(), ..PutRequest::default() }
}

fn if_value(key: &'static str, value: impl Into<Bytes>, then: PutRequest) -> Request {
    let target = CompareTarget::Value(value.into());
    let compare = vec![Compare { range: KeyRange::one(key), result: CompareResult::Equal, target }];
    Operation::Txn(TxnRequest { compare, success: vec![RequestOp::Put(then)], failure: Vec::new() }).into()
}

/// A store that notes all requests, and lets another client write before each of them. Each takes a while.
#[derive(Default)]
struct Spied {
    store: Memory,
    seen: Mutex<Vec<u8>>,
    interruptions: Mutex<Vec<Option<Operation>>>,
}

impl Fake for Spied {
    fn call(&self, request: Request) -> Answered<'_, Result<Answer, BackendError>> {
        self.seen.lock().unwrap().extend(request.to_bytes());
        if let Some(Some(write)) = self.interruptions.lock().unwrap().pop() {
            self.store.execute(&write.into()).unwrap();
        }
        let answer = self.store.execute(&request);
        Box::pin(async move {
            tokio::task::yield_now().await;
            answer
        })
    }

    fn call_stale(&self, request: Request) -> Answered<'_, Option<Answer>> {
        Box::pin(async move { self.call(request).await.ok() })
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
        let ends = ["", "", "", "s/c", "s0", "\0"];
        let range = KeyRange { key: key.into(), range_end: ends[choose.choose("end", ends.len())].into() };
        txn.compare.push(Compare { range, result, target: CompareTarget::Value(value.into()) });
    }
    for branch in [&mut txn.success, &mut txn.failure] {
        for _ in 0..choose.choose("steps", 3) {
            branch.push(draw_step(choose, depth));
        }
    }
    txn
}

#[tokio::test]
async fn random_operations_have_their_plain_results_during_rotations_and_the_store_sees_no_secret() {
    let plain = Memory::default();
    let mut owner = Owner::declared();
    let gateways = [owner.gateway(), owner.gateway()];
    let choose = &mut Seeded::new(1);
    let mut outcomes = [0, 0];
    for round in 0..2000 {
        if round % 100 == 99 {
            owner.rotate();
        }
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
    assert!(gateways.iter().all(|gateway| has_seen(gateway, "public") && !has_seen(gateway, "secret")));
}

#[tokio::test(start_paused = true)]
async fn a_gateway_without_the_secret_sends_no_value_and_returns_no_ciphertext() {
    let mut owner = Owner::of_new_store();
    let stranger = encrypting(owner.spied(), synod_keyring::Memory::default());
    stranger.call(Operation::Put(put("s/a", "early")).into()).await.unwrap();
    owner.rotate();
    let overtaken = stranger.call(Operation::Put(put("s/a", "overtaken")).into()).await;
    assert!(matches!(overtaken, Err(BackendError::NoSecretAfterSending(_))), "{overtaken:?}");

    // This one has no time to learn of the prefix from a refusal.
    let mut owner = Owner::of_new_store();
    let stranger = encrypting(owner.spied(), synod_keyring::Memory::default());
    stranger.call(Operation::Put(put("s/a", "early")).into()).await.unwrap();
    owner.rotate();
    tokio::time::advance(AGE_MAX).await;
    let compared = if_value("s/a", "secret", put("open", "yes"));
    owner.gateway().call(Operation::Put(put("s/a", "secret")).into()).await.unwrap();
    let read = Operation::Range(RangeRequest { range: KeyRange::one("s/a"), ..RangeRequest::default() });
    for request in [Operation::Put(put("s/a", "secret")).into(), compared, read.into()] {
        assert!(matches!(stranger.call(request).await, Err(BackendError::NoSecret(_))));
    }
    assert!(has_seen(&stranger, "early") && !has_seen(&stranger, "secret"));
}

#[tokio::test(start_paused = true)]
async fn no_value_is_sent_while_the_rules_are_old_and_the_store_does_not_tell_newer_ones() {
    let mut owner = Owner::of_new_store();
    let gateway = owner.gateway();
    gateway.call(Operation::Put(put("s/a", "early")).into()).await.unwrap();
    owner.rotate();
    tokio::time::advance(AGE_MAX).await;
    gateway.store().store.stop();
    assert_eq!(gateway.call(Operation::Put(put("s/a", "secret")).into()).await, Err(BackendError::NoQuorum));
    assert!(!has_seen(&gateway, "secret"));
}

#[tokio::test]
async fn a_comparison_starts_over_if_its_keys_change_between_the_read_and_the_write() {
    let of_range = || {
        let range = KeyRange { key: "s/a".into(), range_end: "s/b".into() };
        let compare =
            vec![Compare { range, result: CompareResult::Equal, target: CompareTarget::Value("mine".into()) }];
        Request::from(Operation::Txn(TxnRequest { compare, ..TxnRequest::default() }))
    };
    let of_key = || if_value("s/a", "mine", put("s/b", "won"));
    let cases = [
        (of_key(), "s/a", "theirs", false),
        (of_key(), "s/a", "mine", true),
        (of_range(), "s/a", "theirs", false),
        (of_range(), "s/added", "theirs", false),
        (of_range(), "s/added", "mine", true),
    ];
    for (request, key, value, succeeds) in cases {
        let owner = Owner::declared();
        let gateway = owner.gateway();
        let between = owner.encrypted_put(key, value).await;

        gateway.call(Operation::Put(put("s/a", "mine")).into()).await.unwrap();
        *gateway.store().interruptions.lock().unwrap() = vec![Some(between), None];
        let answer = gateway.call(request).await;
        assert!(matches!(answer, Ok(Answer::Txn(response)) if response.succeeded == succeeds), "{key} {value}");
    }
}

#[tokio::test]
async fn replicas_that_show_plain_values_can_try_only_one_against_an_operand() {
    let owner = Owner::declared();
    let gateway = owner.gateway();
    gateway.call(Operation::Put(put("s/b", "secret")).into()).await.unwrap();
    owner.store.execute(&Operation::from(EncryptionRequest::End { prefix: "s/".into() }).into()).unwrap();
    let guesses = ["third", "second", "first"].map(|guess| vec![Some(Operation::Put(put("s/a", guess))); 2]);
    *gateway.store().interruptions.lock().unwrap() = guesses.concat();
    let answer = gateway.call(if_value("s/a", "secret", put("open", "yes"))).await;
    assert_eq!(answer, Err(BackendError::PlainValueChanged));
    assert_eq!(gateway.store().store.transactions.load(Ordering::Relaxed), 1);
}

#[tokio::test]
async fn large_values_are_compared_also_if_together_they_fit_no_answer() {
    let gateway = Owner::declared().gateway();
    let large = Bytes::from(vec![b'x'; 1 << 20]);
    let keys = ["s/1", "s/2", "s/3", "s/4", "s/5", "s/6"];
    for key in keys {
        gateway.call(Operation::Put(put(key, large.clone())).into()).await.unwrap();
    }
    let differs = |range| Compare { range, result: CompareResult::NotEqual, target: CompareTarget::Value("v".into()) };
    let mut compare = keys.map(|key| differs(KeyRange::one(key))).to_vec();
    compare.push(differs(KeyRange::with_prefix(&"s/".into())));
    let all = Operation::Txn(TxnRequest { compare, ..TxnRequest::default() });
    for request in [all.into(), if_value("s/1", large, put("s/1", "small"))] {
        assert!(matches!(gateway.call(request).await, Ok(Answer::Txn(response)) if response.succeeded));
    }
}

#[tokio::test]
async fn many_calls_that_compare_and_put_one_key_take_about_one_attempt_each_and_only_one_wins() {
    let gateway = Owner::declared().gateway();
    gateway.call(Operation::Put(put("s/a", "free")).into()).await.unwrap();
    let has_won = |answer: &Result<Answer, _>| matches!(answer, Ok(Answer::Txn(response)) if response.succeeded);

    let answers = join_all((0..100).map(|_| gateway.call(if_value("s/a", "free", put("s/a", "free"))))).await;
    assert!(answers.iter().all(has_won));
    assert!(gateway.store().store.transactions.load(Ordering::Relaxed) <= 200);

    let answers = join_all((0..100).map(|_| gateway.call(if_value("s/a", "free", put("s/a", "taken"))))).await;
    assert_eq!(answers.iter().filter(|answer| has_won(answer)).count(), 1);
}

#[tokio::test]
async fn encrypted_values_cannot_be_sorted() {
    let gateway = Owner::declared().gateway();
    let sorted = |end: &'static str| {
        let range = KeyRange { key: "a".into(), range_end: end.into() };
        gateway
            .call(Operation::Range(RangeRequest { range, sort_target: SortTarget::Value, ..Default::default() }).into())
    };
    assert_eq!(sorted("z").await, Err(BackendError::SortsEncrypted));
    assert!(sorted("s/").await.is_ok());
}

#[tokio::test]
async fn an_unreadable_value_fails_only_the_calls_and_watches_that_need_it() {
    let owner = Owner::declared();
    let gateway = Served::with(trusting(owner.store.as_client(CLIENT)).encrypting).await;
    let forged = owner.forged_value();
    let mut watching = Watching::start(&gateway).await;
    watching.create(prefix("s/", "s0")).await;
    let mut other = Watching::start(&gateway).await;
    other.create(prefix("s/b", "")).await;

    let first = gateway.put("s/a", "first").await;
    owner.store.execute(&Operation::Put(put("s/a", forged)).into()).unwrap();
    gateway.put("s/b", "second").await;
    assert_eq!(watching.next().await.events[0].kv.as_ref().unwrap().value, "first");
    let end = watching.end().await;
    assert!(end.code() == Code::DataLoss && end.message().contains("decrypted"), "{end}");
    assert_eq!(other.next().await.events[0].kv.as_ref().unwrap().value, "second");

    // A watch of the past gets all that comes before that value, too.
    let mut watching = Watching::start(&gateway).await;
    watching.create(pb::WatchCreateRequest { start_revision: first, ..prefix("s/", "s0") }).await;
    assert_eq!(watching.next().await.events.len(), 1);
    assert_eq!(watching.end().await.code(), Code::DataLoss);

    let get = |key: &'static str, keys_only| {
        let request = pb::RangeRequest { key: key.into(), keys_only, ..pb::RangeRequest::default() };
        gateway.call::<pb::RangeResponse>("KV/Range", request)
    };
    assert_eq!(get("s/a", false).await.unwrap_err().code(), Code::DataLoss);
    assert_eq!(get("s/a", true).await.unwrap().count, 1);
    assert_eq!(get("s/b", false).await.unwrap().kvs[0].value, "second");

    // The repair gets through to a watch that wants previous values, and its own error says that it was executed.
    let mut watching = Watching::start(&gateway).await;
    watching.create(pb::WatchCreateRequest { prev_kv: true, ..prefix("s/", "s0") }).await;
    let repair = pb::PutRequest { key: "s/a".into(), value: "repaired".into(), prev_kv: true, ..Default::default() };
    let refusal = gateway.call::<pb::PutResponse>("KV/Put", repair).await.unwrap_err();
    assert!(refusal.code() == Code::DataLoss && refusal.message().contains("WAS executed"), "{refusal}");
    let event = watching.next().await.events.remove(0);
    assert_eq!((event.kv.unwrap().value, event.prev_kv), ("repaired".into(), None));
}
