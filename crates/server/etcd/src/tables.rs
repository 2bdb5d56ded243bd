//! Where the data are in the space.
//!
//! | first byte | rest of the key | value |
//! |---|---|---|
//! | 0 | | [`Totals`] |
//! | 1 | a key that exists | the [`Position`] of its latest change |
//! | 2 | a key that does not exist any more | the [`Position`] of its deletion |
//! | 3 | a position | the [`Change`] there, with the value that was written, or a delta for it |
//! | 4 | digest of a key, a position backwards | if the next change has no link, the revision that replaced that put |
//! | 5 | a lease | [`Lease`] |
//! | 6 | a lease, one of its keys | |
//! | 7 | a renewal | the lease that it is the latest of |
//! | 8 | | [`Auth`], once there was a user or role |
//! | 9 | the name of a user | [`User`] |
//! | 10 | the name of a role | [`Role`] |
//! | 11 | | the alarms, while there are any |
//! | 12 | | the [`Level`](crate::Level), once it was raised |
//! | 12 | 0 | how often the rules of encryption have changed |
//! | 12 | 1, an encrypted prefix | its [`Rule`](crate::encryption::Rule) |
//! | 12 | 2, an encrypted prefix | its [`Declaration`](crate::encryption::Declaration) |
//! | 13 | a client, the id of one of its gateways | [`AnnouncedGateway`](crate::AnnouncedGateway) |
//! | 14 | a revision, a client, the id of the gateway that holds the revision | that revision |
//! | 15 | a lease that was granted to a restricted client | [`Grantee`] |
//! | 16 | a lease that its grantee has renewed last, under joint governance | [`Holder`] |
//! | 17 | a lease that was granted under a retention | [`Owner`] |
//! | 18 | the number of a change of a user or a role under a retention | [`Setting`] |
//! | 19 | | the last undo, and where it goes on |
//! | 19 | 0 | nothing, if that undo is a full one |
//! | 20 | | the revision before which values may be erased |
//! | 21 | | the undos that still hold |
//! | 22 | | the revision whose deleted keys follow |
//! | 22 | the index of a deletion in that revision | its key |
//! | 23 | | which deletions follow |
//! | 23 | the position of one of the latest deletions | its key |
//! | 24 | 0, the number of a party | the [`Party`] |
//! | 24 | 1, a party | its number |
//!
//! The tables from 12 on do not count for the quota. Encryption shares the table of the level, because a backup of
//! the current state has the tables 5 to 16, and that is a part of its format.
//!
//! So each value is stored once, and a put of an existing key writes to 0, 1 and 3. Numbers in keys are big-endian, so
//! that they are in order.

mod change;
mod opened;
mod value;

pub(crate) use change::{Act, Author, Cause, Change, Layout, LegacyLayout, Signer, SkipLink};
pub(crate) use opened::{KnownUser, Opened, Settings};
pub(crate) use value::{StoredKeyValue, StoredValue};

use crate::auth::{Permission, read_names, write_names};
use crate::number::{AuthRevision, LeaseId, Renewal, Revision, Seconds};
use crate::operation::Position;
use crate::{MAX_PASSWORD_BYTES, MAX_ROLE_PERMISSIONS};
use alloc::borrow::Cow;
use alloc::boxed::Box;
use alloc::string::String;
use alloc::vec::Vec;
use bytes::Bytes;
use core::borrow::Borrow;
use core::cell::{RefCell, RefMut};
use synod_governance::audit::Recorder;
use synod_kernel::plain;
use synod_kernel::{ClientId, Decode, Digest, Encode, Malformed, Reader, Writer, wire};
use synod_state::map::{Entries, MAX_VALUE_BYTES};
use synod_state::{Key, MAX_SPACE_KEY_BYTES, Space};

