//! The vectors of genuine receipts: those that say something about keys, and those that only seem to.

use super::notary::{CLIENT, Notary, Unsigned, public};
use super::vectors::{Vectors, governed, named};
use bytes::Bytes;
use serde_json::{Value, json};
use synod_etcd::history::{Authorship, HistoryAnswer, HistoryRequest};
use synod_etcd::{self as etcd, Caller, KeyRange, RangeRequest, RangeResponse, SortOrder, Version};
use synod_kernel::Encode;
use synod_kernel::descriptor::ClientEntry;
use synod_kernel::plain;
use synod_kv::{Answer, Expected, Invalid, KeyValue, Operation, Revision};
use synod_state::{ReplyBody, Resolution};

/// An encoded operation and its result.
type Step = (Vec<u8>, Vec<u8>);

/// The revision of the store, unless a vector has another.
const NOW: Revision = Revision::new(9);

fn step(operation: &impl Encode, answer: &impl Encode) -> Step {
    (operation.to_bytes(), answer.to_bytes())
}

fn entry(key: &'static str) -> KeyValue {
    let (create_revision, mod_revision) = (Revision::new(2), Revision::new(4));
    KeyValue { key: key.into(), value: "blue".into(), create_revision, mod_revision, version: 3 }
}

fn shown(key: &str) -> Value {
    json!({ "key": key, "value": "blue", "create_revision": 2, "mod_revision": 4, "version": 3 })
}

fn get(answer: &impl Encode) -> Step {
    step(&Operation::Get { key: "color".into() }, answer)
}

pub(super) fn value() -> (Step, Value) {
    let claim = json!({ "kind": "value", "entry": shown("color"), "revision": 9 });
    (get(&Answer::Value { entry: Some(entry("color")), revision: NOW }), claim)
}

pub(super) fn absent() -> (Step, Value) {
    let step = step(&Operation::Get { key: "size".into() }, &Answer::Value { entry: None, revision: NOW });
    (step, json!({ "kind": "absent", "key": "size", "revision": 9 }))
}

fn range(from: &str, to: Option<&str>, keys: &[&str], revision: u64) -> Value {
    let entries: Value = keys.iter().map(|key| shown(key)).collect();
    json!({ "kind": "range", "from": from, "to": to, "entries": entries, "revision": revision })
}

/// The claim that says nothing about keys.
pub(super) fn executed(receipts: &[Unsigned]) -> Value {
    let request = |receipt: &Unsigned| {
        let Resolution { body: ReplyBody::Executed(results), .. } = plain::decode(receipt.resolution.clone()).unwrap()
        else {
            panic!("it was executed")
        };
        let operations: Value = receipt.request.operations().map(hex::encode).collect();
        let results: Value = results.iter().map(hex::encode).collect();
        let client = hex::encode(public(CLIENT));
        json!({ "client": client, "seq": receipt.seq, "operations": operations, "results": results })
    };
    json!({ "kind": "executed", "requests": receipts.iter().map(request).collect::<Value>() })
}

/// Adds vectors of one cluster.
struct Cases<'a> {
    vectors: &'a mut Vectors,
    notary: &'a Notary,
    descriptor: &'a str,
}

impl Cases<'_> {
    /// Each step is a request of its own, from batch 5 on.
    fn receipts(&self, steps: &[Step]) -> Vec<Unsigned> {
        (5..).zip(steps).map(|(seq, step)| self.notary.executed(seq, std::slice::from_ref(step))).collect()
    }

    fn claims(&mut self, name: &str, steps: &[Step], claim: &Value) {
        let report = json!({ "claim": claim, "seq": 4 + steps.len() });
        self.vectors.good(name, self.descriptor, self.notary.prove(&self.receipts(steps)), &report);
    }

    fn says_nothing(&mut self, name: &str, steps: &[Step]) {
        self.claims(name, steps, &executed(&self.receipts(steps)));
    }
}

pub(super) fn add(vectors: &mut Vectors, kv: &Notary) {
    let mut cases = Cases { vectors, notary: kv, descriptor: "kv" };
    add_keys(&mut cases);
    add_pages(&mut cases);
    cases.says_nothing("etcd-read-of-another-store", &[Read::of("color", "").answered(&[])]);
    let bundle = [kv.executed(5, &[absent().0, value().0])];
    vectors.good("two-operations", "kv", kv.prove(&bundle), &json!({ "claim": executed(&bundle) }));
    let all = [Unsigned { signers: vec![0, 1, 2, 3], ..kv.executed(5, &[value().0]) }];
    vectors.good("all-signers", "kv", kv.prove(&all), &json!({ "claim": value().1, "replicas": [0, 1, 2, 3] }));

    for (descriptor, service) in [("etcd", "etcd/quota-8GiB/level-2"), ("kv-quota", "kv/quota-1GiB"), ("own", "etcd/1")]
    {
        let notary = Notary::new(|draft| {
            draft.service = named(service);
            governed(draft);
        });
        let notary = &vectors.descriptor(descriptor, notary);
        let mut cases = Cases { vectors, notary, descriptor };
        match descriptor {
            "etcd" => add_etcd(&mut cases),
            "own" => cases.says_nothing("own-service", &[value().0]),
            _ => cases.claims("quota", &[value().0], &value().1),
        }
    }
}

