//! What the client of a replica may do at each level, and who raises the level.

use super::*;
use crate::{Alarm, AlarmKind, LevelConsent};
use synod_kernel::ed25519::{Ed25519Signer, SecretKey};
use synod_kernel::{Batch, Digest, Domain, Epoch, RequestId, SessionId, Signer};
use synod_state::{ReplyBody, Resolution};

const CLUSTER: Digest = Digest([7; 32]);
const ONE: Level = Level::REPLICAS_RESTRICTED;

fn key(replica: u8) -> impl Signer {
    Ed25519Signer::client(SecretKey::from_seed(&[replica; 32].into()))
}

fn consent(replica: u8) -> LevelConsent {
    LevelConsent::sign(ONE, &CLUSTER, &key(replica)).unwrap()
}

fn replica(position: u8) -> ClientId {
    consent(position).by
}

/// A store of replicas 0 to 3, with a key and a lease.
fn world(first: Level) -> World {
    let machine = EtcdStore::new((0..4).map(replica), 2, 1 << 30);
    let mut world =
        World { machine: machine.with_levels(Levels { cluster: CLUSTER, first, needed: 3 }), ..World::default() };
    world.put("owner", "alice");
    world.grant(5, 60);
    world
}

fn bytes(operation: &impl Encode) -> Bytes {
    operation.to_bytes().into()
}

fn raise(world: &mut World, by: ClientId, consents: &[LevelConsent]) -> Bytes {
    world.raw(by, CAPACITY, &bytes(&LevelRequest::Raise { level: ONE, consents: consents.to_vec() }))
}

/// Every kind of change.
fn changes() -> Vec<Bytes> {
    let (id, put) = (LeaseId::new(5), put("owner", "mallory"));
    let operations = [
        Operation::Put(put.clone()),
        Operation::DeleteRange(delete("a", "z")),
        Operation::Txn(TxnRequest { success: vec![RequestOp::Put(put.clone())], ..TxnRequest::default() }),
        Operation::Compact { revision: Revision::new(2) },
        Operation::LeaseGrant { id: LeaseId::NONE, ttl: Seconds::new(9) },
        Operation::LeaseRevoke { id },
        Operation::LeaseRenew { ids: vec![id] },
        Operation::Auth(AuthRequest::UserAdd { name: "root".into(), password: None }),
        Operation::Alarm(AlarmRequest::Raise(Alarm { kind: AlarmKind::Corrupt, member: 1 })),
    ];
    let mut changes: Vec<Bytes> = operations.iter().map(bytes).collect();
    changes.push(bytes(&Request { caller: Some(Caller::Anonymous), operation: Operation::Put(put) }));
    changes.push(bytes(&synod_kv::Operation::Put { key: text("owner"), value: text("mallory") }));
    changes.push(bytes(&synod_kv::Operation::Delete { key: text("owner") }));
    changes
}

#[test]
fn a_replica_changes_everything_at_level_0_and_nothing_at_level_1() {
    for change in changes() {
        let mut old = world(Level::default());
        let before = old.map.root();
        old.raw(replica(3), CAPACITY, &change);
        assert_ne!(old.map.root(), before, "{change:?}");
        let mut new = world(ONE);
        assert_eq!(new.raw(replica(3), CAPACITY, &change), refused(Error::PermissionDenied), "{change:?}");
        assert_eq!(new.map.root(), before, "{change:?}");
    }
}

#[test]
fn the_operations_of_level_2_are_none_below_it_and_never_for_replicas() {
    let operations = [
        Operation::HeldRange(read("owner", "")),
        Operation::HeldRange(read("", "")),
        Operation::LeaseKeys { id: LeaseId::new(5), after: Bytes::new() },
        Operation::Sweep,
        Operation::Gateways(GatewayRequest::Announce(Announcement::default())),
    ];
    for operation in operations {
        for level in [Level::default(), ONE] {
            assert_eq!(world(level).refusal(operation.clone()), Error::Malformed, "{operation:?}");
        }
        let mut new = world(Level::LARGE_OPERATIONS);
        assert_eq!(new.run_as(replica(3), &operation), Answer::Refused(Error::PermissionDenied));
        assert!(!matches!(new.run(operation), Answer::Refused(_)));
    }
}

