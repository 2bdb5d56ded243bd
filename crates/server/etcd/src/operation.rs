//! The operations of the store.
//!
//! The bytes come from clients that may be hostile. They are always decoded by
//! [`Request::parse`](crate::Request::parse), which accepts only operations within all limits. What depends on the
//! state is checked when the operation is applied.

use crate::auth::AuthRequest;
use crate::encryption::EncryptionRequest;
use crate::number::{LeaseId, Renewal, Revision, Seconds, Version};
use crate::range::KeyRange;
use crate::store::{AlarmRequest, GatewayRequest, HashRequest};
use crate::{Level, MAX_KEY_BYTES, MAX_RENEWALS, MAX_TXN_DEPTH, MAX_TXN_OPERATIONS, MAX_TXN_TOTAL};
use alloc::boxed::Box;
use alloc::vec::Vec;
use bytes::Bytes;
use core::ops::Deref;
use synod_kernel::request::MAX_REQUEST_BYTES;
use synod_kernel::{Decode, Encode, Malformed, Reader, Writer, wire};

/// One operation on the store.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub enum Operation {
    /// Reads keys.
    Range(RangeRequest),
    /// Writes a key.
    Put(PutRequest),
    /// Deletes keys.
    DeleteRange(DeleteRangeRequest),
    /// Does one list of operations if all comparisons hold, and another one otherwise, all at one revision.
    Txn(TxnRequest),
    /// Forgets what was overwritten or deleted before this revision. The revision itself can still be read.
    Compact {
        /// The oldest revision to keep.
        revision: Revision,
    },
    /// Makes a lease. Its keys are deleted when it ends.
    LeaseGrant {
        /// Its name; 0 to have one chosen.
        id: LeaseId,
        /// How long it lasts without being renewed.
        ttl: Seconds,
    },
    /// Ends a lease.
    LeaseRevoke {
        /// Which one.
        id: LeaseId,
    },
    /// Lets leases begin anew. Those that do not exist are passed over.
    LeaseRenew {
        /// Which ones, at most [`MAX_RENEWALS`].
        ids: Vec<LeaseId>,
    },
    /// Asks how long a lease lasts, and which keys it has.
    LeaseTimeToLive {
        /// Which one.
        id: LeaseId,
        /// Whether to list its keys.
        keys: bool,
    },
    /// Lists the leases in the order of their latest renewals: whoever keeps asking from the last one on learns of each
    /// grant and renewal.
    Leases {
        /// Only those that were granted or renewed after this one; 0 for all.
        after: Renewal,
    },
    /// Says that a lease has expired by the client's clock. It counts only from the clients that the store was made
    /// with. The lease ends when enough of them have said so of the same renewal.
    LeaseExpired {
        /// Which one.
        id: LeaseId,
        /// Its latest renewal that the client knows, from which on it has measured the time.
        renewal: Renewal,
    },
    /// Lists the changes of keys since a revision.
    Events(EventsRequest),
    /// Asks for the sizes and limits of the store.
    Status,
    /// Computes a checksum of the history of all keys.
    Hash(HashRequest),
    /// Changes or shows users and roles.
    Auth(AuthRequest),
    /// Raises, ends or lists alarms.
    Alarm(AlarmRequest),
    /// Reads keys as [`Operation::Range`] does, but also at a compacted revision, as long as nothing of that revision
    /// was removed. A gateway sees to that by its [hold](crate::Announcement::hold).
    HeldRange(RangeRequest),
    /// Lists the keys of a lease that has too many for [`Operation::LeaseTimeToLive`].
    LeaseKeys {
        /// Which lease.
        id: LeaseId,
        /// Only the keys after this one; empty for all.
        after: Bytes,
    },
    /// Removes much of what compactions have left.
    Sweep,
    /// Announces, forgets or lists gateways.
    Gateways(GatewayRequest),
    /// Lists changes as [`Operation::Events`] does, but passes over the keys that the client may not read. So a gateway
    /// serves watches of several prefixes with one question. Only a restricted client has this operation: for any other
    /// it is [malformed](crate::Error::Malformed).
    ReadableEvents(EventsRequest),
    /// Declares encrypted prefixes, or asks about them.
    Encryption(Box<EncryptionRequest>),
    /// Lists changes also from a compacted revision on, as long as none of them was removed or erased. So a compaction
    /// does not overtake a watch that is running. A restricted client is answered as for
    /// [`Operation::ReadableEvents`], and any other as for [`Operation::Events`].
    RetainedEvents(EventsRequest),
}

