//! A chunk as its difference from another one that the receiver has, the *base*.
//!
//! Both cut their encodings into *records*: each ends with a leaf, and begins where the one before has ended. The
//! receiver sends a fingerprint of each record of the base. The sender replaces the records that it finds among them
//! by their numbers. Integers have four bytes and are little-endian:
//!
//! ```text
//! delta = format(2)  part*
//! part  = 0 length bytes           these bytes
//!       | 1 first count            so many records of the base
//! ```
//!
//! This is only compression. The result is decoded and verified like any chunk, so neither the base nor the sender has
//! to be trusted. Two records with the same fingerprint would make a correct sender look faulty. Fingerprints depend on
//! the wanted root, which depends on every record of the sender, so clients cannot choose such records; by chance it
//! happens less than once in 2^50 changed entries.

use super::chunk::MAX_CHUNK_BYTES;
use super::walk::{Input, Step};
use super::{Chunk, ChunkError};
use alloc::vec::Vec;
use bytes::Bytes;
use core::ops::Range;
use synod_kernel::Digest;

/// The first byte of a delta. That of a chunk is 1.
const FORMAT: u8 = 2;
/// The tags of parts.
const LITERAL: u8 = 0;
const COPY: u8 = 1;

type Fingerprint = [u8; 8];

/// A part of a delta.
enum Part {
    /// Bytes of the chunk.
    Literal(Range<usize>),
    /// Records of the base.
    Copy(Range<usize>),
}

impl Chunk {
    /// What a peer needs to know of this chunk to send the content with this root as a delta: 8 bytes for each entry.
    pub fn fingerprints(&self, root: &Digest) -> Bytes {
        let bytes = self.encode();
        self.records().into_iter().flat_map(|record| fingerprint(root, &bytes[record])).collect()
    }

    /// The shorter encoding of this chunk of the content with this root, for a peer whose base has these fingerprints:
    /// a delta, or [`Chunk::encode`]. Any bytes will do as fingerprints.
    pub fn encode_against(&self, root: &Digest, fingerprints: &[u8]) -> Bytes {
        let bytes = self.encode();
        let mut known: Vec<(Fingerprint, usize)> = fingerprints.as_chunks().0.iter().copied().zip(0..).collect();
        if known.is_empty() {
            return bytes;
        }
        known.sort_unstable();
        let mut parts = Vec::new();
        let mut next = 0;
        for record in self.records() {
            let found = find(&known, fingerprint(root, &bytes[record.clone()]), next);
            next = found.map_or(next, |number| number + 1);
            match (parts.last_mut(), found) {
                (Some(Part::Copy(run)), Some(number)) if run.end == number => run.end += 1,
                (_, Some(number)) => parts.push(Part::Copy(number..number + 1)),
                (Some(Part::Literal(run)), None) => run.end = record.end,
                (_, None) => parts.push(Part::Literal(record)),
            }
        }
        Some(write(parts, &bytes)).filter(|delta| delta.len() < bytes.len()).map_or(bytes, Bytes::from)
    }

    /// Decodes untrusted bytes that [`Chunk::encode_against`] made with the fingerprints of `base`. Time and memory are
    /// linear in the lengths of the bytes, the base and the result.
    pub fn decode_against(bytes: Bytes, base: &Self) -> Result<Self, ChunkError> {
        if bytes.first() != Some(&FORMAT) {
            return Self::decode(bytes);
        }
        let records = base.records();
        let base = base.encode();
        let mut input = Input::new(&bytes[1..]);
        let mut whole = Vec::new();
        while input.position() + 1 < bytes.len() {
            let part = match input.byte()? {
                LITERAL => number(&mut input).and_then(|length| input.take(length))?,
                COPY => {
                    let first = number(&mut input)?;
                    let count = number(&mut input)?;
                    let run = records.get(first..).and_then(|rest| rest.get(..count)).unwrap_or_default();
                    let ends = run.first().zip(run.last());
                    let (first, last) = ends.ok_or(ChunkError::Malformed("the base has no such records"))?;
                    &base[first.start..last.end]
                }
                tag => return Err(ChunkError::UnknownTag { tag }),
            };
            // A short delta can name the same records again and again.
            if whole.len() + part.len() > MAX_CHUNK_BYTES {
                return Err(ChunkError::TooLong { bytes: whole.len() + part.len() });
            }
            whole.extend_from_slice(part);
        }
        Self::decode(whole.into())
    }

    /// Where the records lie in the encoding. They cover all of it, and none is empty.
    fn records(&self) -> Vec<Range<usize>> {
        let length = self.encode().len();
        let mut walk = self.walk();
        let mut records = Vec::new();
        let mut start = 0;
        while let Some(step) = walk.step().expect("the encoding of a chunk is valid") {
            if matches!(step, Step::Leaf(..)) {
                let end = length - walk.left();
                records.push(start..end);
                start = end;
            }
        }
        if start < length {
            records.push(start..length);
        }
        records
    }
}

fn fingerprint(root: &Digest, record: &[u8]) -> Fingerprint {
    let digest = Digest::of_parts("synod map record v1", &[root.as_bytes(), record]);
    *digest.as_bytes().first_chunk().expect("a digest has 32 bytes")
}

/// The number of a record with this fingerprint. Of equal ones the first from `next` on, so that runs stay long.
fn find(known: &[(Fingerprint, usize)], wanted: Fingerprint, next: usize) -> Option<usize> {
    let at = known.partition_point(|known| *known < (wanted, next));
    let mut around = known.get(at).into_iter().chain(known[..at].last());
    around.find(|(fingerprint, _)| *fingerprint == wanted).map(|(_, number)| *number)
}

fn write(parts: Vec<Part>, chunk: &[u8]) -> Vec<u8> {
    let number = |number: usize| u32::try_from(number).expect("chunks and fingerprints are bounded").to_le_bytes();
    let mut delta = Vec::from([FORMAT]);
    for part in parts {
        match part {
            Part::Literal(bytes) => delta.extend([&[LITERAL][..], &number(bytes.len()), &chunk[bytes]].concat()),
            Part::Copy(run) => delta.extend([&[COPY][..], &number(run.start), &number(run.len())].concat()),
        }
    }
    delta
}

fn number(input: &mut Input<'_>) -> Result<usize, ChunkError> {
    Ok(usize::try_from(u32::from_le_bytes(input.array()?)).unwrap_or(usize::MAX))
}

#[cfg(test)]
mod tests;
