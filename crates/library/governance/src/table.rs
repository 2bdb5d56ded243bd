//! How governance is stored in the map, beside the sessions. A cluster that has never changed has none of these
//! tables.
//!
//! | second byte of the key | rest of the key | value |
//! |---|---|---|
//! | 4 | | how often these tables have changed |
//! | 5 | | the last [switch](Switched) |
//! | 6 | | the successor that was announced last in this epoch |
//! | 7 | a client | its [`Registration`], if an administrator has made or changed it |
//! | 8 | a key that has left a descriptor, or was registered or revoked | |
//! | 9 | a name | the client that was registered last under it |
//! | 10 | | how many clients were registered in this epoch |
//! | 11 | | nothing; present if the migration to the announced successor has failed |
//! | 12 | the number of an open proposal | the [`Proposal`] |
//! | 13 | a client that is or was suspended | its [`Suspension`] |
//! | 14 | the name of an operator that has used its suspension | |
//! | 15 | | the number of the last proposal |

use super::{Named, Proposal, Registration, Suspension};
use crate::SYSTEM;
use alloc::borrow::Cow;
use alloc::string::String;
use alloc::vec::Vec;
use bytes::Bytes;
use synod_kernel::change::Successor;
use synod_kernel::plain;
use synod_kernel::{ClientId, Decode, Encode, Epoch, Seq, wire};
use synod_map::MerkleMap;

pub(super) const VERSION: u8 = 4;
pub(super) const SWITCHED: u8 = 5;
pub(super) const ANNOUNCED: u8 = 6;
pub(super) const CLIENTS: u8 = 7;
pub(super) const TAKEN: u8 = 8;
pub(super) const NAMES: u8 = 9;
pub(super) const REGISTERED: u8 = 10;
pub(super) const SPENT: u8 = 11;
pub(super) const PROPOSALS: u8 = 12;
pub(super) const SUSPENSIONS: u8 = 13;
pub(super) const SUSPENDERS: u8 = 14;
pub(super) const PROPOSED: u8 = 15;

/// The switch with which the epoch of a state began.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Switched {
    /// The batch in which it was executed.
    pub seq: Seq,
    /// The descriptor of the epoch.
    pub successor: Successor,
}

wire!(struct Switched { seq, successor });

/// Reads the tables of governance in a state.
#[derive(Clone, Copy, Debug)]
pub struct SystemTables<'a>(&'a MerkleMap);

impl<'a> SystemTables<'a> {
    /// The tables in this state.
    pub fn of(map: &'a MerkleMap) -> Self {
        Self(map)
    }

    /// Grows whenever an entry changes; 0 if there is none.
    pub fn version(self) -> u64 {
        self.get(VERSION, &[]).unwrap_or_default()
    }

    /// The switch with which the epoch of this state began; none in the first epoch.
    pub fn switched(self) -> Option<Switched> {
        self.get(SWITCHED, &[])
    }

    /// The epoch that this state belongs to. A closed state belongs to the next one.
    pub fn epoch(self) -> Epoch {
        Epoch::new(self.switched().map_or(0, |switched| switched.successor.draft.descriptor.epoch))
    }

    /// The change that is under way.
    pub fn announced(self) -> Option<Successor> {
        let announced = self.last_announced()?;
        if self.is_spent() { None } else { Some(announced) }
    }

    /// The change that was announced last in this epoch, even if it is spent.
    pub(super) fn last_announced(self) -> Option<Successor> {
        self.get(ANNOUNCED, &[])
    }

    /// Whether the migration of that change has failed, which ends the change for good.
    pub(super) fn is_spent(self) -> bool {
        self.0.contains_key(&key(SPENT, &[]))
    }

    pub(super) fn registration(self, client: ClientId) -> Option<Registration> {
        self.get(CLIENTS, client.as_bytes())
    }

    /// The name of a registered client.
    pub fn name(self, client: ClientId) -> Option<String> {
        self.registration(client).map(|registration| registration.name)
    }

    /// Whether a client was revoked, or removed by a change. The keys of all other clients are free or registered.
    pub fn is_revoked(self, client: ClientId) -> bool {
        self.is_taken(client.as_bytes()) && self.registration(client).is_none()
    }

