//! A store that was migrated answers as it did before.
#![allow(clippy::unwrap_used)]

use super::*;
use crate::machine::{EtcdMachine, KeyValueMachine};
use bytes::Bytes;
use std::sync::Arc;
use synod_etcd::Level;
use synod_etcd::{
    Answer, Error, EtcdStore, EventsRequest, KeyRange, LevelRequest, Levels, Position, RangeRequest, Revision,
};
use synod_governance::Rights;
use synod_kernel::{ClientId, Digest, Encode, Seq};
use synod_kv::Operation;
use synod_state::map::MerkleMap;
use synod_state::{Context, StateMachine, Terms};

struct Replica {
    map: MerkleMap,
    store: Box<dyn StateMachine>,
    rights: Option<Arc<Rights>>,
}

/// The empty text stands for no name.
fn name(text: &str) -> Option<ServiceName> {
    (!text.is_empty()).then(|| ServiceName::new(text).unwrap())
}

fn store(service: &str) -> Box<dyn StateMachine> {
    let name = StoreName::parse(name(service).as_ref()).unwrap();
    if name.store == Store::KeyValue {
        return Box::new(KeyValueMachine(name));
    }
    let levels = Levels { cluster: Digest::ZERO, first: name.first_level(), needed: 1 };
    let store = EtcdStore::new([ClientId::new([1; 32])], 1, name.quota().unwrap().bytes());
    Box::new(EtcdMachine::new(name, store, levels))
}

impl Replica {
    fn new(service: &str) -> Self {
        Self { map: MerkleMap::new(), store: store(service), rights: None }
    }

    /// One at revision 6, whose last change was a deletion.
    fn filled(service: &str) -> Self {
        let mut replica = Self::new(service);
        for operation in [put("a", "1"), put("b", "2"), put("a", "three"), put("c", "4")] {
            replica.run(&operation);
        }
        replica.run(&Operation::Delete { key: "b".into() });
        replica
    }

    fn run(&mut self, operation: &impl Encode) -> Bytes {
        let context = Context { client: ClientId::new([7; 32]), seq: Seq::new(1), index: 0, room: 1 << 20 };
        let mut space = Space::new(&mut self.map).on_terms(Terms { rights: self.rights.clone(), ..Terms::default() });
        self.store.apply(&mut space, &context, &operation.to_bytes().into())
    }

    fn ask(&mut self, operation: &impl Encode) -> Answer {
        Answer::parse(&self.run(operation)).unwrap()
    }

    fn switch(mut self, service: &str) -> Self {
        assert!(self.store.migrate(&mut Space::new(&mut self.map), name(service).as_ref()));
        Self { store: store(service), ..self }
    }
}

fn put(key: &'static str, value: &'static str) -> Operation {
    Operation::Put { key: key.into(), value: value.into() }
}

const EVERYTHING: Operation = Operation::Range { from: Bytes::new(), to: None, limit: 0 };

#[test]
fn only_migrations_that_lose_nothing_are_possible() {
    let cases = [
        ("", "kv/quota-1MiB", true),
        ("kv/quota-1MiB", "", true),
        ("kv/quota-1MiB", "etcd/level-2", true),
        ("etcd", "etcd/quota-8GiB/level-1", true),
        ("etcd", "", false),
        ("etcd", "kv/quota-1MiB", false),
        ("", "locks/1", false),
        ("", "etcd/quota-none", false),
    ];
    for (from, to, is_possible) in cases {
        assert_eq!(can_migrate(name(from).as_ref(), name(to).as_ref()), is_possible, "{from} to {to}");
        assert_eq!(store(from).migrate(&mut Space::new(&mut MerkleMap::new()), name(to).as_ref()), is_possible);
    }
    assert!(!can_migrate(name("locks/1").as_ref(), name("etcd").as_ref()));
    assert!(!can_migrate(None, name("etcd/level-999").as_ref()));
}

#[test]
fn a_key_value_store_with_a_new_quota_is_as_if_it_had_always_had_it() {
    for (from, to) in [("", "kv/quota-1MiB"), ("kv/quota-1MiB", ""), ("kv/quota-1MiB", "kv/quota-2MiB")] {
        assert_eq!(Replica::filled(from).switch(to).map.root(), Replica::filled(to).map.root(), "{from} to {to}");
    }
}