fn add_keys(cases: &mut Cases<'_>) {
    cases.claims("value", &[value().0], &value().1);
    cases.claims("absent", &[absent().0], &absent().1);
    let (key, new, revision) = (Bytes::from("color"), Bytes::from("red"), NOW);
    let put = |value| [step(&Operation::Put { key: key.clone(), value }, &Answer::Put { revision })];
    cases.claims("put", &put(new.clone()), &json!({ "kind": "put", "key": "color", "value": "red", "revision": 9 }));
    let hostile = Bytes::from_static(b"\xff\x1b[2J` was absent  \\x60");
    let claim = json!({ "kind": "put", "key": "color", "value": { "hex": hex::encode(&hostile) }, "revision": 9 });
    cases.claims("hostile-bytes", &put(hostile), &claim);
    for (name, existed) in [("delete", true), ("delete-absent", false)] {
        let delete = step(&Operation::Delete { key: key.clone() }, &Answer::Deleted { existed, revision });
        cases.claims(name, &[delete], &json!({ "kind": "delete", "key": "color", "existed": existed, "revision": 9 }));
    }
    for (name, expected, shown, swapped) in [
        ("cas", Expected::Value("blue".into()), json!({ "value": "blue" }), true),
        ("cas-revision", Expected::ModRevision(Revision::new(4)), json!({ "mod_revision": 4 }), true),
        ("cas-not-swapped", Expected::Absent, json!({ "absent": true }), false),
    ] {
        let current = Some(entry("color"));
        let answer = if swapped { Answer::Swapped { revision } } else { Answer::NotSwapped { current, revision } };
        let swap = step(&Operation::CompareAndSwap { key: key.clone(), expected, value: new.clone() }, &answer);
        let claim = json!({
            "kind": "cas", "key": "color", "expected": shown, "value": "red", "swapped": swapped, "revision": 9,
        });
        cases.claims(name, &[swap], &claim);
    }
    cases.says_nothing("permission-denied", &[get(&etcd::Answer::Refused(etcd::Error::PermissionDenied))]);
    cases.says_nothing("no-room", &[get(&Answer::Invalid(Invalid::NoRoom { bytes: 70_000 }))]);
    cases.says_nothing("two-keys", &[value().0, absent().0]);
}

/// A page with one key. Unless that is `d`, more keys follow.
fn page((from, to): (&'static str, &'static str), key: &'static str, revision: u64) -> Step {
    let answer = Answer::Range { entries: vec![entry(key)], more: key != "d", revision: Revision::new(revision) };
    step(&Operation::Range { from: from.into(), to: Some(to.into()), limit: 0 }, &answer)
}

fn add_pages(cases: &mut Cases<'_>) {
    let [first, second, last] = [page(("a", "z"), "b", 9), page(("b\0", "z"), "c", 9), page(("c\0", "z"), "d", 9)];
    cases.claims("range", std::slice::from_ref(&last), &range("c\0", Some("z"), &["d"], 9));
    let pages = [first.clone(), second.clone(), last.clone()];
    cases.claims("pages", &pages, &range("a", Some("z"), &["b", "c", "d"], 9));
    cases.says_nothing("pages-without-the-last", &pages[..2]);
    cases.says_nothing("pages-with-a-gap", &[first.clone(), last.clone()]);
    cases.says_nothing("pages-out-of-order", &[second, first.clone(), last.clone()]);
    cases.says_nothing("page-twice", &[last.clone(), last]);
    cases.says_nothing("pages-of-two-revisions", &[first.clone(), page(("b\0", "z"), "d", 10)]);
    cases.says_nothing("pages-with-two-ends", &[first, page(("b\0", "e"), "d", 9)]);
    let empty = Answer::Range { entries: Vec::new(), more: false, revision: NOW };
    let all = |limit| [step(&Operation::Range { from: Bytes::new(), to: None, limit }, &empty)];
    cases.claims("empty-store", &all(0), &range("", None, &[], 9));
    cases.says_nothing("limited", &all(1));
}

/// The switch after batch 20 has migrated the store, so a page of batch 20 is of another store than one of batch 21.
pub(super) fn add_across_epochs(vectors: &mut Vectors, notary: &Notary) {
    let pages = [notary.executed(20, &[page(("a", "z"), "b", 9)]), notary.executed(21, &[page(("b\0", "z"), "d", 9)])];
    let report = json!({ "claim": executed(&pages), "epoch": 2, "seq": 21 });
    vectors.good("pages-of-two-epochs", "kv", notary.prove(&pages), &report);
}

/// A read of etcd's data model, and the response to it apart from the keys.
struct Read(RangeRequest, RangeResponse);

impl Read {
    fn of(key: &'static str, range_end: &'static str) -> Self {
        let range = KeyRange { key: key.into(), range_end: range_end.into() };
        let response = RangeResponse { revision: etcd::Revision::new(9), ..RangeResponse::default() };
        Self(RangeRequest { range, ..RangeRequest::default() }, response)
    }

