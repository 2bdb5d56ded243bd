//! What changes of the legacy layouts cost. Without an edition, what a change replaces is charged as history to the
//! author of that change.

use crate::answer::EventKind;
use crate::store::Store;
use crate::store::charges::{attached_bytes, signed, user_bytes};
use crate::tables::{Change, LegacyLayout};
use synod_kernel::rulebook::{Charging, Rulebook};

/// Bytes that a put of the edition 2027 takes besides its key, its value and its user.
const PUT_BYTES: usize = 270;
/// Bytes that a change without a link takes besides these, roughly.
const CHANGE_BYTES: usize = 640;
/// Bytes that the record of a put takes without an edition, roughly.
const RECORD_BYTES: usize = 330;

/// What a put costs under these rules besides its key and its value, roughly.
pub(in crate::store) fn overhead(rules: Rulebook) -> usize {
    match rules.charging {
        Charging::Writer => PUT_BYTES,
        Charging::Legacy => CHANGE_BYTES + RECORD_BYTES,
    }
}

/// What a change without a link costs its replacer as history.
fn history_cost(change: &Change) -> usize {
    CHANGE_BYTES + 2 * change.kv.key.len() + change.kv.value.charged_bytes() + user_bytes(change)
}

/// What a put costs while it is current. `content` is what it would cost besides its overhead if it were deleted.
pub(in crate::store) fn live_cost(put: &Change, layout: LegacyLayout, content: usize) -> usize {
    match layout {
        LegacyLayout::Linked(_) => PUT_BYTES + content,
        LegacyLayout::Unlinked => history_cost(put) + attached_bytes(put),
    }
}

/// What a put costs its writer once it is replaced under an edition, if `content` is that cost without the overhead.
pub(in crate::store) fn writers_cost(put: &Change, layout: LegacyLayout, content: usize) -> usize {
    (PUT_BYTES + content).min(live_cost(put, layout, content))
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
        self.charge_history(self.party_of(author).account, signed(cost));
    }

    /// Refunds what the author of a change was charged.
    pub(in crate::store) fn refund_replacer(&mut self, change: &Change) {
        if let Some(author) = &change.author {
            self.charge_history(self.party_of(author).account, -i64::from(author.charged));
        }
    }
}
