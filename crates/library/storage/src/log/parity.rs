//! The parity region of a segment: its last blocks, from which lost blocks of the same segment are computed.
//!
//! Invariant: what a slot covers was synced before the slot is written, and the other slot is durable by then. Why this
//! is enough is explained in the documentation of the `log` module.

use super::block::{self, BLOCK_BYTES};
use super::segment::{self, offset_of};
use crate::tag::{Tag, TagKey, array};
use crate::{DiskError, DiskFile, Identity};
use std::cmp::Reverse;

/// Lanes of a slot, at most. So many neighbouring blocks can be lost at once.
const LANES_MAX: u32 = 32;
/// A segment has a lane for so many of its blocks, and at least one: parity takes a sixtieth of a large segment.
const BLOCKS_PER_LANE: u32 = 128;
/// The smallest segment with parity, in blocks.
const BLOCKS_MIN: u32 = 8;
/// Parity is written so many times while a segment is filled, at least, and then takes a sixteenth of what is written.
const STEPS: u32 = 8;
const SLOTS: u32 = 2;
const CONTEXT: &str = "synod storage log version 1: parity in the segment with this owner and number";

const COVERED_AT: usize = Tag::BYTES;
const LANE_TAGS_AT: usize = COVERED_AT + 4;

/// Blocks are read in pieces of this size, in bytes.
const PIECE_BYTES: usize = 64 * BLOCK_BYTES;

/// How many lanes the parity of a segment with so many blocks has.
fn lanes_of(blocks: u32) -> u32 {
    if blocks < BLOCKS_MIN { 0 } else { (blocks / BLOCKS_PER_LANE).clamp(1, LANES_MAX) }
}

/// Where the parity region of a segment with so many blocks begins.
fn region_at(blocks: u32) -> u32 {
    match lanes_of(blocks) {
        0 => blocks,
        lanes => blocks - SLOTS * (1 + lanes),
    }
}

/// Where data end in a segment that is written up to `position`. A segment without parity uses all its blocks.
pub(super) fn data_end(blocks: u32, position: u32) -> u32 {
    let end = region_at(blocks);
    if position <= end { end } else { blocks }
}

/// The size of a segment with space for a header and data, `needed` blocks together. It is `standard` if possible.
pub(super) fn blocks_for(needed: u32, standard: u32) -> u32 {
    (standard.max(needed)..u32::MAX).find(|&blocks| region_at(blocks) >= needed).unwrap_or(u32::MAX)
}

/// The part of a block that its tag covers. For parity, the rest counts as zeros.
fn tagged(position: u32, block: &[u8]) -> &[u8] {
    let end = if position == 0 { segment::ENCODED_BYTES } else { block::claimed_end(block) };
    &block[..end.min(block.len())]
}

/// Adds a block to its lane. Adding it again takes it out.
fn add(lane: &mut [u8], position: u32, block: &[u8]) {
    for (sum, byte) in lane.iter_mut().zip(tagged(position, block)) {
        *sum ^= byte;
    }
}

/// The parity region of one segment, to be read.
#[derive(Clone, Debug)]
pub(super) struct Region {
    /// The number of the segment.
    pub(super) sequence: u64,
    key: TagKey,
    blocks: u32,
    lanes: u32,
}

/// A slot with a valid header.
struct Slot {
    number: u32,
    /// Blocks before this position were synced before the slot was written.
    covered: u32,
    lane_tags: Vec<Tag>,
}

impl Region {
    /// The region in the segment with this owner, number and size. Its key does not depend on the segment's header,
    /// which may be what is lost.
    pub(super) fn of(identity: Identity, sequence: u64, blocks: u32) -> Region {
        let salt = [&identity.encode()[..], &sequence.to_le_bytes()].concat();
        Region { sequence, key: TagKey::derive(CONTEXT, &salt), blocks, lanes: lanes_of(blocks) }
    }

    /// How far parity proves that the segment was synced.
    pub(super) fn covered(&self, file: &impl DiskFile) -> u32 {
        self.slots(file).first().map_or(0, |slot| slot.covered)
    }

    /// Computes the block at `position` from the others in its lane. `other` returns one of them as it was written, or
    /// `None` if it is lost, too. The result is right if it `verifies`.
    pub(super) fn rebuild(
        &self,
        file: &impl DiskFile,
        position: u32,
        other: impl Fn(u32) -> Option<Vec<u8>>,
        verifies: impl Fn(&[u8]) -> bool,
    ) -> Option<Vec<u8>> {
        // The older slot helps if the newer one was damaged, or covers a second block that is lost.
        for slot in self.slots(file).into_iter().filter(|slot| position < slot.covered) {
            let mut sum = self.lane(file, &slot, position % self.lanes);
            for at in (position % self.lanes..slot.covered).step_by(self.lanes as usize).filter(|&at| at != position) {
                let Some(lane) = &mut sum else { break };
                match other(at) {
                    Some(block) => add(lane, at, &block),
                    None => sum = None,
                }
            }
            if let Some(block) = sum.filter(|block| verifies(block)) {
                return Some(block);
            }
        }
        None
    }

    fn slot_at(&self, number: u32) -> u32 {
        region_at(self.blocks) + number * (1 + self.lanes)
    }

    /// The slots with a valid header; the one that was written last comes first. One that cannot be read is as good as
    /// damaged: parity is there to help, and must not keep a replica from starting.
    fn slots(&self, file: &impl DiskFile) -> Vec<Slot> {
        if self.lanes == 0 {
            return Vec::new();
        }
        let mut slots = Vec::new();
        for number in 0..SLOTS {
            let mut header = vec![0; BLOCK_BYTES];
            if file.read_at(offset_of(self.slot_at(number)), &mut header).is_ok() {
                slots.extend(self.decode(number, &header));
            }
        }
        slots.sort_by_key(|slot| Reverse(slot.covered));
        slots
    }