    fn at(self, revision: i64) -> Self {
        Self(RangeRequest { revision: etcd::Revision::new(revision), ..self.0 }, self.1)
    }

    fn until(self, next: &'static str) -> Self {
        Self(self.0, RangeResponse { next: Some(next.into()), ..self.1 })
    }

    fn answered(self, keys: &[&'static str]) -> Step {
        let kvs = keys.iter().copied().map(kv).collect();
        let response = RangeResponse { kvs, count: keys.len() as u64, ..self.1 };
        step(&etcd::Operation::Range(self.0), &etcd::Answer::Range(response))
    }
}

fn kv(key: &'static str) -> etcd::KeyValue {
    etcd::KeyValue {
        key: key.into(),
        create_revision: etcd::Revision::new(2),
        mod_revision: etcd::Revision::new(4),
        version: Version::new(3),
        value: "blue".into(),
        lease: etcd::LeaseId::new(77),
    }
}

fn add_authors(cases: &mut Cases<'_>) {
    let ask = |key: &'static str, kv, by| {
        let answer = HistoryAnswer::Author { revision: etcd::Revision::new(9), kv, by };
        [step(&HistoryRequest::Author { key: key.into() }, &answer)]
    };
    for (name, key, user, shown_name) in
        [("etcd-author", [7; 32], Some("ann"), Some("gateway")), ("etcd-author-vote", [0; 32], None, None)]
    {
        let client = ClientEntry { name: shown_name.unwrap_or_default().to_owned(), key, transport_key: [8; 32] };
        let by = Authorship { client, user: user.map(str::to_owned), time_ms: Some(1) };
        let (key, by_vote) = (hex::encode(key), shown_name.is_none());
        let author = json!({ "client": shown_name, "client_key": key, "by_vote": by_vote, "claimed_user": user });
        let claim = json!({ "kind": "authored", "entry": shown("color"), "revision": 9, "author": author });
        cases.claims(name, &ask("color", Some(kv("color")), Some(by)), &claim);
    }
    cases.claims("etcd-author-unknown", &ask("color", Some(kv("color")), None), &value().1);
    cases.claims("etcd-author-absent", &ask("size", None, None), &absent().1);
}

fn add_etcd(cases: &mut Cases<'_>) {
    add_authors(cases);
    cases.claims("etcd-value", &[Read::of("color", "").answered(&["color"])], &value().1);
    cases.claims("etcd-plain-value", &[value().0], &value().1);
    cases.claims("etcd-negative-revision", &[Read::of("size", "").at(-1).answered(&[])], &absent().1);
    let claim = json!({ "kind": "absent", "key": "size", "revision": 6 });
    cases.claims("etcd-absent-then", &[Read::of("size", "").at(6).answered(&[])], &claim);
    cases.claims("etcd-all", &[Read::of("\0", "\0").answered(&["b", "c"])], &range("\0", None, &["b", "c"], 9));
    let first = Read::of("a", "z").at(6).until("c").answered(&["b"]);
    let (empty, last) = (Read::of("c", "z").at(6).until("d").answered(&[]), Read::of("d", "z").at(6).answered(&["d"]));
    cases.claims("etcd-pages", &[first.clone(), empty, last.clone()], &range("a", Some("z"), &["b", "d"], 6));
    cases.says_nothing("etcd-pages-with-a-gap", &[first.clone(), last]);
    cases.says_nothing("etcd-pages-of-two-revisions", &[first.clone(), Read::of("c", "z").answered(&[])]);
    cases.says_nothing("etcd-first-page", &[first]);
    cases.says_nothing("etcd-key-unread", &[Read::of("color", "").until("color").answered(&[])]);

    let (Read(bare, response), seven) = (Read::of("color", ""), etcd::Revision::new(7));
    for (name, request) in [
        ("etcd-limited", RangeRequest { limit: 1, ..bare.clone() }),
        ("etcd-sorted", RangeRequest { sort_order: SortOrder::Descend, ..bare.clone() }),
        ("etcd-keys-only", RangeRequest { keys_only: true, ..bare.clone() }),
        ("etcd-count-only", RangeRequest { count_only: true, ..bare.clone() }),
        ("etcd-filtered", RangeRequest { min_mod_revision: seven, ..bare.clone() }),
        ("etcd-filtered-by-creation", RangeRequest { max_create_revision: seven, ..bare.clone() }),
    ] {
        cases.says_nothing(name, &[Read(request, response.clone()).answered(&[])]);
    }
    cases.says_nothing(
        "etcd-more",
        &[Read(bare.clone(), RangeResponse { more: true, ..response.clone() }).answered(&[])],
    );
    let operation = etcd::Operation::Range(bare);
    cases.says_nothing("etcd-compacted", &[step(&operation, &etcd::Answer::Refused(etcd::Error::Compacted))]);
    let request = etcd::Request { caller: Some(Caller::Anonymous), operation };
    cases.says_nothing("etcd-for-a-user", &[step(&request, &etcd::Answer::Range(response))]);
}
