//! Encodes and reads the file of a snapshot.
//!
//! ```text
//! file = "synod snapshot 1\n"  frame(header)  frame(chunk)+  zeros  checksum
//! ```
//!
//! The chunks cover all keys in order. Zeros fill the file to a multiple of 512 bytes, and the SHA-256 of all that ends
//! it, because etcd's clients expect that of a snapshot. The checksum only finds accidents in bytes that mean nothing.

use super::{Header, Packed};
use bytes::Bytes;
use sha2::{Digest as _, Sha256};
use std::io::{self, Read};
use synod_kernel::change::LineageError;
use synod_kernel::plain;
use synod_kernel::{Digest, Encode, Malformed};
use synod_state::map::{Chunk, ChunkError, Content, MAX_CHUNK_BYTES, MerkleMap, Snapshot, VerifiedChunk};
use synod_storage::CHUNK_BYTES;

/// What the first line of every format begins with.
pub const KIND: &[u8] = b"synod snapshot ";
const FORMAT: &[u8] = b"1\n";
/// Bytes of a header, at most: as many as the file of a descriptor may have.
const MAX_HEADER_BYTES: usize = 16 << 20;
const BLOCK_BYTES: u64 = 512;

/// Why a file is refused.
#[derive(Debug, thiserror::Error)]
pub enum SnapshotError {
    /// The system cannot read it.
    #[error("it cannot be read: {0}")]
    System(#[from] io::Error),
    /// It does not begin like a snapshot.
    #[error("it is no snapshot of synod; if etcd has made it, use `synod snapshot import`")]
    NoSnapshot,
    /// The file is compressed, or wrapped in another way.
    #[error(transparent)]
    Packed(Packed),
    /// It has a format that this program does not know.
    #[error("its format is not 1; use the release of synod that has made it, or a later one")]
    OtherFormat,
    /// It ends too early.
    #[error("it is cut off after {0} bytes; copy it again, or run `snapshot save` again")]
    CutOff(u64),
    /// A part claims to be longer than any can be.
    #[error("it is damaged: the part at byte {at} claims {bytes} bytes")]
    TooLong {
        /// Where the part begins.
        at: u64,
        /// Its length.
        bytes: u32,
    },
    /// Its header cannot be decoded.
    #[error("its header is damaged: {0}")]
    Header(Malformed),
    /// Its descriptors are not those of the trusted cluster.
    #[error(transparent)]
    Lineage(#[from] LineageError),
    /// Its certificate proves nothing.
    #[error("it is damaged or forged: too few replicas of its epoch have signed its state")]
    Uncertified,
    /// A chunk is not part of the state that the header names.
    #[error("it is damaged or forged: the part at byte {at} does not belong to its state ({error})")]
    Chunk {
        /// Where the part begins.
        at: u64,
        /// What is wrong with it.
        error: ChunkError,
    },
    /// The bytes behind the last chunk are wrong.
    #[error("it is damaged: its checksum does not fit, or more bytes follow it")]
    Checksum,
}

/// Turns the parts of a file into its bytes.
#[derive(Default)]
pub(super) struct Encoder {
    checksum: Sha256,
    length: u64,
}

impl Encoder {
    pub(super) fn header(&mut self, header: &Header) -> Bytes {
        self.frame(&[KIND, FORMAT].concat(), &header.to_bytes())
    }

    /// The bytes of a chunk, and those that end the file if it is the last one.
    pub(super) fn chunk(&mut self, chunk: &Chunk) -> Bytes {
        let bytes = self.frame(&[], &chunk.encode());
        if chunk.next().is_some() { bytes } else { [&bytes[..], &self.trailer()].concat().into() }
    }

    fn frame(&mut self, before: &[u8], body: &[u8]) -> Bytes {
        let length = u32::try_from(body.len()).expect("chunks and descriptors are bounded");
        let bytes = [before, &length.to_le_bytes(), body].concat();
        self.count(&bytes);
        bytes.into()
    }

    fn count(&mut self, bytes: &[u8]) {
        self.checksum.update(bytes);
        self.length += bytes.len() as u64;
    }

    fn trailer(&self) -> Vec<u8> {
        let zeros: Vec<u8> = (self.length..self.length.next_multiple_of(BLOCK_BYTES)).map(|_| 0).collect();
        [&zeros[..], &self.checksum.clone().chain_update(&zeros).finalize()].concat()
    }
}

/// The bytes of the file of a state, piece by piece. The header has to name the root of this state.
pub fn encode<'a>(header: &Header, state: &'a Snapshot) -> impl Iterator<Item = Bytes> + use<'a> {
    let (mut encoder, first) = (Encoder::default(), state.chunk(&[], CHUNK_BYTES));
    let chunks = std::iter::successors(Some(first), |last| Some(state.chunk(last.next()?, CHUNK_BYTES)));
    std::iter::once(encoder.header(header)).chain(chunks.map(move |chunk| encoder.chunk(&chunk)))
}

