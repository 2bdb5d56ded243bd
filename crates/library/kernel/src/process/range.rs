//! A range of keys of the replicated state, as a piece of it is asked for.
//!
//! A replica that has an older state adds fingerprints of what it has in the range, and the piece leaves that out. Only
//! the services read them. The answer names the range without them, by a number that stands for them: so an answer to
//! another question about the same keys, before a restart perhaps, is not taken for the answer to this one.

use crate::codec::{Decode, Encode, Malformed, Reader, Writer};
use crate::digest::Digest;
use bytes::Bytes;

/// Bytes of a key that a range starts or ends with, at most.
pub const RANGE_KEY_MAX: usize = 2048;
/// Bytes of the fingerprints of one range, at most.
pub const FINGERPRINT_BYTES_MAX: usize = 128 << 10;

/// The bits of the byte that says which parts of a range follow.
const HAS_END: u8 = 1;
const HAS_BASE: u8 = 2;

/// The keys from one on, up to another one. Never empty.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct KeyRange {
    from: Bytes,
    to: Option<Bytes>,
    base: Option<Base>,
}

/// What the asking replica has in a range.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
struct Base {
    /// The beginning of the digest of the fingerprints.
    name: u64,
    /// Empty in an answer.
    fingerprints: Bytes,
}

impl KeyRange {
    /// All keys.
    pub fn all() -> Self {
        Self { from: Bytes::new(), to: None, base: None }
    }

    /// The keys from `from` on, up to `to` exclusively, or to the last. None if that is empty, or a key is longer than
    /// [`RANGE_KEY_MAX`].
    pub fn new(from: Bytes, to: Option<Bytes>) -> Option<Self> {
        let is_short = from.len() <= RANGE_KEY_MAX && to.as_ref().is_none_or(|to| to.len() <= RANGE_KEY_MAX);
        let is_empty = to.as_ref().is_some_and(|to| *to <= from);
        (is_short && !is_empty).then_some(Self { from, to, base: None })
    }

    /// The first key.
    pub fn from(&self) -> &Bytes {
        &self.from
    }

    /// The key behind the last; none if the range has no end.
    pub fn to(&self) -> Option<&Bytes> {
        self.to.as_ref()
    }

    /// Whether it has all keys.
    pub fn is_all(&self) -> bool {
        self.from.is_empty() && self.to.is_none()
    }

    /// The same keys, asked for by a replica that has entries with these fingerprints. What exceeds
    /// [`FINGERPRINT_BYTES_MAX`] is left out.
    #[must_use]
    pub fn with_fingerprints(self, mut fingerprints: Bytes) -> Self {
        fingerprints.truncate(FINGERPRINT_BYTES_MAX);
        let digest = Digest::of("synod range base v1", &fingerprints);
        let name = u64::from_le_bytes(*digest.as_bytes().first_chunk().expect("a digest has 32 bytes"));
        Self { base: Some(Base { name, fingerprints }), ..self }
    }

    /// The fingerprints of what the asking replica has; empty if it has told of nothing.
    pub fn fingerprints(&self) -> &[u8] {
        self.base.as_ref().map_or(&[], |base| &base.fingerprints)
    }

    /// Whether this is a question with fingerprints, or the answer to one.
    pub fn has_base(&self) -> bool {
        self.base.is_some()
    }

    /// The range as the answer to it names it.
    #[must_use]
    pub fn as_answered(&self) -> Self {
        let base = self.base.as_ref().map(|base| Base { name: base.name, fingerprints: Bytes::new() });
        Self { base, ..self.without_base() }
    }

    /// The same keys, asked for in full.
    #[must_use]
    pub fn without_base(&self) -> Self {
        Self { from: self.from.clone(), to: self.to.clone(), base: None }
    }
}

impl Encode for KeyRange {
    fn encode(&self, writer: &mut Writer) {
        writer.bytes(&self.from);
        let end_flag = if self.to.is_some() { HAS_END } else { 0 };
        let base_flag = if self.base.is_some() { HAS_BASE } else { 0 };
        writer.raw(&[end_flag | base_flag]);
        if let Some(to) = &self.to {
            writer.bytes(to);
        }
        if let Some(Base { name, fingerprints }) = &self.base {
            name.encode(writer);
            writer.bytes(fingerprints);
        }
    }
}

impl Decode for KeyRange {
    fn decode(reader: &mut Reader<'_>) -> Result<Self, Malformed> {
        let from = reader.bytes("key", RANGE_KEY_MAX)?;
        let parts = u8::decode(reader)?;
        if parts > HAS_END | HAS_BASE {
            return Err(Malformed::UnknownTag { what: "range", tag: parts });
        }
        let to = if parts & HAS_END != 0 { Some(reader.bytes("key", RANGE_KEY_MAX)?) } else { None };
        let mut range = Self::new(from, to).ok_or(Malformed::Inconsistent("a range of no keys"))?;
        if parts & HAS_BASE != 0 {
            let name = u64::decode(reader)?;
            range.base = Some(Base { name, fingerprints: reader.bytes("fingerprints", FINGERPRINT_BYTES_MAX)? });
        }
        Ok(range)
    }
}
