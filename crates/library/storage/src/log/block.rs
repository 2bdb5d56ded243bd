//! The data block: 4096 bytes with a header that identifies the block and its position.
//!
//! Invariant: a block verifies only at the position, and in the segment, for which it was written. The padding after
//! the payload is neither verified nor read.

use crate::tag::{Tag, TagKey, array};

/// The size of a block, in bytes. This is the page size of common systems and the physical sector size of common disks,
/// so writing a block never affects its neighbours.
pub const BLOCK_BYTES: usize = 4096;

const HEADER_BYTES: usize = 64;

/// Bytes of records in a block, at most.
pub(super) const PAYLOAD_BYTES: usize = BLOCK_BYTES - HEADER_BYTES;

const PREVIOUS_AT: usize = 16;
const BATCH_AT: usize = 32;
const POSITION_AT: usize = 40;
const INDEX_AT: usize = 44;
const LENGTH_AT: usize = 48;
const LAST_AT: usize = 50;

/// The header of a block.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct BlockHeader {
    /// The tag of the block before it, or of the segment header.
    pub(super) previous: Tag,
    /// The number of its batch.
    pub(super) batch: u64,
    /// Its position in the segment, in blocks; the segment header is at 0.
    pub(super) position: u32,
    /// Its index in the batch.
    pub(super) index: u32,
    /// How many bytes of payload it holds.
    pub(super) length: u16,
    /// Whether the batch ends with it.
    pub(super) last: bool,
}

/// The header, tag and payload of a block that verifies.
pub(super) type Verified<'a> = (BlockHeader, Tag, &'a [u8]);

/// Writes the header and the tag of a block. All bytes but the payload must be zero.
pub(super) fn seal(block: &mut [u8], header: &BlockHeader, key: &TagKey) -> Tag {
    let end = HEADER_BYTES + usize::from(header.length);
    assert!(block.len() == BLOCK_BYTES && end <= BLOCK_BYTES, "a block holds at most {PAYLOAD_BYTES} bytes");
    block[PREVIOUS_AT..BATCH_AT].copy_from_slice(header.previous.as_bytes());
    block[BATCH_AT..POSITION_AT].copy_from_slice(&header.batch.to_le_bytes());
    block[POSITION_AT..INDEX_AT].copy_from_slice(&header.position.to_le_bytes());
    block[INDEX_AT..LENGTH_AT].copy_from_slice(&header.index.to_le_bytes());
    block[LENGTH_AT..LAST_AT].copy_from_slice(&header.length.to_le_bytes());
    block[LAST_AT] = u8::from(header.last);
    let tag = key.tag(&block[PREVIOUS_AT..end]);
    block[..PREVIOUS_AT].copy_from_slice(tag.as_bytes());
    tag
}

/// The content of a block read at `position`; `None` if it does not verify there.
pub(super) fn verify<'a>(block: &'a [u8], position: u32, key: &TagKey) -> Option<Verified<'a>> {
    let end = claimed_end(block);
    let tag = Tag::from_bytes(array(block, 0));
    if end > BLOCK_BYTES || key.tag(&block[PREVIOUS_AT..end]) != tag {
        return None;
    }
    let header = claimed_header(block);
    (header.position == position).then_some((header, tag, &block[HEADER_BYTES..end]))
}

/// The header of a block, which may not be verified.
pub(super) fn claimed_header(block: &[u8]) -> BlockHeader {
    BlockHeader {
        previous: claimed_previous(block),
        batch: claimed_batch(block),
        position: u32::from_le_bytes(array(block, POSITION_AT)),
        index: u32::from_le_bytes(array(block, INDEX_AT)),
        length: u16::from_le_bytes(array(block, LENGTH_AT)),
        last: block[LAST_AT] == 1,
    }
}

/// Where the payload of a block ends according to its header, which may not be verified.
pub(super) fn claimed_end(block: &[u8]) -> usize {
    HEADER_BYTES + usize::from(u16::from_le_bytes(array(block, LENGTH_AT)))
}

/// The batch number in a block's header, which may not be verified.
pub(super) fn claimed_batch(block: &[u8]) -> u64 {
    u64::from_le_bytes(array(block, BATCH_AT))
}

/// The tag of the previous block in a block's header, which may not be verified.
pub(super) fn claimed_previous(block: &[u8]) -> Tag {
    Tag::from_bytes(array(block, PREVIOUS_AT))
}
