//! Says what the quota and the budgets of a cluster allow, and how much disk they need.

use super::review::{duration, exact};
use super::text::{label, size};
use crate::reporting::note_warning;
use std::collections::BTreeSet;
use synod_etcd::UpdateShape;
use synod_governance::audit::budget_of;
use synod_kernel::Rulebook;
use synod_kernel::descriptor::{Budget, Descriptor, Draft, Retention, Rights, ServiceName};
use synod_kernel::rulebook::Services;
use synod_node::disk_plan;
use synod_stores::name::{Store, StoreName};

/// The puts for which a rate is given: one that writes a new value, and one that changes a part of a value. Their keys
/// have the default of `--key-size`.
const PUT: UpdateShape = UpdateShape { key_bytes: 40, value_bytes: 256, changed_bytes: 256 };
const UPDATE: UpdateShape = UpdateShape { key_bytes: 40, value_bytes: 2 << 10, changed_bytes: 20 };
/// Clients with budgets of their own whose rates are listed, at most.
const LISTED_MAX: usize = 10;

/// What a review says of the limits of a draft: the rates that its budgets allow, and the disk that a replica needs.
pub(crate) fn describe(draft: &Draft) -> String {
    let Draft { descriptor, service } = draft;
    let needed = disk_bytes(draft, descriptor.grants().iter().map(|grant| &grant.rights))
        .map(|bytes| format!("{}GiB", bytes.div_ceil(1 << 30)));
    let Some((retention, needed)) = descriptor.retention().zip(needed.as_ref()) else {
        return needed.map(|needed| format!("Each replica needs up to {needed} of disk.\n")).unwrap_or_default();
    };
    let mut text =
        format!("The usual budget of history lets a client {}.\n", rate(retention.budget, retention, descriptor));
    let writers = || writing_accounts(descriptor.grants(), |grant| &grant.rights);
    for (grant, budget) in writers().filter_map(|it| Some((it, it.rights.budget?))).take(LISTED_MAX) {
        let owner = match &grant.rights.account {
            Some(account) => format!("the account {}", label(account)),
            None => label(&grant.client.name),
        };
        text += &format!("The budget of {owner} lets it {}.\n", rate(budget, retention, descriptor));
    }
    let further = size(disk_plan::growth_bytes(0, retention.budget.history_bytes));
    let count = descriptor.grants().iter().filter(|grant| !grant.rights.write.is_empty()).count();
    text += &match count {
        0 => format!(
            "Each replica needs up to {needed} of disk, and {further} more for each client that writes, whether it is \
             registered already or later.\n"
        ),
        _ => format!(
            "With {count} {}, each replica needs up to {needed} of disk. A further client with a usual budget of \
             its own adds {further}.\n",
            if count == 1 { "client that writes" } else { "clients that write" }
        ),
    };
    if quota_bytes(draft).is_none() {
        let is_bounded =
            Store::of_service(service.as_ref()).is_none() && Rulebook::of(descriptor).services == Services::Checked;
        text += match is_bounded {
            true => {
                "The state needs further disk. A service on the library bounds it by its own quota, usually 2GiB.\n"
            }
            false => "The service has no quota, so its state needs further disk without a limit.\n",
        };
    }
    let rights = descriptor.grants().iter().map(|grant| &grant.rights);
    if let Some(warning) = overbooking(descriptor, service.as_ref(), rights, 0) {
        note_warning(&warning);
        text += &format!("{warning}\n");
    }
    text
}

/// The clients that may write, but only the first of those that share an account.
pub(super) fn writing_accounts<'a, T: 'a>(
    clients: impl IntoIterator<Item = &'a T>,
    rights_of: fn(&T) -> &Rights,
) -> impl Iterator<Item = &'a T> {
    let mut accounts = BTreeSet::new();
    clients.into_iter().filter(move |client| {
        let Rights { write, account, .. } = rights_of(client);
        !write.is_empty() && account.as_ref().is_none_or(|account| accounts.insert(account))
    })
}

fn quota_bytes(draft: &Draft) -> Option<u64> {
    StoreName::parse(draft.service.as_ref()).and_then(StoreName::quota).map(|quota| quota.bytes())
}

/// The disk for the log, the store, and the history of clients with these rights. None without quota and retention.
pub(crate) fn disk_bytes<'a>(draft: &Draft, rights: impl Iterator<Item = &'a Rights>) -> Option<u64> {
    disk_bytes_under(draft, draft.descriptor.retention(), rights)
}

/// The same if the draft had this retention. Every figure for the whole disk of a replica comes from here.
pub(super) fn disk_bytes_under<'a>(
    draft: &Draft,
    retention: Option<Retention>,
    rights: impl Iterator<Item = &'a Rights>,
) -> Option<u64> {
    let descriptor = &draft.descriptor;
    let history_bytes = retention.map(|retention| {
        let budgets = writing_accounts(rights, |it| it).map(|rights| budget_of(rights, retention).history_bytes);
        budgets.fold(0, u64::saturating_add)
    });
    let store_bytes = quota_bytes(draft);
    store_bytes.or(history_bytes)?;
    let growth = disk_plan::growth_bytes(store_bytes.unwrap_or(0), history_bytes.unwrap_or(0));
    Some(growth.saturating_add(disk_plan::log_bytes(descriptor)))
}

/// What a budget of history allows for good, as a phrase that begins with a verb.
pub(crate) fn rate(budget: Budget, retention: Retention, descriptor: &Descriptor) -> String {
    let rate_of = |shape: UpdateShape| {
        let puts = u128::from(budget.history_bytes / shape.history_bytes(Rulebook::of(descriptor)));
        let within = |(seconds, unit): (u128, &'static str)| (puts * seconds / u128::from(retention.seconds), unit);
        let rates = [(1, "a second"), (60, "a minute"), (3600, "an hour"), (24 * 3600, "a day")].map(within);
        rates.into_iter().find(|(count, _)| *count >= 10).unwrap_or(rates[3])
    };
    let (puts, puts_unit) = rate_of(PUT);
    let (updates, updates_unit) = rate_of(UPDATE);
    format!(
        "write {} in {}, which is about {puts} puts of {} bytes {puts_unit}, or {updates} updates of {} bytes in {} \
         {updates_unit}",
        exact(budget.history_bytes),
        duration(retention.seconds),
        PUT.value_bytes,
        UPDATE.changed_bytes,
        size(UPDATE.value_bytes as u64)
    )
}

/// Warns if the clients with these rights can fill the store together, which has `unowned` bytes that count for
/// none of their budgets.
pub(crate) fn overbooking<'a>(
    descriptor: &Descriptor,
    service: Option<&ServiceName>,
    rights: impl Iterator<Item = &'a Rights>,
    unowned: u64,
) -> Option<String> {
    let retention = descriptor.retention()?;
    let quota = StoreName::parse(service)?.quota()?;
    let budgets = writing_accounts(rights, |it| it).map(|it| it.budget.unwrap_or(retention.budget).live_bytes);
    let sum = budgets.fold(0, u64::saturating_add);
    let others = if unowned > 0 { format!(" and {} of other keys", size(unowned)) } else { String::new() };
    let sentence = format!(
        "The clients' live budgets of {}{others} exceed the quota of {quota}. So some clients can fill the store for \
         the others. Lower a budget with `synod client budget`, or raise the quota.",
        size(sum)
    );
    (sum.saturating_add(unowned) > quota.bytes()).then_some(sentence)
}
