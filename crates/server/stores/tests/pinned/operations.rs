//! Draws operations of the stores. There are few keys and leases, so that the operations meet.

use crate::cluster::{GUESTS, WRITERS, id};
use crate::dice::Dice;
use bytes::Bytes;
use synod_etcd::history::{HistoryRequest, Place, Undo};
use synod_etcd::{Alarm, AlarmKind, AlarmRequest, Announcement, AuthRequest, Caller, Compare, CompareResult};
use synod_etcd::{CompareTarget, DeleteRangeRequest, EventsRequest, GatewayRequest, HashRequest, KeyRange, LeaseId};
use synod_etcd::{Operation, Permission, PermissionKind, Position, PutRequest, RangeRequest, Renewal, Request};
use synod_etcd::{RequestOp, Revision, Seconds, SortOrder, SortTarget, TxnRequest, Version, with_padding};
use synod_governance::audit::OPERATORS;
use synod_kernel::Encode;

/// Draws operations for a store that is at this revision.
pub(crate) struct Operations<'d> {
    pub(crate) dice: &'d mut Dice,
    pub(crate) revision: i64,
}

pub(crate) fn key(dice: &mut Dice) -> Bytes {
    format!("{}/{}", dice.pick(&["a", "b"]), dice.below(5)).into()
}

fn value(dice: &mut Dice) -> Bytes {
    let length = if dice.once_in(12) { dice.pick(&[300, 9_000, 70_000]) } else { dice.below(4) };
    vec![dice.pick(b"xyz"); usize::try_from(length).unwrap()].into()
}

fn lease(dice: &mut Dice) -> LeaseId {
    LeaseId::new(1 + dice.below(4).cast_signed())
}

fn range(dice: &mut Dice) -> KeyRange {
    let between = |from: &'static str, to: &'static str| KeyRange { key: from.into(), range_end: to.into() };
    match dice.below(8) {
        0 => between("\0", "\0"),
        1 => between("a/", "a0"),
        2 => KeyRange { key: key(dice), range_end: key(dice) },
        _ => KeyRange::one(key(dice)),
    }
}

/// An operation of the key-value store.
pub(crate) fn plain(dice: &mut Dice) -> Bytes {
    use synod_kv::{Expected, Operation};
    let operation = match dice.below(8) {
        0 => Operation::Get { key: key(dice) },
        1 => Operation::Delete { key: key(dice) },
        2 => Operation::Range { from: key(dice), to: dice.maybe(2, key), limit: dice.pick(&[1, 3, 100]) },
        3 => {
            let expected = dice.maybe(2, value).map_or(Expected::Absent, Expected::Value);
            Operation::CompareAndSwap { key: key(dice), expected, value: value(dice) }
        }
        4 if dice.once_in(10) => Operation::Put { key: key(dice), value: vec![1; 400_000].into() },
        _ => Operation::Put { key: key(dice), value: value(dice) },
    };
    operation.to_bytes().into()
}

/// A change of users and roles, or a question about them.
pub(crate) fn auth(dice: &mut Dice) -> AuthRequest {
    let name = dice.pick(&["root", "ann"]).to_owned();
    let role = dice.pick(&["root", "reader"]).to_owned();
    match dice.below(20) {
        0 => AuthRequest::Enable,
        1 | 2 => AuthRequest::Disable,
        3 => AuthRequest::Status,
        4 | 5 => AuthRequest::UserAdd { name, password: dice.maybe(2, key) },
        6 => AuthRequest::UserGet { name },
        7 => dice.pick(&[AuthRequest::UserList, AuthRequest::RoleList]),
        8 => AuthRequest::UserDelete { name },
        9 => AuthRequest::UserChangePassword { name, password: key(dice) },
        10 | 11 => AuthRequest::UserGrantRole { name, role },
        12 => AuthRequest::UserRevokeRole { name, role },
        13 | 14 => AuthRequest::RoleAdd { role },
        15 => AuthRequest::RoleGet { role },
        16 => AuthRequest::RoleDelete { role },
        17 => {
            let kind = dice.pick(&[PermissionKind::Read, PermissionKind::Write, PermissionKind::ReadWrite]);
            AuthRequest::RoleGrantPermission { role, permission: Permission { kind, range: range(dice) } }
        }
        18 => AuthRequest::RoleRevokePermission { role, range: range(dice) },
        _ => AuthRequest::UserPassword { name },
    }
}