pub(crate) const TOTALS: u8 = 0;
pub(crate) const KEYS: u8 = 1;
pub(crate) const DELETED: u8 = 2;
pub(crate) const CHANGES: u8 = 3;
pub(crate) const REPLACED: u8 = 4;
pub(crate) const LEASES: u8 = 5;
pub(crate) const LEASE_KEYS: u8 = 6;
pub(crate) const RENEWALS: u8 = 7;
pub(crate) const AUTH: u8 = 8;
pub(crate) const USERS: u8 = 9;
pub(crate) const ROLES: u8 = 10;
pub(crate) const ALARMS: u8 = 11;
pub(crate) const LEVEL: u8 = 12;
pub(crate) const GATEWAYS: u8 = 13;
pub(crate) const HOLDS: u8 = 14;
pub(crate) const GRANTEES: u8 = 15;
pub(crate) const HOLDERS: u8 = 16;
pub(crate) const OWNERS: u8 = 17;
pub(crate) const SETTINGS: u8 = 18;
pub(crate) const UNDO: u8 = 19;
pub(crate) const ERASED: u8 = 20;
pub(crate) const UNDONE: u8 = 21;
pub(crate) const OLDEST_DELETIONS: u8 = 22;
pub(crate) const RECENT: u8 = 23;
pub(crate) const PARTIES: &[u8] = &[24, 0];
pub(crate) const PARTY_NUMBERS: &[u8] = &[24, 1];
pub(crate) const RULES_VERSION: &[u8] = &[LEVEL, 0];
pub(crate) const RULES: &[u8] = &[LEVEL, 1];
pub(crate) const DECLARATIONS: &[u8] = &[LEVEL, 2];

/// The longest key in the space: that of a key of a lease.
const _: () = assert!(1 + 8 + crate::MAX_KEY_BYTES <= MAX_SPACE_KEY_BYTES);
const _: () = assert!(synod_kernel::request::MAX_REQUEST_BYTES + 4096 <= MAX_VALUE_BYTES);

/// Bytes that an entry takes in memory besides its key and its value, roughly.
const ENTRY_BYTES: u64 = 200;

/// What the store knows of itself.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) struct Totals {
    /// The revision of the store.
    pub(crate) revision: Revision,
    /// The oldest revision that can be read; -1 before the first compaction.
    pub(crate) compacted: Revision,
    /// What changes before this position have replaced was removed.
    pub(crate) swept: Position,
    /// The latest renewal of any lease.
    pub(crate) renewal: Renewal,
    /// Bytes that the entries of the tables 1 to 11 take.
    pub(crate) bytes: u64,
}

impl Totals {
    /// Of a store that nothing was ever written to.
    const EMPTY: Self = Self {
        revision: Revision::FIRST,
        compacted: Revision::new(-1),
        swept: Position::first(Revision::new(0)),
        renewal: Renewal::new(0),
        bytes: 0,
    };
}

/// A client, and the account that has paid for it at some time.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Party {
    pub(crate) client: ClientId,
    pub(crate) account: ClientId,
}

/// The client to which a lease was granted under a retention.
pub(crate) struct Owner {
    pub(crate) client: ClientId,
    /// The revision of the store when the lease was granted. An earlier key had another lease with this id.
    pub(crate) granted: Revision,
    /// The account that has paid for the lease, unless that is the client's own.
    pub(crate) shared_account: Option<ClientId>,
}

/// A change of a user or a role.
pub(crate) struct Setting {
    pub(crate) client: ClientId,
    pub(crate) record: u64,
    /// The revision of the store at that time.
    pub(crate) revision: Revision,
    /// The entry of the space, and what it has held before and after.
    pub(crate) entry: Bytes,
    pub(crate) before: Option<Bytes>,
    pub(crate) after: Option<Bytes>,
    /// The account that has paid for the change, unless that is the client's own.
    pub(crate) shared_account: Option<ClientId>,
}

/// The record of a lease.
pub(crate) struct Lease {
    pub(crate) ttl: Seconds,
    pub(crate) renewal: Renewal,
    /// The number of its keys.
    pub(crate) keys: u32,
    /// Who has said that it has expired since its latest renewal.
    pub(crate) votes: Vec<ClientId>,
}

/// The restricted client to which a lease was granted.
pub(crate) struct Grantee {
    pub(crate) client: ClientId,
    /// The digest of the prefixes that it could write then.
    pub(crate) writable: Digest,
}

/// The client whose suspension keeps a lease from expiring.
#[derive(PartialEq, Eq)]
pub(crate) struct Holder {
    pub(crate) client: ClientId,
    /// How often the holder had been suspended or resumed when the time of the lease began.
    pub(crate) turns: u64,
}

/// What the store knows of users and roles together.
pub(crate) struct Auth {
    /// Whether callers may do only what their roles allow.
    pub(crate) enabled: bool,
    pub(crate) revision: AuthRevision,
    pub(crate) users: u32,
    pub(crate) roles: u32,
}

