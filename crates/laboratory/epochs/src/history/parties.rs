//! What each party does in a turn, and what has to hold afterwards.

use super::model::Origin;
use super::store::{BUDGET, HONEST, QUOTA, THIEF, clock};
use super::{RETENTION_MS, Theft};
use crate::checker::{Verdict, Violation, ensure};
use crate::plan::client_id;
use bytes::Bytes;
use std::collections::{BTreeMap, BTreeSet};
use synod_etcd::history::{HistoryAnswer, HistoryError, HistoryRequest, Undo};
use synod_etcd::{Answer, AuthRequest, Caller, DeleteRangeRequest, Error, KeyRange, LeaseId, Operation, PutRequest};
use synod_etcd::{Renewal, Request, Revision, Seconds};
use synod_governance::audit::{AuditAnswer, AuditQuestion, Filter, OPERATORS};
use synod_governance::{Action, SystemAnswer, SystemOperation};
use synod_kernel::{ClientId, Encode, Epoch};

/// Bytes of the thief's values, at most.
const VALUE_BYTES: usize = 8000;

impl Theft {
    /// Has a request with one operation executed, and follows it in the model.
    fn send(&mut self, sender: ClientId, operation: Bytes, origin: (Option<ClientId>, Option<String>)) -> Bytes {
        let result = self.store.execute(sender, vec![operation]).remove(0);
        let (author, user) = origin;
        let changed = self.model.follow(self.store.contents(), Origin { author, user, time_ms: self.now_ms });
        self.count("keys deleted by an expiry", author.is_none() && changed > 0);
        result
    }

    fn call(&mut self, client: usize, operation: Operation) -> Answer {
        let user = (client == THIEF && self.dice.percent(30)).then(|| "root".to_owned());
        let told: String = format!("{operation:?}").chars().take(150).collect();
        let request = Request { caller: user.clone().map(|name| Caller::User { name, login: None }), operation };
        let result = self.send(client_id(client), request.to_bytes().into(), (Some(client_id(client)), user));
        let answer = Answer::parse(&result).expect("the store answers so");
        self.story.push(format!("revision {}: client {client} has sent {told}", self.model.contents.revision));
        self.count("refusals for a budget", answer == Answer::Refused(Error::NoSpace));
        answer
    }

    /// Whatever a system operation changes in the store, the operators have decided.
    pub(super) fn govern(&mut self, sender: ClientId, operation: &SystemOperation) -> Result<SystemAnswer, Violation> {
        let result = self.send(sender, operation.encoded(), (Some(OPERATORS), None));
        Ok(SystemAnswer::parse(&result).expect("governance answers so"))
    }

    /// Has two operators vote for an operation, and returns its result.
    fn decide(&mut self, operation: Vec<u8>) -> Result<Bytes, Violation> {
        let action = Action::Execute { operations: vec![operation.into()] };
        let proposal = SystemOperation::Propose { epoch: Epoch::default(), action, expires_ms: u64::MAX };
        self.govern(client_id(0), &proposal)?;
        let SystemAnswer::Executed { mut results } = self.govern(client_id(1), &proposal)? else {
            return Err((crate::Rule::Ballots, "two votes do not decide".to_owned()));
        };
        Ok(results.remove(0))
    }

    fn decide_on_history(&mut self, request: &HistoryRequest) -> Result<HistoryAnswer, Violation> {
        self.story.push(format!("the operators decide {request:?}"));
        Ok(HistoryAnswer::parse(&self.decide(request.to_bytes())?).expect("the store answers so"))
    }

    pub(super) fn enable_logins(&mut self) -> Verdict {
        let (name, password) = ("root".to_owned(), Some(Bytes::from_static(b"hash")));
        let grant = AuthRequest::UserGrantRole { name: name.clone(), role: name.clone() };
        for request in [AuthRequest::UserAdd { name: name.clone(), password }, grant, AuthRequest::Enable] {
            self.decide(Operation::Auth(request).to_bytes())?;
        }
        let answer = self.call(HONEST, Operation::Auth(AuthRequest::UserPassword { name }));
        ensure!(
            answer == Answer::Refused(Error::PermissionDenied),
            Rights,
            "a hash is read without the right to logins"
        );
        Ok(())
    }

    fn draw_key(&mut self) -> Bytes {
        format!("{}{}", self.dice.pick(&["a", "b"]), self.dice.below(8)).into()
    }

