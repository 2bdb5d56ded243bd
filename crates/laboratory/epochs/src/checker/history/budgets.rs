//! A client is charged only for what it answers for, and is refused only when they fill its budget.
//!
//! The model does not repeat what the store charges for each entry. It has a lower bound, which counts only the bytes
//! of values that cannot be deltas, and an upper bound, which adds a generous allowance for each entry and never
//! refunds history. That all history is refunded shows at the end of a run. For the first operation of a batch the
//! account itself is known, so there the refusal has to be exact.
//!
//! Under the edition, a client that sends nothing in a batch has at least as much room afterwards as before.

use super::Agreed;
use super::changes::{Cause, Change, Changes};
use super::log::Log;
use super::reference::{Applied, Reference};
use crate::checker::{Verdict, ensure};
use crate::plan::{Plan, client_id, number};
use std::collections::{BTreeMap, BTreeSet};
use synod_etcd::history::HistoryAnswer;
use synod_etcd::{Answer, Error, Operation};
use synod_governance::BudgetChange;
use synod_governance::audit::{Account, AuditAnswer, AuditQuestion, OPERATORS, Usage};
use synod_kernel::ClientId;
use synod_kernel::descriptor::Budget;

/// What a current key costs besides its value, at most, and what a lease costs.
const LIVE_BYTES: u64 = 1000;
/// What an entry of the audit log costs in history besides the value that it has replaced, at most.
const ENTRY_BYTES: u64 = 2000;

/// The accounts after the last batch.
#[derive(Default)]
pub(super) struct Budgets {
    /// The accounts; `None` until the store has executed a batch under the retention.
    accounts: Option<Vec<Account>>,
    /// What counted for the budgets after the last batch, of each client that was served.
    usages: Vec<Usage>,
    /// The budgets that the operators have set for accounts by a vote, since a registry has last set rights.
    voted: BTreeMap<ClientId, Budget>,
    /// The bytes that count for the quota.
    used_bytes: Option<u64>,
    /// The clients that were refused for their history, and have written nothing since.
    refused: BTreeSet<usize>,
    /// What has happened, for the counts of a run.
    pub(super) events: Vec<&'static str>,
}

/// The lower and upper bounds for the account of a client.
#[derive(Debug)]
struct Bounds {
    least: Budget,
    most: Budget,
    /// The part of `least` that other clients have displaced, and that need not count for the budget of history.
    displaced_bytes: u64,
}

impl Budgets {
    pub(super) fn remainder(&self) -> Option<String> {
        let Account { client, history_bytes, .. } = self.accounts.iter().flatten().find(|it| it.history_bytes > 0)?;
        Some(format!("all records have expired, and {} is still charged {history_bytes} bytes of history", client.name))
    }

    /// The accounts after the last batch under the retention.
    pub(super) fn accounts(&self) -> Option<&[Account]> {
        self.accounts.as_deref()
    }

    fn budget(&self, plan: &Plan, epoch: usize, client: usize) -> Option<Budget> {
        self.voted.get(&plan.account_of(client_id(client))).copied().or(plan.budget(epoch, client))
    }

    /// The operators have set one budget of a client, or both.
    pub(super) fn set(&mut self, plan: &Plan, epoch: usize, client: ClientId, change: BudgetChange) {
        let Some(client) = number(client) else { return };
        let Some(before) = self.budget(plan, epoch, client) else { return };
        let live_bytes = change.live_bytes.unwrap_or(before.live_bytes);
        let history_bytes = change.history_bytes.unwrap_or(before.history_bytes);
        self.voted.insert(plan.account_of(client_id(client)), Budget { live_bytes, history_bytes });
        self.refused.remove(&client);
        self.events.push("budgets set by vote");
    }

