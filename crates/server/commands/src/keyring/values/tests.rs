//! Which values a check counts, and what a rewrite does to their keys.
#![allow(clippy::unwrap_used)]

use super::*;
use crate::keyring::tests::Party;
use synod_etcd::{EtcdStore, LeaseId, RangeRequest, Seconds};
use synod_kernel::request::MAX_RESULT_BYTES;
use synod_kernel::{ClientId, Encode, Seq};
use synod_keyring::RecoveryKey;
use synod_state::map::MerkleMap;
use synod_state::{Context, Space, StateMachine};

const LEASE: LeaseId = LeaseId::new(7);

/// A store without replicas, whose key `s/k` has a lease.
struct Store {
    map: MerkleMap,
    executed: u64,
}

impl Store {
    fn new() -> Self {
        let mut store = Self { map: MerkleMap::new(), executed: 0 };
        store.run(&Operation::LeaseGrant { id: LEASE, ttl: Seconds::new(60) });
        store.put("read");
        store
    }

    fn run(&mut self, operation: &Operation) -> Answer {
        self.executed += 1;
        let client = ClientId::new([1; 32]);
        let context = Context { client, seq: Seq::new(self.executed), index: 0, room: MAX_RESULT_BYTES };
        let store = EtcdStore::new([ClientId::new([0; 32])], 1, 1 << 30);
        Answer::parse(&store.apply(&mut Space::new(&mut self.map), &context, &operation.to_bytes().into())).unwrap()
    }

    fn put(&mut self, value: &'static str) {
        let put = PutRequest { key: "s/k".into(), value: value.into(), lease: LEASE, ..PutRequest::default() };
        self.run(&Operation::Put(put));
    }

    fn get(&mut self) -> KeyValue {
        let request = RangeRequest { range: KeyRange::one(Bytes::from("s/k")), ..RangeRequest::default() };
        let Answer::Range(mut page) = self.run(&Operation::Range(request)) else { panic!("the read is refused") };
        page.kvs.remove(0)
    }
}

fn entry(key: &'static str, value: impl Into<Bytes>) -> KeyValue {
    KeyValue { key: key.into(), value: value.into(), ..KeyValue::default() }
}

fn encrypted(keyring: &Keyring, key: &'static str) -> KeyValue {
    entry(key, keyring.encrypt(key.as_bytes(), "secret".into()).unwrap())
}

fn checking(prefix: &'static str) -> Findings {
    Findings { prefixes: vec![prefix.into()], ..Findings::default() }
}

#[test]
fn a_rewrite_leaves_a_key_its_lease() {
    let mut store = Store::new();
    let read = store.get();
    store.run(&rewriting(&read, "rewritten".into()));
    let found = store.get();
    assert_eq!(found.value, "rewritten");
    assert_eq!(found.lease, LEASE);
}

#[test]
fn a_rewrite_does_not_take_back_a_write_that_has_come_between() {
    let mut store = Store::new();
    let read = store.get();
    store.put("later");
    store.run(&rewriting(&read, "rewritten".into()));
    assert_eq!(store.get().value, "later");
}

#[test]
fn a_rewrite_gets_the_plain_and_the_retired_values_decrypted_and_a_check_gets_none() {
    let owner = Party::new(1);
    let first = owner.declare("s/", &RecoveryKey::generate(), &[]);
    let keyring = owner.keyring(&[&owner.rotate(&first)]);
    let page = vec![
        encrypted(&keyring, "s/current"),
        entry("s/moved", encrypted(&keyring, "s/current").value),
        entry("s/plain", "open"),
        encrypted(&owner.keyring(&[&first]), "s/retired"),
    ];
    for purpose in [Purpose::Check, Purpose::CheckAllKeys] {
        assert_eq!(checking("s/").examine(&keyring, page.clone(), purpose), []);
    }
    let mut findings = checking("s/");
    let outdated = findings.examine(&keyring, page, Purpose::Rewrite);
    assert_eq!(outdated, [entry("s/plain", "open"), entry("s/retired", "secret")]);
    assert_eq!([findings.current, findings.unreadable, findings.plain, findings.earlier], [1; 4]);
}

#[test]
fn the_values_below_a_longer_prefix_of_another_tenant_are_neither_counted_nor_rewritten() {
    let [owner, reader] = [1, 2].map(Party::new);
    let key = RecoveryKey::generate();
    let declarations = [&owner.declare("s/", &key, &[&reader]), &owner.declare("s/inner/", &key, &[])];
    let page = vec![encrypted(&owner.keyring(&declarations), "s/inner/k"), entry("s/inner/plain", "open")];
    let mut findings = checking("s/");
    assert_eq!(findings.examine(&reader.keyring(&declarations), page, Purpose::Rewrite), []);
    assert_eq!(findings.total(), 0);
}

#[test]
fn a_check_notices_values_whose_secret_or_whose_prefix_the_keyring_lacks() {
    let owner = Party::new(1);
    let key = RecoveryKey::generate();
    let first = owner.declare("s/", &key, &[]);
    let newest = owner.keyring(&[&owner.rotate(&first), &owner.declare("t/", &key, &[])]);
    let outdated = owner.keyring(&[&first]);
    let moved = entry("s/moved", encrypted(&outdated, "s/k").value);
    let mut findings = checking("s/");
    findings.examine(
        &outdated,
        vec![encrypted(&newest, "s/k"), moved, encrypted(&newest, "t/k")],
        Purpose::CheckAllKeys,
    );
    assert_eq!([findings.unreadable, findings.outside], [2, 1]);
    assert!(findings.lacks_secret);
}

#[test]
fn every_key_is_searched_once_whichever_prefixes_lie_below_others() {
    let prefixes = ["s/inner/", "t/", "s/", "s/other/", "t/"].map(Bytes::from);
    assert_eq!(outermost(prefixes.into()), ["s/", "t/"]);
}