    /// A put of a value that no other put has.
    fn put(&mut self, key: Bytes, bytes: usize, lease: LeaseId) -> Operation {
        let value = format!("<{:06}>{}", self.story.len(), "x".repeat(bytes)).into();
        Operation::Put(PutRequest { key, value, lease, ..PutRequest::default() })
    }

    fn draw_lease(&mut self) -> LeaseId {
        LeaseId::new(self.dice.pick(&[1, 2]))
    }

    /// The honest client writes a little, and is never refused for that.
    pub(super) fn work(&mut self) -> Verdict {
        let (key, lease) = (self.draw_key(), self.draw_lease());
        let operation = match self.dice.below(7) {
            0 => Operation::LeaseGrant { id: lease, ttl: Seconds::new(10) },
            1 | 2 if self.model.contents.leases.contains_key(&lease) => self.put(key, 10, lease),
            3 => Operation::DeleteRange(DeleteRangeRequest { range: KeyRange::one(key), prev_kv: false }),
            4 if self.dice.percent(40) => Operation::LeaseRevoke { id: lease },
            _ => self.put(key, 10, LeaseId::NONE),
        };
        let answer = self.call(HONEST, operation);
        ensure!(answer != Answer::Refused(Error::NoSpace), Budgets, "the honest client finds no space");
        Ok(())
    }

    pub(super) fn steal(&mut self) -> Verdict {
        let (key, lease, revision) = (self.draw_key(), self.draw_lease(), self.model.contents.revision);
        let all = KeyRange { key: self.dice.pick(&["a", "b"]).into(), range_end: Bytes::from_static(b"\0") };
        let (name, password) = (self.dice.pick(&["root", "mallory"]).to_owned(), Bytes::from(self.now_ms.to_string()));
        let operations = match self.dice.below(14) {
            0 | 1 => vec![Operation::DeleteRange(DeleteRangeRequest { range: all, prev_kv: false })],
            2 => vec![Operation::Compact { revision }, Operation::Sweep],
            3 => vec![Operation::LeaseRevoke { id: lease }, Operation::LeaseGrant { id: lease, ttl: Seconds::new(2) }],
            4 | 5 => vec![self.put(key, 10, lease)],
            6 if self.dice.percent(40) => {
                (0..12).map(|at| self.put(format!("c{at}").into(), VALUE_BYTES, LeaseId::NONE)).collect()
            }
            7 if self.dice.percent(25) => return self.churn(&key),
            8 => vec![Operation::Auth(AuthRequest::UserAdd { name, password: Some(password) })],
            9 => vec![Operation::Auth(AuthRequest::UserChangePassword { name, password })],
            10 => return self.usurp(key),
            _ => vec![self.put(key, 100, LeaseId::NONE)],
        };
        operations.into_iter().for_each(|operation| drop(self.call(THIEF, operation)));
        let live_bytes = self.model.live_bytes(client_id(THIEF)) as u64;
        ensure!(
            live_bytes < BUDGET.live_bytes + 2 * VALUE_BYTES as u64,
            Budgets,
            "the thief stores {live_bytes} bytes"
        );
        Ok(())
    }

    /// The thief overwrites one key again and again, to fill the store or to flush the evidence.
    fn churn(&mut self, key: &Bytes) -> Verdict {
        for _ in 0..90 {
            let put = self.put(key.clone(), VALUE_BYTES, LeaseId::NONE);
            if self.call(THIEF, put) == Answer::Refused(Error::NoSpace) {
                break;
            }
        }
        let recent = self.model.changes.iter().filter(|it| it.time_ms + RETENTION_MS > self.now_ms);
        let bytes: usize = recent.filter(|it| it.author == client_id(THIEF)).map(|it| it.replaced_bytes).sum();
        ensure!((bytes as u64) < BUDGET.history_bytes + QUOTA / 2, Budgets, "the thief has {bytes} bytes of history");
        self.work()
    }

    /// The thief, an operator or a replica tries alone what needs votes.
    fn usurp(&mut self, key: Bytes) -> Verdict {
        let (sender, undo) = (self.dice.pick(&[client_id(THIEF), client_id(3), clock(3)]), self.draw_undo());
        for request in [HistoryRequest::Erase { key, revision: undo.to }, HistoryRequest::Undo(undo)] {
            let answer = HistoryAnswer::parse(&self.send(sender, request.to_bytes().into(), (Some(sender), None)));
            let is_refused = answer == Some(HistoryAnswer::Refused(HistoryError::NotAllowed));
            ensure!(is_refused, Undo, "one party gets {answer:?} for {request:?}");
        }
        let report = SystemOperation::Report { records: u64::MAX, now_ms: u64::MAX };
        self.govern(client_id(THIEF), &report).map(drop)
    }

