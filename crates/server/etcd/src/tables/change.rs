//! A change of a key, as the store keeps it.
//!
//! Each stored change names its [`Layout`] by its first byte, because a cluster that adopts the edition keeps the
//! changes that it has. Today's layout has a [`SkipLink`], and writes numbers with as few bytes as they need.

mod legacy;

use crate::MAX_KEY_BYTES;
use crate::answer::{EventKind, KeyValue};
use crate::number::{LeaseId, Revision, Version};
use crate::operation::Position;
use alloc::string::String;
use synod_governance::audit::{LeaseEnd, OPERATORS, Salt, read_user, write_user};
use synod_kernel::request::MAX_REQUEST_BYTES;
use synod_kernel::{ClientId, Decode, Encode, Malformed, Reader, Writer, wire};

/// The first byte of a change with a link.
const LINKED: u8 = 3;

/// A change of a key.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Change {
    pub(crate) kind: EventKind,
    pub(crate) kv: KeyValue,
    /// Where the key was written before, if it existed.
    pub(crate) previous: Option<Position>,
    /// Where the key was deleted before, if this change has created it again. The legacy layout has that only with
    /// an author.
    pub(crate) deleted_at: Option<Position>,
    pub(crate) layout: Layout,
    /// The author; `None` for a change without a retention.
    pub(crate) author: Option<Author>,
}

/// How a change is stored. That also tells by which rules it was charged, and so how it is refunded.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Layout {
    /// It links to earlier changes of its key.
    Linked(SkipLink),
    /// It was written without the edition, or was imported.
    Legacy,
}

/// Leads far back in the changes of a key, as in a skip list.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct SkipLink {
    /// How many changes of the key come before this one, counted from the first that is known or has the legacy layout.
    pub(crate) depth: u64,
    /// The change at the [target](SkipLink::target) depth, unless it had been removed.
    pub(crate) skip: Option<Position>,
}

/// Who has made a change.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Author {
    /// The client that has made the change, or for the end of a lease the client that had attached the key.
    pub(crate) client: ClientId,
    pub(crate) user: Option<String>,
    /// The first record of the change's request in the audit log.
    pub(crate) record: u64,
    /// The salt of the value's digest; `None` for a deletion, and after the value was erased.
    pub(crate) salt: Option<Salt>,
    pub(crate) cause: Cause,
    /// In the legacy layout, the history that the client gets back when the change is swept.
    pub(crate) charged: u32,
}

/// What has brought a change about, besides its author.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) enum Cause {
    /// The author's request is the only cause.
    #[default]
    Request,
    /// In the legacy layout, the key's lease has expired or was revoked by its owner.
    LegacyExpiry,
    /// A put has kept the lease to which another client had attached the key.
    KeptLease(Act),
    /// The key's lease has ended.
    LeaseEnd { granted: Option<Act>, attached: Option<Act>, revoked_by: Option<ClientId> },
    /// An undo has given the key what it had after this change, or before its first change.
    Undo(Option<Position>),
}

/// Something that a client has done, and the revision of the store after it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Act {
    pub(crate) client: ClientId,
    pub(crate) revision: Revision,
}

wire!(struct Act { client, revision });
wire!(enum Cause("cause of a change") {
    0 => Request,
    1 => LegacyExpiry,
    2 => KeptLease(attached),
    3 => LeaseEnd { granted, attached, revoked_by },
    4 => Undo(restored),
});

impl SkipLink {
    /// The depth to which a change at this depth skips: `depth` with its last octal digit that is not 0 cleared. So
    /// only one put in eight reads an earlier change to make its link.
    pub(crate) fn target(depth: u64) -> u64 {
        depth & u64::MAX.checked_shl(depth.trailing_zeros() / 3 * 3 + 3).unwrap_or(0)
    }
}

impl Author {
    /// Marks a value as erased that is older than the retention.
    pub(crate) const UNKNOWN: Self =
        Self { client: OPERATORS, user: None, record: u64::MAX, salt: None, cause: Cause::Request, charged: 0 };
}

impl Cause {
    /// The clients that have ended a lease, if that is the cause.
    pub(crate) fn lease_end(self) -> Option<LeaseEnd> {
        let Self::LeaseEnd { granted, attached, revoked_by } = self else { return None };
        let client_of = |act: Act| act.client;
        Some(LeaseEnd { granted_by: granted.map(client_of), attached_by: attached.map(client_of), revoked_by })
    }
}

impl Change {
    /// A put that no other change of its key comes before, as far as the store knows.
    pub(crate) fn first(kv: KeyValue) -> Self {
        Self { kind: EventKind::Put, kv, previous: None, deleted_at: None, layout: Layout::Legacy, author: None }
    }

    /// The author, if the change was made under the retention.
    pub(crate) fn recorded_author(&self) -> Option<&Author> {
        self.author.as_ref().filter(|author| author.record != Author::UNKNOWN.record)
    }

    /// Whether the change was made under the retention.
    pub(crate) fn is_recorded(&self) -> bool {
        self.recorded_author().is_some()
    }

    /// The cause of the change.
    pub(crate) fn cause(&self) -> Cause {
        self.author.as_ref().map(|author| author.cause).unwrap_or_default()
    }

