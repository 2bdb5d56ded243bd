//! Under a retention, gives each change its author, and records it in the audit log.

use super::versions::Stored;
use super::{AlarmKind, AlarmRequest, Store, legacy};
use crate::answer::EventKind;
use crate::number::{LeaseId, Revision};
use crate::operation::{Operation, Position};
use crate::tables::{self, Act, Author, Cause, Change, Holder, Layout, Owner, Signer};
use alloc::format;
use alloc::vec::Vec;
use bytes::Bytes;
use synod_governance::audit::{Event, NOTED_FOR_BYTES, value_digest};
use synod_kernel::rulebook::{Attribution, Leases};
use synod_kernel::{ClientId, Encode};

/// What a lease costs its owner while it runs.
const LEASE_BYTES: i64 = 1000;
/// So the expiry of a lease brings its owner no closer to a refusal.
const _: () = assert!(NOTED_FOR_BYTES <= LEASE_BYTES);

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
    pub(super) owner: Option<ClientId>,
    /// The client that has revoked the lease; `None` if the lease has expired.
    pub(super) revoked_by: Option<ClientId>,
}

/// What has brought a change about, and who answers for it.
pub(super) struct Attributed {
    pub(super) cause: Cause,
    /// The client in whose name the change is made, if that is not simply the sender of the request.
    pub(super) in_name_of: Option<ClientId>,
}

impl Store<'_, '_> {
    /// Records a change that is about to be written, and returns its author. None without a retention.
    pub(super) fn attribute(
        &mut self,
        position: Position,
        Change { kind, kv, layout, .. }: &Change,
        replaced: Option<&Stored>,
        occasion: Occasion,
    ) -> Option<Author> {
        let party = self.sender()?;
        let sender = party.client;
        let replaced = replaced.map(|stored| &stored.change);
        let Attributed { cause, in_name_of } = match self.rules.attribution {
            Attribution::AllCauses => attribute(occasion, replaced.and_then(|put| self.attachment(put)), sender),
            Attribution::Legacy => legacy::attribute(occasion, replaced.and_then(|put| self.client_of(put)), sender),
        };
        let client = in_name_of.unwrap_or(sender);
        let signer = match layout {
            Layout::Compact(_) if client == sender => Signer::Numbered(self.number_of(party)),
            Layout::Compact(_) => self.signer_for(client, replaced),
            Layout::Legacy(_) => Signer::Named(client),
        };

        let recorder = self.tables.recorder()?;
        let is_first_put = *kind == EventKind::Put && !recorder.has_put();
        let key = match (kind, occasion) {
            (EventKind::Put, Occasion::Request | Occasion::KeepingLease) => kv.key.clone(),
            // This key is a part of an earlier change, whose value it would keep in memory.
            _ => Bytes::copy_from_slice(&kv.key),
        };
        let mut salt = None;
        let event = if *kind == EventKind::Put {
            // The log has only a salted digest, so that an erasure of the value and its salt leaves no trace there.
            let new_salt = recorder.salt();
            salt = Some(new_salt);
            let value = kv.value.current();
            Event::Put { key, index: position.index, digest: value_digest(new_salt, value), bytes: value.len() as u64 }
        } else if let Some(causes) = cause.lease_end() {
            Event::LeaseEnd { key, causes }
        } else {
            Event::Delete { key }
        };
        // The user is the sender's claim, which says nothing about another client.
        let user = if in_name_of.is_none() { recorder.user(&event) } else { None };
        recorder.note(position.revision.get().unsigned_abs(), in_name_of, event);
        Some(Author { signer, user, record: recorder.number(), salt, cause, is_first_put, charged: 0 })
    }

    /// How a deletion names a client that has not sent the request. If that client has written the deleted value, it
    /// keeps the account that has paid for it.
    fn signer_for(&self, client: ClientId, deleted: Option<&Change>) -> Signer {
        let writer = deleted.and_then(Change::recorded_author).filter(|writer| self.party_of(writer).client == client);
        writer.map_or(Signer::Named(client), |writer| writer.signer)
    }

    /// Who has attached the key of a put to its lease. The write of an undo stands for the put that it has restored.
    fn attachment(&self, put: &Change) -> Option<Act> {
        if put.kv.lease == LeaseId::NONE {
            return None;
        }
        // Otherwise the operators would count as having attached the key, and an undo for the client that has done so
        // would miss the end of the lease.
        if let Cause::Undo(Some(restored)) = put.cause()
            && Some(restored.revision) > self.floor()
            && let Some(restored) = self.find(restored)
        {
            return self.own_attachment(&restored.change);
        }
        self.own_attachment(put)
    }

