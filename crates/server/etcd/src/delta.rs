//! Describes a value by what it shares with its successor.
//!
//! ```text
//! delta = length, literal, (offset, count, literal)*, checksum
//! ```
//!
//! The value has `length` bytes. It consists of the literals, and between them of `count` bytes from `offset` in the
//! successor. A literal has its length in front. These numbers have groups of seven bits, and the checksum is the
//! lowest four bytes of the value's XXH3-64.
//!
//! **The encoder is a replicated rule**, because what it returns is in the state and is charged. Nothing here may
//! change, not even a constant. No library decides what is copied.

use crate::varint::{length_within, number_from, write_length};
use alloc::vec;
use alloc::vec::Vec;
use synod_kernel::request::MAX_REQUEST_BYTES;
use synod_kernel::{Malformed, Writer};
use twox_hash::XxHash3_64;

/// The fewest bytes that are copied from the successor.
const BLOCK_BYTES: usize = 16;
/// The most bytes of a delta. So the encoder gives up soon on a value that has changed much.
pub const MAX_DELTA_BYTES: usize = 4 << 10;
const CHECKSUM_BYTES: usize = 4;
/// The longest part of a value that is copied together with the bytes behind it. This decides no result.
const SHORT_COPY_BYTES: usize = 32;
const ANOTHER_VALUE: Malformed = Malformed::Inconsistent("a delta does not give the value with its checksum");

type Block = [u8; BLOCK_BYTES];

/// The delta of `value` against `successor`. `None` if it would have more than half as many bytes as the value, or more
/// than [`MAX_DELTA_BYTES`]. The time is linear in the lengths of both, whatever their bytes are.
pub fn encode(value: &[u8], successor: &[u8]) -> Option<Vec<u8>> {
    let most = (value.len() / 2).min(MAX_DELTA_BYTES).checked_sub(CHECKSUM_BYTES)?;
    let mut delta = Writer::with_room(64);
    write_length(value.len(), &mut delta);

    let mut index = None;
    // Where the last copy has ended, in the value and in the successor.
    let mut copied_until = 0;
    let mut source_until = 0;
    let mut at = 0;
    while let Some(block) = value[at..].first_chunk::<BLOCK_BYTES>() {
        let pending = at - copied_until;
        if delta.len() + pending > most {
            return None;
        }
        // Most updates overwrite some bytes and move nothing, so that comes first.
        let source = if has_block_at(successor, source_until + pending, block) {
            Some(source_until + pending)
        } else {
            index.get_or_insert_with(|| Index::of(successor)).find(block)
        };
        let Some(source) = source else {
            at += 1;
            continue;
        };
        let before = common_suffix(&value[copied_until..at], &successor[..source]);
        let after = common_prefix(&value[at..], &successor[source..]);
        write_literal(&value[copied_until..at - before], &mut delta);
        write_length(source - before, &mut delta);
        write_length(before + after, &mut delta);
        at += after;
        copied_until = at;
        source_until = source + after;
    }
    write_literal(&value[copied_until..], &mut delta);
    if delta.len() > most {
        return None;
    }
    delta.raw(&checksum(value));
    Some(delta.into_bytes())
}

/// The value that a delta describes. The bytes need not be trusted.
///
/// # Errors
/// If the delta is damaged, or was made against another successor.
pub fn decode(delta: &[u8], successor: &[u8]) -> Result<Vec<u8>, Malformed> {
    let value = apply(delta, successor)?;
    verify(delta, &value)?;
    Ok(value)
}

/// The same without a look at the checksum, which takes longer than all the rest. Along a chain of deltas, it is enough
/// to [`verify`] the value that somebody gets.
pub(crate) fn apply(delta: &[u8], successor: &[u8]) -> Result<Vec<u8>, Malformed> {
    let (mut rest, _) = delta.split_last_chunk::<CHECKSUM_BYTES>().ok_or(Malformed::Truncated)?;
    let length = take_length(&mut rest, MAX_REQUEST_BYTES)?;
    let mut value = Vec::with_capacity(length + SHORT_COPY_BYTES);
    loop {
        let count = take_length(&mut rest, length - value.len())?;
        let (_, after_literal) = rest.split_at_checked(count).ok_or(Malformed::Truncated)?;
        append(&mut value, rest, count);
        rest = after_literal;
        if rest.is_empty() {
            break;
        }
        let offset = take_length(&mut rest, successor.len())?;
        let count = take_length(&mut rest, (length - value.len()).min(successor.len() - offset))?;
        append(&mut value, &successor[offset..], count);
    }
    if value.len() == length { Ok(value) } else { Err(ANOTHER_VALUE) }
}

