//! Arranges records in the blocks of a batch, and reads them back.
//!
//! Invariant of the writer: all blocks but the last are full. Invariant of the reader: a record is returned only when
//! all its bytes came from verified blocks, and memory grows with the bytes that were read, not with the length that a
//! record claims.

use super::MAX_RECORD;
use super::block::{self, BLOCK_BYTES, BlockHeader, PAYLOAD_BYTES, Verified};
use crate::tag::{Tag, TagKey};

/// Bytes before each record: its length.
const PREFIX_BYTES: usize = 4;

/// Buffers larger than this are freed after use, in bytes.
const KEPT_BYTES: usize = 4 << 20;

/// The position and the tag after which the next block follows.
#[derive(Clone, Debug)]
pub(super) struct Cursor {
    pub(super) key: TagKey,
    pub(super) previous: Tag,
    pub(super) batch: u64,
    pub(super) position: u32,
    pub(super) index: u32,
}

impl Cursor {
    /// The content of `block`, if it is the one that follows.
    pub(super) fn accepts<'a>(&self, block: &'a [u8]) -> Option<Verified<'a>> {
        let found = block::verify(block, self.position, &self.key)?;
        let BlockHeader { previous, batch, index, .. } = found.0;
        ((previous, batch, index) == (self.previous, self.batch, self.index)).then_some(found)
    }

    /// Moves behind a block that was accepted.
    pub(super) fn pass(&mut self, header: &BlockHeader, tag: Tag) {
        self.previous = tag;
        self.position += 1;
        if header.last {
            self.batch += 1;
            self.index = 0;
        } else {
            self.index += 1;
        }
    }
}

/// Records that wait to be written, already arranged in blocks.
#[derive(Debug, Default)]
pub(super) struct Batch {
    blocks: Vec<u8>,
    /// Payload bytes used in the last block.
    used: usize,
}

impl Batch {
    /// How many blocks a batch with records of these lengths takes.
    pub(super) fn blocks_for(lengths: &[usize]) -> usize {
        let payload: usize = lengths.iter().map(|length| length + PREFIX_BYTES).sum();
        payload.div_ceil(PAYLOAD_BYTES).max(1)
    }

    pub(super) fn is_empty(&self) -> bool {
        self.blocks.is_empty()
    }

    /// Bytes of the blocks.
    pub(super) fn bytes(&self) -> usize {
        self.blocks.len()
    }

    /// Appends a record. The caller has checked its length.
    pub(super) fn push(&mut self, record: &[u8]) {
        let length = u32::try_from(record.len()).unwrap_or(u32::MAX);
        assert!(record.len() <= MAX_RECORD, "the caller checks the length of a record");
        self.put(&length.to_le_bytes());
        self.put(record);
    }

    /// Ensures that there is at least one block, so that an empty batch can be written.
    pub(super) fn open_block(&mut self) {
        if self.blocks.is_empty() {
            self.grow();
        }
    }

    /// Seals all blocks as the end of the batch and moves the cursor to the next batch.
    pub(super) fn finish(&mut self, cursor: &mut Cursor) -> &[u8] {
        assert!(!self.is_empty(), "a batch has at least one block");
        self.seal_blocks(cursor, self.blocks.len());
        cursor.batch += 1;
        cursor.index = 0;
        &self.blocks
    }

    /// Seals all full blocks that cannot be the last of the batch, and moves the cursor behind them.
    pub(super) fn finish_full(&mut self, cursor: &mut Cursor) -> &[u8] {
        let full = self.blocks.len().saturating_sub(BLOCK_BYTES);
        self.seal_blocks(cursor, full);
        &self.blocks[..full]
    }

    /// Drops the blocks that `finish_full` has returned.
    pub(super) fn drop_full(&mut self) {
        let full = self.blocks.len().saturating_sub(BLOCK_BYTES);
        self.blocks.drain(..full);
    }

    pub(super) fn clear(&mut self) {
        self.blocks.clear();
        self.blocks.shrink_to(KEPT_BYTES);
    }

