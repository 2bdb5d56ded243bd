//! The data model of etcd v3 as a state machine: revisions, ranges, transactions, compaction, leases, and the events of
//! watches.
//!
//! * [`Operation`] is a request to the store, [`Answer`] its result; both have a canonical, bounded encoding. Their
//!   fields are those of etcd's protocol, in whose documentation more can be read about them. [`Error`] has etcd's
//!   codes and texts.
//! * Every operation of [`synod_kv`] is accepted as well, on the same keys, and gets that store's answer. The first
//!   byte of an encoding tells them apart.
//! * A [`Request`] is an operation for somebody: a user, who may do what its roles allow, as far as the rights of
//!   the client that sends it reach.
//! * Under a retention the store names authors and undoes changes: see [`history`]. It keeps a replaced value as a
//!   [`delta`].
//! * Owners declare which prefixes have encrypted values: see [`encryption`].
//! * The [`Level`] of a store says which rules it follows.
//! * [`EtcdStore`] is the state machine. What one operation may do and return is bounded; a larger range is read in
//!   pieces, see [`Pieces`].
//!
//! The store has no clock. A lease expires when enough replicas have said, as clients, that it has. The
//! [clock](synod_state::clock) of each replica, which reads [`Leases`], tells it when to say so.
#![cfg_attr(not(test), no_std)]

extern crate alloc;

mod answer;
mod auth;
mod check;
mod clock;
mod current;
pub mod delta;
pub mod encryption;
mod error;
pub mod history;
pub mod inspect;
mod level;
#[cfg(any(test, feature = "model"))]
pub mod model;
mod number;
mod operation;
mod padding;
mod pages;
mod question;
mod range;
mod request;
mod rights;
mod store;
mod tables;
mod varint;

pub use answer::{
    Answer, DeleteRangeResponse, Event, EventKind, EventsResponse, KeyValue, LeaseStatus, PutResponse, RangeResponse,
    ResponseOp, TxnResponse, Vote,
};
pub use auth::{AuthRequest, AuthResponse, Permission, PermissionKind};
pub use clock::Leases;
pub use current::current_state;
pub use error::Error;
pub use level::{Level, LevelConsent, LevelRequest, Levels};
pub use number::{AuthRevision, LeaseId, Renewal, Revision, Seconds, Version};
pub use operation::{
    Compare, CompareResult, CompareTarget, DeleteRangeRequest, EventsRequest, Operation, Position, PutRequest,
    RangeRequest, RequestOp, SortOrder, SortTarget, TxnRequest,
};
pub use padding::with_padding;
pub use pages::Pieces;
pub use question::Question;
pub use range::{KeyRange, Ranges};
pub use request::{Caller, Request};
pub use rights::KeyRights;
pub use store::{
    Account, Alarm, AlarmKind, AlarmRequest, AnnouncedGateway, Announcement, Contents, EtcdStore, GatewayRequest,
    HashRequest, HashResponse, UpdateShape, import_key_value_store, restore, setting_of,
};

/// Bytes of a key, at most; at least one. The ends of ranges may be longer.
pub const MAX_KEY_BYTES: usize = 1000;
/// Keys that one operation changes, at most, and keys that one lease has, because its end deletes them at once.
pub const MAX_CHANGES: usize = 1_250_000;
/// The same below [`Level::LARGE_OPERATIONS`]. From that level on, an operation that changes more keys is a large one,
/// which may be [postponed](Error::Postponed).
pub const USUAL_CHANGES: usize = 10_000;
/// Keys that a transaction looks at, at most; to count ten keys is like looking at one. A transaction that looks at
/// more than [`MAX_VISITED`] is a large operation.
pub const MAX_TXN_VISITED: usize = 2_500_000;
/// The maximum number of keys or changes that a range or a list of events looks at. It then goes on in a further
/// operation. Each 8 KiB of a value that is read count as a further key, also in a transaction.
pub const MAX_VISITED: usize = 2000;
/// Keys that one operation counts, at most, if it looks at no others.
pub const MAX_COUNTED: usize = 10 * MAX_VISITED;
/// How many of its latest deletions the store lists. A range at a revision before them passes all its deleted keys. It
/// is half of what an operation counts, so that a range has the other half for its keys.
pub const RECENT_DELETIONS: usize = MAX_COUNTED / 2;
/// Entries in each of the three lists of a transaction, at most, with those of the transactions that it is nested in.
pub const MAX_TXN_OPERATIONS: usize = 128;
/// Operations of a transaction, at most, with those of all branches and of nested transactions.
pub const MAX_TXN_TOTAL: usize = 1024;
/// How many transactions may be inside one another.
pub const MAX_TXN_DEPTH: usize = 32;
/// Leases that one operation renews, at most.
pub const MAX_RENEWALS: usize = 1000;
/// The shortest time that a lease is granted for. A shorter one is raised to it.
pub const MIN_TTL: Seconds = Seconds::new(2);
/// The longest time that a lease is granted for.
pub const MAX_TTL: Seconds = Seconds::new(9_000_000_000);
/// Alarms that are raised at a time, at most.
pub const MAX_ALARMS: usize = 64;
/// Gateways that the store knows of, at most.
pub const MAX_GATEWAYS: usize = 1024;
/// Gateways with the key of one restricted client, at most.
pub const MAX_RESTRICTED_GATEWAYS: usize = 64;
/// Bytes of what a gateway says about itself, at most.
pub const MAX_ABOUT_BYTES: usize = 1024;
/// Bytes of the name of a user or role, at most.
pub const MAX_NAME_BYTES: usize = 256;
/// Bytes of the hash of a password, at most.
pub const MAX_PASSWORD_BYTES: usize = 256;
/// Users, at most, and roles.
pub const MAX_USERS: usize = 2000;
/// Roles of one user, at most.
pub const MAX_USER_ROLES: usize = 32;
/// Permissions of one role, at most. To look at all permissions of a user takes as long as to look at
/// [`MAX_VISITED`] keys.
pub const MAX_ROLE_PERMISSIONS: usize = 64;
