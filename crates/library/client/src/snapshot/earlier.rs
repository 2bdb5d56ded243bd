//! What an interrupted attempt to save a snapshot has left. The next attempt fetches only what differs from it.

use super::{Extent, Reader};
use std::fs::File;
use std::path::Path;
use synod_state::map::Chunk;

/// The chunks in an unfinished file. They need not be trusted.
pub struct Earlier {
    reader: Reader<File>,
    /// The chunk that was read last; none if there are no more.
    chunk: Option<Chunk>,
}

impl Earlier {
    /// Opens an unfinished file, if it is there and has a chunk of a whole state.
    pub fn open(path: &Path) -> Option<Self> {
        let mut reader = super::open(path).ok()?.ok().filter(|reader| reader.extent() == Extent::Whole)?;
        Some(Self { chunk: Some(reader.next_chunk().ok()?), reader })
    }

    /// The chunk that had this key in its range. The keys have to ascend from call to call.
    pub(super) fn around(&mut self, key: &[u8]) -> Option<Chunk> {
        while self.chunk.as_ref()?.next().is_some_and(|end| **end <= *key) {
            self.chunk = self.reader.next_chunk().ok();
        }
        self.chunk.clone()
    }
}