    /// Who has attached the key of a put to its lease, as far as that put says.
    fn own_attachment(&self, put: &Change) -> Option<Act> {
        match put.recorded_author()? {
            Author { cause: Cause::KeptLease(attached), .. } => Some(*attached),
            author => Some(Act { client: self.party_of(author).client, revision: put.kv.mod_revision }),
        }
    }

    /// Records a change of something else than a key.
    pub(super) fn note_setting(&mut self, cause: Option<ClientId>, action: &str, subject: Vec<u8>) {
        let revision = self.revision().get().unsigned_abs();
        if let Some(recorder) = self.tables.recorder() {
            recorder.note(revision, cause, Event::Setting { action: action.into(), subject: subject.into() });
        }
    }

    /// What is recorded of an operation that changes no key and no lease, if it succeeds.
    pub(super) fn describe_setting(&self, operation: &Operation) -> Option<(&'static str, Vec<u8>)> {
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
        let Some(party) = self.sender() else { return };
        let owner = Owner { client: party.client, granted: self.revision(), shared_account: party.shared_account() };
        self.tables.set(&tables::owner(id), &owner.to_bytes());
        self.charge_live(party.account, LEASE_BYTES);
        self.note_setting(None, "grant-lease", format!("{:x}", id.get()).into());
    }

    /// Refunds a lease that ends, and says who answers for its keys.
    pub(super) fn note_end(&mut self, id: LeaseId, has_expired: bool) -> Ending {
        let Some(sender) = self.sender() else { return Ending::default() };
        let paid = self.owner(id);
        self.tables.remove(&tables::owner(id));
        let granted = paid.as_ref().map(|paid| Act { client: paid.client, revision: paid.granted });
        let account = paid.as_ref().map(|paid| paid.shared_account.unwrap_or(paid.client));
        if let Some(account) = account {
            self.charge_live(account, -LEASE_BYTES);
        }
        // A lease without a grant is older than the retention, so nobody was charged for it.
        let holder = || self.tables.get(&tables::holder(id)).map(|holder| tables::read::<Holder>(holder).client);
        let owner = granted.map(|grant| grant.client).or_else(holder);
        let subject: Vec<u8> = format!("{:x}", id.get()).into();
        if !has_expired {
            self.note_setting(None, "revoke-lease", subject);
            return Ending { granted, owner, revoked_by: Some(sender.client) };
        }

        // The sender is only the replica that has cast the last vote, and has no budget.
        let revision = self.revision().get().unsigned_abs();
        let event = Event::Setting { action: "expire-lease".into(), subject: subject.into() };
        let recorder = self.tables.recorder().expect("the request has a sender");
        match (self.rules.leases, account) {
            (Leases::OfGrantee, Some(account)) => recorder.note_for(account, revision, owner, event),
            (Leases::OfGrantee, None) | (Leases::Legacy, _) => recorder.note(revision, owner, event),
        }
        Ending { granted, owner, revoked_by: None }
    }

    pub(super) fn owner(&self, id: LeaseId) -> Option<Owner> {
        self.tables.get(&tables::owner(id)).map(tables::read)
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

/// Who answers for a change that `sender` has asked for. `attached` is the put that has attached the key to the lease
/// that it has had until now.
fn attribute(occasion: Occasion, attached: Option<Act>, sender: ClientId) -> Attributed {
    let by_sender = |cause| Attributed { cause, in_name_of: None };
    match occasion {
        Occasion::Request => by_sender(Cause::Request),
        // The other client's attachment lives on in this put, and an undo for that client has to find it.
        Occasion::KeepingLease => match attached {
            Some(attached) if attached.client != sender => by_sender(Cause::KeptLease(attached)),
            Some(_) | None => by_sender(Cause::Request),
        },
        Occasion::Undo(restored) => by_sender(Cause::Undo(restored)),
        Occasion::LeaseEnd(Ending { granted, owner, revoked_by }) => {
            // The deletion has one author: the first of these that is known. Its cause names all of them.
            let in_name_of = attached.map(|attached| attached.client).or(revoked_by).or(owner);
            Attributed { cause: Cause::LeaseEnd { granted, attached, revoked_by }, in_name_of }
        }
    }
}
