//! What a client with restricted rights can do, and what it cannot do to others.

use super::*;
use crate::MAX_RESTRICTED_GATEWAYS;

const BOB: ClientId = ClientId::new([0xb0; 32]);
const DENIED: Answer = Answer::Refused(Error::PermissionDenied);

impl World {
    fn restrict(&mut self, [read, write]: [&[&str]; 2]) {
        let prefixes = |prefixes: &[&str]| prefixes.iter().map(|prefix| text(prefix)).collect();
        self.rights = Some(Arc::new(Rights { read: prefixes(read), write: prefixes(write), ..Rights::default() }));
    }

    fn is_denied(&mut self, operation: Operation) -> bool {
        let before = self.map.root();
        let is_denied = self.run(operation) == DENIED;
        assert!(!is_denied || self.map.root() == before, "what is denied changes nothing");
        is_denied
    }
}

fn world() -> World {
    World::default().at(Level::NEWEST)
}

fn leased(key: &str, id: i64) -> Operation {
    Operation::Put(PutRequest { lease: LeaseId::new(id), ..put(key, "") })
}

fn revoke(id: i64) -> Operation {
    Operation::LeaseRevoke { id: LeaseId::new(id) }
}

fn announce(id: u64, hold: Option<Revision>) -> Operation {
    Operation::Gateways(GatewayRequest::Announce(Announcement { id, about: text("x"), hold }))
}

#[test]
fn keys_are_read_and_written_within_the_prefixes_only() {
    let mut world = world();
    world.restrict([&["a/", "r", "s"], &["a/", "w"]]);
    let hidden = TxnRequest { failure: vec![RequestOp::Put(put("b", ""))], ..TxnRequest::default() };
    let cases = [
        (Operation::Range(read("a/", "a0")), false),
        (Operation::Range(read("r", "t")), false),
        (Operation::Range(read("a/", "a1")), true),
        (Operation::HeldRange(read("a/", "\0")), true),
        (Operation::Range(read("w", "")), true),
        (Operation::Events(EventsRequest { range: range("a", "b"), ..EventsRequest::default() }), true),
        (Operation::Put(put("w1", "")), false),
        (Operation::Put(PutRequest { prev_kv: true, ..put("w1", "") }), true),
        (Operation::Put(put("r", "")), true),
        (Operation::DeleteRange(delete("w", "x")), false),
        (Operation::DeleteRange(delete("w", "y")), true),
        (Operation::Txn(hidden), true),
    ];
    for (operation, is_denied) in cases {
        assert_eq!(world.is_denied(operation.clone()), is_denied, "{operation:?}");
    }
}

#[test]
fn a_prefix_that_ends_with_the_greatest_byte_has_the_right_end() {
    let rights = crate::KeyRights::to_read(&[Bytes::from_static(b"a\xff"), Bytes::from_static(b"\xff")]);
    let cases: [(&[u8], bool); 4] = [(b"a\xff\xff", true), (b"b", false), (b"a\xfe", false), (b"\xff\xff", true)];
    for (key, may) in cases {
        assert_eq!(rights.may_read(&KeyRange::one(key)), may, "{key:?}");
    }
}

#[test]
fn the_operations_of_the_key_value_store_are_checked_too() {
    use synod_kv::Operation::{CompareAndSwap, Delete, Get, Range};
    let mut world = world();
    world.restrict([&["a"], &["a", "w"]]);
    let swap = |key| CompareAndSwap { key: text(key), expected: synod_kv::Expected::Absent, value: text("") };
    let cases = [
        (Get { key: text("a1") }, false),
        (Get { key: text("w") }, true),
        (Delete { key: text("b") }, true),
        (swap("a"), false),
        (swap("w"), true),
        (Range { from: text("a"), to: Some(text("b")), limit: 0 }, false),
        (Range { from: text("a"), to: None, limit: 0 }, true),
        (Range { from: text(""), to: Some(text("b")), limit: 0 }, true),
    ];
    for (operation, is_denied) in cases {
        let answer = world.raw(ALICE, CAPACITY, &operation.to_bytes().into());
        assert_eq!(answer == DENIED.to_bytes(), is_denied, "{operation:?}");
    }
}

#[test]
fn what_concerns_the_whole_store_needs_the_right_to_all_keys() {
    let raise = AlarmRequest::Raise(Alarm { kind: AlarmKind::NoSpace, member: 1 });
    let forget = GatewayRequest::Forget { client: BOB, id: 1, count: 9 };
    // Whether it is denied to a client with one prefix, to one that reads all keys, and to one that writes all keys.
    let cases = [
        (Operation::Status, [false; 3]),
        (Operation::Alarm(AlarmRequest::List), [false; 3]),
        (Operation::Auth(AuthRequest::Status), [false; 3]),
        (announce(1, None), [false; 3]),
        (Operation::Compact { revision: Revision::FIRST }, [true, true, false]),
        (Operation::Sweep, [true, true, false]),
        (Operation::Alarm(raise), [true, true, false]),
        (announce(1, Some(Revision::FIRST)), [true, true, false]),
        (Operation::Gateways(forget), [true, true, false]),
        (Operation::Hash(HashRequest::default()), [true, false, true]),
        (Operation::Auth(AuthRequest::UserList), [true, false, true]),
        (Operation::Auth(AuthRequest::Disable), [true; 3]),
        (Operation::LeaseGrant { id: LeaseId::NONE, ttl: Seconds::new(5) }, [false, true, false]),
    ];
    for (operation, expected) in cases {
        let clients: [[&[&str]; 2]; 3] = [[&["a"], &["a"]], [&[""], &[]], [&[], &[""]]];
        let found = clients.map(|rights| {
            let mut world = world();
            world.restrict(rights);
            world.is_denied(operation.clone())
        });
        assert_eq!(found, expected, "{operation:?}");
    }
}

