//! Reads a log: its records, where it ends, and whether it has a torn tail or is damaged.
//!
//! Invariant: reading changes nothing on the disk. The rules are explained in the documentation of the `log` module.

use super::batch::{Cursor, RecordReader};
use super::block::{self, BLOCK_BYTES, Verified};
use super::error::LogError;
use super::parity::{self, Region};
use super::repair::Repairs;
use super::segment::{self, SegmentHeader};
use crate::tag::{Tag, TagKey};
use crate::{Disk, DiskError, DiskFile, Identity};
use std::mem;

/// How many blocks are read at once.
const READ_BLOCKS: u32 = 64;

/// A segment that belongs to the log.
#[derive(Clone, Copy, Debug)]
pub(super) struct Live {
    pub(super) sequence: u64,
    pub(super) blocks: u32,
}

/// The result of reading a log.
pub(super) struct Scan<F> {
    pub(super) records: Vec<Vec<u8>>,
    pub(super) torn_bytes: u64,
    /// How many records were ever appended, without those that are not durable.
    pub(super) position: u64,
    /// The segments of the log, ascending; the last one is open in `file`.
    pub(super) live: Vec<Live>,
    pub(super) file: F,
    pub(super) cursor: Cursor,
    /// The blocks of the last batch, if it is not known to be durable; else empty.
    pub(super) unproven: std::ops::Range<u32>,
    /// Blocks that were not as they had been written. They are not written back yet.
    pub(super) repairs: Repairs,
    /// The parity of the last segment.
    pub(super) parity: Region,
}

/// An open segment.
pub(super) struct Segment<F> {
    name: String,
    file: F,
    pub(super) header: SegmentHeader,
    /// The tag of its header.
    pub(super) tag: Tag,
    /// The key for the tags of its blocks.
    pub(super) key: TagKey,
    parity: Region,
    /// The part of the file that was read last, starting with block `piece_at`.
    piece: Vec<u8>,
    piece_at: u32,
    /// How many blocks are read at once, at most.
    piece_blocks: u32,
}

/// Reads the log whose segments have the numbers in `sequences`, ascending.
pub(super) fn scan<D: Disk>(disk: &D, identity: Identity, sequences: &[u64]) -> Result<Scan<D::File>, LogError> {
    let &newest = sequences.last().ok_or(LogError::NotFound)?;
    let mut walk = Walk::default();
    // Only the newest segment tells where the log begins, because obsolete segments may still lie before its base.
    let mut segment = Segment::open(disk, identity, newest, &mut walk.repairs)?;
    let base = segment.header.base;
    if base > newest {
        return Err(segment.damaged(0));
    }
    for sequence in base..newest {
        if sequences.binary_search(&sequence).is_err() {
            return Err(LogError::Missing { file: segment::name_of(sequence) });
        }
    }
    let mut live = Vec::new();
    if base < newest {
        segment = Segment::open(disk, identity, base, &mut walk.repairs)?;
    }
    for sequence in base..=newest {
        walk.enter(&segment, base)?;
        live.push(Live { sequence, blocks: segment.header.blocks });
        if sequence < newest {
            let next = Segment::open(disk, identity, sequence + 1, &mut walk.repairs)?;
            walk.whole_segment(&mut segment, next.header.first_batch)?;
            segment = next;
        } else {
            walk.last_segment(&mut segment)?;
        }
    }
    // A block of a torn batch may have been put right, too. It is neither written back nor reported.
    walk.repairs.forget_from(newest, walk.batch_at);
    let cursor = Cursor {
        key: segment.key,
        previous: walk.batch_previous,
        batch: walk.batch,
        position: walk.batch_at,
        index: 0,
    };
    Ok(Scan {
        records: walk.records.into_records(),
        torn_bytes: walk.torn_bytes,
        position: walk.position,
        live,
        file: segment.file,
        cursor,
        unproven: walk.unproven,
        repairs: walk.repairs,
        parity: segment.parity,
    })
}