/// Verifies that a chunk has every entry from a key up to its end, with its value.
pub(super) fn verify(chunk: &Chunk, root: &Digest, from: &[u8]) -> Result<VerifiedChunk, ChunkError> {
    let verified = chunk.verify(root, from)?;
    let has_values = verified.entries().iter().all(|(_, content)| matches!(content, Content::Value(_)));
    if has_values { Ok(verified) } else { Err(ChunkError::Incomplete) }
}

/// Reads a file from untrusted bytes. It holds one chunk at a time.
pub struct Reader<R> {
    input: Input<R>,
    header: Header,
}

struct Input<R> {
    source: R,
    /// Has seen all bytes that were read.
    seen: Encoder,
}

impl<R: Read> Input<R> {
    /// Reads so many bytes, or fewer at the end. Memory grows with what is there, not with what is claimed.
    fn up_to(&mut self, count: usize) -> io::Result<Vec<u8>> {
        let mut bytes = Vec::with_capacity(count.min(2 * CHUNK_BYTES));
        self.source.by_ref().take(count as u64).read_to_end(&mut bytes)?;
        self.seen.count(&bytes);
        Ok(bytes)
    }

    fn exactly(&mut self, count: usize) -> Result<Vec<u8>, SnapshotError> {
        Some(self.up_to(count)?).filter(|bytes| bytes.len() == count).ok_or(SnapshotError::CutOff(self.seen.length))
    }

    fn frame(&mut self, bytes_max: usize) -> Result<Bytes, SnapshotError> {
        let at = self.seen.length;
        let bytes = u32::from_le_bytes(self.exactly(4)?.try_into().expect("so many were read"));
        if bytes as usize > bytes_max {
            return Err(SnapshotError::TooLong { at, bytes });
        }
        Ok(self.exactly(bytes as usize)?.into())
    }
}

impl<R: Read> Reader<R> {
    /// Reads the header.
    ///
    /// # Errors
    /// If the bytes do not begin like a snapshot of format 1.
    pub fn new(source: R) -> Result<Self, SnapshotError> {
        let mut input = Input { source, seen: Encoder::default() };
        let head = input.up_to(KIND.len())?;
        if !KIND.starts_with(&head) {
            return Err(Packed::of(&head).map_or(SnapshotError::NoSnapshot, SnapshotError::Packed));
        }
        if input.exactly(FORMAT.len())? != FORMAT {
            return Err(SnapshotError::OtherFormat);
        }
        let header = plain::decode(input.frame(MAX_HEADER_BYTES)?).map_err(SnapshotError::Header)?;
        Ok(Self { input, header })
    }

    /// What the file claims to hold.
    pub fn header(&self) -> &Header {
        &self.header
    }

    /// Passes all entries to `see` in order, and verifies that they are the whole state that the header names. Returns
    /// the length of the file. Every entry that is seen is part of that state, even if an error follows.
    ///
    /// # Errors
    /// If any byte is wrong or missing.
    pub fn read(mut self, mut see: impl FnMut(&Bytes, &Bytes)) -> Result<u64, SnapshotError> {
        let (root, mut next) = (self.header.name().root, Some(Bytes::new()));
        while let Some(from) = next {
            let at = self.input.seen.length;
            let chunk =
                verify(&self.next_chunk()?, &root, &from).map_err(|error| SnapshotError::Chunk { at, error })?;
            for (key, content) in chunk.entries() {
                if let Content::Value(value) = content {
                    see(key, value);
                }
            }
            next = chunk.next().cloned();
        }
        let trailer = self.input.seen.trailer();
        if self.input.exactly(trailer.len())? != trailer || !self.input.up_to(1)?.is_empty() {
            return Err(SnapshotError::Checksum);
        }
        Ok(self.input.seen.length)
    }

    /// The state that the header names.
    ///
    /// # Errors
    /// As [`Reader::read`].
    pub fn load(self) -> Result<Snapshot, SnapshotError> {
        self.load_into(MerkleMap::new())
    }

    /// Loads the state into the given empty map, which may move to a disk as it grows.
    ///
    /// # Errors
    /// As [`Reader::read`].
    pub fn load_into(self, mut map: MerkleMap) -> Result<Snapshot, SnapshotError> {
        let root = self.header.name().root;
        self.read(|key, value| drop(map.insert(key, value)))?;
        // Whoever makes a first state can compute the root of a trie that no map has.
        let error = SnapshotError::Chunk { at: 0, error: ChunkError::WrongRoot };
        if map.root() == root { Ok(map.seal()) } else { Err(error) }
    }

    /// The next chunk, not verified.
    pub(super) fn next_chunk(&mut self) -> Result<Chunk, SnapshotError> {
        let at = self.input.seen.length;
        Chunk::decode(self.input.frame(MAX_CHUNK_BYTES)?).map_err(|error| SnapshotError::Chunk { at, error })
    }
}
