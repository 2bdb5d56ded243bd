//! `synod audit status`: how far the history reaches, and what each client has used of its budget.

use super::auditor::Auditor;
use crate::ceremony::names::Names;
use crate::ceremony::text::{fingerprint, label, say, size};
use crate::ceremony::{capacity, review};
use crate::failure::Failure;
use crate::{output, undo};
use serde_json::json;
use synod_governance::Registration;
use synod_governance::audit::{Account, OPERATORS};
use synod_kernel::ClientId;
use synod_kernel::descriptor::Budget;

pub(super) async fn run(auditor: &Auditor, is_json: bool) -> Result<(), Failure> {
    let standing = auditor.standing().await?;
    let mut accounts = auditor.accounts().await?;
    accounts.retain(Account::is_charged);
    let served = auditor.clients().await?;
    let last = auditor.last_undo().await?;
    let names = auditor.names().await?;
    accounts.sort_by_key(|account| std::cmp::Reverse(account.history_bytes.saturating_add(account.live_bytes)));
    let budget_of = |account: &Account| {
        let client = clients_of(account, &served).next()?;
        Some(synod_governance::audit::budget_of(&client.rights, auditor.retention))
    };
    // Displaced bytes count only as far as the live budget has no room for them.
    let counted = auditor.counted_history().await?;
    let counted_history = |it: &Account| counted.get(&ClientId::new(it.client.key)).map_or(it.history_bytes, |it| *it);
    let status = &standing.status;
    let oldest = standing.oldest_date();
    let retained = status.records.saturating_sub(status.expired);
    if is_json {
        let client = |account: &Account| {
            let Account { client, live_bytes, history_bytes } = account;
            let budget = budget_of(account);
            let sharers: Vec<_> = clients_of(account, &served).map(|client| &client.name).collect();
            let is_client = ClientId::new(client.key) != OPERATORS;
            json!({
                "name": is_client.then_some(&client.name),
                "key": hex::encode(client.key),
                "shared_by": account.is_shared().then_some(sharers),
                "live_bytes": live_bytes,
                "history_bytes": history_bytes,
                "counted_history_bytes": counted_history(account),
                "live_budget": budget.map(|budget| budget.live_bytes),
                "history_budget": budget.map(|budget| budget.history_bytes),
            })
        };
        return output::print_json(&json!({
            "retention_seconds": auditor.retention.seconds,
            "records": status.records,
            "retained_records": retained,
            "oldest_revision": status.floor,
            "oldest_time": oldest,
            "clients": accounts.iter().map(client).collect::<Vec<_>>(),
            "undo": last.as_ref().map(|last| undo::progress_json(last, &names)),
        }));
    }
    let since = oldest.map(|time| format!(", since {time}")).unwrap_or_default();
    let reach = if auditor.is_offline() { "The snapshot has all changes after" } else { "An undo can go back to" };
    let floor = status.floor.map(|floor| format!(" {reach} revision {floor}.")).unwrap_or_default();
    let retention = review::duration(auditor.retention.seconds);
    say(format_args!("Changes are retained for {retention}. Records in the log: {retained}{since}.{floor}"))?;
    let rows = accounts
        .iter()
        .map(|it| row(&Account { history_bytes: counted_history(it), ..it.clone() }, budget_of(it), &names));
    let heading = ["CLIENT", "FINGERPRINT", "LIVE", "HISTORY"].map(str::to_owned).to_vec();
    output::print(&format!("\n{}", output::table(&[heading].into_iter().chain(rows).collect::<Vec<_>>())))?;
    // Other clients see only themselves among the clients of their account.
    let sees_all = auditor.is_offline() || served.iter().any(|client| client.rights.administer);
    for account in accounts.iter().filter(|account| sees_all && account.is_shared()) {
        let clients: Vec<_> = clients_of(account, &served).map(|client| label(&client.name)).collect();
        if !clients.is_empty() {
            say(format_args!("The account {} pays for {}.", label(&account.client.name), clients.join(", ")))?;
        }
    }
    let cluster = auditor.cluster();
    let owned =
        accounts.iter().filter(|it| budget_of(it).is_some()).fold(0, |sum, it| it.live_bytes.saturating_add(sum));
    let unowned = auditor.stored_bytes().await?.saturating_sub(owned);
    // Other clients see neither the budgets nor the accounts of the others, and a snapshot takes no advice.
    let is_operator = !auditor.is_offline() && served.iter().any(|client| client.rights.administer);
    if is_operator {
        let rights = served.iter().map(|it| &it.rights);
        if let Some(warning) = capacity::overbooking(cluster.contents(), cluster.service(), rights, unowned) {
            say(format_args!("\n{warning}"))?;
        }
    }
    if let Some(last) = last {
        say(format_args!("\n{}", undo::progress_text(&last, &names)))?;
    }
    Ok(())
}

/// The clients for which an account pays now.
fn clients_of<'a>(account: &Account, served: &'a [Registration]) -> impl Iterator<Item = &'a Registration> + use<'a> {
    let id = ClientId::new(account.client.key);
    served.iter().filter(move |client| client.account_id() == id && !client.is_replica)
}

fn row(account: &Account, budget: Option<Budget>, names: &Names) -> Vec<String> {
    let Account { client, live_bytes, history_bytes } = account;
    let cell = |used: u64, most: Option<u64>| match most {
        Some(most) if used >= most => format!("{} FULL", size(used)),
        Some(most) => format!("{} {:3}%", size(used), u128::from(used) * 100 / u128::from(most)),
        None => format!("{}     ", size(used)),
    };
    let id = ClientId::new(client.key);
    let (name, keys) = if account.is_shared() {
        (label(&client.name), "(shared account)".to_owned())
    } else if id == OPERATORS {
        (names.label(id), String::new())
    } else {
        (names.label(id), fingerprint(&[client.key, client.transport_key]))
    };
    let [live, history] = [budget.map(|it| it.live_bytes), budget.map(|it| it.history_bytes)];
    vec![name, keys, cell(*live_bytes, live), cell(*history_bytes, history)]
}
