//! Applies the limits of the store to what an etcd has.
//!
//! The result keeps everything that [`Contents::write_with`] relies on. What is left out gives no user more rights.

use crate::found::{Auth, Found, Import, Item, Source, User};
use crate::keys::Keys;
use crate::messages;
use bytes::Bytes;
use std::collections::{BTreeMap, BTreeSet};
use synod_etcd::{
    Account, Contents, KeyRange, LeaseId, MAX_CHANGES, MAX_KEY_BYTES, MAX_NAME_BYTES, MAX_PASSWORD_BYTES,
    MAX_ROLE_PERMISSIONS, MAX_TTL, MAX_USER_ROLES, MAX_USERS, MIN_TTL, Permission, PermissionKind, Revision, Seconds,
};
use synod_kernel::request::MAX_REQUEST_BYTES;

/// The user that must be there, and the role that allows everything whether it was added or not.
const ROOT: &str = "root";
/// A revision or a version, at most. It leaves the store room to count on.
const COUNT_MAX: i64 = 1 << 62;

/// Something that an etcd has and the store cannot take.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Loss {
    /// What it is, or what it is a part of.
    pub item: Item,
    /// Why it cannot be taken, and what is left out.
    pub limit: Limit,
}

/// A limit of the store. The text says what is left out for its sake.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[allow(missing_docs, reason = "each has its text")]
pub enum Limit {
    #[error("left out, because a key has at most {MAX_KEY_BYTES} bytes")]
    KeyBytes,
    #[error("left out, because a value has at most {MAX_REQUEST_BYTES} bytes")]
    ValueBytes,
    #[error("left out, because a lease has at most {MAX_CHANGES} keys")]
    LeaseKeys,
    #[error("loses its lease, which etcd does not have; the key never expires")]
    LeaseGone,
    #[error("shortened, because a lease lasts at most {MAX_TTL} seconds")]
    Ttl,
    #[error("left out, because a name is UTF-8 of 1 to {MAX_NAME_BYTES} bytes")]
    Name,
    #[error("left out, because there are at most {MAX_USERS} users, and as many roles")]
    Count,
    #[error("loses its password, because a hash has at most {MAX_PASSWORD_BYTES} bytes")]
    PasswordBytes,
    #[error("loses its last roles, because a user has at most {MAX_USER_ROLES}")]
    UserRoles,
    #[error("loses a permission whose kind or range is not valid")]
    Permission,
    #[error("loses a permission, because a key has at most {MAX_KEY_BYTES} bytes")]
    PermissionBytes,
    #[error("loses its last permissions, because a role has at most {MAX_ROLE_PERMISSIONS}")]
    RolePermissions,
}

