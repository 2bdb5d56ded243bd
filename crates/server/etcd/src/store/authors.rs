//! Under a retention, gives each change its author, and records it in the audit log.

use super::versions::Stored;
use super::{AlarmKind, AlarmRequest, Store};
use crate::answer::EventKind;
use crate::number::{LeaseId, Revision};
use crate::operation::{Operation, Position};
use crate::tables::{self, Act, Author, Cause, Change, Holder, Owner};
use alloc::format;
use alloc::vec::Vec;
use bytes::Bytes;
use synod_governance::audit::{Event, value_digest};
use synod_kernel::descriptor::Edition;
use synod_kernel::{ClientId, Encode};

/// What a lease costs its owner while it runs.
const LEASE_BYTES: i64 = 1000;

/// Why a key is written or deleted.
#[derive(Clone, Copy)]
pub(super) enum Occasion {
    /// The request asks for the change.
    Request,
    /// The request asks for a put that keeps the lease that the key has.
    KeepingLease,
    /// The key's lease ends.
    LeaseEnd(Ending),
    /// An undo gives the key what it had after this change, or before its first change.
    Undo(Option<Position>),
}

/// How a lease ends.
#[derive(Clone, Copy, Default)]
pub(super) struct Ending {
    granted: Option<Act>,
    /// The client that has granted the lease, or has renewed it last if the lease is older than the retention.
    owner: Option<ClientId>,
    /// The client that has revoked the lease; `None` if the lease has expired.
    revoked_by: Option<ClientId>,
}

impl Store<'_, '_> {
    /// Records a change that is about to be written, and returns its author. None without a retention.
    pub(super) fn attribute(
        &mut self,
        position: Position,
        Change { kind, kv, .. }: &Change,
        replaced: Option<&Stored>,
        occasion: Occasion,
    ) -> Option<Author> {
        let (has_edition, replaced) = (self.edition().is_some(), replaced.map(|it| &it.change));
        let attached = replaced.and_then(|put| self.attachment(put));
        let recorder = self.tables.recorder()?;
        let (cause, in_name_of) = match has_edition {
            true => cause_of(occasion, attached, recorder.client()),
            false => old_cause_of(occasion, replaced, recorder.client()),
        };
        let salt = (*kind == EventKind::Put).then(|| recorder.salt());
        // The key of a deletion is a part of the replaced change, whose value it would keep in memory.
        let key = Bytes::copy_from_slice(&kv.key);
        let event = match (salt, cause.lease_end()) {
            (Some(salt), _) => {
                let (digest, bytes) = (value_digest(salt, &kv.value), kv.value.len() as u64);
                Event::Put { key, index: position.index, digest, bytes }
            }
            (None, Some(causes)) => Event::LeaseEnd { key, causes },
            (None, None) => Event::Delete { key },
        };
        let (client, user) = (in_name_of.unwrap_or(recorder.client()), recorder.user(&event));
        recorder.note(position.revision.get().unsigned_abs(), in_name_of, event);
        let user = user.filter(|_| in_name_of.is_none());
        Some(Author { client, user, record: recorder.number(), salt, cause, charged: 0 })
    }

    /// Who has attached the key of a put to its lease. The write of an undo stands for the put that it has restored.
    fn attachment(&self, put: &Change) -> Option<Act> {
        let restored = match put.cause() {
            _ if put.kv.lease == LeaseId::NONE => return None,
            Cause::Undo(Some(restored)) if Some(restored.revision) > self.floor() => self.find(restored),
            _ => None,
        };
        restored.as_ref().map_or(put, |restored| &restored.change).attachment()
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

    /// Refunds a lease that ends, and says who answers for its keys.
    pub(super) fn note_end(&mut self, id: LeaseId, has_expired: bool) -> Ending {
        let Some(client) = self.tables.recorder().map(|recorder| recorder.client()) else { return Ending::default() };
        let granted = self.owner(id).map(|Owner { client, granted }| Act { client, revision: granted });
        self.tables.remove(&tables::owner(id));
        granted.into_iter().for_each(|granted| self.charge(granted.client, -LEASE_BYTES, 0));
        let holder = || Some(tables::read::<Holder>(self.tables.get(&tables::holder(id))?).client);
        let owner = granted.map(|granted| granted.client).or_else(holder);
        let (cause, action) = if has_expired { (owner, "expire-lease") } else { (None, "revoke-lease") };
        self.note_setting(cause, action, format!("{:x}", id.get()).into());
        Ending { granted, owner, revoked_by: (!has_expired).then_some(client) }
    }

    pub(super) fn owner(&self, id: LeaseId) -> Option<Owner> {
        self.tables.get(&tables::owner(id)).map(tables::read)
    }

    /// The edition of the epoch.
    pub(super) fn edition(&self) -> Option<Edition> {
        self.tables.space().edition()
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

/// The cause of a change that `sender` has asked for, and the client in whose name it is made if that is not plain.
/// `attached` is the put that has attached the key to the lease that it has had until now.
fn cause_of(occasion: Occasion, attached: Option<Act>, sender: ClientId) -> (Cause, Option<ClientId>) {
    match occasion {
        Occasion::Request => (Cause::Request, None),
        Occasion::KeepingLease => {
            (attached.filter(|it| it.client != sender).map_or(Cause::Request, Cause::KeptLease), None)
        }
        Occasion::Undo(restored) => (Cause::Undo(restored), None),
        Occasion::LeaseEnd(Ending { granted, owner, revoked_by }) => {
            let in_name_of = attached.map(|attached| attached.client).or(revoked_by).or(owner);
            (Cause::LeaseEnd { granted, attached, revoked_by }, in_name_of)
        }
    }
}

/// The cause of a change, like `cause_of`, in a cluster without an edition. The keys of a lease that expires or that
/// its owner revokes are deleted in the name of the clients that have written them, and any other revocation in the
/// name of its sender.
fn old_cause_of(occasion: Occasion, replaced: Option<&Change>, sender: ClientId) -> (Cause, Option<ClientId>) {
    let writer = replaced.and_then(|change| Some(change.author.as_ref()?.client));
    let in_name_of = match occasion {
        Occasion::LeaseEnd(Ending { owner, revoked_by: None, .. }) => writer.or(owner),
        Occasion::LeaseEnd(Ending { owner, .. }) if owner == Some(sender) => writer.filter(|writer| *writer != sender),
        Occasion::LeaseEnd(_) | Occasion::Request | Occasion::KeepingLease | Occasion::Undo(_) => None,
    };
    (if in_name_of.is_some() { Cause::Expiry } else { Cause::Request }, in_name_of)
}
