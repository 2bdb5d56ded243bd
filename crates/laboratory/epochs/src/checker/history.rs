//! Judges a cluster that has a retention, or will adopt one.
//!
//! * `reference` executes each agreed batch once more, and shows the store after each operation. The replicas must
//!   have its results and its states, so what holds for the reference holds for them.
//! * `changes` is the model: all changes of keys and users, with the authors that they must have.
//! * `log` follows the records, the seals and the cluster's clock.
//! * `accounts` says who pays for a client. `budgets` bounds what each account is charged, and `charges` what a single
//!   operation costs.
//! * `undo` follows the undos and the erasures. `coverage` says what an undo has to write, and `without_thief` what the
//!   other clients must have afterwards.

mod accounts;
mod budgets;
mod changes;
mod charges;
mod coverage;
mod log;
mod reference;
mod undo;
mod without_thief;

pub(crate) use changes::{Change, Changes};

use super::{Verdict, Violation, ensure};
use crate::plan::{Plan, THIEF, client_id};
use accounts::Accounts;
use budgets::Budgets;
use changes::Made;
use charges::{Alone, check_without_accounts};
use log::{Log, Move};
use reference::{Applied, Reference};
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use synod_etcd::history::{HistoryAnswer, HistoryError, HistoryRequest};
use synod_etcd::{Answer, AuthResponse};
use synod_kernel::descriptor::Cluster;
use synod_kernel::{Batch, ClientId, Digest, Executed, RequestKey, Seq};
use undo::Undos;

/// What the steps of an undo have done in a batch, by the request that has led to each step.
pub(super) type Undone = BTreeMap<RequestKey, Vec<Made>>;

/// The history after the last batch.
pub(crate) struct History {
    reference: Reference,
    pub(crate) changes: Changes,
    log: Log,
    undos: Undos,
    budgets: Budgets,
    /// For each batch, the date at which a correct replica first ran it, perhaps speculatively.
    begun_ms: BTreeMap<Seq, u64>,
    /// The batches in which a seal has expired, and those in which an undo has taken a step.
    pub(crate) expiries: BTreeSet<Seq>,
    pub(crate) steps: BTreeSet<Seq>,
    /// What has happened, for the counts of a run.
    events: Vec<&'static str>,
}

/// A batch that the replicas have agreed on, and what they have made of it.
pub(super) struct Agreed<'a> {
    pub(super) epoch: usize,
    pub(super) seq: Seq,
    /// The date at which the batch's execution became durable at a correct replica.
    pub(super) date_ms: u64,
    pub(super) batch: &'a Batch,
    pub(super) outcomes: &'a [Executed],
}

impl Agreed<'_> {
    /// Whether the batch has a request of a client for which this account pays, or has paid.
    fn has_request_of(&self, plan: &Plan, accounts: &Accounts, account: ClientId) -> bool {
        self.batch.requests().iter().any(|request| accounts.has_paid_for(plan, account, request.key().client))
    }

    /// The position of a request in the batch.
    fn position(&self, key: RequestKey) -> Option<usize> {
        self.batch.requests().iter().position(|request| request.key() == key)
    }
}

impl History {
    pub(super) fn new(plan: &Plan, first: Arc<Cluster>) -> Self {
        let reference = Reference::new(plan, first);
        let mut changes = Changes::default();
        changes.begin_epoch(plan, 0, &reference);
        let (log, undos, budgets, begun_ms, expiries, steps, events) = Default::default();
        Self { reference, changes, log, undos, budgets, begun_ms, expiries, steps, events }
    }

