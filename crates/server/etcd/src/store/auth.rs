//! Users and roles.
//!
//! Each change has a revision of its own. A user who logged in before its password changed has to do so again.

use super::Store;
use crate::auth::{AuthRequest, AuthResponse, Permission, PermissionKind};
use crate::error::Error;
use crate::number::AuthRevision;
use crate::range::KeyRange;
use crate::tables::{self, AUTH, Auth, ROLES, Role, USERS, User, entry};
use crate::{MAX_ROLE_PERMISSIONS, MAX_USER_ROLES, MAX_USERS};
use alloc::borrow::ToOwned;
use alloc::string::String;
use alloc::vec;
use alloc::vec::Vec;
use bytes::Bytes;
use synod_kernel::Encode;

/// The name of the user that must be there, and of the role that allows everything.
pub(super) const ROOT: &str = "root";

impl Store<'_, '_> {
    pub(super) fn auth(&self) -> Auth {
        self.tables.get(&[AUTH]).map_or(Auth::EMPTY, tables::read)
    }

    pub(super) fn user(&self, name: &str) -> Option<User> {
        self.tables.get(&entry(USERS, &[name.as_bytes()])).map(tables::read)
    }

    pub(super) fn role(&self, role: &str) -> Option<Role> {
        self.tables.get(&entry(ROLES, &[role.as_bytes()])).map(tables::read)
    }

    pub(super) fn administer(&mut self, request: &AuthRequest) -> Result<AuthResponse, Error> {
        match request {
            AuthRequest::Enable => self.enable()?,
            AuthRequest::Disable => {
                if self.auth().enabled {
                    self.change_auth(|auth| auth.enabled = false);
                }
            }
            AuthRequest::UserAdd { name, password } => self.add_user(name, password.as_ref())?,
            AuthRequest::UserDelete { name } => self.delete_user(name)?,
            AuthRequest::UserChangePassword { name, password } => self.change_password(name, password)?,
            AuthRequest::UserGrantRole { name, role } => self.grant_role(name, role)?,
            AuthRequest::UserRevokeRole { name, role } => self.revoke_role(name, role)?,
            AuthRequest::RoleAdd { role } => self.add_role(role)?,
            AuthRequest::RoleDelete { role } => self.delete_role(role)?,
            AuthRequest::RoleGrantPermission { role, permission } => self.grant_permission(role, permission)?,
            AuthRequest::RoleRevokePermission { role, range } => self.revoke_permission(role, range)?,
            AuthRequest::Status => {
                let Auth { enabled, revision, .. } = self.auth();
                return Ok(AuthResponse::Status { enabled, auth_revision: revision });
            }
            AuthRequest::UserGet { name } => {
                return Ok(AuthResponse::Names(self.user(name).ok_or(Error::UserNotFound)?.roles));
            }
            AuthRequest::UserList => return Ok(AuthResponse::Names(self.names(USERS))),
            AuthRequest::RoleGet { role } => return self.permissions(role).map(AuthResponse::Permissions),
            AuthRequest::RoleList => return Ok(AuthResponse::Names(self.names(ROLES))),
            AuthRequest::UserPassword { name } => return self.password(name),
        }
        Ok(AuthResponse::Done)
    }

    /// Makes a change at a new revision, and returns that.
    pub(super) fn change_auth(&mut self, change: impl FnOnce(&mut Auth)) -> AuthRevision {
        let mut auth = self.auth();
        auth.revision = AuthRevision::new(auth.revision.get() + 1);
        change(&mut auth);
        self.tables.set(&[AUTH], &auth.to_bytes());
        auth.revision
    }

    fn save_user(&mut self, name: &str, user: &User) {
        self.change_setting(&entry(USERS, &[name.as_bytes()]), Some(user.to_bytes()));
    }

    fn save_role(&mut self, role: &str, permissions: Vec<Permission>) {
        self.change_setting(&entry(ROLES, &[role.as_bytes()]), Some(Role { permissions }.to_bytes()));
    }

    fn names(&self, table: u8) -> Vec<String> {
        let name = |key: &[u8]| core::str::from_utf8(&key[1..]).expect("it was written as text").to_owned();
        self.tables.range(&[table], &[table + 1]).map(|(key, _)| name(&key)).collect()
    }

    fn enable(&mut self) -> Result<(), Error> {
        let auth = self.auth();
        if !auth.enabled {
            let root = self.user(ROOT).ok_or(Error::RootUserNotFound)?;
            if !root.roles.iter().any(|role| role == ROOT) {
                return Err(Error::RootRoleNotGranted);
            }
            self.tables.set(&[AUTH], &Auth { enabled: true, ..auth }.to_bytes());
        }
        Ok(())
    }

    /// Refuses what would leave nobody who may do everything.
    fn spare_root(&self, name: &str) -> Result<(), Error> {
        if name == ROOT && self.auth().enabled { Err(Error::InvalidAuthManagement) } else { Ok(()) }
    }

    fn add_user(&mut self, name: &str, password: Option<&Bytes>) -> Result<(), Error> {
        self.check_quota()?;
        if self.user(name).is_some() {
            return Err(Error::UserExists);
        }
        if self.auth().users as usize == MAX_USERS {
            return Err(Error::TooManyRequests);
        }
        let since = self.change_auth(|auth| auth.users += 1);
        self.save_user(name, &User { password: password.cloned(), since, roles: Vec::new() });
        Ok(())
    }

