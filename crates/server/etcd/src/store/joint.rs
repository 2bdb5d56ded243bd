//! What changes for the store when the operators govern jointly.
//!
//! Alarms and authentication restrain every gateway, so no right to keys suffices to change them, nor to end the
//! encryption of a prefix. And a client that one operator has suspended cannot renew its leases, so they do not expire
//! until it has had their whole time again. That holds for a lease that was granted to this client, unless another
//! client has renewed it last. So no client prolongs the lease of another by its own suspension.

use super::{AlarmKind, AlarmRequest, Store};
use crate::auth::AuthRequest;
use crate::encryption::EncryptionRequest;
use crate::number::LeaseId;
use crate::operation::Operation;
use crate::padding::without_padding;
use crate::request::Request;
use crate::tables::{self, Holder};
use bytes::Bytes;
use synod_governance::Privilege;
use synod_kernel::rulebook::Leases;
use synod_kernel::{ClientId, Encode};

/// The privilege that an operation needs besides the rights to its keys.
pub(super) fn needed_for(operation: &Operation) -> Privilege {
    match operation {
        Operation::Alarm(AlarmRequest::Raise(_) | AlarmRequest::Disarm(_))
        | Operation::Auth(AuthRequest::Enable | AuthRequest::Disable) => Privilege::Full,
        Operation::Auth(request) if !request.is_read_only() => Privilege::Users,
        Operation::Encryption(request)
            if matches!(**request, EncryptionRequest::End { .. } | EncryptionRequest::Remove { .. }) =>
        {
            Privilege::Full
        }
        _ => Privilege::Ordinary,
    }
}

/// Names the setting that an operation overwrites, if the operators vote on such operations.
pub fn setting_of(operation: &Bytes) -> Option<Bytes> {
    let name = |kind: &str, rest: &[u8]| Some([kind.as_bytes(), b" ", rest].concat().into());
    match Request::parse(&without_padding(operation)).ok()?.operation {
        Operation::Auth(AuthRequest::Enable | AuthRequest::Disable) => name("logins", b""),
        Operation::Auth(AuthRequest::UserChangePassword { name: user, .. }) => name("password", user.as_bytes()),
        Operation::Alarm(AlarmRequest::Raise(alarm) | AlarmRequest::Disarm(alarm)) => match alarm.kind {
            AlarmKind::NoSpace => name("alarm", b"NOSPACE"),
            AlarmKind::Corrupt => name("alarm", b"CORRUPT"),
        },
        _ => None,
    }
}

impl Store<'_, '_> {
    /// Notes that a client has renewed a lease.
    pub(super) fn note_renewal(&mut self, id: LeaseId, client: ClientId) {
        // A lease from before the retention has no owner, and its holder stands in for that.
        let grantee = || self.owner(id).map(|owner| owner.client).or_else(|| Some(self.holder(id)?.client));
        match self.rules.leases {
            Leases::OfGrantee if grantee() != Some(client) => self.tables.remove(&tables::holder(id)),
            Leases::OfGrantee | Leases::Legacy => self.note_holder(id, client),
        }
    }

    /// Notes that a client holds a lease, whose time begins now.
    pub(super) fn note_holder(&mut self, id: LeaseId, client: ClientId) {
        if self.tables.space().terms().privilege < Privilege::Full {
            self.set_holder(id, client);
        }
    }

    /// Whether the holder of a lease was suspended at any moment since the time of the lease began. If so, the caller
    /// lets that time begin anew.
    pub(super) fn pardon(&mut self, id: LeaseId) -> bool {
        let Some(Holder { client, turns }) = self.holder(id) else { return false };
        let suspension = self.tables.space().system_tables().suspension(client);
        self.set_holder(id, client);
        suspension.is_active() || suspension.turns != turns
    }

    fn holder(&self, id: LeaseId) -> Option<Holder> {
        self.tables.get(&tables::holder(id)).map(tables::read)
    }

    fn set_holder(&mut self, id: LeaseId, client: ClientId) {
        let holder = Holder { client, turns: self.tables.space().system_tables().suspension(client).turns };
        if self.holder(id).as_ref() != Some(&holder) {
            self.tables.set(&tables::holder(id), &holder.to_bytes());
        }
    }
}
