//! A view of a disk that changes nothing on it, for commands that only inspect a folder.
//!
//! Opening the checkpoints tidies their folder and repairs damaged files. Here nothing is removed, and what is written
//! to a file stays in memory, where later reads of this view find it. Such writes are repairs, and so are small.

use crate::{Disk, DiskError, DiskFile, Failure, Operation};
use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

/// A view of a disk that keeps all writes in memory. Clones share what was written.
#[derive(Clone, Debug)]
pub struct Untouched<D> {
    disk: D,
    changes: Arc<Mutex<BTreeMap<String, Arc<Mutex<Changes>>>>>,
}

/// An open file of the view.
#[derive(Debug)]
pub struct UntouchedFile<F> {
    name: String,
    file: F,
    changes: Arc<Mutex<Changes>>,
}

/// What was done to one file.
#[derive(Debug, Default)]
struct Changes {
    /// The bytes that were written, each with their offset, the oldest first.
    writes: Vec<(u64, Vec<u8>)>,
    length: Option<u64>,
}

fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}

fn refusal(name: &str, operation: Operation) -> DiskError {
    let failure = Failure::System { code: None, message: "this command only reads the folder".to_owned() };
    DiskError { file: name.to_owned(), operation, failure }
}

/// How many bytes of a buffer lie before the file offset `end`, if the buffer begins at `offset`.
fn before(end: u64, offset: u64, length: usize) -> usize {
    usize::try_from(end.saturating_sub(offset)).map_or(length, |bytes| bytes.min(length))
}

impl<D> Untouched<D> {
    /// The view of this disk.
    pub fn new(disk: D) -> Self {
        Self { disk, changes: Arc::default() }
    }
}

impl<D: Disk> Disk for Untouched<D> {
    type File = UntouchedFile<D::File>;
    type Lock = Option<D::Lock>;

    fn create(&self, name: &str) -> Result<Self::File, DiskError> {
        Err(refusal(name, Operation::Create))
    }

    fn open(&self, name: &str) -> Result<Self::File, DiskError> {
        let file = self.disk.open(name)?;
        let changes = lock(&self.changes).entry(name.to_owned()).or_default().clone();
        Ok(UntouchedFile { name: name.to_owned(), file, changes })
    }

    fn rename(&self, from: &str, _: &str) -> Result<(), DiskError> {
        Err(refusal(from, Operation::Rename))
    }

    fn remove(&self, _: &str) -> Result<(), DiskError> {
        Ok(())
    }

    fn list(&self) -> Result<Vec<String>, DiskError> {
        self.disk.list()
    }

    fn sync_dir(&self) -> Result<(), DiskError> {
        Ok(())
    }

    /// The real lock keeps a replica from starting meanwhile. Where its file is missing, nobody holds it, and taking it
    /// would create that file.
    fn lock(&self, name: &str) -> Result<Self::Lock, DiskError> {
        self.list()?.iter().any(|file| file == name).then(|| self.disk.lock(name)).transpose()
    }
}

impl<F: DiskFile> DiskFile for UntouchedFile<F> {
    fn read_at(&self, offset: u64, buffer: &mut [u8]) -> Result<(), DiskError> {
        let changes = lock(&self.changes);
        let Some(length) = changes.length else { return self.file.read_at(offset, buffer) };
        if before(length, offset, buffer.len()) < buffer.len() {
            return Err(DiskError { file: self.name.clone(), operation: Operation::Read, failure: Failure::PastEnd });
        }
        let (present, missing) = buffer.split_at_mut(before(self.file.length()?, offset, buffer.len()));
        let mut at = offset;
        let mut rest = present;
        while !rest.is_empty() {
            // What was written over is not read, because the disk may have lost it.
            let ranges = changes.writes.iter().map(|(from, bytes)| *from..from + bytes.len() as u64);
            let written = ranges.clone().find(|range| range.contains(&at));
            let next = ranges.map(|range| range.start).filter(|start| *start > at).min().unwrap_or(u64::MAX);
            let end = written.as_ref().map_or(next, |range| range.end);
            let (piece, later) = rest.split_at_mut(before(end, at, rest.len()));
            if written.is_none() {
                self.file.read_at(at, piece)?;
            }
            at = end;
            rest = later;
        }
        missing.fill(0);
        for (at, bytes) in &changes.writes {
            let source = &bytes[before(offset, *at, bytes.len())..];
            let first = before(*at, offset, buffer.len());
            for (byte, written) in buffer[first..].iter_mut().zip(source) {
                *byte = *written;
            }
        }
        Ok(())
    }

    fn write_at(&mut self, offset: u64, bytes: &[u8]) -> Result<(), DiskError> {
        self.set_length(self.length()?.max(offset + bytes.len() as u64))?;
        lock(&self.changes).writes.push((offset, bytes.to_vec()));
        Ok(())
    }

    fn sync(&mut self) -> Result<(), DiskError> {
        Ok(())
    }

    fn length(&self) -> Result<u64, DiskError> {
        lock(&self.changes).length.map_or_else(|| self.file.length(), Ok)
    }

    fn set_length(&mut self, length: u64) -> Result<(), DiskError> {
        lock(&self.changes).length = Some(length);
        Ok(())
    }
}