impl<F: DiskFile> Segment<F> {
    /// Opens a segment. If its header is not as it was written, it is put right if possible.
    pub(super) fn open<D: Disk<File = F>>(
        disk: &D,
        identity: Identity,
        sequence: u64,
        repairs: &mut Repairs,
    ) -> Result<Segment<F>, LogError> {
        let name = segment::name_of(sequence);
        let file = disk.open(&name)?;
        let length = file.length()?;
        if length < BLOCK_BYTES as u64 {
            return Err(LogError::Damaged { file: name, offset: length });
        }
        let mut block = vec![0; BLOCK_BYTES];
        let read = file.read_at(0, &mut block);
        let blocks = u32::try_from(length / BLOCK_BYTES as u64).unwrap_or(u32::MAX);
        let parity = Region::of(identity, sequence, blocks);
        if read.is_err() || !SegmentHeader::is_of(&block, sequence) {
            match repairs.segment_header(&file, &parity, &block) {
                Some(repaired) => block.copy_from_slice(repaired),
                None => read?,
            }
        }
        let (header, tag, key) = SegmentHeader::decode(&block, &name)?;
        if header.identity != identity {
            return Err(LogError::ForeignIdentity { file: name, expected: identity, found: header.identity });
        }
        let expected = segment::offset_of(header.blocks);
        if length != expected {
            // A segment gets its name only when it has its full length, so a crash cannot have caused another length.
            return Err(LogError::Damaged { file: name, offset: length.min(expected) });
        }
        if header.sequence != sequence {
            return Err(LogError::Damaged { file: name, offset: 0 });
        }
        Ok(Segment { name, file, header, tag, key, parity, piece: Vec::new(), piece_at: 0, piece_blocks: READ_BLOCKS })
    }

    /// The block at this position, which must be within the segment.
    pub(super) fn block(&mut self, position: u32) -> Result<&[u8], LogError> {
        let held = u32::try_from(self.piece.len() / BLOCK_BYTES).unwrap_or(0);
        if !(self.piece_at..self.piece_at + held).contains(&position) {
            self.read_piece(position).or_else(|_| {
                // Perhaps only one of these blocks cannot be read.
                self.piece_blocks = 1;
                self.read_piece(position)
            })?;
        }
        let start = (position - self.piece_at) as usize * BLOCK_BYTES;
        Ok(&self.piece[start..start + BLOCK_BYTES])
    }

    fn read_piece(&mut self, position: u32) -> Result<(), DiskError> {
        let count = self.piece_blocks.min(self.header.blocks - position);
        // The buffer is taken out, so that a read that fails leaves no bytes that would pass for blocks.
        let mut piece = mem::take(&mut self.piece);
        piece.resize(count as usize * BLOCK_BYTES, 0);
        self.file.read_at(segment::offset_of(position), &mut piece)?;
        self.piece = piece;
        self.piece_at = position;
        Ok(())
    }

    /// The block at `next` as it was written, if it can be put right. If it could not be `read`, and neither be put
    /// right, that is an error, because nobody knows whether the log ends there.
    fn put_right<'a>(
        &mut self,
        repairs: &'a mut Repairs,
        next: &Cursor,
        read: Result<(), LogError>,
    ) -> Result<Option<Verified<'a>>, LogError> {
        let block = match &read {
            Ok(()) => self.block(next.position)?.to_vec(),
            Err(_) => vec![0; BLOCK_BYTES],
        };
        let found = repairs.next_block(&self.file, &self.parity, &block, next);
        if found.is_none() {
            read?;
        }
        Ok(found)
    }

    pub(super) fn damaged(&self, position: u32) -> LogError {
        LogError::Damaged { file: self.name.clone(), offset: segment::offset_of(position) }
    }
}

/// Why reading a segment stopped.
enum End {
    /// At the end of a batch, with no space for another one.
    Full,
    /// At a block that does not continue the chain of tags.
    Break(u32),
}

/// The state while following the chain of tags.
#[derive(Default)]
struct Walk {
    records: RecordReader,
    position: u64,
    torn_bytes: u64,
    /// The number of the next batch.
    batch: u64,
    /// Its position.
    batch_at: u32,
    /// The tag before it.
    batch_previous: Tag,
    unproven: std::ops::Range<u32>,
    repairs: Repairs,
}