    /// Some replicas report. The faulty one says anything, and the reports of the others may come late.
    pub(super) fn report(&mut self) -> Verdict {
        for replica in 0..4 {
            let (mut records, mut now_ms) = (self.store.status().records, self.now_ms);
            if replica == 3 {
                (records, now_ms) = (self.dice.pick(&[0, records, u64::MAX]), self.dice.pick(&[0, u64::MAX]));
            }
            self.held_back.push((clock(replica), SystemOperation::Report { records, now_ms }));
        }
        while !self.held_back.is_empty() && self.dice.percent(85) {
            let (sender, report) = self.held_back.swap_remove(self.dice.below(self.held_back.len()));
            self.govern(sender, &report)?;
        }
        Ok(())
    }

    pub(super) fn expire_lease(&mut self) -> Verdict {
        let listing = Operation::Leases { after: Renewal::default() }.to_bytes().into();
        let Ok(Answer::Leases { leases, .. }) = Answer::parse(&self.store.read(client_id(HONEST), &listing)) else {
            return Ok(());
        };
        for (lease, replica) in leases.first().into_iter().flat_map(|lease| [(lease, 0), (lease, 3)]) {
            let vote = Operation::LeaseExpired { id: lease.id, renewal: lease.renewal };
            self.send(clock(replica), vote.to_bytes().into(), (None, None));
        }
        Ok(())
    }

    /// Makes a revision that replaces nothing, because a compaction leaves what the newest revision has replaced.
    pub(super) fn write_new_key(&mut self) {
        let put = self.put("z".into(), 0, LeaseId::NONE);
        self.call(HONEST, put);
    }

    pub(super) fn compact_and_sweep(&mut self) -> Verdict {
        let revision = self.model.contents.revision;
        self.call(HONEST, Operation::Compact { revision });
        // The earlier users go with later operations.
        (0..30).for_each(|_| drop(self.store.execute(client_id(HONEST), vec![Operation::Sweep.to_bytes().into()])));
        Ok(())
    }

    pub(super) fn erase(&mut self) -> Verdict {
        let at = self.model.changes.len().saturating_sub(1 + self.dice.below(10));
        let Some(change) = self.model.changes.get(at).cloned() else { return Ok(()) };
        let request = HistoryRequest::Erase { key: change.key.clone(), revision: change.revision };
        if let (HistoryAnswer::Erased { .. }, Some((value, _))) = (self.decide_on_history(&request)?, change.held) {
            self.model.changes[at].is_erased = true;
            // An undo may have written the same value again.
            let mut others = self.model.changes.iter().filter(|it| !it.is_erased).filter_map(|it| it.held.as_ref());
            let is_unique = !others.any(|(other, _)| other[..8] == value[..8]);
            ensure!(!is_unique || !self.store.holds(&value[..8]), Undo, "an erased value is still there");
            self.count("values erased", true);
        }
        Ok(())
    }

    fn draw_undo(&mut self) -> Undo {
        let newest = self.model.contents.revision.get().unsigned_abs();
        let back = self.dice.pick(&[3, 10, 40, 400]);
        let to = self.dice.between(newest.saturating_sub(back).max(1), newest);
        let until = self.dice.percent(30).then(|| Revision::new(self.dice.between(to, newest).cast_signed()));
        let (client, prefix) = (self.dice.percent(60).then(|| client_id(THIEF)), self.dice.pick(&["", "", "a"]).into());
        let [overwrites, drops_leases] = [30, 50].map(|chance| self.dice.percent(chance));
        Undo { to: Revision::new(to.cast_signed()), until, prefix, client, overwrites, drops_leases }
    }

