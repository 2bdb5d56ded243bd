//! Stores the chunks of a checkpoint that is being fetched, so that after a crash only the others must be fetched
//! again.
//!
//! There is one file for each checkpoint that is being fetched: a header that identifies it, and the chunks, each with
//! a tag that is chained to the one before it. Reading stops at the first incomplete chunk, which a crash has cut
//! short or which is damaged. Nothing here is trusted: the reader verifies each chunk again, so anything lost or wrong
//! only costs time.

use super::format::{number_of, numbered};
use crate::tag::{Tag, TagKey, array};
use crate::{Disk, DiskError, DiskFile, Failure, Identity};
use bytes::Bytes;
use synod_kernel::Digest;
use synod_kernel::process::RANGE_KEY_MAX;
use synod_state::map::MAX_CHUNK_BYTES;

const MAGIC: [u8; 8] = *b"SYNODTRF";
const VERSION: u32 = 1;
const PREFIX: &str = "transfer-";
/// Magic, version, identity, sequence number and root.
const BODY_BYTES: usize = 8 + 4 + Identity::ENCODED_BYTES + 8 + 32;
const HEADER_BYTES: usize = Tag::BYTES + BODY_BYTES;
/// The lengths of the key and of the chunk.
const PREFIX_BYTES: usize = 8;
/// So many bytes are synced chunk by chunk. The rest is left to the system, which writes it within about half a minute:
/// a transfer that is over by then has its state written once, and does not wait for the disk.
const SYNCED_BYTES_MAX: u64 = 16 << 20;
const HEADER_CONTEXT: &str = "synod storage transfer version 1: header";
const FRAME_CONTEXT: &str = "synod storage transfer version 1: pieces of the file with this header tag";

/// The file of a checkpoint that is being fetched, with the position behind its last chunk.
#[derive(Debug)]
pub(crate) struct Staging<F> {
    file: F,
    offset: u64,
    key: TagKey,
    previous: Tag,
}

/// The checkpoints that have stored chunks, in ascending order.
pub(crate) fn staged<D: Disk>(disk: &D) -> Result<Vec<u64>, DiskError> {
    Ok(disk.list()?.iter().filter_map(|name| number_of(name, PREFIX)).collect())
}

/// The index of the checkpoint with the smallest file among `sequences`, which must not be empty.
pub(crate) fn smallest<D: Disk>(disk: &D, sequences: &[u64]) -> Result<usize, DiskError> {
    let length = |sequence: &u64| disk.open(&numbered(PREFIX, *sequence))?.length();
    let lengths = sequences.iter().map(length).collect::<Result<Vec<u64>, DiskError>>()?;
    Ok(lengths.iter().enumerate().min_by_key(|(_, length)| **length).map_or(0, |(position, _)| position))
}

/// Deletes the chunks of a checkpoint.
pub(crate) fn discard<D: Disk>(disk: &D, sequence: u64) -> Result<(), DiskError> {
    disk.remove(&numbered(PREFIX, sequence))
}

/// Reads the chunks of a checkpoint, each with the key at which it starts, and returns the root against which they were
/// verified; `None` if the header is damaged.
pub(crate) fn read<D: Disk>(
    disk: &D,
    identity: Identity,
    sequence: u64,
    visit: impl FnMut(&Digest, Bytes, Bytes),
) -> Result<Option<Digest>, DiskError> {
    let file = disk.open(&numbered(PREFIX, sequence))?;
    let Some((root, tag)) = read_header(&file, identity, sequence)? else { return Ok(None) };
    Staging::at_start(file, tag).read(&root, visit)?;
    Ok(Some(root))
}

impl<F: DiskFile> Staging<F> {
    /// Opens the file of a checkpoint for appending, after reading its chunks. Creates the file if it is missing, or if
    /// it belongs to another root or has a damaged header.
    pub(crate) fn open<D: Disk<File = F>>(
        disk: &D,
        identity: Identity,
        sequence: u64,
        root: &Digest,
        visit: impl FnMut(&Digest, Bytes, Bytes),
    ) -> Result<Self, DiskError> {
        let name = numbered(PREFIX, sequence);
        match disk.open(&name) {
            Ok(file) => match read_header(&file, identity, sequence)? {
                Some((found, tag)) if found == *root => Self::at_start(file, tag).read(root, visit),
                Some(_) | None => {
                    drop(file);
                    disk.remove(&name)?;
                    Self::create(disk, identity, sequence, root)
                }
            },
            Err(error) if error.failure == Failure::NotFound => Self::create(disk, identity, sequence, root),
            Err(error) => Err(error),
        }
    }

