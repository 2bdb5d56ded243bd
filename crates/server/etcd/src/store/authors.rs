//! Under a retention, gives each change its author, records it in the audit log, and charges the budgets.
//!
//! A current key is charged to whoever has written it last. What a change replaces is charged as history to the author
//! of that change, until it is swept. History does not count for the quota, so no client can stop another by its own.

use super::{AlarmKind, AlarmRequest, Store};
use crate::answer::{EventKind, KeyValue};
use crate::error::Error;
use crate::number::{LeaseId, Revision};
use crate::operation::{Operation, Position};
use crate::tables::{self, Author, Change, DELETED, Holder, Owner, entry};
use alloc::format;
use alloc::vec::Vec;
use bytes::Bytes;
use synod_governance::audit::{Charge, Event, value_digest};
use synod_kernel::descriptor::Edition;
use synod_kernel::{ClientId, Encode};

/// Bytes that the entries of a change take besides its key, its value and its user, roughly.
const CHANGE_BYTES: usize = 640;
/// The same for the entry of a key in its lease, and for a lease.
const ATTACHED_BYTES: usize = 210;
const LEASE_BYTES: i64 = 1000;

/// How a lease ends whose keys are deleted in the name of the clients that have attached them. Otherwise a thief could
/// attach keys to another client's lease, and have that client pay and answer for their deletion.
#[derive(Clone, Copy)]
pub(super) enum Ending {
    /// The owner of the lease answers for the keys that are older than the retention.
    Expired {
        owner: Option<ClientId>,
    },
    RevokedByOwner,
}

/// What a change costs while it is current or retained. Its key is stored twice, and once more for a lease.
fn cost(kv: &KeyValue, author: Option<&Author>, is_current: bool) -> u32 {
    let user = author.and_then(|author| author.user.as_ref()).map_or(0, |user| user.len());
    let attached = if is_current && kv.lease != LeaseId::NONE { ATTACHED_BYTES + kv.key.len() } else { 0 };
    u32::try_from(CHANGE_BYTES + 2 * kv.key.len() + kv.value.len() + user + attached).expect("a change is bounded")
}

impl Store<'_, '_> {
    /// Records a change that is about to be written, and returns its author. None without a retention.
    pub(super) fn attribute(
        &mut self,
        position: Position,
        Change { kind, kv, previous, .. }: &Change,
        deleted_at: Option<Position>,
    ) -> Option<Author> {
        self.tables.recorder()?;
        let replaced = previous.map(|previous| {
            let (entry, change) = (tables::change(previous), self.change(previous));
            (tables::size(&entry, &change.to_bytes()), change)
        });
        let (replaced_bytes, replaced) = replaced.unzip();
        let owner = replaced.as_ref().and_then(|old| Some((old.author.as_ref()?.client, old)));
        let (recorder, writer) = (self.tables.recorder()?, owner.map(|(writer, _)| writer));
        recorder.retain(replaced_bytes.unwrap_or(0).cast_signed());
        let cause = match self.ending {
            Some(Ending::Expired { owner }) => writer.or(owner),
            Some(Ending::RevokedByOwner) => writer.filter(|writer| *writer != recorder.client()),
            None => None,
        };
        let (client, user) = (cause.unwrap_or(recorder.client()), recorder.user().filter(|_| cause.is_none()).cloned());
        let (record, salt) = (recorder.number(), (*kind == EventKind::Put).then(|| recorder.salt()));
        let mut author = Author { client, user, record, salt, is_expiry: cause.is_some(), deleted_at, charged: 0 };
        // The key of a deletion is a part of the replaced change, whose value it would keep in memory.
        let (key, own) = (Bytes::copy_from_slice(&kv.key), cost(kv, Some(&author), true));
        let event = match salt {
            Some(salt) => {
                let (digest, bytes) = (value_digest(salt, &kv.value), kv.value.len() as u64);
                Event::Put { key, index: position.index, digest, bytes }
            }
            None => Event::Delete { key },
        };
        recorder.note(position.revision.get().unsigned_abs(), cause, event);
        let (live, deletion) = if salt.is_some() { (own, 0) } else { (0, own) };
        author.charged = deletion + replaced.as_ref().map_or(0, |old| cost(&old.kv, old.author.as_ref(), false));
        self.charge(client, live.into(), author.charged.into());
        if let Some((owner, old)) = owner {
            self.charge(owner, -i64::from(cost(&old.kv, old.author.as_ref(), true)), 0);
        }
        Some(author)
    }

    /// Under a retention, where a key was deleted that is about to be created again.
    pub(super) fn deleted_at(&self, key: &[u8], previous: Option<Position>) -> Option<Position> {
        self.tables.space().recorder().filter(|_| previous.is_none())?;
        self.tables.get(&entry(DELETED, &[key])).map(tables::read)
    }