#[test]
fn root_can_do_no_more_than_the_client_and_the_client_no_more_than_its_user() {
    let mut world = world();
    let root = || "root".to_owned();
    world.run(Operation::Auth(AuthRequest::UserAdd { name: root(), password: None }));
    world.run(Operation::Auth(AuthRequest::UserGrantRole { name: root(), role: root() }));
    world.run(Operation::Auth(AuthRequest::UserAdd { name: "ann".to_owned(), password: None }));
    world.run(Operation::Auth(AuthRequest::Enable));
    world.restrict([&["a"], &["a"]]);
    for (name, key, is_denied) in [("root", "a", false), ("root", "b", true), ("ann", "a", true)] {
        let caller = Some(Caller::User { name: name.to_owned(), login: None });
        let request = Request { caller, operation: Operation::Put(put(key, "")) };
        assert_eq!(world.raw(ALICE, CAPACITY, &request.to_bytes().into()) == DENIED.to_bytes(), is_denied);
    }
}

#[test]
fn the_leases_of_others_are_out_of_reach_even_without_keys() {
    let mut world = world();
    world.grant(1, 10);
    world.grant(2, 10);
    world.run(leased("b", 2));
    world.restrict([&["b"], &["b"]]);
    world.run_as(BOB, &Operation::LeaseGrant { id: LeaseId::new(3), ttl: Seconds::new(10) });
    world.restrict([&["a"], &["a"]]);
    for id in 1..=3 {
        let Operation::Put(request) = leased("a", id) else { panic!() };
        let txn = TxnRequest { success: vec![RequestOp::Put(request)], ..TxnRequest::default() };
        assert!(world.is_denied(revoke(id)) && world.is_denied(leased("a", id)), "lease {id}");
        assert!(world.is_denied(Operation::Txn(txn)), "lease {id}");
    }
    assert!(world.is_denied(Operation::LeaseRenew { ids: vec![LeaseId::new(2)] }));
    assert!(world.is_denied(Operation::LeaseTimeToLive { id: LeaseId::new(2), keys: true }));

    world.grant(4, 10);
    assert!(matches!(world.run_as(BOB, &leased("a", 4)), Answer::Put(_)), "it may write the same keys");
    assert!(matches!(world.run(revoke(4)), Answer::LeaseRevoke { .. }));
    assert_eq!(Space::new(&mut world.map).get(&crate::tables::grantee(LeaseId::new(4))), None);
}

#[test]
fn one_client_cannot_fill_the_table_of_gateways() {
    let mut world = world();
    world.restrict([&["a"], &[]]);
    for id in (1..=MAX_RESTRICTED_GATEWAYS as u64).chain([1]) {
        assert!(matches!(world.run(announce(id, None)), Answer::Gateways { .. }));
    }
    assert_eq!(world.refusal(announce(0, None)), Error::TooManyRequests);
    assert!(matches!(world.run_as(BOB, &announce(0, None)), Answer::Gateways { .. }));
}

#[test]
fn readable_events_pass_over_other_keys_and_exist_for_restricted_clients_only() {
    let mut world = world();
    for key in ["a", "b", "c"] {
        world.put(key, "");
    }
    let ask = Operation::ReadableEvents(EventsRequest { range: range("a", "\0"), ..EventsRequest::default() });
    assert_eq!(world.refusal(ask.clone()), Error::Malformed);
    world.restrict([&["a", "c"], &["b"]]);
    let Answer::ReadableEvents { response, prefixes } = world.run(ask) else { panic!() };
    assert_eq!(prefixes, ["a", "c"]);
    assert!(response.events.iter().map(|event| &event.kv.key).eq(&prefixes));
}

#[test]
fn a_replica_without_rights_does_its_job_and_nothing_else_at_every_level() {
    for level in [Level::default(), Level::NEWEST] {
        let mut world = World::default().at(level);
        world.grant(1, 10);
        world.run(leased("a", 1));
        world.restrict([&[], &[]]);
        for other in [Operation::Range(read("a", "")), Operation::Put(put("a", "")), revoke(1)] {
            assert_eq!(world.run_as(CLOCKS[0], &other), DENIED);
        }
        let list = Operation::Leases { after: Renewal::default() };
        assert!(matches!(world.run_as(CLOCKS[0], &list), Answer::Leases { leases, .. } if leases.len() == 1));
        assert_eq!([0, 1].map(|clock| vote(&mut world, CLOCKS[clock])), [Vote::Counted, Vote::Ended]);
    }
}

#[test]
fn the_vote_of_a_replica_that_has_left_does_not_count() {
    let mut world = World::default();
    world.grant(1, 10);
    assert_eq!(vote(&mut world, CLOCKS[0]), Vote::Counted);
    world.machine = EtcdStore::new([BOB, CLOCKS[1], CLOCKS[2], CLOCKS[3]], 2, 1 << 30);
    let votes = [CLOCKS[1], CLOCKS[1], BOB].map(|clock| vote(&mut world, clock));
    assert_eq!(votes, [Vote::Counted, Vote::Counted, Vote::Ended]);
}

fn vote(world: &mut World, clock: ClientId) -> Vote {
    match world.run_as(clock, &Operation::LeaseExpired { id: LeaseId::new(1), renewal: Renewal::new(1) }) {
        Answer::LeaseExpired { vote, .. } => vote,
        other => panic!("{other:?}"),
    }
}
