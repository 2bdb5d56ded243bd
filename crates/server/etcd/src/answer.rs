//! The answers of the store.

use crate::auth::AuthResponse;
use crate::encryption::EncryptionResponse;
use crate::error::Error;
use crate::number::{LeaseId, Renewal, Revision, Seconds, Version};
use crate::operation::{Position, read_boxed, write_boxed};
use crate::store::{Alarm, AnnouncedGateway, HashResponse};
use crate::{MAX_KEY_BYTES, MAX_TXN_DEPTH, MAX_TXN_OPERATIONS, MAX_VISITED, USUAL_CHANGES};
use alloc::boxed::Box;
use alloc::vec::Vec;
use bytes::Bytes;
use synod_kernel::plain;
use synod_kernel::request::{MAX_REQUEST_BYTES, MAX_RESULT_BYTES};
use synod_kernel::{Decode, Encode, Malformed, Reader, Writer, wire};

/// The answer to one operation. `revision` is that of the store after the operation.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub enum Answer {
    /// The operation was not carried out, and changed nothing.
    Refused(Error),
    /// The keys that were read.
    Range(RangeResponse),
    /// The key was written.
    Put(PutResponse),
    /// The keys do not exist any more.
    DeleteRange(DeleteRangeResponse),
    /// One of the two lists was carried out.
    Txn(TxnResponse),
    /// Older revisions cannot be read any more. Their space is freed bit by bit: by the next operations that write,
    /// and by [`Operation::Sweep`](crate::Operation::Sweep).
    Compact {
        /// The revision of the store.
        revision: Revision,
    },
    /// The lease exists.
    LeaseGrant {
        /// The revision of the store.
        revision: Revision,
        /// The name of the lease.
        id: LeaseId,
        /// How long it lasts.
        ttl: Seconds,
    },
    /// The lease and its keys do not exist any more.
    LeaseRevoke {
        /// The revision of the store: a new one, if the lease had keys.
        revision: Revision,
    },
    /// What became of each lease, in the order of the request.
    LeaseRenew {
        /// The revision of the store.
        revision: Revision,
        /// The leases. Those that do not exist have 0 seconds.
        leases: Vec<LeaseStatus>,
    },
    /// How long a lease lasts.
    LeaseTimeToLive {
        /// The revision of the store.
        revision: Revision,
        /// The lease; none if it does not exist.
        lease: Option<LeaseStatus>,
        /// Its keys in order, if they were asked for.
        keys: Vec<Bytes>,
    },
    /// The leases, in the order of their latest renewals.
    Leases {
        /// The revision of the store.
        revision: Revision,
        /// As many as one answer can have.
        leases: Vec<LeaseStatus>,
        /// Whether there are more. To continue, ask for those after the last one.
        more: bool,
    },
    /// What the client's clock counts for.
    LeaseExpired {
        /// The revision of the store: a new one, if the lease has ended and had keys.
        revision: Revision,
        /// What became of the vote.
        vote: Vote,
    },
    /// The changes of the keys.
    Events(EventsResponse),
    /// The events cannot be listed, because some of them are forgotten.
    EventsCompacted {
        /// The revision of the store.
        revision: Revision,
        /// The oldest revision whose events are all there.
        compact_revision: Revision,
    },
    /// The sizes and limits of the store.
    Status {
        /// The revision of the store.
        revision: Revision,
        /// The oldest revision that can be read.
        compact_revision: Revision,
        /// Bytes that the state takes.
        bytes: u64,
        /// Bytes that it may take.
        quota: u64,
        /// Revisions before the oldest one whose space was not freed yet.
        unswept: u64,
    },
    /// The checksum, or a part of it.
    Hash(HashResponse),
    /// About users and roles.
    Auth {
        /// The revision of the store.
        revision: Revision,
        /// What was asked for.
        response: AuthResponse,
    },
    /// The alarms that were asked for, raised or ended.
    Alarms {
        /// The revision of the store.
        revision: Revision,
        /// Those alarms.
        alarms: Vec<Alarm>,
    },
    /// Which rules the store follows.
    Level(crate::Level),
    /// Keys of a lease.
    LeaseKeys {
        /// The revision of the store.
        revision: Revision,
        /// As many as one answer can have, in order.
        keys: Vec<Bytes>,
        /// Whether there are more. To continue, ask for the keys after the last one.
        more: bool,
    },
    /// How far the removal of what is compacted has come.
    Sweep {
        /// The revision of the store.
        revision: Revision,
        /// The removal is complete when `next` has reached this revision.
        end: Revision,
        /// What the changes before this position have replaced is gone.
        next: Position,
    },
    /// About encrypted prefixes.
    Encryption {
        /// The revision of the store.
        revision: Revision,
        /// What was asked for.
        response: Box<EncryptionResponse>,
    },
    /// Gateways: all of them if they were to be listed, otherwise none.
    Gateways {
        /// The revision of the store.
        revision: Revision,
        /// Each with the client whose key it has, in the order of clients and ids.
        gateways: Vec<AnnouncedGateway>,
    },
    /// The changes of those keys that the client may read.
    ReadableEvents {
        /// The changes.
        response: EventsResponse,
        /// The prefixes of the keys that the client may read. The response says nothing about other keys.
        prefixes: Vec<Bytes>,
    },
}