pub(crate) fn alarm(dice: &mut Dice) -> Alarm {
    Alarm { kind: dice.pick(&[AlarmKind::NoSpace, AlarmKind::Corrupt]), member: 1 }
}

impl Operations<'_> {
    /// Mostly a recent revision, and sometimes a very old or a future one.
    pub(crate) fn revision(&mut self) -> Revision {
        let reach = self.dice.pick(&[4, 20, 20, 150]);
        Revision::new((self.revision + 1 - self.dice.below(reach).cast_signed()).max(0))
    }

    fn revision_or_zero(&mut self, once_in: u64) -> Revision {
        if self.dice.once_in(once_in) { self.revision() } else { Revision::new(0) }
    }

    fn position(&mut self) -> Position {
        Position { revision: self.revision(), index: self.dice.pick(&[0, 0, 0, 1]) }
    }

    fn put(&mut self) -> PutRequest {
        let dice = &mut *self.dice;
        let ignore_value = dice.once_in(10);
        let ignore_lease = dice.once_in(8);
        PutRequest {
            key: key(dice),
            value: if ignore_value { Bytes::new() } else { value(dice) },
            lease: if !ignore_lease && dice.once_in(3) { lease(dice) } else { LeaseId::NONE },
            prev_kv: dice.once_in(3),
            ignore_value,
            ignore_lease,
        }
    }

    fn delete(&mut self) -> DeleteRangeRequest {
        DeleteRangeRequest { range: range(self.dice), prev_kv: self.dice.once_in(3) }
    }

    fn range(&mut self) -> RangeRequest {
        use SortTarget::{Create, Key, Mod, Value, Version};
        RangeRequest {
            range: range(self.dice),
            limit: self.dice.below(4),
            revision: self.revision_or_zero(2),
            sort_order: self.dice.pick(&[SortOrder::None, SortOrder::Ascend, SortOrder::Descend]),
            sort_target: self.dice.pick(&[Key, Key, Version, Create, Mod, Value]),
            keys_only: self.dice.once_in(4),
            count_only: self.dice.once_in(8),
            min_mod_revision: self.revision_or_zero(10),
            max_mod_revision: self.revision_or_zero(10),
            min_create_revision: self.revision_or_zero(10),
            max_create_revision: self.revision_or_zero(10),
        }
    }

    fn compare(&mut self) -> Compare {
        use CompareResult::{Equal, Greater, Less, NotEqual};
        let target = match self.dice.below(5) {
            0 => CompareTarget::Version(Version::new(self.dice.below(3).cast_signed())),
            1 => CompareTarget::Create(self.revision()),
            2 => CompareTarget::Mod(self.revision()),
            3 => CompareTarget::Value(value(self.dice)),
            _ => CompareTarget::Lease(lease(self.dice)),
        };
        Compare { range: range(self.dice), result: self.dice.pick(&[Equal, Greater, Less, NotEqual]), target }
    }

    fn txn(&mut self, depth: u8) -> TxnRequest {
        let compare = (0..self.dice.below(3)).map(|_| self.compare()).collect();
        let mut branch = || (0..self.dice.below(4)).map(|_| self.part_of_txn(depth)).collect();
        TxnRequest { compare, success: branch(), failure: branch() }
    }

    fn part_of_txn(&mut self, depth: u8) -> RequestOp {
        match self.dice.below(8) {
            0 if depth < 2 => RequestOp::Txn(self.txn(depth + 1)),
            1 | 2 => RequestOp::Range(self.range()),
            3 => RequestOp::DeleteRange(self.delete()),
            _ => RequestOp::Put(self.put()),
        }
    }

    fn events(&mut self) -> EventsRequest {
        EventsRequest { range: range(self.dice), from: self.position(), prev_kv: self.dice.once_in(2) }
    }

    fn gateways(&mut self) -> GatewayRequest {
        let gateway = self.dice.below(2);
        match self.dice.below(4) {
            0 => GatewayRequest::List,
            1 => {
                GatewayRequest::Forget { client: id(self.dice.pick(&WRITERS)), id: gateway, count: self.dice.below(3) }
            }
            _ => {
                let hold = self.dice.once_in(2).then(|| self.revision());
                GatewayRequest::Announce(Announcement { id: gateway, about: key(self.dice), hold })
            }
        }
    }

    fn operation(&mut self) -> Operation {
        match self.dice.below(64) {
            0..20 => Operation::Put(self.put()),
            20..24 => Operation::DeleteRange(self.delete()),
            24..31 => Operation::Txn(self.txn(0)),
            31..36 => Operation::Range(self.range()),
            36 | 37 => Operation::HeldRange(self.range()),
            38 | 39 => Operation::Events(self.events()),
            40 => Operation::ReadableEvents(self.events()),
            41 => Operation::Compact { revision: self.revision() },
            42..47 => Operation::LeaseGrant { id: lease(self.dice), ttl: Seconds::new(self.dice.pick(&[1, 60])) },
            47 => Operation::LeaseGrant { id: LeaseId::NONE, ttl: Seconds::new(5) },
            48 | 49 => Operation::LeaseRevoke { id: lease(self.dice) },
            50 | 51 => Operation::LeaseRenew { ids: self.dice.some(3, lease) },
            52 => Operation::LeaseTimeToLive { id: lease(self.dice), keys: self.dice.once_in(2) },
            53 => Operation::LeaseKeys { id: lease(self.dice), after: key(self.dice) },
            54 => Operation::Leases { after: Renewal::new(0) },
            55 => {
                Operation::Hash(HashRequest { revision: self.revision_or_zero(2), from: Position::default(), hash: 0 })
            }
            56 => Operation::Sweep,
            57 => Operation::Gateways(self.gateways()),
            58 => Operation::Status,
            59 => Operation::Alarm(AlarmRequest::List),
            _ => Operation::Auth(auth(self.dice)),
        }
    }

    /// An encoded request of etcd's data model, as a gateway might send it, or a damaged one.
    pub(crate) fn request(&mut self) -> Bytes {
        let caller = match self.dice.below(12) {
            0 => Some(self.dice.pick(&[Caller::Anonymous, Caller::Unproven])),
            1 | 2 => {
                Some(Caller::User { name: self.dice.pick(&["root", "ann", &"long".repeat(30)]).into(), login: None })
            }
            _ => None,
        };
        let mut bytes = Request { caller, operation: self.operation() }.to_bytes();
        match self.dice.below(40) {
            0 => drop(bytes.pop()),
            1 | 2 if bytes.len() < 1000 => return with_padding(&bytes.into()).nth(1).unwrap(),
            _ => {}
        }
        bytes.into()
    }

    pub(crate) fn undo(&mut self) -> Undo {
        let clients = [id(WRITERS[0]), id(WRITERS[1]), id(WRITERS[2]), id(GUESTS[0]), OPERATORS];
        Undo {
            to: self.revision(),
            until: self.dice.once_in(4).then(|| self.revision()),
            prefix: self.dice.pick(&["", "", "", "a/"]).into(),
            client: (!self.dice.once_in(4)).then(|| self.dice.pick(&clients)),
            overwrites: self.dice.once_in(3),
            drops_leases: self.dice.once_in(3),
        }
    }

    /// A place at which a preview may go on, whether or not an earlier page has named it.
    fn place(&mut self) -> Place {
        let has_undone = self.dice.once_in(2);
        match self.dice.below(4) {
            0 => Place::Keys { key: key(self.dice), change: self.dice.once_in(2).then(|| self.position()), has_undone },
            1 => Place::Settings { before: self.dice.below(50) },
            2 => Place::Leases { lease: lease(self.dice), key: key(self.dice) },
            _ => Place::Changes {
                key: key(self.dice),
                change: self.position(),
                has_undone,
                is_blocked: self.dice.once_in(2),
                latest: self.dice.once_in(2).then(|| self.position()),
            },
        }
    }

    pub(crate) fn history(&mut self) -> Bytes {
        let request = match self.dice.below(12) {
            0 | 1 => {
                let from = self.dice.once_in(4).then(|| self.position());
                HistoryRequest::Key { key: key(self.dice), from, with_values: self.dice.once_in(2) }
            }
            2 => HistoryRequest::Author { key: key(self.dice) },
            3 => HistoryRequest::Values { positions: vec![self.position(), self.position()] },
            4 => HistoryRequest::Progress,
            5 => self.dice.pick(&[HistoryRequest::Step, HistoryRequest::Progress]),
            6..9 => HistoryRequest::Preview { undo: self.undo(), from: Some(self.place()) },
            _ => HistoryRequest::Preview { undo: self.undo(), from: None },
        };
        request.to_bytes().into()
    }
}