/// What to read.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub struct RangeRequest {
    /// Which keys.
    pub range: KeyRange,
    /// The maximum number of keys; 0 for all.
    pub limit: u64,
    /// As of which revision; 0 for the current one.
    pub revision: Revision,
    /// The direction in which keys are sorted.
    pub sort_order: SortOrder,
    /// What they are sorted by. Those that are equal are in the order of their keys.
    pub sort_target: SortTarget,
    /// Leaves out the values.
    pub keys_only: bool,
    /// Counts the keys, and returns none.
    pub count_only: bool,
    /// Only keys that were last written at this revision or later; 0 for all.
    pub min_mod_revision: Revision,
    /// Only keys that were last written at this revision or earlier; 0 for all.
    pub max_mod_revision: Revision,
    /// Only keys that were created at this revision or later; 0 for all.
    pub min_create_revision: Revision,
    /// Only keys that were created at this revision or earlier; 0 for all.
    pub max_create_revision: Revision,
}

/// The direction in which keys are sorted.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash)]
pub enum SortOrder {
    /// The least first. Deviation: with a limit and another target than the key, etcd sorts only the first keys.
    #[default]
    None,
    /// The least first.
    Ascend,
    /// The greatest first.
    Descend,
}

/// What keys are sorted by.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash)]
pub enum SortTarget {
    /// The key.
    #[default]
    Key,
    /// The number of writes since it was created.
    Version,
    /// The revision at which it was created.
    Create,
    /// The revision at which it was last written.
    Mod,
    /// The value.
    Value,
}

/// What to write.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub struct PutRequest {
    /// The key.
    pub key: Bytes,
    /// The new value.
    pub value: Bytes,
    /// The lease with whose end the key is deleted; 0 for none.
    pub lease: LeaseId,
    /// Whether to return what the key had before.
    pub prev_kv: bool,
    /// Keeps the value that the key has.
    pub ignore_value: bool,
    /// Keeps the lease that the key has.
    pub ignore_lease: bool,
}

/// What to delete.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub struct DeleteRangeRequest {
    /// Which keys.
    pub range: KeyRange,
    /// Whether to return what was deleted.
    pub prev_kv: bool,
}

/// A transaction.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub struct TxnRequest {
    /// What has to hold.
    pub compare: Vec<Compare>,
    /// What to do if all of it holds.
    pub success: Vec<RequestOp>,
    /// What to do otherwise.
    pub failure: Vec<RequestOp>,
}

/// A condition on a key, or on each key of a range. A range without keys counts as one key that does not exist.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct Compare {
    /// Which keys.
    pub range: KeyRange,
    /// How what the key has must compare to the target.
    pub result: CompareResult,
    /// With what it is compared.
    pub target: CompareTarget,
}

/// What a comparison must result in.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash)]
pub enum CompareResult {
    /// Both are equal.
    #[default]
    Equal,
    /// What the key has is greater.
    Greater,
    /// What the key has is less.
    Less,
    /// They differ.
    NotEqual,
}

/// With what a key is compared. A key that does not exist has 0 instead of each number. Its value compares with none,
/// so that no such condition holds.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub enum CompareTarget {
    /// The number of writes since it was created.
    Version(Version),
    /// The revision at which it was created.
    Create(Revision),
    /// The revision at which it was last written.
    Mod(Revision),
    /// Its value.
    Value(Bytes),
    /// Its lease.
    Lease(LeaseId),
}

/// One operation of a transaction.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub enum RequestOp {
    /// None. The transaction is refused with [`KeyNotFound`](crate::Error::KeyNotFound), as etcd does.
    Empty,
    /// Reads keys.
    Range(RangeRequest),
    /// Writes a key.
    Put(PutRequest),
    /// Deletes keys.
    DeleteRange(DeleteRangeRequest),
    /// A transaction inside the transaction. All comparisons are made before anything is written.
    Txn(TxnRequest),
}

/// Which changes to list.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub struct EventsRequest {
    /// Of which keys.
    pub range: KeyRange,
    /// From which change on.
    pub from: Position,
    /// Whether each event has what the key had before.
    pub prev_kv: bool,
}

/// The position of a change among all changes.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Position {
    /// The revision that it belongs to.
    pub revision: Revision,
    /// Its index in this revision, from 0 on.
    pub index: u32,
}