/// A key with its value, its revisions and its lease.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub struct KeyValue {
    /// The key.
    pub key: Bytes,
    /// The revision at which it was last created.
    pub create_revision: Revision,
    /// The revision at which it was last written.
    pub mod_revision: Revision,
    /// How many times it was written since it was created.
    pub version: Version,
    /// Its value.
    pub value: Bytes,
    /// The lease with whose end it is deleted; 0 for none.
    pub lease: LeaseId,
}

/// The keys that were read.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub struct RangeResponse {
    /// The revision of the store.
    pub revision: Revision,
    /// The keys, sorted and limited as requested.
    pub kvs: Vec<KeyValue>,
    /// Whether more keys meet the request than its limit.
    pub more: bool,
    /// The number of keys in the range. The limit and the bounds of revisions do not matter for it.
    pub count: u64,
    /// If there is one, the answer is about the keys before this one only, because one operation cannot look at them
    /// all, or one answer cannot hold them: see [`Pieces`](crate::Pieces).
    pub next: Option<Bytes>,
}

/// The key was written.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub struct PutResponse {
    /// The new revision.
    pub revision: Revision,
    /// What the key had before, if it was asked for and the key existed.
    pub prev_kv: Option<KeyValue>,
}

/// The keys do not exist any more.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub struct DeleteRangeResponse {
    /// The revision of the store: a new one, if a key was deleted.
    pub revision: Revision,
    /// How many keys were deleted.
    pub deleted: u64,
    /// What they had, if it was asked for.
    pub prev_kvs: Vec<KeyValue>,
}

/// What a transaction did.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub struct TxnResponse {
    /// The revision of the store: a new one, if the transaction changed something. 0 inside another transaction, as in
    /// etcd.
    pub revision: Revision,
    /// Whether all comparisons held.
    pub succeeded: bool,
    /// The answers to the operations that were carried out, in order.
    pub responses: Vec<ResponseOp>,
}

/// The answer to one operation of a transaction.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub enum ResponseOp {
    /// The keys that were read.
    Range(RangeResponse),
    /// The key was written.
    Put(PutResponse),
    /// The keys do not exist any more.
    DeleteRange(DeleteRangeResponse),
    /// One of the two lists was carried out.
    Txn(TxnResponse),
}

/// A lease.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub struct LeaseStatus {
    /// Its name.
    pub id: LeaseId,
    /// How long it lasts from a renewal on. The store has no clock, so it cannot say how much of it is left.
    pub ttl: Seconds,
    /// Its latest renewal.
    pub renewal: Renewal,
}

/// What became of a vote that a lease has expired.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum Vote {
    /// It counts, but more are needed.
    Counted,
    /// It was the last one needed: the lease and its keys do not exist any more.
    Ended,
    /// It does not count: the lease was renewed since, or does not exist.
    Void,
}