    /// Who has attached the key of this put to its lease, and when.
    pub(crate) fn attachment(&self) -> Option<Act> {
        match self.recorded_author()? {
            Author { cause: Cause::KeptLease(attached), .. } => Some(*attached),
            Author { client, .. } => Some(Act { client: *client, revision: self.kv.mod_revision }),
        }
    }

    /// The position of the previous change of the same key, if it is known.
    pub(crate) fn predecessor(&self) -> Option<Position> {
        self.previous.or(self.deleted_at)
    }

    /// The link to earlier changes. A change of the legacy layout counts as the first of its key.
    pub(crate) fn link(&self) -> SkipLink {
        match self.layout {
            Layout::Linked(link) => link,
            Layout::Legacy => SkipLink::default(),
        }
    }

    /// The client in whose name the change was made.
    pub(crate) fn client(&self) -> Option<ClientId> {
        self.author.as_ref().map(|author| author.client)
    }

    fn encode_linked(&self, link: SkipLink, writer: &mut Writer) {
        let KeyValue { key, create_revision, mod_revision, version, value, lease } = &self.kv;
        // Other revisions are written as their distance from this one, which is mostly small.
        let age = |revision: Revision| mod_revision.get().wrapping_sub(revision.get());
        LINKED.encode(writer);
        self.kind.encode(writer);
        writer.bytes(key);
        writer.bytes(value);
        write_number(mod_revision.get(), writer);
        write_number(age(*create_revision), writer);
        write_number(version.get(), writer);
        write_number(lease.get(), writer);
        write_number(link.depth.cast_signed(), writer);
        for position in [self.previous, self.deleted_at, link.skip] {
            match position {
                None => write_number(0, writer),
                Some(Position { revision, index }) => {
                    // The index is shifted by one, because 0 says that there is no position.
                    write_number(i64::from(index) + 1, writer);
                    write_number(age(revision), writer);
                }
            }
        }
        self.author.is_some().encode(writer);
        if let Some(Author { client, user, record, salt, cause, charged: _ }) = &self.author {
            client.encode(writer);
            write_user(user, writer);
            write_number(record.cast_signed(), writer);
            salt.encode(writer);
            cause.encode(writer);
        }
    }

    fn decode_linked(reader: &mut Reader<'_>) -> Result<Self, Malformed> {
        let kind = EventKind::decode(reader)?;
        let key = reader.bytes("key", MAX_KEY_BYTES)?;
        let value = reader.bytes("value", MAX_REQUEST_BYTES)?;
        let mod_revision = Revision::new(read_number(reader)?);
        let earlier = |age: i64| Revision::new(mod_revision.get().wrapping_sub(age));
        let create_revision = earlier(read_number(reader)?);
        let version = Version::new(read_number(reader)?);
        let lease = LeaseId::new(read_number(reader)?);
        let depth = read_number(reader)?.cast_unsigned();
        let mut position = || match read_number(reader)? {
            0 => Ok(None),
            number => {
                let index = u32::try_from(number.wrapping_sub(1)).map_err(|_| TOO_LARGE)?;
                Ok(Some(Position { index, revision: earlier(read_number(reader)?) }))
            }
        };
        let previous = position()?;
        let deleted_at = position()?;
        let skip = position()?;
        let mut author = None;
        if bool::decode(reader)? {
            author = Some(Author {
                client: Decode::decode(reader)?,
                user: read_user(reader)?,
                record: read_number(reader)?.cast_unsigned(),
                salt: Decode::decode(reader)?,
                cause: Decode::decode(reader)?,
                charged: 0,
            });
        }
        let kv = KeyValue { key, create_revision, mod_revision, version, value, lease };
        Ok(Self { kind, kv, previous, deleted_at, layout: Layout::Linked(SkipLink { depth, skip }), author })
    }
}

impl Encode for Change {
    fn encode(&self, writer: &mut Writer) {
        match self.layout {
            Layout::Linked(link) => self.encode_linked(link, writer),
            Layout::Legacy => legacy::encode(self, writer),
        }
    }
}

impl Decode for Change {
    fn decode(reader: &mut Reader<'_>) -> Result<Self, Malformed> {
        match u8::decode(reader)? {
            LINKED => Self::decode_linked(reader),
            tag => legacy::decode(tag, reader),
        }
    }
}

const TOO_LARGE: Malformed = Malformed::Inconsistent("a number in a change is too large");

/// Writes a number in groups of seven bits, the lowest first. The highest bit of a byte says that another follows.
pub(crate) fn write_number(number: i64, writer: &mut Writer) {
    let mut rest = number.cast_unsigned();
    while rest >= 0x80 {
        writer.raw(&[rest.to_le_bytes()[0] | 0x80]);
        rest >>= 7;
    }
    writer.raw(&rest.to_le_bytes()[..1]);
}

fn read_number(reader: &mut Reader<'_>) -> Result<i64, Malformed> {
    let mut number = 0_u64;
    for shift in (0..64).step_by(7) {
        let [byte] = reader.array()?;
        number |= u64::from(byte & 0x7f) << shift;
        if byte < 0x80 {
            return Ok(number.cast_signed());
        }
    }
    Err(TOO_LARGE)
}