    /// The registrations behind a client, or all of them, in the order of their keys.
    pub fn registrations(self, after: Option<ClientId>) -> impl Iterator<Item = Registration> + 'a {
        let from = after.map_or_else(Vec::new, |client| [&client.as_bytes()[..], &[0]].concat());
        self.0.scan(&key(CLIENTS, &from), Some(&key(CLIENTS + 1, &[]))).map(|(_, record)| read(record))
    }

    /// The names that follow `after`, in their order, each with the client that was registered last under it.
    pub(super) fn names(self, after: &str) -> impl Iterator<Item = Named> + use<'a> {
        let from = key(NAMES, &[after.as_bytes(), &[0]].concat());
        let names = self.0.scan(&from, Some(&key(NAMES + 1, &[])));
        names.map(|(key, client)| Named { name: String::from_utf8_lossy(&key[2..]).into_owned(), client: read(client) })
    }

    /// Whether a registered client has this name.
    pub(super) fn has_name(self, name: &str) -> bool {
        self.get(NAMES, name.as_bytes()).and_then(|client| self.registration(client)).is_some()
    }

    /// How many clients were registered in this epoch.
    pub(super) fn registered(self) -> u64 {
        self.get(REGISTERED, &[]).unwrap_or_default()
    }

    /// Whether a key can no longer be given to anybody.
    pub(super) fn is_taken(self, public: &[u8; 32]) -> bool {
        self.0.contains_key(&key(TAKEN, public))
    }

    /// The open proposals, in the order of their numbers.
    pub fn proposals(self) -> impl Iterator<Item = Proposal> + 'a {
        self.0.scan_prefix(&key(PROPOSALS, &[])).map(|(_, record)| read(record))
    }

    /// When the replica with this client has to say next that a ballot has expired, in milliseconds since 1970.
    pub fn next_expiry(self, replica: ClientId) -> Option<u64> {
        let ballots = self.proposals().flat_map(|proposal| proposal.ballots);
        ballots.filter(|ballot| !ballot.expired_for.contains(&replica)).map(|ballot| ballot.expires_ms).min()
    }

    /// The number of the last proposal; 0 before the first.
    pub(super) fn proposed(self) -> u64 {
        self.get(PROPOSED, &[]).unwrap_or_default()
    }

    /// The suspensions of a client.
    pub fn suspension(self, client: ClientId) -> Suspension {
        self.get(SUSPENSIONS, client.as_bytes()).unwrap_or_default()
    }

    /// Whether the operator of this name has used its suspension.
    pub(super) fn has_suspended(self, operator: &str) -> bool {
        self.0.contains_key(&key(SUSPENDERS, operator.as_bytes()))
    }

    /// The clients that are suspended, each with its suspension.
    pub fn suspended(self) -> Vec<(ClientId, Suspension)> {
        let mut suspended = Vec::new();
        for (key, record) in self.0.scan_prefix(&key(SUSPENSIONS, &[])) {
            let suspension: Suspension = read(record);
            if suspension.is_active() {
                let client = read(Cow::Owned(Bytes::copy_from_slice(&key[2..])));
                suspended.push((client, suspension));
            }
        }
        suspended
    }

    /// The names of the operators that have used their suspension.
    pub(super) fn suspenders(self) -> Vec<String> {
        self.0
            .scan_prefix(&key(SUSPENDERS, &[]))
            .map(|(key, _)| String::from_utf8_lossy(&key[2..]).into_owned())
            .collect()
    }

    pub(super) fn get<T: Decode>(self, table: u8, rest: &[u8]) -> Option<T> {
        self.0.value(&key(table, rest)).map(read)
    }
}

/// Writes an entry, or removes it. Each call advances the version, even if the entry stays as it is.
pub(super) fn set(map: &mut MerkleMap, table: u8, rest: &[u8], value: Option<Vec<u8>>) {
    let version = SystemTables::of(map).version() + 1;
    map.insert(&key(VERSION, &[]), &version.to_bytes()).expect("a version is short");
    if let Some(value) = value {
        map.insert(&key(table, rest), &value).expect("records are bounded");
    } else {
        map.remove(&key(table, rest));
    }
}

/// Notes that a key can no longer be given to anybody.
pub(super) fn take(map: &mut MerkleMap, public: &[u8; 32]) {
    set(map, TAKEN, public, Some(Vec::new()));
}

fn key(table: u8, rest: &[u8]) -> Vec<u8> {
    [&[SYSTEM, table], rest].concat()
}

fn read<T: Decode>(value: Cow<'_, Bytes>) -> T {
    plain::decode(value.into_owned()).expect("the tables of governance hold what was written there")
}
