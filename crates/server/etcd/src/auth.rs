//! Users and roles: what can be asked about them, and the answers.
//!
//! The names are those of etcd's protocol.

use crate::error::Error;
use crate::number::AuthRevision;
use crate::range::KeyRange;
use crate::{MAX_KEY_BYTES, MAX_NAME_BYTES, MAX_PASSWORD_BYTES, MAX_ROLE_PERMISSIONS, MAX_USERS};
use alloc::borrow::ToOwned;
use alloc::string::String;
use alloc::vec::Vec;
use bytes::Bytes;
use synod_kernel::{Malformed, Reader, Writer, wire};

/// An operation on users and roles. Passwords are hashed by whoever sends it.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub enum AuthRequest {
    /// From now on callers may do only what their roles allow. There must be a user `root` with the role `root`.
    Enable,
    /// From now on all callers may do everything.
    Disable,
    /// Asks whether users are told apart.
    Status,
    /// Adds a user without roles.
    UserAdd {
        /// Its name.
        name: String,
        /// The hash of its password; `None` if it cannot log in with one.
        password: Option<Bytes>,
    },
    /// Lists the roles of a user.
    UserGet {
        /// Its name.
        name: String,
    },
    /// Lists all users.
    UserList,
    /// Removes a user.
    UserDelete {
        /// Its name.
        name: String,
    },
    /// Gives a user another password, unless it has none. It has to log in again.
    UserChangePassword {
        /// Its name.
        name: String,
        /// The hash of its new password.
        password: Bytes,
    },
    /// Gives a role to a user.
    UserGrantRole {
        /// The user.
        name: String,
        /// The role.
        role: String,
    },
    /// Takes a role from a user.
    UserRevokeRole {
        /// The user.
        name: String,
        /// The role.
        role: String,
    },
    /// Adds a role without permissions.
    RoleAdd {
        /// Its name.
        role: String,
    },
    /// Lists the permissions of a role.
    RoleGet {
        /// Its name.
        role: String,
    },
    /// Lists all roles.
    RoleList,
    /// Removes a role, also from its users.
    RoleDelete {
        /// Its name.
        role: String,
    },
    /// Gives a permission to a role, and replaces the one for the same range.
    RoleGrantPermission {
        /// The role.
        role: String,
        /// What it allows.
        permission: Permission,
    },
    /// Takes a permission from a role.
    RoleRevokePermission {
        /// The role.
        role: String,
        /// The range of the permission.
        range: KeyRange,
    },
    /// Asks for the hash of a user's password, to check the one that it has given.
    UserPassword {
        /// Its name.
        name: String,
    },
}

/// What a role allows.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct Permission {
    /// What may be done.
    pub kind: PermissionKind,
    /// With which keys.
    pub range: KeyRange,
}

/// What may be done with keys.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum PermissionKind {
    /// They may be read and watched.
    Read,
    /// They may be written and deleted.
    Write,
    /// Both.
    ReadWrite,
}

/// The answer to an [`AuthRequest`].
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub enum AuthResponse {
    /// It is as it was to be.
    Done,
    /// Whether users are told apart.
    Status {
        /// Whether they are.
        enabled: bool,
        /// How often users and roles have changed.
        auth_revision: AuthRevision,
    },
    /// The users, the roles, or the roles of a user, in order.
    Names(Vec<String>),
    /// The permissions of a role, in the order of their ranges.
    Permissions(Vec<Permission>),
    /// A user who can log in.
    Password {
        /// The hash of its password.
        hash: Bytes,
        /// As of when: see [`Caller::User`](crate::Caller::User).
        auth_revision: AuthRevision,
    },
}

impl AuthRequest {
    pub(crate) fn is_read_only(&self) -> bool {
        match self {
            Self::Status
            | Self::UserGet { .. }
            | Self::UserList
            | Self::RoleGet { .. }
            | Self::RoleList
            | Self::UserPassword { .. } => true,
            Self::Enable
            | Self::Disable
            | Self::UserAdd { .. }
            | Self::UserDelete { .. }
            | Self::UserChangePassword { .. }
            | Self::UserGrantRole { .. }
            | Self::UserRevokeRole { .. }
            | Self::RoleAdd { .. }
            | Self::RoleDelete { .. }
            | Self::RoleGrantPermission { .. }
            | Self::RoleRevokePermission { .. } => false,
        }
    }

