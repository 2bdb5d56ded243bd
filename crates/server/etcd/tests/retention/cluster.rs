//! A jointly governed store with three clients that may write everything.

use crate::fixture::{ask_as, body, run};
use crate::governed::{Governed, id};
use crate::joint::{ALICE, BOB, CLOCKS, SHOP, register};
use bytes::Bytes;
use std::collections::BTreeMap;
use synod_etcd::history::{Effect, HistoryAnswer, HistoryRequest, Reach, Undo};
use synod_etcd::{Answer, DeleteRangeRequest, EtcdStore, KeyRange, LeaseId, Operation, PutRequest, RangeRequest};
use synod_etcd::{Level, Levels, Revision, Seconds, Vote};
use synod_governance::audit::{Account, AuditAnswer, AuditQuestion, Usage};
use synod_governance::{Action, Rights, SystemAnswer, SystemOperation};
use synod_kernel::descriptor::{Budget, Edition, Retention};
use synod_kernel::{ClientId, Digest, Encode};
use synod_state::ReplyBody;

pub(crate) const HONEST: u8 = SHOP;
pub(crate) const THIEF: u8 = 34;
pub(crate) const OTHER: u8 = 35;
pub(crate) const BUDGET: Budget = Budget { live_bytes: 50_000, history_bytes: 100_000 };
/// In seconds.
pub(crate) const RETENTION: u64 = 600;

pub(crate) type Cluster = Governed<EtcdStore>;

pub(crate) fn text(text: &str) -> Bytes {
    Bytes::copy_from_slice(text.as_bytes())
}

/// An undo of all that a client has done after a revision.
pub(crate) fn undo_of(client: ClientId, to: i64) -> Undo {
    let (to, client) = (Revision::new(to), Some(client));
    Undo { to, until: None, prefix: Bytes::new(), client, overwrites: false, drops_leases: false }
}

pub(crate) fn store(undo_step: usize) -> EtcdStore {
    store_at(Level::NEWEST, undo_step)
}

pub(crate) fn store_at(first: Level, undo_step: usize) -> EtcdStore {
    let levels = Levels { cluster: Digest::ZERO, first, needed: 3 };
    EtcdStore::new(CLOCKS.map(id), 2, 1 << 30).with_undo_step(undo_step).with_levels(levels)
}

impl Cluster {
    /// A cluster with a retention and without an edition, whose undo looks at so many changes in a step.
    pub(crate) fn before_edition(undo_step: usize) -> Self {
        Self::at_level(Level::NEWEST, undo_step)
    }

    /// The same at any level.
    pub(crate) fn at_level(level: Level, undo_step: usize) -> Self {
        let mut it = Governed::joint().running(store_at(level, undo_step));
        it.change_rules(|rules| rules.retention = Some(Retention { seconds: RETENTION, budget: BUDGET }));
        it.decide(register("thief", THIEF));
        it.decide(register("other", OTHER));
        it
    }

    pub(crate) fn adopt_edition(self) -> Self {
        self.adopt(Edition::NEWEST)
    }

    pub(crate) fn adopt(mut self, edition: Edition) -> Self {
        self.change_rules(|rules| rules.edition = Some(edition));
        self
    }

    /// A cluster of this edition whose budgets no test fills.
    pub(crate) fn ample(edition: Edition) -> Self {
        let mut it = Self::before_edition(usize::MAX).adopt(edition);
        let budget = Budget { live_bytes: 1 << 28, history_bytes: 1 << 30 };
        it.change_rules(|rules| rules.retention = Some(Retention { seconds: RETENTION, budget }));
        it
    }

    /// Has a client draw on the account with this name, or on its own.
    pub(crate) fn join(&mut self, client: u8, account: Option<&str>) {
        let rights = Rights { account: account.map(str::to_owned), ..Rights::full() };
        self.decide(Action::Grant { client: id(client), rights });
    }

    /// All that is charged to anybody.
    pub(crate) fn accounts(&mut self) -> Vec<Account> {
        let answer = self.answer(ALICE, &SystemOperation::Audit(AuditQuestion::Accounts { after: None }));
        let SystemAnswer::Audit(AuditAnswer::Accounts(accounts)) = answer else { panic!("{answer:?}") };
        accounts.into_iter().filter(Account::is_charged).collect()
    }

    /// Lets two replicas say that a lease has expired. Returns whether that has ended it.
    pub(crate) fn expire(&mut self, lease: i64) -> bool {
        let id = LeaseId::new(lease);
        let answer = self.run(CLOCKS[0], Operation::Leases { after: Default::default() });
        let Answer::Leases { leases, .. } = answer else { panic!("{answer:?}") };
        let Some(renewal) = leases.iter().find(|it| it.id == id).map(|it| it.renewal) else { return false };
        self.run(CLOCKS[0], Operation::LeaseExpired { id, renewal });
        let answer = self.run(CLOCKS[1], Operation::LeaseExpired { id, renewal });
        matches!(answer, Answer::LeaseExpired { vote: Vote::Ended, .. })
    }

    pub(crate) fn of_edition() -> Self {
        Self::before_edition(5000).adopt_edition()
    }

    pub(crate) fn result(&mut self, client: u8, operation: &impl Encode) -> Bytes {
        let ReplyBody::Executed(mut results) = self.send(client, &operation.to_bytes()) else { panic!("refused") };
        results.remove(0)
    }

