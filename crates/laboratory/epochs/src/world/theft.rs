//! What the parties of a retention do. A thief uses a key with all rights, the tenant uses the store as an ordinary
//! program does, and the operators undo and erase. They share the keys and the leases of the other clients.
//!
//! Each party chooses by the model's view of the store, and waits for no answer, because the model checks every
//! outcome. When the faults and the changes are over, all history has to expire. Without the edition, the tenant
//! compacts for that.

use super::{Event, MILLISECOND, World, epoch_of};
use crate::checker::{Change, Changes};
use crate::plan::{CHANGES, TENANT, THIEF, TRAITOR, WORKER, client_id};
use crate::service::store::{self, draw_lease};
use bytes::Bytes;
use synod_etcd::history::{HistoryRequest, Reach, Undo};
use synod_etcd::{AuthRequest, Caller, DeleteRangeRequest, KeyRange, LeaseId, Operation, PutRequest, Request};
use synod_etcd::{RangeRequest, RequestOp, Revision, Seconds, TxnRequest};
use synod_governance::audit::OPERATORS;
use synod_governance::{Action, BudgetChange, SystemOperation};
use synod_kernel::Encode;

/// The turns after the last change and the last fault, so that a retention of the last epoch is used, too.
const LAST_TURNS: u32 = 30;
/// Bytes of an ordinary value, and of one with which the thief fills its budgets.
pub(super) const SHORT: usize = 20;
pub(super) const LONG: usize = 1500;
/// The tenant moves between accounts in one of so many seeds.
const MOVING_SEEDS: u64 = 3;
/// The thief sends transactions in one of so many seeds.
const TRANSACTION_SEEDS: u64 = 5;
const ROOT: &str = "root";

/// How far the parties are.
#[derive(Default)]
pub(super) struct Theft {
    /// How many values the parties have made up.
    values: u64,
    last_turns: u32,
}

impl Theft {
    pub(super) fn is_over(&self) -> bool {
        self.last_turns >= LAST_TURNS
    }
}

impl World {
    /// The turn of one party. Liars report the time on the same occasion.
    pub(super) fn on_theft(&mut self) {
        let pause = self.dice.between(MILLISECOND, if self.theft.is_over() { 400 } else { 60 } * MILLISECOND);
        self.after(pause, Event::Theft);
        let epoch = epoch_of(&self.longest);
        if self.plan.shapes[epoch].government.retention.is_some() && self.dice.percent(20) {
            self.report_falsely();
        }
        self.theft.last_turns += u32::from(self.is_healed() && self.checker.model.epoch() == CHANGES);
        if self.plan.can_undo(epoch) && !self.theft.is_over() {
            if self.theft.last_turns == 1 && self.dice.percent(50) {
                self.begin_last_erasure();
            }
            self.go_on_with_trap();
        }
        match self.dice.below(100) {
            0..10 if self.has_store_without_accounts(epoch) => self.update_long_value(),
            _ if !self.plan.can_undo(epoch) => {}
            _ if self.theft.is_over() && self.plan.shapes[epoch].government.edition.is_some() => {}
            _ if self.theft.is_over() => self.clean_up(),
            0..28 => self.steal(),
            28..35 => self.attach_keys(),
            35..55 => self.use_store(),
            55..70 => self.respond(),
            70..85 => self.lay_trap(),
            85..91 if self.plan.service.has_declarations(self.plan.shapes[epoch].service) => self.seize_prefix(),
            91..96 if self.seed.is_multiple_of(MOVING_SEEDS) => self.move_tenant(epoch),
            _ => {}
        }
    }

    /// Whether an epoch keeps deltas as far as its edition goes, and has no retention yet.
    fn has_store_without_accounts(&self, epoch: usize) -> bool {
        let shape = &self.plan.shapes[epoch];
        self.plan.service.is_etcd(shape.service) && shape.government.has_newest_edition() && !self.plan.can_undo(epoch)
    }

    /// The tenant replaces a long value of its own by a similar one.
    fn update_long_value(&mut self) {
        let put = self.put("t".into(), LONG, LeaseId::NONE);
        self.call(TENANT, vec![put]);
    }

