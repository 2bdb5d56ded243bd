//! The records of the audit log.
//!
//! A record has no value of the store, only its salted digest. So the value and its salt can be erased, and nobody can
//! guess the value from what stays.

use crate::Action;
use alloc::string::String;
use alloc::vec::Vec;
use bytes::Bytes;
use synod_kernel::descriptor::{read_text, write_text};
use synod_kernel::{ClientId, Digest, Encode, Malformed, Reader, RequestId, Seq, SessionId, Writer, wire};
use synod_map::MAX_KEY_BYTES;

/// The maximum number of bytes of an operation that its record keeps.
pub const MAX_NOTED_BYTES: usize = 256;
/// The maximum number of entries of a record. A request with more has several records.
pub(super) const ENTRIES_MAX: usize = 1024;

/// Some or all of what one request has changed.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Record {
    /// The digest of the previous record; zeros in the first record.
    pub previous: Digest,
    /// The batch of the request.
    pub seq: Seq,
    /// The client that has signed the request, or the [operators](super::OPERATORS).
    pub client: ClientId,
    /// The session of the request.
    pub session: SessionId,
    /// The id of the request in its session.
    pub id: RequestId,
    /// The changes, in order; at least one.
    pub entries: Vec<Entry>,
}

/// One change.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Entry {
    /// The revision of the service after the change, as far as the log knows it; otherwise 0.
    pub revision: u64,
    /// Set if the end of a lease is not the request's doing: who had attached the key, or owned the lease.
    pub cause: Option<ClientId>,
    /// The user for whom the client claims to have acted. Nothing proves that.
    pub user: Option<String>,
    /// What has happened.
    pub event: Event,
}

/// What has happened.
#[derive(Clone, Debug, PartialEq, Eq)]
#[allow(missing_docs, reason = "each variant explains its fields")]
pub enum Event {
    /// A key has got a value with this [digest](value_digest) and length, as the change `index` of its revision.
    Put { key: Bytes, index: u32, digest: Digest, bytes: u64 },
    /// A key was deleted.
    Delete { key: Bytes },
    /// A key was deleted because its lease has ended.
    LeaseEnd { key: Bytes, causes: LeaseEnd },
    /// The service has changed something else. The action is a word such as `compact`.
    Setting { action: String, subject: Bytes },
    /// An operation of length `bytes` has changed the state of a service that describes nothing itself. The record has
    /// its first [`MAX_NOTED_BYTES`].
    Call { operation: Bytes, bytes: u64 },
    /// An operator has voted. The action has the operations of the service only up to 4 KiB, and never without an
    /// edition. What they change has records of its own.
    Vote { proposal: u64, action: Action, verdict: VoteOutcome },
    /// An operator has withdrawn its vote.
    Withdraw { proposal: u64 },
    /// An operator has suspended a client.
    Suspend { client: ClientId },
    /// A change with this digest was announced.
    Announce { successor: Digest },
    /// The cluster has switched to the successor with this digest.
    Switch { successor: Digest },
}

/// The clients that have caused the deletion of a key by the end of its lease. What is older than the retention has no
/// known client.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct LeaseEnd {
    /// The client that has granted the lease.
    pub granted_by: Option<ClientId>,
    /// The client that has attached the key to the lease.
    pub attached_by: Option<ClientId>,
    /// The client that has revoked the lease; none if the lease has expired.
    pub revoked_by: Option<ClientId>,
}

impl LeaseEnd {
    /// The clients that are known, beginning with the most immediate cause. One client can come several times.
    pub fn clients(self) -> impl Iterator<Item = ClientId> {
        [self.revoked_by, self.granted_by, self.attached_by].into_iter().flatten()
    }
}

/// What has come of a vote.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum VoteOutcome {
    /// The proposal needs more votes.
    Pending,
    /// It was carried out.
    Done,
    /// The proposal had all its votes, and was no longer possible.
    Denied,
}

/// Makes the digest of a value useless to whoever lacks it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Salt(pub [u8; 16]);

/// The salted digest that a record keeps in place of a value.
pub fn value_digest(salt: Salt, value: &[u8]) -> Digest {
    Digest::of_parts("synod audit value v1", &[&salt.0, value])
}

/// The digest of an encoded record.
pub(super) fn digest_of(record: &[u8]) -> Digest {
    Digest::of("synod audit record v1", record)
}

impl Record {
    /// The digest of this record, by which the next record and a seal refer to it.
    pub fn digest(&self) -> Digest {
        digest_of(&self.to_bytes())
    }

    /// The revision of the service after this record.
    pub(super) fn revision(&self) -> u64 {
        self.entries.last().map_or(0, |entry| entry.revision)
    }
}

impl Event {
    /// The key of the store that has changed, if one has.
    pub fn key(&self) -> Option<&Bytes> {
        if let Self::Put { key, .. } | Self::Delete { key } | Self::LeaseEnd { key, .. } = self {
            Some(key)
        } else {
            None
        }
    }
}

wire!(struct Record { previous, seq, client, session, id, entries: list("entries", ENTRIES_MAX) });
wire!(struct Entry { revision, cause, user: with(write_user, read_user), event });
wire!(enum Event("event") {
    0 => Put { key: bytes("key", MAX_KEY_BYTES), index, digest, bytes },
    1 => Delete { key: bytes("key", MAX_KEY_BYTES) },
    2 => Setting { action: with(write_text, read_text), subject: bytes("subject", 4 * MAX_KEY_BYTES) },
    3 => Call { operation: bytes("operation", MAX_NOTED_BYTES), bytes },
    4 => Vote { proposal, action, verdict },
    5 => Withdraw { proposal },
    6 => Suspend { client },
    7 => Announce { successor },
    8 => Switch { successor },
    9 => LeaseEnd { key: bytes("key", MAX_KEY_BYTES), causes },
});
wire!(struct LeaseEnd { granted_by, attached_by, revoked_by });
wire!(enum VoteOutcome("verdict") { 0 => Pending, 1 => Done, 2 => Denied });
wire!(struct Salt(salt: with(write_salt, Reader::array)));

fn write_salt(salt: &[u8; 16], writer: &mut Writer) {
    writer.raw(salt);
}

/// Writes the name of a user. No user has the empty name.
pub fn write_user(user: &Option<String>, writer: &mut Writer) {
    write_text(user.as_deref().unwrap_or_default(), writer);
}

/// Reads what [`write_user`] has written.
///
/// # Errors
/// If it is no name.
pub fn read_user(reader: &mut Reader<'_>) -> Result<Option<String>, Malformed> {
    Ok(Some(read_text(reader)?).filter(|name| !name.is_empty()))
}
