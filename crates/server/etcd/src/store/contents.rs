//! What a store holds without its history: what is taken over from etcd, and from the key-value store.

use super::auth::ROOT;
use crate::answer::KeyValue;
use crate::auth::Permission;
use crate::number::{AuthRevision, LeaseId, Renewal, Revision, Seconds};
use crate::operation::Position;
use crate::tables::{self, AUTH, Auth, Change, KEYS, LEASES, Lease, ROLES, Role, Tables, USERS, User, entry};
use alloc::collections::BTreeMap;
use alloc::string::String;
use alloc::vec::Vec;
use bytes::Bytes;
use synod_kernel::Encode;
use synod_kernel::plain;
use synod_state::Space;
use synod_state::map::Entry;

/// The current keys, leases, users and roles of a store.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Contents {
    /// The revision of the store.
    pub revision: Revision,
    /// The keys, in order.
    pub keys: Vec<KeyValue>,
    /// The time for which each lease was granted.
    pub leases: BTreeMap<LeaseId, Seconds>,
    /// Whether callers may do only what their roles allow.
    pub is_auth_enabled: bool,
    /// The users by their names.
    pub users: BTreeMap<String, Account>,
    /// The permissions of each role, in the order of their ranges, each of which is there once.
    pub roles: BTreeMap<String, Vec<Permission>>,
}

/// A user.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Account {
    /// The hash of its password, if it has one.
    pub password: Option<Bytes>,
    /// Its roles, in order.
    pub roles: Vec<String>,
}

impl Contents {
    /// The contents of the store in a space.
    ///
    /// # Panics
    /// If this store has not written the space.
    pub fn of(space: &mut Space<'_>) -> Self {
        Self { keys: Self::keys_of(space).collect(), ..Self::without_keys(space) }
    }

    /// The keys of the store in a space, one after the other.
    pub(super) fn keys_of<'s>(space: &'s Space<'_>) -> impl Iterator<Item = KeyValue> + use<'s> {
        let space: &'s Space<'s> = space;
        space.scan(&[KEYS], Some(&[KEYS + 1])).map(|(_, position)| {
            let change = space.value(&tables::change(tables::read(position)));
            tables::read::<Change>(change.expect("a key has its latest change")).kv.into_current()
        })
    }

    /// The contents of the store in a space, except for its keys.
    pub(super) fn without_keys(space: &mut Space<'_>) -> Self {
        let tables = Tables::open(space);
        let all = |table: u8| tables.range(&[table], &[table + 1]).without_prefix(1);
        let lease = |(id, lease): Entry<'_>| (tables::lease_in(&id), tables::read::<Lease>(lease).ttl);
        let name = |name: &[u8]| String::from_utf8_lossy(name).into_owned();
        let account = |User { password, roles, .. }| Account { password, roles };
        Self {
            revision: tables.totals.revision,
            keys: Vec::new(),
            leases: all(LEASES).map(lease).collect(),
            is_auth_enabled: tables.get(&[AUTH]).is_some_and(|auth| tables::read::<Auth>(auth).enabled),
            users: all(USERS).map(|(key, user)| (name(&key), account(tables::read(user)))).collect(),
            roles: all(ROLES).map(|(key, role)| (name(&key), tables::read::<Role>(role).permissions)).collect(),
        }
    }

    /// Gives each user the password that it has in another store, if it is there. That store need not be trusted.
    pub fn take_passwords(&mut self, other: &Space<'_>) {
        for (name, account) in &mut self.users {
            let record = other.get(&entry(USERS, &[name.as_bytes()]));
            if let Some(Ok(User { password, .. })) = record.cloned().map(plain::decode) {
                account.password = password;
            }
        }
    }

    /// Writes the contents to an empty space. Their revision is the oldest one that can be read there, events begin
    /// with the next one, and every lease begins its time. Returns the bytes that count for the quota.
    ///
    /// The caller has checked that the contents keep the limits of the store, that no key is younger than the store,
    /// and that the lease of each key is there.
    ///
    /// # Panics
    /// If authentication is enabled, and nobody may do everything.
    pub fn write_to(mut self, space: &mut Space<'_>) -> u64 {
        let keys = core::mem::take(&mut self.keys);
        self.write_with(keys.into_iter(), space)
    }

    /// Writes the contents into a space, with `keys` in place of their own keys. `keys` need not fit into memory.
    ///
    /// # Panics
    /// As [`Contents::write_to`].
    pub fn write_with(self, keys: impl Iterator<Item = KeyValue>, space: &mut Space<'_>) -> u64 {
        let Self { revision, keys: _, leases, is_auth_enabled: enabled, users, roles } = self;
        assert!(!enabled || users.get(ROOT).is_some_and(|root| root.roles.iter().any(|role| role == ROOT)));
        let mut tables = Tables::open(space);
        let mut attached = BTreeMap::<LeaseId, u32>::new();
        for kv in keys {
            // Each key is stored as a change at its own revision, behind the keys that this revision has so far.
            let first = tables::change(Position::first(kv.mod_revision));
            let behind = tables::change(Position { revision: kv.mod_revision, index: u32::MAX });
            let index = tables.space().last(&first, &behind).map_or(0, |(last, _)| tables::changed_at(&last).index + 1);
            let position = Position { revision: kv.mod_revision, index };
            tables.set(&entry(KEYS, &[&kv.key]), &position.to_bytes());
            if kv.lease != LeaseId::NONE {
                *attached.entry(kv.lease).or_default() += 1;
                tables.set(&tables::lease_key(kv.lease, &kv.key), &[]);
            }
            tables.set(&tables::change(position), &Change::first(kv).to_bytes());
        }
        for (id, ttl) in leases {
            let renewal = Renewal::new(tables.totals.renewal.get() + 1);
            let keys = attached.remove(&id).unwrap_or(0);
            tables.totals.renewal = renewal;
            tables.set(&tables::renewal(renewal), &id.to_bytes());
            tables.set(&tables::lease(id), &Lease { ttl, renewal, keys, votes: Vec::new() }.to_bytes());
        }
        // No token of an earlier cluster is valid, because its login has a lower number.
        let since = AuthRevision::new(revision.get().max(2));
        let count = |count| u32::try_from(count).expect("there are few");
        if !users.is_empty() || !roles.is_empty() {
            let auth = Auth { enabled, revision: since, users: count(users.len()), roles: count(roles.len()) };
            tables.set(&[AUTH], &auth.to_bytes());
        }
        for (name, Account { password, roles }) in users {
            tables.set(&entry(USERS, &[name.as_bytes()]), &User { password, since, roles }.to_bytes());
        }
        for (name, permissions) in roles {
            tables.set(&entry(ROLES, &[name.as_bytes()]), &Role { permissions }.to_bytes());
        }
        if revision > Revision::FIRST {
            let totals = &mut tables.totals;
            totals.revision = revision;
            totals.compacted = revision;
            totals.swept = Position::first(revision.next());
        }
        let bytes = tables.totals.bytes;
        tables.close();
        bytes
    }
}