    /// Whether it may add to what is stored.
    pub(crate) fn may_grow(&self) -> bool {
        match self {
            Self::UserAdd { .. }
            | Self::UserGrantRole { .. }
            | Self::RoleAdd { .. }
            | Self::RoleGrantPermission { .. } => true,
            Self::Enable
            | Self::Disable
            | Self::Status
            | Self::UserGet { .. }
            | Self::UserList
            | Self::UserDelete { .. }
            | Self::UserChangePassword { .. }
            | Self::UserRevokeRole { .. }
            | Self::RoleGet { .. }
            | Self::RoleList
            | Self::RoleDelete { .. }
            | Self::RoleRevokePermission { .. }
            | Self::UserPassword { .. } => false,
        }
    }

    /// The names in it.
    fn names(&self) -> [&str; 2] {
        match self {
            Self::Enable | Self::Disable | Self::Status | Self::UserList | Self::RoleList => ["", ""],
            Self::UserAdd { name, .. }
            | Self::UserGet { name }
            | Self::UserDelete { name }
            | Self::UserChangePassword { name, .. }
            | Self::UserPassword { name } => [name, ""],
            Self::UserGrantRole { name, role } | Self::UserRevokeRole { name, role } => [name, role],
            Self::RoleAdd { role }
            | Self::RoleGet { role }
            | Self::RoleDelete { role }
            | Self::RoleGrantPermission { role, .. }
            | Self::RoleRevokePermission { role, .. } => [role, ""],
        }
    }

    /// Checks the limits, and what is wrong whatever users and roles there are.
    pub(crate) fn check(&self) -> Result<(), Error> {
        if self.names().iter().any(|name| name.len() > MAX_NAME_BYTES) {
            return Err(Error::RequestTooLarge);
        }
        if let Self::UserAdd { name, .. } = self
            && name.is_empty()
        {
            return Err(Error::UserEmpty);
        }
        if let Self::RoleAdd { role } = self
            && role.is_empty()
        {
            return Err(Error::RoleEmpty);
        }
        if let Self::RoleGrantPermission { permission: Permission { range, .. }, .. } = self {
            if range.key.is_empty() || range.is_inverted() {
                return Err(Error::InvalidAuthManagement);
            }
            if range.key.len().max(range.range_end.len()) > MAX_KEY_BYTES {
                return Err(Error::RequestTooLarge);
            }
        }
        Ok(())
    }
}

wire!(enum AuthRequest("operation on users") {
    0 => Enable,
    1 => Disable,
    2 => Status,
    3 => UserAdd { name: with(write_name, read_name), password: optional_bytes("password", MAX_PASSWORD_BYTES) },
    4 => UserGet { name: with(write_name, read_name) },
    5 => UserList,
    6 => UserDelete { name: with(write_name, read_name) },
    7 => UserChangePassword {
        name: with(write_name, read_name),
        password: bytes("password", MAX_PASSWORD_BYTES),
    },
    8 => UserGrantRole { name: with(write_name, read_name), role: with(write_name, read_name) },
    9 => UserRevokeRole { name: with(write_name, read_name), role: with(write_name, read_name) },
    10 => RoleAdd { role: with(write_name, read_name) },
    11 => RoleGet { role: with(write_name, read_name) },
    12 => RoleList,
    13 => RoleDelete { role: with(write_name, read_name) },
    14 => RoleGrantPermission { role: with(write_name, read_name), permission },
    15 => RoleRevokePermission { role: with(write_name, read_name), range },
    16 => UserPassword { name: with(write_name, read_name) },
});
wire!(struct Permission { kind, range });
wire!(enum PermissionKind("kind of permission") { 0 => Read, 1 => Write, 2 => ReadWrite });
wire!(enum AuthResponse("answer about users") {
    0 => Done,
    1 => Status { enabled, auth_revision },
    2 => Names(names: with(write_names, read_names)),
    3 => Permissions(permissions: list("permissions", MAX_ROLE_PERMISSIONS)),
    4 => Password { hash: bytes("password", MAX_PASSWORD_BYTES), auth_revision },
});

pub(crate) fn write_name(name: &str, writer: &mut Writer) {
    writer.bytes(name.as_bytes());
}

pub(crate) fn read_name(reader: &mut Reader<'_>) -> Result<String, Malformed> {
    let name = reader.bytes("name", MAX_NAME_BYTES)?;
    core::str::from_utf8(&name).map(ToOwned::to_owned).map_err(|_| Malformed::Inconsistent("a name is not UTF-8"))
}

pub(crate) fn write_names(names: &[String], writer: &mut Writer) {
    writer.count(names.len());
    for name in names {
        write_name(name, writer);
    }
}

pub(crate) fn read_names(reader: &mut Reader<'_>) -> Result<Vec<String>, Malformed> {
    let count = reader.count("names", MAX_USERS)?;
    (0..count).map(|_| read_name(reader)).collect()
}
