//! A stream of bytes in a file, divided into frames that are verified one by one.
//!
//! Invariant: the reader returns only bytes of verified frames, in order, and reports the end of the stream only if the
//! writer had finished there and the file ends there, too. Reader and writer keep at most one frame in memory.
//!
//! A long stream is synced now and then while it is written. One large sync at its end would delay those of the log.

use super::error::CheckpointError;
use super::format::HEADER_BYTES;
use crate::DiskFile;
use crate::tag::{Tag, TagKey, array};

/// Bytes of payload in a frame, at most.
const FRAME_BYTES: usize = 64 * 1024;

/// After so many bytes what was written is synced.
const SYNC_BYTES: usize = 1 << 20;

/// Bytes before the payload: its length and the end mark.
const PREFIX_BYTES: usize = 8;

/// The end mark of a frame that others follow, and of the last.
const MORE: u32 = 0;
const LAST: u32 = 1;

/// The length of the shortest valid file: a header and one empty frame, in bytes.
pub(super) const SHORTEST: u64 = (HEADER_BYTES + PREFIX_BYTES + Tag::BYTES) as u64;

/// Writes a stream after the header of a file.
pub(super) struct FrameWriter<F> {
    file: F,
    offset: u64,
    unsynced: usize,
    key: TagKey,
    previous: Tag,
    /// The frame that is being filled, with space for its prefix.
    frame: Vec<u8>,
}

impl<F: DiskFile> FrameWriter<F> {
    pub(super) fn new(file: F, header: Tag, key: TagKey) -> FrameWriter<F> {
        let mut frame = Vec::with_capacity(PREFIX_BYTES + FRAME_BYTES + Tag::BYTES);
        frame.resize(PREFIX_BYTES, 0);
        FrameWriter { file, offset: HEADER_BYTES as u64, unsynced: 0, key, previous: header, frame }
    }

    pub(super) fn put(&mut self, mut bytes: &[u8]) -> Result<(), CheckpointError> {
        while !bytes.is_empty() {
            let bytes_left = PREFIX_BYTES + FRAME_BYTES - self.frame.len();
            // A full frame is written only when more follows, because the last frame has to carry the end mark.
            if bytes_left == 0 {
                self.flush(MORE)?;
                continue;
            }
            let (taken, rest) = bytes.split_at(bytes.len().min(bytes_left));
            self.frame.extend_from_slice(taken);
            bytes = rest;
        }
        Ok(())
    }

    /// Writes the last frame, and syncs the file. Returns it with its last tag and its length.
    pub(super) fn finish(mut self) -> Result<(F, Tag, u64), CheckpointError> {
        self.flush(LAST)?;
        self.file.sync()?;
        Ok((self.file, self.previous, self.offset))
    }

    /// `mark` says whether further frames follow.
    fn flush(&mut self, mark: u32) -> Result<(), CheckpointError> {
        let prefix = prefix(self.frame.len() - PREFIX_BYTES, mark);
        self.frame[..PREFIX_BYTES].copy_from_slice(&prefix);
        self.previous = self.key.chain(self.previous, &[&self.frame]);
        self.frame.extend_from_slice(self.previous.as_bytes());
        self.file.write_at(self.offset, &self.frame)?;
        self.offset += self.frame.len() as u64;
        self.unsynced += self.frame.len();
        self.frame.truncate(PREFIX_BYTES);
        if mark == MORE && self.unsynced >= SYNC_BYTES {
            self.file.sync()?;
            self.unsynced = 0;
        }
        Ok(())
    }
}

/// What precedes a payload of this length.
fn prefix(length: usize, mark: u32) -> [u8; PREFIX_BYTES] {
    let length = u32::try_from(length).unwrap_or(u32::MAX);
    let mut prefix = [0; PREFIX_BYTES];
    prefix[..4].copy_from_slice(&length.to_le_bytes());
    prefix[4..].copy_from_slice(&mark.to_le_bytes());
    prefix
}

