//! Under a retention, charges the changes of keys to the clients' budgets. History does not count for the quota.
//!
//! A value is charged to its writer's account for as long as it exists: as live bytes while it is current, and then as
//! history, whoever has replaced it. Its live bytes include the cost of its deletion, so a deletion is free for its
//! sender, and is never refused.

use super::deltas::whole_share;
use super::versions::Stored;
use super::{Store, legacy};
use crate::answer::EventKind;
use crate::delta::MAX_DELTA_BYTES;
use crate::error::Error;
use crate::number::LeaseId;
use crate::operation::Operation;
use crate::tables::{Cause, Change, Layout, LegacyLayout, Party};
use synod_governance::audit::{Charge, Displacement, OPERATORS};
use synod_kernel::ClientId;
use synod_kernel::rulebook::{Charging, ReplacedValues, Rulebook};

/// Bytes that a put takes in the store and in the audit log, besides its value, and besides its key and its user, each
/// of which is there twice.
const PUT_BYTES: usize = 140;
/// Bytes of the header of a record, which all puts of a request share.
const RECORD_BYTES: usize = 100;
/// Bytes that a current put counts for the quota and for its live budget, besides those that it costs as history.
const CURRENT_BYTES: usize = 30;
/// Bytes that a deletion takes in the store and in the audit log, with a record of its own. Its key is there three
/// times.
const DELETION_BYTES: usize = 240;
/// Bytes of the entry of a key in its lease, besides the key. They also cover the causes of the lease's end.
const ATTACHED_BYTES: usize = 210;
/// Bytes of a delta for one changed stretch of a value, besides that stretch.
const DELTA_BYTES: usize = 16;

/// The sizes of a put that a client repeats, from which its history follows.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct UpdateShape {
    /// The length of the key.
    pub key_bytes: usize,
    /// The length of the value.
    pub value_bytes: usize,
    /// How many bytes of the value each put changes, in one stretch.
    pub changed_bytes: usize,
}

impl UpdateShape {
    /// The history that such a put costs on average under these rules, if it has a request of its own.
    pub fn history_bytes(self, rules: Rulebook) -> u64 {
        let Self { key_bytes, value_bytes, changed_bytes } = self;
        let whole = value_bytes as u64;
        let (overhead, value) = match rules.replaced_values {
            ReplacedValues::Deltas => {
                let delta = changed_bytes.saturating_add(DELTA_BYTES);
                let is_delta = delta <= (value_bytes / 2).min(MAX_DELTA_BYTES);
                let stored = if is_delta { delta as u64 } else { whole };
                let (wholes, puts) = whole_share(value_bytes);
                (PUT_BYTES + RECORD_BYTES, ((puts - wholes) * stored + wholes * whole).div_ceil(puts))
            }
            ReplacedValues::Legacy => (legacy::charges::overhead(rules), whole),
        };
        (overhead + 2 * key_bytes) as u64 + value
    }
}

pub(super) fn user_bytes(change: &Change) -> usize {
    change.author.as_ref().and_then(|author| author.user.as_ref()).map_or(0, |user| user.len())
}

pub(super) fn attached_bytes(put: &Change) -> usize {
    if put.kv.lease == LeaseId::NONE { 0 } else { ATTACHED_BYTES + put.kv.key.len() }
}

/// What a put costs besides its overhead, once a change of this kind has replaced it.
fn content_bytes(put: &Change, replaced_by: EventKind) -> usize {
    let key_bytes = put.kv.key.len();
    let mut bytes = 2 * (key_bytes + user_bytes(put)) + put.kv.value.charged_bytes();
    if replaced_by == EventKind::Delete {
        bytes += DELETION_BYTES + 3 * key_bytes + attached_bytes(put);
    }
    bytes
}