/// The changes of keys between two positions.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub struct EventsResponse {
    /// The revision of the store.
    pub revision: Revision,
    /// All changes of the requested keys from the requested position on and before `next`, in order.
    pub events: Vec<Event>,
    /// Where to continue. Its index is 0, so that all revisions are whole, unless a single one is too large for an
    /// answer.
    pub next: Position,
}

/// A change of a key.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct Event {
    /// What happened.
    pub kind: EventKind,
    /// What the key has since. Of a deleted key only the revision of its deletion, as `mod_revision`.
    pub kv: KeyValue,
    /// What the key had at the revision before, if it was asked for and that revision can still be read. None if the
    /// key was created.
    pub prev_kv: Option<KeyValue>,
}

/// What happened to a key.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum EventKind {
    /// It was written.
    Put,
    /// It was deleted.
    Delete,
}

impl Answer {
    /// The revision of the store after the operation; none if it was refused, or is about the level.
    pub fn revision(&self) -> Option<Revision> {
        match self {
            Self::Refused(_) | Self::Level(_) => None,
            Self::Range(RangeResponse { revision, .. })
            | Self::Put(PutResponse { revision, .. })
            | Self::DeleteRange(DeleteRangeResponse { revision, .. })
            | Self::Txn(TxnResponse { revision, .. })
            | Self::Compact { revision }
            | Self::LeaseGrant { revision, .. }
            | Self::LeaseRevoke { revision }
            | Self::LeaseRenew { revision, .. }
            | Self::LeaseTimeToLive { revision, .. }
            | Self::Leases { revision, .. }
            | Self::LeaseExpired { revision, .. }
            | Self::Events(EventsResponse { revision, .. })
            | Self::ReadableEvents { response: EventsResponse { revision, .. }, .. }
            | Self::EventsCompacted { revision, .. }
            | Self::Status { revision, .. }
            | Self::Hash(HashResponse { revision, .. })
            | Self::Auth { revision, .. }
            | Self::LeaseKeys { revision, .. }
            | Self::Sweep { revision, .. }
            | Self::Gateways { revision, .. }
            | Self::Encryption { revision, .. }
            | Self::Alarms { revision, .. } => Some(*revision),
        }
    }

    /// Decodes an answer of the store.
    pub fn parse(bytes: &Bytes) -> Result<Self, Malformed> {
        plain::decode(bytes.clone())
    }
}

impl KeyValue {
    /// The length of its encoding in bytes.
    pub(crate) fn size(&self) -> usize {
        4 + self.key.len() + 4 + self.value.len() + 4 * 8
    }

    /// A copy that does not keep the record or the message in memory from which the key was read.
    #[must_use]
    pub fn detached(&self) -> Self {
        let mut value = Bytes::from([&self.key[..], &self.value].concat());
        Self { key: value.split_to(self.key.len()), value, ..*self }
    }
}

impl Event {
    /// The length of its encoding in bytes.
    pub(crate) fn size(&self) -> usize {
        1 + self.kv.size() + 1 + self.prev_kv.as_ref().map_or(0, KeyValue::size)
    }
}

/// The leases that one answer can have.
pub(crate) const MAX_LISTED: usize = MAX_RESULT_BYTES / 24;
/// The keys with their values that one answer can have.
const MAX_SHOWN: usize = MAX_RESULT_BYTES / 40;

wire!(enum Answer("answer") {
    16 => Range(response),
    17 => Put(response),
    18 => DeleteRange(response),
    19 => Txn(response),
    20 => Compact { revision },
    21 => LeaseGrant { revision, id, ttl },
    22 => LeaseRevoke { revision },
    23 => LeaseRenew { revision, leases: list("leases", MAX_LISTED) },
    24 => LeaseTimeToLive { revision, lease, keys: with(write_keys, read_keys) },
    25 => Leases { revision, leases: list("leases", MAX_LISTED), more },
    26 => LeaseExpired { revision, vote },
    27 => Events(response),
    28 => Status { revision, compact_revision, bytes, quota, unswept },
    29 => EventsCompacted { revision, compact_revision },
    30 => Refused(why),
    31 => Hash(response),
    32 => Auth { revision, response },
    34 => Alarms { revision, alarms: list("alarms", crate::MAX_ALARMS) },
    35 => Level(level),
    38 => LeaseKeys { revision, keys: with(write_keys, read_keys), more },
    39 => Sweep { revision, end, next },
    40 => Gateways { revision, gateways: list("gateways", crate::MAX_GATEWAYS) },
    41 => ReadableEvents { response, prefixes: with(write_keys, read_keys) },
    43 => Encryption { revision, response: with(write_boxed, read_boxed) },
});