    pub(crate) fn run(&mut self, client: u8, operation: Operation) -> Answer {
        Answer::parse(&self.result(client, &operation)).unwrap()
    }

    /// Sends operations in one request.
    pub(crate) fn run_together(&mut self, client: u8, operations: &[Operation]) -> Vec<Answer> {
        self.seq += 1;
        let encoded: Vec<Vec<u8>> = operations.iter().map(Encode::to_bytes).collect();
        let encoded: Vec<&[u8]> = encoded.iter().map(Vec::as_slice).collect();
        let request = ask_as(id(client), 1 + self.seq / 60, 1 + self.seq % 60, &encoded);
        let ReplyBody::Executed(results) = body(&run(&mut self.service, self.seq, &request)) else { panic!("refused") };
        results.iter().map(|result| Answer::parse(result).unwrap()).collect()
    }

    pub(crate) fn ask(&mut self, request: HistoryRequest) -> HistoryAnswer {
        HistoryAnswer::parse(&self.result(HONEST, &request)).unwrap()
    }

    /// Whether a put was carried out.
    pub(crate) fn write(&mut self, client: u8, request: PutRequest) -> bool {
        matches!(self.run(client, Operation::Put(request)), Answer::Put(_))
    }

    pub(crate) fn put(&mut self, client: u8, key: &str, value: &str) -> bool {
        self.put_with(client, key, value, 0)
    }

    pub(crate) fn put_with(&mut self, client: u8, key: &str, value: &str, lease: i64) -> bool {
        self.write(
            client,
            PutRequest { key: text(key), value: text(value), lease: LeaseId::new(lease), ..Default::default() },
        )
    }

    pub(crate) fn delete(&mut self, client: u8, key: &str) -> bool {
        let request = DeleteRangeRequest { range: KeyRange::one(text(key)), prev_kv: false };
        matches!(self.run(client, Operation::DeleteRange(request)), Answer::DeleteRange(_))
    }

    pub(crate) fn grant(&mut self, client: u8, lease: i64) {
        self.run(client, Operation::LeaseGrant { id: LeaseId::new(lease), ttl: Seconds::new(60) });
    }

    pub(crate) fn revoke(&mut self, client: u8, lease: i64) {
        self.run(client, Operation::LeaseRevoke { id: LeaseId::new(lease) });
    }

    pub(crate) fn leases(&mut self) -> Vec<i64> {
        let Answer::Leases { leases, .. } = self.run(HONEST, Operation::Leases { after: Default::default() }) else {
            panic!()
        };
        leases.into_iter().map(|lease| lease.id.get()).collect()
    }

    pub(crate) fn revision(&mut self) -> i64 {
        let Answer::Status { revision, .. } = self.run(HONEST, Operation::Status) else { panic!() };
        revision.get()
    }

    /// All keys with their values at a revision, where 0 is the present. None if the revision is compacted.
    pub(crate) fn contents_at(&mut self, revision: i64) -> Option<BTreeMap<Bytes, Bytes>> {
        let (range, revision) = (KeyRange { key: text("\0"), range_end: text("\0") }, Revision::new(revision));
        let answer = self.run(HONEST, Operation::Range(RangeRequest { range, revision, ..Default::default() }));
        let Answer::Range(response) = answer else { return None };
        Some(response.kvs.into_iter().map(|kv| (kv.key, kv.value)).collect())
    }

    pub(crate) fn get(&mut self, key: &str) -> Option<String> {
        self.contents_at(0).unwrap().get(key.as_bytes()).map(|value| String::from_utf8(value.to_vec()).unwrap())
    }

    pub(crate) fn usage(&self, client: u8) -> Usage {
        self.service.usages(0).into_iter().find(|usage| usage.client.key == *id(client).as_bytes()).unwrap()
    }

    /// Has two operators vote for a request, and the replicas finish it.
    pub(crate) fn order(&mut self, request: HistoryRequest) {
        self.begin(request);
        self.finish_work();
    }

    /// Has two operators vote for a request, of which that takes the first step.
    pub(crate) fn begin(&mut self, request: HistoryRequest) {
        let action = Action::Execute { operations: vec![request.to_bytes().into()] };
        self.propose(ALICE, action.clone());
        let SystemAnswer::Executed { results } = self.propose(BOB, action) else { panic!() };
        let answer = HistoryAnswer::parse(&results[0]).unwrap();
        assert!(!matches!(answer, HistoryAnswer::Refused(_)), "{answer:?}");
    }

    /// Carries an undo out, and returns the lines of its preview.
    pub(crate) fn undo(&mut self, undo: Undo) -> Vec<(Effect, Bytes)> {
        self.undo_with(undo, Reach::Newest)
    }

    pub(crate) fn undo_with(&mut self, undo: Undo, reach: Reach) -> Vec<(Effect, Bytes)> {
        let (mut lines, mut from) = (Vec::new(), None);
        loop {
            let answer = self.ask(HistoryRequest::to_preview(undo.clone(), reach, from));
            let HistoryAnswer::Preview { planned, next, .. } = answer else { panic!("{answer:?}") };
            lines.extend(planned.into_iter().map(|it| (it.effect, it.subject)));
            from = next;
            if from.is_none() {
                self.order(HistoryRequest::to_begin(undo, reach));
                return lines;
            }
        }
    }
}
