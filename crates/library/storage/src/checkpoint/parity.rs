//! The parity of a checkpoint: a small file beside it, from which one damaged stretch of it is computed.
//!
//! A replica serves only a state that it has completely. Without parity, one flipped bit in a checkpoint of each would
//! lose the state for good.
//!
//! The checkpoint is cut into stripes, and its parity is their exclusive or. The sum of the parity and all stripes is
//! then zero, but for the damage. Tags tell in which frame that begins, so the sum is added to one stripe's length from
//! there on. The result is written only if all its tags are right: parity that is torn or stale does no harm.

use super::error::CheckpointError;
use super::format::{name_of, number_of, numbered, sequence_of};
use super::frames::FrameReader;
use super::store::{LOCK, read_header};
use crate::stripes::{BLOCK_BYTES, Parity, STRIPE_BYTES, at_most};
use crate::tag::Tag;
use crate::{Disk, DiskError, DiskFile, Failure, Identity};

const PREFIX: &str = "parity-";

/// The checkpoint whose parity has this name; `None` for any other name.
pub(super) fn owner_of(name: &str) -> Option<u64> {
    number_of(name, PREFIX)
}

/// Writes the parity of the checkpoint with this last tag and length, unless it is there. Does not sync the folder.
pub(super) fn write(disk: &impl Disk, sequence: u64, end: Tag, length: u64) -> Result<(), DiskError> {
    if Parity::read(disk, &numbered(PREFIX, sequence)).is_some_and(|parity| parity.end == end) {
        return Ok(());
    }
    let mut parity = Parity::empty(end);
    if parity.extend(&disk.open(&name_of(sequence))?, length).is_err() {
        // The inspector finds this file, and it is saved anew. Until then, any parity that it has may still repair it.
        return Ok(());
    }
    remove(disk, sequence)?;
    parity.write(disk, &numbered(PREFIX, sequence))
}

/// Removes the parity of a checkpoint, if it has any.
pub(super) fn remove(disk: &impl Disk, sequence: u64) -> Result<(), DiskError> {
    match disk.remove(&numbered(PREFIX, sequence)) {
        Err(error) if error.failure == Failure::NotFound => Ok(()),
        removed => removed,
    }
}

/// Repairs the checkpoints of a store that is not open, as far as parity allows. Returns the names of those repaired.
pub(crate) fn repair(disk: &impl Disk, identity: Identity) -> Result<Vec<String>, CheckpointError> {
    let _lock = disk.lock(LOCK)?;
    let mut repaired = Vec::new();
    for sequence in disk.list()?.iter().filter_map(|name| sequence_of(name)) {
        if let Some(parity) = Parity::read(disk, &numbered(PREFIX, sequence))
            && repair_file(disk, identity, sequence, parity)?
        {
            repaired.push(name_of(sequence));
        }
    }
    Ok(repaired)
}

/// Returns whether the file was damaged, and is whole now. A crash leaves it less damaged.
fn repair_file(disk: &impl Disk, identity: Identity, sequence: u64, mut parity: Parity) -> Result<bool, DiskError> {
    let open = || disk.open(&name_of(sequence));
    let length = parity.length;
    let mut file = open()?;
    let present = file.length()?;
    // Parity restores one stripe's length at most, so a file that has lost more is beyond repair.
    if verify(open()?, identity, sequence).is_ok() || length.saturating_sub(present) > STRIPE_BYTES as u64 {
        return Ok(false);
    }
    let mended = |from, sum: &[u8]| open().map(|file| Mended { file, present, length, from, sum: sum.to_vec() });
    let from = match verify(mended(0, &[])?, identity, sequence) {
        Err(CheckpointError::Damaged { offset, .. }) => offset - offset % BLOCK_BYTES as u64,
        Err(_) => return Ok(false),
        // Only its length is wrong, or what cannot be read were zeros.
        Ok(_) => length,
    };
    // Intact bytes cancel out of the sum, which leaves the difference between the damaged bytes and the right ones.
    parity.add(&mended(0, &[])?, 0)?;
    if verify(mended(from, &parity.sum)?, identity, sequence) != Ok(parity.end) {
        return Ok(false);
    }
    let mended = mended(from, &parity.sum)?;
    for offset in (0..length).step_by(BLOCK_BYTES) {
        let mut right = vec![0; at_most(length - offset, BLOCK_BYTES)];
        let mut found = right.clone();
        mended.read_at(offset, &mut right)?;
        let is_near = (from..from + STRIPE_BYTES as u64).contains(&offset);
        if file.read_at(offset, &mut found).is_err() || (is_near && found != right) {
            file.write_at(offset, &right)?;
        }
    }
    file.set_length(length)?;
    file.sync()?;
    Ok(true)
}

/// Checks all tags of a checkpoint, and returns the last.
fn verify(file: impl DiskFile, identity: Identity, sequence: u64) -> Result<Tag, CheckpointError> {
    let (_, tag, key) = read_header(&file, identity, sequence)?;
    let mut frames = FrameReader::new(name_of(sequence), file, tag, key)?;
    while frames.skip_frame()?.is_some() {}
    Ok(frames.tag())
}

/// A checkpoint as it would be after a repair. What is missing or cannot be read counts as zeros. Nothing writes to it.
struct Mended<F> {
    file: F,
    /// The length that the file has, and the one that it should have.
    present: u64,
    length: u64,
    /// The offset of the block from which `sum` is added.
    from: u64,
    sum: Vec<u8>,
}

impl<F: DiskFile> DiskFile for Mended<F> {
    fn read_at(&self, mut offset: u64, mut buffer: &mut [u8]) -> Result<(), DiskError> {
        let within = |offset: u64, unit: usize| at_most(offset % unit as u64, unit);
        while !buffer.is_empty() {
            let skipped = within(offset, BLOCK_BYTES);
            let start = offset - skipped as u64;
            let mut block = [0; BLOCK_BYTES];
            let there = at_most(self.present.saturating_sub(start), BLOCK_BYTES);
            if self.file.read_at(start, &mut block[..there]).is_err() {
                block.fill(0);
            }
            let (piece, rest) = buffer.split_at_mut(buffer.len().min(BLOCK_BYTES - skipped));
            piece.copy_from_slice(&block[skipped..][..piece.len()]);
            if (self.from..self.from + STRIPE_BYTES as u64).contains(&start) {
                let sum = self.sum.get(within(offset, STRIPE_BYTES)..).unwrap_or_default();
                for (byte, sum) in piece.iter_mut().zip(sum) {
                    *byte ^= sum;
                }
            }
            offset += piece.len() as u64;
            buffer = rest;
        }
        Ok(())
    }

    fn length(&self) -> Result<u64, DiskError> {
        Ok(self.length)
    }

    fn write_at(&mut self, _: u64, _: &[u8]) -> Result<(), DiskError> {
        unreachable!("it is only read")
    }

    fn sync(&mut self) -> Result<(), DiskError> {
        unreachable!("it is only read")
    }

    fn set_length(&mut self, _: u64) -> Result<(), DiskError> {
        unreachable!("it is only read")
    }
}
