//! Each limit of the store, from both sides.
#![allow(clippy::unwrap_used)]

use super::*;
use synod_state::Space;
use synod_state::map::MerkleMap;

/// The contents and the losses. The store must be able to hold the contents.
fn fitted(found: Found) -> (Contents, Vec<(Item, Limit)>) {
    let import = fit(Found { revision: 9, ..found }, Source::Snapshot).unwrap();
    let (losses, contents) = (import.losses.clone(), import.into_contents());
    let mut map = MerkleMap::new();
    contents.clone().write_to(&mut Space::new(&mut map));
    assert!(Contents::of(&mut Space::new(&mut map)) == contents);
    (contents, losses.into_iter().map(|Loss { item, limit }| (item, limit)).collect())
}

fn key(key: impl Into<Bytes>) -> messages::KeyValue {
    messages::KeyValue { key: key.into(), create_revision: 2, mod_revision: 3, version: 2, ..Default::default() }
}

fn all(messages: impl IntoIterator<Item = messages::KeyValue>) -> Keys {
    let mut keys = Keys::default();
    messages.into_iter().for_each(|kv| keys.insert(kv));
    keys
}

fn long(bytes: usize) -> Bytes {
    vec![b'a'; bytes].into()
}

fn numbered(count: usize) -> impl Iterator<Item = Bytes> {
    (0..count).map(|number| format!("{number:07}").into())
}

fn permission(kind: i32, key: impl Into<Bytes>, range_end: &'static str) -> messages::Permission {
    messages::Permission { kind, key: key.into(), range_end: range_end.into() }
}

#[test]
fn keys_and_values_that_are_too_long_are_left_out() {
    let largest = messages::KeyValue { value: long(MAX_REQUEST_BYTES), lease: -5, ..key(long(MAX_KEY_BYTES)) };
    let too_large = messages::KeyValue { value: long(2 * MAX_REQUEST_BYTES), ..key("b") };
    let keys = all([largest, key(long(MAX_KEY_BYTES + 1)), too_large]);
    let (contents, losses) = fitted(Found { keys, leases: [(-5, 60)].into(), ..Found::default() });
    assert_eq!(contents.keys.len(), 1);
    assert_eq!(
        losses,
        [(Item::Key(long(MAX_KEY_BYTES + 1)), Limit::KeyBytes), (Item::Key("b".into()), Limit::ValueBytes)]
    );
}

#[test]
fn leases_get_possible_times_and_a_key_outlives_a_lease_that_is_gone() {
    let (keys, leases) =
        (all([messages::KeyValue { lease: 4, ..key("a") }]), [(1, 1), (2, MAX_TTL.get()), (3, i64::MAX)]);
    let (contents, losses) = fitted(Found { keys, leases: leases.into(), ..Found::default() });
    assert_eq!(contents.leases.into_values().collect::<Vec<_>>(), [MIN_TTL, MAX_TTL, MAX_TTL]);
    assert_eq!(contents.keys[0].lease, LeaseId::NONE);
    assert_eq!(losses, [(Item::Lease(LeaseId::new(3)), Limit::Ttl), (Item::Key("a".into()), Limit::LeaseGone)]);
}

#[test]
fn a_lease_keeps_only_as_many_keys_as_its_end_can_delete() {
    let (mut losses, leased) = (Losses::default(), |name| messages::KeyValue { lease: 1, ..key(name) });
    let keys = losses.keys(all(numbered(MAX_CHANGES + 1).map(leased)), &[(LeaseId::new(1), MIN_TTL)].into());
    assert_eq!(
        (keys.count(), losses.0),
        (MAX_CHANGES, vec![Loss { item: Item::Key(format!("{MAX_CHANGES:07}").into()), limit: Limit::LeaseKeys }])
    );
}

#[test]
fn root_stays_root_however_many_users_and_roles_there_are() {
    let (not_text, too_long) = (Bytes::from_static(b"\xff"), long(MAX_NAME_BYTES + 1));
    let roles = numbered(MAX_USER_ROLES).chain([ROOT.into(), "missing".into(), not_text.clone()]).collect();
    let root = User { password: Some(long(MAX_PASSWORD_BYTES + 1)), roles };
    let users = numbered(MAX_USERS).chain([too_long.clone()]).map(|name| (name, User::default()));
    let roles = numbered(MAX_USER_ROLES).chain([long(MAX_NAME_BYTES), not_text.clone()]).map(|name| (name, Vec::new()));
    let auth = Auth { is_enabled: true, users: users.chain([(ROOT.into(), root)]).collect(), roles: roles.collect() };
    let (contents, losses) = fitted(Found { auth, ..Found::default() });
    let expected = [
        (Item::Role(not_text), Limit::Name),
        (Item::User(numbered(MAX_USERS).last().unwrap()), Limit::Count),
        (Item::User(too_long), Limit::Name),
        (Item::User(ROOT.into()), Limit::PasswordBytes),
        (Item::User(ROOT.into()), Limit::UserRoles),
    ];
    assert_eq!(losses, expected);
    let Account { password, roles } = &contents.users[ROOT];
    assert_eq!((password, roles.len(), &roles[MAX_USER_ROLES - 1][..]), (&Some(Bytes::new()), MAX_USER_ROLES, ROOT));
    assert_eq!((contents.users.len(), contents.roles.len()), (MAX_USERS, MAX_USER_ROLES + 1));
}

#[test]
fn permissions_are_sorted_and_merged_and_never_widened() {
    let odd = vec![
        permission(0, "b", "\0"),
        permission(0, "a", "b"),
        permission(1, "a", "b"),
        permission(0, "b", "\0"),
        permission(2, "", "\0"),
        permission(2, "b", "a"),
        permission(3, "c", ""),
        permission(2, long(MAX_KEY_BYTES + 1), ""),
    ];
    let many = |count| numbered(count).map(|key| permission(0, key, "")).collect();
    let roles = [("full", many(MAX_ROLE_PERMISSIONS)), ("many", many(MAX_ROLE_PERMISSIONS + 1)), ("odd", odd)];
    let roles = roles.map(|(name, permissions)| (name.into(), permissions)).into();
    let (contents, losses) = fitted(Found { auth: Auth { roles, ..Auth::default() }, ..Found::default() });
    let odd: Vec<_> = contents.roles["odd"].iter().map(|it| (it.range.key[0], it.kind)).collect();
    assert_eq!(odd, [(b'a', PermissionKind::ReadWrite), (b'b', PermissionKind::Read)]);
    assert_eq!(contents.roles["many"], contents.roles["full"]);
    let limits: Vec<_> = losses.into_iter().map(|(_, limit)| limit).collect();
    assert_eq!(limits, [&[Limit::RolePermissions][..], &[Limit::Permission; 3], &[Limit::PermissionBytes]].concat());
}

#[test]
fn what_no_etcd_has_is_refused() {
    let with = |keys: Vec<_>| Found { revision: 9, keys: all(keys), ..Found::default() };
    let impossible = [
        with(vec![key("")]),
        with(vec![messages::KeyValue { mod_revision: 10, ..key("a") }]),
        with(vec![messages::KeyValue { create_revision: 4, ..key("a") }]),
        with(vec![messages::KeyValue { version: 0, ..key("a") }]),
        Found { revision: i64::MAX, ..with(Vec::new()) },
        Found { leases: [(0, 5)].into(), ..with(Vec::new()) },
    ];
    assert!(fit(with(vec![key("a")]), Source::Snapshot).is_ok());
    for (number, found) in impossible.into_iter().enumerate() {
        assert!(fit(found, Source::Snapshot).is_err(), "case {number}");
    }
}
