//! What alarms stop, and what goes on.

use super::*;
use crate::MAX_ALARMS;

fn alarms(world: &mut World, request: AlarmRequest) -> Vec<Alarm> {
    match world.run(Operation::Alarm(request)) {
        Answer::Alarms { alarms, .. } => alarms,
        other => panic!("{other:?}"),
    }
}

#[test]
fn an_alarm_stops_writes_as_in_etcd_until_it_is_disarmed() {
    let txn = |operation| Operation::Txn(TxnRequest { success: vec![operation], ..TxnRequest::default() });
    let plain_put = synod_kv::Operation::Put { key: "a".into(), value: "2".into() }.to_bytes();
    let plain_delete = synod_kv::Operation::Delete { key: "b".into() }.to_bytes();
    let adding = [
        Operation::Put(put("a", "2")).to_bytes(),
        txn(RequestOp::Put(put("a", "2"))).to_bytes(),
        Operation::LeaseGrant { id: LeaseId::NONE, ttl: Seconds::new(5) }.to_bytes(),
        plain_put,
    ];
    let removing = [
        Operation::DeleteRange(delete("b", "")).to_bytes(),
        Operation::Compact { revision: Revision::new(2) }.to_bytes(),
        plain_delete,
    ];
    for (kind, error) in [(AlarmKind::NoSpace, Error::NoSpace), (AlarmKind::Corrupt, Error::Corrupt)] {
        let (mut world, alarm) = (World::default(), Alarm { kind, member: 7 });
        world.put("a", "1");
        assert_eq!(alarms(&mut world, AlarmRequest::Raise(alarm)), [alarm]);
        let mut is_refused = |bytes: &Vec<u8>| world.raw(ALICE, CAPACITY, &bytes.clone().into()) == refused(error);
        assert!(adding.iter().all(&mut is_refused));
        assert!(removing.iter().all(|bytes| is_refused(bytes) == (kind == AlarmKind::Corrupt)));
        assert!(!is_refused(&txn(RequestOp::Range(read("a", ""))).to_bytes()));
        assert_eq!(alarms(&mut world, AlarmRequest::Disarm(Alarm { kind, member: 8 })), []);
        assert_eq!(alarms(&mut world, AlarmRequest::Disarm(alarm)), [alarm]);
        assert_eq!(world.put("a", "3"), 3);
    }
}

#[test]
fn alarms_are_bounded_and_each_is_there_once() {
    let mut world = World::default();
    let raise = |member| AlarmRequest::Raise(Alarm { kind: AlarmKind::NoSpace, member });
    for member in (0..MAX_ALARMS as u64).rev().chain(0..3) {
        alarms(&mut world, raise(member));
    }
    assert_eq!(world.run(Operation::Alarm(raise(u64::MAX))), Answer::Refused(Error::TooManyRequests));
    let listed = alarms(&mut world, AlarmRequest::List);
    assert!(listed.len() == MAX_ALARMS && listed.is_sorted());
}
