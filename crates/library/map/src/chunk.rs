//! The pruned trie, which is the format of all proofs and of state transfer.
//!
//! The encoding of a chunk is canonical. Integers are little-endian; positions and lengths of keys have two bytes,
//! lengths of values have four:
//!
//! ```text
//! chunk   = format(1)  next  entries(8)  node?             the node is missing if the map holds no entry
//! next    = 0 | 1 length key                               the end of the range; 0 if it reaches the last key
//! node    = 0 digest                                       pruned
//!         | 1 end segment digest                           a leaf, its value digested
//!         | 2 end segment length value                     a leaf, its value in full
//!         | 3 end segment own(1) occupied(2) node*         a branch, and what hangs in it in key order
//! ```
//!
//! A segment starts where the slot of the node begins, which the parent determines, and ends at `end`.
//! Decoding checks that the bytes are a well-formed trie; [`Chunk::verify`] checks what it proves.

use super::bounds::Span;
use super::verify::{self, VerifiedChunk};
use super::walk::{Input, Walk};
use super::{ChunkError, MAX_KEY_BYTES};
use bytes::Bytes;
use synod_kernel::Digest;

/// Bytes of an encoded chunk, at most. This includes 4 MiB for the entries of a chunk, and the pruned slots at both
/// ends of its range, for paths of any depth.
pub const MAX_CHUNK_BYTES: usize = 8 * 1024 * 1024;

/// The version of the encoding.
const FORMAT: u8 = 1;

/// Bytes of the end of a range, at most: the smallest key greater than the longest one.
pub(super) const MAX_BOUND_BYTES: usize = MAX_KEY_BYTES + 1;

/// Bytes of an entry besides its key and value, at most: the header of a leaf, and that of the one branch that each
/// further entry adds.
const ENTRY_OVERHEAD_BYTES: usize = 20;

/// The size of an entry in a chunk, in bytes. The whole key counts, although the encoding omits what it shares with
/// other keys: otherwise a leaf of a few bytes could make the receiver store and hash a key of a thousand bytes. The
/// prover fills a chunk by this size, and the decoder refuses one that exceeds [`MAX_CHUNK_BYTES`].
pub(super) fn weight(key: &[u8], value: &[u8]) -> usize {
    key.len() + value.len() + ENTRY_OVERHEAD_BYTES
}

/// The tags of nodes.
pub(super) const PRUNED: u8 = 0;
pub(super) const DIGESTED: u8 = 1;
pub(super) const ENTRY: u8 = 2;
pub(super) const BRANCH: u8 = 3;

/// All entries of a key range with their proof. The encoding is valid, but the proof is not verified.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Chunk {
    bytes: Bytes,
    body: usize,
    next: Option<Bytes>,
    entries: u64,
}

impl Chunk {
    /// Decodes a chunk from untrusted bytes, which must contain nothing else. Time and memory are linear in their
    /// length.
    pub fn decode(bytes: Bytes) -> Result<Self, ChunkError> {
        if bytes.len() > MAX_CHUNK_BYTES {
            return Err(ChunkError::TooLong { bytes: bytes.len() });
        }
        let mut input = Input::new(&bytes);
        match input.byte()? {
            FORMAT => {}
            tag => return Err(ChunkError::UnknownTag { tag }),
        }
        let next = match input.byte()? {
            0 => None,
            1 => Some(Bytes::copy_from_slice(bound(&mut input)?)),
            tag => return Err(ChunkError::UnknownTag { tag }),
        };
        let entries = u64::from_le_bytes(input.array()?);
        let body = input.position();
        let chunk = Self { bytes, body, next, entries };
        let mut walk = chunk.walk();
        while walk.step()?.is_some() {}
        match walk.left() {
            0 => Ok(chunk),
            bytes => Err(ChunkError::Trailing { bytes }),
        }
    }

    /// Encodes the chunk for the range up to `next` of a map with `entries` entries, whose pruned trie is `body`.
    pub(super) fn assemble(next: Option<&[u8]>, entries: u64, body: &[u8]) -> Self {
        let mut bytes = alloc::vec::Vec::with_capacity(body.len() + MAX_BOUND_BYTES + 16);
        bytes.extend_from_slice(&[FORMAT, u8::from(next.is_some())]);
        if let Some(next) = next {
            let length = u16::try_from(next.len()).expect("the end of a range is a bounded key or its successor");
            bytes.extend_from_slice(&length.to_le_bytes());
            bytes.extend_from_slice(next);
        }
        bytes.extend_from_slice(&entries.to_le_bytes());
        let start = bytes.len();
        bytes.extend_from_slice(body);
        assert!(bytes.len() <= MAX_CHUNK_BYTES, "the budget and the bound on depth keep chunks small");
        Self { bytes: bytes.into(), body: start, next: next.map(Bytes::copy_from_slice), entries }
    }

    /// The canonical encoding.
    pub fn encode(&self) -> Bytes {
        self.bytes.clone()
    }

    /// The end of the range (exclusive), where the next chunk begins; `None` if the range includes the last key. Not
    /// trustworthy until the chunk is verified.
    pub fn next(&self) -> Option<&Bytes> {
        self.next.as_ref()
    }

    /// The number of entries in the whole map. Not trustworthy until the chunk is verified.
    pub fn map_len(&self) -> u64 {
        self.entries
    }

    /// Verifies that the chunk is part of the content with this root, and that it has every entry from the key `from`
    /// (inclusive) up to [`Chunk::next`]. Time is linear in the length of the chunk.
    pub fn verify(&self, root: &Digest, from: &[u8]) -> Result<VerifiedChunk, ChunkError> {
        let span = Span::new(from, self.next.as_deref())?;
        verify::verify(self, root, from, span)
    }

    /// Verifies that the chunk is part of the content with this root, and that it has the values of the first of these
    /// keys, at least of one, and nothing else. Returns those keys with their values.
    pub fn verify_values(&self, root: &Digest, keys: &[Bytes]) -> Result<alloc::vec::Vec<(Bytes, Bytes)>, ChunkError> {
        verify::verify_values(self, root, keys)
    }

    /// The nodes, in preorder.
    pub(super) fn walk(&self) -> Walk<'_> {
        Walk::new(&self.bytes[self.body..], self.entries)
    }

    /// A part of the encoding, shared rather than copied.
    pub(super) fn share(&self, part: &[u8]) -> Bytes {
        self.bytes.slice_ref(part)
    }
}

/// Decodes the end of a range.
fn bound<'a>(input: &mut Input<'a>) -> Result<&'a [u8], ChunkError> {
    let length = usize::from(u16::from_le_bytes(input.array()?));
    if length > MAX_BOUND_BYTES {
        return Err(ChunkError::Malformed("the end of the range is longer than any key"));
    }
    input.take(length)
}

#[cfg(test)]
mod tests;
