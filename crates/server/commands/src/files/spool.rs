//! Keeps the items of a long report until it is printed, in a temporary file if they are many.
//!
//! A report is printed only when it is complete, so that a command which fails has printed no half of it.

use crate::failure::{Cause, Failure};
use serde::ser::{Error as _, SerializeSeq};
use serde::{Serialize, Serializer};
use std::fs::File;
use std::io::{self, BufRead, BufReader, Read, Write};
use std::os::unix::fs::FileExt;

/// Bytes of items that are in memory, at most, besides the last item.
const HELD_BYTES_MAX: usize = 4 << 20;

/// A list of byte strings, each of which is stored behind its length.
#[derive(Debug, Default)]
pub(crate) struct Spool {
    /// The earlier items. The file has no name, so only this process can read it, and it never stays behind.
    file: Option<File>,
    /// The newest items, which are not in the file yet.
    held: Vec<u8>,
}

/// Reads a file from its beginning, whoever else reads it.
struct Earlier<'s> {
    file: Option<&'s File>,
    position: u64,
}

/// A list in JSON. Its function turns an item of the spool into an element, unless the item is damaged.
pub(crate) struct Listed<'s, F>(&'s Spool, F);

impl Spool {
    pub(crate) fn push(&mut self, item: &[u8]) -> Result<(), Failure> {
        if self.held.len() > HELD_BYTES_MAX {
            let mut file = self.file.take().map_or_else(tempfile::tempfile, Ok).map_err(failed)?;
            file.write_all(&self.held).map_err(failed)?;
            self.file = Some(file);
            self.held.clear();
        }
        self.held.extend(item.len().to_le_bytes());
        self.held.extend_from_slice(item);
        Ok(())
    }

    /// The items, in order.
    pub(crate) fn items(&self) -> impl Iterator<Item = Result<Vec<u8>, Failure>> {
        let mut input = BufReader::new(Earlier { file: self.file.as_ref(), position: 0 }).chain(&self.held[..]);
        std::iter::from_fn(move || next_item(&mut input).map_err(failed).transpose())
    }

    /// The items as a list in JSON, which reads one of them at a time.
    pub(crate) fn listed<T: Serialize, F: Fn(Vec<u8>) -> Option<T>>(&self, element: F) -> Listed<'_, F> {
        Listed(self, element)
    }
}

fn next_item(input: &mut impl BufRead) -> io::Result<Option<Vec<u8>>> {
    if input.fill_buf()?.is_empty() {
        return Ok(None);
    }
    let mut length = [0; size_of::<usize>()];
    input.read_exact(&mut length)?;
    let mut item = vec![0; usize::from_le_bytes(length)];
    input.read_exact(&mut item).map(|()| Some(item))
}

fn failed(error: io::Error) -> Failure {
    let folder = crate::output::typed(std::env::temp_dir());
    Failure::new(
        Cause::Disk,
        format_args!("cannot keep a long report in {folder}: {error}; TMPDIR names another folder"),
    )
}

impl Read for Earlier<'_> {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        let bytes = self.file.map_or(Ok(0), |file| file.read_at(buffer, self.position))?;
        self.position += bytes as u64;
        Ok(bytes)
    }
}

impl<T: Serialize, F: Fn(Vec<u8>) -> Option<T>> Serialize for Listed<'_, F> {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        let mut list = serializer.serialize_seq(None)?;
        for item in self.0.items() {
            let element = item.ok().and_then(&self.1);
            list.serialize_element(&element.ok_or_else(|| S::Error::custom("the temporary file cannot be read"))?)?;
        }
        list.end()
    }
}

#[cfg(test)]
mod tests;