    /// What has happened, once for each time.
    pub(crate) fn events(&self) -> impl Iterator<Item = &'static str> {
        let parts = [&self.events, &self.changes.events, &self.log.events, &self.undos.events, &self.budgets.events];
        parts.into_iter().flatten().chain(&self.undos.without_thief.events).copied()
    }

    /// The erased values that no other change has had, each with the batch of its erasure.
    pub(crate) fn erased(&self) -> &[(Seq, bytes::Bytes)] {
        &self.undos.gone
    }

    /// The current tick of the cluster's clock.
    pub(crate) fn tick(&self) -> u64 {
        self.log.tick()
    }

    pub(crate) fn is_undoing(&self) -> bool {
        self.undos.is_running()
    }

    /// How many undos have ended.
    pub(crate) fn undos_ended(&self) -> u64 {
        self.undos.ended
    }

    /// Says what of the history is still there. All of it has to go by itself when the clients have stopped writing.
    pub(crate) fn remainder(&self) -> Option<String> {
        let undo = self.is_undoing().then(|| "an undo does not end".to_owned());
        undo.or_else(|| self.log.remainder()).or_else(|| self.budgets.remainder())
    }

    /// The numbers of the proposals that are open after the last batch.
    pub(super) fn open_proposals(&self) -> BTreeSet<u64> {
        self.reference.open_proposals()
    }

    /// The digest of the state after a batch.
    pub(super) fn root(&self, seq: Seq) -> Option<Digest> {
        self.reference.roots.get(&seq).copied()
    }

    /// A correct replica runs a batch with this sequence number.
    pub(crate) fn begin(&mut self, seq: Seq, date_ms: u64) {
        self.begun_ms.entry(seq).or_insert(date_ms);
    }

    pub(super) fn execute(&mut self, plan: &Plan, agreed: &Agreed<'_>) -> Result<Undone, Violation> {
        let &Agreed { epoch, seq, .. } = agreed;
        let was_undoing = self.is_undoing();
        let lacks_accounts = plan.service.is_etcd(plan.shapes[epoch].service) && !plan.can_undo(epoch);
        let bytes_before = if lacks_accounts { self.reference.used_bytes() } else { None };
        let applied = self.reference.execute(plan, agreed)?;
        let mut undone = Undone::new();
        let news = self.log.read(plan, agreed, &self.reference, self.begun_ms[&seq])?;
        let mut changes = Vec::new();
        let ended = self.undos.ended;
        let mut moves = news.moves().into_iter().peekable();
        let mut last_made = Made::default();
        for applied in &applied {
            while let Some(it) = moves.next_if(|it| agreed.position(it.vote) < agreed.position(applied.request)) {
                self.join(plan, &it);
            }
            // Within the batch that sets a budget, either the old or the new one holds.
            if news.budget_changes().all(|(client, _)| plan.account_of(client) != plan.account_of(applied.author)) {
                self.budgets.check_answer(plan, epoch, applied, &self.changes, &self.log)?;
            }
            let made = self.follow(plan, agreed, applied)?;
            changes.extend(made.changes.iter().cloned());
            if applied.history_request().is_some() {
                undone.entry(applied.request).or_default().push(made);
            } else {
                last_made = made;
            }
        }
        for it in moves {
            self.join(plan, &it);
        }
        let alone = match applied.as_slice() {
            [only] if agreed.batch.requests().len() == 1 => Some((only, &last_made)),
            _ => None,
        };
        news.check_lists(&changes)?;
        for (client, change) in news.budget_changes() {
            self.budgets.set(plan, epoch, client, change);
        }
        let is_within_undo = was_undoing && self.undos.ended == ended;
        ensure!(!(is_within_undo && news.has_expiry), Undo, "a seal expires in batch {seq}, while an undo runs");
        self.expiries.extend(news.has_expiry.then_some(seq));
        self.undos.check_erasures(seq, &self.changes, &self.reference)?;
        if plan.can_undo(epoch) {
            let before = self.budgets.accounts().map(<[_]>::to_vec);
            self.budgets.check_accounts(plan, agreed, &applied, &self.changes, &self.log, &self.reference)?;
            self.changes.refunds.clear();
            self.budgets.check_room(plan, agreed, &self.changes, &changes, &self.reference)?;
            // While expired records are left, each put removes some, and their writers get those bytes back.
            if let Some((applied, made)) = alone
                && let Some(before) = before
                && !self.log.was_busy
            {
                let after = self.budgets.accounts().unwrap_or_default();
                let alone = Alone { applied, made, before: &before, after };
                self.events.extend(alone.check_replaced_value(&self.changes)?);
                if plan.shapes[epoch].government.has_newest_edition() {
                    self.events.extend(alone.check_expiry()?);
                }
            }
        } else if let Some((applied, made)) = alone
            && let Some((before, after)) = bytes_before.zip(self.reference.used_bytes())
        {
            self.events.extend(check_without_accounts(applied, made, [before, after])?);
        }
        if self.reference.epoch() > epoch {
            self.changes.begin_epoch(plan, epoch + 1, &self.reference);
            self.budgets.begin_epoch(plan, epoch + 1);
            self.events.extend(self.is_undoing().then_some("switches during an undo"));
        }
        Ok(undone)
    }

    fn join(&mut self, plan: &Plan, it: &Move) {
        if self.changes.accounts.of(plan, it.client) != it.account {
            self.changes.accounts.join(it.client, it.account);
            self.events.push("moves to another account");
        }
    }

    /// Follows one operation in the model.
    fn follow(&mut self, plan: &Plan, agreed: &Agreed<'_>, applied: &Applied) -> Result<Made, Violation> {
        let government = &plan.shapes[agreed.epoch].government;
        let request = if plan.can_undo(agreed.epoch) { applied.history_request() } else { None };
        let Some(request) = request else {
            self.check_password(applied)?;
            let made = self.changes.follow(plan, government, applied);
            if government.edition.is_some() && plan.can_undo(agreed.epoch) {
                self.undos.without_thief.follow(applied, &made);
            }
            return Ok(made);
        };
        let answer = HistoryAnswer::parse(&applied.result);
        if !applied.is_voted() {
            let is_refused = answer == Some(HistoryAnswer::Refused(HistoryError::NotAllowed));
            ensure!(is_refused, Undo, "one party gets {answer:?} for {request:?}");
            self.events.push("undos and erasures refused for want of votes");
        } else if let HistoryRequest::Erase { key, revision } = request {
            self.undos.erase(&mut self.changes, key, revision, answer)?;
        } else if self.undos.admit(&mut self.changes, &self.log, government, applied)? {
            self.steps.insert(agreed.seq);
            return self.undos.step(plan, &mut self.changes, government, applied);
        }
        let made = self.changes.follow(plan, government, applied);
        ensure!(made.changes.is_empty(), Undo, "keys change without an undo: {:?}", made.changes);
        Ok(made)
    }

    /// Under a retention only a client with the right to logins reads the hash of a password. The thief has that right.
    fn check_password(&mut self, applied: &Applied) -> Verdict {
        if let Some(Answer::Auth { response: AuthResponse::Password { .. }, .. }) = applied.answer() {
            ensure!(applied.author == client_id(THIEF), Rights, "a hash is read without the right to logins");
            self.events.push("hashes of passwords read");
        }
        Ok(())
    }
}
