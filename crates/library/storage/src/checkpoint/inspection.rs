//! Reads a checkpoint file again, frame by frame, without the store.

use super::error::CheckpointError;
use super::format;
use super::frames::FrameReader;
use super::store::read_header;
use crate::{Disk, DiskFile, Identity};

/// A checkpoint file that is being read.
pub(crate) struct Inspection<F>(FrameReader<F>);

impl<F: DiskFile> Inspection<F> {
    /// Opens the file of this name; `None` if it is not a checkpoint.
    pub(crate) fn open<D: Disk<File = F>>(
        disk: &D,
        identity: Identity,
        name: &str,
    ) -> Result<Option<Self>, CheckpointError> {
        let Some(sequence) = format::sequence_of(name) else { return Ok(None) };
        let file = disk.open(name)?;
        let (_, tag, key) = read_header(&file, identity, sequence)?;
        Ok(Some(Self(FrameReader::new(name.to_owned(), file, tag, key)?)))
    }

    /// Reads the next frame. Returns its bytes; `None` at the end of the file.
    pub(crate) fn read_on(&mut self) -> Result<Option<usize>, CheckpointError> {
        self.0.skip_frame()
    }
}