    /// The tenant updates a value or takes a short lease, and the operators move it to a new account.
    fn move_tenant(&mut self, epoch: usize) {
        let Some(rights) = self.plan.tenants_rights_in(epoch, format!("till-{}", self.now)) else { return };
        if self.dice.percent(70) {
            self.update_long_value();
        } else {
            let id = draw_lease(&mut self.dice);
            self.call(TENANT, vec![Operation::LeaseGrant { id, ttl: Seconds::new(2) }]);
        }
        self.decide(&Action::Grant { client: client_id(TENANT), rights });
    }

    pub(super) fn changes(&self) -> &Changes {
        &self.checker.history.as_ref().expect("the plan has a retention").changes
    }

    /// Sends operations of etcd's data model as one request. The thief sometimes claims to act for a user.
    pub(super) fn call(&mut self, client: usize, operations: Vec<Operation>) {
        let caller =
            (client == THIEF && self.dice.percent(30)).then(|| Caller::User { name: ROOT.into(), login: None });
        let encode = |operation| Request { caller: caller.clone(), operation }.to_bytes().into();
        let frame = self.sign(client_id(client), operations.into_iter().map(encode).collect());
        self.post_from_anywhere(&frame);
    }

    /// The key of a counter, or one of a few others.
    fn draw_key(&mut self) -> Bytes {
        if self.dice.percent(60) { store::key(self.draw_counter()) } else { self.draw_other_key() }
    }

    fn draw_other_key(&mut self) -> Bytes {
        format!("a{}", self.dice.below(4)).into()
    }

    /// A value that no other put has.
    pub(super) fn draw_value(&mut self, bytes: usize) -> Bytes {
        self.theft.values += 1;
        store::unique_value(self.theft.values, bytes)
    }

    pub(super) fn put(&mut self, key: Bytes, bytes: usize, lease: LeaseId) -> Operation {
        Operation::Put(PutRequest { key, value: self.draw_value(bytes), lease, ..PutRequest::default() })
    }

    fn compaction(&self) -> Vec<Operation> {
        vec![Operation::Compact { revision: self.changes().contents.revision }, Operation::Sweep]
    }

    /// The tenant writes, deletes, uses leases and compacts. It also asks for a hash that it may not read.
    fn use_store(&mut self) {
        let key = self.draw_key();
        let id = draw_lease(&mut self.dice);
        let operations = match self.dice.below(19) {
            0 => vec![Operation::LeaseGrant { id, ttl: Seconds::new(10) }],
            1..=3 => vec![self.put(key, SHORT, id)],
            4 => vec![delete(KeyRange::one(key))],
            5 => vec![Operation::LeaseRevoke { id }],
            6..=8 => self.compaction(),
            9 => vec![Operation::Auth(AuthRequest::UserPassword { name: ROOT.into() })],
            10 => {
                let key = self.draw_other_key();
                let value = self.draw_value(SHORT);
                vec![Operation::Put(PutRequest { key, value, ignore_lease: true, ..PutRequest::default() })]
            }
            // It consumes what others have produced, as the consumer of a queue does.
            11 => vec![delete(KeyRange { key: "m".into(), range_end: "n".into() })],
            // Long values are alike, so this one could become a delta against the thief's, or the thief's against it.
            12 | 13 => vec![self.put("m0".into(), LONG, LeaseId::NONE)],
            _ => vec![self.put(key, SHORT, LeaseId::NONE)],
        };
        self.call(TENANT, operations);
    }

    /// The tenant has all history removed. A compaction leaves what the newest revision has replaced, so the newest
    /// revision has to replace nothing.
    fn clean_up(&mut self) {
        let revision = self.changes().contents.revision;
        let has_replaced = self.changes().latest().any(|it| it.revision == revision && it.replaced_bytes.is_some());
        let operations = match has_replaced {
            true => vec![self.put(format!("z{revision}").into(), SHORT, LeaseId::NONE)],
            false => self.compaction(),
        };
        self.call(TENANT, operations);
    }

