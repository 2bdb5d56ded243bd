//! What a caller may do, decided when its operation is executed.
//!
//! The rules are etcd's: whoever has the role `root` may do everything, and others what is about keys that their roles
//! allow. All of a transaction must be allowed, also what is not carried out.

use super::auth::ROOT;
use super::{AlarmRequest, Store};
use crate::answer::Answer;
use crate::auth::{AuthRequest, PermissionKind};
use crate::error::Error;
use crate::number::LeaseId;
use crate::operation::{DeleteRangeRequest, Operation, PutRequest, RequestOp, TxnRequest};
use crate::range::{KeyRange, Ranges};
use crate::request::Caller;
use crate::rights::KeyRights;
use crate::tables::{KnownUser, User};
use alloc::sync::Arc;
use alloc::vec::Vec;

impl Store<'_, '_> {
    /// Checks that a caller may have an operation carried out.
    pub(super) fn authorize(&mut self, caller: &Caller, operation: &Operation) -> Result<(), Error> {
        let is_enabled = self.tables.setting(|settings| &mut settings.is_auth_enabled, || self.auth().enabled);
        if !is_enabled || *operation == Operation::Status {
            return Ok(());
        }
        let (name, login) = match caller {
            Caller::Anonymous => return Err(Error::UserEmpty),
            Caller::Unproven => return Err(Error::InvalidAuthToken),
            Caller::User { name, login } => (name, *login),
        };
        let known = self.known_user(name);
        let KnownUser { user, keys, .. } = match (known.as_deref(), login) {
            // A login counts only until the password is changed.
            (Some(known), Some(login)) if login >= known.user.since => known,
            (Some(_) | None, Some(_)) => return Err(Error::InvalidAuthToken),
            (Some(known), None) => known,
            (None, None) => return Err(Error::PermissionDenied),
        };
        if user.roles.iter().any(|role| role == ROOT) {
            return Ok(());
        }
        let is_allowed = match operation {
            Operation::Range(_)
            | Operation::HeldRange(_)
            | Operation::Events(_)
            | Operation::Put(_)
            | Operation::DeleteRange(_)
            | Operation::Txn(_)
            | Operation::LeaseGrant { .. }
            | Operation::LeaseRevoke { .. }
            | Operation::LeaseRenew { .. }
            | Operation::LeaseTimeToLive { .. }
            | Operation::LeaseKeys { .. }
            | Operation::Leases { .. }
            | Operation::Status
            | Operation::Alarm(AlarmRequest::List) => true,
            Operation::Auth(AuthRequest::UserGet { name: other }) => other == name,
            Operation::Auth(AuthRequest::RoleGet { role }) => user.roles.contains(role),
            Operation::Alarm(_)
            | Operation::Auth(_)
            | Operation::Compact { .. }
            | Operation::LeaseExpired { .. }
            | Operation::ReadableEvents(_)
            | Operation::RetainedEvents(_)
            | Operation::Sweep
            | Operation::Gateways(_)
            | Operation::Encryption(_)
            | Operation::Hash(_) => false,
        };
        if is_allowed { self.allow_keys(keys, operation) } else { Err(Error::PermissionDenied) }
    }

    /// Checks the keys that an operation names, and the keys of the leases that it names.
    pub(super) fn allow_keys(&mut self, rights: &KeyRights, operation: &Operation) -> Result<(), Error> {
        match operation {
            Operation::Range(request) | Operation::HeldRange(request) => allow(&rights.read, &request.range),
            Operation::Events(request) => allow(&rights.read, &request.range),
            Operation::Put(request) => self.allow_put(rights, request),
            Operation::DeleteRange(request) => allow_deletion(rights, request),
            Operation::Txn(request) => self.allow_txn(rights, request),
            Operation::LeaseRevoke { id } => self.allow_lease(&rights.write, *id),
            Operation::LeaseRenew { ids } => {
                for id in ids {
                    self.allow_lease(&rights.write, *id)?;
                }
                Ok(())
            }
            Operation::LeaseTimeToLive { id, keys: true } | Operation::LeaseKeys { id, .. } => {
                self.allow_lease(&rights.read, *id)
            }
            Operation::Leases { after } => {
                let Answer::Leases { leases, .. } = self.leases(*after) else { return Ok(()) };
                for lease in leases {
                    self.allow_lease(&rights.read, lease.id)?;
                }
                Ok(())
            }
            Operation::LeaseGrant { .. }
            | Operation::LeaseTimeToLive { keys: false, .. }
            | Operation::LeaseExpired { .. }
            | Operation::ReadableEvents(_)
            | Operation::RetainedEvents(_)
            | Operation::Status
            | Operation::Alarm(_)
            | Operation::Auth(_)
            | Operation::Compact { .. }
            | Operation::Sweep
            | Operation::Gateways(_)
            | Operation::Encryption(_)
            | Operation::Hash(_) => Ok(()),
        }
    }