#[test]
fn etcd_takes_over_every_key_and_goes_on_at_the_same_revision() {
    for from in ["", "kv/quota-1MiB"] {
        let (mut old, mut new) = (Replica::filled(from), Replica::filled(from).switch("etcd/level-2"));
        for operation in [EVERYTHING, put("a", "5"), put("b", "6"), Operation::Delete { key: "c".into() }, EVERYTHING] {
            assert_eq!(new.run(&operation), old.run(&operation), "{operation:?}");
        }
        assert_eq!(new.ask(&LevelRequest::Read), Answer::Level(Level { number: 2 }));
    }
    assert_eq!(Replica::new("").switch("etcd").map.root(), MerkleMap::new().root());
}

#[test]
fn the_history_before_an_import_counts_as_compacted() {
    use synod_etcd::Operation::{Compact, Events, Range, Status, Sweep};
    let mut replica = Replica::filled("kv/quota-1MiB").switch("etcd/level-2");
    replica.run(&put("a", "5"));
    let (range, at) = (KeyRange::one("a"), Revision::new);
    let read = |revision| Range(RangeRequest { range: range.clone(), revision, ..RangeRequest::default() });
    assert_eq!(replica.ask(&read(at(5))), Answer::Refused(Error::Compacted));
    assert!(matches!(replica.ask(&read(at(6))), Answer::Range(found) if found.kvs[0].value == "three"));
    let events = |from| Events(EventsRequest { range: range.clone(), from: Position::first(from), prev_kv: true });
    assert_eq!(replica.ask(&events(at(6))), Answer::EventsCompacted { revision: at(7), compact_revision: at(7) });
    assert!(matches!(replica.ask(&events(at(7))), Answer::Events(found) if found.events[0].prev_kv.is_some()));

    let mut native = Replica::filled("etcd/level-2");
    native.run(&put("a", "5"));
    let [imported, native] = [replica, native].map(|mut replica| {
        replica.run(&put("d", "6"));
        replica.run(&Compact { revision: at(8) });
        replica.run(&Sweep);
        (replica.ask(&Status), replica.run(&EVERYTHING))
    });
    assert_eq!(imported, native, "the bytes are counted, and freed, as if the keys had been written there");
}

#[test]
fn the_level_never_goes_down() {
    for (from, to, number) in [("etcd/level-2", "etcd/quota-1GiB", 2), ("etcd", "etcd/quota-1GiB/level-1", 1)] {
        let mut replica = Replica::filled(from).switch(to);
        assert_eq!(replica.ask(&LevelRequest::Read), Answer::Level(Level { number }));
        assert_eq!(replica.switch("etcd/level-2").ask(&LevelRequest::Read), Answer::Level(Level { number: 2 }));
    }
}

#[test]
fn every_store_enforces_the_rights_of_a_client() {
    let denied = Answer::Refused(Error::PermissionDenied).to_bytes();
    for service in ["", "kv/quota-1MiB", "etcd"] {
        let mut replica = Replica::filled(service);
        replica.rights =
            Some(Arc::new(Rights { read: vec!["c".into()], write: vec!["a".into()], ..Rights::default() }));
        let get = |key: &'static str| Operation::Get { key: key.into() };
        let denials = [put("a", ""), get("c"), put("c", ""), get("a"), EVERYTHING].map(|it| replica.run(&it) == denied);
        assert_eq!(denials, [false, false, true, true, true], "{service}");
    }
}

#[test]
fn a_program_migrates_to_a_level_that_it_does_not_know_and_refuses_to_run_that_state() {
    let Replica { mut map, store, .. } = Replica::filled("etcd/level-1");
    let mut space = Space::new(&mut map);
    assert_eq!(store.check_state(&space), Ok(()));
    assert!(store.migrate(&mut space, name("etcd/level-99").as_ref()));
    assert!(store.check_state(&space).unwrap_err().contains("at level 99"));
    assert!(!store.migrate(&mut space, name("etcd/quota-1GiB/level-99").as_ref()));
}
