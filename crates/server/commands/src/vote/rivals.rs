//! Which actions decide the same matter in different ways, so that the later one undoes the earlier one.

use bytes::Bytes;
use synod_etcd::{AlarmKind, AlarmRequest, AuthRequest, Operation, Request};
use synod_governance::Action;
use synod_kernel::ClientId;

/// Something that an action overwrites.
#[derive(PartialEq, Eq)]
enum Matter {
    LiveBudget(ClientId),
    HistoryBudget(ClientId),
    Logins,
    Password(String),
    Alarm(AlarmKind),
}

pub(super) fn are_rivals([one, other]: [&Action; 2]) -> bool {
    let others = matters(other);
    one != other && matters(one).iter().any(|matter| others.contains(matter))
}

/// Whether an action raises or disarms an alarm.
pub(crate) fn is_about_alarms(action: &Action) -> bool {
    matters(action).iter().any(|matter| matches!(matter, Matter::Alarm(_)))
}

fn matters(action: &Action) -> Vec<Matter> {
    match action {
        // A grant replaces all rights, and the budgets are among them.
        Action::Grant { client, .. } => vec![Matter::LiveBudget(*client), Matter::HistoryBudget(*client)],
        Action::Budget { client, change } => {
            let live = change.live_bytes.map(|_| Matter::LiveBudget(*client));
            let history = change.history_bytes.map(|_| Matter::HistoryBudget(*client));
            live.into_iter().chain(history).collect()
        }
        Action::Execute { operations } => operations.iter().filter_map(matter_of_store).collect(),
        // No other proposal decides these matters otherwise. A suspension takes no vote, and withdraws its own rivals.
        Action::Register { .. } | Action::Revoke { .. } | Action::Resume { .. } | Action::Renew { .. } => Vec::new(),
    }
}

fn matter_of_store(operation: &Bytes) -> Option<Matter> {
    match Request::parse(operation).ok()?.operation {
        Operation::Auth(AuthRequest::Enable | AuthRequest::Disable) => Some(Matter::Logins),
        Operation::Auth(AuthRequest::UserChangePassword { name, .. }) => Some(Matter::Password(name)),
        Operation::Alarm(AlarmRequest::Raise(alarm) | AlarmRequest::Disarm(alarm)) => Some(Matter::Alarm(alarm.kind)),
        _ => None,
    }
}

#[cfg(test)]
mod tests;
