//! What clients ask of the store, and how it is told.

use bytes::Bytes;
use synod_clusters::draw::{between, pick};
use synod_clusters::store;
use synod_etcd::{
    Alarm, AlarmKind, AlarmRequest, Announcement, AuthRequest, Caller, Compare, CompareResult, CompareTarget,
    DeleteRangeRequest, GatewayRequest, KeyRange, LeaseId, Level, LevelRequest, Operation, PutRequest, RangeRequest,
    Request, RequestOp, Revision, Seconds, TxnRequest,
};
use synod_kernel::Encode;
use synod_testkit::chooser::Chooser;

/// Keys, which are few, so that operations have something to do with each other.
const KEYS: u64 = 8;
/// Leases, and the seconds that they last, at least and at most.
const LEASES: u64 = 4;
const TTL: [u64; 2] = [2, 4];

/// Kinds of operations.
#[derive(Clone, Copy)]
enum Kind {
    Put,
    Delete,
    Read,
    Txn,
    Grant,
    Renew,
    Revoke,
    TimeToLive,
    Compact,
    Hold,
    HeldRead,
    Sweep,
}

/// Each as often as it is here.
const KINDS: [Kind; 37] = {
    use Kind::{Compact, Delete, Grant, HeldRead, Hold, Put, Read, Renew, Revoke, Sweep, TimeToLive, Txn};
    [
        Put, Put, Put, Put, Put, Put, Put, Put, Put, Put, Put, Delete, Delete, Delete, Read, Read, Read, Read, Read,
        Txn, Txn, Txn, Txn, Txn, Grant, Grant, Grant, Renew, Renew, Revoke, TimeToLive, Compact, Compact, Hold,
        HeldRead, HeldRead, Sweep,
    ]
};

/// An operation, with values that nobody else writes. Nobody knows the revision of the store: that of a client's last
/// operations is about as high as their number.
pub(super) fn operation(client: usize, number: u64, choose: &mut dyn Chooser) -> Operation {
    match pick(choose, "kind of operation", &KINDS) {
        Kind::Put => Operation::Put(put(client, number, choose)),
        Kind::Delete => Operation::DeleteRange(delete(choose)),
        Kind::Read => Operation::Range(read(number, choose)),
        Kind::Txn => Operation::Txn(txn(client, number, choose)),
        Kind::Grant => {
            let ttl = i64::try_from(between(choose, "time to live", TTL[0], TTL[1])).expect("some seconds");
            Operation::LeaseGrant { id: lease(choose), ttl: Seconds::new(ttl) }
        }
        Kind::Renew => Operation::LeaseRenew { ids: vec![lease(choose)] },
        Kind::Revoke => Operation::LeaseRevoke { id: lease(choose) },
        Kind::TimeToLive => Operation::LeaseTimeToLive { id: lease(choose), keys: true },
        Kind::Compact => Operation::Compact { revision: revision(number / 2, number, choose) },
        Kind::Hold => {
            let hold = (choose.choose("holds", 3) > 0).then(|| revision(number / 2, number, choose));
            Operation::Gateways(GatewayRequest::Announce(Announcement { hold, ..Announcement::default() }))
        }
        Kind::HeldRead => {
            Operation::HeldRange(RangeRequest { revision: revision(1, number, choose), ..read(number, choose) })
        }
        Kind::Sweep => Operation::Sweep,
    }
}

fn key(choose: &mut dyn Chooser) -> Bytes {
    Bytes::from(format!("k{}", between(choose, "key", 0, KEYS - 1)))
}

fn range(choose: &mut dyn Chooser) -> KeyRange {
    let key = key(choose);
    let range_end = if choose.choose("range", 2) == 0 { Bytes::new() } else { self::key(choose) };
    KeyRange { key, range_end }
}

fn lease(choose: &mut dyn Chooser) -> LeaseId {
    LeaseId::new(i64::try_from(between(choose, "lease", 1, LEASES)).expect("a handful"))
}

fn revision(low: u64, high: u64, choose: &mut dyn Chooser) -> Revision {
    Revision::new(i64::try_from(between(choose, "revision", low, high)).expect("no run has so many"))
}

fn put(client: usize, number: u64, choose: &mut dyn Chooser) -> PutRequest {
    let lease = if choose.choose("leased", 3) == 2 { lease(choose) } else { LeaseId::NONE };
    let key = key(choose);
    let value = Bytes::from(format!("c{client}.{number}"));
    PutRequest { key, value, lease, prev_kv: number.is_multiple_of(4), ..PutRequest::default() }
}

fn delete(choose: &mut dyn Chooser) -> DeleteRangeRequest {
    DeleteRangeRequest { range: range(choose), prev_kv: choose.choose("with what was there", 2) == 1 }
}

