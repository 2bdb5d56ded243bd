//! The layout of a change without the edition. Without an author it begins with the kind of the change.

use super::{Author, Cause, Change, Layout};
use crate::answer::EventKind;
use synod_governance::audit::{read_user, write_user};
use synod_kernel::{Decode, Encode, Malformed, Reader, Writer};

/// The first bytes of a put and of a deletion without an author, and of any change with an author.
const PUT: u8 = 0;
const DELETE: u8 = 1;
const AUTHORED: u8 = 2;

pub(super) fn encode(change: &Change, writer: &mut Writer) {
    match &change.author {
        None if change.kind == EventKind::Put => PUT.encode(writer),
        None => DELETE.encode(writer),
        Some(Author { client, user, record, salt, cause, charged }) => {
            AUTHORED.encode(writer);
            change.kind.encode(writer);
            client.encode(writer);
            write_user(user, writer);
            record.encode(writer);
            salt.encode(writer);
            (*cause == Cause::LegacyExpiry).encode(writer);
            change.deleted_at.encode(writer);
            charged.encode(writer);
        }
    }
    change.kv.encode(writer);
    change.previous.encode(writer);
}

/// Decodes the rest of a change that has begun with `tag`.
pub(super) fn decode(tag: u8, reader: &mut Reader<'_>) -> Result<Change, Malformed> {
    let mut deleted_at = None;
    let mut author = None;
    let kind = match tag {
        PUT => EventKind::Put,
        DELETE => EventKind::Delete,
        AUTHORED => {
            let kind = Decode::decode(reader)?;
            let client = Decode::decode(reader)?;
            let user = read_user(reader)?;
            let record = Decode::decode(reader)?;
            let salt = Decode::decode(reader)?;
            let cause = if bool::decode(reader)? { Cause::LegacyExpiry } else { Cause::Request };
            deleted_at = Decode::decode(reader)?;
            let charged = Decode::decode(reader)?;
            author = Some(Author { client, user, record, salt, cause, charged });
            kind
        }
        tag => return Err(Malformed::UnknownTag { what: "kind of change", tag }),
    };
    let kv = Decode::decode(reader)?;
    let previous = Decode::decode(reader)?;
    Ok(Change { kind, kv, previous, deleted_at, layout: Layout::Legacy, author })
}