    fn steal(&mut self) {
        let key = self.draw_key();
        let id = draw_lease(&mut self.dice);
        let name = self.dice.pick(&[ROOT, "mallory"]).to_owned();
        let password = Bytes::from(self.ticket().to_string());
        let operations = match self.dice.below(40) {
            0..=2 => vec![delete(KeyRange { key, range_end: Bytes::from_static(b"\0") })],
            3..=5 => self.compaction(),
            6..=9 => vec![Operation::LeaseRevoke { id }, Operation::LeaseGrant { id, ttl: Seconds::new(10) }],
            10..=15 => vec![self.put(key, SHORT, id)],
            // It fills the store, and overwrites one key again and again to flush the evidence.
            16 => self.fill_store(),
            17 => (0..12).map(|_| self.put(key.clone(), LONG, LeaseId::NONE)).collect(),
            18..=20 => vec![Operation::Auth(AuthRequest::UserAdd { name, password: Some(password) })],
            21..=23 => vec![Operation::Auth(AuthRequest::UserChangePassword { name, password })],
            24 => vec![Operation::Auth(AuthRequest::UserPassword { name })],
            25..=27 => return self.usurp(key),
            28..=30 => vec![self.put("m0".into(), LONG, LeaseId::NONE)],
            _ => vec![self.put(key, SHORT, LeaseId::NONE)],
        };
        self.call(THIEF, operations);
    }

    /// Long values for several keys. In some seeds a transaction comes first whose answer is too large. It is taken
    /// back, and the puts must see nothing of it.
    fn fill_store(&mut self) -> Vec<Operation> {
        let mut operations: Vec<_> = (0..8).map(|at| self.put(format!("m{at}").into(), LONG, LeaseId::NONE)).collect();
        if self.seed.is_multiple_of(TRANSACTION_SEEDS) {
            let put = PutRequest { key: "v".into(), value: vec![0; 40_000].into(), ..PutRequest::default() };
            let read = RequestOp::Range(RangeRequest { range: KeyRange::one("v"), ..RangeRequest::default() });
            let success = std::iter::once(RequestOp::Put(put)).chain(std::iter::repeat_n(read, 120)).collect();
            operations.insert(0, Operation::Txn(TxnRequest { success, ..TxnRequest::default() }));
        }
        operations
    }

    /// The thief attaches the keys of others to a lease, which may be a new one with the id of the tenant's. The tenant
    /// may then write such a key, and revokes the lease as it always does.
    fn attach_keys(&mut self) {
        let id = draw_lease(&mut self.dice);
        let mut operations = Vec::new();
        if self.dice.percent(50) {
            operations.extend([Operation::LeaseRevoke { id }, Operation::LeaseGrant { id, ttl: Seconds::new(10) }]);
        }
        for _ in 0..3 {
            let put = PutRequest { key: self.draw_other_key(), lease: id, ignore_value: true, ..PutRequest::default() };
            operations.push(Operation::Put(put));
        }
        self.call(THIEF, operations);
        if self.dice.percent(50) {
            self.call(TENANT, vec![Operation::LeaseRevoke { id }]);
        }
    }

    /// The thief, the faulty operator or a liar tries alone what needs votes, reports the time, or asks for a seal.
    fn usurp(&mut self, key: Bytes) {
        let epoch = epoch_of(&self.longest);
        let undo = self.draw_undo();
        let liar = self.plan.liars.iter().find_map(|host| self.plan.seat(epoch, *host)).map(|(_, it)| it.clock());
        let sender = self.dice.pick(&[Some(client_id(TRAITOR)), liar, None]).unwrap_or(client_id(THIEF));
        let operation = match self.dice.below(5) {
            0 => HistoryRequest::Erase { key, revision: undo.to }.to_bytes().into(),
            1 => HistoryRequest::Step.to_bytes().into(),
            2 => HistoryRequest::Undo(undo).to_bytes().into(),
            3 if sender == client_id(THIEF) => SystemOperation::Seal.encoded(),
            _ => SystemOperation::Report { records: u64::MAX, now_ms: u64::MAX }.encoded(),
        };
        let frame = self.sign(sender, vec![operation]);
        self.post_from_anywhere(&frame);
    }