    fn create<D: Disk<File = F>>(
        disk: &D,
        identity: Identity,
        sequence: u64,
        root: &Digest,
    ) -> Result<Self, DiskError> {
        let mut file = disk.create(&numbered(PREFIX, sequence))?;
        let body = body(identity, sequence, root);
        let tag = TagKey::derive(HEADER_CONTEXT, &[]).tag(&body);
        file.write_at(0, &[tag.as_bytes().as_slice(), &body].concat())?;
        file.sync()?;
        disk.sync_dir()?;
        Ok(Self::at_start(file, tag))
    }

    fn at_start(file: F, header: Tag) -> Self {
        let key = TagKey::derive(FRAME_CONTEXT, header.as_bytes());
        Self { file, offset: HEADER_BYTES as u64, key, previous: header }
    }

    /// Stores a chunk.
    pub(crate) fn append(&mut self, from: &[u8], chunk: &[u8]) -> Result<(), DiskError> {
        let length = |part: &[u8]| u32::try_from(part.len()).expect("keys and pieces are bounded").to_le_bytes();
        let prefix = [length(from), length(chunk)].concat();
        let tag = self.key.chain(self.previous, &[&prefix, from, chunk]);
        let frame = [&prefix, from, chunk, tag.as_bytes().as_slice()].concat();
        self.file.write_at(self.offset, &frame)?;
        if self.offset < SYNCED_BYTES_MAX {
            self.file.sync()?;
        }
        self.offset += frame.len() as u64;
        self.previous = tag;
        Ok(())
    }

    /// Reads up to the last complete chunk.
    fn read(mut self, root: &Digest, mut visit: impl FnMut(&Digest, Bytes, Bytes)) -> Result<Self, DiskError> {
        let length = self.file.length()?;
        while let Some((from, chunk)) = self.next(length)? {
            visit(root, from, chunk);
        }
        Ok(self)
    }

    fn next(&mut self, length: u64) -> Result<Option<(Bytes, Bytes)>, DiskError> {
        let bytes_left = length.saturating_sub(self.offset);
        let overhead = (PREFIX_BYTES + Tag::BYTES) as u64;
        if bytes_left < overhead {
            return Ok(None);
        }
        let mut prefix = [0; PREFIX_BYTES];
        self.file.read_at(self.offset, &mut prefix)?;
        let key = u32::from_le_bytes(array(&prefix, 0)) as usize;
        let chunk = u32::from_le_bytes(array(&prefix, 4)) as usize;
        if key > RANGE_KEY_MAX || chunk > MAX_CHUNK_BYTES || (key + chunk) as u64 > bytes_left - overhead {
            return Ok(None);
        }
        let mut bytes = vec![0; key + chunk + Tag::BYTES];
        self.file.read_at(self.offset + PREFIX_BYTES as u64, &mut bytes)?;
        let tag = Tag::from_bytes(array(&bytes, key + chunk));
        bytes.truncate(key + chunk);
        if self.key.chain(self.previous, &[&prefix, &bytes]) != tag {
            return Ok(None);
        }
        self.previous = tag;
        self.offset += overhead + bytes.len() as u64;
        let bytes = Bytes::from(bytes);
        Ok(Some((bytes.slice(..key), bytes.slice(key..))))
    }
}

fn body(identity: Identity, sequence: u64, root: &Digest) -> Vec<u8> {
    let parts: [&[u8]; 5] =
        [&MAGIC, &VERSION.to_le_bytes(), &identity.encode(), &sequence.to_le_bytes(), root.as_bytes()];
    parts.concat()
}

/// The root in a file and the tag of its header; `None` if the header is damaged or belongs to another checkpoint or
/// replica.
fn read_header<F: DiskFile>(file: &F, identity: Identity, sequence: u64) -> Result<Option<(Digest, Tag)>, DiskError> {
    if file.length()? < HEADER_BYTES as u64 {
        return Ok(None);
    }
    let mut bytes = [0; HEADER_BYTES];
    file.read_at(0, &mut bytes)?;
    let tag = Tag::from_bytes(array(&bytes, 0));
    let root = Digest(array(&bytes, HEADER_BYTES - 32));
    let is_whole = TagKey::derive(HEADER_CONTEXT, &[]).tag(&bytes[Tag::BYTES..]) == tag
        && bytes[Tag::BYTES..] == body(identity, sequence, &root);
    Ok(is_whole.then_some((root, tag)))
}