impl Auth {
    /// Before there was any.
    pub(crate) const EMPTY: Self = Self { enabled: false, revision: AuthRevision::new(1), users: 0, roles: 0 };
}

/// A user.
pub(crate) struct User {
    /// The hash of its password, if it has one.
    pub(crate) password: Option<Bytes>,
    /// Since when it has this password.
    pub(crate) since: AuthRevision,
    /// In order.
    pub(crate) roles: Vec<String>,
}

/// A role.
pub(crate) struct Role {
    /// In the order of their ranges, each of which is there once.
    pub(crate) permissions: Vec<Permission>,
}

wire!(struct Totals { revision, compacted, swept, renewal, bytes });
wire!(struct Party { client, account });
wire!(struct Owner { client, granted, shared_account: with(write_last, read_last) });
wire!(struct Setting {
    client,
    record,
    revision,
    entry: bytes("entry", MAX_SPACE_KEY_BYTES),
    before: optional_bytes("user or role", MAX_VALUE_BYTES),
    after: optional_bytes("user or role", MAX_VALUE_BYTES),
    shared_account: with(write_last, read_last),
});
wire!(struct Grantee { client, writable });
wire!(struct Holder { client, turns });
wire!(struct Auth { enabled, revision, users, roles });
wire!(struct User {
    password: optional_bytes("password", MAX_PASSWORD_BYTES),
    since,
    roles: with(write_names, read_names),
});
wire!(struct Role { permissions: list("permissions", MAX_ROLE_PERMISSIONS) });
wire!(struct Lease { ttl, renewal, keys, votes: list("votes", usize::from(u16::MAX)) });

/// Writes the last field of an entry. If that is absent, the entry has the same bytes as before there was such a field.
fn write_last(id: &Option<ClientId>, writer: &mut Writer) {
    if let Some(id) = id {
        id.encode(writer);
    }
}

fn read_last(reader: &mut Reader<'_>) -> Result<Option<ClientId>, Malformed> {
    if reader.is_at_end() { Ok(None) } else { ClientId::decode(reader).map(Some) }
}

/// Reads a value of the space.
pub(crate) fn read<T: Decode>(bytes: impl Borrow<Bytes>) -> T {
    plain::decode(bytes.borrow().clone()).expect("the entries of the space were written by this store")
}

/// A key of the space: the byte of its table and what follows.
pub(crate) fn entry(table: u8, parts: &[&[u8]]) -> Key {
    let mut key = Key::with_capacity(1 + parts.iter().map(|part| part.len()).sum::<usize>());
    key.push(table);
    for part in parts {
        key.extend_from_slice(part);
    }
    key
}

/// The entry of the change at a position.
pub(crate) fn change(position: Position) -> Key {
    at(CHANGES, position)
}

/// The entry for a position in a table that is in the order of the changes.
pub(crate) fn at(table: u8, position: Position) -> Key {
    entry(table, &[&position.revision.get().to_be_bytes(), &position.index.to_be_bytes()])
}

/// The position that such an entry stands for.
pub(crate) fn changed_at(entry: &[u8]) -> Position {
    let (revision, index) = entry[1..].split_at(8);
    let revision = i64::from_be_bytes(revision.try_into().expect("split there"));
    Position { revision: Revision::new(revision), index: u32::from_be_bytes(index.try_into().expect("written so")) }
}

pub(crate) fn lease(id: LeaseId) -> Key {
    entry(LEASES, &[&id.get().to_be_bytes()])
}

/// The lease that an entry is about, if its key has nothing else.
pub(crate) fn lease_in(entry: &[u8]) -> LeaseId {
    LeaseId::new(i64::from_be_bytes(*entry.last_chunk().expect("it was written so")))
}

pub(crate) fn grantee(id: LeaseId) -> Key {
    entry(GRANTEES, &[&id.get().to_be_bytes()])
}

pub(crate) fn holder(id: LeaseId) -> Key {
    entry(HOLDERS, &[&id.get().to_be_bytes()])
}

pub(crate) fn owner(id: LeaseId) -> Key {
    entry(OWNERS, &[&id.get().to_be_bytes()])
}

pub(crate) fn lease_key(id: LeaseId, key: &[u8]) -> Key {
    entry(LEASE_KEYS, &[&id.get().to_be_bytes(), key])
}

