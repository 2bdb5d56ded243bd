//! The parity of a file of records. It grows with the file, and mends a record when that is read.
//!
//! A block is computed from the parity and the blocks at the same place in all other stripes. The result counts only if
//! the record's tag is right, so parity that is torn or stale does no harm.

use super::{remove, verified};
use crate::checkpoint::{number_of, numbered};
use crate::stripes::{BLOCK_BYTES, Parity, STRIPE_BYTES, at_most};
use crate::tag::Tag;
use crate::{Disk, DiskError, DiskFile};
use synod_state::map::stored::Pointer;

const PREFIX: &str = "records-parity-";

pub(super) fn name_of(start: u64) -> String {
    numbered(PREFIX, start)
}

/// The file whose parity has this name; `None` for any other name.
pub(super) fn owner_of(name: &str) -> Option<u64> {
    number_of(name, PREFIX)
}

/// Makes the parity of a file cover its first `length` bytes, which are durable. Does not sync the folder.
pub(super) fn extend(disk: &impl Disk, start: u64, length: u64) -> Result<(), DiskError> {
    let mut parity = Parity::read(disk, &name_of(start)).unwrap_or_else(|| Parity::empty(Tag::default()));
    // If the file cannot be read, it is too late for it.
    if parity.length >= length || parity.extend(&disk.open(&super::name_of(start))?, length).is_err() {
        return Ok(());
    }
    remove(disk, &name_of(start))?;
    parity.write(disk, &name_of(start))
}

/// The bytes of a damaged record with its tag, if parity has them. They are written back if that is allowed and
/// possible.
pub(super) fn mend(disk: &impl Disk, start: u64, pointer: &Pointer, may_write: bool) -> Option<Vec<u8>> {
    let parity = Parity::read(disk, &name_of(start))?;
    let mut file = disk.open(&super::name_of(start)).ok()?;
    let offset = pointer.position - start;
    let present = file.length().ok()?;
    let end = Some(offset + u64::from(pointer.length)).filter(|end| *end <= parity.length)?;
    // What is missing or cannot be read counts as zeros.
    let read = |at: u64| {
        let mut block = vec![0; at_most(parity.length - at, BLOCK_BYTES)];
        let there = at_most(present.saturating_sub(at), block.len());
        let is_read = file.read_at(at, &mut block[..there]).inspect_err(|_| block.fill(0)).is_ok();
        (is_read && there == block.len(), block)
    };
    let block = |at: u64| read(at).1;
    let computed = |at: u64| {
        let lane = at % STRIPE_BYTES as u64;
        let mut sum = parity.sum[at_most(lane, STRIPE_BYTES)..][..at_most(parity.length - at, BLOCK_BYTES)].to_vec();
        for other in (lane..parity.length).step_by(STRIPE_BYTES).filter(|other| *other != at) {
            for (sum, byte) in sum.iter_mut().zip(block(other)) {
                *sum ^= byte;
            }
        }
        sum
    };
    let first = offset - offset % BLOCK_BYTES as u64;
    let places: Vec<u64> = (first..end).step_by(BLOCK_BYTES).collect();
    let record = |blocks: &[Vec<u8>]| {
        blocks.concat()[at_most(offset - first, BLOCK_BYTES)..][..pointer.length as usize].to_vec()
    };
    // One stripe's length can be computed at a time, so a long record is tried in overlapping stretches.
    let found = places.iter().map(|at| block(*at)).collect::<Vec<_>>();
    let lanes = STRIPE_BYTES / BLOCK_BYTES;
    let mut stretches = (0..places.len()).step_by(lanes / 2);
    let (from, blocks) = stretches.find_map(|from| {
        let mut blocks = found.clone();
        for (block, at) in blocks.iter_mut().zip(&places).skip(from).take(lanes) {
            *block = computed(*at);
        }
        verified(pointer, &record(&blocks)).is_some().then_some((from, blocks))
    })?;
    if may_write {
        // Only the record is verified, so its neighbours stay as they are, unless their block is lost as a whole.
        let pieces = places.iter().zip(&blocks).skip(from).take(lanes).map(|(&at, block)| {
            let (begin, end) = if read(at).0 { (offset.max(at), end) } else { (at, u64::MAX) };
            (begin, &block[at_most(begin - at, BLOCK_BYTES)..at_most(end - at, block.len())])
        });
        let pieces: Vec<(u64, &[u8])> = pieces.collect();
        // The record is mended again at its next read if this fails.
        let _ = write_back(&mut file, &pieces);
    }
    Some(record(&blocks))
}

fn write_back(file: &mut impl DiskFile, pieces: &[(u64, &[u8])]) -> Result<(), DiskError> {
    for &(at, piece) in pieces {
        file.write_at(at, piece)?;
    }
    file.sync()
}
