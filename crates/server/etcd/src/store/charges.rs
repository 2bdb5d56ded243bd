//! Under a retention, charges the changes of keys to the clients' budgets. History does not count for the quota.
//!
//! Under an edition, a value is charged to its writer for as long as it exists: as live bytes while it is current, and
//! then as history, whoever has replaced it. Its live bytes include the cost of its deletion, so a deletion is free for
//! its sender, and is never refused.
//!
//! Without an edition, what a change replaces is charged as history to the author of that change.

use super::Store;
use super::versions::Stored;
use crate::answer::EventKind;
use crate::error::Error;
use crate::number::LeaseId;
use crate::operation::Operation;
use crate::tables::{Author, Change};
use synod_governance::audit::{Charge, Displacement, OPERATORS};
use synod_kernel::ClientId;

/// Bytes that a put takes in the store and in the audit log under an edition, besides its value, and besides its key
/// and its user, each of which is there twice. A put that shares its request with others takes a hundred less.
pub const PUT_BYTES: usize = 270;
/// Bytes that a deletion takes in the store and in the audit log, counted as for `PUT_BYTES`. Its key is there three
/// times.
const DELETION_BYTES: usize = 240;
/// Bytes of the entry of a key in its lease, besides the key. They also cover the causes of the lease's end.
const ATTACHED_BYTES: usize = 210;
/// Bytes that a change of the old layout takes besides its key, its value and its user, roughly.
const OLD_CHANGE_BYTES: usize = 640;

fn user_bytes(change: &Change) -> usize {
    change.author.as_ref().and_then(|author| author.user.as_ref()).map_or(0, |user| user.len())
}

fn attached_bytes(put: &Change) -> usize {
    if put.kv.lease == LeaseId::NONE { 0 } else { ATTACHED_BYTES + put.kv.key.len() }
}

/// What a change of the old layout costs as history.
fn old_cost(change: &Change) -> usize {
    OLD_CHANGE_BYTES + 2 * change.kv.key.len() + change.kv.value.len() + user_bytes(change)
}

/// What a put costs under an edition once a change of this kind has replaced it. That is at most its live cost.
fn history_cost(put: &Change, replaced_by: EventKind) -> usize {
    let (key_bytes, is_deleted) = (put.kv.key.len(), replaced_by == EventKind::Delete);
    let deletion = if is_deleted { DELETION_BYTES + 3 * key_bytes + attached_bytes(put) } else { 0 };
    let cost = PUT_BYTES + 2 * (key_bytes + user_bytes(put)) + put.kv.value.len() + deletion;
    if put.link.is_some() { cost } else { cost.min(old_cost(put) + attached_bytes(put)) }
}

/// What a put costs while it is current. That is at least what it counts for the quota.
fn live_cost(put: &Change) -> i64 {
    signed(if put.link.is_some() { history_cost(put, EventKind::Delete) } else { old_cost(put) + attached_bytes(put) })
}

fn signed(bytes: usize) -> i64 {
    i64::try_from(bytes).expect("a change is bounded")
}

impl Store<'_, '_> {
    /// Charges a change that is about to be written, and what it replaces.
    pub(super) fn charge_change(&mut self, change: &mut Change, replaced: Option<&Stored>) {
        let Some(client) = change.author.as_ref().map(|author| author.client) else { return };
        if change.kind == EventKind::Put {
            self.charge(client, live_cost(change), 0);
        }
        let Some(Stored { change: put, bytes, .. }) = replaced else { return };
        self.tables.recorder().into_iter().for_each(|recorder| recorder.retain(bytes.cast_signed()));
        put.author.iter().for_each(|writer| self.charge(writer.client, -live_cost(put), 0));
        if change.link.is_some() {
            return self.charge_writer(put, change, signed(history_cost(put, change.kind)));
        }
        let charged = old_cost(put) + if change.kind == EventKind::Delete { old_cost(change) } else { 0 };
        change.author.iter_mut().for_each(|it| it.charged = u32::try_from(charged).expect("a change is bounded"));
        self.charge(client, 0, signed(charged));
    }

    /// Refunds the history of a change that is swept, and of the put that it has replaced.
    pub(super) fn refund_change(&mut self, change: &Change, put: impl FnOnce() -> Option<Change>) {
        match (&change.author, change.link) {
            (None, _) => {}
            (Some(author), None) => self.charge(author.client, 0, -i64::from(author.charged)),
            (Some(_), Some(_)) => {
                put().iter().for_each(|put| self.charge_writer(put, change, -signed(history_cost(put, change.kind))));
            }
        }
    }

    /// Refunds the value of a put that is erased, and that a change of the new layout has replaced.
    pub(super) fn refund_value(&mut self, put: &Change, replaced_by: &Change) {
        self.charge_writer(put, replaced_by, -signed(put.kv.value.len()));
    }

    /// Charges the writer of a put for history, which a change of the new layout has made of that put.
    fn charge_writer(&mut self, put: &Change, replaced_by: &Change, bytes: i64) {
        let Some((writer, author)) = put.recorded_author().zip(replaced_by.recorded_author()) else { return };
        let (writer, Author { client, record, cause, .. }) = (writer.client, author);
        let causes = cause.lease_end().into_iter().flat_map(|end| end.clients()).chain([*client]);
        match causes.filter(|_| writer != OPERATORS).find(|by| *by != writer) {
            Some(by) => {
                let displacement = Displacement { writer, by, record: *record, bytes };
                self.tables.recorder().into_iter().for_each(|recorder| recorder.displace(displacement));
            }
            None => self.charge(writer, 0, bytes),
        }
    }

    pub(super) fn charge(&mut self, client: ClientId, live_bytes: i64, history_bytes: i64) {
        self.tables.recorder().into_iter().for_each(|it| it.charge(client, Charge { live_bytes, history_bytes }));
    }

    /// Does something whose bytes, if `is_history`, do not count for the quota under a retention.
    pub(super) fn retaining<T>(&mut self, is_history: bool, work: impl FnOnce(&mut Self) -> T) {
        let before = self.tables.totals.bytes.cast_signed();
        work(self);
        let added = self.tables.totals.bytes.cast_signed() - before;
        self.tables.recorder().filter(|_| is_history).into_iter().for_each(|recorder| recorder.retain(added));
    }

    /// Checks the budget of history for an operation that would add to it. Each put checks the budgets itself. A
    /// compaction is never refused, because each one needs a revision of its own.
    pub(super) fn check_budget(&self, operation: &Operation) -> Result<(), Error> {
        use Operation::{Auth, DeleteRange, LeaseRevoke, Txn};
        match operation {
            _ if operation.is_read_only() => Ok(()),
            Auth(_) => self.check_history(),
            DeleteRange(_) | Txn(_) | LeaseRevoke { .. } => self.check_deletion(),
            _ => Ok(()),
        }
    }

    /// Whether the client may delete keys and end leases.
    pub(super) fn check_deletion(&self) -> Result<(), Error> {
        if self.edition().is_some() { Ok(()) } else { self.check_history() }
    }

    fn check_history(&self) -> Result<(), Error> {
        if self.tables.space().recorder().is_none_or(|it| it.may_change()) { Ok(()) } else { Err(Error::NoSpace) }
    }

    /// The bytes that count for the quota.
    pub(super) fn used_bytes(&self) -> u64 {
        self.tables.totals.bytes.saturating_sub(self.tables.space().recorder().map_or(0, |it| it.retained_bytes()))
    }
}