impl Operation {
    /// Whether it cannot change anything, whatever the state is.
    pub fn is_read_only(&self) -> bool {
        match self {
            Self::Range(_)
            | Self::HeldRange(_)
            | Self::LeaseTimeToLive { .. }
            | Self::LeaseKeys { .. }
            | Self::Leases { .. }
            | Self::Events(_)
            | Self::ReadableEvents(_)
            | Self::RetainedEvents(_)
            | Self::Status
            | Self::Hash(_) => true,
            Self::Txn(request) => request.is_read_only(),
            Self::Auth(request) => request.is_read_only(),
            Self::Alarm(request) => *request == AlarmRequest::List,
            Self::Gateways(request) => *request == GatewayRequest::List,
            Self::Encryption(request) => request.is_read_only(),
            Self::Put(_)
            | Self::DeleteRange(_)
            | Self::Compact { .. }
            | Self::LeaseGrant { .. }
            | Self::LeaseRevoke { .. }
            | Self::LeaseRenew { .. }
            | Self::LeaseExpired { .. }
            | Self::Sweep => false,
        }
    }

    /// The lowest level at which the store knows this operation.
    pub fn level(&self) -> Level {
        match self {
            Self::Encryption(_) | Self::RetainedEvents(_) => Level::DECLARED_ENCRYPTION,
            Self::HeldRange(_) | Self::LeaseKeys { .. } | Self::Sweep | Self::Gateways(_) => Level::LARGE_OPERATIONS,
            _ => Level::default(),
        }
    }

    /// Whether it may add to the state, so that it is refused beyond the quota. A deletion adds a record of itself, and
    /// is not refused, because the next compaction then frees space.
    pub fn may_grow(&self) -> bool {
        match self {
            Self::Put(_) | Self::LeaseGrant { .. } => true,
            Self::Txn(request) => request.may_grow(),
            Self::Auth(request) => request.may_grow(),
            Self::Range(_)
            | Self::DeleteRange(_)
            | Self::Compact { .. }
            | Self::LeaseRevoke { .. }
            | Self::LeaseRenew { .. }
            | Self::LeaseTimeToLive { .. }
            | Self::Leases { .. }
            | Self::LeaseExpired { .. }
            | Self::Events(_)
            | Self::ReadableEvents(_)
            | Self::RetainedEvents(_)
            | Self::Status
            | Self::Hash(_)
            | Self::Alarm(_)
            | Self::HeldRange(_)
            | Self::LeaseKeys { .. }
            | Self::Sweep
            | Self::Gateways(_)
            | Self::Encryption(_) => false,
        }
    }
}

impl TxnRequest {
    fn may_grow(&self) -> bool {
        self.success.iter().chain(&self.failure).any(|operation| match operation {
            RequestOp::Put(_) => true,
            RequestOp::Empty | RequestOp::Range(_) | RequestOp::DeleteRange(_) => false,
            RequestOp::Txn(request) => request.may_grow(),
        })
    }

    fn is_read_only(&self) -> bool {
        self.success.iter().chain(&self.failure).all(|operation| match operation {
            RequestOp::Empty | RequestOp::Range(_) => true,
            RequestOp::Put(_) | RequestOp::DeleteRange(_) => false,
            RequestOp::Txn(request) => request.is_read_only(),
        })
    }
}

impl Position {
    /// The first change of a revision.
    pub const fn first(revision: Revision) -> Self {
        Self { revision, index: 0 }
    }
}

/// Keys and values may be as long as a request can be, so that one beyond our limits can be answered by name.
const READ_MAX: usize = MAX_REQUEST_BYTES;
/// The least first byte of an encoded operation. Those of [`synod_kv`] are below.
pub(crate) const FIRST_TAG: u8 = 16;
/// What a transaction has too many of. By this [`Request::parse`](crate::Request::parse) knows the error.
pub(crate) const TOO_MANY: &str = "operations of a transaction";

wire!(enum Operation("operation") {
    16 => Range(request),
    17 => Put(request),
    18 => DeleteRange(request),
    19 => Txn(request),
    20 => Compact { revision },
    21 => LeaseGrant { id, ttl },
    22 => LeaseRevoke { id },
    23 => LeaseRenew { ids: list("leases to renew", MAX_RENEWALS) },
    24 => LeaseTimeToLive { id, keys },
    25 => Leases { after },
    26 => LeaseExpired { id, renewal },
    27 => Events(request),
    28 => Status,
    31 => Hash(request),
    32 => Auth(request),
    34 => Alarm(request),
    37 => HeldRange(request),
    38 => LeaseKeys { id, after: bytes("key", MAX_KEY_BYTES) },
    39 => Sweep,
    40 => Gateways(request),
    41 => ReadableEvents(request),
    // 42 is the byte of padding.
    43 => Encryption(request: with(write_boxed, read_boxed)),
    44 => RetainedEvents(request),
});