    fn known_user(&self, name: &str) -> Option<Arc<KnownUser>> {
        if let Some(last) = self.tables.settings().user.as_ref().filter(|last| last.name == name) {
            return Some(last.clone());
        }
        let user = self.user(name)?;
        let known = Arc::new(KnownUser { name: name.into(), keys: self.rights(&user), user });
        self.tables.settings().user = Some(known.clone());
        Some(known)
    }

    /// What the roles of a user allow. Nobody asks that of a user with the role root.
    fn rights(&self, user: &User) -> KeyRights {
        let mut rights = KeyRights::default();
        if user.roles.iter().any(|role| role == ROOT) {
            return rights;
        }
        for permission in user.roles.iter().filter_map(|role| self.role(role)).flat_map(|role| role.permissions) {
            if permission.kind != PermissionKind::Write {
                rights.read.add(&permission.range);
            }
            if permission.kind != PermissionKind::Read {
                rights.write.add(&permission.range);
            }
        }
        rights
    }

    fn allow_put(&mut self, rights: &KeyRights, request: &PutRequest) -> Result<(), Error> {
        let key = KeyRange::one(request.key.clone());
        allow(&rights.write, &key)?;
        // The answer would show the old value to somebody who may only write.
        if request.prev_kv {
            allow(&rights.read, &key)?;
        }
        // Who cannot revoke a lease must not give it further keys.
        self.allow_lease(&rights.write, request.lease)
    }

    /// Checks that a lease has no keys but these. Passes over all keys of a range at once.
    fn allow_lease(&mut self, allowed: &Ranges, id: LeaseId) -> Result<(), Error> {
        let mut from = Vec::new();
        loop {
            // The check is bounded, because one operation can name many leases, and each may span many ranges.
            self.visits = self.visits.checked_sub(1).ok_or(Error::RequestTooLarge)?;
            let Some(key) = self.keys_of(id, &from).next() else { return Ok(()) };
            match allowed.end_at(&key).ok_or(Error::PermissionDenied)? {
                Some(end) => from = end.to_vec(),
                None => return Ok(()),
            }
        }
    }

    fn allow_txn(&mut self, rights: &KeyRights, request: &TxnRequest) -> Result<(), Error> {
        for compare in &request.compare {
            allow(&rights.read, &compare.range)?;
        }
        for operation in request.success.iter().chain(&request.failure) {
            match operation {
                RequestOp::Empty => {}
                RequestOp::Range(request) => allow(&rights.read, &request.range)?,
                RequestOp::Put(request) => self.allow_put(rights, request)?,
                RequestOp::DeleteRange(request) => allow_deletion(rights, request)?,
                RequestOp::Txn(request) => self.allow_txn(rights, request)?,
            }
        }
        Ok(())
    }
}

fn allow(allowed: &Ranges, range: &KeyRange) -> Result<(), Error> {
    if allowed.contain(range) { Ok(()) } else { Err(Error::PermissionDenied) }
}

fn allow_deletion(rights: &KeyRights, request: &DeleteRangeRequest) -> Result<(), Error> {
    if request.prev_kv {
        allow(&rights.read, &request.range)?;
    }
    allow(&rights.write, &request.range)
}