wire!(struct KeyValue {
    key: bytes("key", MAX_KEY_BYTES),
    create_revision,
    mod_revision,
    version,
    value: bytes("value", MAX_REQUEST_BYTES),
    lease,
});
wire!(struct RangeResponse {
    revision,
    kvs: list("keys of a range", MAX_SHOWN),
    more,
    count,
    next: optional_bytes("key", MAX_KEY_BYTES),
});
wire!(struct PutResponse { revision, prev_kv });
wire!(struct DeleteRangeResponse { revision, deleted, prev_kvs: list("deleted keys", MAX_SHOWN) });
wire!(struct LeaseStatus { id, ttl, renewal });
wire!(enum Vote("vote") { 0 => Counted, 1 => Ended, 2 => Void });
wire!(struct EventsResponse { revision, events: list("events", MAX_VISITED), next });
wire!(struct Event { kind, kv, prev_kv });
wire!(enum EventKind("kind of event") { 0 => Put, 1 => Delete });

fn write_keys(keys: &[Bytes], writer: &mut Writer) {
    writer.count(keys.len());
    for key in keys {
        writer.bytes(key);
    }
}

fn read_keys(reader: &mut Reader<'_>) -> Result<Vec<Bytes>, Malformed> {
    let count = reader.count("keys of a lease", USUAL_CHANGES)?;
    (0..count).map(|_| reader.bytes("key", MAX_KEY_BYTES)).collect()
}

impl Encode for TxnResponse {
    fn encode(&self, writer: &mut Writer) {
        let Self { revision, succeeded, responses } = self;
        revision.encode(writer);
        succeeded.encode(writer);
        writer.list(responses.iter());
    }
}

impl Encode for ResponseOp {
    fn encode(&self, writer: &mut Writer) {
        match self {
            Self::Range(response) => {
                writer.raw(&[1]);
                response.encode(writer);
            }
            Self::Put(response) => {
                writer.raw(&[2]);
                response.encode(writer);
            }
            Self::DeleteRange(response) => {
                writer.raw(&[3]);
                response.encode(writer);
            }
            Self::Txn(response) => {
                writer.raw(&[4]);
                response.encode(writer);
            }
        }
    }
}

impl Decode for TxnResponse {
    fn decode(reader: &mut Reader<'_>) -> Result<Self, Malformed> {
        read_txn(reader, MAX_TXN_DEPTH)
    }
}

/// Reads the answer to a transaction with at most so many inside one another.
fn read_txn(reader: &mut Reader<'_>, depth: usize) -> Result<TxnResponse, Malformed> {
    let depth = depth
        .checked_sub(1)
        .ok_or(Malformed::Inconsistent("an answer to more nested transactions than there can be"))?;
    let revision = Decode::decode(reader)?;
    let succeeded = Decode::decode(reader)?;
    let count = reader.count("answers in a transaction", MAX_TXN_OPERATIONS)?;
    let responses = (0..count).map(|_| {
        Ok(match u8::decode(reader)? {
            1 => ResponseOp::Range(Decode::decode(reader)?),
            2 => ResponseOp::Put(Decode::decode(reader)?),
            3 => ResponseOp::DeleteRange(Decode::decode(reader)?),
            4 => ResponseOp::Txn(read_txn(reader, depth)?),
            tag => return Err(Malformed::UnknownTag { what: "answer in a transaction", tag }),
        })
    });
    Ok(TxnResponse { revision, succeeded, responses: responses.collect::<Result<_, _>>()? })
}
