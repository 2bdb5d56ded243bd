//! Which actions decide the same matter in different ways, so that the later one undoes the earlier one.

use synod_etcd::{AlarmRequest, Operation, Request};
use synod_governance::Action;

pub(super) fn are_rivals([one, other]: [&Action; 2]) -> bool {
    one.is_rival_of(other, &synod_etcd::setting_of)
}

/// Whether an action raises or disarms an alarm.
pub(crate) fn is_about_alarms(action: &Action) -> bool {
    let Action::Execute { operations } = action else { return false };
    let mut requests = operations.iter().filter_map(|operation| Request::parse(operation).ok());
    requests.any(|it| matches!(it.operation, Operation::Alarm(AlarmRequest::Raise(_) | AlarmRequest::Disarm(_))))
}

#[cfg(test)]
mod tests;
