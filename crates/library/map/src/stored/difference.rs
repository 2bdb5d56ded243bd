//! A range of a stored content as its *difference* from an earlier content that the receiver has.
//!
//! Fingerprints make both sides read the whole state. A difference costs only as much as there are changes, so a
//! replica with a large state gains on its peers with each round. Integers are little-endian:
//!
//! ```text
//! difference = format(3)  next  entries(8)  count(4)  outside*  change*
//! next       = 0 | 1 length(2) key                the end of the range
//! outside    = kind(1) nibbles(2) path digest     0: a subtree; 1: a branch's own entry; 2: an entry, by its value
//! change     = is present(1) entry                as in a bucket; a removal has an empty value
//! ```
//!
//! `outside` are the `count` parts of the trie that lie outside the range, in key order. The receiver builds a trie
//! from them, and from its own entries in the range with the changes. If that trie has the wanted root, then the
//! changes are right and complete: every key of the range lies in no part outside, so the trie shows it or lacks it.

use super::builder::Builder;
use super::merge::{Cleaning, merge};
use super::record::{put_entry, take, take_entry};
use super::walker::Changes;
use super::{Base, Content, Part, Path};
use crate::chunk::weight;
use crate::{MAX_CHUNK_BYTES, MAX_KEY_BYTES, hash, nibbles};
use alloc::vec::Vec;
use bytes::Bytes;
use core::cmp::Ordering;
use synod_kernel::Digest;

/// The first byte of a difference. A chunk begins with 1, and a delta with 2.
pub(crate) const FORMAT: u8 = 3;
/// The kinds of parts outside the range.
const SUBTREE: u8 = 0;
const OWN_ENTRY: u8 = 1;
const ENTRY: u8 = 2;
/// The maximum number of changes in one difference. Each may cost the receiver a read from its disk.
const CHANGES_MAX: usize = 4096;
/// The sender reads at most this many times the size of a chunk, because its batches wait meanwhile.
const READ_FACTOR: u64 = 8;
/// The maximum number of parts outside the range. Only keys that were chosen to form long paths need more, and get an
/// ordinary chunk.
const OUTSIDE_MAX: usize = 4096;

/// A difference that was verified.
#[derive(Debug)]
pub(crate) struct Difference {
    /// The end of the range.
    pub(crate) next: Option<Bytes>,
    /// The number of entries in the whole content, and in the range.
    pub(crate) total: u64,
    pub(crate) entries: u64,
    pub(crate) changes: Vec<(Bytes, Option<Bytes>)>,
    /// The first keys of the parts behind the range.
    pub(crate) beyond: Vec<Bytes>,
}

fn is_behind(part: &Part, next: Option<&[u8]>) -> bool {
    next.is_some_and(|next| part.compare(next) != Ordering::Less && !part.straddles(next))
}

impl Base {
    /// The difference from `earlier`, from the key `from` on, until `to` or about `max_bytes` are reached.
    pub(crate) fn difference(&self, earlier: &Self, from: &[u8], to: Option<&[u8]>, max_bytes: usize) -> Option<Bytes> {
        let mut changes = Vec::new();
        let mut used = 0;
        let mut next = to.map(Bytes::copy_from_slice);
        let mut found = Changes { older: earlier.walk(from, to), newer: self.walk(from, to) };
        for count in 0.. {
            let Some((key, value)) = found.next() else { break };
            let has_read_much = (found.older.opened_bytes + found.newer.opened_bytes) / READ_FACTOR > max_bytes as u64;
            used += weight(&key, value.as_deref().unwrap_or_default());
            // The first change is sent whatever it costs, so that the receiver makes progress.
            let is_full = count > 0 && (used > max_bytes || has_read_much);
            if count == CHANGES_MAX || is_full {
                next = Some(key);
                break;
            }
            changes.push(value.is_some().into());
            put_entry(&mut changes, &key, &value.unwrap_or_default());
        }
        let mut out = Vec::from([FORMAT, next.is_some().into()]);
        if let Some(next) = &next {
            out.extend_from_slice(&u16::try_from(next.len()).ok()?.to_le_bytes());
            out.extend_from_slice(next);
        }
        out.extend_from_slice(&self.manifest.top.map_or(0, |top| top.entries).to_le_bytes());
        let outside = self.outside(from, next.as_deref())?;
        out.extend_from_slice(&u32::try_from(outside.len()).ok()?.to_le_bytes());
        for part in &outside {
            put_outside(&mut out, part);
        }
        out.extend_from_slice(&changes);
        (out.len() <= MAX_CHUNK_BYTES).then(|| out.into())
    }