/// A request about encryption is large and rare, so it is kept out of the size of every operation.
pub(crate) fn read_boxed<T: Decode>(reader: &mut Reader<'_>) -> Result<Box<T>, Malformed> {
    T::decode(reader).map(Box::new)
}

pub(crate) fn write_boxed(value: &impl Deref<Target: Encode>, writer: &mut Writer) {
    value.deref().encode(writer);
}

impl From<EncryptionRequest> for Operation {
    fn from(request: EncryptionRequest) -> Self {
        Self::Encryption(Box::new(request))
    }
}

wire!(struct RangeRequest {
    range,
    limit,
    revision,
    sort_order,
    sort_target,
    keys_only,
    count_only,
    min_mod_revision,
    max_mod_revision,
    min_create_revision,
    max_create_revision,
});

wire!(enum SortOrder("order") { 0 => None, 1 => Ascend, 2 => Descend });
wire!(enum SortTarget("sort target") { 0 => Key, 1 => Version, 2 => Create, 3 => Mod, 4 => Value });

wire!(struct PutRequest {
    key: bytes("key", READ_MAX),
    value: bytes("value", READ_MAX),
    lease,
    prev_kv,
    ignore_value,
    ignore_lease,
});

wire!(struct DeleteRangeRequest { range, prev_kv });
wire!(struct Compare { range, result, target });
wire!(enum CompareResult("result of a comparison") { 0 => Equal, 1 => Greater, 2 => Less, 3 => NotEqual });
wire!(enum CompareTarget("target of a comparison") {
    0 => Version(version),
    1 => Create(revision),
    2 => Mod(revision),
    3 => Value(value: bytes("value", READ_MAX)),
    4 => Lease(lease),
});
wire!(struct EventsRequest { range, from, prev_kv });
wire!(struct Position { revision, index });

impl Encode for TxnRequest {
    fn encode(&self, writer: &mut Writer) {
        let Self { compare, success, failure } = self;
        writer.list(compare.iter());
        writer.list(success.iter());
        writer.list(failure.iter());
    }
}

impl Encode for RequestOp {
    fn encode(&self, writer: &mut Writer) {
        match self {
            Self::Empty => writer.raw(&[0]),
            Self::Range(request) => tagged(1, request, writer),
            Self::Put(request) => tagged(2, request, writer),
            Self::DeleteRange(request) => tagged(3, request, writer),
            Self::Txn(request) => tagged(4, request, writer),
        }
    }
}

fn tagged(tag: u8, value: &impl Encode, writer: &mut Writer) {
    writer.raw(&[tag]);
    value.encode(writer);
}

impl Decode for TxnRequest {
    fn decode(reader: &mut Reader<'_>) -> Result<Self, Malformed> {
        read_txn(reader, MAX_TXN_DEPTH, &mut { MAX_TXN_TOTAL })
    }
}

/// Reads a transaction with at most so many inside one another, and so many operations in all: a few bytes could
/// otherwise take all of the stack or of the memory.
fn read_txn(reader: &mut Reader<'_>, depth: usize, left: &mut usize) -> Result<TxnRequest, Malformed> {
    let too_many =
        Malformed::TooLong { what: TOO_MANY, length: MAX_TXN_DEPTH as u64 + 1, maximum: MAX_TXN_DEPTH as u64 };
    let depth = depth.checked_sub(1).ok_or(too_many)?;
    let compare = reader.list(TOO_MANY, MAX_TXN_OPERATIONS)?;
    let mut branch = || {
        let count = reader.count(TOO_MANY, MAX_TXN_OPERATIONS.min(*left))?;
        *left -= count;
        (0..count).map(|_| read_request_op(reader, depth, left)).collect::<Result<Vec<_>, _>>()
    };
    Ok(TxnRequest { compare, success: branch()?, failure: branch()? })
}

fn read_request_op(reader: &mut Reader<'_>, depth: usize, left: &mut usize) -> Result<RequestOp, Malformed> {
    Ok(match u8::decode(reader)? {
        0 => RequestOp::Empty,
        1 => RequestOp::Range(Decode::decode(reader)?),
        2 => RequestOp::Put(Decode::decode(reader)?),
        3 => RequestOp::DeleteRange(Decode::decode(reader)?),
        4 => RequestOp::Txn(read_txn(reader, depth, left)?),
        tag => return Err(Malformed::UnknownTag { what: "operation of a transaction", tag }),
    })
}