/// What a put costs once a change of this kind has replaced it. That is at most its live cost, so nobody can bring its
/// writer closer to a refusal by replacing it.
fn history_cost(put: &Change, replaced_by: EventKind) -> i64 {
    let content = content_bytes(put, replaced_by);
    signed(match put.layout {
        Layout::Compact(_) if put.author.as_ref().is_some_and(|it| it.is_first_put) => {
            PUT_BYTES + RECORD_BYTES + content
        }
        Layout::Compact(_) => PUT_BYTES + content,
        Layout::Legacy(layout) => legacy::charges::writers_cost(put, layout, content),
    })
}

/// What a put costs while it is current. That is at least what it counts for the quota.
fn live_cost(put: &Change) -> i64 {
    let content = content_bytes(put, EventKind::Delete);
    signed(match put.layout {
        Layout::Compact(_) => CURRENT_BYTES + PUT_BYTES + RECORD_BYTES + content,
        Layout::Legacy(layout) => legacy::charges::live_cost(put, layout, content),
    })
}

pub(super) fn signed(bytes: usize) -> i64 {
    i64::try_from(bytes).expect("a change is bounded")
}

/// The client that has displaced a value of `writer` by a change with this cause, if one has.
fn displacer(writer: Party, replacer: Party, cause: Cause) -> Option<ClientId> {
    let mut behind_lease = cause.lease_end().into_iter().flat_map(|end| end.clients());
    let of_other_account = (replacer.account != writer.account).then_some(replacer.client);
    behind_lease.find(|client| *client != writer.client).or(of_other_account)
}

impl Store<'_, '_> {
    /// Refunds the live bytes of a put that is about to be replaced.
    pub(super) fn refund_live(&mut self, put: &Change) {
        if let Some(author) = &put.author {
            self.charge_live(self.party_of(author).account, -live_cost(put));
        }
    }

    /// Charges a change that is about to be written, and what it replaces, as that is stored from now on.
    pub(super) fn charge_change(&mut self, change: &mut Change, replaced: Option<&Stored>) {
        // Without a retention a change has no author, and there are no budgets.
        let Some(author) = &change.author else { return };
        if change.kind == EventKind::Put {
            self.charge_live(self.party_of(author).account, live_cost(change));
        }
        let Some(Stored { change: put, bytes, .. }) = replaced else { return };

        // The replaced put becomes history, and leaves the quota.
        self.tables.retain(bytes.cast_signed());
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
            Layout::Compact(_) | Layout::Legacy(LegacyLayout::Linked(_)) => {
                if let Some(put) = replaced() {
                    self.charge_writer(&put, change, -history_cost(&put, change.kind));
                }
            }
            Layout::Legacy(LegacyLayout::Unlinked) => self.refund_replacer(change),
        }
    }

    /// Refunds the value of a put that is erased or released.
    pub(super) fn refund_value(&mut self, put: &Change, replaced_by: &Change) {
        self.charge_writer(put, replaced_by, -signed(put.kv.value.charged_bytes()));
    }

    /// Charges the writer of a put for the history that a later change has made of that put.
    fn charge_writer(&mut self, put: &Change, replaced_by: &Change, bytes: i64) {
        // A put from before the retention was never charged.
        let Some(writer) = put.recorded_author().map(|author| self.party_of(author)) else { return };
        let Some(replacer) = replaced_by.recorded_author() else { return };
        // What others have caused is counted apart, so that an undo can release it. The operators have no budget.
        if writer.client != OPERATORS
            && let Some(by) = displacer(writer, self.party_of(replacer), replacer.cause)
        {
            if let Some(recorder) = self.tables.recorder() {
                recorder.displace(Displacement { writer: writer.account, by, record: replacer.record, bytes });
            }
        } else {
            self.charge_history(writer.account, bytes);
        }
    }

    pub(super) fn charge_live(&mut self, account: ClientId, live_bytes: i64) {
        if let Some(recorder) = self.tables.recorder() {
            recorder.charge(account, Charge { live_bytes, history_bytes: 0 });
        }
    }

    pub(super) fn charge_history(&mut self, account: ClientId, history_bytes: i64) {
        if let Some(recorder) = self.tables.recorder() {
            recorder.charge(account, Charge { live_bytes: 0, history_bytes });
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
