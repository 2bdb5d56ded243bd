//! What a restricted client may do: one whose key lacks the right to read or to write everything.
//!
//! These rules hold before and besides those for [users](super::access), because a gateway can name any user. Keys are
//! checked as for a user. What concerns the whole store needs the right to all keys.
//!
//! A lease is used by whoever may write all its keys. That would leave a lease without keys to everybody. So a
//! restricted client may revoke such a lease, or give it its first key, only if the lease was granted to this client or
//! to one that may write the same keys: the clients of etcd move between gateways. Such a client may also renew the
//! lease whichever keys it has, or another client could make the lease expire by attaching a key to it.

use super::{AlarmRequest, GatewayRequest, Store};
use crate::auth::AuthRequest;
use crate::encryption::EncryptionRequest;
use crate::error::Error;
use crate::number::LeaseId;
use crate::operation::{Operation, RequestOp, TxnRequest};
use crate::range::KeyRange;
use crate::rights::KeyRights;
use crate::tables::{self, Grantee, Opened};
use alloc::sync::Arc;
use alloc::vec::Vec;
use synod_governance::Rights;
use synod_kernel::rulebook::Leases;
use synod_kernel::{ClientId, Digest, Encode};
use synod_state::Space;

/// A restricted client.
pub(super) struct Restricted<'r> {
    client: ClientId,
    pub(super) rights: &'r Rights,
    pub(super) keys: Arc<KeyRights>,
}

impl<'r> Restricted<'r> {
    pub(super) fn new(space: &mut Space<'_>, client: ClientId, rights: &'r Rights) -> Self {
        let decode = || Arc::new(KeyRights::of(rights));
        let keys = Opened::with(space, |opened, _| opened.client_keys.get_or_insert_with(decode).clone());
        Self { client, rights, keys }
    }

    fn grantee(&self) -> Grantee {
        let mut prefixes: Vec<Vec<u8>> = self
            .rights
            .write
            .iter()
            // The lengths keep different lists of prefixes from running together into the same bytes.
            .map(|prefix| [&(prefix.len() as u64).to_le_bytes(), &prefix[..]].concat())
            .collect();
        // Two clients with the same rights must get the same digest, in whatever order these were granted.
        prefixes.sort_unstable();
        prefixes.dedup();
        Grantee { client: self.client, writable: Digest::of("synod etcd prefixes v1", &prefixes.concat()) }
    }

    fn may_write_all(&self) -> bool {
        self.keys.write.span(&[], None)
    }

    fn may_write_some(&self) -> bool {
        !self.rights.write.is_empty()
    }

    fn may_use_some(&self) -> bool {
        self.may_write_some() || !self.rights.read.is_empty()
    }
}

impl Store<'_, '_> {
    /// Checks that a restricted client may have an operation carried out, for whichever user.
    pub(super) fn permit(&mut self, client: &Restricted<'_>, operation: &Operation) -> Result<(), Error> {
        let is_allowed = match operation {
            Operation::Status | Operation::Alarm(AlarmRequest::List) => true,
            // These pass over the keys that the client may not read, so there is nothing to refuse.
            Operation::ReadableEvents(_) | Operation::RetainedEvents(_) => true,
            // These need only the rights to their keys, which are checked below.
            Operation::Range(_) | Operation::HeldRange(_) | Operation::Events(_) | Operation::DeleteRange(_) => true,
            Operation::Put(request) => self.may_take(client, request.lease),
            Operation::Txn(request) => self.may_take_all(client, request),
            Operation::LeaseGrant { .. } => client.may_write_some(),
            // A gateway renews no lease at all to free space, whatever it may write.
            Operation::LeaseRenew { ids } => ids.is_empty() || client.may_write_some(),
            Operation::LeaseRevoke { id } => client.may_write_some() && self.may_take(client, *id),
            Operation::LeaseTimeToLive { .. } | Operation::LeaseKeys { .. } | Operation::Leases { .. } => {
                client.may_use_some()
            }
            Operation::Compact { .. } | Operation::Sweep | Operation::Alarm(_) => client.may_write_all(),
            Operation::Hash(_) => client.rights.may_read_all(),
            Operation::Auth(request) => may_ask(client, request),
            Operation::Gateways(request) => self.may_ask_about_gateways(client, request)?,
            Operation::Encryption(request) => may_ask_about_encryption(client, request),
            Operation::LeaseExpired { .. } => false,
        };
        if !is_allowed {
            return Err(Error::PermissionDenied);
        }
        match (self.rules.leases, operation) {
            (Leases::OfGrantee, Operation::LeaseRenew { ids }) => {
                let grantee = client.grantee();
                let ids = ids.iter().copied().filter(|id| !self.is_granted_to(*id, &grantee)).collect();
                self.allow_keys(&client.keys, &Operation::LeaseRenew { ids })
            }
            (Leases::OfGrantee | Leases::Legacy, _) => self.allow_keys(&client.keys, operation),
        }
    }

