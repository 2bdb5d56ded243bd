//! What a source has, before and after the limits of the store are applied.

use crate::fit::Loss;
use crate::keys::Keys;
use crate::messages::Permission;
use bytes::Bytes;
use std::collections::{BTreeMap, BTreeSet};
use synod_etcd::{Contents, LeaseId};

/// What was taken from an etcd. Its history, its members and its alarms never are.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Import {
    /// All that keeps the limits of the store, except for the keys. It can be written to a state together with them.
    pub contents: Contents,
    /// The keys that are within the limits of the store.
    pub keys: Keys,
    /// What does not keep them, and is missing from the contents.
    pub losses: Vec<Loss>,
    /// The names of the alarms that are raised in etcd.
    pub alarms: BTreeSet<&'static str>,
    /// Where it was read.
    pub source: Source,
}

impl Import {
    /// The contents with all their keys in memory.
    pub fn into_contents(self) -> Contents {
        Contents { keys: self.keys.iter().collect(), ..self.contents }
    }
}

/// Where an import was read.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Source {
    /// A file of `etcdctl snapshot save`, whose checksum is right.
    Snapshot,
    /// A member's `member/snap/db`. It has no checksum, and lacks what the member had only in its log.
    Database,
    /// A running etcd, which does not give out the hashes of passwords. Its users get the empty hash, which no password
    /// matches and which can be changed.
    Running {
        /// The user who has logged in with a password. This user alone keeps the password.
        logged_in: Option<String>,
    },
}

/// A thing in a store. Keys and names come from outside, so escape them before you print them.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Item {
    /// A key.
    Key(Bytes),
    /// A lease.
    Lease(LeaseId),
    /// A user.
    User(Bytes),
    /// A role.
    Role(Bytes),
}

/// The contents of an etcd, of which nothing is checked yet.
#[derive(Default)]
pub(crate) struct Found {
    pub(crate) revision: i64,
    pub(crate) keys: Keys,
    /// The seconds for which each lease was granted.
    pub(crate) leases: BTreeMap<i64, i64>,
    pub(crate) auth: Auth,
    pub(crate) alarms: BTreeSet<i32>,
}

#[derive(Default, PartialEq, Eq)]
pub(crate) struct Auth {
    pub(crate) is_enabled: bool,
    pub(crate) users: BTreeMap<Bytes, User>,
    pub(crate) roles: BTreeMap<Bytes, Vec<Permission>>,
}

#[derive(Default, PartialEq, Eq)]
pub(crate) struct User {
    /// The hash of the password; `None` for a user who can never have one.
    pub(crate) password: Option<Bytes>,
    pub(crate) roles: Vec<Bytes>,
}
