//! Reads a state that need not be trusted, in order to show it to people.

use crate::answer::KeyValue;
use crate::tables::{self, AUTH, Auth, CHANGES, Change, DELETED, KEYS, OLDEST_DELETIONS, RECENT, entry};
use crate::tables::{DECLARATIONS, RULES, RULES_VERSION};
use bytes::Bytes;
use synod_kernel::plain;
use synod_state::Space;

/// What the entries of each table are, by its first byte.
const TABLES: [&str; 25] = [
    "the store's revisions and size",
    "key",
    "deleted key",
    "change",
    "record of history",
    "lease",
    "key of a lease",
    "renewal",
    "the state of authentication",
    "user",
    "role",
    "the alarms",
    "the level",
    "gateway",
    "held revision",
    "grantee of a lease",
    "holder of a lease",
    "owner of a lease",
    "change of a user or a role",
    "the last undo",
    "the erased revisions",
    "the undos that hold",
    "deletion of the oldest revision",
    "recent deletion",
    "number of a client",
];

/// What the entries are that share the table of the level.
const TABLES_OF_ENCRYPTION: [(&[u8], &str); 3] = [
    (RULES_VERSION, "the version of the rules of encryption"),
    (RULES, "rule of an encrypted prefix"),
    (DECLARATIONS, "declaration of an encrypted prefix"),
];

/// The key of a client that an entry of the space is about, if it names one.
pub fn key_of(entry: &[u8], value: &Bytes) -> Option<Bytes> {
    match entry {
        [KEYS | DELETED, key @ ..] => Some(Bytes::copy_from_slice(key)),
        [OLDEST_DELETIONS | RECENT, _, ..] => Some(value.clone()),
        [CHANGES, ..] => plain::decode::<Change>(value.clone()).ok().map(|change| change.kv.key),
        _ => None,
    }
}

/// What a key has now. None also if its entries are damaged.
pub fn current(space: &Space<'_>, key: &[u8]) -> Option<KeyValue> {
    let position = plain::decode(space.get(&entry(KEYS, &[key]))?.clone()).ok()?;
    let change: Change = plain::decode(space.get(&tables::change(position))?.clone()).ok()?;
    let value = change.kv.value.whole()?.clone();
    Some(change.kv.with_value(value))
}

/// Whether an entry of the space says that authentication is enabled.
pub fn requires_logins(entry: &[u8], value: &Bytes) -> bool {
    entry == [AUTH] && plain::decode::<Auth>(value.clone()).is_ok_and(|auth| auth.enabled)
}

/// What kind of entry this is, and the rest of its key.
pub fn kind_of(entry: &[u8]) -> Option<(&'static str, &[u8])> {
    for (table, kind) in TABLES_OF_ENCRYPTION {
        if let Some(rest) = entry.strip_prefix(table) {
            return Some((kind, rest));
        }
    }
    let (table, rest) = entry.split_first()?;
    Some((TABLES.get(usize::from(*table))?, rest))
}