    fn delete_user(&mut self, name: &str) -> Result<(), Error> {
        self.spare_root(name)?;
        self.user(name).ok_or(Error::UserNotFound)?;
        self.change_setting(&entry(USERS, &[name.as_bytes()]), None);
        self.change_auth(|auth| auth.users -= 1);
        Ok(())
    }

    fn change_password(&mut self, name: &str, password: &Bytes) -> Result<(), Error> {
        let user = self.user(name).ok_or(Error::UserNotFound)?;
        let since = self.change_auth(|_| {});
        let password = user.password.is_some().then(|| password.clone());
        self.save_user(name, &User { password, since, ..user });
        Ok(())
    }

    fn password(&self, name: &str) -> Result<AuthResponse, Error> {
        let auth = self.auth();
        if !auth.enabled {
            return Err(Error::AuthNotEnabled);
        }
        if self.tables.space().recorder().is_some_and(|recorder| !recorder.may_check_logins()) {
            return Err(Error::PermissionDenied);
        }
        let hash = self.user(name).and_then(|user| user.password).ok_or(Error::AuthFailed)?;
        Ok(AuthResponse::Password { hash, auth_revision: auth.revision })
    }

    fn grant_role(&mut self, name: &str, role: &str) -> Result<(), Error> {
        self.check_quota()?;
        let mut user = self.user(name).ok_or(Error::UserNotFound)?;
        // As in etcd, this role allows everything whether it was added or not.
        if role != ROOT && self.role(role).is_none() {
            return Err(Error::RoleNotFound);
        }
        if let Err(position) = user.roles.binary_search_by(|other| other.as_str().cmp(role)) {
            if user.roles.len() == MAX_USER_ROLES {
                return Err(Error::TooManyRequests);
            }
            user.roles.insert(position, role.to_owned());
            self.save_user(name, &user);
            self.change_auth(|_| {});
        }
        Ok(())
    }

    fn revoke_role(&mut self, name: &str, role: &str) -> Result<(), Error> {
        if role == ROOT {
            self.spare_root(name)?;
        }
        let mut user = self.user(name).ok_or(Error::UserNotFound)?;
        let position = user.roles.iter().position(|other| other == role).ok_or(Error::RoleNotGranted)?;
        user.roles.remove(position);
        self.save_user(name, &user);
        self.change_auth(|_| {});
        Ok(())
    }

    fn add_role(&mut self, role: &str) -> Result<(), Error> {
        self.check_quota()?;
        if self.role(role).is_some() {
            return Err(Error::RoleExists);
        }
        if self.auth().roles as usize == MAX_USERS {
            return Err(Error::TooManyRequests);
        }
        self.save_role(role, Vec::new());
        self.change_auth(|auth| auth.roles += 1);
        Ok(())
    }

    fn delete_role(&mut self, role: &str) -> Result<(), Error> {
        self.spare_root(role)?;
        self.role(role).ok_or(Error::RoleNotFound)?;
        self.change_setting(&entry(ROLES, &[role.as_bytes()]), None);
        self.withdraw_role(role);
        self.change_auth(|auth| auth.roles -= 1);
        Ok(())
    }

    /// Takes a role that is deleted from its users, or a later role of the same name would give them its permissions.
    pub(super) fn withdraw_role(&mut self, role: &str) {
        for name in self.names(USERS) {
            if let Some(mut user) = self.user(&name).filter(|user| user.roles.iter().any(|other| other == role)) {
                user.roles.retain(|other| other != role);
                self.save_user(&name, &user);
            }
        }
    }

    fn permissions(&self, role: &str) -> Result<Vec<Permission>, Error> {
        let Role { permissions } = self.role(role).ok_or(Error::RoleNotFound)?;
        let everything = KeyRange { key: Bytes::new(), range_end: Bytes::from_static(b"\0") };
        let everything = Permission { kind: PermissionKind::ReadWrite, range: everything };
        Ok(if role == ROOT { vec![everything] } else { permissions })
    }

    fn grant_permission(&mut self, role: &str, permission: &Permission) -> Result<(), Error> {
        self.check_quota()?;
        let Role { mut permissions } = self.role(role).ok_or(Error::RoleNotFound)?;
        match find(&permissions, &permission.range) {
            Ok(position) => permissions[position].kind = permission.kind,
            Err(_) if permissions.len() == MAX_ROLE_PERMISSIONS => return Err(Error::TooManyRequests),
            Err(position) => permissions.insert(position, permission.clone()),
        }
        self.save_role(role, permissions);
        self.change_auth(|_| {});
        Ok(())
    }

    fn revoke_permission(&mut self, role: &str, range: &KeyRange) -> Result<(), Error> {
        let Role { mut permissions } = self.role(role).ok_or(Error::RoleNotFound)?;
        let position = find(&permissions, range).map_err(|_| Error::PermissionNotGranted)?;
        permissions.remove(position);
        self.save_role(role, permissions);
        self.change_auth(|_| {});
        Ok(())
    }
}

/// Where the permission for a range is, or belongs.
fn find(permissions: &[Permission], range: &KeyRange) -> Result<usize, usize> {
    let sort_key = |range: &KeyRange| (range.key.clone(), range.range_end.clone());
    permissions.binary_search_by(|permission| sort_key(&permission.range).cmp(&sort_key(range)))
}
