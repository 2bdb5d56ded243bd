//! Collects the allowances that peers have used up, from the protocol and from the handover connections.

use std::collections::BTreeMap;
use std::sync::{Mutex, PoisonError};
use std::time::Instant;
use synod_kernel::ReplicaId;
use synod_kernel::allowance::{Rationed, UsedUp};
use synod_state::local::{MAX_USED_UP, UsedUpAllowances};

/// What the threads of a replica have last said of its peers' allowances.
#[derive(Debug, Default)]
pub(crate) struct Allowances {
    of_protocol: Mutex<Vec<UsedUp>>,
    /// Until when a question of each member waits on a handover connection.
    of_handover: Mutex<BTreeMap<ReplicaId, Instant>>,
}

impl Allowances {
    /// These are all allowances that are used up in the protocol.
    pub(crate) fn set_protocol(&self, used_up: Vec<UsedUp>) {
        *self.of_protocol.lock().unwrap_or_else(PoisonError::into_inner) = used_up;
    }

    /// A question of this member waits on a handover connection.
    pub(crate) fn note_handover(&self, peer: ReplicaId, until: Instant) {
        self.of_handover.lock().unwrap_or_else(PoisonError::into_inner).insert(peer, until);
    }

    /// What is used up at `now`. If that is too much for one answer, it has the longest waits.
    pub(crate) fn used_up(&self, now: Instant) -> UsedUpAllowances {
        let mut allowances = self.of_protocol.lock().unwrap_or_else(PoisonError::into_inner).clone();
        for (peer, until) in self.of_handover.lock().unwrap_or_else(PoisonError::into_inner).iter() {
            allowances.extend(UsedUp::after(*peer, Rationed::Handover, until.saturating_duration_since(now)));
        }
        allowances.sort_by_key(|it| std::cmp::Reverse(it.wait_seconds));
        allowances.truncate(MAX_USED_UP);
        UsedUpAllowances { allowances }
    }
}

#[cfg(test)]
mod tests;
