//! A client is charged only for the changes that are in its name, and is refused only when they fill its budget.
//!
//! The model does not repeat what the store charges for each entry. It has a lower bound, which counts only the bytes
//! of values, and an upper bound, which adds a generous allowance for each entry and never refunds history. That all
//! history is refunded shows at the end of a run. For the first operation of a batch the account itself is known, so
//! there the refusal has to be exact.

use super::changes::Changes;
use super::log::Log;
use super::reference::{Applied, Reference};
use crate::checker::{Verdict, ensure};
use crate::plan::{Plan, number};
use std::collections::{BTreeMap, BTreeSet};
use synod_etcd::{Answer, Error, Operation};
use synod_governance::BudgetChange;
use synod_governance::audit::{Account, AuditAnswer, AuditQuestion};
use synod_kernel::ClientId;
use synod_kernel::descriptor::Budget;

/// What a current key costs besides its value, at most, and what a lease costs.
const LIVE_BYTES: u64 = 1000;
/// What an entry of the audit log costs in history besides the value that it has replaced, at most.
const ENTRY_BYTES: u64 = 2000;

/// The accounts after the last batch.
#[derive(Default)]
pub(super) struct Budgets {
    /// None until the store has executed a batch under the retention.
    accounts: Option<Vec<Account>>,
    /// The budgets that the operators have set by a vote, since the last registry.
    voted: BTreeMap<usize, Budget>,
    /// The bytes that count for the quota.
    used_bytes: Option<u64>,
    /// The clients that were refused for their history, and have written nothing since.
    refused: BTreeSet<usize>,
    /// What has happened, for the counts of a run.
    pub(super) events: Vec<&'static str>,
}

/// Between what the account of a client has to lie.
#[derive(Debug)]
struct Bounds {
    least: Budget,
    most: Budget,
}

impl Budgets {
    pub(super) fn remainder(&self) -> Option<String> {
        let Account { client, history_bytes, .. } = self.accounts.iter().flatten().find(|it| it.history_bytes > 0)?;
        Some(format!("all records have expired, and {} is still charged {history_bytes} bytes of history", client.name))
    }

    fn budget(&self, plan: &Plan, epoch: usize, client: usize) -> Option<Budget> {
        self.voted.get(&client).copied().or(plan.budget(epoch, client))
    }

    /// The operators have set one budget of a client, or both.
    pub(super) fn set(&mut self, plan: &Plan, epoch: usize, client: ClientId, change: BudgetChange) {
        let Some(client) = number(client) else { return };
        let Some(before) = self.budget(plan, epoch, client) else { return };
        let live_bytes = change.live_bytes.unwrap_or(before.live_bytes);
        let history_bytes = change.history_bytes.unwrap_or(before.history_bytes);
        self.voted.insert(client, Budget { live_bytes, history_bytes });
        self.refused.remove(&client);
        self.events.push("budgets set by vote");
    }

    /// An epoch begins. Its registry, if it has one, replaces the rights of all clients.
    pub(super) fn begin_epoch(&mut self, plan: &Plan, epoch: usize) {
        if plan.shapes[epoch].government.registry.is_some() {
            self.voted.clear();
            self.refused.clear();
        }
    }

    /// Checks whether an operation was rightly refused or let through. `changes` does not have it yet.
    pub(super) fn check_answer(
        &mut self,
        plan: &Plan,
        epoch: usize,
        applied: &Applied,
        changes: &Changes,
        log: &Log,
    ) -> Verdict {
        let Some(client) = number(applied.author) else { return Ok(()) };
        let Some(budget) = self.budget(plan, epoch, client) else { return Ok(()) };
        let bounds = || match self.accounts.as_ref().filter(|_| applied.is_first) {
            Some(accounts) => Bounds { least: used(accounts, applied.author), most: used(accounts, applied.author) },
            None => Bounds::of(applied.author, changes, log),
        };
        if applied.answer() == Some(Answer::Refused(Error::NoSpace)) {
            let Bounds { most, .. } = bounds();
            let has_live_room = most.live_bytes < budget.live_bytes;
            let may_be_full = !has_live_room || most.history_bytes >= budget.history_bytes;
            ensure!(may_be_full, Budgets, "client {client} finds no space in {budget:?}, and has at most {most:?}");
            self.refused.extend(has_live_room.then_some(client));
            self.events.push("refusals for a budget");
        } else if let Some(after) = applied.contents.as_ref().filter(|it| it.revision > changes.contents.revision) {
            let Bounds { least, .. } = bounds();
            let is_put = after.keys.iter().any(|kv| kv.mod_revision == after.revision);
            // An operator always has room for its votes, which is more history than a run makes.
            let is_operator = plan.shapes[epoch].government.operators.contains(&client);
            let has_room = (!is_put || least.live_bytes < budget.live_bytes)
                && (is_operator || least.history_bytes < budget.history_bytes);
            ensure!(has_room, Budgets, "client {client} writes beyond {budget:?}, with at least {least:?}");
            self.events.extend(self.refused.remove(&client).then_some("writes after a full history has expired"));
        }
        Ok(())
    }

