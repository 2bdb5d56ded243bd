//! What changes for the store when the operators govern jointly.
//!
//! Alarms and authentication restrain every gateway, so no right to keys suffices to change them, nor to end the
//! encryption of a prefix. And a client that one operator has suspended cannot renew its leases, so they do not expire
//! until it has had their whole time again.

use super::{AlarmRequest, Store};
use crate::auth::AuthRequest;
use crate::encryption::EncryptionRequest;
use crate::number::LeaseId;
use crate::operation::Operation;
use crate::tables::{self, Holder};
use synod_governance::Privilege;
use synod_kernel::{ClientId, Encode};

/// The privilege that an operation needs besides the rights to its keys.
pub(super) fn needed_for(operation: &Operation) -> Privilege {
    match operation {
        Operation::Alarm(AlarmRequest::Raise(_) | AlarmRequest::Disarm(_))
        | Operation::Auth(AuthRequest::Enable | AuthRequest::Disable) => Privilege::Full,
        Operation::Auth(request) if !request.is_read_only() => Privilege::Users,
        Operation::Encryption(request) if matches!(**request, EncryptionRequest::End { .. }) => Privilege::Full,
        _ => Privilege::Ordinary,
    }
}

impl Store<'_, '_> {
    /// Notes that a client was granted a lease, or has renewed it.
    pub(super) fn note_holder(&mut self, id: LeaseId, client: ClientId) {
        if self.tables.space().privilege() < Privilege::Full {
            self.set_holder(id, client);
        }
    }

    /// Whether the holder of a lease was suspended at any moment since the time of the lease began. If so, the caller
    /// lets that time begin anew.
    pub(super) fn pardon(&mut self, id: LeaseId) -> bool {
        let Some(Holder { client, turns }) = self.holder(id) else { return false };
        let suspension = self.tables.space().suspension(client);
        self.set_holder(id, client);
        suspension.is_active() || suspension.turns != turns
    }

    fn holder(&self, id: LeaseId) -> Option<Holder> {
        self.tables.get(&tables::holder(id)).map(tables::read)
    }

    fn set_holder(&mut self, id: LeaseId, client: ClientId) {
        let holder = Holder { client, turns: self.tables.space().suspension(client).turns };
        if self.holder(id).as_ref() != Some(&holder) {
            self.tables.set(&tables::holder(id), &holder.to_bytes());
        }
    }
}
