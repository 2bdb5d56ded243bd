//! Puts right blocks that are lost or were changed: by parity, or because only a single bit has flipped.
//!
//! Invariant: what this returns has a valid tag, and is the next block of the chain. Tags have 128 bits, so it is the
//! block that was written. Nothing is written before the whole log was read.

use super::batch::Cursor;
use super::block::{self, BLOCK_BYTES, BlockHeader, Verified};
use super::parity::Region;
use super::segment::{self, SegmentHeader};
use crate::tag::TagKey;
use crate::{Disk, DiskError, DiskFile};
use std::collections::BTreeMap;
use std::fmt;

/// Flipped bits that are searched for in one opening, at most. One may take 32,768 tries, some tens of milliseconds.
/// The first block that cannot be put right ends the search, and a machine that flips more bits than this is not to be
/// trusted.
///
/// What parity puts right needs no bound of its own: of each segment, that is at most a block for each lane of each
/// slot.
pub(super) const SEARCHES_MAX: usize = 32;

/// A block that could not be read, or was not as it had been written. It was put right, on the disk as well.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Repaired {
    /// The segment.
    pub file: String,
    /// The offset of the block, in bytes.
    pub offset: u64,
}

impl fmt::Display for Repaired {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Repaired { file, offset } = self;
        write!(
            f,
            "the block at offset {offset} of {file} was damaged, and has been put right; \
             nothing is lost, but check the disk, its cables and the memory of this machine"
        )
    }
}

/// Blocks as they were written, by the number of their segment and their position in it.
#[derive(Debug, Default)]
pub(super) struct Repairs {
    blocks: BTreeMap<(u64, u32), Vec<u8>>,
    /// How many flipped bits were found.
    searches: usize,
}

impl Repairs {
    /// The header block of a segment as it was written, if that can be found out. `block` is what was read.
    pub(super) fn segment_header(&mut self, file: &impl DiskFile, parity: &Region, block: &[u8]) -> Option<&[u8]> {
        let is_header = |block: &[u8]| SegmentHeader::is_of(block, parity.sequence);
        // A segment may be opened more than once.
        let mut found = self.blocks.get(&(parity.sequence, 0)).cloned();
        if found.is_none() {
            found = self.rebuild(file, parity, 0, None, is_header);
        }
        if found.is_none() {
            found = self.flip_back(block, segment::ENCODED_BYTES, is_header);
        }
        found.map(|found| self.keep(parity, 0, found))
    }

    /// The block that comes next in a segment as it was written, if that can be found out. `block` is what was read.
    pub(super) fn next_block(
        &mut self,
        file: &impl DiskFile,
        parity: &Region,
        block: &[u8],
        next: &Cursor,
    ) -> Option<Verified<'_>> {
        let is_next = |block: &[u8]| next.accepts(block).is_some();
        let mut found = self.rebuild(file, parity, next.position, Some(&next.key), is_next);
        // Where the log ends, there are zeros or stale blocks: it takes no search to tell them from the next one.
        if found.is_none() && nearly_follows(&block::claimed_header(block), next) {
            found = self.flip_back(block, block::claimed_end(block), is_next);
        }
        found.and_then(|found| next.accepts(self.keep(parity, next.position, found)))
    }

    fn keep(&mut self, parity: &Region, position: u32, found: Vec<u8>) -> &[u8] {
        self.blocks.entry((parity.sequence, position)).or_insert(found)
    }

    /// Computes a block from parity and the other blocks in its lane. Those that were put right already count as they
    /// are now. The others have to verify, which only `key` can tell: while the header is lost, it is not known.
    fn rebuild(
        &self,
        file: &impl DiskFile,
        parity: &Region,
        position: u32,
        key: Option<&TagKey>,
        verifies: impl Fn(&[u8]) -> bool,
    ) -> Option<Vec<u8>> {
        let other = |position| {
            if let Some(repaired) = self.blocks.get(&(parity.sequence, position)) {
                return Some(repaired.clone());
            }
            let mut block = vec![0; BLOCK_BYTES];
            file.read_at(segment::offset_of(position), &mut block).ok()?;
            let is_right = position == 0 || key.is_none_or(|key| block::verify(&block, position, key).is_some());
            is_right.then_some(block)
        };
        parity.rebuild(file, position, other, verifies)
    }

    /// Flips each bit before `end` in turn, until the block verifies.
    fn flip_back(&mut self, block: &[u8], end: usize, verifies: impl Fn(&[u8]) -> bool) -> Option<Vec<u8>> {
        if self.searches >= SEARCHES_MAX {
            return None;
        }
        let mut block = block.to_vec();
        for bit in 0..8 * end.min(block.len()) {
            let byte = bit / 8;
            let mask = 1 << (bit % 8);
            block[byte] ^= mask;
            if verifies(&block) {
                self.searches += 1;
                return Some(block);
            }
            block[byte] ^= mask;
        }
        None
    }

    /// Whether nothing was put right.
    pub(super) fn is_empty(&self) -> bool {
        self.blocks.is_empty()
    }

    /// Forgets what was put right from this position on, because it is not part of the log.
    pub(super) fn forget_from(&mut self, sequence: u64, position: u32) {
        let _cut_off = self.blocks.split_off(&(sequence, position));
    }

    /// Writes the blocks to the disk, durably. A power cut meanwhile may leave any mixture of an old and a right block.
    /// That does no harm: parity stays as it is until all of them are durable, so the next opening finds the same. If
    /// the old and the right block differ in one bit, the mixture is one of the two.
    pub(super) fn write_back<D: Disk>(self, disk: &D) -> Result<Vec<Repaired>, DiskError> {
        let mut repaired = Vec::new();
        for ((sequence, position), block) in self.blocks {
            let file = segment::name_of(sequence);
            let offset = segment::offset_of(position);
            let mut opened = disk.open(&file)?;
            opened.write_at(offset, &block)?;
            opened.sync()?;
            repaired.push(Repaired { file, offset });
        }
        Ok(repaired)
    }
}

/// Whether a header names this position in the log, but for one bit at most.
fn nearly_follows(claimed: &BlockHeader, next: &Cursor) -> bool {
    let tags = claimed.previous.as_bytes().iter().zip(next.previous.as_bytes());
    let differing = tags.map(|(claimed, next)| (claimed ^ next).count_ones()).sum::<u32>()
        + (claimed.batch ^ next.batch).count_ones()
        + (claimed.position ^ next.position).count_ones()
        + (claimed.index ^ next.index).count_ones();
    differing <= 1
}
