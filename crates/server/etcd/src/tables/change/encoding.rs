//! The bytes of a change. Numbers take as few bytes as they need, and a revision is written as its distance from that
//! of the change, which is mostly small.

use super::{Author, Change, Layout, Signer, SkipLink, legacy};
use crate::MAX_KEY_BYTES;
use crate::answer::EventKind;
use crate::delta::MAX_DELTA_BYTES;
use crate::number::{LeaseId, Revision, Version};
use crate::operation::Position;
use crate::tables::{StoredKeyValue, StoredValue};
use crate::varint::{TOO_LARGE, length_within, read_number, write_length, write_number};
use alloc::string::String;
use bytes::Bytes;
use synod_kernel::request::MAX_REQUEST_BYTES;
use synod_kernel::{Decode, Encode, Malformed, Reader, Writer};

/// The first byte of a change of the compact layout.
const COMPACT: u8 = 4;
/// The first byte of a value.
const WHOLE: u8 = 0;
const DELTA: u8 = 1;
const RELEASED: u8 = 2;
/// In place of the number of a party, this says that a key follows.
const NAMED: u64 = 0;

/// The numbers and the positions of a change with a link.
pub(super) struct Numbers {
    create_revision: Revision,
    mod_revision: Revision,
    version: Version,
    lease: LeaseId,
    previous: Option<Position>,
    deleted_at: Option<Position>,
    pub(super) link: SkipLink,
}

impl Encode for Change {
    fn encode(&self, writer: &mut Writer) {
        let link = match self.layout {
            Layout::Compact(link) => link,
            Layout::Legacy(layout) => return legacy::encode(self, layout, writer),
        };
        COMPACT.encode(writer);
        self.kind.encode(writer);
        Numbers::write(self, link, writer);
        write_bytes(&self.kv.key, writer);
        write_value(&self.kv, writer);
        self.author.encode(writer);
    }
}

impl Decode for Change {
    fn decode(reader: &mut Reader<'_>) -> Result<Self, Malformed> {
        let tag = u8::decode(reader)?;
        if tag != COMPACT {
            return legacy::decode(tag, reader);
        }
        let kind = EventKind::decode(reader)?;
        let numbers = Numbers::read(reader)?;
        let key = read_bytes(reader, MAX_KEY_BYTES)?;
        let value = read_value(reader, numbers.mod_revision)?;
        let author = Decode::decode(reader)?;
        let layout = Layout::Compact(numbers.link);
        Ok(numbers.into_change(kind, key, value, layout, author))
    }
}

impl Numbers {
    pub(super) fn write(change: &Change, link: SkipLink, writer: &mut Writer) {
        let StoredKeyValue { create_revision, mod_revision, version, lease, .. } = change.kv;
        let age = |revision: Revision| mod_revision.get().wrapping_sub(revision.get());
        write_number(mod_revision.get(), writer);
        write_number(age(create_revision), writer);
        write_number(version.get(), writer);
        write_number(lease.get(), writer);
        write_number(link.depth.cast_signed(), writer);
        for position in [change.previous, change.deleted_at, link.skip] {
            match position {
                None => write_number(0, writer),
                Some(Position { revision, index }) => {
                    // The index is shifted by one, because 0 says that there is no position.
                    write_number(i64::from(index) + 1, writer);
                    write_number(age(revision), writer);
                }
            }
        }
    }

    pub(super) fn read(reader: &mut Reader<'_>) -> Result<Self, Malformed> {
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
        let link = SkipLink { depth, skip: position()? };
        Ok(Self { create_revision, mod_revision, version, lease, previous, deleted_at, link })
    }

    pub(super) fn into_change(
        self,
        kind: EventKind,
        key: Bytes,
        value: StoredValue,
        layout: Layout,
        author: Option<Author>,
    ) -> Change {
        let Self { create_revision, mod_revision, version, lease, previous, deleted_at, link: _ } = self;
        let kv = StoredKeyValue { key, create_revision, mod_revision, version, value, lease };
        Change { kind, kv, previous, deleted_at, layout, author }
    }
}

impl Encode for Author {
    fn encode(&self, writer: &mut Writer) {
        let Self { signer, user, record, salt, cause, is_first_put, charged: _ } = self;
        match signer {
            Signer::Numbered(number) => write_number(number.cast_signed(), writer),
            Signer::Named(client) => {
                write_number(NAMED.cast_signed(), writer);
                client.encode(writer);
            }
        }
        write_bytes(user.as_deref().unwrap_or_default().as_bytes(), writer);
        write_number(record.cast_signed(), writer);
        salt.encode(writer);
        cause.encode(writer);
        is_first_put.encode(writer);
    }
}

impl Decode for Author {
    fn decode(reader: &mut Reader<'_>) -> Result<Self, Malformed> {
        let signer = match read_number(reader)?.cast_unsigned() {
            NAMED => Signer::Named(Decode::decode(reader)?),
            number => Signer::Numbered(number),
        };
        let user = String::from_utf8(read_bytes(reader, MAX_REQUEST_BYTES)?.into());
        let user = user.map_err(|_| Malformed::Inconsistent("the name of a user is no text"))?;
        Ok(Self {
            signer,
            user: Some(user).filter(|name| !name.is_empty()),
            record: read_number(reader)?.cast_unsigned(),
            salt: Decode::decode(reader)?,
            cause: Decode::decode(reader)?,
            is_first_put: Decode::decode(reader)?,
            charged: 0,
        })
    }
}

fn write_value(kv: &StoredKeyValue, writer: &mut Writer) {
    match kv.value {
        StoredValue::Whole(_) => WHOLE.encode(writer),
        StoredValue::Delta { successor, .. } => {
            DELTA.encode(writer);
            write_number(successor.revision.get().wrapping_sub(kv.mod_revision.get()), writer);
            write_number(successor.index.into(), writer);
        }
        StoredValue::Released(_) => RELEASED.encode(writer),
    }
    write_bytes(kv.value.stored(), writer);
}

fn read_value(reader: &mut Reader<'_>, mod_revision: Revision) -> Result<StoredValue, Malformed> {
    Ok(match u8::decode(reader)? {
        WHOLE => StoredValue::Whole(read_bytes(reader, MAX_REQUEST_BYTES)?),
        DELTA => {
            let revision = Revision::new(mod_revision.get().wrapping_add(read_number(reader)?));
            let index = u32::try_from(read_number(reader)?).map_err(|_| TOO_LARGE)?;
            StoredValue::Delta { successor: Position { revision, index }, delta: read_bytes(reader, MAX_DELTA_BYTES)? }
        }
        RELEASED => StoredValue::Released(read_bytes(reader, MAX_REQUEST_BYTES)?),
        tag => return Err(Malformed::UnknownTag { what: "kind of stored value", tag }),
    })
}

fn write_bytes(bytes: &[u8], writer: &mut Writer) {
    write_length(bytes.len(), writer);
    writer.raw(bytes);
}

fn read_bytes(reader: &mut Reader<'_>, most: usize) -> Result<Bytes, Malformed> {
    let length = length_within(read_number(reader)?, most)?;
    reader.take(length)
}