    /// Checks the accounts and the quota after a batch with these operations.
    pub(super) fn check_accounts(
        &mut self,
        applied: &[Applied],
        changes: &Changes,
        log: &Log,
        reference: &Reference,
    ) -> Verdict {
        let AuditAnswer::Accounts(accounts) = reference.ask(AuditQuestion::Accounts { after: None }) else {
            panic!("a question for accounts has another answer");
        };
        let charged = accounts.iter().map(|account| ClientId::new(account.client.key));
        for client in log.entries.keys().copied().chain(charged).collect::<BTreeSet<_>>() {
            let (used, Bounds { least, most }) = (used(&accounts, client), Bounds::of(client, changes, log));
            let is_right = (least.live_bytes..=most.live_bytes).contains(&used.live_bytes)
                && (least.history_bytes..=most.history_bytes).contains(&used.history_bytes);
            ensure!(is_right, Budgets, "{client} is charged {used:?}, which is not between {least:?} and {most:?}");
        }
        self.accounts = Some(accounts);
        let after = reference.used_bytes();
        let before = self.used_bytes.replace(after).unwrap_or(after);
        let is_cleaning = |applied: &Applied| {
            matches!(applied.etcd_request().map(|it| it.operation), Some(Operation::Compact { .. } | Operation::Sweep))
        };
        let is_right = after == before || (after < before && changes.has_unrecorded_history);
        ensure!(
            is_right || !applied.iter().all(is_cleaning),
            Budgets,
            "{before} bytes have counted for the quota, and {after} do after only history was removed"
        );
        Ok(())
    }
}

/// What these accounts charge a client.
fn used(accounts: &[Account], client: ClientId) -> Budget {
    let account = accounts.iter().find(|account| account.client.key == *client.as_bytes());
    let [live_bytes, history_bytes] = account.map_or([0, 0], |it| [it.live_bytes, it.history_bytes]);
    Budget { live_bytes, history_bytes }
}

impl Bounds {
    fn of(client: ClientId, changes: &Changes, log: &Log) -> Self {
        let current = changes.latest().filter(|change| change.client() == Some(client));
        let values: Vec<u64> = current.filter_map(|change| Some(change.held.as_ref()?.value.len() as u64)).collect();
        let leases = changes.leases.values().filter(|lease| lease.owner == Some(client)).count();
        let mut least = Budget { live_bytes: values.iter().sum(), history_bytes: 0 };
        let mut most = Budget {
            live_bytes: least.live_bytes + (values.len() + leases) as u64 * LIVE_BYTES,
            history_bytes: log.entries.get(&client).map_or(0, |entries| entries * ENTRY_BYTES),
        };
        let (expired, mut uncharged_bytes) = (log.expired_revision(), 0);
        for change in changes.all().filter(|change| change.client() == Some(client)) {
            let replaced_bytes = change.replaced_bytes.unwrap_or(0) as u64;
            most.history_bytes += replaced_bytes;
            least.history_bytes += if change.revision > expired { replaced_bytes } else { 0 };
            // When a key from before the retention expires with its lease, the store charges the lease's holder only if
            // that client has an account already. It refunds the deletion in either case.
            if change.attached.is_some_and(|put| Some(put) <= changes.retained_from) {
                uncharged_bytes += ENTRY_BYTES + replaced_bytes;
            }
        }
        least.history_bytes = least.history_bytes.saturating_sub(uncharged_bytes);
        Self { least, most }
    }
}