    /// The correct operators turn logins on, give the thief its rights back as if they had been mistaken, set a
    /// budget, erase a value, or undo something.
    fn respond(&mut self) {
        let operations = match self.dice.below(10) {
            0..=2 if self.checker.model.roster.is_suspended(THIEF) => {
                return self.decide(&Action::Resume { client: client_id(THIEF) });
            }
            0 => {
                let client = client_id(self.dice.pick(&[THIEF, THIEF, WORKER]));
                // The decision has to end this proposal, also if it names another client of the account.
                let tenant = client_id(TENANT);
                let sharer = if self.plan.account_of(tenant) == self.plan.account_of(client) { tenant } else { client };
                let change = self.draw_budget();
                self.propose_alone(Action::Budget { client: sharer, change });
                let change = self.draw_budget();
                return self.decide(&Action::Budget { client, change });
            }
            3 if !self.changes().contents.is_auth_enabled => enable_logins(),
            4 | 5 => self.draw_erasure().iter().map(Encode::to_bytes).collect(),
            6..=9 if !self.checker.is_undoing() || self.dice.percent(25) => {
                let undo = self.draw_undo();
                vec![self.request_for(undo).to_bytes()]
            }
            _ => Vec::new(),
        };
        if !operations.is_empty() {
            self.decide(&Action::Execute { operations: operations.into_iter().map(Bytes::from).collect() });
        }
    }

    /// A new value for one of the two budgets. Without the edition, the replicas have to deny it.
    pub(super) fn draw_budget(&mut self) -> BudgetChange {
        match self.dice.percent(50) {
            true => BudgetChange { live_bytes: Some(self.dice.pick(&[4_000, 20_000])), history_bytes: None },
            false => BudgetChange { live_bytes: None, history_bytes: Some(self.dice.pick(&[25_000, 200_000])) },
        }
    }

    /// The erasure of a recent value of the thief or the tenant.
    fn draw_erasure(&mut self) -> Option<HistoryRequest> {
        let skipped = self.dice.below(10);
        let is_unique = |change: &&Change| change.held.as_ref().is_some_and(|held| store::is_unique(&held.value));
        let mut changes: Vec<&Change> = self.changes().all().filter(is_unique).collect();
        changes.sort_by_key(|change| change.revision);
        let change = changes.into_iter().nth_back(skipped)?;
        Some(HistoryRequest::Erase { key: change.key.clone(), revision: change.revision })
    }

    /// The request for an undo. It is mostly a full one where the cluster knows that.
    pub(super) fn request_for(&mut self, undo: Undo) -> HistoryRequest {
        let shape = &self.plan.shapes[epoch_of(&self.longest)];
        let knows_full = shape.service >= store::NEWEST_ETCD && shape.government.edition.is_some();
        let reach = if knows_full && self.dice.percent(75) { Reach::Full } else { Reach::Newest };
        HistoryRequest::to_begin(undo, reach)
    }

    fn draw_undo(&mut self) -> Undo {
        let newest = self.changes().contents.revision.get().unsigned_abs().max(1);
        let back = self.dice.pick(&[3, 10, 20, 40, 400]);
        let to = self.dice.between(newest.saturating_sub(back).max(1), newest);
        let until = self.dice.percent(30).then(|| Revision::new(self.dice.between(to, newest).cast_signed()));
        let client = match self.dice.below(20) {
            0..13 => Some(client_id(THIEF)),
            13 => Some(client_id(TENANT)),
            14 | 15 => Some(OPERATORS),
            _ => None,
        };
        let prefix = self.dice.pick(&["", "", "", "k"]).into();
        let [overwrites, drops_leases] = [25, 50].map(|chance| self.dice.percent(chance));
        Undo { to: Revision::new(to.cast_signed()), until, prefix, client, overwrites, drops_leases }
    }
}

fn delete(range: KeyRange) -> Operation {
    Operation::DeleteRange(DeleteRangeRequest { range, prev_kv: false })
}

/// The encoded operations that add the user `root` and turn authentication on.
fn enable_logins() -> Vec<Vec<u8>> {
    let add = AuthRequest::UserAdd { name: ROOT.into(), password: Some(Bytes::from_static(b"hash")) };
    let grant = AuthRequest::UserGrantRole { name: ROOT.into(), role: ROOT.into() };
    [add, grant, AuthRequest::Enable].map(|request| Operation::Auth(request).to_bytes()).into()
}
