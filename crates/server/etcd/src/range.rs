//! Which keys an operation is about, in etcd's notation.

use alloc::collections::BTreeMap;
use bytes::Bytes;
use core::ops::Bound;
use synod_kernel::request::MAX_REQUEST_BYTES;
use synod_kernel::wire;

/// One key, or all keys from one on up to another.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub struct KeyRange {
    /// The key, or the first one of the range. It must not be empty; the single byte 0 is the least key there can be.
    pub key: Bytes,
    /// Empty for the one key. The single byte 0 for all keys from `key` on. Anything else for `key <= it < range_end`.
    pub range_end: Bytes,
}

impl KeyRange {
    /// This key alone.
    pub fn one(key: impl Into<Bytes>) -> Self {
        Self { key: key.into(), range_end: Bytes::new() }
    }

    /// The keys that begin with a prefix. For the empty prefix its first key is empty, which no request allows.
    pub fn with_prefix(prefix: &Bytes) -> Self {
        let last = prefix.iter().rposition(|byte| *byte < u8::MAX);
        let behind = last.map(|last| Bytes::from([&prefix[..last], &[prefix[last] + 1]].concat()));
        Self { key: prefix.clone(), range_end: behind.unwrap_or(Bytes::from_static(b"\0")) }
    }

    /// Whether it is one key.
    pub fn is_one(&self) -> bool {
        self.range_end.is_empty()
    }

    /// Whether `key` is in it.
    pub fn contains(&self, key: &[u8]) -> bool {
        if self.is_one() { self.key == key } else { *self.key <= *key && self.end().is_none_or(|end| key < end) }
    }

    /// Its bounds, for a search in an ordered collection. It must not be inverted.
    pub fn bounds(&self) -> (Bound<&[u8]>, Bound<&[u8]>) {
        let first = Bound::Included(&self.key[..]);
        (first, if self.is_one() { first } else { self.end().map_or(Bound::Unbounded, Bound::Excluded) })
    }

    /// Where a range of several keys ends; `None` if it has no end.
    pub(crate) fn end(&self) -> Option<&[u8]> {
        (self.range_end != b"\0"[..]).then_some(&self.range_end)
    }

    /// Whether its end is not behind its beginning, so that no key can be in it.
    pub fn is_inverted(&self) -> bool {
        !self.is_one() && self.end().is_some_and(|end| end <= &self.key[..])
    }
}

/// The keys of several ranges, as ranges that do not touch: their first keys, and the first key behind each, if there
/// is one.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Ranges(BTreeMap<Bytes, Option<Bytes>>);

impl Ranges {
    /// The keys that begin with one of these prefixes.
    pub(crate) fn with_prefixes(prefixes: &[Bytes]) -> Self {
        let mut ranges = Self::default();
        for prefix in prefixes {
            ranges.add(&KeyRange::with_prefix(prefix));
        }
        ranges
    }

    /// Adds the keys of a range that is not inverted.
    pub fn add(&mut self, range: &KeyRange) {
        let mut first = range.key.clone();
        let mut end = range.end().map(Bytes::copy_from_slice);
        if range.is_one() {
            end = Some([&range.key[..], &[0]].concat().into());
        }
        // Those that it touches become part of it.
        while let Some((other, other_end)) = self.last_before(end.as_ref()).filter(|(_, other)| reaches(other, &first))
        {
            self.0.remove(&other);
            first = first.min(other);
            end = end.zip(other_end).map(|(end, other)| end.max(other));
        }
        self.0.insert(first, end);
    }

    /// The smallest range that has all their keys. None if they have none.
    pub fn hull(&self) -> Option<KeyRange> {
        let (first, _) = self.0.first_key_value()?;
        let (_, end) = self.0.last_key_value()?;
        Some(KeyRange { key: first.clone(), range_end: end.clone().unwrap_or(Bytes::from_static(b"\0")) })
    }

    fn last_before(&self, end: Option<&Bytes>) -> Option<(Bytes, Option<Bytes>)> {
        let to = end.map_or(Bound::Unbounded, Bound::Included);
        let last = self.0.range::<Bytes, _>((Bound::Unbounded, to)).next_back();
        last.map(|(first, end)| (first.clone(), end.clone()))
    }

    /// The first key behind the range that a key is in, if there is one; `None` if the key is in no range.
    pub(crate) fn end_at(&self, key: &[u8]) -> Option<Option<&Bytes>> {
        let (_, end) = self.0.range::<[u8], _>((Bound::Unbounded, Bound::Included(key))).next_back()?;
        end.as_ref().is_none_or(|end| key < &end[..]).then_some(end.as_ref())
    }

    /// Whether all keys of a range are in them.
    pub fn contain(&self, range: &KeyRange) -> bool {
        if range.is_one() { self.end_at(&range.key).is_some() } else { self.span(&range.key, range.end()) }
    }

    /// Whether they have all keys from one on, and before another if there is an end.
    pub(crate) fn span(&self, from: &[u8], to: Option<&[u8]>) -> bool {
        self.end_at(from).is_some_and(|behind| behind.is_none_or(|behind| to.is_some_and(|to| to <= &behind[..])))
    }
}

/// Whether a range that ends there touches one that begins with this key.
fn reaches(end: &Option<Bytes>, first: &Bytes) -> bool {
    end.as_ref().is_none_or(|end| end >= first)
}

wire!(struct KeyRange { key: bytes("key", MAX_REQUEST_BYTES), range_end: bytes("end of a range", MAX_REQUEST_BYTES) });
