//! Reads a segment again that is not written any more.

use super::batch::Cursor;
use super::block::BLOCK_BYTES;
use super::error::LogError;
use super::recovery::Segment;
use super::repair::Repairs;
use super::segment;
use crate::{Disk, DiskFile, Identity};

/// Blocks that are read at once, at most.
const BLOCKS_MAX: u32 = 16;

/// A segment that is being read.
pub(crate) struct Inspection<F> {
    segment: Segment<F>,
    next: Cursor,
    /// The first batch of the segment after it.
    until: u64,
}

impl<F: DiskFile> Inspection<F> {
    /// Opens the segment of this name; `None` if it is not part of the log, or is still written.
    pub(crate) fn open<D: Disk<File = F>>(disk: &D, identity: Identity, name: &str) -> Result<Option<Self>, LogError> {
        let Some(sequence) = segment::sequence_of(name) else { return Ok(None) };
        let newest = disk.list()?.iter().filter_map(|name| segment::sequence_of(name)).max();
        let Some(newest) = newest.filter(|newest| sequence < *newest) else { return Ok(None) };
        let open = |sequence| {
            let mut repairs = Repairs::default();
            let opened = Segment::open(disk, identity, sequence, &mut repairs)?;
            Ok::<_, LogError>((opened, repairs))
        };
        // A segment before the base is obsolete, so its damage does not matter.
        if sequence < open(newest)?.0.header.base {
            return Ok(None);
        }
        let until = open(sequence + 1)?.0.header.first_batch;
        let (segment, repairs) = open(sequence)?;
        // The header was put right only in memory, and is still damaged on the disk.
        if !repairs.is_empty() {
            return Err(segment.damaged(0));
        }
        let next = Cursor {
            key: segment.key.clone(),
            previous: segment.tag,
            batch: segment.header.first_batch,
            position: 1,
            index: 0,
        };
        Ok(Some(Self { segment, next, until }))
    }

    /// Reads the next blocks. Returns their bytes; `None` at the end of the last batch.
    pub(crate) fn read_on(&mut self) -> Result<Option<usize>, LogError> {
        let begin = self.next.position;
        while self.next.batch < self.until && self.next.position < begin + BLOCKS_MAX {
            self.read_block()?;
        }
        let blocks = (self.next.position - begin) as usize;
        Ok((blocks > 0).then_some(blocks * BLOCK_BYTES))
    }

    fn read_block(&mut self) -> Result<(), LogError> {
        let position = self.next.position;
        if position >= self.segment.header.blocks {
            return Err(self.segment.damaged(position));
        }
        let Some((header, tag, _)) = self.next.accepts(self.segment.block(position)?) else {
            return Err(self.segment.damaged(position));
        };
        self.next.pass(&header, tag);
        Ok(())
    }
}