/// Reads the present or the past, one key or several.
fn read(number: u64, choose: &mut dyn Chooser) -> RangeRequest {
    let revision = if choose.choose("past", 2) == 0 { Revision::default() } else { revision(1, number, choose) };
    RangeRequest { range: range(choose), limit: between(choose, "limit", 0, 3), revision, ..RangeRequest::default() }
}

/// Writes two keys if one has not changed lately, and otherwise reads it and deletes others.
fn txn(client: usize, number: u64, choose: &mut dyn Chooser) -> TxnRequest {
    let range = KeyRange::one(key(choose));
    let target = CompareTarget::Mod(revision(1, 2 * number, choose));
    let read = RangeRequest { range: range.clone(), ..RangeRequest::default() };
    TxnRequest {
        compare: vec![Compare { range, result: CompareResult::Less, target }],
        success: vec![
            RequestOp::Put(put(client, number, choose)),
            RequestOp::Put(put(client, number, choose)),
            RequestOp::Range(read.clone()),
        ],
        failure: vec![RequestOp::Range(read), RequestOp::DeleteRange(delete(choose))],
    }
}

/// One operation of each kind with which the key of a replica could change a store that has etcd's data model.
pub fn harmful_operations() -> Vec<Bytes> {
    let key = Bytes::from_static(b"k1");
    let value = Bytes::from_static(b"written by a replica");
    let put = PutRequest { key, value, ..PutRequest::default() };
    let everything = KeyRange { key: Bytes::from_static(&[0]), range_end: Bytes::from_static(&[0]) };
    let id = LeaseId::new(1);
    let operations = [
        Operation::Put(put.clone()),
        Operation::DeleteRange(DeleteRangeRequest { range: everything, prev_kv: false }),
        Operation::Txn(TxnRequest { success: vec![RequestOp::Put(put.clone())], ..TxnRequest::default() }),
        Operation::Compact { revision: Revision::new(2) },
        Operation::LeaseGrant { id: LeaseId::NONE, ttl: Seconds::new(2) },
        Operation::LeaseRenew { ids: vec![id] },
        Operation::LeaseRevoke { id },
        Operation::Auth(AuthRequest::UserAdd { name: "root".to_owned(), password: None }),
        Operation::Alarm(AlarmRequest::Raise(Alarm { kind: AlarmKind::Corrupt, member: 1 })),
        Operation::Gateways(GatewayRequest::Announce(Announcement::default())),
    ];
    let others = [
        Request { caller: Some(Caller::Anonymous), operation: Operation::Put(put) }.to_bytes(),
        LevelRequest::Raise { level: Level { number: u32::MAX }, consents: Vec::new() }.to_bytes(),
    ];
    operations
        .iter()
        .map(Encode::to_bytes)
        .chain(others)
        .map(Bytes::from)
        .chain(store::parse("put k1 = plain"))
        .collect()
}

/// An operation as text.
pub(super) fn describe(operation: &Bytes) -> String {
    let text = |bytes: &Bytes| String::from_utf8_lossy(bytes).into_owned();
    let keys = |range: &KeyRange| {
        let key = text(&range.key);
        if range.is_one() { key } else { format!("{key} to {}", text(&range.range_end)) }
    };
    match Request::parse(operation).map(|request| request.operation) {
        Ok(Operation::Put(PutRequest { key, value, lease: LeaseId::NONE, .. })) => {
            format!("put {} = {}", text(&key), text(&value))
        }
        Ok(Operation::Put(PutRequest { key, value, lease, .. })) => {
            format!("put {} = {} with lease {lease}", text(&key), text(&value))
        }
        Ok(Operation::DeleteRange(request)) => format!("delete {}", keys(&request.range)),
        Ok(Operation::Range(RangeRequest { range, revision, .. })) => format!("get {} at {revision}", keys(&range)),
        Ok(Operation::Events(request)) => {
            format!("events of {} from {} on", keys(&request.range), request.from.revision)
        }
        Ok(Operation::LeaseGrant { id, ttl }) => format!("grant lease {id} for {ttl} s"),
        Ok(Operation::LeaseRenew { ids }) => {
            format!("renew leases {}", ids.iter().map(ToString::to_string).collect::<Vec<_>>().join(" and "))
        }
        Ok(Operation::LeaseRevoke { id }) => format!("revoke lease {id}"),
        Ok(Operation::LeaseExpired { id, renewal }) => format!("lease {id} has expired since renewal {renewal}"),
        Ok(Operation::Leases { after }) => format!("leases after renewal {after}"),
        Ok(Operation::Compact { revision }) => format!("compact {revision}"),
        Ok(other) => format!("{other:?}"),
        Err(why) => why.to_string(),
    }
}
