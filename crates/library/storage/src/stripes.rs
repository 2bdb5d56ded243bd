//! The parity of a file that is never changed, only extended: the exclusive or of its stripes, in a small file beside
//! it.

use crate::tag::{Tag, TagKey, array};
use crate::{Disk, DiskError, DiskFile};

const CONTEXT: &str = "synod storage checkpoint version 1: parity";
/// Bytes that a disk loses at once. It takes them again only as a whole.
pub(crate) const BLOCK_BYTES: usize = 4096;
/// The size of a stripe, which covers a frame of a checkpoint, and 64 KiB of damage that begin at its end.
pub(crate) const STRIPE_BYTES: usize = 34 * BLOCK_BYTES;
/// A file has a tag over all the rest, the last tag and the length of its checkpoint, and the sum.
const SUM_AT: usize = 2 * Tag::BYTES + 8;

/// The content of a parity file.
pub(crate) struct Parity {
    /// The last tag of a checkpoint; zeros for a file of records.
    pub(crate) end: Tag,
    /// The bytes that the parity covers.
    pub(crate) length: u64,
    pub(crate) sum: Vec<u8>,
}

impl Parity {
    /// Creates parity that covers nothing yet.
    pub(crate) fn empty(end: Tag) -> Self {
        Self { end, length: 0, sum: Vec::new() }
    }

    /// The parity in the file of this name, if it is there and whole.
    pub(crate) fn read(disk: &impl Disk, name: &str) -> Option<Self> {
        let file = disk.open(name).ok()?;
        let mut bytes = vec![0; at_most(file.length().ok()?, SUM_AT + STRIPE_BYTES).max(SUM_AT)];
        file.read_at(0, &mut bytes).ok()?;
        let is_whole = TagKey::derive(CONTEXT, &[]).tag(&bytes[Tag::BYTES..]) == Tag::from_bytes(array(&bytes, 0));
        let end = Tag::from_bytes(array(&bytes, Tag::BYTES));
        let length = u64::from_le_bytes(array(&bytes, SUM_AT - 8));
        let sum = bytes.split_off(SUM_AT);
        (is_whole && sum.len() == at_most(length, STRIPE_BYTES)).then_some(Self { end, length, sum })
    }

    /// Creates the file of this name, and syncs it.
    pub(crate) fn write(&self, disk: &impl Disk, name: &str) -> Result<(), DiskError> {
        let body = [&self.end.as_bytes()[..], &self.length.to_le_bytes(), &self.sum].concat();
        let mut file = disk.create(name)?;
        file.write_at(0, &[&TagKey::derive(CONTEXT, &[]).tag(&body).as_bytes()[..], &body].concat())?;
        file.sync()
    }

    /// Extends the parity to cover the first `length` bytes of a file.
    pub(crate) fn extend(&mut self, file: &impl DiskFile, length: u64) -> Result<(), DiskError> {
        let from = std::mem::replace(&mut self.length, length);
        self.sum.resize(at_most(length, STRIPE_BYTES), 0);
        self.add(file, from)
    }

    /// Adds the bytes of a file from an offset on to the sum.
    pub(crate) fn add(&mut self, file: &impl DiskFile, mut offset: u64) -> Result<(), DiskError> {
        let mut stripe = self.sum.clone();
        while offset < self.length {
            let lane = at_most(offset % STRIPE_BYTES as u64, STRIPE_BYTES);
            let piece = &mut stripe[..at_most(self.length - offset, STRIPE_BYTES - lane)];
            file.read_at(offset, piece)?;
            for (sum, byte) in self.sum[lane..].iter_mut().zip(&*piece) {
                *sum ^= byte;
            }
            offset += piece.len() as u64;
        }
        Ok(())
    }
}

pub(crate) fn at_most(bytes: u64, max: usize) -> usize {
    usize::try_from(bytes).map_or(max, |bytes| bytes.min(max))
}
