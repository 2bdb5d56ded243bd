//! The encoding of records. Integers are little-endian.
//!
//! ```text
//! bucket   = entry+                                        in key order
//! entry    = key length(2)  value length(4)  key  value
//! branch   = depth(2)  own(1)  occupied(2)  segment  pointer+     its own entry first, as a bucket
//! pointer  = digest(32)  position(8)  length(4)  oldest(8)  entries(8)  is branch(1)
//! manifest = bytes(8)  record bytes(8)  pointer?
//! ```
//!
//! A store returns only what was appended. But anybody can make files, so any bytes are decoded without a panic.

use super::{Manifest, Pointer};
use crate::hash::{self, BranchHeader};
use crate::{MAX_KEY_BYTES, MAX_VALUE_BYTES, nibbles};
use alloc::vec::Vec;
use synod_kernel::Digest;

const POINTER_BYTES: usize = 61;

/// Takes the first `N` bytes; `None` if there are fewer.
pub(crate) fn take<const N: usize>(bytes: &mut &[u8]) -> Option<[u8; N]> {
    bytes.split_off(..N)?.try_into().ok()
}

impl Pointer {
    fn encode(&self, out: &mut Vec<u8>) {
        out.extend_from_slice(self.digest.as_bytes());
        out.extend_from_slice(&self.position.to_le_bytes());
        out.extend_from_slice(&self.length.to_le_bytes());
        out.extend_from_slice(&self.oldest.to_le_bytes());
        out.extend_from_slice(&self.entries.to_le_bytes());
        out.push(self.is_branch.into());
    }

    fn decode(bytes: &[u8; POINTER_BYTES]) -> Self {
        let decode = |bytes: &mut &[u8]| {
            Some(Self {
                digest: Digest(take(bytes)?),
                position: u64::from_le_bytes(take(bytes)?),
                length: u32::from_le_bytes(take(bytes)?),
                oldest: u64::from_le_bytes(take(bytes)?),
                entries: u64::from_le_bytes(take(bytes)?),
                is_branch: take(bytes)? != [0],
            })
        };
        decode(&mut &bytes[..]).expect("a pointer has so many bytes")
    }
}

impl Manifest {
    /// Encodes the manifest.
    pub fn encode(&self) -> Vec<u8> {
        let mut out = [self.bytes, self.record_bytes].map(u64::to_le_bytes).concat();
        if let Some(top) = &self.top {
            top.encode(&mut out);
        }
        out
    }

    /// Decodes a manifest; `None` if the bytes are no manifest.
    pub fn decode(mut input: &[u8]) -> Option<Self> {
        let bytes = u64::from_le_bytes(take(&mut input)?);
        let record_bytes = u64::from_le_bytes(take(&mut input)?);
        let top = if input.is_empty() { None } else { Some(Pointer::decode(input.try_into().ok()?)) };
        // No disk is that large, and no sum or product of these numbers overflows.
        let numbers = top.iter().flat_map(|top| [top.position, top.oldest, top.entries]).chain([bytes, record_bytes]);
        numbers.max().is_some_and(|highest| highest < 1 << 56).then_some(Self { top, bytes, record_bytes })
    }
}

/// Appends an entry.
pub(crate) fn put_entry(out: &mut Vec<u8>, key: &[u8], value: &[u8]) {
    out.reserve(6 + key.len() + value.len());
    out.extend_from_slice(&u16::try_from(key.len()).expect("keys are bounded").to_le_bytes());
    out.extend_from_slice(&u32::try_from(value.len()).expect("values are bounded").to_le_bytes());
    out.extend_from_slice(key);
    out.extend_from_slice(value);
}

/// Takes the first entry; none if it is malformed.
pub(crate) fn take_entry<'a>(bytes: &mut &'a [u8]) -> Option<(&'a [u8], &'a [u8])> {
    let key = Some(usize::from(u16::from_le_bytes(take(bytes)?))).filter(|length| *length <= MAX_KEY_BYTES)?;
    let value = usize::try_from(u32::from_le_bytes(take(bytes)?)).ok().filter(|length| *length <= MAX_VALUE_BYTES)?;
    Some((bytes.split_off(..key)?, bytes.split_off(..value)?))
}

/// The entries of a bucket, with `None` in place of a malformed entry.
pub(crate) fn entries(mut bucket: &[u8]) -> impl Iterator<Item = Option<(&[u8], &[u8])>> {
    core::iter::from_fn(move || (!bucket.is_empty()).then(|| take_entry(&mut bucket)))
}

/// The record of a branch.
pub(crate) struct BranchRecord<'a> {
    pub(crate) header: BranchHeader<'a>,
    pointers: &'a [[u8; POINTER_BYTES]],
}

impl<'a> BranchRecord<'a> {
    pub(crate) fn encode(header: &BranchHeader<'_>, pointers: &[Pointer], out: &mut Vec<u8>) {
        out.clear();
        hash::put_position(out, header.depth);
        out.push(header.has_entry.into());
        out.extend_from_slice(&header.occupied.to_le_bytes());
        out.extend_from_slice(header.segment);
        for pointer in pointers {
            pointer.encode(out);
        }
    }

    /// Decodes a branch whose slot begins at the nibble `start`.
    pub(crate) fn decode(mut bytes: &'a [u8], start: usize) -> Option<Self> {
        let depth = usize::from(u16::from_le_bytes(take(&mut bytes)?));
        let has_entry = take(&mut bytes)? != [0];
        let occupied = u16::from_le_bytes(take(&mut bytes)?);
        if !(start..nibbles::MAX_NIBBLES).contains(&depth) || has_entry && !depth.is_multiple_of(2) {
            return None;
        }
        let segment = bytes.split_off(..nibbles::segment_bytes(start, depth))?;
        let header = BranchHeader { start, depth, segment, has_entry, occupied };
        let (pointers, rest) = bytes.as_chunks();
        (pointers.len() == header.slots() && pointers.len() >= 2 && rest.is_empty())
            .then_some(Self { header, pointers })
    }

    /// The bucket with the branch's own entry.
    pub(crate) fn entry(&self) -> Option<Pointer> {
        self.header.has_entry.then(|| Pointer { is_branch: false, ..Pointer::decode(&self.pointers[0]) })
    }

    /// The child for `nibble`.
    pub(crate) fn child(&self, nibble: u8) -> Option<Pointer> {
        let bit = 1 << nibble;
        let occupied = self.header.occupied;
        let index = usize::from(self.header.has_entry) + (occupied & (bit - 1)).count_ones() as usize;
        (occupied & bit != 0).then(|| Pointer::decode(&self.pointers[index]))
    }
}
