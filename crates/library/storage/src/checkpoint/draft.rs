//! A full checkpoint that is written a little at a time, while others are saved.
//!
//! It begins with entries of one state. What changes meanwhile is written again: of a key's entries the last one
//! counts, as in every file. The header names the final state, which is known only at the end, and the tags of all
//! frames depend on the header. So a draft begins with the header of an earlier state, and [`Draft::seal`] puts the
//! final header and tags in place. It verifies what it reads for that, so damage is never sealed.

use super::entries::EntryWriter;
use super::error::CheckpointError;
use super::format::{DRAFT, HEADER_BYTES, Header};
use super::frames::{FrameReader, FrameWriter};
use crate::DiskFile;
use crate::tag::{Tag, TagKey};

/// An unfinished checkpoint.
pub(crate) struct Draft<F> {
    entries: EntryWriter<F>,
    /// The tag of its present header, and the key that follows from it.
    header: (Tag, TagKey),
}

impl<F: DiskFile> Draft<F> {
    /// Begins with the header of an earlier full checkpoint.
    pub(super) fn begin(mut file: F, header: &Header) -> Result<Self, CheckpointError> {
        let (bytes, tag, key) = header.encode();
        file.write_at(0, &bytes)?;
        let entries = EntryWriter::new(FrameWriter::new(file, tag, key.clone()), header.parent);
        Ok(Self { entries, header: (tag, key) })
    }

    /// Writes an entry. It replaces earlier ones with the same key; without a value, it removes them.
    pub(super) fn put(&mut self, key: &[u8], value: Option<&[u8]>) -> Result<(), CheckpointError> {
        self.entries.put_again(key, value)
    }

    /// Makes the file a checkpoint with this header, and durable. Returns its last tag and its length.
    pub(super) fn seal(self, header: &Header) -> Result<(Tag, u64), CheckpointError> {
        let (file, _, length) = self.entries.into_frames().finish()?;
        let (present, present_key) = self.header;
        let (bytes, tag, key) = header.encode();
        let frames = FrameReader::new(DRAFT.to_owned(), file, present, present_key)?;
        let (mut file, end) = frames.retag(tag, &key)?;
        assert!(bytes.len() == HEADER_BYTES, "it replaces the earlier header");
        file.write_at(0, &bytes)?;
        file.sync()?;
        Ok((end, length))
    }
}