    /// Notes to whom a lease was granted.
    pub(super) fn note_grantee(&mut self, id: LeaseId, client: &Restricted<'_>) {
        self.tables.set(&tables::grantee(id), &client.grantee().to_bytes());
    }

    /// False for a lease without keys that belongs to somebody else.
    fn may_take(&self, client: &Restricted<'_>, id: LeaseId) -> bool {
        if id == LeaseId::NONE || client.may_write_all() || self.lease(id).is_none_or(|lease| lease.keys > 0) {
            return true;
        }
        self.is_granted_to(id, &client.grantee())
    }

    /// Whether a lease was granted to this client, or to one that could write the same keys.
    fn is_granted_to(&self, id: LeaseId, client: &Grantee) -> bool {
        let grantee = self.tables.get(&tables::grantee(id)).map(tables::read::<Grantee>);
        grantee.is_some_and(|it| it.client == client.client || it.writable == client.writable)
    }

    fn may_take_all(&self, client: &Restricted<'_>, request: &TxnRequest) -> bool {
        request.success.iter().chain(&request.failure).all(|operation| match operation {
            RequestOp::Empty | RequestOp::Range(_) | RequestOp::DeleteRange(_) => true,
            RequestOp::Put(request) => self.may_take(client, request.lease),
            RequestOp::Txn(request) => self.may_take_all(client, request),
        })
    }

    /// A hold keeps the whole store from freeing space, and all gateways share one table.
    fn may_ask_about_gateways(&self, client: &Restricted<'_>, request: &GatewayRequest) -> Result<bool, Error> {
        Ok(match request {
            _ if client.may_write_all() => true,
            _ if !client.may_use_some() => false,
            GatewayRequest::List => true,
            GatewayRequest::Announce(announcement) => {
                self.check_share_of_gateways(client.client, announcement.id)?;
                announcement.hold.is_none()
            }
            GatewayRequest::Forget { client: owner, .. } => *owner == client.client,
        })
    }
}

/// A gateway checks passwords, so it needs their hashes. Users and roles count at all gateways, so a restricted client
/// changes them only with the right to that, which joint governance has.
fn may_ask(client: &Restricted<'_>, request: &AuthRequest) -> bool {
    match request {
        AuthRequest::Status => true,
        _ if client.rights.users => true,
        AuthRequest::UserPassword { .. } => client.may_use_some(),
        _ => request.is_read_only() && client.rights.may_read_all(),
    }
}

/// A declaration restrains all writers of its prefix, so it takes the right to write all of that. Who may fetch one
/// depends on its readers, and is decided when it is read.
fn may_ask_about_encryption(client: &Restricted<'_>, request: &EncryptionRequest) -> bool {
    match request {
        EncryptionRequest::Rules { .. } | EncryptionRequest::Fetch { .. } | EncryptionRequest::Standings { .. } => true,
        EncryptionRequest::Find(_) => client.may_use_some(),
        EncryptionRequest::Declare { declaration, .. } => {
            client.keys.write.contain(&KeyRange::with_prefix(&declaration.terms.prefix))
        }
        EncryptionRequest::End { .. } | EncryptionRequest::Remove { .. } => client.may_write_all(),
    }
}
