//! Under a retention, charges the changes of keys to the clients' budgets. History does not count for the quota.
//!
//! A value is charged to its writer for as long as it exists: as live bytes while it is current, and then as history,
//! whoever has replaced it. Its live bytes include the cost of its deletion, so a deletion is free for its sender, and
//! is never refused.

use super::versions::Stored;
use super::{Store, legacy};
use crate::answer::EventKind;
use crate::error::Error;
use crate::number::LeaseId;
use crate::operation::Operation;
use crate::tables::{Author, Change, Layout};
use synod_governance::audit::{Charge, Displacement, OPERATORS};
use synod_kernel::ClientId;
use synod_kernel::rulebook::Charging;

/// Bytes that a put takes in the store and in the audit log, besides its value, and besides its key and its user, each
/// of which is there twice. A put that shares its request with others takes a hundred less.
pub const PUT_BYTES: usize = 270;
/// Bytes that a deletion takes in the store and in the audit log, counted as for `PUT_BYTES`. Its key is there three
/// times.
const DELETION_BYTES: usize = 240;
/// Bytes of the entry of a key in its lease, besides the key. They also cover the causes of the lease's end.
const ATTACHED_BYTES: usize = 210;

pub(super) fn user_bytes(change: &Change) -> usize {
    change.author.as_ref().and_then(|author| author.user.as_ref()).map_or(0, |user| user.len())
}

pub(super) fn attached_bytes(put: &Change) -> usize {
    if put.kv.lease == LeaseId::NONE { 0 } else { ATTACHED_BYTES + put.kv.key.len() }
}

/// What a put costs once a change of this kind has replaced it. That is at most its live cost, so nobody can bring its
/// writer closer to a refusal by replacing it.
fn history_cost(put: &Change, replaced_by: EventKind) -> i64 {
    let key_bytes = put.kv.key.len();
    let mut cost = PUT_BYTES + 2 * (key_bytes + user_bytes(put)) + put.kv.value.len();
    if replaced_by == EventKind::Delete {
        cost += DELETION_BYTES + 3 * key_bytes + attached_bytes(put);
    }
    match put.layout {
        Layout::Linked(_) => signed(cost),
        Layout::Legacy => signed(cost.min(legacy::charges::live_cost(put))),
    }
}

/// What a put costs while it is current. That is at least what it counts for the quota.
fn live_cost(put: &Change) -> i64 {
    match put.layout {
        Layout::Linked(_) => history_cost(put, EventKind::Delete),
        Layout::Legacy => signed(legacy::charges::live_cost(put)),
    }
}

pub(super) fn signed(bytes: usize) -> i64 {
    i64::try_from(bytes).expect("a change is bounded")
}

/// A client other than `writer` that has brought a change about, if there is one.
fn other_cause(change: &Author, writer: ClientId) -> Option<ClientId> {
    let behind_lease = change.cause.lease_end().into_iter().flat_map(|end| end.clients());
    behind_lease.chain([change.client]).find(|client| *client != writer)
}

impl Store<'_, '_> {
    /// Charges a change that is about to be written, and what it replaces.
    pub(super) fn charge_change(&mut self, change: &mut Change, replaced: Option<&Stored>) {
        // Without a retention a change has no author, and there are no budgets.
        let Some(client) = change.client() else { return };
        if change.kind == EventKind::Put {
            self.charge_live(client, live_cost(change));
        }
        let Some(Stored { change: put, bytes, .. }) = replaced else { return };

        // The replaced put becomes history: it leaves the quota, and the live bytes of its writer.
        self.tables.retain(bytes.cast_signed());
        if let Some(writer) = put.client() {
            self.charge_live(writer, -live_cost(put));
        }
        match self.rules.charging {
            Charging::Writer => self.charge_writer(put, change, history_cost(put, change.kind)),
            Charging::Legacy => self.charge_replacer(change, put),
        }
    }

    /// Refunds the history of a change that is swept. `replaced` reads the put that it has replaced.
    pub(super) fn refund_change(&mut self, change: &Change, replaced: impl FnOnce() -> Option<Change>) {
        // A change from before the retention has charged nobody.
        if change.author.is_none() {
            return;
        }
        match change.layout {
            Layout::Linked(_) => {
                if let Some(put) = replaced() {
                    self.charge_writer(&put, change, -history_cost(&put, change.kind));
                }
            }
            Layout::Legacy => self.refund_replacer(change),
        }
    }

    /// Refunds the value of a put that is erased.
    pub(super) fn refund_value(&mut self, put: &Change, replaced_by: &Change) {
        self.charge_writer(put, replaced_by, -signed(put.kv.value.len()));
    }

    /// Charges the writer of a put for the history that a later change has made of that put.
    fn charge_writer(&mut self, put: &Change, replaced_by: &Change, bytes: i64) {
        // A put from before the retention was never charged.
        let Some(writer) = put.recorded_author().map(|author| author.client) else { return };
        let Some(replacer) = replaced_by.recorded_author() else { return };
        // What others have caused is counted apart, so that an undo can release it. The operators have no budget.
        if writer != OPERATORS
            && let Some(by) = other_cause(replacer, writer)
        {
            if let Some(recorder) = self.tables.recorder() {
                recorder.displace(Displacement { writer, by, record: replacer.record, bytes });
            }
        } else {
            self.charge_history(writer, bytes);
        }
    }

    pub(super) fn charge_live(&mut self, client: ClientId, live_bytes: i64) {
        if let Some(recorder) = self.tables.recorder() {
            recorder.charge(client, Charge { live_bytes, history_bytes: 0 });
        }
    }

    pub(super) fn charge_history(&mut self, client: ClientId, history_bytes: i64) {
        if let Some(recorder) = self.tables.recorder() {
            recorder.charge(client, Charge { live_bytes: 0, history_bytes });
        }
    }

    /// Adds or removes entries that are only history, so that they do not count for the quota under a retention.
    pub(super) fn as_history(&mut self, write: impl FnOnce(&mut Self)) {
        let before = self.tables.totals.bytes.cast_signed();
        write(self);
        let added = self.tables.totals.bytes.cast_signed() - before;
        self.tables.retain(added);
    }

    /// Checks the budget of history for an operation that would add to it. Each put checks the budgets itself. A
    /// compaction is never refused, because each one needs a revision of its own.
    pub(super) fn check_budget(&self, operation: &Operation) -> Result<(), Error> {
        use Operation::{Auth, DeleteRange, Encryption, LeaseRevoke, Txn};
        match operation {
            _ if operation.is_read_only() => Ok(()),
            Auth(_) | Encryption(_) => self.check_history(),
            DeleteRange(_) | Txn(_) | LeaseRevoke { .. } => self.check_deletion(),
            _ => Ok(()),
        }
    }

    /// Whether the client may delete keys and end leases.
    pub(super) fn check_deletion(&self) -> Result<(), Error> {
        match self.rules.charging {
            Charging::Writer => Ok(()),
            Charging::Legacy => self.check_history(),
        }
    }

    fn check_history(&self) -> Result<(), Error> {
        if self.tables.space().recorder().is_none_or(|it| it.may_change()) { Ok(()) } else { Err(Error::NoSpace) }
    }

    /// The bytes that count for the quota.
    pub(super) fn used_bytes(&self) -> u64 {
        self.tables.totals.bytes.saturating_sub(self.tables.space().recorder().map_or(0, |it| it.retained_bytes()))
    }
}