    pub(super) fn charge(&mut self, client: ClientId, live_bytes: i64, history_bytes: i64) {
        self.tables.recorder().into_iter().for_each(|it| it.charge(client, Charge { live_bytes, history_bytes }));
    }

    /// Records a change of something else than a key.
    pub(super) fn note_setting(&mut self, cause: Option<ClientId>, action: &str, subject: Vec<u8>) {
        let revision = self.revision().get().unsigned_abs();
        if let Some(recorder) = self.tables.recorder() {
            recorder.note(revision, cause, Event::Setting { action: action.into(), subject: subject.into() });
        }
    }

    /// What is recorded of an operation that changes no key and no lease, if it succeeds.
    pub(super) fn setting_of(&self, operation: &Operation) -> Option<(&'static str, Vec<u8>)> {
        self.tables.space().recorder()?;
        let name = |kind| if kind == AlarmKind::NoSpace { b"NOSPACE".to_vec() } else { b"CORRUPT".to_vec() };
        match operation {
            Operation::Compact { revision } => Some(("compact", format!("{revision}").into())),
            Operation::Alarm(AlarmRequest::Raise(alarm)) => Some(("raise-alarm", name(alarm.kind))),
            Operation::Alarm(AlarmRequest::Disarm(alarm)) => Some(("disarm-alarm", name(alarm.kind))),
            Operation::Auth(request) => super::settings::describe(request),
            _ => None,
        }
    }

    /// Charges a new lease to its client.
    pub(super) fn note_grant(&mut self, id: LeaseId) {
        let Some(client) = self.tables.recorder().map(|recorder| recorder.client()) else { return };
        self.tables.set(&tables::owner(id), &Owner { client, granted: self.revision() }.to_bytes());
        self.charge(client, LEASE_BYTES, 0);
        self.note_setting(None, "grant-lease", format!("{:x}", id.get()).into());
    }

    /// Refunds a lease that ends, and notes who answers for its keys.
    pub(super) fn note_end(&mut self, id: LeaseId, has_expired: bool) {
        let Some(client) = self.tables.recorder().map(|recorder| recorder.client()) else { return };
        let owner = self.owner(id).map(|owner| owner.client);
        self.tables.remove(&tables::owner(id));
        owner.into_iter().for_each(|owner| self.charge(owner, -LEASE_BYTES, 0));
        let owner = owner.or_else(|| Some(tables::read::<Holder>(self.tables.get(&tables::holder(id))?).client));
        let (cause, action) = if has_expired { (owner, "expire-lease") } else { (None, "revoke-lease") };
        self.note_setting(cause, action, format!("{:x}", id.get()).into());
        let revoked = (owner == Some(client)).then_some(Ending::RevokedByOwner);
        self.ending = if has_expired { Some(Ending::Expired { owner }) } else { revoked };
    }

    /// Does something whose bytes, if `is_history`, do not count for the quota under a retention.
    pub(super) fn retaining(&mut self, is_history: bool, work: impl FnOnce(&mut Self)) {
        let before = self.tables.totals.bytes.cast_signed();
        work(self);
        let added = self.tables.totals.bytes.cast_signed() - before;
        self.tables.recorder().filter(|_| is_history).into_iter().for_each(|recorder| recorder.retain(added));
    }

    pub(super) fn owner(&self, id: LeaseId) -> Option<Owner> {
        self.tables.get(&tables::owner(id)).map(tables::read)
    }

    /// Checks the budget of history for an operation that would add to it. A compaction is never refused, because it
    /// frees history, and each one needs a revision of its own.
    pub(super) fn check_budget(&self, operation: &Operation) -> Result<(), Error> {
        use Operation::{Auth, DeleteRange, LeaseRevoke, Txn};
        let adds = matches!(operation, DeleteRange(_) | Txn(_) | LeaseRevoke { .. } | Auth(_));
        if adds && !operation.is_read_only() { self.check_history() } else { Ok(()) }
    }

    /// Whether the client may add to its history.
    pub(super) fn check_history(&self) -> Result<(), Error> {
        if self.tables.space().recorder().is_none_or(|it| it.may_change()) { Ok(()) } else { Err(Error::NoSpace) }
    }

    /// The edition of a cluster with a retention.
    pub(super) fn edition(&self) -> Option<Edition> {
        self.tables.space().recorder()?.edition()
    }

    /// The bytes that count for the quota.
    pub(super) fn used_bytes(&self) -> u64 {
        self.tables.totals.bytes.saturating_sub(self.tables.space().recorder().map_or(0, |it| it.retained_bytes()))
    }

    /// The revision after which all changes are retained; none if no change was recorded.
    pub(super) fn floor(&self) -> Option<Revision> {
        Some(Revision::new(self.tables.space().recorder()?.floor()?.cast_signed()))
    }

    /// This revision, or the first one whose changes are retained if that is earlier.
    pub(super) fn before_retained(&self, revision: Revision) -> Revision {
        self.floor().map_or(revision, |floor| revision.min(floor.next()))
    }
}
