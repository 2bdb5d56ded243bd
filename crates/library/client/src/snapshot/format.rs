//! Encodes and reads the file of a snapshot.
//!
//! ```text
//! file = "synod snapshot " format "\n"  frame(header)  frame(chunk)+  zeros  checksum
//! ```
//!
//! In format 1 the chunks cover all keys in order. In format 2 they cover an [`Excerpt`], which the reader has to know.
//! Zeros fill the file to a multiple of 512 bytes, and the SHA-256 of all that ends it, because etcd's clients expect
//! that of a snapshot. The checksum only finds accidents in bytes that mean nothing.

use super::{Header, Packed};
use bytes::Bytes;
use sha2::{Digest as _, Sha256};
use std::io::{self, Read};
use synod_kernel::change::LineageError;
use synod_kernel::plain;
use synod_kernel::{Encode, Malformed};
use synod_state::map::{Chunk, ChunkError, Excerpt, MAX_CHUNK_BYTES, MerkleMap, Snapshot};
use synod_storage::CHUNK_BYTES;

/// What the first line of every format begins with.
pub const KIND: &[u8] = b"synod snapshot ";
/// Bytes of a header, at most: as many as the file of a descriptor may have.
const MAX_HEADER_BYTES: usize = 16 << 20;
const BLOCK_BYTES: u64 = 512;

/// How much of a state a file has.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Extent {
    /// All entries. This is format 1.
    Whole,
    /// The excerpt that a restore needs, without the history. This is format 2.
    Current,
}

impl Extent {
    /// The end of the first line.
    const fn format(self) -> &'static [u8; 2] {
        match self {
            Self::Whole => b"1\n",
            Self::Current => b"2\n",
        }
    }
}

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
    #[error("its format is neither 1 nor 2; use the release of synod that has made it, or a later one")]
    OtherFormat,
    /// It has only the current state, and the whole state is needed.
    #[error("it has only the current state, without the history; use a snapshot that was saved without --current")]
    OnlyCurrent,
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
    pub(super) fn header(&mut self, header: &Header, extent: Extent) -> Bytes {
        self.frame(&[KIND, extent.format()].concat(), &header.to_bytes())
    }

    /// The bytes of a chunk, and those that end the file if it is the last one.
    pub(super) fn chunk(&mut self, chunk: &Chunk, is_last: bool) -> Bytes {
        let bytes = self.frame(&[], &chunk.encode());
        if is_last { [&bytes[..], &self.trailer()].concat().into() } else { bytes }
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
    let mut encoder = Encoder::default();
    let first = state.chunk(&[], CHUNK_BYTES);
    let chunks = std::iter::successors(Some(first), |last| Some(state.chunk(last.next()?, CHUNK_BYTES)));
    let header = encoder.header(header, Extent::Whole);
    std::iter::once(header).chain(chunks.map(move |chunk| encoder.chunk(&chunk, chunk.next().is_none())))
}

/// Reads a file from untrusted bytes. It holds one chunk at a time.
pub struct Reader<R> {
    input: Input<R>,
    extent: Extent,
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
    /// If the bytes do not begin like a snapshot of a known format.
    pub fn new(source: R) -> Result<Self, SnapshotError> {
        let mut input = Input { source, seen: Encoder::default() };
        let head = input.up_to(KIND.len())?;
        if !KIND.starts_with(&head) {
            return Err(Packed::of(&head).map_or(SnapshotError::NoSnapshot, SnapshotError::Packed));
        }
        let format = input.exactly(Extent::Whole.format().len())?;
        let extent = [Extent::Whole, Extent::Current].into_iter().find(|extent| format == extent.format());
        let extent = extent.ok_or(SnapshotError::OtherFormat)?;
        let header = plain::decode(input.frame(MAX_HEADER_BYTES)?).map_err(SnapshotError::Header)?;
        Ok(Self { input, extent, header })
    }

    /// How much of a state the file claims to hold.
    pub fn extent(&self) -> Extent {
        self.extent
    }

    /// What the file claims to hold.
    pub fn header(&self) -> &Header {
        &self.header
    }

    /// Passes all entries to `see` in order, and verifies that they are the whole state that the header names. Returns
    /// the length of the file. Every entry that is seen is part of that state, even if an error follows.
    ///
    /// # Errors
    /// If any byte is wrong or missing, or the file has only the current state.
    pub fn read(self, see: impl FnMut(&Bytes, &Bytes)) -> Result<u64, SnapshotError> {
        match self.extent {
            Extent::Whole => self.read_excerpt(&Excerpt::whole(), see),
            Extent::Current => Err(SnapshotError::OnlyCurrent),
        }
    }

    /// As [`Reader::read`], for a file of either extent. `current` says what the current state consists of.
    ///
    /// # Errors
    /// If any byte is wrong or missing.
    pub fn read_either(self, current: &Excerpt, see: impl FnMut(&Bytes, &Bytes)) -> Result<u64, SnapshotError> {
        match self.extent {
            Extent::Whole => self.read(see),
            Extent::Current => self.read_excerpt(current, see),
        }
    }

    fn read_excerpt(mut self, excerpt: &Excerpt, mut see: impl FnMut(&Bytes, &Bytes)) -> Result<u64, SnapshotError> {
        let root = self.header.name().root;
        let mut remainder = excerpt.remainder();
        while let Some(wanted) = remainder.wanted() {
            let at = self.input.seen.length;
            let chunk = self.next_chunk()?;
            let proved = wanted.verify(&chunk, &root).map_err(|error| SnapshotError::Chunk { at, error })?;
            for (key, value) in proved.entries() {
                see(key, value);
            }
            remainder.advance(&proved);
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

    /// Verifies a file of either extent, and loads only its current state into the given empty map. So the history
    /// takes no memory and no disk. `see` gets every entry of the file.
    ///
    /// # Errors
    /// As [`Reader::read_either`].
    pub fn load_current(
        self,
        current: &Excerpt,
        mut map: MerkleMap,
        mut see: impl FnMut(&Bytes, &Bytes),
    ) -> Result<Snapshot, SnapshotError> {
        // A key that an entry refers to comes later in the file. Until then it has an empty value in the map.
        let mut awaited = 0_u64;
        self.read_either(current, |key, value| {
            see(key, value);
            if current.has_in_range(key) {
                drop(map.insert(key, value));
                if let Some(referenced) = current.referenced_by(key, value) {
                    drop(map.insert(&referenced, &[]));
                    awaited += 1;
                }
            } else if map.contains_key(key) {
                drop(map.insert(key, value));
                awaited = awaited.saturating_sub(1);
            }
        })?;
        let error = SnapshotError::Chunk { at: 0, error: ChunkError::Incomplete };
        if awaited == 0 { Ok(map.seal()) } else { Err(error) }
    }

    /// The next chunk, not verified.
    pub(super) fn next_chunk(&mut self) -> Result<Chunk, SnapshotError> {
        let at = self.input.seen.length;
        Chunk::decode(self.input.frame(MAX_CHUNK_BYTES)?).map_err(|error| SnapshotError::Chunk { at, error })
    }
}