#[test]
fn replicas_still_end_leases_together() {
    let mut world = world(ONE);
    let Answer::Leases { leases, .. } = world.run_as(replica(0), &Operation::Leases { after: Renewal::new(0) }) else {
        panic!("a replica may list leases")
    };
    let expired = Operation::LeaseExpired { id: leases[0].id, renewal: leases[0].renewal };
    let votes = [0, 0, 1].map(|position| match world.run_as(replica(position), &expired) {
        Answer::LeaseExpired { vote, .. } => vote,
        other => panic!("{other:?}"),
    });
    assert_eq!(votes, [Vote::Counted, Vote::Counted, Vote::Ended]);
}

#[test]
fn three_of_four_replicas_raise_the_level() {
    let mut world = world(Level::default());
    let read = |world: &mut World| Level::told(&world.raw(ALICE, CAPACITY, &bytes(&LevelRequest::Read)));
    assert_eq!(read(&mut world), Some(Level::default()));
    assert_eq!(Level::told(&raise(&mut world, replica(0), &[0, 1, 2].map(consent))), Some(ONE));
    assert_eq!(read(&mut world), Some(ONE));
    assert_eq!(world.raw(replica(3), CAPACITY, &changes()[0]), refused(Error::PermissionDenied));
    assert_eq!(world.put("owner", "bob"), 3, "raising the level is no revision");
}

#[test]
fn anything_less_gets_the_refusal_of_the_earlier_release_and_changes_nothing() {
    let of_other_cluster = LevelConsent::sign(ONE, &Digest::ZERO, &key(2)).unwrap();
    let of_other_level = LevelConsent::sign(Level { number: 2 }, &CLUSTER, &key(2)).unwrap();
    let mut forged = consent(3);
    forged.by = replica(2);
    let mut world = world(Level::default());
    let before = world.map.root();
    for third in [consent(1), consent(9), of_other_cluster, of_other_level, forged] {
        assert_eq!(raise(&mut world, replica(0), &[consent(0), consent(1), third]), refused(Error::Malformed));
    }
    assert_eq!(raise(&mut world, replica(0), &[0, 1].map(consent)), refused(Error::Malformed));
    assert_eq!(raise(&mut world, ALICE, &[0, 1, 2].map(consent)), refused(Error::Malformed));
    assert_eq!(world.raw(ALICE, CAPACITY, &bytes(&LevelRequest::Read)), refused(Error::Malformed));
    assert_eq!(world.map.root(), before);
}

#[test]
fn old_consents_do_not_lower_the_level() {
    let two = Level { number: 2 };
    assert_eq!(Level::told(&raise(&mut world(two), replica(0), &[0, 1, 2].map(consent))), Some(two));
}

#[test]
fn a_replica_has_one_short_list_and_one_raise_in_a_batch() {
    let machine = alloc::sync::Arc::new(world(ONE).machine);
    let mut service = synod_state::Service::new(machine);
    let domain = Domain { cluster: CLUSTER, epoch: Epoch::new(0) };
    let mut execute = |seq: u64, requests: Vec<(u8, Vec<Bytes>)>| -> Vec<Answer> {
        let sign = |(id, (by, operations))| {
            synod_kernel::Request::sign(SessionId::new(seq), RequestId::new(id), operations, &domain, &key(by)).unwrap()
        };
        let outcomes = service.execute(Seq::new(seq), &Batch::new((1..).zip(requests).map(sign).collect()));
        let results = outcomes.into_iter().flat_map(|outcome| match synod_kernel::plain::decode(outcome.result) {
            Ok(Resolution { body: ReplyBody::Executed(results), .. }) => results,
            other => panic!("{other:?}"),
        });
        results.map(|result| Answer::parse(&result).unwrap()).collect()
    };
    execute(1, vec![(9, vec![bytes(&Operation::LeaseGrant { id: LeaseId::NONE, ttl: Seconds::new(9) }); 300])]);
    let list = || bytes(&Operation::Leases { after: Renewal::new(0) });
    let lists =
        execute(2, vec![(3, vec![list(), list()]), (3, vec![list()]), (2, vec![list()]), (9, vec![list(), list()])]);
    let count = |answer: &Answer| if let Answer::Leases { leases, .. } = answer { leases.len() } else { 0 };
    assert_eq!(lists.iter().map(count).collect::<Vec<_>>(), [255, 0, 0, 255, 300, 300]);

    let level = Level { number: 2 };
    let consents = (0..3).map(|replica| LevelConsent::sign(level, &CLUSTER, &key(replica)).unwrap()).collect();
    let raise = bytes(&LevelRequest::Raise { level, consents });
    assert_eq!(execute(3, vec![(3, vec![list(), raise.clone()])])[1], Answer::Level(ONE));
    assert_eq!(execute(4, vec![(3, vec![raise])]), [Answer::Level(level)]);
}