/// Contents that no etcd has.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[error("{0}")]
pub struct Impossible(pub(crate) &'static str);

pub(crate) fn fit(found: Found, source: Source) -> Result<Import, Impossible> {
    check(&found)?;
    let Found { revision, keys, leases, auth: Auth { is_enabled, users, roles }, alarms } = found;
    let mut losses = Losses::default();
    let leases = losses.leases(leases);
    let keys = losses.keys(keys, &leases);
    let roles: BTreeMap<_, _> = (losses.named(roles, Item::Role).into_iter())
        .map(|(name, permissions)| (name.clone(), losses.permissions(name, permissions)))
        .collect();
    let users = (losses.named(users, Item::User).into_iter())
        .map(|(name, user)| (name.clone(), losses.account(name, user, &roles)))
        .collect();
    let revision = Revision::new(revision);
    let contents = Contents { revision, keys: Vec::new(), leases, is_auth_enabled: is_enabled, users, roles };
    let alarms = alarms.into_iter().map(|kind| match kind {
        1 => "NOSPACE",
        2 => "CORRUPT",
        _ => "UNKNOWN",
    });
    Ok(Import { contents, keys, losses: losses.0, alarms: alarms.collect(), source })
}

fn check(Found { revision, keys, leases, auth, .. }: &Found) -> Result<(), Impossible> {
    let is_possible = |kv: messages::KeyValue| {
        (2..=*revision).contains(&kv.mod_revision)
            && (1..=kv.mod_revision).contains(&kv.create_revision)
            && (1..=COUNT_MAX).contains(&kv.version)
    };
    let has_root = auth.users.get(ROOT.as_bytes()).is_some_and(|root| root.roles.iter().any(|role| role == ROOT));
    let rules = [
        ((1..=COUNT_MAX).contains(revision), "the revision is not possible"),
        (keys.messages().next().is_none_or(|first| !first.key.is_empty()), "a key is empty"),
        (keys.messages().all(is_possible), "the revisions or the version of a key are not possible"),
        (!leases.contains_key(&0), "a lease has no id"),
        (has_root || !auth.is_enabled, "authentication is enabled, but there is no user root with the role root"),
    ];
    for (holds, otherwise) in rules {
        if !holds {
            return Err(Impossible(otherwise));
        }
    }
    Ok(())
}

#[derive(Default)]
struct Losses(Vec<Loss>);

impl Losses {
    fn add(&mut self, item: Item, limit: Limit) {
        self.0.push(Loss { item, limit });
    }

    fn leases(&mut self, leases: BTreeMap<i64, i64>) -> BTreeMap<LeaseId, Seconds> {
        let mut fitted = BTreeMap::new();
        for (id, ttl) in leases {
            let id = LeaseId::new(id);
            let ttl = Seconds::new(ttl);
            if ttl > MAX_TTL {
                self.add(Item::Lease(id), Limit::Ttl);
            }
            fitted.insert(id, ttl.clamp(MIN_TTL, MAX_TTL));
        }
        fitted
    }

    fn keys(&mut self, mut keys: Keys, leases: &BTreeMap<LeaseId, Seconds>) -> Keys {
        for key in std::mem::take(&mut keys.too_long) {
            self.add(Item::Key(key), Limit::KeyBytes);
        }
        let mut room: BTreeMap<_, _> = leases.keys().map(|id| (*id, 0..MAX_CHANGES)).collect();
        for kv in keys.clone().messages() {
            let lease = LeaseId::new(kv.lease);
            let exceeded = if kv.value.len() > MAX_REQUEST_BYTES {
                Some(Limit::ValueBytes)
            } else if let Some(room) = room.get_mut(&lease) {
                // A key that is left out for its value takes no room in its lease.
                let place = room.next();
                place.is_none().then_some(Limit::LeaseKeys)
            } else {
                None
            };
            if let Some(limit) = exceeded {
                keys.remove(&kv.key);
                self.add(Item::Key(kv.key), limit);
            } else if lease != LeaseId::NONE && !leases.contains_key(&lease) {
                self.add(Item::Key(kv.key.clone()), Limit::LeaseGone);
                keys.insert(messages::KeyValue { lease: LeaseId::NONE.get(), ..kv });
            }
        }
        keys
    }

    /// The users or the roles that have valid names, as many as there is room for. Root comes first.
    fn named<T>(&mut self, mut all: BTreeMap<Bytes, T>, item: fn(Bytes) -> Item) -> Vec<(String, T)> {
        let mut taken = Vec::new();
        for (name, record) in all.remove_entry(ROOT.as_bytes()).into_iter().chain(all) {
            match str::from_utf8(&name).ok().filter(|text| (1..=MAX_NAME_BYTES).contains(&text.len())) {
                None => self.add(item(name), Limit::Name),
                Some(_) if taken.len() == MAX_USERS => self.add(item(name), Limit::Count),
                Some(text) => taken.push((text.to_owned(), record)),
            }
        }
        taken
    }

    fn permissions(&mut self, role: String, permissions: Vec<messages::Permission>) -> Vec<Permission> {
        // They have no effect, and a running etcd may show others than it has stored.
        if role == ROOT {
            return Vec::new();
        }
        let item = Item::Role(role.into());
        let mut kinds = BTreeMap::new();
        for messages::Permission { kind, key, range_end } in permissions {
            let kinds_by_number = [PermissionKind::Read, PermissionKind::Write, PermissionKind::ReadWrite];
            let kind = usize::try_from(kind).ok().and_then(|kind| kinds_by_number.get(kind).copied());
            let is_range = !key.is_empty() && (matches!(range_end[..], [] | [0]) || key < range_end);
            match kind {
                None => self.add(item.clone(), Limit::Permission),
                Some(_) if !is_range => self.add(item.clone(), Limit::Permission),
                Some(_) if key.len().max(range_end.len()) > MAX_KEY_BYTES => {
                    self.add(item.clone(), Limit::PermissionBytes);
                }
                // etcd can have a range twice, and then allows what either entry allows.
                Some(kind) => {
                    let known = kinds.entry((key, range_end)).or_insert(kind);
                    *known = if *known == kind { kind } else { PermissionKind::ReadWrite };
                }
            }
        }
        if kinds.len() > MAX_ROLE_PERMISSIONS {
            self.add(item, Limit::RolePermissions);
        }
        let permission = |((key, range_end), kind)| Permission { kind, range: KeyRange { key, range_end } };
        kinds.into_iter().take(MAX_ROLE_PERMISSIONS).map(permission).collect()
    }

    fn account(&mut self, name: String, user: User, known: &BTreeMap<String, Vec<Permission>>) -> Account {
        let item = Item::User(name.into());
        let User { mut password, roles } = user;
        if password.as_ref().is_some_and(|hash| hash.len() > MAX_PASSWORD_BYTES) {
            self.add(item.clone(), Limit::PasswordBytes);
            password = Some(Bytes::new());
        }
        // A role that is not there allows nothing, or is among the losses already.
        let roles = roles.iter().filter_map(|role| str::from_utf8(role).ok());
        let mut roles: BTreeSet<_> = roles.filter(|role| *role == ROOT || known.contains_key(*role)).collect();
        if roles.len() > MAX_USER_ROLES {
            self.add(item, Limit::UserRoles);
            roles = roles.take(ROOT).into_iter().chain(roles).take(MAX_USER_ROLES).collect();
        }
        Account { password, roles: roles.into_iter().map(str::to_owned).collect() }
    }
}

#[cfg(test)]
mod tests;