    /// The operators undo something, while the honest client goes on and time passes.
    pub(super) fn undo(&mut self) -> Verdict {
        let (undo, mut written) = (self.draw_undo(), BTreeSet::new());
        let (mut expected, users) = (self.model.after(&undo), self.users_after(&undo));
        if let HistoryAnswer::Refused(why) = self.decide_on_history(&HistoryRequest::Undo(undo.clone()))? {
            let is_old = |it: &&super::model::Change| it.time_ms + RETENTION_MS <= self.now_ms;
            let first = self.model.changes.iter().find(|change| change.revision > undo.to);
            let is_right = matches!(why, HistoryError::NotRetained { .. }) && first.filter(is_old).is_some();
            ensure!(is_right, Undo, "{undo:?} is refused: {why}");
            self.count("undos beyond the retention", true);
            return Ok(());
        }
        self.count("undos in several steps", self.store.status().is_busy);
        while self.store.status().is_busy {
            match self.dice.below(30) {
                0 => {
                    let second = self.decide_on_history(&HistoryRequest::Undo(undo.clone()))?;
                    ensure!(
                        second == HistoryAnswer::Refused(HistoryError::UndoRunning),
                        Undo,
                        "a second undo: {second:?}"
                    );
                    self.count("second undos refused", true);
                }
                1 | 2 => {
                    let key = self.draw_key();
                    let put = self.put(key.clone(), 10, LeaseId::NONE);
                    self.call(HONEST, put);
                    expected.insert(key.clone(), (self.model.latest()[&key].held.clone(), false));
                    written.insert(key);
                }
                3 => self.now_ms += RETENTION_MS,
                4 => drop(self.compact_and_sweep()),
                _ => {}
            }
            let report = SystemOperation::Report { records: self.store.status().records, now_ms: self.now_ms };
            let replica = self.dice.below(3);
            self.govern(clock(replica), &report)?;
        }
        let latest = self.model.latest();
        for (key, (held, _)) in expected.iter().filter(|(key, _)| !(undo.overwrites && written.contains(*key))) {
            let short = |held: &super::model::Held| held.clone().map(|(value, lease)| (value.slice(..8), lease));
            let (is, should) = (short(&latest[key].held), short(held));
            ensure!(is == should, Undo, "after {undo:?}, {key:?} has {is:?} instead of {should:?}");
        }
        ensure!(users.as_ref().is_none_or(|it| *it == self.model.contents.users), Undo, "{undo:?} leaves other users");
        self.count(if undo.client.is_some() { "undos of one client" } else { "undos of all clients" }, true);
        self.count("conflicts of an undo", expected.values().any(|(_, is_conflict)| *is_conflict));
        self.count("undos of users", users.is_some());
        Ok(())
    }

    /// The users after an undo that takes changes of users back, if only the thief has changed them since.
    fn users_after(&self, undo: &Undo) -> Option<BTreeMap<String, synod_etcd::Account>> {
        let since: Vec<_> = self.model.users.iter().filter(|(revision, ..)| *revision >= undo.to).collect();
        let is_simple = undo.client.is_some() && undo.prefix.is_empty() && undo.until.is_none();
        // A change that the store has made at the revision to go back to may have expired.
        let is_retained = since.first().is_some_and(|(revision, ..)| *revision > undo.to);
        let is_thiefs = since.iter().all(|(_, author, _)| *author == client_id(THIEF));
        since.first().filter(|_| is_simple && is_retained && is_thiefs).map(|(.., users)| users.clone())
    }

    /// An operator reads the whole log, and checks it as a witness does.
    pub(super) fn audit(&mut self) -> Verdict {
        let status = self.store.status();
        let (mut listed, mut next, mut expected) = (BTreeMap::new(), Some(u64::MAX), status.last);
        while let Some(before) = next {
            let question = AuditQuestion::Records { before, filter: Filter::ALL };
            let AuditAnswer::Records { records, next: rest } = self.store.ask(question) else { return Ok(()) };
            for record in records.into_iter().map(|found| found.record) {
                ensure!(record.digest() == expected, Attribution, "a record is not the one that the next names");
                for entry in &record.entries {
                    let by = (entry.cause.unwrap_or(record.client), entry.user.clone());
                    listed.extend(entry.event.key().map(|key| ((entry.revision, key.clone()), by)));
                }
                expected = record.previous;
            }
            next = rest;
        }
        for change in &self.model.changes {
            let found = listed.remove(&(change.revision.get().unsigned_abs(), change.key.clone()));
            let is_right = match &found {
                Some(by) => *by == (change.author, change.user.clone()),
                None => change.time_ms + RETENTION_MS <= self.now_ms,
            };
            ensure!(is_right, Attribution, "{:?} at revision {} is listed with {found:?}", change.key, change.revision);
        }
        ensure!(listed.is_empty(), Attribution, "the log has changes that were not made: {listed:?}");
        if let Some(seal) = std::mem::replace(&mut self.model.witnessed, status.newest) {
            let AuditAnswer::Seals(seals) = self.store.ask(AuditQuestion::Seals { before: u64::MAX }) else {
                return Ok(());
            };
            let is_linked = seals.windows(2).all(|pair| pair[0].previous == pair[1].digest());
            ensure!(is_linked && seals.contains(&seal), Attribution, "the seals do not extend {seal:?}");
        }
        Ok(())
    }
}
