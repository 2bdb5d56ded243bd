//! Says what the quota and the budgets of a cluster allow, and how much disk they need.

use super::review::{duration, exact};
use super::text::{label, size};
use crate::reporting::note_warning;
use synod_governance::audit::budget_of;
use synod_kernel::descriptor::{Budget, Descriptor, Draft, Retention, Rights, ServiceName};
use synod_node::disk_plan;
use synod_stores::name::StoreName;

/// The value for which a rate of puts is given, in bytes.
const VALUE_BYTES: u64 = 256;
/// The history that a put of a short key is charged besides its value, roughly: under an edition, and without one.
const CHANGE_BYTES: u64 = synod_etcd::PUT_BYTES as u64 + 30;
const OLD_CHANGE_BYTES: u64 = 1000;
/// Clients with budgets of their own whose rates are listed, at most.
const LISTED_MAX: usize = 10;

/// What a review says of the limits of a draft: the rates that its budgets allow, and the disk that a replica needs.
pub(crate) fn describe(Draft { descriptor, service }: &Draft) -> String {
    let quota_bytes = StoreName::parse(service.as_ref()).and_then(StoreName::quota).map(|quota| quota.bytes());
    let Some(retention) = descriptor.retention() else {
        let sentence = |quota| format!("Each replica needs up to {} of disk.\n", disk(descriptor, quota, 0));
        return quota_bytes.map(sentence).unwrap_or_default();
    };
    let mut text =
        format!("The usual budget of history lets a client {}.\n", rate(retention.budget, retention, descriptor));
    let writers = || descriptor.grants().iter().filter(|grant| !grant.rights.write.is_empty());
    for (client, budget) in writers().filter_map(|it| Some((&it.client, it.rights.budget?))).take(LISTED_MAX) {
        text += &format!("The budget of {} lets it {}.\n", label(&client.name), rate(budget, retention, descriptor));
    }
    let budgets = || writers().map(|grant| budget_of(&grant.rights, retention));
    let sum = |part: fn(Budget) -> u64| budgets().map(part).fold(0, u64::saturating_add);
    let needed = disk(descriptor, quota_bytes.unwrap_or(0), sum(|it| it.history_bytes));
    let further = size(disk_plan::growth_bytes(0, retention.budget.history_bytes));
    let count = writers().count();
    text += &match count {
        0 => format!(
            "Each replica needs up to {needed} of disk, and {further} more for each client that writes, whether it is \
             registered already or later.\n"
        ),
        _ => format!(
            "With {count} {}, each replica needs up to {needed} of disk. A further client with the usual budget adds \
             {further}.\n",
            if count == 1 { "client that writes" } else { "clients that write" }
        ),
    };
    if quota_bytes.is_none() {
        text += "The service has no quota, so its state needs further disk without a limit.\n";
    }
    let rights = descriptor.grants().iter().map(|grant| &grant.rights);
    if let Some(warning) = overbooking(descriptor, service.as_ref(), rights, 0) {
        note_warning(&warning);
        text += &format!("{warning}\n");
    }
    text
}

/// The disk for the log, for a store and for its history, in whole gibibytes.
fn disk(descriptor: &Descriptor, store_bytes: u64, history_bytes: u64) -> String {
    let bytes = disk_plan::growth_bytes(store_bytes, history_bytes).saturating_add(disk_plan::log_bytes(descriptor));
    format!("{}GiB", bytes.div_ceil(1 << 30))
}

/// What a budget of history allows for good, as a phrase that begins with a verb.
pub(crate) fn rate(budget: Budget, retention: Retention, descriptor: &Descriptor) -> String {
    let change_bytes = if descriptor.edition().is_some() { CHANGE_BYTES } else { OLD_CHANGE_BYTES };
    let puts = u128::from(budget.history_bytes / (VALUE_BYTES + change_bytes));
    let within = |(seconds, unit): (u128, &'static str)| (puts * seconds / u128::from(retention.seconds), unit);
    let rates = [(1, "a second"), (60, "a minute"), (3600, "an hour"), (24 * 3600, "a day")].map(within);
    let (count, unit) = rates.into_iter().find(|(count, _)| *count >= 10).unwrap_or(rates[3]);
    let bytes = exact(budget.history_bytes);
    let time = duration(retention);
    format!("write {bytes} in {time}, which is about {count} puts of {VALUE_BYTES} bytes {unit}")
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
    let budgets = rights.filter(|it| !it.write.is_empty()).map(|it| it.budget.unwrap_or(retention.budget).live_bytes);
    let sum = budgets.fold(0, u64::saturating_add);
    let others = if unowned > 0 { format!(" and {} of other keys", size(unowned)) } else { String::new() };
    let sentence = format!(
        "The clients' live budgets of {}{others} exceed the quota of {quota}. So some clients can fill the store for \
         the others. Lower a budget with `synod client budget`, or raise the quota.",
        size(sum)
    );
    (sum.saturating_add(unowned) > quota.bytes()).then_some(sentence)
}