/// Reads a stream after the header of a file.
pub(super) struct FrameReader<F> {
    name: String,
    file: F,
    length: u64,
    /// The offset of the next frame.
    offset: u64,
    key: TagKey,
    previous: Tag,
    payload: Vec<u8>,
    read: usize,
    last: bool,
}

impl<F: DiskFile> FrameReader<F> {
    pub(super) fn new(name: String, file: F, header: Tag, key: TagKey) -> Result<FrameReader<F>, CheckpointError> {
        let length = file.length()?;
        let offset = HEADER_BYTES as u64;
        Ok(FrameReader { name, file, length, offset, key, previous: header, payload: Vec::new(), read: 0, last: false })
    }

    /// Appends the next `count` bytes to `out`.
    pub(super) fn take(&mut self, count: usize, out: &mut Vec<u8>) -> Result<(), CheckpointError> {
        let mut missing = count;
        while missing > 0 {
            if self.is_at_end()? {
                return Err(self.damaged());
            }
            let taken = missing.min(self.payload.len() - self.read);
            out.extend_from_slice(&self.payload[self.read..self.read + taken]);
            self.read += taken;
            missing -= taken;
        }
        Ok(())
    }

    /// Whether the stream has ended, which must also be the end of the file.
    pub(super) fn is_at_end(&mut self) -> Result<bool, CheckpointError> {
        while self.read == self.payload.len() {
            if self.last {
                return if self.offset == self.length { Ok(true) } else { Err(self.damaged()) };
            }
            self.next_frame()?;
        }
        Ok(false)
    }

    /// Verifies the next frame and skips its content. Returns its bytes; `None` at the end.
    pub(super) fn skip_frame(&mut self) -> Result<Option<usize>, CheckpointError> {
        self.read = self.payload.len();
        Ok((!self.is_at_end()?).then_some(self.payload.len()))
    }

    /// Verifies all frames, and gives them the tags that follow from another header. Returns the file, which is not
    /// synced, and its last tag.
    pub(super) fn retag(mut self, header: Tag, key: &TagKey) -> Result<(F, Tag), CheckpointError> {
        let mut previous = header;
        while !self.last {
            self.next_frame()?;
            let mark = if self.last { LAST } else { MORE };
            previous = key.chain(previous, &[&prefix(self.payload.len(), mark), &self.payload]);
            self.file.write_at(self.offset - Tag::BYTES as u64, previous.as_bytes())?;
        }
        if self.offset == self.length { Ok((self.file, previous)) } else { Err(self.damaged()) }
    }

    /// The tag of the last frame read.
    pub(super) fn tag(&self) -> Tag {
        self.previous
    }

    /// The error for a bad frame, or for bad content in the current frame.
    pub(super) fn damaged(&self) -> CheckpointError {
        CheckpointError::Damaged { file: self.name.clone(), offset: self.offset }
    }

    fn next_frame(&mut self) -> Result<(), CheckpointError> {
        let overhead = (PREFIX_BYTES + Tag::BYTES) as u64;
        let bytes_left = self.length.saturating_sub(self.offset);
        if bytes_left < overhead {
            return Err(self.damaged());
        }
        let mut prefix = [0; PREFIX_BYTES];
        self.file.read_at(self.offset, &mut prefix)?;
        let length = u32::from_le_bytes(array(&prefix, 0)) as usize;
        // The length is not verified yet, so it must be bounded before memory is allocated for it.
        if length > FRAME_BYTES || length as u64 > bytes_left - overhead {
            return Err(self.damaged());
        }
        self.payload.resize(length + Tag::BYTES, 0);
        self.file.read_at(self.offset + PREFIX_BYTES as u64, &mut self.payload)?;
        let tag = Tag::from_bytes(array(&self.payload, length));
        self.payload.truncate(length);
        if self.key.chain(self.previous, &[&prefix, &self.payload]) != tag {
            return Err(self.damaged());
        }
        self.read = 0;
        self.last = u32::from_le_bytes(array(&prefix, 4)) != 0;
        self.previous = tag;
        self.offset += overhead + length as u64;
        Ok(())
    }
}
