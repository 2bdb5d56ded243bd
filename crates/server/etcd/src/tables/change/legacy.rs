//! The layouts of a change before the edition 2028. Their values are whole, and they have the key of their client.

use super::encoding::Numbers;
use super::{Author, Cause, Change, Layout, Signer, SkipLink};
use crate::MAX_KEY_BYTES;
use crate::answer::{EventKind, KeyValue};
use crate::tables::StoredValue;
use crate::varint::{read_number, write_number};
use synod_governance::audit::{read_user, write_user};
use synod_kernel::request::MAX_REQUEST_BYTES;
use synod_kernel::{Decode, Encode, Malformed, Reader, Writer};

/// The first bytes of a put and of a deletion without a link or an author, of any change with only an author, and of
/// any change with a link.
const PUT: u8 = 0;
const DELETE: u8 = 1;
const AUTHORED: u8 = 2;
const LINKED: u8 = 3;

/// One of these layouts.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum LegacyLayout {
    /// That of the edition 2027.
    Linked(SkipLink),
    /// That without an edition, and of keys that were imported.
    Unlinked,
}

pub(super) fn encode(change: &Change, layout: LegacyLayout, writer: &mut Writer) {
    match layout {
        LegacyLayout::Linked(link) => encode_linked(change, link, writer),
        LegacyLayout::Unlinked => encode_unlinked(change, writer),
    }
}

/// Decodes the rest of a change that has begun with `tag`.
pub(super) fn decode(tag: u8, reader: &mut Reader<'_>) -> Result<Change, Malformed> {
    if tag == LINKED { decode_linked(reader) } else { decode_unlinked(tag, reader) }
}

fn encode_linked(change: &Change, link: SkipLink, writer: &mut Writer) {
    LINKED.encode(writer);
    change.kind.encode(writer);
    writer.bytes(&change.kv.key);
    writer.bytes(change.kv.value.current());
    Numbers::write(change, link, writer);
    change.author.is_some().encode(writer);
    if let Some(Author { signer, user, record, salt, cause, .. }) = &change.author {
        write_signer(*signer, writer);
        write_user(user, writer);
        write_number(record.cast_signed(), writer);
        salt.encode(writer);
        cause.encode(writer);
    }
}

fn decode_linked(reader: &mut Reader<'_>) -> Result<Change, Malformed> {
    let kind = EventKind::decode(reader)?;
    let key = reader.bytes("key", MAX_KEY_BYTES)?;
    let value = StoredValue::Whole(reader.bytes("value", MAX_REQUEST_BYTES)?);
    let numbers = Numbers::read(reader)?;
    let mut author = None;
    if bool::decode(reader)? {
        author = Some(Author {
            signer: Signer::Named(Decode::decode(reader)?),
            user: read_user(reader)?,
            record: read_number(reader)?.cast_unsigned(),
            salt: Decode::decode(reader)?,
            cause: Decode::decode(reader)?,
            ..Author::UNKNOWN
        });
    }
    let layout = Layout::Legacy(LegacyLayout::Linked(numbers.link));
    Ok(numbers.into_change(kind, key, value, layout, author))
}

fn encode_unlinked(change: &Change, writer: &mut Writer) {
    match &change.author {
        None if change.kind == EventKind::Put => PUT.encode(writer),
        None => DELETE.encode(writer),
        Some(Author { signer, user, record, salt, cause, charged, .. }) => {
            AUTHORED.encode(writer);
            change.kind.encode(writer);
            write_signer(*signer, writer);
            write_user(user, writer);
            record.encode(writer);
            salt.encode(writer);
            (*cause == Cause::LegacyExpiry).encode(writer);
            change.deleted_at.encode(writer);
            charged.encode(writer);
        }
    }
    change.kv.clone().into_current().encode(writer);
    change.previous.encode(writer);
}

fn decode_unlinked(tag: u8, reader: &mut Reader<'_>) -> Result<Change, Malformed> {
    let mut deleted_at = None;
    let mut author = None;
    let kind = match tag {
        PUT => EventKind::Put,
        DELETE => EventKind::Delete,
        AUTHORED => {
            let kind = Decode::decode(reader)?;
            let signer = Signer::Named(Decode::decode(reader)?);
            let user = read_user(reader)?;
            let record = Decode::decode(reader)?;
            let salt = Decode::decode(reader)?;
            let cause = if bool::decode(reader)? { Cause::LegacyExpiry } else { Cause::Request };
            deleted_at = Decode::decode(reader)?;
            let charged = Decode::decode(reader)?;
            author = Some(Author { signer, user, record, salt, cause, charged, ..Author::UNKNOWN });
            kind
        }
        tag => return Err(Malformed::UnknownTag { what: "kind of change", tag }),
    };
    let kv = KeyValue::decode(reader)?.into();
    let previous = Decode::decode(reader)?;
    Ok(Change { kind, kv, previous, deleted_at, layout: Layout::Legacy(LegacyLayout::Unlinked), author })
}

fn write_signer(signer: Signer, writer: &mut Writer) {
    let Signer::Named(client) = signer else { unreachable!("only the compact layout numbers its clients") };
    client.encode(writer);
}