    /// An epoch begins. Its registry, if it has one, may replace the rights of all clients.
    pub(super) fn begin_epoch(&mut self, plan: &Plan, epoch: usize) {
        self.usages.clear();
        if plan.sets_rights(epoch) {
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
        let has_edition = plan.shapes[epoch].government.edition.is_some();
        let bounds = || match self.usage(applied.author) {
            Some(Usage { live, history, .. }) if applied.is_first => {
                let used = Budget { live_bytes: live.used_bytes, history_bytes: history.used_bytes };
                Bounds { least: used, most: used, displaced_bytes: 0 }
            }
            _ => Bounds::of(plan, changes.accounts.of(plan, applied.author), changes, log),
        };
        if applied.answer() == Some(Answer::Refused(Error::NoSpace)) {
            let operation = applied.etcd_request().map(|request| request.operation);
            let is_deletion = matches!(operation, Some(Operation::DeleteRange(_) | Operation::LeaseRevoke { .. }));
            ensure!(!(has_edition && is_deletion), Budgets, "client {client} finds no space for {operation:?}");
            let Bounds { most, .. } = bounds();
            let has_live_room = most.live_bytes < budget.live_bytes;
            let may_be_full = !has_live_room || most.history_bytes >= budget.history_bytes;
            ensure!(may_be_full, Budgets, "client {client} finds no space in {budget:?}, and has at most {most:?}");
            self.refused.extend(has_live_room.then_some(client));
            self.events.push("refusals for a budget");
        } else if let Some(after) = applied.contents.as_ref().filter(|it| it.revision > changes.contents.revision) {
            let Bounds { least, displaced_bytes, .. } = bounds();
            let is_put = after.keys.iter().any(|kv| kv.mod_revision == after.revision);
            // An operator always has room for its votes, which is more history than a run makes.
            let is_operator = plan.shapes[epoch].government.operators.contains(&client);
            let has_room = (!is_put || least.live_bytes < budget.live_bytes)
                && (is_operator
                    || has_edition && !is_put
                    || least.history_bytes - displaced_bytes < budget.history_bytes);
            ensure!(has_room, Budgets, "client {client} writes beyond {budget:?}, with at least {least:?}");
            if self.refused.remove(&client) {
                self.events.push("writes after a full history has expired");
            }
        }
        Ok(())
    }

    /// Checks the accounts and the quota after a batch with these operations.
    pub(super) fn check_accounts(
        &mut self,
        plan: &Plan,
        agreed: &Agreed<'_>,
        applied: &[Applied],
        changes: &Changes,
        log: &Log,
        reference: &Reference,
    ) -> Verdict {
        let AuditAnswer::Accounts(mut accounts) = reference.ask(AuditQuestion::Accounts { after: None }) else {
            panic!("a question for accounts has another answer");
        };
        accounts.retain(Account::is_charged);
        let charged = accounts.iter().map(|account| ClientId::new(account.client.key));
        let payers = log.entries.keys().map(|client| changes.accounts.of(plan, *client));
        for client in payers.chain(changes.all().filter_map(|it| it.account)).chain(charged).collect::<BTreeSet<_>>() {
            let used = used(&accounts, client);
            let Bounds { least, most, .. } = Bounds::of(plan, client, changes, log);
            let is_right = (least.live_bytes..=most.live_bytes).contains(&used.live_bytes)
                && (least.history_bytes..=most.history_bytes).contains(&used.history_bytes);
            ensure!(is_right, Budgets, "{client} is charged {used:?}, which is not between {least:?} and {most:?}");
        }
        self.check_refunds(plan, agreed, changes, log, &accounts)?;
        self.events.extend(accounts.iter().any(Account::is_shared).then_some("batches with a shared account"));
        self.accounts = Some(accounts);
        let after = reference.used_bytes().expect("the tenant is served");
        let before = self.used_bytes.replace(after).unwrap_or(after);
        let is_cleaning = |applied: &Applied| {
            matches!(applied.etcd_request().map(|it| it.operation), Some(Operation::Compact { .. } | Operation::Sweep))
                || HistoryAnswer::parse(&applied.result) == Some(HistoryAnswer::Progress(None))
        };
        let is_right = after == before || (after < before && changes.has_unrecorded_history);
        ensure!(
            is_right || !applied.iter().all(is_cleaning),
            Budgets,
            "{before} bytes have counted for the quota, and {after} do after only history was removed"
        );
        Ok(())
    }

    /// Checks that an undo has refunded what it has released. The bounds of an account are too wide to show that, so
    /// this compares the account before and after a batch that has had no other reason to charge the writer.
    fn check_refunds(
        &mut self,
        plan: &Plan,
        agreed: &Agreed<'_>,
        changes: &Changes,
        log: &Log,
        accounts: &[Account],
    ) -> Verdict {
        let mut due = BTreeMap::<ClientId, u64>::new();
        for refund in changes.refunds.iter().filter(|it| it.writer != OPERATORS && it.revision > log.expired_revision())
        {
            *due.entry(refund.writer).or_default() += refund.bytes;
        }
        for (writer, bytes) in due {
            let before = used(self.accounts.as_deref().unwrap_or_default(), writer);
            let after = used(accounts, writer);
            if !agreed.has_request_of(plan, &changes.accounts, writer) && after.live_bytes == before.live_bytes {
                let is_refunded = after.history_bytes + bytes <= before.history_bytes;
                ensure!(is_refunded, Budgets, "{writer} is owed {bytes} bytes, and goes from {before:?} to {after:?}");
                self.events.push("refunds for displaced values");
            }
        }
        Ok(())
    }

    /// Checks that no client has lost room through a batch in which others have `made` these changes.
    pub(super) fn check_room(
        &mut self,
        plan: &Plan,
        agreed: &Agreed<'_>,
        changes: &Changes,
        made: &[Change],
        reference: &Reference,
    ) -> Verdict {
        let usages = reference.usages();
        if plan.shapes[agreed.epoch].government.edition.is_none() {
            self.usages = usages;
            return Ok(());
        }
        for after in &usages {
            let client = ClientId::new(after.client.key);
            let account = changes.accounts.of(plan, client);
            // A key that goes with a lease which nobody else has touched is the client's own doing.
            let is_own = |change: &Change| change.displacer(client, account).is_none();
            let is_of_account = |change: &Change| change.account == Some(account);
            let is_shared_doing = account != client && made.iter().any(is_of_account);
            if agreed.has_request_of(plan, &changes.accounts, account) || made.iter().any(is_own) || is_shared_doing {
                continue;
            }
            let has_same_budget = |before: &&Usage| before.live.budget_bytes == after.live.budget_bytes;
            let Some(before) = self.usage(client).filter(has_same_budget) else { continue };
            // What the client's last operation has written beyond its live budget has to count somewhere.
            let counted = |it: &Usage| it.history.used_bytes + it.live.used_bytes.saturating_sub(it.live.budget_bytes);
            let has_room = after.live.used_bytes <= before.live.used_bytes && counted(after) <= counted(before);
            ensure!(has_room, Budgets, "a client sends nothing, and its budgets go from {before:?} to {after:?}");
            let is_displaced = after.live.used_bytes < before.live.used_bytes;
            self.events.extend(is_displaced.then_some("values displaced at no cost to their writers"));
        }
        self.usages = usages;
        Ok(())
    }

    fn usage(&self, client: ClientId) -> Option<&Usage> {
        self.usages.iter().find(|usage| usage.client.key == *client.as_bytes())
    }
}

/// What these accounts charge a client.
pub(super) fn used(accounts: &[Account], client: ClientId) -> Budget {
    let account = accounts.iter().find(|account| account.client.key == *client.as_bytes());
    let [live_bytes, history_bytes] = account.map_or([0, 0], |it| [it.live_bytes, it.history_bytes]);
    Budget { live_bytes, history_bytes }
}

impl Bounds {
    fn of(plan: &Plan, account: ClientId, changes: &Changes, log: &Log) -> Self {
        let current = changes.latest().filter(|change| change.account == Some(account));
        let values: Vec<u64> = current.filter_map(|change| Some(change.held.as_ref()?.value.len() as u64)).collect();
        let leases = changes.leases.values().filter(|lease| lease.account == Some(account)).count();
        let mut least = Budget { live_bytes: values.iter().sum(), history_bytes: 0 };
        let mut most = Budget {
            live_bytes: least.live_bytes + (values.len() + leases) as u64 * LIVE_BYTES,
            history_bytes: log
                .entries
                .iter()
                .filter(|(client, _)| changes.accounts.has_paid_for(plan, account, **client))
                .map(|(_, it)| it * ENTRY_BYTES)
                .sum(),
        };
        let expired = log.expired_revision();
        let mut uncharged_bytes = 0;
        let mut displaced_bytes = 0;
        for pair in changes.keys.values().flat_map(|changes| changes.windows(2)) {
            let put = &pair[0];
            let change = &pair[1];
            let replaced_bytes = change.replaced_bytes.unwrap_or(0) as u64;
            let (payer, paying_account) = match change.has_edition {
                true if change.is_released => (Some(OPERATORS), Some(OPERATORS)),
                true => (put.client(), put.account),
                false => (change.client(), change.account),
            };
            let Some(payer) = payer else { continue };
            if paying_account != Some(account) {
                continue;
            }
            most.history_bytes += replaced_bytes + if change.is_released { ENTRY_BYTES } else { 0 };
            let may_be_delta = change.may_shrink && change.account == Some(account) && !change.is_released;
            if change.revision > expired && !(change.has_edition && put.is_erased) && !may_be_delta {
                least.history_bytes += replaced_bytes;
                displaced_bytes += change.displacer(payer, account).map_or(0, |_| replaced_bytes);
            }
            // When a key from before the retention expires with its lease, the store charges the lease's holder only if
            // that client has an account already. It refunds the deletion in either case.
            if matches!(change.cause, Cause::Expiry { attached } if Some(attached) <= changes.retained_from) {
                uncharged_bytes += ENTRY_BYTES + replaced_bytes;
            }
        }
        least.history_bytes = least.history_bytes.saturating_sub(uncharged_bytes);
        Self { least, most, displaced_bytes: displaced_bytes.min(least.history_bytes) }
    }
}