impl Walk {
    /// Checks that a segment continues the chain of tags.
    fn enter<F: DiskFile>(&mut self, segment: &Segment<F>, base: u64) -> Result<(), LogError> {
        let header = &segment.header;
        if header.is_base() {
            self.batch = header.first_batch;
            self.position = header.first_position;
        }
        let continues = header.base == base
            && header.first_batch == self.batch
            && header.first_position == self.position
            && header.previous == self.batch_previous;
        if !continues {
            return Err(segment.damaged(0));
        }
        self.batch_previous = segment.tag;
        self.batch_at = 1;
        // A segment is started only after everything before it was synced.
        self.unproven = 0..0;
        Ok(())
    }

    /// Reads a segment that is followed by one which begins with batch `next`, so it must be complete.
    fn whole_segment<F: DiskFile>(&mut self, segment: &mut Segment<F>, next: u64) -> Result<(), LogError> {
        let end = self.follow(segment, next)?;
        if self.batch == next {
            return Ok(());
        }
        Err(segment.damaged(match end {
            End::Full => segment.header.blocks,
            End::Break(position) => position,
        }))
    }

    /// Reads the last segment, which may end with a torn batch.
    fn last_segment<F: DiskFile>(&mut self, segment: &mut Segment<F>) -> Result<(), LogError> {
        let End::Break(position) = self.follow(segment, u64::MAX)? else { return Ok(()) };
        let header = segment.header;
        let is_base_batch = header.is_base() && self.batch == header.first_batch;
        // Both prove that the batch had been synced, so dropping it as torn could forget a vote that was sent.
        if is_base_batch || self.batch_at < segment.parity.covered(&segment.file) {
            return Err(segment.damaged(position));
        }
        let data_end = parity::data_end(header.blocks, self.batch_at);
        let mut torn_end = position;
        for ahead in position..header.blocks {
            let key = segment.key.clone();
            let block = match segment.block(ahead) {
                // There is nothing but parity.
                Err(_) if ahead >= data_end => continue,
                block => block?,
            };
            let claimed = block::claimed_batch(block);
            // A later batch is written only after this one was synced, so this one is damaged and not torn.
            if claimed > self.batch && block::verify(block, ahead, &key).is_some() {
                return Err(segment.damaged(position));
            }
            // Stale blocks of an earlier use have smaller numbers, and do not claim to continue this chain.
            let follows = ahead == self.batch_at && block::claimed_previous(block) == self.batch_previous;
            if ahead < data_end && (claimed >= self.batch || follows) {
                torn_end = ahead + 1;
            }
        }
        self.torn_bytes = segment::offset_of(torn_end - self.batch_at);
        Ok(())
    }

    /// Follows the chain through a segment until batch `until`, the end of the segment, or a block that does not
    /// continue it.
    fn follow<F: DiskFile>(&mut self, segment: &mut Segment<F>, until: u64) -> Result<End, LogError> {
        let key = segment.key.clone();
        let previous = self.batch_previous;
        let mut next = Cursor { key, previous, batch: self.batch, position: self.batch_at, index: 0 };
        for position in self.batch_at..segment.header.blocks {
            if self.batch == until {
                return Ok(End::Break(position));
            }
            let found = match segment.block(position).map(|block| next.accepts(block)) {
                Ok(Some(found)) => Some(found),
                Ok(None) => segment.put_right(&mut self.repairs, &next, Ok(()))?,
                Err(error) => segment.put_right(&mut self.repairs, &next, Err(error))?,
            };
            let Some((header, tag, payload)) = found else { return Ok(End::Break(position)) };
            if self.records.feed(payload).is_err() {
                return Err(segment.damaged(position));
            }
            next.pass(&header, tag);
            if header.last {
                self.complete_batch(segment, position, tag)?;
            }
        }
        // A batch never crosses the end of its segment.
        if next.index == 0 { Ok(End::Full) } else { Err(segment.damaged(self.batch_at)) }
    }

    fn complete_batch<F: DiskFile>(&mut self, segment: &Segment<F>, end: u32, tag: Tag) -> Result<(), LogError> {
        let Ok(count) = self.records.complete_batch() else { return Err(segment.damaged(self.batch_at)) };
        let is_base_batch = segment.header.is_base() && self.batch == segment.header.first_batch;
        // The records of a base count towards no position, and were durable before the segment had its name.
        if !is_base_batch {
            self.position += count as u64;
            self.unproven = self.batch_at..end + 1;
        }
        self.batch += 1;
        self.batch_at = end + 1;
        self.batch_previous = tag;
        Ok(())
    }
}