    fn decode(&self, number: u32, header: &[u8]) -> Option<Slot> {
        let covered = u32::from_le_bytes(array(header, COVERED_AT));
        let tags = &header[LANE_TAGS_AT..self.header_end()];
        let is_valid = self.key.tag(&header[COVERED_AT..self.header_end()]) == Tag::from_bytes(array(header, 0));
        let lane_tags = tags.as_chunks().0.iter().map(|tag| Tag::from_bytes(*tag)).collect();
        (is_valid && covered <= region_at(self.blocks)).then_some(Slot { number, covered, lane_tags })
    }

    fn header_end(&self) -> usize {
        LANE_TAGS_AT + self.lanes as usize * Tag::BYTES
    }

    /// A lane of a slot, if it is as it was written.
    fn lane(&self, file: &impl DiskFile, slot: &Slot, lane: u32) -> Option<Vec<u8>> {
        let mut block = vec![0; BLOCK_BYTES];
        file.read_at(offset_of(self.slot_at(slot.number) + 1 + lane), &mut block).ok()?;
        (slot.lane_tags.get(lane as usize) == Some(&self.key.tag(&block))).then_some(block)
    }

    /// Whether all lanes of a slot are as they were written.
    fn is_whole(&self, file: &impl DiskFile, slot: &Slot) -> bool {
        (0..self.lanes).all(|lane| self.lane(file, slot, lane).is_some())
    }
}

/// The parity of the segment that is being written.
#[derive(Debug)]
pub(super) struct Parity {
    region: Region,
    /// The slot to be written next.
    next: u32,
    /// Its content: a block for the header, and the lanes. Empty if the segment has no parity.
    content: Vec<u8>,
    /// The lanes contain all blocks before this position. They must be synced before they are written.
    end: u32,
    /// The last slot covers the blocks before this position.
    covered: u32,
}

impl Parity {
    /// The parity of a new segment with this header block.
    pub(super) fn start(region: Region, header: &[u8]) -> Parity {
        let content = match region.lanes {
            0 => Vec::new(),
            lanes => vec![0; (1 + lanes) as usize * BLOCK_BYTES],
        };
        let mut parity = Parity { region, next: 0, content, end: 0, covered: 0 };
        parity.add(header);
        parity
    }

    /// The parity of a segment that is durable up to `end`, and ends there.
    pub(super) fn resume(region: Region, file: &impl DiskFile, end: u32) -> Result<Parity, DiskError> {
        let mut parity = Parity::start(region, &[]);
        if end > region_at(parity.region.blocks) {
            // The segment has data where parity would be.
            parity.content.clear();
        }
        while parity.end < end && !parity.content.is_empty() {
            let left = (end - parity.end) as usize * BLOCK_BYTES;
            let mut piece = vec![0; left.min(PIECE_BYTES)];
            file.read_at(offset_of(parity.end), &mut piece)?;
            parity.add(&piece);
        }
        // A crash may have torn the slot that was written last. Then it is the one to be written again.
        let slots = parity.region.slots(file);
        if let Some(slot) = slots.into_iter().find(|slot| parity.region.is_whole(file, slot)) {
            parity.covered = slot.covered;
            parity.next = (slot.number + 1) % SLOTS;
        }
        Ok(parity)
    }

    /// Adds the next blocks of the segment.
    pub(super) fn add(&mut self, blocks: &[u8]) {
        if self.content.is_empty() {
            return;
        }
        for block in blocks.as_chunks::<BLOCK_BYTES>().0 {
            let lane = (1 + self.end % self.region.lanes) as usize * BLOCK_BYTES;
            add(&mut self.content[lane..lane + BLOCK_BYTES], self.end, block);
            self.end += 1;
        }
    }

    /// Whether there are blocks that no slot covers.
    pub(super) fn is_behind(&self) -> bool {
        !self.content.is_empty() && self.covered < self.end
    }

    /// Whether there are so many of them that parity should be written with the next batch.
    pub(super) fn is_due(&self) -> bool {
        self.is_behind() && self.end - self.covered >= region_at(self.region.blocks) / STEPS
    }

    /// Writes a slot that covers everything so far. It has to be synced before the next one is written.
    pub(super) fn write(&mut self, file: &mut impl DiskFile) -> Result<(), DiskError> {
        let key = &self.region.key;
        let end = self.region.header_end();
        let (header, lanes) = self.content.split_at_mut(BLOCK_BYTES);
        header[COVERED_AT..LANE_TAGS_AT].copy_from_slice(&self.end.to_le_bytes());
        let (tags, _) = header[LANE_TAGS_AT..end].as_chunks_mut::<{ Tag::BYTES }>();
        for (tag, lane) in tags.iter_mut().zip(lanes.as_chunks::<BLOCK_BYTES>().0) {
            tag.copy_from_slice(key.tag(lane).as_bytes());
        }
        let tag = key.tag(&header[COVERED_AT..end]);
        header[..Tag::BYTES].copy_from_slice(tag.as_bytes());
        file.write_at(offset_of(self.region.slot_at(self.next)), &self.content)?;
        self.covered = self.end;
        // The slots take turns, so a write that is torn leaves the other one whole.
        self.next = (self.next + 1) % SLOTS;
        Ok(())
    }
}
