//! Without the edition, what a change replaces is charged as history to the author of that change.

use crate::answer::EventKind;
use crate::store::Store;
use crate::store::charges::{attached_bytes, signed, user_bytes};
use crate::tables::Change;

/// Bytes that a change takes besides its key, its value and its user, roughly.
const CHANGE_BYTES: usize = 640;

/// What a change of the legacy layout costs as history.
fn history_cost(change: &Change) -> usize {
    CHANGE_BYTES + 2 * change.kv.key.len() + change.kv.value.len() + user_bytes(change)
}

/// What a put of the legacy layout costs while it is current.
pub(in crate::store) fn live_cost(put: &Change) -> usize {
    history_cost(put) + attached_bytes(put)
}

impl Store<'_, '_> {
    /// Charges the author of a change for the put that it replaces, and for a deletion itself. The change notes the
    /// amount for its refund.
    pub(in crate::store) fn charge_replacer(&mut self, change: &mut Change, replaced: &Change) {
        let mut cost = history_cost(replaced);
        if change.kind == EventKind::Delete {
            cost += history_cost(change);
        }
        let Some(author) = &mut change.author else { return };
        author.charged = u32::try_from(cost).expect("a change is bounded");
        self.charge_history(author.client, signed(cost));
    }

    /// Refunds what the author of a change was charged.
    pub(in crate::store) fn refund_replacer(&mut self, change: &Change) {
        if let Some(author) = &change.author {
            self.charge_history(author.client, -i64::from(author.charged));
        }
    }
}