/// Appends the first `count` bytes of `source`.
#[inline]
fn append(value: &mut Vec<u8>, source: &[u8], count: usize) {
    // A delta can have hundreds of short parts. A copy of a fixed length takes two instructions, and no call.
    if count <= SHORT_COPY_BYTES
        && let Some(more) = source.first_chunk::<SHORT_COPY_BYTES>()
    {
        let end = value.len() + count;
        value.extend_from_slice(more);
        value.truncate(end);
    } else {
        value.extend_from_slice(&source[..count]);
    }
}

/// Checks that this is the value that a delta describes.
pub(crate) fn verify(delta: &[u8], value: &[u8]) -> Result<(), Malformed> {
    if delta.last_chunk() == Some(&checksum(value)) { Ok(()) } else { Err(ANOTHER_VALUE) }
}

/// The length of the value that a delta describes.
pub(crate) fn value_length(mut delta: &[u8]) -> Result<usize, Malformed> {
    take_length(&mut delta, MAX_REQUEST_BYTES)
}

/// Finds the blocks of a successor that begin at multiples of their length.
///
/// Each block has one slot, and the first block that comes to a slot keeps it. A block that has lost its slot only
/// delays a copy, which is then extended backwards. So no choice of values can make a search slow.
struct Index<'s> {
    successor: &'s [u8],
    /// The offset of a block. An empty slot has that of the first block, which no block of that slot equals. So a
    /// search has no branch that the processor cannot predict.
    slots: Vec<u32>,
}

impl<'s> Index<'s> {
    fn of(successor: &'s [u8]) -> Self {
        let (blocks, _) = successor.as_chunks::<BLOCK_BYTES>();
        let mut index = Self { successor, slots: vec![0; (2 * blocks.len()).next_power_of_two()] };
        for (number, block) in blocks.iter().enumerate().rev() {
            let slot = index.slot_of(block);
            index.slots[slot] = u32::try_from(number * BLOCK_BYTES).expect("values are bounded");
        }
        index
    }

    fn find(&self, block: &Block) -> Option<usize> {
        let offset = self.slots[self.slot_of(block)] as usize;
        has_block_at(self.successor, offset, block).then_some(offset)
    }

    fn slot_of(&self, block: &Block) -> usize {
        // This odd number is 2^64 divided by the golden ratio. A product with it has its best bits at the top.
        const FACTOR: u64 = 0x9e37_79b9_7f4a_7c15;
        let (halves, _) = block.as_chunks::<8>();
        let first = u64::from_le_bytes(halves[0]).wrapping_mul(FACTOR).rotate_left(32);
        let mixed = (first ^ u64::from_le_bytes(halves[1])).wrapping_mul(FACTOR);
        let slot = ((mixed >> 32) * self.slots.len() as u64) >> 32;
        usize::try_from(slot).expect("it is less than the number of slots")
    }
}

fn has_block_at(successor: &[u8], offset: usize, block: &Block) -> bool {
    successor.get(offset..).and_then(<[u8]>::first_chunk) == Some(block)
}

fn common_prefix(one: &[u8], other: &[u8]) -> usize {
    // Whole blocks are compared first, because most of a value is passed here.
    let blocks = one.as_chunks::<BLOCK_BYTES>().0.iter().zip(other.as_chunks::<BLOCK_BYTES>().0);
    let in_blocks = BLOCK_BYTES * blocks.take_while(|(one, other)| one == other).count();
    let bytes = one[in_blocks..].iter().zip(&other[in_blocks..]);
    in_blocks + bytes.take_while(|(one, other)| one == other).count()
}

fn common_suffix(one: &[u8], other: &[u8]) -> usize {
    one.iter().rev().zip(other.iter().rev()).take_while(|(one, other)| one == other).count()
}

fn write_literal(literal: &[u8], delta: &mut Writer) {
    write_length(literal.len(), delta);
    delta.raw(literal);
}

#[inline(always)]
fn take_length(rest: &mut &[u8], most: usize) -> Result<usize, Malformed> {
    let number = number_from(|| rest.split_off_first().copied().ok_or(Malformed::Truncated))?;
    length_within(number, most)
}

fn checksum(value: &[u8]) -> [u8; CHECKSUM_BYTES] {
    *XxHash3_64::oneshot(value).to_le_bytes().first_chunk().expect("it has eight bytes")
}

#[cfg(test)]
mod tests;