    /// The largest parts that have no key of a range.
    fn outside(&self, from: &[u8], next: Option<&[u8]>) -> Option<Vec<Part>> {
        let mut walker = self.walk(&[], None);
        let mut outside = Vec::new();
        while let Some(part) = walker.peek()
            && outside.len() <= OUTSIDE_MAX
        {
            if part.straddles(from) || next.is_some_and(|next| part.straddles(next)) {
                walker.open();
            } else {
                outside.extend(walker.take().filter(|it| it.compare(from) == Ordering::Less || is_behind(it, next)));
            }
        }
        (outside.len() <= OUTSIDE_MAX).then_some(outside)
    }

    /// Verifies untrusted bytes as the difference from this base to the content with this root, from the key `from` on.
    pub(crate) fn verify_difference(&self, root: &Digest, from: &[u8], bytes: &Bytes) -> Option<Difference> {
        if bytes.len() > MAX_CHUNK_BYTES {
            return None;
        }
        let mut input = bytes.strip_prefix(&[FORMAT])?;
        let next = match take(&mut input)? {
            [0] => None,
            [1] => {
                let length = usize::from(u16::from_le_bytes(take(&mut input)?));
                Some(input.split_off(..length).filter(|next| *next > from && length <= MAX_KEY_BYTES + 1)?)
            }
            [_] => return None,
        };
        let total = u64::from_le_bytes(take(&mut input)?);
        let count = usize::try_from(u32::from_le_bytes(take(&mut input)?)).ok().filter(|it| *it <= OUTSIDE_MAX)?;
        let mut before = (0..count).map(|_| take_outside(&mut input)).collect::<Option<Vec<Part>>>()?;
        let behind = before.split_off(before.iter().take_while(|it| it.compare(from) == Ordering::Less).count());
        if !behind.iter().all(|part| is_behind(part, next)) {
            return None;
        }
        let changes = self.take_changes(bytes, input, from, next)?;
        let beyond = behind.iter().map(|part| part.path.bytes.clone()).collect();

        let mut builder = Builder::new(&*self.store, None);
        for part in before {
            builder.push(part).ok()?;
        }
        merge(&mut self.walk(from, next), changes.iter().cloned(), &mut builder, &mut Cleaning::default()).ok()?;
        for part in behind {
            builder.push(part).ok()?;
        }
        let top = builder.close().ok()?;
        let is_right = hash::root_digest(total, top.as_ref().map(|top| &top.digest)) == *root;
        let next = next.map(Bytes::copy_from_slice);
        let entries = top.map_or(0, |top| top.entries);
        is_right.then_some(Difference { next, total, entries, changes, beyond })
    }

    /// The changes in `input`, if they are in the range and in order. Each has to change something, because a peer
    /// could otherwise feign progress without end.
    fn take_changes(
        &self,
        bytes: &Bytes,
        mut input: &[u8],
        from: &[u8],
        next: Option<&[u8]>,
    ) -> Option<Vec<(Bytes, Option<Bytes>)>> {
        let mut changes: Vec<(Bytes, Option<Bytes>)> = Vec::new();
        while let Some([is_present]) = take(&mut input) {
            let (key, value) = take_entry(&mut input)?;
            let value = (is_present != 0).then(|| bytes.slice_ref(value));
            let is_next = changes.last().map_or(key >= from, |(last, _)| key > &last[..]);
            if changes.len() == CHANGES_MAX
                || !is_next
                || next.is_some_and(|next| key >= next)
                || self.value(key) == value
            {
                return None;
            }
            changes.push((bytes.slice_ref(key), value));
        }
        Some(changes)
    }
}

fn put_outside(out: &mut Vec<u8>, part: &Part) {
    let (kind, digest) = match (&part.content, part.pointer()) {
        (Content::Value(value), _) => (ENTRY, hash::value_digest(value)),
        (_, pointer) => (if part.is_key { OWN_ENTRY } else { SUBTREE }, pointer.expect("a walk has found it").digest),
    };
    out.push(kind);
    hash::put_position(out, part.path.nibbles);
    out.extend_from_slice(&part.path.bytes);
    out.extend_from_slice(digest.as_bytes());
}

fn take_outside(input: &mut &[u8]) -> Option<Part> {
    let [kind] = take(input)?;
    let length = usize::from(u16::from_le_bytes(take(input)?));
    let bytes = input.split_off(..length.div_ceil(2))?;
    let digest = Digest(take(input)?);
    let (is_key, content) = match kind {
        SUBTREE => (false, Content::Pruned(digest)),
        OWN_ENTRY => (true, Content::Pruned(digest)),
        ENTRY => (true, Content::ValueDigest(digest)),
        _ => return None,
    };
    let is_path = length <= nibbles::MAX_NIBBLES && nibbles::is_canonical(bytes, 0, length);
    let path = Path { bytes: Bytes::copy_from_slice(bytes), nibbles: length };
    (is_path && (!is_key || length.is_multiple_of(2))).then_some(Part { path, is_key, content })
}