    fn put(&mut self, mut bytes: &[u8]) {
        while !bytes.is_empty() {
            if self.blocks.is_empty() || self.used == PAYLOAD_BYTES {
                self.grow();
            }
            let taken = bytes.len().min(PAYLOAD_BYTES - self.used);
            let start = self.blocks.len() - PAYLOAD_BYTES + self.used;
            self.blocks[start..start + taken].copy_from_slice(&bytes[..taken]);
            self.used += taken;
            bytes = &bytes[taken..];
        }
    }

    fn grow(&mut self) {
        self.blocks.resize(self.blocks.len() + BLOCK_BYTES, 0);
        self.used = 0;
    }

    /// Seals the blocks before `end`. The last of all there are is the end of the batch.
    fn seal_blocks(&mut self, cursor: &mut Cursor, end: usize) {
        let count = self.blocks.len() / BLOCK_BYTES;
        for (number, sealed) in self.blocks[..end].as_chunks_mut::<BLOCK_BYTES>().0.iter_mut().enumerate() {
            let is_last = number + 1 == count;
            let length = if is_last { self.used } else { PAYLOAD_BYTES };
            let header = BlockHeader {
                previous: cursor.previous,
                batch: cursor.batch,
                position: cursor.position,
                index: cursor.index,
                length: u16::try_from(length).unwrap_or(u16::MAX),
                last: is_last,
            };
            cursor.previous = block::seal(sealed, &header, &cursor.key);
            cursor.position += 1;
            cursor.index += 1;
        }
    }
}

/// Reads records from the payloads of consecutive blocks.
#[derive(Debug, Default)]
pub(super) struct RecordReader {
    records: Vec<Vec<u8>>,
    /// The number of records that belong to complete batches.
    complete: usize,
    prefix: Vec<u8>,
    record: Option<(usize, Vec<u8>)>,
}

/// The payload of a verified batch does not consist of valid records.
#[derive(Debug)]
pub(super) struct Malformed;

impl RecordReader {
    /// Adds the payload of the next block.
    pub(super) fn feed(&mut self, mut payload: &[u8]) -> Result<(), Malformed> {
        while !payload.is_empty() {
            let Some((length, mut record)) = self.record.take() else {
                payload = self.feed_prefix(payload)?;
                continue;
            };
            let (taken, rest) = payload.split_at(payload.len().min(length - record.len()));
            record.extend_from_slice(taken);
            payload = rest;
            self.keep(length, record);
        }
        Ok(())
    }

    /// Ends a batch. Returns how many records it had.
    pub(super) fn complete_batch(&mut self) -> Result<usize, Malformed> {
        if !self.prefix.is_empty() || self.record.is_some() {
            return Err(Malformed);
        }
        let count = self.records.len() - self.complete;
        self.complete = self.records.len();
        Ok(count)
    }

    /// The records of all complete batches.
    pub(super) fn into_records(mut self) -> Vec<Vec<u8>> {
        // Whole records of a torn batch go too, because the log goes on writing where that batch began.
        self.records.truncate(self.complete);
        self.records
    }

    fn feed_prefix<'a>(&mut self, payload: &'a [u8]) -> Result<&'a [u8], Malformed> {
        let (taken, rest) = payload.split_at(payload.len().min(PREFIX_BYTES - self.prefix.len()));
        self.prefix.extend_from_slice(taken);
        if self.prefix.len() == PREFIX_BYTES {
            let length = u32::from_le_bytes(crate::tag::array(&self.prefix, 0));
            let length = usize::try_from(length).map_err(|_| Malformed)?;
            if length > MAX_RECORD {
                return Err(Malformed);
            }
            self.prefix.clear();
            self.keep(length, Vec::with_capacity(length.min(BLOCK_BYTES)));
        }
        Ok(rest)
    }

    fn keep(&mut self, length: usize, record: Vec<u8>) {
        if record.len() == length {
            self.records.push(record);
        } else {
            self.record = Some((length, record));
        }
    }
}