pub(crate) fn renewal(renewal: Renewal) -> Key {
    entry(RENEWALS, &[&renewal.get().to_be_bytes()])
}

/// The space, and how much is in it.
pub(crate) struct Tables<'s, 'a> {
    space: &'s mut Space<'a>,
    before: Totals,
    pub(crate) totals: Totals,
    opened: RefCell<Box<Opened>>,
}

impl<'s, 'a> Tables<'s, 'a> {
    pub(crate) fn open(space: &'s mut Space<'a>) -> Self {
        let opened = Opened::take(space);
        let totals = opened.totals.unwrap_or_else(|| space.value(&[TOTALS]).map_or(Totals::EMPTY, read));
        Self { space, before: totals, totals, opened: RefCell::new(opened) }
    }

    /// Writes the totals if they have changed, and leaves what was decoded to the next operation.
    pub(crate) fn close(self) {
        let mut opened = self.opened.into_inner();
        // A read must not write anything, or the replicas could not answer it without ordering it.
        if self.totals != self.before {
            self.space.set(&[TOTALS], opened.scratch.rewrite(&self.totals));
        }
        opened.totals = Some(self.totals);
        self.space.leave_memo(opened);
    }

    /// The settings that are decoded already.
    pub(crate) fn settings(&self) -> RefMut<'_, Settings> {
        RefMut::map(self.opened.borrow_mut(), |opened| &mut opened.settings)
    }

    /// One of the settings, which is decoded now if no earlier operation has needed it.
    pub(crate) fn setting<T: Copy>(&self, field: fn(&mut Settings) -> &mut Option<T>, decode: impl FnOnce() -> T) -> T {
        let known = *field(&mut self.settings());
        let value = known.unwrap_or_else(decode);
        *field(&mut self.settings()) = Some(value);
        value
    }

    /// The space, for what it knows of clients.
    pub(crate) fn space(&self) -> &Space<'a> {
        self.space
    }

    /// What records the operation under a retention.
    pub(crate) fn recorder(&mut self) -> Option<&mut Recorder> {
        self.space.recorder_mut()
    }

    /// Counts bytes that are only history, and so do not count for the quota under a retention.
    pub(crate) fn retain(&mut self, bytes: i64) {
        if let Some(recorder) = self.recorder() {
            recorder.retain(bytes);
        }
    }

    /// Lets the recorder write what it has noted of a large operation.
    pub(crate) fn relieve_recorder(&mut self) {
        self.space.relieve_recorder();
    }

    /// Counts work for the client of the operation.
    pub(crate) fn count_work(&mut self, work: usize) {
        self.space.count_work(work as u64);
    }

    pub(crate) fn get(&self, key: &[u8]) -> Option<Cow<'_, Bytes>> {
        self.space.value(key)
    }

    /// The entries from one on and before another, in order.
    pub(crate) fn range(&self, from: &[u8], to: &[u8]) -> Entries<'_> {
        self.space.scan(from, Some(to))
    }

    pub(crate) fn set(&mut self, key: &[u8], value: &[u8]) {
        self.opened.get_mut().note_write(key[0]);
        let replaced = self.space.insert(key, value).expect("parsed operations keep the limits of the space");
        self.totals.bytes += size(key, value);
        self.totals.bytes -= replaced.map_or(0, |replaced| size(key, &replaced));
    }

    /// Sets an entry to the encoding of a value, and returns its [`size`].
    pub(crate) fn write(&mut self, key: &[u8], value: &impl Encode) -> u64 {
        let mut scratch = core::mem::take(&mut self.opened.get_mut().scratch);
        let encoded = scratch.rewrite(value);
        self.set(key, encoded);
        let bytes = size(key, encoded);
        self.opened.get_mut().scratch = scratch;
        bytes
    }

    pub(crate) fn remove(&mut self, key: &[u8]) {
        self.take(key);
    }

    /// Removes an entry, and returns its value.
    pub(crate) fn take(&mut self, key: &[u8]) -> Option<Bytes> {
        let removed = self.space.remove(key)?;
        self.opened.get_mut().note_write(key[0]);
        self.totals.bytes -= size(key, &removed);
        Some(removed)
    }
}

/// What an entry counts for the quota.
pub(crate) fn size(key: &[u8], value: &[u8]) -> u64 {
    if key[0] < LEVEL { ENTRY_BYTES + key.len() as u64 + value.len() as u64 } else { 0 }
}
